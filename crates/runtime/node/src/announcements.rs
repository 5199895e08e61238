//! Creates the events of webhooks. This is part of `apply`, so it uses only the entry and the replicated state.
//!
//! A requested change carries its audit event in its log entry, whichever route it took. That event is announced before the
//! audit log stores it, so the log's retention does not matter. Only rollouts change a config without a request.

use crate::{
    applied::AppliedState,
    planes::{Command, Planes},
};
use audit::{Outcome, Record};
use config::{ConfigKey, RolloutCommand, RolloutState};
use std::collections::BTreeSet;
use webhook::{EVENT_TYPES, Event, Webhooks};

impl Planes {
    /// Announces the entry that was just applied, if it has changed something.
    pub(crate) fn announce_change(&mut self, applied: &mut AppliedState, record: &Record) {
        let event = &record.event;
        if self.webhook.has_subscriptions()
            && record.outcome == Outcome::Ok
            && EVENT_TYPES.contains(&&*event.action)
        {
            self.announce(
                applied,
                Event {
                    index: applied.index(),
                    at_ms: record.at_ms,
                    kind: event.action.clone(),
                    actor: event.actor.clone(),
                    namespaces: namespaces_of(&event.resource),
                    resource: event.resource.clone(),
                    detail: event.detail.clone(),
                },
            );
        }
    }

    /// Announces the entry that was just applied, if it has ended the rollout of this config.
    pub(crate) fn announce_rollout_end(&mut self, applied: &mut AppliedState, key: &ConfigKey) {
        let rollout = self.config.latest_rollout(key);
        let Some(rollout) = rollout.filter(|it| it.changed.0 == applied.index().0) else {
            return;
        };
        let (kind, detail) = match rollout.state {
            RolloutState::Published => ("config.rollout.complete", String::new()),
            RolloutState::GuardFailed => (
                "config.rollout.rollback",
                format!("unhealthy instances: {}", rollout.unhealthy.len()),
            ),
            RolloutState::Pending
            | RolloutState::Step(_)
            | RolloutState::Stopped
            | RolloutState::Replaced => return,
        };
        self.announce(
            applied,
            Event {
                index: applied.index(),
                at_ms: rollout.changed_ms,
                kind: kind.into(),
                actor: (*rollout.started_by.user).into(),
                namespaces: [(*key.namespace).into()].into(),
                resource: key.to_string().into(),
                detail: detail.into(),
            },
        );
    }

    fn announce(&mut self, applied: &mut AppliedState, event: Event) {
        let rows = self.webhook.announce(event);
        applied.add_rows::<Webhooks>(rows);
    }
}

/// The config whose rollout the leader continues or rolls back with this command.
pub(crate) fn steered_rollout(command: &Command) -> Option<ConfigKey> {
    match command {
        Command::Config(config::Command::Rollout(
            RolloutCommand::Continue { key, .. } | RolloutCommand::Unhealthy { key, .. },
        )) => Some(key.clone()),
        _ => None,
    }
}

/// The resource of an announced action is an [`audit::list`] of names that begin with their namespace.
fn namespaces_of(resource: &str) -> BTreeSet<Box<str>> {
    resource.split(", ").filter_map(|name| name.split('/').next()).map(Box::from).collect()
}
