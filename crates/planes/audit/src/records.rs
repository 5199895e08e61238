//! The retained records.

use crate::{Category, Record, Reply, Request, rows};
use base::Row;
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

/// Size of the records that one step of a search reads, while it holds the node's lock.
const SEARCH_BYTES_MAX: usize = 256 << 10;

#[derive(Debug, Default)]
pub(crate) struct Records {
    by_id: BTreeMap<u64, Arc<Record>>,
    categories: BTreeMap<Category, Usage>,
}

/// The records of one category.
#[derive(Debug, Default)]
struct Usage {
    all: Share,
    by_actor: BTreeMap<Box<str>, Share>,
}

#[derive(Debug, Default)]
struct Share {
    ids: BTreeSet<u64>,
    bytes: usize,
}

impl Usage {
    fn add(&mut self, id: u64, record: &Record) {
        let own = self.by_actor.entry(record.event.actor.clone()).or_default();
        for share in [&mut self.all, own] {
            share.ids.insert(id);
            share.bytes += record.bytes();
        }
    }

    fn remove(&mut self, id: u64, record: &Record) {
        let own = self.by_actor.get_mut(&record.event.actor).expect("each record is counted");
        for share in [&mut self.all, &mut *own] {
            share.ids.remove(&id);
            share.bytes -= record.bytes();
        }
        if own.ids.is_empty() {
            self.by_actor.remove(&record.event.actor);
        }
    }

    /// The next record that must make room for `added`. An actor with more than half of the room evicts only its own.
    fn surplus(&self, added: &Record) -> Option<u64> {
        let bytes_max = added.category().bytes_max();
        let own = &self.by_actor[&added.event.actor];
        let share = if own.bytes > bytes_max / 2 { own } else { &self.all };
        share.ids.first().copied().filter(|_| self.all.bytes > bytes_max && share.ids.len() > 1)
    }
}

impl Records {
    /// Adds a record, and evicts old ones of its category. Returns the changed rows.
    pub(crate) fn append(&mut self, record: Arc<Record>) -> Vec<Row> {
        // The newest record is never evicted, so no id is used twice.
        let id = self.by_id.last_key_value().map_or(1, |(id, _)| id + 1);
        let mut changed = Vec::with_capacity(2);
        changed.push(rows::record(id, &record));
        let usage = self.categories.entry(record.category()).or_default();
        usage.add(id, &record);
        while let Some(oldest) = usage.surplus(&record) {
            usage.remove(oldest, &self.by_id.remove(&oldest).expect("each id has a record"));
            changed.push(rows::no_record(oldest));
        }
        self.by_id.insert(id, record);
        changed
    }

    pub(crate) fn restore(&mut self, id: u64, record: Arc<Record>) -> Result<(), String> {
        if self.by_id.last_key_value().is_some_and(|(last, _)| *last >= id) {
            return Err("it is out of order".to_owned());
        }
        self.categories.entry(record.category()).or_default().add(id, &record);
        self.by_id.insert(id, record);
        Ok(())
    }

    pub(crate) fn search(&self, request: &Request) -> Reply {
        let mut records = Vec::new();
        let mut read_bytes = 0;
        for (id, record) in self.by_id.range(..request.before.unwrap_or(u64::MAX)).rev() {
            if records.len() >= request.limit || read_bytes >= SEARCH_BYTES_MAX {
                return Reply { records, next: Some(id + 1) };
            }
            read_bytes += record.bytes();
            if request.filter.matches(record) {
                records.push((*id, Arc::clone(record)));
            }
        }
        Reply { records, next: None }
    }
}
