//! Tells a primary's expiry from a client's deletion. A replica receives the same command for both.

use crate::{
    Arguments, Database, Keyspace,
    key_map::{GROUP, Tables},
    location::KeyHasher,
    segment::Stored,
    table::Found,
    value::Value,
};
use std::collections::BTreeMap;

/// The expiry times of all keys and fields at one moment, as a copy-on-write snapshot.
pub struct Deadlines {
    hasher: KeyHasher,
    databases: BTreeMap<Database, Vec<Tables>>,
}

impl Keyspace {
    /// Keeps the present expiry times. Takes constant time.
    #[must_use]
    pub fn deadlines(&self) -> Deadlines {
        let databases = self.key_maps().map(|(database, keys)| (database, keys.tables())).collect();
        Deadlines { hasher: self.keys.hasher(), databases }
    }
}

impl Deadlines {
    /// Whether a command only removes keys or fields that were due by a Unix time.
    #[must_use]
    pub fn is_expiry(&self, database: Database, args: Arguments<'_>, unix_ms: u64) -> bool {
        let is = |name: &str| args[0].eq_ignore_ascii_case(name.as_bytes());
        if is("del") || is("unlink") {
            // A hash can expire with its last field.
            let is_due = |found: Found<'_, Value>| found.first_expiry() <= unix_ms;
            return args.iter_from(1).all(|key| self.find(database, key).is_none_or(is_due));
        }
        let found = args.get(1).filter(|_| is("hdel")).and_then(|key| self.find(database, key));
        let Some(Stored::Object(Value::Hash(hash))) = found.map(|found| found.entry().value) else {
            return false;
        };
        let is_due =
            |name: &[u8]| hash.get(&self.hasher, name).is_none_or(|it| it.expires_at <= unix_ms);
        args.iter_from(2).all(is_due)
    }

    fn find(&self, database: Database, key: &[u8]) -> Option<Found<'_, Value>> {
        let slot = usize::from(slots::slot(key));
        self.databases.get(&database)?[slot / GROUP][slot % GROUP]
            .find(self.hasher.locate(key), key)
    }
}
