//! Connects the audit log to the node. `auditing.rs` creates the records.

use super::{AppliedCommand, NodeEvent, Plane, PlaneStart};
use crate::Node;
use audit::{Audit, Command, Input, Reply};
use base::LogIndex;
use std::convert::Infallible;

impl Plane for Audit {
    type Effect = Infallible;

    fn create(start: &PlaneStart<'_>) -> Self {
        Self::new(start.settings.cluster.identity.node, start.generation)
    }

    fn command_protocol(command: &Command) -> u16 {
        match command {
            Command::Append { .. } | Command::Announce => 1,
        }
    }

    fn apply_command(&mut self, _: LogIndex, command: Command) -> AppliedCommand<Reply> {
        let reply = matches!(command, Command::Announce).then(Reply::default);
        let rows = self.apply(command).into_iter().map(Into::into).collect();
        AppliedCommand { reply, rows, changes: Vec::new() }
    }

    fn input_for(event: NodeEvent) -> Option<Input> {
        match event {
            NodeEvent::Applied(_) => Some(Input::Wake),
            NodeEvent::Restored
            | NodeEvent::Leader { .. }
            | NodeEvent::Closed(_)
            | NodeEvent::Unanswered { .. } => None,
        }
    }

    fn carry_out(_: &mut Node, effect: Infallible) {
        match effect {}
    }
}
