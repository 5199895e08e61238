//! Connects the config center to the node.

use super::{AppliedCommand, ListedPlane, NodeEvent, Plane, PlaneStart};
use crate::{Computed, DiskJob, Node, queries, rollouts::Observation};
use base::{LogIndex, Now};
use config::{Command, Config, Effect, Input, Reply};
use edge::Notification;

impl Plane for Config {
    type Effect = Effect;

    fn create(start: &PlaneStart<'_>) -> Self {
        Self::new(start.settings.config)
    }

    fn command_protocol(command: &Command) -> u16 {
        command.protocol()
    }

    fn apply_cost(&self, command: &Command) -> u64 {
        self.copied_bytes(command)
    }

    fn apply_command(&mut self, index: LogIndex, command: Command) -> AppliedCommand<Reply> {
        let config::Applied { outcome, rows, changes } = self.apply(index, command);
        AppliedCommand { reply: Some(Reply::Outcome(outcome)), rows, changes }
    }

    fn input_for(event: NodeEvent) -> Option<Input> {
        match event {
            NodeEvent::Restored => Some(Input::Restored),
            NodeEvent::Leader { is_self, .. } => Some(Input::Leads(is_self)),
            NodeEvent::Applied(_) => Some(Input::Applied),
            NodeEvent::Closed(connection) => Some(Input::Closed(connection)),
            NodeEvent::Unanswered { .. } => None,
        }
    }

    fn carry_out(node: &mut Node, effect: Effect) {
        match effect {
            Effect::Notify { to, listener, key, md5: _ } => {
                node.outbox.notify(to, Notification::Config { listener, key });
            }
            Effect::Existence { to, key, exists } => {
                node.outbox.notify(to, Notification::ConfigExistence { key, exists });
            }
            Effect::Load { id, read } => {
                node.outbox.disk(DiskJob::Load { id, first_table: Self::table_on_disk(0), read });
            }
            Effect::Decide(it) => node.outbox.compute(it.map(Computed::Rollout)),
            Effect::Observe { rollout, started, guard, needs_listeners } => {
                let observation = Observation { rollout, started, guard };
                if needs_listeners {
                    node.step_queries(queries::Input::AskListeners(observation, node.audience()));
                } else {
                    node.report_rollout(observation, None);
                }
            }
        }
    }
}

impl Node {
    /// Steps the config plane with an input that can change a config. The change is dated by the
    /// cluster time, because the retention of the history counts from that date.
    pub(crate) fn step_config(&mut self, input: Input) {
        let unix_ms = self.planes.membership.time(self.now).stamp_ms;
        self.planes.config.step(Now { unix_ms, ..self.now }, input);
    }

    /// Lets the leader keep the history within its limits. This needs no timer of its own: it
    /// follows each change of a config, and a late expiry does no harm.
    pub(crate) fn maintain_history(&mut self) {
        // Until a restarted node has caught up, its log may hold a longer retention than the one
        // that it knows.
        if self.log.is_leader() && self.lifecycle.is_caught_up() {
            let reached_ms = self.planes.membership.time(self.now).reached_ms;
            let disks = self.health.voter_disks(self.log.voters());
            self.planes.config.step(self.now, Input::MaintainHistory { reached_ms, disks });
        }
    }

    pub(crate) fn set_disk_capacity(&mut self, bytes: u64) {
        self.health.set_disk_capacity(bytes);
        self.maintain_history();
    }
}
