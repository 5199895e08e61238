//! Connects the webhooks to the node. `report.rs` creates their events.

use super::{AppliedCommand, NodeEvent, Plane, PlaneStart, Planes};
use crate::{Node, Output};
use base::{LogIndex, Now};
use membership::Role;
use std::sync::Arc;
use webhook::{Command, Delivery, Failure, Input, Reply, Status, Webhooks};

impl Plane for Webhooks {
    type Effect = Delivery;

    fn create(start: &PlaneStart<'_>) -> Self {
        Self::new(start.settings.cluster.identity.node, start.settings.webhooks.clone())
    }

    fn command_protocol(command: &Command) -> u16 {
        match command {
            Command::Subscribe { .. } | Command::Acknowledge { .. } => 4,
        }
    }

    fn apply_command(&mut self, _: LogIndex, command: Command) -> AppliedCommand<Reply> {
        let rows = self.apply(command).into_iter().map(Into::into).collect();
        AppliedCommand { reply: None, rows, changes: Vec::new() }
    }

    fn input_for(event: NodeEvent) -> Option<Input> {
        match event {
            NodeEvent::Restored => Some(Input::Restored),
            NodeEvent::Leader { is_self, .. } => Some(Input::Leads(is_self)),
            NodeEvent::Applied(_) => Some(Input::Wake),
            NodeEvent::Closed(_) | NodeEvent::Unanswered { .. } => None,
        }
    }

    fn carry_out(node: &mut Node, delivery: Delivery) {
        node.outbox.push(Output::Deliver(delivery));
    }
}

impl Planes {
    pub(super) fn pass_members_to_webhooks(&mut self, now: Now, view: &membership::View) {
        let members = view.members.iter().filter(|member| member.role != Role::None);
        self.webhook.step(now, Input::Members(members.map(|member| member.node).collect()));
    }
}

impl Node {
    pub(crate) fn step_webhooks(&mut self, input: Input) {
        self.planes.webhook.step(self.now, input);
    }

    /// Empty until the node has caught up. Counters that rise while it loads them would look like
    /// new losses.
    pub(crate) fn webhook_status(&self) -> Vec<Status> {
        let is_current = self.lifecycle.is_caught_up() && self.is_whole();
        if is_current { self.planes.webhook.status(self.now) } else { Vec::new() }
    }

    pub(crate) fn delivered(&mut self, webhook: Arc<str>, result: Result<(), Failure>) {
        self.step_webhooks(Input::Delivered { webhook, result });
    }
}
