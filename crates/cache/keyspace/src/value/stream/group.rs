//! Consumer groups. Times are Unix times in milliseconds. Times and counts are never negative.
//!
//! Each pending entry is listed twice: by its group, and by exactly one consumer.

use super::tree::{SharedTree, TreeItem};
use crate::trash::Trash;
use rdb::StreamId;

type Name = std::sync::Arc<[u8]>;
/// Memory of a name besides its bytes.
const NAME_OVERHEAD: usize = 32;

#[derive(Clone, Debug)]
pub(crate) struct ConsumerGroup {
    pub name: Name,
    /// Id of the last delivered entry.
    pub last_id: StreamId,
    /// Number of entries that were added up to `last_id`, if it is known.
    pub entries_read: Option<i64>,
    pub pending: SharedTree<PendingEntry>,
    pub consumers: SharedTree<Consumer>,
}

#[derive(Clone, Debug)]
pub(crate) struct Consumer {
    pub name: Name,
    /// Time of the last attempt to read or claim.
    pub seen_at: i64,
    /// Time of the last delivery.
    pub active_at: Option<i64>,
    pub pending: SharedTree<StreamId>,
}

/// An entry that was delivered, and not acknowledged. The entry itself can be deleted.
#[derive(Clone, Debug)]
pub(crate) struct PendingEntry {
    pub id: StreamId,
    /// `None` only while the group is loaded.
    pub(super) owner: Option<Name>,
    pub delivery: Delivery,
}

/// Time of the last delivery, and number of deliveries.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Delivery {
    pub at: i64,
    pub count: i64,
}

impl PendingEntry {
    pub fn consumer(&self) -> &[u8] {
        self.owner.as_deref().unwrap_or_default()
    }
}

impl ConsumerGroup {
    pub fn new(name: &[u8], last_id: StreamId, entries_read: Option<i64>) -> Self {
        let (pending, consumers) = Default::default();
        Self { name: name.into(), last_id, entries_read, pending, consumers }
    }

    /// Returns false if the consumer exists already.
    pub fn add_consumer(&mut self, name: &[u8], seen_at: i64) -> bool {
        let is_new = self.consumers.get(name).is_none();
        if is_new {
            let pending = SharedTree::default();
            self.consumers.insert(Consumer {
                name: name.into(),
                seen_at,
                active_at: None,
                pending,
            });
        }
        is_new
    }

    /// Removes a consumer and its pending entries. Returns their number.
    pub fn remove_consumer(&mut self, name: &[u8]) -> Option<usize> {
        let consumer = self.consumers.remove(name)?;
        consumer.pending.iter().for_each(|id| drop(self.pending.remove(id)));
        Some(consumer.pending.len())
    }

    /// Makes an entry pending for a consumer that exists, and takes it from its former owner.
    pub fn assign(&mut self, id: StreamId, consumer: &[u8], delivery: Delivery) {
        let owner = self.consumers.update(consumer, |consumer| {
            consumer.pending.insert(id);
            consumer.name.clone()
        });
        let former = self.pending.insert(PendingEntry { id, owner, delivery });
        if let Some(former) = former.and_then(|it| it.owner).filter(|it| **it != *consumer) {
            self.consumers.update(&*former, |former| former.pending.remove(&id));
        }
    }

    /// Returns whether the entry was pending.
    pub fn acknowledge(&mut self, id: StreamId) -> bool {
        let Some(pending) = self.pending.remove(&id) else { return false };
        self.consumers.update(pending.consumer(), |consumer| consumer.pending.remove(&id));
        true
    }

    /// The pending entries of a consumer, from `start` on.
    pub fn pending_of<'a>(
        &'a self,
        consumer: &'a Consumer,
        start: StreamId,
    ) -> impl Iterator<Item = &'a PendingEntry> {
        consumer.pending.since(start).filter_map(|id| self.pending.get(id))
    }

    /// Frees a removed group step by step.
    pub fn free(self, trash: &mut Trash) {
        trash.bytes += self.heap_size();
        self.discard(trash);
    }
}

impl TreeItem for ConsumerGroup {
    type Key = Name;

    fn key(&self) -> &Name {
        &self.name
    }

    fn heap_size(&self) -> usize {
        NAME_OVERHEAD + self.name.len() + self.pending.heap_size() + self.consumers.heap_size()
    }

    fn discard(self, trash: &mut Trash) {
        trash.add(self.pending);
        trash.add(self.consumers);
    }
}

impl TreeItem for Consumer {
    type Key = Name;

    fn key(&self) -> &Name {
        &self.name
    }

    fn heap_size(&self) -> usize {
        NAME_OVERHEAD + self.name.len() + self.pending.heap_size()
    }

    fn discard(self, trash: &mut Trash) {
        trash.add(self.pending);
    }
}

impl TreeItem for PendingEntry {
    type Key = StreamId;

    fn key(&self) -> &StreamId {
        &self.id
    }
}

impl TreeItem for StreamId {
    type Key = Self;

    fn key(&self) -> &Self {
        self
    }
}
