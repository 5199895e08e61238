//! Connects the registry to the node.

use super::{AppliedCommand, NodeEvent, Plane, PlaneStart, Planes};
use crate::{Computed, DiskJob, Node, PeerPayload, lifecycle::LeaveStep};
use base::{LogIndex, Now};
use edge::Notification;
use membership::{Role, State};
use naming::{Command, Effect, Input, Member, Naming, Presence, Reply};

impl Plane for Naming {
    type Effect = Effect;

    fn create(start: &PlaneStart<'_>) -> Self {
        let id = start.settings.cluster.identity.node;
        Self::new(start.settings.naming.clone(), start.now, id, start.clock.clone())
    }

    fn command_protocol(command: &Command) -> u16 {
        match command {
            Command::Register { .. }
            | Command::Deregister { .. }
            | Command::CreateService { .. }
            | Command::UpdateService { .. }
            | Command::RemoveService { .. }
            | Command::EditInstances { .. }
            | Command::DeleteOverrides { .. }
            | Command::UpdateCluster { .. }
            | Command::SetHealth { .. }
            | Command::Switch(_) => 1,
            Command::PatchService { .. } => 2,
        }
    }

    fn apply_cost(&self, command: &Command) -> u64 {
        self.copied_bytes(command)
    }

    fn apply_command(&mut self, index: LogIndex, command: Command) -> AppliedCommand<Reply> {
        self.apply(index, command).map(|outcome| Some(Reply::Outcome(outcome))).into()
    }

    fn input_for(event: NodeEvent) -> Option<Input> {
        match event {
            NodeEvent::Restored => Some(Input::Restored),
            // Not forwarded here, because the registry tracks only connections from
            // `Input::Opened`. `Node::closed` notifies the registry directly when such a connection
            // closes.
            NodeEvent::Closed(_) => None,
            NodeEvent::Leader { .. } | NodeEvent::Applied(_) | NodeEvent::Unanswered { .. } => None,
        }
    }

    fn carry_out(node: &mut Node, effect: Effect) {
        match effect {
            Effect::Push { to, clusters, view } => {
                node.outbox.notify(to, Notification::Service { clusters, view });
            }
            Effect::Watched { to, service } => {
                node.outbox.notify(to, Notification::ServiceExistence(service));
            }
            Effect::Peer { to, message } => node.send(to, PeerPayload::Naming(message)),
            Effect::Check(check) => node.outbox.push(crate::Output::Check(check)),
            Effect::WarmStart(piece) => node.outbox.disk(DiskJob::WarmStart(piece)),
            Effect::Compare(it) => node.outbox.compute(it.map(Computed::Comparison)),
            Effect::Left => node.lifecycle.left(LeaveStep::Registry, &mut node.outbox),
        }
    }
}

impl Planes {
    pub(super) fn pass_members_to_registry(&mut self, now: Now, view: &membership::View) {
        let members = || view.members.iter().filter(|member| member.role != Role::None);
        // Before consensus has started, an empty list does not mean that the members were removed.
        if members().next().is_none() {
            return;
        }
        let others = members().filter(|member| !member.is_self).map(|member| {
            let presence = match member.state {
                State::Alive => Presence::Alive,
                State::Suspect | State::Down => Presence::Unreachable,
                State::Left => Presence::Left,
            };
            (member.node, Member { generation: member.generation, presence })
        });
        self.naming.step(now, Input::Members(others.collect()));
        let voters = members().filter(|member| member.role == Role::Voter);
        self.naming.step(now, Input::Voters(voters.map(|member| member.node).collect()));
    }
}
