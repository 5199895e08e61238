//! Import of the history that a config had on another server.
//!
//! The past versions are recorded before the config is first published here, so that its history
//! stays ordered by time. They appear only in the history, and are never served as the content of
//! the config. A version is recorded only if the config does not exist here yet and the version is
//! newer than all recorded versions. An interrupted import can therefore be repeated.

use crate::{
    Applied, Author, ChangeKind, Config, ConfigKey, Content, Details, Operation, Outcome,
    StampedContent, apply::Publication, format::rows, history::RowSummary,
};
use serde::{Deserialize, Serialize};

/// Past change of a config on another server.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PastVersion {
    /// A request may contain only one version per config, because a history row is identified by
    /// the config's key and the command's log index.
    pub key: ConfigKey,
    /// `Insert`, `Update` or `Delete`.
    pub operation: Operation,
    /// Content after the change. For a removal, the removed content.
    pub content: Content,
    pub details: Details,
    /// Author on the other server.
    pub author: Author,
    /// Time of the change, in milliseconds since 1970.
    pub at_ms: u64,
}

/// A `PastVersion` as stored in the Raft log, with its md5.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StampedPastVersion {
    pub key: ConfigKey,
    pub operation: Operation,
    pub content: StampedContent,
    pub author: Author,
    pub at_ms: u64,
}

impl From<PastVersion> for StampedPastVersion {
    fn from(version: PastVersion) -> Self {
        let PastVersion { key, operation, content, details, author, at_ms } = version;
        Self { key, operation, content: content.stamp(details), author, at_ms }
    }
}

impl Config {
    pub(crate) fn apply_past(
        &mut self,
        versions: Vec<StampedPastVersion>,
        import: &Publication,
    ) -> Applied {
        let revision = import.revision;
        let mut rows = Vec::new();
        let mut changes = Vec::new();
        for StampedPastVersion { key, operation, content, author, at_ms } in versions {
            let newest_ms = self.history.newest_ms(&key);
            if self.entry(&key).is_some() || newest_ms.is_some_and(|newest| newest >= at_ms) {
                continue;
            }
            changes.push(ChangeKind::HistoryImported.of(&key));
            let review = import.review.clone();
            let by = Publication { review, ..Publication::new(revision, at_ms, author) };
            let entry = by.entry(None, key, content);
            let content = self.store_content(&entry, revision, &mut rows);
            let row = by.history_row(operation, entry, None);
            // The leader trims the history afterwards, because this command does not have the
            // present time.
            self.history.insert(&row.entry.key, RowSummary::new(&row, content, false));
            rows.push(rows::history(&row, content));
        }
        Applied { outcome: Outcome::Published(revision), rows, changes }
    }
}
