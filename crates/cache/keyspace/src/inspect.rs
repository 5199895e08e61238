//! Lets operators inspect keys. Inspecting a key does not count as an access to it.

use crate::{
    double::format_double,
    error::CommandError,
    glob,
    key_map::Cursor,
    keyspace::Keyspace,
    location::KeyHasher,
    object::Object as _,
    segment::{NEVER, Stored},
    usage::HotKey,
    value::{Fields, Value},
};
use slots::SLOTS;

/// A string value is shown only up to this length, in bytes.
const SHOWN_BYTES_MAX: usize = 4096;
/// A key is listed only up to this length, in bytes.
const LISTED_BYTES_MAX: usize = 1024;
/// Approximate number of elements in a page. A small hash or set has no cursor, and is always one
/// page.
const PAGE_LEN: usize = 100;
/// An element, or its value, is shown only up to this length, in bytes.
const ELEMENT_BYTES_MAX: usize = 256;

/// A field and its value, an index and the item of a list, a member and its score, or a member of a
/// set.
type Element = (Vec<u8>, Option<Vec<u8>>);

fn ttl_ms(expires_at: u64, now_ms: u64) -> Option<u64> {
    (expires_at != NEVER).then(|| expires_at.saturating_sub(now_ms))
}

/// Cuts a long text off, and ends it with `…`.
fn shortened(text: &[u8], bytes_max: usize) -> Vec<u8> {
    let (shown, rest) = text.split_at(text.len().min(bytes_max));
    [shown, if rest.is_empty() { "" } else { "…" }.as_bytes()].concat()
}

/// The fields of a stream's entry as `name=value name=value`, as far as they are shown.
fn fields_text(fields: rdb::EntryFields<'_>) -> Vec<u8> {
    let mut text = Vec::new();
    for (index, scalar) in fields.scalars().enumerate() {
        if text.len() > ELEMENT_BYTES_MAX {
            break;
        }
        text.extend((index > 0).then_some(b" ="[index % 2]));
        text.extend(scalar.text(&mut itoa::Buffer::new()).iter().take(ELEMENT_BYTES_MAX));
    }
    text
}

/// The elements of a collection from a cursor on, and the next cursor. For a list or a sorted set,
/// it is the rank. For a stream, it is the rank of a node.
fn page(value: &Value, cursor: u64, hasher: KeyHasher, now: u64) -> (Vec<Element>, Option<u64>) {
    let mut elements = Vec::new();
    let mut add = |name: &[u8], value: Option<&[u8]>| {
        let shown = |text| shortened(text, ELEMENT_BYTES_MAX);
        elements.push((shown(name), value.map(shown)));
    };
    let ranks = |len: usize| {
        let start = usize::try_from(cursor).map_or(len, |cursor| cursor.min(len));
        let end = len.min(start + PAGE_LEN);
        (start..end, if end < len { end as u64 } else { 0 })
    };
    let next = match value {
        Value::Text(_) => 0,
        Value::Stream(stream) => {
            let (nodes, mut rank, mut len) = (&stream.entries.nodes, cursor as usize, 0);
            while len < PAGE_LEN
                && let Some(node) = nodes.at(rank)
            {
                node.iter().for_each(|(id, fields)| add(&id.text(), Some(&fields_text(fields))));
                (rank, len) = (rank + 1, len + node.len());
            }
            if rank < nodes.len() { rank as u64 } else { 0 }
        }
        Value::Hash(hash) => {
            Fields { hash: Some(hash), hasher, now }
                .scan(cursor, PAGE_LEN, |field| add(&field.key, Some(&field.value)))
        }
        Value::Set(set) => set.scan(cursor, PAGE_LEN, &hasher, |member| add(&member, None)),
        Value::List(list) => {
            let (ranks, next) = ranks(list.len());
            ranks.for_each(|index| add(index.to_string().as_bytes(), list.get(index).as_deref()));
            next
        }
        Value::SortedSet(set) => {
            let (ranks, next) = ranks(set.len());
            set.range(ranks)
                .for_each(|(member, score)| add(&member, Some(format_double(score).as_bytes())));
            next
        }
    };
    (elements, (next != 0).then_some(next))
}

