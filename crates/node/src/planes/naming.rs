//! Connects the registry to the node.

use super::{Plane, common_items};
use crate::{DiskJob, LeaveStep, Node, PeerPayload};
use base::LogIndex;
use edge::Notification;
use naming::{Command, Effect, Naming, Reply, ViewUpdate};

impl Plane for Naming {
    type View = ViewUpdate;
    type Effect = Effect;

    common_items!(3, naming, Naming);

    fn apply_command(
        &mut self,
        index: LogIndex,
        command: Command,
    ) -> plane::Applied<Option<Reply>> {
        let plane::Applied { outcome, rows } = self.apply(index, command);
        plane::Applied { outcome: Some(Reply::Outcome(outcome)), rows }
    }

    fn carry_out(node: &mut Node, effect: Effect) {
        match effect {
            Effect::Push { to, clusters, view } => {
                node.notify(to, Notification::Service { clusters, view });
            }
            Effect::Watched { to, service } => {
                node.notify(to, Notification::ServiceExistence(service));
            }
            Effect::Peer { to, message } => node.send(to, PeerPayload::Naming(message)),
            Effect::Check(check) => node.outputs.push_back(crate::Output::Check(check)),
            Effect::WarmStart(piece) => node.disk(DiskJob::WarmStart(piece)),
            Effect::Left => node.left(LeaveStep::Registry),
        }
    }
}
