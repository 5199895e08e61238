//! A few short keys with their values, in one allocation.
//!
//! ```text
//!  number of entries · (key length · value length · key · value)*
//! ```

use super::dictionary::Element;
use crate::{object::block_size, segment::NEVER};
use std::ops::Range;
use triomphe::ThinArc;

/// Maximum number of entries. It is low, because changes copy the whole allocation, and searches read all of it.
const ENTRIES_MAX: usize = 128;
/// Maximum length of a key or a value, in bytes.
const LENGTH_MAX: usize = 64;
const HEAD: usize = 2;

/// Entries in the order in which they were added.
#[derive(Clone, Debug, Default)]
pub(crate) struct Packed(Option<ThinArc<(), u8>>);

impl Packed {
    fn bytes(&self) -> &[u8] {
        self.0.as_ref().map_or(&[0], |bytes| &bytes.slice)
    }

    pub fn len(&self) -> usize {
        self.bytes()[0] as usize
    }

    pub fn heap_size(&self) -> usize {
        /// Bytes that the `ThinArc` adds: 8 for its reference count, and 8 for the length.
        const SHARED: usize = 8 + 8;
        self.0.as_ref().map_or(0, |bytes| block_size(SHARED + bytes.slice.len()))
    }

    /// Returns the entries, each with its byte range.
    fn places(&self) -> impl Iterator<Item = (Range<usize>, Element<'_>)> {
        let bytes = self.bytes();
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
        self.places().find(|(_, element)| element.key == key)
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
        if place.is_none() && self.len() >= ENTRIES_MAX {
            return None;
        }
        let is_new = place.is_none();
        let end = self.bytes().len();
        let lengths = [key.len() as u8, value.len() as u8];
        let count = self.len() + usize::from(is_new);
        self.replace(place.unwrap_or(end..end), [&lengths, key, value], count);
        Some(is_new)
    }

    /// Removes a key. Returns whether it existed.
    pub fn remove(&mut self, key: &[u8]) -> bool {
        let Some((place, _)) = self.find(key) else { return false };
        if self.len() == 1 {
            self.0 = None;
        } else {
            self.replace(place, [&[]; 3], self.len() - 1);
        }
        true
    }

    fn replace(&mut self, place: Range<usize>, new: [&[u8]; 3], count: usize) {
        let old = self.bytes();
        let length = old.len() - place.len() + new.iter().map(|part| part.len()).sum::<usize>();
        let mut bytes = Vec::with_capacity(length);
        bytes.extend_from_slice(&old[..place.start]);
        new.iter().for_each(|part| bytes.extend_from_slice(part));
        bytes.extend_from_slice(&old[place.end..]);
        bytes[0] = count as u8;
        self.0 = Some(ThinArc::from_header_and_slice((), &bytes));
    }
}
