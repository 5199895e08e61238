//! Undoes all changes of one command.
//!
//! `apply` cannot read the history, which is on disk. So a revert is an ordinary publish of the
//! former versions, with the usual permissions, review and quota:
//!
//! 1. [`plan_revert`] checks that the history has the whole command, and names the rows to read.
//! 2. The edge reads them. A config that has changed again must pass [`is_as_left_by`].
//! 3. It sends [`Write::revert`], and `apply` checks that no config has changed since step 1. An
//!    md5 would miss a change of the details or the data key.

use crate::{
    Action, Author, Config, ConfigKey, Conflict, Details, DetailsPatch, Entry, HistoryRow,
    Operation, Outcome, RecordedChange, StampedChange, StampedContent, Write,
};
use base::Revision;

/// How to undo the change of one config.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Undo {
    pub key: ConfigKey,
    /// The history row with the version to restore. `None` removes the config.
    pub restores: Option<Revision>,
    undone: Operation,
    latest: Revision,
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RevertRefusal {
    #[error("{0} has changed since")]
    Changed(ConfigKey),
    #[error("a rollout of {0} is running, and the revert would end it")]
    RolloutRunning(ConfigKey),
    #[error("it has changed a gray version or a rollout, not the version for all clients")]
    Gray,
    #[error("the history no longer has all the versions that it needs")]
    Incomplete,
    #[error("it was imported, or made before the upgrade from 0.1.0 was finalized")]
    Uncounted,
    #[error("it has changed only own keys, which a revert leaves alone")]
    OnlyOwnKeys,
}

/// Plans the revert of a command, from all its changes that the history has.
///
/// # Errors
/// If the revert would be partial, or would end a rollout.
pub fn plan_revert(
    changes: &[RecordedChange],
    has_rollout: impl Fn(&ConfigKey) -> bool,
) -> Result<Vec<Undo>, RevertRefusal> {
    let batch_size = match changes {
        [] => return Err(RevertRefusal::Incomplete),
        [RecordedChange { gray: Some(_), .. }, ..] => return Err(RevertRefusal::Gray),
        [RecordedChange { batch_size: Some(size), .. }, ..] => usize::from(*size),
        _ => return Err(RevertRefusal::Uncounted),
    };
    if changes.len() != batch_size {
        return Err(RevertRefusal::Incomplete);
    }
    let undo = |change: &RecordedChange| {
        let key = ConfigKey::clone(&change.key);
        if has_rollout(&key) {
            return Err(RevertRefusal::RolloutRunning(key));
        }
        let restores = match change.operation {
            Operation::Insert => None,
            Operation::Delete => Some(change.revision),
            Operation::Update | Operation::PublishRollout => {
                Some(change.previous.ok_or(RevertRefusal::Incomplete)?)
            }
        };
        Ok(Undo { key, restores, undone: change.operation, latest: change.latest })
    };
    changes.iter().map(undo).collect()
}

/// Whether a config is as the change in this row has left it, apart from its own keys.
#[must_use]
pub fn is_as_left_by(row: &HistoryRow, current: Option<&Entry>) -> bool {
    let is_removal = row.operation == Operation::Delete;
    let Some(current) = current else { return is_removal };
    let own_keys = current.details.own_keys.clone();
    !is_removal
        && current.has_content(&row.entry.md5, &row.entry.content)
        && current.details == Details { own_keys, ..row.entry.details.clone() }
}

impl Undo {
    /// Own keys describe the environment, not a version. Only a removed config gets them back.
    fn into_change(self, former: Option<&Entry>) -> StampedChange {
        let to = former.map(StampedContent::of);
        if self.undone == Operation::Delete {
            return StampedChange::exact(self.key, to);
        }
        let patch = former.map(|it| Box::new(DetailsPatch::from(it.details.clone())));
        StampedChange { patch, ..StampedChange::new(self.key, None, to) }
    }
}

impl Write {
    /// Restores the former versions with their details.
    #[must_use]
    pub fn revert(former: Vec<(Undo, Option<Entry>)>, author: Author) -> Self {
        let reverts = Some(former.iter().map(|(undo, _)| undo.latest).collect());
        let changes = former.into_iter().map(|(undo, entry)| undo.into_change(entry.as_ref()));
        Self { reverts, ..Self::new(Action::Publish(changes.collect()), author) }
    }
}

impl Config {
    pub(crate) fn check_revert(&self, write: &Write) -> Result<(), Outcome> {
        let Some(reverted) = &write.reverts else { return Ok(()) };
        let mut conflicts = Vec::new();
        for (at, key) in write.keys().enumerate() {
            let is_last = self.history.last_formal_change(&key) == Some(reverted[at]);
            if !is_last || self.running_rollout(&key).is_some() {
                conflicts.push(Conflict { at, current_md5: self.formal_md5(&key) });
            }
        }
        if conflicts.is_empty() { Ok(()) } else { Err(Outcome::Conflicts(conflicts)) }
    }
}
