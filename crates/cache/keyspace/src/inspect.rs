//! Lets operators inspect keys. Inspecting a key does not count as an access to it. Each function
//! does a bounded amount of work, because clients wait meanwhile.

mod elements;
mod memory;

pub use elements::Element;
pub use memory::{LargeKey, MemoryUsage, PrefixUsage};

use crate::{
    Database, Rights, Use,
    error::CommandError,
    families::digest_of,
    glob,
    key_map::Cursor,
    keyspace::Keyspace,
    object::Object as _,
    segment::{NEVER, Stored},
    usage::HotKey,
    value::Value,
};
use slots::SLOTS;

/// A string, or the text of one element, is read in parts of this size.
const PART_BYTES_MAX: usize = 128 << 10;
/// A longer text has no digest, because each part would hash all of it.
const DIGESTED_BYTES_MAX: usize = 16 << 20;
/// A key is listed only up to this length, in bytes.
const LISTED_BYTES_MAX: usize = 1024;

/// Consecutive bytes of a text.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Excerpt {
    /// The bytes.
    pub bytes: Vec<u8>,
    /// Position of the rest in the text. `None` if the excerpt reaches the end.
    pub rest: Option<usize>,
}

impl Excerpt {
    /// Takes up to `bytes_max` bytes from `start` on. It does not end inside a UTF-8 character.
    fn of(text: &[u8], start: usize, bytes_max: usize) -> Self {
        let start = start.min(text.len());
        let longest = text.len().min(start + bytes_max);
        let is_boundary = |end: &usize| text.get(*end).is_none_or(|byte| byte & 0xc0 != 0x80);
        let end = (start..=longest).rev().take(4).find(is_boundary).unwrap_or(longest);
        Self { bytes: text[start..end].to_vec(), rest: (end < text.len()).then_some(end) }
    }
}

/// The part of a value that an operator reads. The default is the first one.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ValuePart {
    /// The page of a collection.
    pub cursor: u64,
    /// Position in that page of the only element to read.
    pub element: Option<usize>,
    /// Position of the first byte, in a string or in the text of that element.
    pub start: usize,
}

/// The time at which a key expires.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct KeyExpiry {
    /// Milliseconds since 1970.
    pub unix_ms: u64,
    /// Milliseconds from now.
    pub ttl_ms: u64,
}

impl KeyExpiry {
    fn of(unix_ms: u64, now_ms: u64) -> Option<Self> {
        (unix_ms != NEVER).then(|| Self { unix_ms, ttl_ms: unix_ms.saturating_sub(now_ms) })
    }
}

/// A key and a part of its value.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct KeyView {
    /// Type, as `TYPE` shows it.
    pub kind: &'static str,
    /// `None` if the key does not expire.
    pub expiry: Option<KeyExpiry>,
    /// Length of a string in bytes, or number of elements of a collection.
    pub len: usize,
    /// Memory of key and value, as `MEMORY USAGE` shows it.
    pub bytes: usize,
    /// A part of a string, or of the requested element. `None` if there is no such element.
    pub value: Option<Excerpt>,
    /// Digest of the whole text that `value` is a part of, as `DIGEST` computes it. `None` for a
    /// very long text, and for the entry of a stream, which never changes.
    pub digest: Option<String>,
    /// One page of a collection, or only the requested element.
    pub elements: Vec<Element>,
    /// Cursor of the next page.
    pub next: Option<u64>,
}

/// A key in a list.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ListedKey {
    /// The beginning of the key.
    pub name: Excerpt,
    /// Type, as `TYPE` shows it.
    pub kind: &'static str,
    /// Memory of key and value.
    pub bytes: usize,
    /// `None` if the key does not expire.
    pub expiry: Option<KeyExpiry>,
}

/// The bytes of a string. `None` for a collection.
fn string_of<'a>(value: &Stored<'a, Value>) -> Option<&'a [u8]> {
    match *value {
        Stored::Bytes(text) => Some(text),
        Stored::Object(value) => value.as_bytes(),
    }
}

fn bounded_digest(text: &[u8]) -> Option<String> {
    (text.len() <= DIGESTED_BYTES_MAX).then(|| digest_of(text))
}

impl Keyspace {
    /// Describes a key, with one page of its elements. The first page has the cursor 0. Returns
    /// `None` if the key does not exist.
    pub fn view_key(&mut self, key: &[u8], cursor: u64) -> Option<KeyView> {
        self.view_part(key, ValuePart { cursor, ..ValuePart::default() })
    }

    /// Like [`Self::view_key`], for any part of the value.
    pub fn view_part(&mut self, key: &[u8], part: ValuePart) -> Option<KeyView> {
        let (now_ms, hasher) = (self.now.unix_ms, self.keys.hasher());
        let entry = self.peek(self.locate(key), key)?;
        let mut view = KeyView {
            kind: entry.value.type_name(),
            expiry: KeyExpiry::of(entry.expires_at, now_ms),
            len: entry.value.elements(),
            bytes: entry.heap_size(),
            ..KeyView::default()
        };
        if let Some(text) = string_of(&entry.value) {
            view.len = text.len();
            view.value =
                part.element.is_none().then(|| Excerpt::of(text, part.start, PART_BYTES_MAX));
            view.digest = bounded_digest(text);
        } else if let Stored::Object(collection) = entry.value {
            elements::add_page(&mut view, collection, part, hasher, now_ms);
        }
        Some(view)
    }

    /// The databases that have a key of this name.
    #[must_use]
    pub fn databases_with(&self, key: &[u8]) -> Vec<Database> {
        let at = self.locate(key);
        let holders = self.key_maps().filter(|(_, keys)| {
            keys.find(at, key).is_some_and(|found| found.entry().expires_at > self.now.unix_ms)
        });
        holders.map(|(database, _)| database).collect()
    }

    /// Examines about `limit` keys, beginning at a cursor. Returns those that match a pattern and
    /// that a user may read, and the next cursor.
    ///
    /// # Errors
    /// If the pattern is too long, or takes too many steps.
    pub fn list_keys(
        &self,
        pattern: &[u8],
        cursor: u64,
        limit: usize,
        rights: &Rights,
    ) -> Result<(Vec<ListedKey>, Option<u64>), CommandError> {
        let (search, mut found) = (glob::Search::new(pattern)?, Vec::new());
        let next = self.keys.scan(Cursor::from_number(cursor), limit, |entry| {
            // The rights come first, because the failure of a slow pattern reveals something about
            // the keys that it has met.
            if entry.expires_at > self.hidden_until()
                && rights.allow(entry.key, Use::READ)
                && search.matches(entry.key)
            {
                found.push(ListedKey {
                    name: Excerpt::of(entry.key, 0, LISTED_BYTES_MAX),
                    kind: entry.value.type_name(),
                    bytes: entry.heap_size(),
                    expiry: KeyExpiry::of(entry.expires_at, self.now.unix_ms),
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
