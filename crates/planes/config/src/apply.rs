//! Applies committed commands. The result may depend only on the replicated state and the command.

use crate::{
    Action, Applied, Author, ChangeKind, Command, Config, ConfigKey, Entry, Gray, GrayRule,
    HistoryRow, Operation, Outcome, Output, Review, Reviewed, RolloutState, StampedContent, Write,
    config::subject,
    format::rows::{self, ContentRow},
    history::RowSummary,
    patch::without_effect,
};
use base::{Deferred, LogIndex, Revision, Row};
use journal::Kind;
use std::sync::Arc;

/// The values that all entries and history rows of one command share.
#[derive(Clone)]
pub(crate) struct Publication {
    pub(crate) revision: Revision,
    pub(crate) at_ms: u64,
    pub(crate) author: Author,
    pub(crate) note: Arc<str>,
    pub(crate) review: Option<Reviewed>,
    /// Number of configs that the command changes, if the history records it.
    pub(crate) batch_size: Option<u16>,
}

impl Publication {
    pub(crate) fn new(revision: Revision, at_ms: u64, author: Author) -> Self {
        Self { revision, at_ms, author, note: Arc::default(), review: None, batch_size: None }
    }

    pub(crate) fn history_row(
        &self,
        operation: Operation,
        entry: Entry,
        gray: Option<GrayRule>,
    ) -> HistoryRow {
        let entry = Entry { author: self.author.clone(), modified_ms: self.at_ms, ..entry };
        let batch_size = self.batch_size.filter(|_| gray.is_none());
        HistoryRow {
            revision: self.revision,
            operation,
            entry,
            gray,
            note: Arc::clone(&self.note),
            review: self.review.clone(),
            batch_size,
        }
    }

    /// Creates the entry for `content`. If the config already exists, `replaced` is its current
    /// entry, and the new entry keeps that entry's id (`created`) and creation time.
    pub(crate) fn entry(
        &self,
        replaced: Option<&Entry>,
        key: ConfigKey,
        content: StampedContent,
    ) -> Entry {
        let StampedContent { content, md5, details } = content;
        let (created, created_ms) = replaced
            .map_or((self.revision, self.at_ms), |former| (former.created, former.created_ms));
        Entry {
            key,
            content,
            md5,
            details: *details,
            revision: self.revision,
            created,
            created_ms,
            modified_ms: self.at_ms,
            author: self.author.clone(),
        }
    }
}

impl Config {
    /// Applies a committed command. Poll the outputs before reporting the outcome, so that the
    /// client can read its own write.
    pub fn apply(&mut self, index: LogIndex, command: Command) -> Applied {
        self.finish_restore();
        let revision = index.into();
        self.newest_revision = revision;
        let mut applied = match command {
            Command::Write { write, at_ms } => self.apply_write(revision, *write, at_ms),
            Command::Decide { id, verdict, decision } => {
                self.apply_decision(revision, id, verdict, decision).unwrap_or_else(without_effect)
            }
            Command::Rollout(command) => self.apply_rollout(revision, command),
            Command::History(command) => self.apply_history(revision, command),
        };
        if self.publish_retention() {
            applied.rows.push(rows::retention(&self.retention));
        }
        applied
    }

    fn apply_write(&mut self, revision: Revision, write: Write, at_ms: u64) -> Applied {
        if let Err(outcome) = self.check_revert(&write) {
            return without_effect(outcome);
        }
        let Write { action, author, note, review, reverts: _ } = write;
        let mut by =
            Publication { revision, at_ms, author, note, review: None, batch_size: Some(1) };
        match review {
            Review::Direct => {}
            Review::Request(person) => {
                return self.apply_submit(action, person, by).unwrap_or_else(without_effect);
            }
            Review::Bypass { reason } => by.review = Some(Reviewed::Bypassed { reason }),
        }
        if let Action::PromoteGray { key, name, .. } = &action
            && self.check_promoted_key(key, name).is_err()
        {
            let outcome = Outcome::KeyMissing(key.clone());
            self.report_refusal(key, &outcome);
            return without_effect(outcome);
        }
        self.apply_action(action, &by)
    }

    pub(crate) fn apply_action(&mut self, action: Action, by: &Publication) -> Applied {
        match action {
            Action::Publish(changes) => self.apply_changes(changes, by),
            Action::Remove { key } => self.apply_remove(&key, by),
            Action::RemoveWithGrays { key } => self.apply_remove_with_grays(&key, by),
            Action::Describe { key, details } => self.apply_describe(key, details, by),
            Action::PublishGray { key, rule, to, cas_md5 } => {
                let replaced = self.gray(&key, &rule.name()).map(|gray| &gray.entry);
                let entry = by.entry(replaced, key, to);
                self.apply_publish_gray(Gray { rule, entry }, cas_md5.as_deref(), by)
            }
            Action::PatchGray { patch, may_create } => {
                self.apply_patch_gray(*patch, may_create, by)
            }
            Action::RemoveGray { key, name } => self.apply_remove_gray(&key, &name, by),
            Action::PromoteGray { key, name, cas_md5 } => {
                self.apply_promote_gray((key, name), cas_md5, by)
            }
            Action::StartRollout(start) => self.apply_start(start, by),
            Action::StopRollout { key } => self.apply_stop(&key, by),
            Action::RecordPast(versions) => self.apply_past(versions, by),
            Action::Purge { key } => self.apply_purge(&key),
        }
    }

