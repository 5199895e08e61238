//! Undoes all changes of one command.
//!
//! `apply` cannot read the history, which is on disk. So a revert is an ordinary publish of the
//! former versions, with the usual permissions, review and quota:
//!
//! 1. [`plan_revert`] checks that the history has the whole command, and names the rows to read.
//! 2. The edge reads them, and sends [`Write::revert`].
//! 3. `apply` checks that the command is still the last change of each config. An md5 would miss a
//!    change of the details or the data key.

use crate::{
    Action, Author, Config, ConfigKey, Conflict, Entry, Operation, Outcome, RecordedChange,
    StampedChange, StampedContent, Write,
};
use base::Revision;

/// How to undo the change of one config.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Undo {
    pub key: ConfigKey,
    /// The history row with the version to restore. `None` removes the config.
    pub restores: Option<Revision>,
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
    #[error("it was imported, or made before the upgrade was finalized")]
    Uncounted,
}

/// Plans the revert of a command, from all its changes that the history has.
///
/// # Errors
/// If the revert would be partial, or would overwrite a later change.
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
        if change.is_superseded {
            return Err(RevertRefusal::Changed(key));
        }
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
        Ok(Undo { key, restores })
    };
    changes.iter().map(undo).collect()
}

impl Write {
    /// Restores the versions from before `revision`, with all their details.
    #[must_use]
    pub fn revert(
        revision: Revision,
        former: Vec<(ConfigKey, Option<Entry>)>,
        author: Author,
    ) -> Self {
        let changes = former
            .into_iter()
            .map(|(key, entry)| StampedChange::exact(key, entry.as_ref().map(StampedContent::of)));
        Self { reverts: Some(revision), ..Self::new(Action::Publish(changes.collect()), author) }
    }
}

impl Config {
    pub(crate) fn check_revert(&self, write: &Write) -> Result<(), Outcome> {
        let Some(reverted) = write.reverts else { return Ok(()) };
        let mut conflicts = Vec::new();
        for (at, key) in write.keys().enumerate() {
            let is_last = self.history.last_formal_change(&key) == Some(reverted);
            if !is_last || self.running_rollout(&key).is_some() {
                conflicts.push(Conflict { at, current_md5: self.formal_md5(&key) });
            }
        }
        if conflicts.is_empty() { Ok(()) } else { Err(Outcome::Conflicts(conflicts)) }
    }
}
