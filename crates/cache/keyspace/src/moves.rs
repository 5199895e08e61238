//! Slots that move between stores: the keys that are not this store's own, and the copy for the
//! next owner.
//!
//! A store can have keys of *foreign* slots: those that it is importing, or has just lost. Only a
//! log changes them. They are not listed, cause no events, and neither expire nor are evicted,
//! because a later `RPUSH` would create half a value.

mod stream;
mod writer;

pub use writer::SlotWriter;

use crate::{
    Database, Keyspace,
    access::Access,
    arguments::Arguments,
    call::parse_integer,
    segment::{Content, Stored},
    table::Table,
    value::Value,
};
use slots::{SLOTS, SlotSet};
use std::collections::BTreeMap;

/// `DROPSLOTS VERSION SLOT...` removes all keys of slots. It occurs only in logs.
pub(crate) const DROP_SLOTS: &[u8] = b"DROPSLOTS";

impl Keyspace {
    /// Makes all other slots foreign.
    pub fn own_slots(&mut self, own: &SlotSet) {
        let foreign = &SlotSet::all() - own;
        let lost = &foreign - &self.keys.foreign;
        self.keys.foreign = foreign;
        if lost.is_empty() {
            return;
        }
        let watched = self.observers.watched_keys().filter(|key| lost.contains(slots::slot(key)));
        for key in watched.map(Box::from).collect::<Vec<Box<[u8]>>>() {
            self.observers.touch(&key);
        }
        // Clients that cache keys of these slots would never hear of them again.
        self.observers.record(None, true);
    }

    /// The foreign slots that have keys.
    #[must_use]
    pub fn foreign_slots(&self) -> SlotSet {
        self.keys.foreign.iter().filter(|slot| self.keys.slot_len(*slot) > 0).collect()
    }

    /// Removes all keys of slots, in a time that does not depend on their number. `version` is that
    /// of the map in which they belong to another store.
    pub fn drop_slots(&mut self, slots: &SlotSet, version: u64) {
        for slot in slots.iter() {
            let table = self.keys.take_slot(slot);
            self.trash.bytes += table.heap_size();
            self.trash.add(table);
        }
        let numbers = [version].into_iter().chain(slots.iter().map(u64::from));
        let numbers: Vec<String> = numbers.map(|number| number.to_string()).collect();
        self.effects
            .record_command([DROP_SLOTS].into_iter().chain(numbers.iter().map(|it| it.as_bytes())));
        self.effects.end_group();
        self.dropped_version = self.dropped_version.max(version);
        self.changes += 1;
    }

    /// Applies [`DROP_SLOTS`]. Returns `None` if it is malformed.
    pub(crate) fn drop_logged_slots(&mut self, args: Arguments<'_>) -> Option<()> {
        let version = u64::try_from(parse_integer(args.get(1)?)?).ok()?;
        let slot =
            |text| u16::try_from(parse_integer(text)?).ok().filter(|it| usize::from(*it) < SLOTS);
        self.drop_slots(&args.iter_from(2).map(slot).collect::<Option<_>>()?, version);
        Some(())
    }

    /// Version of the newest map for which slots were dropped. A replica with an older map may lack
    /// keys that it expects.
    #[must_use]
    pub fn dropped_version(&self) -> u64 {
        self.dropped_version
    }

    /// Number of times that all keys were removed.
    #[must_use]
    pub fn flushes(&self) -> u64 {
        self.flushes
    }

    /// Returns the present keys of slots, and records all their later effects for
    /// [`Self::exported`].
    pub fn begin_export(&mut self, slots: &SlotSet) -> SlotWriter {
        self.effects.export = Some(Box::new((slots.clone(), Vec::new())));
        SlotWriter::new(&self.keys.slot_tables(slots))
    }

    /// Returns the function libraries and the present keys of slots. The keys of each database
    /// after the first follow a `SELECT`.
    #[must_use]
    pub fn copy_slots(&self, slots: &SlotSet) -> SlotWriter {
        let mut writer = SlotWriter::new(&self.keys.slot_tables(slots));
        writer.libraries = self.libraries.iter().cloned().collect();
        for (database, keys, _) in self.databases.others().filter(|(_, keys, _)| keys.len() > 0) {
            writer.add_database(database, &keys.slot_tables(slots));
        }
        writer
    }

    /// Like [`Self::copy_slots`], for those of some keys that are stored, and without libraries.
    #[must_use]
    pub fn copy_keys<'a>(&self, keys: impl Iterator<Item = (Database, &'a [u8])>) -> SlotWriter {
        let hasher = self.keys.hasher();
        let mut tables: BTreeMap<Database, Table<Value>> = BTreeMap::new();
        for (database, key) in keys {
            let Some(entry) = self.stored(database, key) else { continue };
            let content = match entry.value {
                Stored::Bytes(bytes) => Content::Bytes(bytes),
                Stored::Object(value) => Content::Object(value.clone()),
            };
            let table = tables.entry(database).or_default();
            table.set(
                hasher.locate(key),
                key,
                content,
                entry.expires_at,
                Access::default(),
                &hasher,
            );
        }
        let mut writer = SlotWriter::new(tables.remove(&Database::FIRST).as_slice());
        for (database, table) in tables {
            writer.add_database(database, &[table]);
        }
        writer
    }

    /// Frees an unfinished copy step by step, because it may hold the last reference to many keys.
    pub fn discard_copy(&mut self, copy: SlotWriter) {
        self.trash.add(copy);
    }

    /// The effects since [`Self::begin_export`]. The caller removes those that it has sent.
    pub fn exported(&mut self) -> Option<&mut Vec<u8>> {
        self.effects.export.as_mut().map(|export| &mut export.1)
    }

    /// Stops recording effects for the next owner.
    pub fn end_export(&mut self) {
        self.effects.export = None;
    }

    /// Memory of the keys and values of a slot in all databases, in bytes.
    #[must_use]
    pub fn slot_bytes(&self, slot: u16) -> usize {
        self.key_maps().map(|(_, keys)| keys.slot_bytes(slot)).sum()
    }
}

#[cfg(test)]
mod tests;
