//! Digests, by which the keys of two stores are compared.
//!
//! A digest covers the type, the content and all expiry times of a key. It ignores what two stores
//! may choose differently: the encoding, the order within sets and hashes, the nodes of a stream,
//! and the idle times of keys and consumers.

use crate::{
    Database, Keyspace,
    segment::{Entry, NEVER, Stored},
    table::ReadCursor,
    value::{Value, stream::Stream},
};
use rdb::{Element, StreamId};
use xxhash_rust::xxh3::xxh3_128;

/// A sum of hashes, so the order of the items does not matter. Items of a sequence contain their
/// position.
#[derive(Default)]
struct Sum {
    total: u128,
    item: Vec<u8>,
}

impl Sum {
    fn text(&mut self, text: &[u8]) -> &mut Self {
        self.number(text.len() as u64).item.extend_from_slice(text);
        self
    }

    fn number(&mut self, number: u64) -> &mut Self {
        self.item.extend_from_slice(&number.to_le_bytes());
        self
    }

    fn id(&mut self, id: StreamId) -> &mut Self {
        self.number(id.ms).number(id.sequence)
    }

    fn end_item(&mut self) {
        self.total = self.total.wrapping_add(xxh3_128(&self.item));
        self.item.clear();
    }

    /// Adds the elements that exist at `unix_ms`, and returns their number.
    fn add_elements(&mut self, value: &Stored<'_, Value>, unix_ms: u64) -> u64 {
        let is_list = matches!(value, Stored::Object(Value::List(_)));
        let mut count = 0;
        value.visit(&mut ReadCursor::default(), |element| {
            match element {
                Element::Stream(_) => unreachable!("streams are not visited"),
                Element::Text(text) => self.text(text).number(if is_list { count } else { 0 }),
                // The sum turns -0 into 0, as compact encodings do.
                Element::Member(member, score) => self.text(member).number((score + 0.0).to_bits()),
                Element::Field { expires_at: Some(time), .. } if time <= unix_ms => return false,
                Element::Field { name, value, expires_at } => {
                    self.text(name).text(value).number(expires_at.unwrap_or(NEVER))
                }
            }
            .end_item();
            count += 1;
            false
        });
        count
    }

    fn add_stream(&mut self, Stream { entries, groups }: &Stream) {
        self.text(b"counters").id(entries.last_id).id(entries.max_deleted);
        self.number(entries.added as u64).end_item();
        for (id, fields) in entries.since(StreamId::MIN) {
            self.text(b"entry").id(id);
            for scalar in fields.scalars() {
                self.text(scalar.text(&mut itoa::Buffer::new()));
            }
            self.end_item();
        }
        for group in groups.iter() {
            // Loading a snapshot fills in this number where the counters determine it.
            let read = group.entries_read.or_else(|| entries.added_until(group.last_id));
            self.text(b"group").text(&group.name).id(group.last_id);
            self.number(read.unwrap_or(-1) as u64).end_item();
            for consumer in group.consumers.iter() {
                self.text(b"consumer").text(&group.name).text(&consumer.name).end_item();
            }
            for pending in group.pending.iter() {
                self.text(b"pending").text(&group.name).id(pending.id).text(pending.consumer());
                self.number(pending.delivery.at as u64).number(pending.delivery.count as u64);
                self.end_item();
            }
        }
    }
}

impl Keyspace {
    /// The digest of a key at a Unix time. `None` if the key is missing, or has expired by then.
    #[must_use]
    pub fn digest(&self, database: Database, key: &[u8], unix_ms: u64) -> Option<u128> {
        let entry = self.stored(database, key).filter(|entry| entry.expires_at > unix_ms)?;
        let mut sum = Sum::default();
        if let Stored::Object(Value::Stream(stream)) = entry.value {
            sum.add_stream(stream);
        } else if sum.add_elements(&entry.value, unix_ms) == 0 {
            return None;
        }
        // Each element is part of the sum, which is hashed again, so none can pass for this item.
        let elements = std::mem::take(&mut sum.total);
        sum.text(&elements.to_le_bytes()).text(entry.value.type_name().as_bytes());
        sum.number(entry.expires_at).end_item();
        Some(sum.total)
    }

    /// Memory of a key, even if it has expired. 0 if it is missing.
    #[must_use]
    pub fn stored_bytes(&self, database: Database, key: &[u8]) -> usize {
        self.stored(database, key).map_or(0, |entry| entry.heap_size())
    }

    /// The keys of a slot in all databases that expire after a Unix time, or never.
    pub fn keys_at(&self, slot: u16, unix_ms: u64) -> impl Iterator<Item = (Database, &[u8])> {
        self.key_maps().flat_map(move |(database, keys)| {
            keys.slot_keys(slot, unix_ms).map(move |key| (database, key))
        })
    }

    /// Finds a key, even if it has expired.
    pub(crate) fn stored(&self, database: Database, key: &[u8]) -> Option<Entry<'_, Value>> {
        let (_, keys) = self.key_maps().find(|(it, _)| *it == database)?;
        Some(keys.find(keys.locate(key), key)?.entry())
    }
}
