//! The progress of `trine backup create --follow`. It is replicated, so that every node can report
//! unsaved changes.

use crate::{Outcome, View, apply::Decision, edit::Edit};
use base::{LogIndex, Revision};
use serde::{Deserialize, Serialize};

/// What the cluster knows about its continuous backup.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ContinuousBackup {
    /// All changes up to this log index are saved. 0 if there has never been such a backup.
    pub saved: LogIndex,
    /// Whether later changes are expected to be saved, too.
    pub is_expected: bool,
}

pub(crate) fn advance(view: &View, revision: Revision, saved: LogIndex) -> Decision {
    // An index in the future would hide the changes that are still to come.
    if Revision::from(saved) >= revision {
        return Err(Outcome::Conflict);
    }
    let saved = saved.max(view.continuous_backup.saved);
    Ok(set(view, ContinuousBackup { saved, is_expected: true }))
}

pub(crate) fn end(view: &View) -> Vec<Edit> {
    set(view, ContinuousBackup { is_expected: false, ..view.continuous_backup })
}

fn set(view: &View, new: ContinuousBackup) -> Vec<Edit> {
    if new == view.continuous_backup { Vec::new() } else { vec![Edit::SetContinuousBackup(new)] }
}
