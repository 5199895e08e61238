//! Import of the history that a config had on another server.
//!
//! The past versions are recorded before the config is first published here, so that its history stays ordered by time.
//! They appear only in the history, and are never served as the content of the config. A version is recorded only if the
//! config does not exist here yet and the version is newer than all recorded versions. An interrupted import can therefore
//! be repeated.

use crate::{
    Applied, Author, Change, Command, Config, ConfigKey, Content, Details, HistoryRow, Operation,
    Outcome, Refusal, StampedContent, apply::Publication, check, history::RowSummary, many, rows,
};
use base::{Now, Revision};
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

impl Config {
    /// Validates the versions, and builds the command that records them.
    pub(crate) fn record_past(
        &self,
        now: Now,
        versions: Vec<PastVersion>,
    ) -> Result<Command, Refusal> {
        let (mut changes, mut facts) = (Vec::new(), Vec::new());
        for PastVersion { key, operation, content, details, author, at_ms } in versions {
            check::author(&author)?;
            if at_ms > now.unix_ms {
                return Err(Refusal::FutureVersion { key });
            }
            changes.push(Change { key, cas_md5: None, to: Some((content, details)) });
            facts.push((operation, author, at_ms));
        }
        let stamped = many::stamp(changes, self.settings.content_bytes_max)?;
        let versions = stamped.into_iter().zip(facts);
        let versions = versions.filter_map(|(change, (operation, author, at_ms))| {
            let (key, content) = (change.key, change.to?);
            Some(StampedPastVersion { key, operation, content, author, at_ms })
        });
        Ok(Command::RecordPast { versions: versions.collect() })
    }

    pub(crate) fn apply_past(
        &mut self,
        revision: Revision,
        versions: Vec<StampedPastVersion>,
    ) -> Applied {
        let mut rows = Vec::new();
        for StampedPastVersion { key, operation, content, author, at_ms } in versions {
            let newest_ms = self.history.newest_ms(&key);
            if self.entry(&key).is_some() || newest_ms.is_some_and(|newest| newest >= at_ms) {
                continue;
            }
            let entry = Publication { revision, at_ms, author }.entry(None, key, content);
            let content = self.store_content(&entry, revision, &mut rows);
            let row = HistoryRow::new(revision, operation, entry, None);
            // The leader trims the history afterwards, because this command does not have the present time.
            self.history.insert(&row.entry.key, RowSummary::new(&row, content, false));
            rows.push(rows::history(&row, content));
        }
        Applied { outcome: Outcome::Published(revision), rows }
    }
}
