//! The keys that `trine backup restore-keys --match` restores.

use super::rewrite::{Change, Outcome};
use crate::problem::{Exit, Failure};
use std::{collections::BTreeSet, fmt::Write};

/// Maximum number of keys that are named before a restore.
const LISTED_KEYS_MAX: usize = 20;

/// Options to restore only some keys.
#[derive(clap::Args, Debug)]
pub(super) struct Selection {
    /// Restore only the keys that match this pattern, as in SCAN, and no function libraries; can be
    /// repeated
    #[arg(long = "match", value_name = "PATTERN")]
    patterns: Vec<String>,
    /// Restore only keys of this database, and no function libraries
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u8).range(..16))]
    db: Option<u8>,
}

impl Selection {
    pub(super) fn is_partial(&self) -> bool {
        !self.patterns.is_empty() || self.db.is_some()
    }
}

/// The selected keys of one cache in a backup.
pub(super) struct Matches<'a> {
    selection: &'a Selection,
    now_ms: u64,
    /// Number of those that have not expired.
    pub count: u64,
    /// The first of them, as lines of text.
    listed: String,
    /// Restoring one of these would only delete the present key of that name.
    pub expired: BTreeSet<(u8, Vec<u8>)>,
    /// The patterns that have matched no key.
    unused: BTreeSet<&'a str>,
}

fn pattern_matches(pattern: &str, key: &[u8]) -> bool {
    keyspace::matches_glob(&api_types::text_bytes(pattern), key)
}

impl<'a> Matches<'a> {
    pub(super) fn new(selection: &'a Selection, now_ms: u64) -> Self {
        let unused = selection.patterns.iter().map(String::as_str).collect();
        Self {
            selection,
            now_ms,
            count: 0,
            listed: String::new(),
            expired: BTreeSet::new(),
            unused,
        }
    }

    /// Whether a change is for a selected key that is not known to have expired.
    pub(super) fn contains(&self, Change { database, key, .. }: &Change) -> bool {
        let Selection { patterns, db } = self.selection;
        db.is_none_or(|db| db == *database)
            && (patterns.is_empty() || patterns.iter().any(|it| pattern_matches(it, key)))
            && (self.expired.is_empty() || !self.expired.contains(&(*database, key.clone())))
    }

    /// Counts a change for a selected key.
    pub(super) fn add(&mut self, Change { database, key, outcome, .. }: &Change) {
        self.unused.retain(|pattern| !pattern_matches(pattern, key));
        match outcome {
            Outcome::Staged => {}
            Outcome::Expiring(at) if *at <= self.now_ms => {
                self.expired.insert((*database, key.clone()));
            }
            Outcome::Lasting | Outcome::Expiring(_) => {
                if self.count < LISTED_KEYS_MAX as u64 {
                    let _ = write!(self.listed, "\n  db {database}  {}", api_types::key_text(key));
                }
                self.count += 1;
            }
        }
    }

    /// Describes the keys. Fails if there are none, or if a pattern has matched nothing, because it
    /// may have a typo.
    pub(super) fn describe(&self, cache: &str, what: &str) -> Result<String, Failure> {
        let place = self.selection.db.map_or(String::new(), |db| format!("database {db} of "));
        let place = format!("{place}the cache {cache} in the backup");
        let (count, expired) = (self.count, self.expired.len());
        let why = match self.unused.first() {
            Some(pattern) => format!("no key of {place} matches '{pattern}'"),
            None if count == 0 && expired > 0 => {
                format!("all {expired} matching keys of {place} have expired since")
            }
            None if count == 0 => format!("{place} has no keys"),
            None => {
                let mut text = format!("matching keys of {place}: {count}{}", self.listed);
                if let Some(more @ 1..) = count.checked_sub(LISTED_KEYS_MAX as u64) {
                    let _ = write!(text, "\n  and {more} more");
                }
                if expired > 0 {
                    let _ = write!(text, "\nnote: left out, because they have expired: {expired}");
                }
                return Ok(text);
            }
        };
        let next = "check --match and --db, or use another backup. A pattern must match the whole \
                    key, and `\\` makes the next `*`, `?` or `[` literal";
        Err(Failure::new(Exit::NotFound, "not-found", what, why, next))
    }
}
