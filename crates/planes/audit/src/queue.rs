//! Records of this node that wait to be proposed.

use crate::{Category, DROPPED, Event, Outcome, Record};
use std::{
    collections::{BTreeMap, VecDeque},
    sync::Arc,
};

/// Maximum size of the waiting records of one category. Further ones are only counted.
const QUEUED_BYTES_MAX: usize = 512 << 10;
/// A batch ends when it has reached this size.
const BATCH_BYTES_MAX: usize = 32 << 10;

#[derive(Debug, Default)]
pub(crate) struct Queue {
    records: VecDeque<Arc<Record>>,
    bytes: BTreeMap<Category, usize>,
    dropped: BTreeMap<Category, Record>,
}

impl Queue {
    pub(crate) fn push(&mut self, record: Arc<Record>) {
        let category = record.category();
        let bytes = self.bytes.entry(category).or_default();
        if *bytes + record.bytes() <= QUEUED_BYTES_MAX {
            *bytes += record.bytes();
            return self.records.push_back(record);
        }
        let dropped = self.dropped.entry(category).or_insert_with(|| Record {
            at_ms: record.at_ms,
            node: record.node,
            event: Event::new(category, DROPPED, &record.event.action),
            outcome: Outcome::Unknown,
            count: 0,
        });
        dropped.count += record.count;
    }

    pub(crate) fn take_batch(&mut self) -> Vec<Arc<Record>> {
        let mut batch = Vec::new();
        let mut bytes = 0;
        while bytes < BATCH_BYTES_MAX
            && let Some(record) = self.records.pop_front()
        {
            bytes += record.bytes();
            *self.bytes.entry(record.category()).or_default() -= record.bytes();
            batch.push(record);
        }
        batch.extend(std::mem::take(&mut self.dropped).into_values().map(Arc::new));
        batch
    }
}
