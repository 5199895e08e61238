//! Renders the audit record and the webhook events of a committed entry from what it has changed.
//! This is part of `apply`, so it uses only the entry and the replicated state.

use crate::planes::Command;
use audit::{Outcome, Record};
use base::LogIndex;
use config::{ChangeKind, ChangedConfig, Config, Review};
use edge::{Reply, config_event, with_identity};
use std::{collections::BTreeSet, sync::Arc};
use webhook::{EVENT_TYPES, Event};

/// What a report needs to know of a command, which `apply` consumes.
pub(crate) enum Topic {
    /// A write that changes configs at once. `bypass` is its reason for skipping the review.
    Write {
        bypass: Option<Arc<str>>,
    },
    /// The submission of a change request, or its decision.
    ChangeRequest,
    /// A step of a rollout, which no client has requested.
    Rollout,
    /// The protection or the removal of this namespace.
    Namespace(Arc<str>),
    Other,
}

impl Topic {
    pub(crate) fn of(command: &Command) -> Self {
        use access::Change::{RemoveNamespace, SetProtection};
        match command {
            Command::Config(config::Command::Write { write, .. }) => match &write.review {
                Review::Direct => Self::Write { bypass: None },
                Review::Bypass { reason } => Self::Write { bypass: Some(Arc::clone(reason)) },
                Review::Request(_) => Self::ChangeRequest,
            },
            Command::Config(config::Command::Decide { .. }) => Self::ChangeRequest,
            Command::Config(config::Command::Rollout(_)) => Self::Rollout,
            Command::Access(access::Command {
                change: RemoveNamespace { id } | SetProtection { id, .. },
                ..
            }) => Self::Namespace(Arc::clone(id)),
            _ => Self::Other,
        }
    }
}

/// What the audit record of a successful config write says.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Recording {
    /// What the write has changed. A running node always records this.
    Changes,
    /// What its client has requested.
    Request,
}

/// The result of the entry that was just applied.
pub(crate) struct Report<'a> {
    pub(crate) index: LogIndex,
    pub(crate) topic: Topic,
    pub(crate) recording: Recording,
    pub(crate) reply: Option<&'a Reply>,
    pub(crate) changes: Vec<ChangedConfig>,
}

impl Report<'_> {
    /// A successful write is recorded with its changes, and any other entry as it was attempted.
    pub(crate) fn record(&self, attempt: Record, access: &access::View) -> Record {
        let (Topic::Write { bypass }, Outcome::Ok, Recording::Changes) =
            (&self.topic, attempt.outcome, self.recording)
        else {
            return attempt;
        };
        if self.changes.is_empty() {
            return Record { outcome: Outcome::Unchanged, ..attempt };
        }
        let event = describe(&self.changes, bypass.as_deref(), &attempt, access);
        Record { event, ..attempt }
    }

    /// The webhook events of a requested change. An approval or a bypass precedes its effects.
    pub(crate) fn events(&self, record: &Record, access: &access::View) -> Vec<Event> {
        if record.outcome != Outcome::Ok || !EVENT_TYPES.contains(&&*record.event.action) {
            return Vec::new();
        }
        let effects = by_type(&self.changes).map(|changes| {
            let event = describe(&changes, None, record, access);
            self.event(record.at_ms, event, namespaces_of(&changes))
        });
        let namespaces = match &self.topic {
            Topic::Write { bypass: None } => return numbered(effects),
            Topic::Write { bypass: Some(_) } => namespaces_of(&self.changes),
            Topic::ChangeRequest => {
                let Some(Reply::Config(config::Reply::Outcome(config::Outcome::ChangeRequest(it)))) =
                    self.reply
                else {
                    unreachable!("its success returns the change request")
                };
                [Box::from(&**it.namespace())].into()
            }
            Topic::Namespace(id) => [Box::from(&**id)].into(),
            Topic::Rollout | Topic::Other => return Vec::new(),
        };
        let cause = self.event(record.at_ms, record.event.clone(), namespaces);
        // A purge keeps its own type in a bypass, and must not be announced twice.
        let effects = effects.filter(|effect| effect.kind != record.event.action);
        numbered(std::iter::once(cause).chain(effects))
    }

    /// The events of a rollout that has ended by itself. They name the user who started it.
    pub(crate) fn rollout_end(&self, config: &Config) -> Vec<Event> {
        let (Topic::Rollout, [change]) = (&self.topic, &self.changes[..]) else {
            return Vec::new();
        };
        let Some(rollout) = config.latest_rollout(&change.key) else { return Vec::new() };
        numbered(by_type(&self.changes).map(|changes| {
            let actor = (*rollout.started_by.user).into();
            let event = audit::Event { actor, ..config_event(&changes, None) };
            self.event(rollout.changed_ms, event, namespaces_of(&changes))
        }))
    }

    fn event(&self, at_ms: u64, event: audit::Event, namespaces: BTreeSet<Box<str>>) -> Event {
        let audit::Event { action: kind, actor, resource, detail, .. } = event;
        Event { index: self.index, part: 0, at_ms, kind, actor, namespaces, resource, detail }
    }
}

/// One group for each event, because webhooks subscribe to types. A gray version that becomes the
/// formal one also counts as a publish.
fn by_type(changes: &[ChangedConfig]) -> impl Iterator<Item = Vec<ChangedConfig>> {
    let (removals, others): (Vec<_>, Vec<_>) =
        changes.iter().cloned().partition(|change| change.kind == ChangeKind::Removed);
    let promoted: Vec<_> = changes
        .iter()
        .filter(|it| matches!(it.kind, ChangeKind::GrayPromoted(_) | ChangeKind::RolloutCompleted))
        .map(|it| ChangedConfig { key: it.key.clone(), kind: ChangeKind::Published })
        .collect();
    [others, promoted, removals].into_iter().filter(|group| !group.is_empty())
}

fn numbered(events: impl Iterator<Item = Event>) -> Vec<Event> {
    (0..).zip(events).map(|(part, event)| Event { part, ..event }).collect()
}

/// Describes changes that the actor of `record` has made.
fn describe(
    changes: &[ChangedConfig],
    bypass: Option<&str>,
    record: &Record,
    access: &access::View,
) -> audit::Event {
    let event = config_event(changes, bypass).by(&record.event.actor, &record.event.address);
    with_identity(event, access)
}

fn namespaces_of(changes: &[ChangedConfig]) -> BTreeSet<Box<str>> {
    changes.iter().map(|change| Box::from(&*change.key.namespace)).collect()
}
