//! The retained records.

use crate::{Category, Record, Reply, Request, rows};
use base::Row;
use std::{
    collections::{BTreeMap, VecDeque},
    sync::Arc,
};

/// Size of the records that one step of a search reads, while it holds the node's lock.
const SEARCH_BYTES_MAX: usize = 256 << 10;

#[derive(Debug, Default)]
pub(crate) struct Records {
    by_id: BTreeMap<u64, Arc<Record>>,
    categories: BTreeMap<Category, Usage>,
}

#[derive(Debug, Default)]
struct Usage {
    /// Oldest first.
    ids: VecDeque<u64>,
    bytes: usize,
}

impl Records {
    /// Adds a record, and evicts the oldest ones of its category. Returns the changed rows.
    pub(crate) fn append(&mut self, record: Arc<Record>) -> Vec<Row> {
        // The newest record is never evicted, so no id is used twice.
        let id = self.by_id.last_key_value().map_or(1, |(id, _)| id + 1);
        let category = record.event.category;
        let mut changed = Vec::with_capacity(2);
        changed.push(rows::record(id, &record));
        self.insert(id, record);
        let usage = self.categories.entry(category).or_default();
        while usage.bytes > category.bytes_max() && usage.ids.len() > 1 {
            let oldest = usage.ids.pop_front().expect("just counted");
            usage.bytes -= self.by_id.remove(&oldest).expect("each id has a record").bytes();
            changed.push(rows::no_record(oldest));
        }
        changed
    }

    pub(crate) fn restore(&mut self, id: u64, record: Arc<Record>) -> Result<(), String> {
        if self.by_id.last_key_value().is_some_and(|(last, _)| *last >= id) {
            return Err("it is out of order".to_owned());
        }
        self.insert(id, record);
        Ok(())
    }

    fn insert(&mut self, id: u64, record: Arc<Record>) {
        let usage = self.categories.entry(record.event.category).or_default();
        usage.ids.push_back(id);
        usage.bytes += record.bytes();
        self.by_id.insert(id, record);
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
