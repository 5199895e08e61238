//! Connects users and permissions to the node.

use super::{Plane, common_items};
use crate::Node;
use access::{Access, Command, Reply, View};
use base::LogIndex;
use std::{convert::Infallible, sync::Arc};

impl Plane for Access {
    type View = Arc<View>;
    type Effect = Infallible;

    common_items!(2, access, Access);

    fn apply_command(
        &mut self,
        index: LogIndex,
        command: Command,
    ) -> plane::Applied<Option<Reply>> {
        let plane::Applied { outcome, rows } = self.apply(index, &command);
        plane::Applied { outcome: Some(Reply::Outcome(outcome)), rows }
    }

    fn carry_out(_: &mut Node, effect: Infallible) {
        match effect {}
    }
}
