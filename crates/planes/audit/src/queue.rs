//! Records of this node that wait to be proposed.

use crate::{Category, DROPPED, Event, Outcome, Record, usage::Usage};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

/// Maximum size of the waiting records of one category. Beyond it, the newest records of the actor
/// that uses the most space are only counted.
const QUEUED_BYTES_MAX: usize = 512 << 10;
/// A batch ends when it has reached this size.
const BATCH_BYTES_MAX: usize = 32 << 10;

#[derive(Debug, Default)]
pub(crate) struct Queue {
    /// In the order of their arrival.
    records: BTreeMap<u64, Arc<Record>>,
    categories: BTreeMap<Category, Usage>,
    /// The counts of each category and actor.
    dropped: BTreeMap<(Category, Box<str>), Record>,
}

impl Queue {
    pub(crate) fn push(&mut self, record: Arc<Record>) {
        let category = record.category();
        let id = self.records.last_key_value().map_or(0, |(id, _)| id + 1);
        let usage = self.categories.entry(category).or_default();
        usage.add(id, &record);
        self.records.insert(id, record);
        while let Some(&newest) =
            usage.eviction_candidates(QUEUED_BYTES_MAX).and_then(BTreeSet::last)
        {
            let lost = self.records.remove(&newest).expect("each id has a record");
            usage.remove(newest, &lost);
            let Event { actor, action, .. } = &lost.event;
            let dropped = self.dropped.entry((category, actor.clone())).or_insert_with(|| Record {
                at_ms: lost.at_ms,
                node: lost.node,
                event: Event::new(category, DROPPED, action).by(actor, "*"),
                outcome: Outcome::Unknown,
                count: 0,
            });
            dropped.count += lost.count;
        }
    }

    pub(crate) fn take_batch(&mut self) -> Vec<Arc<Record>> {
        let mut batch = Vec::new();
        let mut bytes = 0;
        while bytes < BATCH_BYTES_MAX
            && let Some((id, record)) = self.records.pop_first()
        {
            bytes += record.bytes();
            self.categories.entry(record.category()).or_default().remove(id, &record);
            batch.push(record);
        }
        batch.extend(std::mem::take(&mut self.dropped).into_values().map(Arc::new));
        batch
    }
}
