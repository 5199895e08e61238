//! Finds the keys and the prefixes that use the most memory.

use super::{Excerpt, LISTED_BYTES_MAX, string_of};
use crate::{
    DATABASES, Database, Keyspace, Rights, Use, key_map::Cursor, segment::Entry, value::Value,
};
use std::{cmp::Reverse, collections::BTreeMap};

/// Numbers of keys and of prefixes in one result.
const LARGEST_MAX: usize = 100;
const PREFIXES_MAX: usize = 1000;
/// A colon that follows later than this does not end a prefix.
const SEGMENT_BYTES_MAX: usize = 256;

/// The memory of the keys in one part of a scan.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct MemoryUsage {
    /// Number of the keys.
    pub keys: u64,
    /// Their memory.
    pub bytes: u64,
    /// The largest of them, in descending order.
    pub largest: Vec<LargeKey>,
    /// Their largest prefixes, in descending order.
    pub prefixes: Vec<PrefixUsage>,
    /// Cursor of the next part.
    pub next: Option<u64>,
}

/// A key that uses much memory.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LargeKey {
    /// Its database.
    pub database: Database,
    /// The beginning of the key.
    pub name: Excerpt,
    /// Type, as `TYPE` shows it.
    pub kind: &'static str,
    /// Length of a string in bytes, or number of elements of a collection.
    pub len: usize,
    /// Memory of key and value.
    pub bytes: usize,
}

/// The keys of one database that have the same prefix.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PrefixUsage {
    /// Their database.
    pub database: Database,
    /// The requested prefix, and what follows it up to the next colon, if there is one.
    pub prefix: Vec<u8>,
    /// Number of the keys.
    pub keys: u64,
    /// Their memory.
    pub bytes: u64,
}

impl Keyspace {
    /// Examines about `limit` keys of all databases, beginning at a cursor. Counts those that have
    /// a prefix, and that a user may read. Keys that have expired count until they are removed.
    #[must_use]
    pub fn memory_usage(
        &self,
        prefix: &[u8],
        cursor: u64,
        limit: usize,
        rights: &Rights,
    ) -> MemoryUsage {
        // A cursor names a database, and a position in it.
        let databases = DATABASES as u64;
        let (first, mut position) = (cursor % databases, cursor / databases);
        let (mut found, mut examined, mut next) = (Vec::new(), 0, None);
        for (database, keys) in self.key_maps().filter(|(_, keys)| keys.len() > 0) {
            let index = database.index() as u64;
            if index < first {
                continue;
            }
            if index > first {
                position = 0;
            }
            let left = limit.saturating_sub(examined);
            let rest = keys.scan(Cursor::from_number(position), left, |entry| {
                examined += 1;
                if entry.key.starts_with(prefix) && rights.allow(entry.key, Use::READ) {
                    found.push((database, entry));
                }
            });
            if let Some(rest) = rest {
                next = Some(rest.number() * databases + index);
                break;
            }
        }
        MemoryUsage {
            keys: found.len() as u64,
            bytes: found.iter().map(|(_, entry)| entry.heap_size() as u64).sum(),
            prefixes: largest_prefixes(&found, prefix.len()),
            largest: largest_keys(found),
            next,
        }
    }
}

fn largest_keys(mut found: Vec<(Database, Entry<'_, Value>)>) -> Vec<LargeKey> {
    found.sort_by_cached_key(|(_, entry)| Reverse(entry.heap_size()));
    let describe = |(database, entry): (Database, Entry<'_, Value>)| LargeKey {
        database,
        name: Excerpt::of(entry.key, 0, LISTED_BYTES_MAX),
        kind: entry.value.type_name(),
        len: string_of(&entry.value).map_or_else(|| entry.value.elements(), <[u8]>::len),
        bytes: entry.heap_size(),
    };
    found.into_iter().take(LARGEST_MAX).map(describe).collect()
}

/// `common` is the length of the prefix that all keys have.
fn largest_prefixes(found: &[(Database, Entry<'_, Value>)], common: usize) -> Vec<PrefixUsage> {
    let mut sums: BTreeMap<(Database, &[u8]), (u64, u64)> = BTreeMap::new();
    for (database, entry) in found {
        let colon = entry.key[common..].iter().take(SEGMENT_BYTES_MAX).position(|it| *it == b':');
        let prefix = &entry.key[..colon.map_or(common, |colon| common + colon + 1)];
        let (keys, bytes) = sums.entry((*database, prefix)).or_default();
        *keys += 1;
        *bytes += entry.heap_size() as u64;
    }
    let mut sums = Vec::from_iter(sums);
    sums.sort_by_key(|(_, (_, bytes))| Reverse(*bytes));
    let largest = sums.into_iter().take(PREFIXES_MAX);
    largest
        .map(|((database, prefix), (keys, bytes))| PrefixUsage {
            database,
            prefix: prefix.to_vec(),
            keys,
            bytes,
        })
        .collect()
}
