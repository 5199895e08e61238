//! In-memory index of the history, sufficient to decide which rows to drop and which to load.

mod expiry;

use crate::{
    Applied, Command, Config, ConfigKey, GrayName, GrayRule, HistoryRow, Operation, Outcome,
    Output, config::weight_of, rows,
};
use base::{Instant, Revision};
use expiry::{Change, Expiry};
use plane::Usage;
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

/// Maximum number of history rows per config. Above it, the oldest row is dropped.
pub const HISTORY_ROWS_MAX: usize = 100;
/// Number of the latest versions of an existing config that never expire by age.
pub const HISTORY_VERSIONS_KEPT: usize = 10;
/// Time for which a version is kept after it was replaced, 30 days as in Nacos.
pub const HISTORY_AGE_MAX: Duration = Duration::from_secs(30 * 24 * 3600);
/// Maximum size of all history rows on disk (8 GiB). A namespace above its quota of this total drops its own oldest rows.
pub const HISTORY_BYTES_MAX: u64 = 8 << 30;
/// Maximum number of rows that are dropped for size when one row is added, or for age by one command.
pub const HISTORY_PRUNED_MAX: usize = 64;
/// Maximum size of a `Reply::History` (64 MiB). A larger reply is shortened, but has at least one row.
pub const HISTORY_REPLY_BYTES_MAX: u64 = 64 << 20;

/// Time after which `Command::ExpireHistory` is proposed again if it has not been applied.
const EXPIRY_RETRY: Duration = Duration::from_secs(5);

/// Bytes that each row counts against `HISTORY_BYTES_MAX` in addition to its entry, rule and message. This also limits the number of rows, and
/// thus the memory of the index.
const ROW_BYTES: u64 = 1536;

/// Limits at which history rows are dropped. They must be the same on all nodes and in all program versions that share a
/// Raft log.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Retention {
    pub rows_max: usize,
    pub bytes_max: u64,
    pub pruned_max: usize,
}

impl Retention {
    pub const REPLICATED: Self = Self {
        rows_max: HISTORY_ROWS_MAX,
        bytes_max: HISTORY_BYTES_MAX,
        pruned_max: HISTORY_PRUNED_MAX,
    };
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct RowSummary {
    gray: Option<GrayName>,
    at_ms: u64,
    bytes: u64,
}

/// Invariant: `by_age`, `by_namespace` and `expiry` have one item per row in `by_key`, and `bytes` is the sum of their sizes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct History {
    by_key: BTreeMap<ConfigKey, BTreeMap<Revision, RowSummary>>,
    by_age: BTreeSet<AgedRow>,
    by_namespace: BTreeMap<Arc<str>, BTreeSet<AgedRow>>,
    expiry: Expiry,
    bytes: Usage,
}

/// Time, revision and key of a row.
type AgedRow = (u64, Revision, ConfigKey);

impl History {
    pub fn insert(&mut self, row: &HistoryRow) {
        let known = self.by_key.get_key_value(&row.entry.key).map(|(key, _)| key.clone());
        let key = known.unwrap_or_else(|| row.entry.key.clone());
        self.remove(&key, row.revision);
        let gray = row.gray.as_ref().map(GrayRule::name);
        let at_ms = row.entry.modified_ms;
        let change = Change { at_ms, is_removal: row.operation == Operation::Delete };
        self.expiry.insert((key.clone(), gray.clone()), row.revision, change);
        let line = RowSummary { gray, at_ms, bytes: bytes_of(row) };
        self.bytes.add(&key.namespace, line.bytes);
        let aged = (line.at_ms, row.revision, key.clone());
        self.by_namespace.entry(key.namespace.clone()).or_default().insert(aged.clone());
        self.by_age.insert(aged);
        self.by_key.entry(key).or_default().insert(row.revision, line);
    }

