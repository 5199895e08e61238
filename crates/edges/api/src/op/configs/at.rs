//! Searches the history of a config for the content that it had at a past time.

use crate::op::{config_reply, no_config};
use crate::{
    operation::{Context, HttpResponse, Next, Operation, unexpected_reply},
    past::past_time,
    problem::Problem,
};
use api_types::{Config, rfc3339};
use base::Revision;
use config::{
    ConfigKey, Entry, HISTORY_AGE_MAX, HISTORY_ROWS_MAX, HistoryRow, Operation as Change,
};

/// Maximum number of changes to read from disk at once.
const CHANGES_READ: usize = 20;

/// Search for the content of a config at a past time.
#[derive(Debug)]
pub(crate) struct PastConfig {
    key: ConfigKey,
    at_ms: u64,
    /// Oldest change that was found so far, and its time in Unix milliseconds. It is later than `at_ms`.
    oldest: Option<(Change, u64)>,
    /// Number of changes that were read, including those of gray versions.
    read_count: usize,
}

/// Result of a step of the search.
pub(crate) enum PastConfigStep {
    /// The search continues with the reply to this request.
    Read(Box<edge::Request>),
    /// Content at the requested time, or `None` if there was no config.
    Found(Option<Box<Entry>>),
}

impl PastConfig {
    pub(crate) fn new(key: ConfigKey, at_ms: u64) -> Self {
        Self { key, at_ms, oldest: None, read_count: 0 }
    }

    /// Continues the search with the reply to the last request. In the first step, `reply` is
    /// `None`.
    pub(crate) fn resume(
        &mut self,
        cx: &Context<'_>,
        reply: Option<edge::Reply>,
    ) -> Result<PastConfigStep, Problem> {
        if reply.is_none() {
            self.at_ms = past_time(cx.now.unix_ms, "at", self.at_ms)?;
            // The view is checked first, because the history may already have dropped the last
            // change of a config that has long been unchanged.
            let current = cx.views.config(&self.key);
            if let Some(entry) = current.as_ref().filter(|entry| entry.modified_ms <= self.at_ms) {
                return Ok(PastConfigStep::Found(Some(Entry::clone(entry).into())));
            }
            self.oldest = current.map(|entry| (Change::Update, entry.modified_ms));
            return Ok(self.read_history(None));
        }
        let rows = match config_reply(reply)? {
            config::Reply::History(rows) => rows,
            other => unexpected_reply(&Some(edge::Reply::Config(other))),
        };
        self.read_count += rows.len();
        if let Some(row) = self.find(&rows) {
            return Ok(PastConfigStep::Found(match row.operation {
                Change::Insert | Change::Update | Change::PublishRollout => {
                    Some(row.entry.clone().into())
                }
                Change::Delete => None,
            }));
        }
        if let Some(last) = rows.last() {
            return Ok(self.read_history(Some(last.revision)));
        }
        let oldest_ms = self.oldest_known_ms(cx.now.unix_ms);
        if self.at_ms < oldest_ms {
            let what = format!("the content of {} at this time is not known", self.key);
            return Err(Problem::too_old(what, oldest_ms));
        }
        Ok(PastConfigStep::Found(None))
    }

    fn read_history(&self, before: Option<Revision>) -> PastConfigStep {
        let (key, limit) = (self.key.clone(), CHANGES_READ);
        let request = config::Request::History { key, before, limit };
        PastConfigStep::Read(Box::new(edge::Request::Config(request)))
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
    fn oldest_known_ms(&self, now_ms: u64) -> u64 {
        match self.oldest {
            Some((Change::Update | Change::PublishRollout | Change::Delete, oldest_ms)) => {
                oldest_ms
            }
            // The history is full, so it may have dropped changes from before this insert. The
            // config may have existed then.
            Some((Change::Insert, oldest_ms)) if self.read_count >= HISTORY_ROWS_MAX => oldest_ms,
            Some((Change::Insert, _)) | None => {
                now_ms.saturating_sub(HISTORY_AGE_MAX.as_millis() as u64)
            }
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

/// Returns the content of a config at a past time.
#[derive(Debug)]
pub(crate) struct ConfigAt(pub(crate) PastConfig);

impl Operation for ConfigAt {
    fn resume(&mut self, cx: &Context<'_>, reply: Option<edge::Reply>) -> Result<Next, Problem> {
        match self.0.resume(cx, reply)? {
            PastConfigStep::Read(request) => Ok(Next::Request(*request)),
            PastConfigStep::Found(Some(entry)) => {
                Ok(HttpResponse::tagged(&Config::from(&*entry), &entry.md5))
            }
            PastConfigStep::Found(None) => Err(self.0.did_not_exist()),
        }
    }
}
