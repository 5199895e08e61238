//! Lets operators inspect keys. Inspecting a key does not count as an access to it.

use crate::{
    error::CommandError,
    glob,
    key_map::Cursor,
    keyspace::Keyspace,
    object::Object as _,
    segment::{NEVER, Stored},
    usage::HotKey,
};
use slots::SLOTS;

/// A string value is shown only up to this length, in bytes.
const SHOWN_BYTES_MAX: usize = 4096;
/// A key is listed only up to this length, in bytes.
const LISTED_BYTES_MAX: usize = 1024;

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
}

impl Keyspace {
    /// Describes a key and its value. Returns `None` if the key does not exist.
    pub fn view_key(&mut self, key: &[u8]) -> Option<KeyView> {
        let now_ms = self.now.unix_ms;
        let entry = self.peek(self.locate(key), key)?;
        let text = match entry.value {
            Stored::Bytes(text) => Some(text),
            Stored::Object(value) => value.as_bytes(),
        };
        Some(KeyView {
            kind: entry.value.type_name(),
            ttl_ms: (entry.expires_at != NEVER).then(|| entry.expires_at.saturating_sub(now_ms)),
            len: text.map_or_else(|| entry.value.elements(), <[u8]>::len),
            bytes: entry.heap_size(),
            value: text.map(|text| text[..text.len().min(SHOWN_BYTES_MAX)].to_vec()),
        })
    }

    /// Examines about `limit` keys, beginning at a cursor. Returns the keys that match a pattern, and the next cursor.
    /// A long key is cut off, and ends with `…`.
    ///
    /// # Errors
    /// If the pattern is too long, or takes too many steps.
    pub fn list_keys(
        &self,
        pattern: &[u8],
        cursor: u64,
        limit: usize,
    ) -> Result<(Vec<Vec<u8>>, Option<u64>), CommandError> {
        let (search, mut found) = (glob::Search::new(pattern)?, Vec::new());
        let next = self.keys.scan(Cursor::from_number(cursor), limit, |entry| {
            if entry.expires_at > self.now.unix_ms && search.matches(entry.key) {
                let (shown, rest) = entry.key.split_at(entry.key.len().min(LISTED_BYTES_MAX));
                found.push([shown, if rest.is_empty() { "" } else { "…" }.as_bytes()].concat());
            }
        });
        search.finish().map(|()| (found, next.map(Cursor::number)))
    }

    /// Returns the number of sampled commands, and up to `limit` keys that these commands used most often.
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
