//! The numbered databases of a store.
//!
//! All other code sees only the *selected* database, in `Keyspace::keys`. That is database 0,
//! except within [`Keyspace::in_database`]. So commands know nothing about databases, and those in
//! database 0 pay one comparison.

use crate::{
    CommandError, Keyspace,
    expiry::Sweep,
    key_map::{Cursor, EMPTY_SIZE, KeyMap},
    segment::NEVER,
};
use std::{collections::BTreeMap, fmt, mem};

/// Number of databases, as by default in Redis.
pub const DATABASES: usize = 16;

/// Number of keys from which the mean time to live is estimated.
const SAMPLED_KEYS: usize = 256;

/// Number of a database, below [`DATABASES`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Database(u8);

impl Database {
    /// The database of a new connection, and the only one of a sharded cache.
    pub const FIRST: Self = Self(0);

    /// Checks the number that a client has sent.
    ///
    /// # Errors
    /// If there is no such database.
    pub fn new(number: i64) -> Result<Self, CommandError> {
        let is_valid = (0..DATABASES as i64).contains(&number);
        is_valid.then_some(Self(number as u8)).ok_or("ERR DB index is out of range".into())
    }

    /// Reads a decimal number.
    #[must_use]
    pub fn parse(text: &[u8]) -> Option<Self> {
        Self::new(crate::parse_integer(text)?).ok()
    }

    /// The number.
    #[must_use]
    pub fn index(self) -> usize {
        self.0.into()
    }
}

impl fmt::Display for Database {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// The databases that are not selected. One exists from its first use on.
#[derive(Default)]
pub(crate) struct Databases {
    pub selected: Database,
    others: BTreeMap<Database, (KeyMap, Sweep)>,
    /// Memory of their keys and values. Their empty tables do not count, or a small store would be
    /// full without a key.
    pub heap_size: usize,
}

impl Databases {
    pub fn others(&self) -> impl Iterator<Item = (Database, &KeyMap, &Sweep)> {
        self.others.iter().map(|(database, (keys, sweep))| (*database, keys, sweep))
    }
}

impl Keyspace {
    /// Runs `work` on another database. Functions with a key, such as [`Self::contains`], otherwise
    /// mean database 0.
    #[inline]
    pub fn in_database<R>(&mut self, database: Database, work: impl FnOnce(&mut Self) -> R) -> R {
        let former = self.databases.selected;
        if database != former {
            self.select(database);
        }
        let result = work(self);
        if database != former {
            self.select(former);
        }
        result
    }

    /// Runs `work` on each database that is in use.
    pub(crate) fn in_all_databases(&mut self, mut work: impl FnMut(&mut Self)) {
        work(self);
        if !self.databases.others.is_empty() {
            let others: Vec<Database> = self.databases.others.keys().copied().collect();
            others.into_iter().for_each(|database| self.in_database(database, &mut work));
        }
    }

    fn select(&mut self, database: Database) {
        let former = self.exchange(database);
        self.databases.others.insert(self.databases.selected, former);
        self.databases.selected = database;
        (self.effects.selected, self.observers.selected, self.waiting.selected) =
            (database, database, database);
    }

    /// Puts the keys of another database in the place of the selected ones. The caller stores the
    /// result in `others`.
    fn exchange(&mut self, database: Database) -> (KeyMap, Sweep) {
        // With the same hash function, locations and values stay valid in each database.
        let unused = || (KeyMap::with_hasher(self.keys.hasher()), Sweep::default());
        let (keys, sweep) = self.databases.others.remove(&database).unwrap_or_else(unused);
        self.databases.heap_size += self.keys.heap_size() - EMPTY_SIZE;
        self.databases.heap_size -= keys.heap_size() - EMPTY_SIZE;
        (mem::replace(&mut self.keys, keys), mem::replace(&mut self.sweep, sweep))
    }

    /// `SWAPDB`: the keys change places, while watches and waiting clients stay with their numbers.
    pub(crate) fn swap_databases(&mut self, one: Database, other: Database) {
        self.changes += 1;
        if one == other {
            return;
        }
        [one, other].into_iter().for_each(|it| self.in_database(it, Self::touch_all));
        self.in_database(one, |keyspace| {
            let mut former = keyspace.exchange(other);
            mem::swap(&mut former.0.foreign, &mut keyspace.keys.foreign);
            keyspace.databases.others.insert(other, former);
        });
        [one, other].into_iter().for_each(|it| self.in_database(it, Self::touch_all));
        self.observers.record(None, true);
    }

    /// Notifies the clients that watch an existing key of the selected database, or wait for any.
    pub(crate) fn touch_all(&mut self) {
        let watched: Vec<Box<[u8]>> = self.observers.watched_keys().map(Box::from).collect();
        for key in watched {
            let found = self.keys.find(self.locate(&key), &key);
            if found.is_some_and(|found| found.entry().expires_at > self.now.unix_ms) {
                self.observers.touch(&key);
            }
        }
        self.waiting.signal_all();
    }

    /// The keys of the selected database, and then those of the others in order.
    pub(crate) fn key_maps(&self) -> impl Iterator<Item = (Database, &KeyMap)> {
        let others = self.databases.others().map(|(database, keys, _)| (database, keys));
        [(self.databases.selected, &self.keys)].into_iter().chain(others)
    }

    /// Checks that a key may be created outside of database 0. Once a store has reported that it
    /// has no such keys, its cache can become sharded at any moment, and a new one would be out of
    /// reach.
    pub(crate) fn check_other_databases(&self) -> Result<(), CommandError> {
        let is_replay = self.is_loading || self.is_replica;
        if self.awaits_sharding
            && !is_replay
            && self.database_sizes().all(|(database, ..)| database == Database::FIRST)
        {
            return Err("ERR the cache is about to be sharded: use database 0".into());
        }
        Ok(())
    }

    /// The databases that have keys, each with the numbers of all keys and of those with an expiry.
    pub fn database_sizes(&self) -> impl Iterator<Item = (Database, usize, usize)> {
        let used = self.key_maps().filter(|(_, keys)| keys.len() > 0);
        used.map(|(database, keys)| (database, keys.len(), keys.expiring()))
    }

    /// Estimates the mean time to live of the expiring keys of a database, in milliseconds. 0 if
    /// the sample has none.
    #[must_use]
    pub fn mean_lifetime(&self, database: Database) -> u64 {
        let (mut sum, mut count) = (0, 0);
        for (_, keys) in self.key_maps().filter(|(it, _)| *it == database) {
            keys.scan(Cursor::START, SAMPLED_KEYS, |entry| {
                if (self.now.unix_ms..NEVER).contains(&entry.expires_at) {
                    (sum, count) =
                        (sum + u128::from(entry.expires_at - self.now.unix_ms), count + 1);
                }
            });
        }
        sum.checked_div(count).unwrap_or(0) as u64
    }

    /// Makes the log name the database of its next write, because a reader begins there, or comes
    /// from another log.
    pub fn reselect_in_log(&mut self) {
        if !self.is_in_cluster || !self.databases.others.is_empty() {
            self.effects.reselect();
        }
    }

    /// The database in which a reader continues after the writes that [`Self::take_log`] has taken.
    #[must_use]
    pub fn log_database(&self) -> Database {
        self.effects.taken
    }
}
