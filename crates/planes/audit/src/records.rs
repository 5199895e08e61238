//! The retained records.

use crate::{Category, Record, Reply, Request, rows, usage::Usage};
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

impl Records {
    /// Adds a record, and evicts old ones of its category. Returns the changed rows.
    pub(crate) fn append(&mut self, record: Arc<Record>) -> Vec<Row> {
        // The newest record is never evicted, so no id is used twice.
        let id = self.by_id.last_key_value().map_or(1, |(id, _)| id + 1);
        let mut changed = Vec::with_capacity(2);
        changed.push(rows::record(id, &record));
        let usage = self.categories.entry(record.category()).or_default();
        let bytes_max = record.category().bytes_max();
        // The new record counts only afterwards. Otherwise the other actors would have to make room
        // for a very large one.
        while let Some(&oldest) = usage.eviction_candidates(bytes_max).and_then(BTreeSet::first) {
            usage.remove(oldest, &self.by_id.remove(&oldest).expect("each id has a record"));
            changed.push(rows::no_record(oldest));
        }
        usage.add(id, &record);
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
