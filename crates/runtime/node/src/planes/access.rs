//! Connects users and permissions to the node.

use super::{AppliedCommand, NodeEvent, Plane, PlaneStart};
use crate::Node;
use access::{Access, Command, Input, KnownAddresses, Reply};
use base::LogIndex;
use std::{convert::Infallible, sync::Arc};

impl Plane for Access {
    type Effect = Infallible;

    fn create(start: &PlaneStart<'_>) -> Self {
        Self::new(start.settings.access)
    }

    fn command_protocol(command: &Command) -> u16 {
        command.protocol()
    }

    fn apply_cost(&self, _: &Command) -> u64 {
        self.copied_bytes()
    }

    fn apply_command(&mut self, index: LogIndex, command: Command) -> AppliedCommand<Reply> {
        self.apply(index, &command).map(|outcome| Some(Reply::Outcome(outcome))).into()
    }

    fn input_for(event: NodeEvent) -> Option<Input> {
        match event {
            NodeEvent::Restored
            | NodeEvent::Leader { .. }
            | NodeEvent::Applied(_)
            | NodeEvent::Closed(_)
            | NodeEvent::Unanswered { .. } => None,
        }
    }

    fn carry_out(_: &mut Node, effect: Infallible) {
        match effect {}
    }
}

impl Node {
    /// See [`Access::known_addresses`].
    #[must_use]
    pub fn known_addresses(&self) -> Arc<KnownAddresses> {
        self.planes.access.known_addresses()
    }

    /// See [`Access::restore_known_addresses`].
    pub fn restore_known_addresses(&mut self, known: Arc<KnownAddresses>) {
        self.planes.access.restore_known_addresses(known);
    }
}