    /// Drops the rows that exceed the limits of count and size, and returns their keys and revisions. Called after `key`
    /// was changed.
    pub fn prune(&mut self, retention: &Retention, key: &ConfigKey) -> Vec<(ConfigKey, Revision)> {
        let mut pruned = Vec::new();
        while let Some(lines) = self.by_key.get(key)
            && lines.len() > retention.rows_max
        {
            let (&revision, _) = lines.first_key_value().expect("longer than the limit");
            self.remove(key, revision);
            pruned.push((key.clone(), revision));
        }
        for _ in 0..retention.pruned_max {
            let oldest = self.by_age.first().filter(|_| self.bytes.total() > retention.bytes_max);
            let surplus = self.by_namespace.get(&key.namespace).and_then(BTreeSet::first);
            let surplus =
                surplus.filter(|_| self.bytes.exceeds(&key.namespace, retention.bytes_max));
            let Some((_, revision, key)) = surplus.or(oldest).cloned() else {
                break;
            };
            self.remove(&key, revision);
            pruned.push((key, revision));
        }
        pruned
    }

    pub fn count(&self, key: &ConfigKey) -> usize {
        self.by_key.get(key).map_or(0, BTreeMap::len)
    }

    /// Time of the newest row of a key.
    pub fn newest_ms(&self, key: &ConfigKey) -> Option<u64> {
        Some(self.by_key.get(key)?.last_key_value()?.1.at_ms)
    }

    /// Returns one page of the revisions of `key` that are older than `before`, newest first. Skips
    /// `offset` revisions, then takes at most `limit`. Stops early when the rows would exceed
    /// `bytes_max` in total, but always includes the page's first row.
    pub fn newest(
        &self,
        key: &ConfigKey,
        before: Option<Revision>,
        offset: usize,
        limit: usize,
        bytes_max: u64,
    ) -> Vec<Revision> {
        let Some(lines) = self.by_key.get(key) else { return Vec::new() };
        let before = before.unwrap_or(Revision(u64::MAX));
        let mut bytes = 0;
        lines
            .range(..before)
            .rev()
            .skip(offset)
            .take(limit)
            .take_while(|(_, line)| {
                let first = bytes == 0;
                bytes += line.bytes;
                first || bytes <= bytes_max
            })
            .map(|(&revision, _)| revision)
            .collect()
    }

    fn remove(&mut self, key: &ConfigKey, revision: Revision) {
        let Some(lines) = self.by_key.get_mut(key) else { return };
        let Some(line) = lines.remove(&revision) else { return };
        if lines.is_empty() {
            self.by_key.remove(key);
        }
        self.bytes.remove(&key.namespace, line.bytes);
        let aged = (line.at_ms, revision, key.clone());
        self.by_age.remove(&aged);
        self.expiry.remove((key.clone(), line.gray), revision);
        if self
            .by_namespace
            .get_mut(&key.namespace)
            .is_some_and(|rows| rows.remove(&aged) && rows.is_empty())
        {
            self.by_namespace.remove(&key.namespace);
        }
    }
}

impl Config {
    /// Proposes to drop expired rows, if there are any.
    pub(crate) fn propose_expiry(&mut self, now: Instant, reached_ms: u64) {
        let before_ms = reached_ms.saturating_sub(HISTORY_AGE_MAX.as_millis() as u64);
        let is_pending = self.expiry_proposed.is_some_and(|at| now.since(at) < EXPIRY_RETRY);
        if !is_pending && self.history.expiry.first_before(before_ms).is_some() {
            self.expiry_proposed = Some(now);
            self.outputs.push_back(Output::ProposeInternal(Command::ExpireHistory { before_ms }));
        }
    }

    pub(crate) fn apply_expiry(&mut self, before_ms: u64) -> Applied {
        self.expiry_proposed = None;
        let mut rows = Vec::new();
        while rows.len() < self.retention.pruned_max
            && let Some((key, revision)) = self.history.expiry.first_before(before_ms)
        {
            self.history.remove(&key, revision);
            rows.push(rows::no_history(&key, revision));
        }
        Applied { outcome: Outcome::Removed { existed: !rows.is_empty() }, rows }
    }
}

fn bytes_of(row: &HistoryRow) -> u64 {
    let rule = row.gray.as_ref().map_or(0, |rule| rule.text().len());
    ROW_BYTES + weight_of(&row.entry) + (rule + row.message.len()) as u64
}
