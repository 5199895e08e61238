//! Statistics about the use of keys: counts of hits and misses, and samples from which the most
//! used keys are estimated.

use crate::{Database, arguments::Arguments, command::Command};
use base::Rng;
use slots::SlotSet;
use std::collections::{BTreeMap, VecDeque};

/// Average number of commands from one sample to the next.
const SAMPLE_INTERVAL: u64 = 64;
/// Number of sampled commands that are remembered.
const SAMPLES_MAX: usize = 1024;
/// Longer keys are not sampled.
const KEY_BYTES_MAX: usize = 1024;

/// A store's counts of hits and misses, and its most recently sampled keys.
#[derive(Debug, Default)]
pub(crate) struct Usage {
    pub lookups: Lookups,
    /// Number of commands until the next sample.
    countdown: u64,
    samples: VecDeque<(Database, Box<[u8]>)>,
}

/// Counts of key lookups: hits and misses. Lookups by write commands are not counted.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Lookups {
    /// Keys that existed.
    pub hits: u64,
    /// Keys that did not exist.
    pub misses: u64,
}

/// A key that clients use often.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HotKey {
    /// Its database.
    pub database: Database,
    /// The key.
    pub key: Box<[u8]>,
    /// Number of samples with this key.
    pub samples: usize,
}

impl Usage {
    /// Counts a command, and samples the first key of some commands.
    #[inline]
    pub fn record(
        &mut self,
        command: &Command,
        args: Arguments<'_>,
        database: Database,
        foreign: &SlotSet,
        rng: &mut Rng,
    ) {
        if self.countdown > 0 {
            self.countdown -= 1;
        } else {
            self.sample(command, args, database, foreign, rng);
        }
    }

    #[cold]
    fn sample(
        &mut self,
        command: &Command,
        args: Arguments<'_>,
        database: Database,
        foreign: &SlotSet,
        rng: &mut Rng,
    ) {
        // The interval is random. With a fixed interval, a repeating sequence of commands could
        // always yield the same sample.
        self.countdown = rng.below(2 * SAMPLE_INTERVAL - 1);
        let counts =
            |key: &&[u8]| key.len() <= KEY_BYTES_MAX && !foreign.contains(slots::slot(key));
        if let Some(key) = command.first_key(args).filter(counts) {
            if self.samples.len() == SAMPLES_MAX {
                self.samples.pop_front();
            }
            self.samples.push_back((database, key.into()));
        }
    }

    /// Returns the total number of samples, and up to `limit` keys that were sampled most often.
    pub fn hot_keys(&self, limit: usize) -> (usize, Vec<HotKey>) {
        let mut counts: BTreeMap<(Database, &[u8]), usize> = BTreeMap::new();
        for (database, key) in &self.samples {
            *counts.entry((*database, key)).or_default() += 1;
        }
        let hot = |((database, key), samples): ((Database, &[u8]), usize)| HotKey {
            database,
            key: key.into(),
            samples,
        };
        let mut keys: Vec<HotKey> = counts.into_iter().map(hot).collect();
        keys.sort_by_key(|key| std::cmp::Reverse(key.samples));
        keys.truncate(limit);
        (self.samples.len(), keys)
    }
}
