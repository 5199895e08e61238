//! Searches the history of a config for the content that it had at a past time.

use crate::{
    op::no_config,
    operation::{Context, Next, Step, tagged},
    past::past_time,
    problem::Problem,
};
use api_types::{Config, rfc3339};
use base::Revision;
use config::{ConfigKey, Entry, HistoryRow, Operation as Change, Retention};
use edge::ask;

/// Maximum number of changes to read from disk at once.
const CHANGES_READ: usize = 20;

/// Responds with the content of a config at a past time.
pub(crate) fn get(cx: &Context<'_>, key: ConfigKey, at_ms: u64) -> Next {
    PastConfig::search(cx, key, at_ms, |_, search, entry| {
        let entry = entry.ok_or_else(|| search.did_not_exist())?;
        tagged(&Config::from(entry), &entry.md5)
    })
}

/// Search for the content of a config at a past time.
#[derive(Debug)]
pub(crate) struct PastConfig {
    key: ConfigKey,
    at_ms: u64,
    /// Oldest change that was found so far, and its time in Unix milliseconds. It is later than
    /// `at_ms`.
    oldest: Option<(Change, u64)>,
    /// Number of changes that were read, including those of gray versions.
    read_count: usize,
}

impl PastConfig {
    /// Continues with the content, or with `None` if there was no config at that time.
    pub(crate) fn search(
        cx: &Context<'_>,
        key: ConfigKey,
        at_ms: u64,
        then: impl FnOnce(&Context<'_>, &Self, Option<&Entry>) -> Next + Send + 'static,
    ) -> Next {
        let at_ms = past_time(cx.now.unix_ms, "at", at_ms)?;
        // The view is checked first, because the history may already have dropped the last
        // change of a config that has long been unchanged.
        let current = cx.views.config(&key);
        let oldest = current.as_ref().map(|entry| (Change::Update, entry.modified_ms));
        let search = Self { key, at_ms, oldest, read_count: 0 };
        match current.filter(|entry| entry.modified_ms <= at_ms) {
            Some(entry) => then(cx, &search, Some(&entry)),
            None => search.read_history(None, then),
        }
    }

    fn read_history(
        mut self,
        before: Option<Revision>,
        then: impl FnOnce(&Context<'_>, &Self, Option<&Entry>) -> Next + Send + 'static,
    ) -> Next {
        let request = ask::config::History { key: self.key.clone(), before, limit: CHANGES_READ };
        Step::ask(request, move |cx, rows| {
            self.read_count += rows.len();
            if let Some(row) = self.find(&rows) {
                return then(cx, &self, (row.operation != Change::Delete).then_some(&row.entry));
            }
            if let Some(last) = rows.last() {
                return self.read_history(Some(last.revision), then);
            }
            let oldest_ms = self.oldest_known_ms(cx.now.unix_ms, &cx.views.config_retention());
            if self.at_ms < oldest_ms {
                let what = format!("the content of {} at this time is not known", self.key);
                return Err(Problem::too_old(what, oldest_ms));
            }
            then(cx, &self, None)
        })
    }

    /// Finds the newest change of the formal version that is not later than `at_ms`.
    fn find<'a>(&mut self, rows: &'a [HistoryRow]) -> Option<&'a HistoryRow> {
        for row in rows.iter().filter(|row| row.gray.is_none()) {
            if row.entry.modified_ms <= self.at_ms {
                return Some(row);
            }
            self.oldest = Some((row.operation, row.entry.modified_ms));
        }
        None
    }

    /// Earliest time for which the config's state is known. Only valid after the whole history has
    /// been read.
    fn oldest_known_ms(&self, now_ms: u64, retention: &Retention) -> u64 {
        let complete_since_ms =
            now_ms.saturating_sub(retention.age_ms).max(retention.forgotten_until_ms);
        match self.oldest {
            Some((Change::Update | Change::PublishRollout | Change::Delete, oldest_ms)) => {
                oldest_ms
            }
            // The history is full, so it may have dropped changes from before this insert. The
            // config may have existed then.
            Some((Change::Insert, oldest_ms)) if self.read_count >= retention.versions as usize => {
                oldest_ms
            }
            Some((Change::Insert, oldest_ms)) => complete_since_ms.min(oldest_ms),
            None => complete_since_ms,
        }
    }

    fn did_not_exist(&self) -> Problem {
        if self.read_count == 0 {
            return no_config(&self.key);
        }
        Problem::not_found(
            format!("there was no config {} at {}", self.key, rfc3339(self.at_ms)),
            "`trine config history` lists its changes",
        )
    }
}