    pub(crate) fn set(
        &mut self,
        mut entry: Entry,
        by: &Publication,
        rows: &mut Vec<Deferred<Row>>,
    ) {
        let neighbor = self.entries.range(..=&entry.key).next_back().map(|(_, entry)| entry);
        if let Some(neighbor) = neighbor {
            entry.share_texts(neighbor);
        }
        let replaced = neighbor.filter(|neighbor| neighbor.key == entry.key).cloned();
        let operation = match (&replaced, self.running_rollout(&entry.key)) {
            (None, _) => Operation::Insert,
            (Some(_), Some(rollout)) if rollout.md5 == entry.md5 => Operation::PublishRollout,
            (Some(_), _) => Operation::Update,
        };
        let entry = Arc::new(entry);
        let revision = entry.revision;
        let content = self.store_content(&entry, revision, rows);
        let published = Kind::Published { revision: revision.0, md5: Arc::clone(&entry.md5) };
        self.outputs.push_back(Output::Event(published, subject(&entry.key)));
        self.put(Arc::clone(&entry));
        if operation == Operation::Insert {
            self.announce(&entry.key);
        }
        rows.push(rows::entry(&entry, content));
        self.formal_version_changed(replaced.as_deref(), &entry, by, rows);
        let row = by.history_row(operation, Entry::clone(&entry), None);
        self.record_history(row, content, rows);
    }

    /// Checks these changes of size; see `plane::Usage::check`.
    pub(crate) fn check_quota<'a>(
        &self,
        changes: impl IntoIterator<Item = (&'a str, u64, u64)>,
    ) -> Result<(), Outcome> {
        let checked = self.contents_bytes.check(self.contents_bytes_max, changes);
        checked.map_err(|bytes_max| Outcome::QuotaExceeded { bytes_max })
    }

    pub(crate) fn apply_remove(&mut self, key: &ConfigKey, by: &Publication) -> Applied {
        let revision = by.revision;
        let Some(entry) = self.entry(key).cloned() else {
            let rows = self.delete_missing(key);
            return Applied::new(Outcome::Removed { existed: false }, rows);
        };
        self.record_deletion(key);
        let mut rows = vec![rows::no_entry(key)];
        let content = self.store_content(&entry, revision, &mut rows);
        self.retire(key);
        let removed = Kind::Removed { revision: revision.0 };
        self.outputs.push_back(Output::Event(removed, subject(key)));
        self.retire_rollout(key, RolloutState::Replaced, by, &mut rows);
        let row = by.history_row(Operation::Delete, Entry::clone(&entry), None);
        self.record_history(row, content, &mut rows);
        Applied::new(Outcome::Removed { existed: true }, rows).with(ChangeKind::Removed.of(key))
    }

    /// Finds the row for the content of a change: that of a current version with the same content,
    /// or a new one. Returns `None` if the content stays inline. Must be called before the change
    /// replaces a version.
    pub(crate) fn store_content(
        &self,
        entry: &Entry,
        revision: Revision,
        rows: &mut Vec<Deferred<Row>>,
    ) -> Option<ContentRow> {
        if entry.content.len() <= rows::INLINE_BYTES_MAX {
            return None;
        }
        let mut equal = self
            .current_versions(&entry.key)
            .filter(|it| it.has_content(&entry.md5, &entry.content));
        if let Some(shared) = equal.find_map(|version| self.history.content_row(version)) {
            return Some(shared);
        }
        rows.push(rows::content(&entry.key, revision, &entry.content));
        let bytes = u32::try_from(entry.content.len()).expect("a content fits into a log entry");
        Some(ContentRow { revision, bytes })
    }

    /// The formal version and the gray versions of a config.
    pub(crate) fn current_versions(&self, key: &ConfigKey) -> impl Iterator<Item = &Entry> {
        let grays = self.grays.get(key).into_iter().flat_map(|grays| grays.versions.values());
        self.entry(key).map(AsRef::as_ref).into_iter().chain(grays.map(|gray| &gray.entry))
    }

    /// Adds a change that has been made to the history, and makes room for it.
    pub(crate) fn record_history(
        &mut self,
        row: HistoryRow,
        content: Option<ContentRow>,
        rows: &mut Vec<Deferred<Row>>,
    ) {
        let is_current = row.operation != Operation::Delete;
        self.history.insert(&row.entry.key, RowSummary::new(&row, content, is_current));
        rows.push(rows::history(&row, content));
        self.trim_history(row.entry.modified_ms, rows);
    }
}
