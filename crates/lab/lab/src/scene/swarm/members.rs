//! The member list of each node, and the messages that change it.

use super::Swarm;
use crate::trace::{EventKind, Liveness, Node, Process};
use base::NodeId;
use gossip::{Body, Member, Message, State, Update};

pub(super) fn node_of(id: NodeId) -> Node {
    Node::new(id.0 as usize - 1)
}

pub(super) fn liveness(member: &Member) -> Liveness {
    match member.state {
        State::Alive => Liveness::Alive,
        State::Suspect => Liveness::Suspect,
        State::Down => Liveness::Down,
        State::Left => Liveness::Left,
    }
}

/// The states of members that a message reports.
fn reports(message: &Message) -> Vec<(NodeId, Liveness)> {
    let report = |member: &Member| (member.node(), liveness(member));
    let mut reports = match &message.body {
        Body::Delta(delta) => delta.members.iter().map(report).collect(),
        Body::Digest(digest) => vec![report(&digest.member)],
        _ => Vec::new(),
    };
    reports.extend(message.updates.iter().map(|update| match update {
        Update::Member(member) => report(member),
        Update::Suspect { node, .. } => (*node, Liveness::Suspect),
        Update::Down { node, .. } => (*node, Liveness::Down),
    }));
    reports.sort_unstable();
    reports.dedup();
    reports
}

impl Swarm {
    pub(super) fn observe_members(&mut self, index: usize) {
        let Some(core) = &self.nodes[index].core else { return };
        for &about in &self.setup.nodes {
            let id = NodeId(about.index as u64 + 1);
            let member = if about.index == index { Some(core.own()) } else { core.member(id) };
            let state = member.map(liveness);
            self.recorder.update(Node::new(index), EventKind::Member { about, state }, false);
        }
    }

    /// Words for the label of a message: the stopped node that it probes, or the reports that are
    /// new to its receiver.
    pub(super) fn subjects(&self, from: usize, to: usize, message: &Message) -> Vec<String> {
        let states = &self.recorder.states;
        if let Body::Probe { target, .. } | Body::IndirectProbe { target, .. } = message.body {
            let target = node_of(target);
            let seems_alive =
                states[&Node::new(from)].members.get(&target) == Some(&Liveness::Alive);
            if seems_alive && states[&target].process == Process::Stopped {
                return vec![target.to_string()];
            }
        }
        let receiver = &states[&Node::new(to)];
        if receiver.process == Process::Stopped {
            return Vec::new();
        }
        let mut news = reports(message);
        news.retain(|(id, state)| receiver.members.get(&node_of(*id)) != Some(state));
        // Reports also ride on probes and their replies, which are about another node.
        let is_piggybacked = matches!(
            message.body,
            Body::Probe { .. } | Body::IndirectProbe { .. } | Body::Ack { .. } | Body::Nack { .. }
        );
        let plus = if is_piggybacked { "+ " } else { "" };
        match news[..] {
            [] => Vec::new(),
            [(id, state)] => vec![format!("{plus}{} {state}", node_of(id))],
            _ => vec![format!("{plus}{} members", news.len())],
        }
    }
}
