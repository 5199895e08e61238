//! Connects the lock plane to the node.

use super::{AppliedCommand, NodeEvent, Plane, PlaneStart};
use crate::Node;
use base::LogIndex;
use lock::{Command, Input, Lock, Reply};
use std::convert::Infallible;

impl Plane for Lock {
    type Effect = Infallible;

    fn create(_: &PlaneStart<'_>) -> Self {
        Self::new()
    }

    fn command_protocol(command: &Command) -> u16 {
        match command {
            Command::Acquire { .. }
            | Command::Renew { .. }
            | Command::Release { .. }
            | Command::End { .. } => 1,
            Command::Enter { .. }
            | Command::Leave { .. }
            | Command::KeepAlive { .. }
            | Command::Abandon { .. } => 2,
        }
    }

    fn apply_command(&mut self, index: LogIndex, command: Command) -> AppliedCommand<Reply> {
        self.apply(index, &command).map(|outcome| outcome.map(Reply::Outcome)).into()
    }

    fn input_for(event: NodeEvent) -> Option<Input> {
        match event {
            NodeEvent::Restored => Some(Input::Restored),
            NodeEvent::Leader { is_self, .. } => Some(Input::Leads(is_self)),
            NodeEvent::Applied(_) => Some(Input::Applied),
            NodeEvent::Closed(connection) => Some(Input::Closed(connection)),
            NodeEvent::Unanswered { connection, id, maybe_written } => {
                let requester = lock::Requester { connection, id };
                Some(Input::Unanswered { requester, maybe_written })
            }
        }
    }

    fn carry_out(_: &mut Node, effect: Infallible) {
        match effect {}
    }
}
