//! Replaces the state with rows from the disk or from a snapshot.

use crate::{
    Config, Entry, Gray, GrayRule, HistoryRow, Output, Retention, ViewUpdate,
    format::{
        KeyOrder,
        rows::{self, ContentRow, DecodedRow, DecodedRows},
    },
    history::{History, RowSummary},
    review::RequestStore,
};
use base::Revision;
use plane::Usage;
use std::sync::Arc;

/// A formal or gray version that clients can read.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct CurrentVersion {
    pub entry: Arc<Entry>,
    pub rule: Option<GrayRule>,
}

impl Config {
    pub(crate) fn reset(&mut self) {
        self.restoring = true;
        self.before_reset.append(&mut self.entries);
        self.awaiting_content.clear();
        self.grays.clear();
        self.contents_bytes = Usage::default();
        self.history = History::default();
        self.newest_revision = Revision(0);
        self.retention = Retention::default();
        self.deletions.reset();
        self.rollouts.clear();
        self.change_requests = RequestStore::default();
        self.driver.reset();
    }

    pub(crate) fn restore(&mut self, DecodedRows(piece): DecodedRows) {
        self.restoring = true;
        match piece {
            Ok(rows) => rows.into_iter().for_each(|row| self.restore_row(row)),
            Err(why) => self.outputs.push_back(Output::Halt(why)),
        }
    }

    fn restore_row(&mut self, row: DecodedRow) {
        match row {
            DecodedRow::Current(version, None) => self.restore_version(version),
            DecodedRow::Current(version, Some(content)) => {
                let key = KeyOrder::ByName.key(&version.entry.key, content.revision);
                let waiting = self.awaiting_content.entry(key);
                waiting.or_insert_with(|| Vec::with_capacity(1)).push(version);
            }
            DecodedRow::Content { key, content } => {
                for mut version in self.awaiting_content.remove(&key).unwrap_or_default() {
                    Arc::make_mut(&mut version.entry).content = Arc::clone(&content);
                    self.restore_version(version);
                }
            }
            DecodedRow::History(row, content) => self.restore_history(&row, content),
            DecodedRow::Rollout(rollout) => {
                self.rollouts.insert(rollout.key.clone(), rollout);
            }
            DecodedRow::Retention(retention) => self.retention = retention,
            DecodedRow::DeletedNames(page) => self.deletions.restore(*page),
            DecodedRow::ChangeRequest(row) => {
                if let Err(why) = self.change_requests.restore(row) {
                    self.outputs.push_back(Output::Halt(why));
                }
            }
        }
    }

    fn restore_version(&mut self, CurrentVersion { entry, rule }: CurrentVersion) {
        self.history.set_current(&entry, true);
        if let Some(rule) = rule {
            return self.put_gray(Gray { rule, entry: Arc::unwrap_or_clone(entry) });
        }
        let is_known = self.before_reset.remove(&entry.key).is_some();
        self.put(Arc::clone(&entry));
        if !is_known {
            self.announce(&entry.key);
        }
    }

    fn restore_history(&mut self, row: &HistoryRow, content: Option<ContentRow>) {
        let key = &row.entry.key;
        let content_key = content.map(|content| KeyOrder::ByName.key(key, content.revision));
        let waiting = content_key.and_then(|key| self.awaiting_content.get(&key));
        let waiting = waiting.into_iter().flatten().map(|version| &*version.entry);
        let current =
            waiting.chain(self.current_versions(key)).find(|it| it.revision == row.revision);
        let summary = RowSummary::new(row, content, current.is_some());
        // The key of the current version is equal, and its texts are in memory anyway.
        let key = current.map_or(key, |entry| &entry.key).clone();
        if summary.is_removal() {
            self.deletions.learn(&key);
        }
        self.newest_revision = self.newest_revision.max(row.revision);
        self.history.insert(&key, summary);
    }

    /// Ends a restore. Publishes the restored gray versions, and removes the views of old entries
    /// that the new state does not contain.
    ///
    /// This is one step, however many there are, so other requests wait for it.
    pub(crate) fn finish_restore(&mut self) {
        if !std::mem::take(&mut self.restoring) {
            return;
        }
        if let Some(key) = self.awaiting_content.keys().next() {
            let why = rows::unreadable(rows::CONTENTS, key, "it is missing");
            return self.outputs.push_back(Output::Halt(why));
        }
        if let Err(why) = self.change_requests.check_restored() {
            return self.outputs.push_back(Output::Halt(why));
        }
        self.publish_retention();
        self.publish_restored_grays();
        self.publish_restored_deletions();
        for key in std::mem::take(&mut self.before_reset).into_keys() {
            self.outputs.push_back(Output::Publish(ViewUpdate::Removed(key.clone())));
            self.notify(&key);
            self.announce(&key);
        }
    }
}
