//! Connects the config center to the node.

use super::{Plane, common_items};
use crate::{DiskJob, Node, rollouts::Observation};
use base::LogIndex;
use config::{Command, Config, Effect, Reply, ViewUpdate};
use edge::Notification;

impl Plane for Config {
    type View = ViewUpdate;
    type Effect = Effect;

    common_items!(1, config, Config);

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
            Effect::Notify { to, listener, key, md5: _ } => {
                node.notify(to, Notification::Config { listener, key });
            }
            Effect::Existence { to, key, exists } => {
                node.notify(to, Notification::ConfigExistence { key, exists });
            }
            Effect::Load { id, table, from, until, limit } => {
                let table = Self::table_on_disk(table);
                node.disk(DiskJob::Load { id, table, from, until, limit });
            }
            Effect::Observe { rollout, started, guard, needs_listeners } => {
                let observation = Observation { rollout, started, guard };
                if needs_listeners {
                    node.query_listeners(observation);
                } else {
                    node.report_rollout(observation, None);
                }
            }
        }
    }
}
