//! Durable state of a node.

use base::{Deferred, LogWrite, RecoveredLog, Row};
use std::collections::BTreeMap;

/// Rows that a replicated plane has written, by table and key. The plane can be restored from them,
/// as from a disk.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Tables(pub BTreeMap<(u8, Vec<u8>), Vec<u8>>);

impl Tables {
    /// Writes and deletes rows.
    pub fn write(&mut self, rows: impl IntoIterator<Item: Into<Deferred<Row>>>) {
        for row in rows {
            let Row { table, key, value } = row.into().into_value();
            match value {
                Some(value) => self.0.insert((table, key), value),
                None => self.0.remove(&(table, key)),
            };
        }
    }

    /// All rows, in the order of their keys.
    #[must_use]
    pub fn rows(&self) -> Vec<Row> {
        let rows = self.0.iter().map(|((table, key), value)| (*table, key.clone(), value.clone()));
        rows.map(|(table, key, value)| Row { table, key, value: Some(value) }).collect()
    }
}

/// Applies a write to the Raft log of a simulated disk. If the write installs a snapshot, the
/// caller must install its rows.
pub fn write_log(log: &mut RecoveredLog, write: LogWrite) {
    if let Some((index, snapshot)) = write.install {
        log.applied = index;
        log.entries.clear();
        log.snapshot = Some(snapshot);
    }
    if let Some(from) = write.truncate_from {
        log.entries.retain(|(index, _)| *index < from);
    }
    for entry in write.entries {
        match log.entries.binary_search_by_key(&entry.0, |(index, _)| *index) {
            Ok(at) => log.entries[at] = entry,
            Err(at) => log.entries.insert(at, entry),
        }
    }
    if let Some((through, snapshot)) = write.compact {
        log.entries.retain(|(index, _)| *index > through);
        log.snapshot = Some(snapshot);
    }
    log.hard_state = write.hard_state.or(log.hard_state.take());
}
