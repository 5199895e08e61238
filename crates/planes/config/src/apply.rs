//! Applies committed commands. The result may depend only on the replicated state and the command.

use crate::{
    Applied, Author, Command, Config, ConfigKey, Entry, Gray, GrayName, HistoryRow, Operation,
    Outcome, Output, RolloutCommand, RolloutState, StampedContent,
    config::subject,
    history::RowSummary,
    many,
    rows::{self, ContentRow},
};
use base::{Deferred, LogIndex, Revision, Row};
use journal::Kind;
use std::sync::Arc;

/// Log index, time and author of a command. All entries that the command publishes share these values.
pub(crate) struct Publication {
    pub(crate) revision: Revision,
    pub(crate) at_ms: u64,
    pub(crate) author: Author,
}

impl Publication {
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
    /// Applies a committed command. Poll the outputs before reporting the outcome, so that the client can read its own
    /// write.
    pub fn apply(&mut self, index: LogIndex, command: Command) -> Applied {
        self.finish_restore();
        let mut applied = self.apply_command(index, command);
        if self.publish_retention() {
            applied.rows.push(rows::retention(&self.retention));
        }
        applied
    }

    pub(crate) fn apply_command(&mut self, index: LogIndex, command: Command) -> Applied {
        let by = |author, at_ms| Publication { revision: index.into(), at_ms, author };
        match command {
            Command::Publish { changes, author, at_ms, message } => {
                self.apply_changes(changes, &by(author, at_ms), &message)
            }
            Command::Remove { key, author, at_ms } => {
                self.apply_remove(index.into(), &key, author, at_ms)
            }
            Command::PublishGray { key, rule, content, md5, cas_md5, details, author, at_ms } => {
                let content = StampedContent { content, md5, details };
                let replaced = self.gray(&key, &rule.name()).map(|gray| &gray.entry);
                let entry = by(author, at_ms).entry(replaced, key, content);
                self.apply_publish_gray(Gray { rule, entry }, cas_md5.as_deref())
            }
            Command::RemoveGray { key, name, author, at_ms } => {
                self.apply_remove_gray(index.into(), &key, &name, author, at_ms)
            }
            Command::Describe { key, details, author, at_ms } => {
                self.apply_describe(key, details, &by(author, at_ms))
            }
            Command::PatchGray { patch, author, at_ms } => {
                self.apply_patch_gray(*patch, &by(author, at_ms))
            }
            Command::PromoteGray { key, name, cas_md5, author, at_ms } => {
                self.apply_promote_gray((key, name), cas_md5, &by(author, at_ms))
            }
            Command::Rollout(command) => self.apply_rollout(index.into(), command),
            Command::RecordPast { versions } => self.apply_past(index.into(), versions),
            Command::History(command) => self.apply_history(index.into(), command),
            Command::Review(command) => self.apply_review(index, command),
            Command::Annotated { write, note } => {
                self.with_note(note, |config| config.apply_command(index, *write))
            }
        }
    }

    /// Estimated size of the stored data that `apply` would copy into rows for this command, in bytes.
    #[must_use]
    pub fn copied_bytes(&self, command: &Command) -> u64 {
        let copied = |entry: &Entry| {
            let is_inline = self.history.content_row(entry).is_none();
            let content_bytes = if is_inline { entry.content.len() } else { 0 };
            (content_bytes + many::bytes_of(&entry.details)) as u64
        };
        let formal = |key| self.entry(key).map_or(0, |entry| copied(entry));
        let details = |key| self.entry(key).map_or(0, |it| many::bytes_of(&it.details) as u64);
        let gray = |key, name: &GrayName| {
            self.gray(key, name).map_or(0, |it| copied(&it.entry) + it.rule.text().len() as u64)
        };
        let bytes = match command {
            Command::Publish { changes, .. } => changes
                .iter()
                .map(|it| if it.to.is_some() { details(&it.key) } else { formal(&it.key) })
                .sum(),
            Command::Remove { key, .. } | Command::Describe { key, .. } => formal(key),
            Command::RemoveGray { key, name, .. } | Command::PromoteGray { key, name, .. } => {
                gray(key, name)
            }
            Command::PatchGray { patch, .. } => details(&patch.key) + gray(&patch.key, &patch.name),
            Command::Rollout(RolloutCommand::Start { key, .. }) => details(key),
            Command::Rollout(
                RolloutCommand::Continue { key, .. }
                | RolloutCommand::Unhealthy { key, .. }
                | RolloutCommand::Stop { key, .. },
            ) => gray(key, &GrayName::Rollout),
            Command::PublishGray { .. } | Command::RecordPast { .. } | Command::History(_) => 0,
            Command::Review(command) => return self.copied_by_review(command),
            Command::Annotated { write, .. } => return self.copied_bytes(write),
        };
        // One row is for the current version, and one for the history.
        2 * bytes
    }

    pub(crate) fn set(
        &mut self,
        mut entry: Entry,
        message: Arc<str>,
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
        self.formal_version_changed(replaced.as_deref(), &entry, rows);
        let row =
            HistoryRow { revision, operation, entry: Entry::clone(&entry), gray: None, message };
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

    pub(crate) fn apply_remove(
        &mut self,
        revision: Revision,
        key: &ConfigKey,
        author: Author,
        at_ms: u64,
    ) -> Applied {
        let Some(entry) = self.entry(key).cloned() else {
            let rows = self.delete_missing(key);
            return Applied { outcome: Outcome::Removed { existed: false }, rows };
        };
        self.record_deletion(key);
        let mut rows = vec![rows::no_entry(key)];
        let content = self.store_content(&entry, revision, &mut rows);
        self.retire(key);
        let removed = Kind::Removed { revision: revision.0 };
        self.outputs.push_back(Output::Event(removed, subject(key)));
        let by = Publication { revision, at_ms, author: author.clone() };
        self.retire_rollout(key, RolloutState::Replaced, &by, &mut rows);
        let entry = Entry { author, modified_ms: at_ms, ..Entry::clone(&entry) };
        let operation = Operation::Delete;
        self.record_history(HistoryRow::new(revision, operation, entry, None), content, &mut rows);
        Applied { outcome: Outcome::Removed { existed: true }, rows }
    }

    /// Finds the row for the content of a change: that of a current version with the same content, or a new one. Returns
    /// `None` if the content stays inline. Must be called before the change replaces a version.
    pub(crate) fn store_content(
        &self,
        entry: &Entry,
        revision: Revision,
        rows: &mut Vec<Deferred<Row>>,
    ) -> Option<ContentRow> {
        if entry.content.len() <= rows::INLINE_BYTES_MAX {
            return None;
        }
        let mut equal = self.current_versions(&entry.key).filter(|it| it.has_content_of(entry));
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
        mut row: HistoryRow,
        content: Option<ContentRow>,
        rows: &mut Vec<Deferred<Row>>,
    ) {
        if let Some(note) = &self.note {
            row.message = Arc::clone(note);
        }
        let is_current = row.operation != Operation::Delete;
        self.history.insert(&row.entry.key, RowSummary::new(&row, content, is_current));
        rows.push(rows::history(&row, content));
        self.trim_history(row.entry.modified_ms, rows);
    }
}
