//! The fields of SWIM's members and messages, which the sandbox shows on a click.

use super::{
    Swarm,
    members::{liveness, node_of},
};
use crate::trace::{EventKind, Field, Handling, Liveness, Node, Variables};
use base::NodeId;
use gossip::{Body, Incarnation, Member, Message, Update};

impl Swarm {
    pub(super) fn observe_variables(&mut self, index: usize) {
        let Some(core) = &self.nodes[index].core else { return };
        let others = self.setup.nodes.iter().filter(|node| node.index != index);
        let known = others.filter_map(|node| core.member(NodeId(node.index as u64 + 1)));
        let peers = known.map(|member| (node_of(member.node()), member_fields(member))).collect();
        let variables = Variables { fields: member_fields(core.own()), peers };
        self.recorder.update(Node::new(index), EventKind::Variables(variables), true);
    }
}

fn member_fields(member: &Member) -> Vec<Field> {
    vec![
        ("state", liveness(member).to_string()),
        ("incarnation", member.incarnation.0.to_string()),
        ("version", member.record.version.0.to_string()),
    ]
}

pub(super) fn handling(message: &Message) -> Handling {
    let mut fields = match &message.body {
        Body::Probe { seq, target } | Body::IndirectProbe { seq, target, .. } => {
            vec![("sequence", seq.0.to_string()), ("target", node_of(*target).to_string())]
        }
        Body::Ack { seq } | Body::Nack { seq } => vec![("sequence", seq.0.to_string())],
        Body::Digest(digest) => vec![member_report(&digest.member)],
        Body::Delta(delta) => delta.members.iter().map(member_report).collect(),
        Body::Gossip | Body::Summary(_) => Vec::new(),
    };
    fields.extend(message.updates.iter().map(|update| match update {
        Update::Member(member) => member_report(member),
        Update::Suspect { node, incarnation, .. } => {
            ("report", describe(*node, Liveness::Suspect, *incarnation))
        }
        Update::Down { node, incarnation, .. } => {
            ("report", describe(*node, Liveness::Down, *incarnation))
        }
    }));
    Handling { fields, ..Handling::default() }
}

fn member_report(member: &Member) -> Field {
    let state = describe(member.node(), liveness(member), member.incarnation);
    ("report", format!("{state}, version {}", member.record.version.0))
}

fn describe(node: NodeId, state: Liveness, incarnation: Incarnation) -> String {
    format!("{} {state}, incarnation {}", node_of(node), incarnation.0)
}
