//! Connects the cluster membership to the node.

use super::{AppliedCommand, NodeEvent, Plane, PlaneStart, Planes};
use crate::{DiskJob, Halt, HaltKind, Node, PeerPayload, lifecycle::LeaveStep};
use base::{LogIndex, MemberChange, NodeId, Now};
use membership::{Cluster, Command, Effect, Input, Reply, State};
use std::sync::Arc;

impl Plane for Cluster {
    type Effect = Effect;

    fn create(start: &PlaneStart<'_>) -> Self {
        let (settings, rng) = (start.settings.cluster.clone(), start.cluster_rng.clone());
        Self::new(settings, start.now, start.generation, rng)
            .expect("the host checks the settings of the cluster")
    }

    fn command_protocol(command: &Command) -> u16 {
        match command {
            Command::MakeToken { .. }
            | Command::EndTokens(_)
            | Command::Remove(_)
            | Command::MakeSingleToken { .. }
            | Command::UseToken { .. } => 1,
            Command::ClaimCache(_)
            | Command::ReleaseCache(_)
            | Command::Name { .. }
            | Command::RunStores { .. } => 2,
            Command::Introduce { .. } => 3,
            Command::FinalizeV5 => 5,
            Command::FinalizeV6 => 6,
            Command::Finalize { protocol } => *protocol,
        }
    }

    fn apply_command(&mut self, index: LogIndex, command: Command) -> AppliedCommand<Reply> {
        self.apply(index, &command).map(|outcome| Some(Reply::Outcome(outcome))).into()
    }

    fn input_for(event: NodeEvent) -> Option<Input> {
        match event {
            NodeEvent::Leader { leader, is_self } => Some(Input::Leader { leader, is_self }),
            NodeEvent::Applied(index) => Some(Input::Applied(index)),
            // The plane needs `Input::Restored` only at startup, but this event also follows each
            // snapshot. So `Node::restored` sends that input directly.
            NodeEvent::Restored => None,
            NodeEvent::Closed(_) | NodeEvent::Unanswered { .. } => None,
        }
    }

    fn carry_out(node: &mut Node, effect: Effect) {
        let now = node.now;
        match effect {
            Effect::KeepIdentity(identity) => {
                node.outbox.disk(DiskJob::Identity(identity.encode()))
            }
            Effect::StartConsensus { voters } => node.begin(voters),
            Effect::Links(addresses) => node.outbox.push(crate::Output::Links(addresses)),
            Effect::Peer { to, message } => node.send(to, PeerPayload::Cluster(message)),
            Effect::NodeAlive { node: peer, generation } => {
                let alive = naming::Input::NodeAlive { node: peer, generation };
                node.planes.naming.step(now, alive);
            }
            Effect::NodeGone { node: peer, last_seen } => {
                if node.planes.was_stopped(peer) {
                    node.agreements.stopped(peer);
                }
                node.planes.naming.step(now, naming::Input::NodeGone { node: peer, last_seen });
            }
            Effect::Change(changes) => node.change_members(changes),
            Effect::TransferLeader(to) => {
                node.step_consensus(consensus::Input::TransferLeader { to })
            }
            Effect::Left => node.lifecycle.left(LeaveStep::Cluster, &mut node.outbox),
            Effect::Restart(reason) => node.halt(Halt::transient(reason)),
            Effect::Removed(reason) => node.halt(Halt { reason, kind: HaltKind::Removed }),
        }
    }
}

impl Planes {
    /// Passes the members to the planes that follow them, if they have changed.
    pub(super) fn pass_members(&mut self, now: Now) {
        let view = self.membership.view().clone();
        if self.shown_members.replace(view.clone()).is_none_or(|it| !Arc::ptr_eq(&it, &view)) {
            self.pass_members_to_registry(now, &view);
            self.pass_members_to_shards(now, &view);
            self.pass_members_to_webhooks(now, &view);
        }
    }

    /// Whether a node has announced a planned stop.
    pub(crate) fn was_stopped(&self, node: NodeId) -> bool {
        let mut members = self.membership.view().members.iter();
        members.any(|member| member.node == node && member.state == State::Left)
    }
}

impl Node {
    /// Proposes a membership change. No reply is needed: the cluster plane observes the members and
    /// tries again.
    fn change_members(&mut self, changes: Vec<MemberChange>) {
        let id = self.proposals.next_id();
        self.step_consensus(consensus::Input::ChangeMembers { id, changes });
    }

    /// Introduction that this node sends on every new link.
    #[must_use]
    pub fn introduction(&self) -> &membership::Introduction {
        self.planes.membership.introduction()
    }
}
