//! What a command has done. Audit records and webhook events are rendered from this.

use crate::{ConfigKey, GrayName, Outcome};
use base::{Deferred, Row};

/// Result of a committed command, the same on every node.
#[derive(Clone, Debug, PartialEq)]
pub struct Applied {
    pub outcome: Outcome,
    /// Changed rows of the state tables.
    pub rows: Vec<Deferred<Row>>,
    /// In the order of the write, without the configs that already were as requested.
    pub changes: Vec<ChangedConfig>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ChangedConfig {
    pub key: ConfigKey,
    pub kind: ChangeKind,
}

/// Only `Published` and `Removed` occur together in one command.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ChangeKind {
    Published,
    Removed,
    /// The config was removed together with these gray versions.
    RemovedWithGrays(Vec<GrayName>),
    Described,
    GrayPublished(GrayName),
    GrayRemoved(GrayName),
    GrayPromoted(GrayName),
    RolloutStarted,
    /// A user has rolled it back.
    RolloutStopped,
    /// Its last step is over, and its content is the formal version.
    RolloutCompleted,
    /// Its guard has rolled it back, after this many instances became unhealthy.
    RolloutFailed {
        unhealthy: usize,
    },
    HistoryImported,
    HistoryPurged,
}

impl ChangeKind {
    pub(crate) fn of(self, key: &ConfigKey) -> ChangedConfig {
        ChangedConfig { key: key.clone(), kind: self }
    }
}

impl Applied {
    /// The result of a command that has changed no config.
    pub(crate) fn new(outcome: Outcome, rows: Vec<Deferred<Row>>) -> Self {
        Self { outcome, rows, changes: Vec::new() }
    }

    pub(crate) fn with(mut self, change: ChangedConfig) -> Self {
        self.changes.push(change);
        self
    }

    /// Names the change of an action that is built from another one, as a promotion is from a
    /// publish.
    pub(crate) fn reported_as(mut self, kind: ChangeKind) -> Self {
        assert!(self.changes.len() <= 1, "such an action names one config");
        if let Some(change) = self.changes.first_mut() {
            change.kind = kind;
        }
        self
    }
}
