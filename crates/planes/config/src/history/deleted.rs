//! Finds the deleted configs whose last content the history still holds.

use super::History;
use crate::{Config, ConfigKey, Refusal, Reply};
use base::Revision;
use std::{ops::Bound, sync::Arc};

/// Maximum number of configs in a `Reply::Deleted`, which keeps the node's step short.
const DELETIONS_PER_REPLY_MAX: usize = 1000;

/// The deletion of a config that has not been published since.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Deletion {
    pub key: Arc<ConfigKey>,
    /// Revision of the history row with the deleted content.
    pub revision: Revision,
    pub at_ms: u64,
}

impl History {
    fn deletions_after<'a>(&'a self, after: &'a ConfigKey) -> impl Iterator<Item = Deletion> {
        let keys = self.deleted.range::<ConfigKey, _>((Bound::Excluded(after), Bound::Unbounded));
        keys.take_while(|key| key.namespace == after.namespace).map(|key| {
            let row = self.by_key[key].deletion().expect("`edit` keeps the set current");
            Deletion { key: Arc::clone(key), revision: row.revision, at_ms: row.at_ms }
        })
    }
}

impl Config {
    pub(crate) fn deleted(&self, after: &ConfigKey) -> Result<Reply, Refusal> {
        self.require_whole_history()?;
        let deletions = self.history.deletions_after(after);
        Ok(Reply::Deleted(deletions.take(DELETIONS_PER_REPLY_MAX).collect()))
    }

    /// During a restore the index is incomplete, so versions that exist would seem to be absent.
    pub(crate) fn require_whole_history(&self) -> Result<(), Refusal> {
        if self.restoring {
            return Err(Refusal::HistoryBusy("this node is loading a snapshot: try again".into()));
        }
        Ok(())
    }
}
