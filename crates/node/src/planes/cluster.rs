//! Connects the cluster membership to the node.

use super::{Plane, common_items};
use crate::{DiskJob, Halt, LeaveStep, Node, PeerPayload};
use base::{LogIndex, MemberChange};
use cluster::{Cluster, Command, Effect, Reply, View};
use std::sync::Arc;

impl Plane for Cluster {
    type View = Arc<View>;
    type Effect = Effect;

    common_items!(4, cluster, Cluster);

    fn apply_command(
        &mut self,
        index: LogIndex,
        command: Command,
    ) -> plane::Applied<Option<Reply>> {
        let plane::Applied { outcome, rows } = self.apply(index, &command);
        plane::Applied { outcome: Some(Reply::Outcome(outcome)), rows }
    }

    fn carry_out(node: &mut Node, effect: Effect) {
        let now = node.now;
        match effect {
            Effect::KeepIdentity(identity) => node.disk(DiskJob::Identity(identity.encode())),
            Effect::StartConsensus { voters } => node.begin(voters),
            Effect::Links(addresses) => node.outputs.push_back(crate::Output::Links(addresses)),
            Effect::Peer { to, message } => node.send(to, PeerPayload::Cluster(message)),
            Effect::NodeAlive { node: peer, generation } => {
                let alive = naming::Input::NodeAlive { node: peer, generation };
                node.naming.step(now, alive);
            }
            Effect::NodeGone { node: peer, last_seen } => {
                if node.was_stopped(peer) {
                    node.agreements.stopped(peer);
                }
                node.naming.step(now, naming::Input::NodeGone { node: peer, last_seen });
            }
            Effect::Change(changes) => node.change_members(changes),
            Effect::TransferLeader(to) => {
                node.step_consensus(consensus::Input::TransferLeader { to })
            }
            Effect::Left => node.left(LeaveStep::Cluster),
            Effect::Restart(reason) => node.halt(Halt { reason, restart_helps: true }),
        }
    }
}

impl Node {
    /// Proposes a membership change. No reply is needed: the cluster plane observes the members and tries again.
    fn change_members(&mut self, changes: Vec<MemberChange>) {
        let id = self.proposals.next_id();
        self.step_consensus(consensus::Input::ChangeMembers { id, changes });
    }

    /// Introduction that this node sends on every new link.
    #[must_use]
    pub fn introduction(&self) -> &cluster::Introduction {
        self.cluster.introduction()
    }
}
