//! Connects the lock plane to the node.

use super::{Plane, common_items};
use crate::Node;
use base::LogIndex;
use lock::{Command, Lock, Reply, ViewUpdate};
use std::convert::Infallible;

impl Plane for Lock {
    type View = ViewUpdate;
    type Effect = Infallible;

    common_items!(5, lock, Lock);

    fn apply_command(
        &mut self,
        index: LogIndex,
        command: Command,
    ) -> plane::Applied<Option<Reply>> {
        let plane::Applied { outcome, rows } = self.apply(index, &command);
        plane::Applied { outcome: outcome.map(Reply::Outcome), rows }
    }

    fn carry_out(_: &mut Node, effect: Infallible) {
        match effect {}
    }
}