/// A key and its value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeyView {
    /// Type, as `TYPE` shows it.
    pub kind: &'static str,
    /// Time until the key expires; `None` if it does not.
    pub ttl_ms: Option<u64>,
    /// Length of a string in bytes, or number of elements of a collection.
    pub len: usize,
    /// Memory of key and value, as `MEMORY USAGE` shows it.
    pub bytes: usize,
    /// The beginning of a string. `None` for collections.
    pub value: Option<Vec<u8>>,
    /// One page of a collection: fields with values, indexes with items, members with scores, ids
    /// with fields, or members alone.
    pub elements: Vec<Element>,
    /// Cursor of the next page.
    pub next: Option<u64>,
}

/// A key in a list.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ListedKey {
    /// The key. Bytes that are not UTF-8 are replaced.
    pub name: String,
    /// Type, as `TYPE` shows it.
    pub kind: &'static str,
    /// Memory of key and value.
    pub bytes: usize,
    /// Time until the key expires; `None` if it does not.
    pub ttl_ms: Option<u64>,
}

impl Keyspace {
    /// Describes a key and its value. The first page of a collection has the cursor 0. Returns
    /// `None` if the key does not exist.
    pub fn view_key(&mut self, key: &[u8], cursor: u64) -> Option<KeyView> {
        let (now_ms, hasher) = (self.now.unix_ms, self.keys.hasher());
        let entry = self.peek(self.locate(key), key)?;
        let text = match entry.value {
            Stored::Bytes(text) => Some(text),
            Stored::Object(value) => value.as_bytes(),
        };
        let (elements, next) = match entry.value {
            Stored::Bytes(_) => (Vec::new(), None),
            Stored::Object(value) => page(value, cursor, hasher, now_ms),
        };
        Some(KeyView {
            elements,
            next,
            kind: entry.value.type_name(),
            ttl_ms: ttl_ms(entry.expires_at, now_ms),
            len: text.map_or_else(|| entry.value.elements(), <[u8]>::len),
            bytes: entry.heap_size(),
            value: text.map(|text| text[..text.len().min(SHOWN_BYTES_MAX)].to_vec()),
        })
    }

    /// Examines about `limit` keys, beginning at a cursor. Returns the keys that match a pattern,
    /// and the next cursor. A long key is cut off, and ends with `…`.
    ///
    /// # Errors
    /// If the pattern is too long, or takes too many steps.
    pub fn list_keys(
        &self,
        pattern: &[u8],
        cursor: u64,
        limit: usize,
    ) -> Result<(Vec<ListedKey>, Option<u64>), CommandError> {
        let (search, mut found) = (glob::Search::new(pattern)?, Vec::new());
        let next = self.keys.scan(Cursor::from_number(cursor), limit, |entry| {
            if entry.expires_at > self.hidden_until() && search.matches(entry.key) {
                found.push(ListedKey {
                    name: String::from_utf8_lossy(&shortened(entry.key, LISTED_BYTES_MAX)).into(),
                    kind: entry.value.type_name(),
                    bytes: entry.heap_size(),
                    ttl_ms: ttl_ms(entry.expires_at, self.now.unix_ms),
                });
            }
        });
        search.finish().map(|()| (found, next.map(Cursor::number)))
    }

    /// Returns the number of sampled commands, and up to `limit` keys that these commands used most
    /// often.
    #[must_use]
    pub fn hot_keys(&self, limit: usize) -> (usize, Vec<HotKey>) {
        self.usage.hot_keys(limit)
    }

    /// The hash slots with the most keys, and the number of keys in each.
    #[must_use]
    pub fn largest_slots(&self, limit: usize) -> Vec<(u16, usize)> {
        let lens = (0..SLOTS as u16).map(|slot| (slot, self.slot_len(slot)));
        let mut slots: Vec<(u16, usize)> = lens.filter(|(_, len)| *len > 0).collect();
        slots.sort_by_key(|(slot, len)| (std::cmp::Reverse(*len), *slot));
        slots.truncate(limit);
        slots
    }
}
