//! A few short keys with their values, in one allocation.
//!
//! ```text
//!  number of entries · (key length · value length · key · value)*
//! ```

use super::dictionary::Element;
use crate::{compact::Block, segment::NEVER};
use std::ops::Range;

/// Maximum number of entries. It is low, because a search reads all of them.
const ENTRIES_MAX: usize = 128;
/// Maximum length of a key or a value, in bytes.
const LENGTH_MAX: usize = u8::MAX as usize;
/// Maximum size of all entries. It bounds the bytes that a change moves.
const BYTES_MAX: usize = 20 * 1024;
const HEAD: usize = 2;

/// Entries in the order in which they were added.
#[derive(Clone, Debug)]
pub(crate) struct Packed(Block);

impl Default for Packed {
    fn default() -> Self {
        Self(Block::new(&[&[0]]))
    }
}

impl Packed {
    pub fn len(&self) -> usize {
        self.0[0] as usize
    }

    pub fn heap_size(&self) -> usize {
        self.0.heap_size()
    }

    /// Returns the entries, each with its byte range.
    fn places(&self) -> impl Iterator<Item = (Range<usize>, Element<'_>)> {
        let bytes = &*self.0;
        let mut start = 1;
        std::iter::from_fn(move || {
            let (key, value) = (*bytes.get(start)? as usize, bytes[start + 1] as usize);
            let place = start..start + HEAD + key + value;
            start = place.end;
            let (key, value) = bytes[place.start + HEAD..place.end].split_at(key);
            Some((place, Element { key, value, expires_at: NEVER }))
        })
    }

    pub fn iter(&self) -> impl Iterator<Item = Element<'_>> {
        self.places().map(|(_, element)| element)
    }

    fn find(&self, key: &[u8]) -> Option<(Range<usize>, Element<'_>)> {
        // Names tend to differ at their ends, so the last byte saves most comparisons.
        self.places().find(|(_, element)| element.key.last() == key.last() && element.key == key)
    }

    pub fn get(&self, key: &[u8]) -> Option<Element<'_>> {
        self.find(key).map(|(_, element)| element)
    }

    /// Stores a value. Returns whether the key is new, or `None` if the entry does not fit.
    pub fn set(&mut self, key: &[u8], value: &[u8]) -> Option<bool> {
        if key.len() > LENGTH_MAX || value.len() > LENGTH_MAX {
            return None;
        }
        let place = self.find(key).map(|(place, _)| place);
        let (is_new, end) = (place.is_none(), self.0.len());
        let place = place.unwrap_or(end..end);
        let count = self.len() + usize::from(is_new);
        let entry = [&[key.len() as u8, value.len() as u8], key, value].concat();
        if count > ENTRIES_MAX || end - place.len() + entry.len() > BYTES_MAX {
            return None;
        }
        self.0.splice(place, &entry);
        self.0.overwrite(0, &[count as u8]);
        Some(is_new)
    }

    /// Removes a key. Returns whether it existed.
    pub fn remove(&mut self, key: &[u8]) -> bool {
        let Some((place, _)) = self.find(key) else { return false };
        let count = self.len() - 1;
        self.0.remove(place);
        self.0.overwrite(0, &[count as u8]);
        true
    }
}
