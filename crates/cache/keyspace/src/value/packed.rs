//! A few short keys with their values, in one allocation.
//!
//! ```text
//!  number of entries · ([key length · key] · value length · value)*
//! ```
//!
//! The keys are left out if the header of the block refers to a [`Shape`].

use super::{
    dictionary::Element,
    shapes::{SHAPE_BYTES_MAX, Shape, Shapes},
};
use crate::{compact::Block, segment::NEVER};
use std::ops::Range;

/// Maximum number of entries. It is low, because a search reads all of them.
const ENTRIES_MAX: usize = 128;
/// Maximum length of a key or a value, in bytes.
const LENGTH_MAX: usize = u8::MAX as usize;
/// Maximum size of all entries. It bounds the bytes that a change moves.
const BYTES_MAX: usize = 20 * 1024;
/// With fewer keys, sharing them saves too little to be worth the time.
const SHARED_KEYS_MIN: usize = 3;

/// Entries in the order in which they were added.
#[derive(Clone, Debug)]
pub(crate) struct Packed(Block<Option<Shape>>);

impl Default for Packed {
    fn default() -> Self {
        Self(Block::with_header(None, &[&[0]]))
    }
}

/// Takes a string that is preceded by its length.
fn take<'a>(bytes: &mut &'a [u8]) -> Option<&'a [u8]> {
    let length = usize::from(*bytes.split_off_first()?);
    bytes.split_off(..length)
}

/// Joins strings, each preceded by its length.
fn join<'a>(texts: impl IntoIterator<Item = &'a [u8]>) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(SHAPE_BYTES_MAX);
    for text in texts {
        bytes.push(text.len() as u8);
        bytes.extend_from_slice(text);
    }
    bytes
}

impl Packed {
    pub fn len(&self) -> usize {
        self.0[0] as usize
    }

    /// Counts shared keys in full. Sharing can end at a delete or a restart, which must not take a
    /// store beyond its limit.
    pub fn heap_size(&self) -> usize {
        self.0.heap_size_with(self.0.header().as_ref().map_or(0, |shape| shape.slice.len()))
    }

    /// Memory without the shared keys.
    pub fn block_size(&self) -> usize {
        self.0.heap_size()
    }

    pub fn reallocate(&mut self) {
        self.0.reallocate();
    }

    /// Returns the entries, each with its byte range.
    fn places(&self) -> impl Iterator<Item = (Range<usize>, Element<'_>)> {
        let (size, mut rest) = (self.0.len(), &self.0[1..]);
        let mut shared_keys = self.0.header().as_ref().map(|shape| &shape.slice);
        std::iter::from_fn(move || {
            let start = size - rest.len();
            let key = match &mut shared_keys {
                Some(keys) => take(keys)?,
                None => take(&mut rest)?,
            };
            let value = take(&mut rest)?;
            let place = start..size - rest.len();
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
        if let Some((place, old)) = self.find(key) {
            let start = place.end - old.value.len();
            if self.0.len() - old.value.len() + value.len() > BYTES_MAX {
                return None;
            }
            self.0.splice(start..place.end, value);
            self.0.overwrite(start - 1, &[value.len() as u8]);
            return Some(false);
        }
        self.unshare_keys();
        let (end, count) = (self.0.len(), self.len() + 1);
        let entry = [&[key.len() as u8], key, &[value.len() as u8], value].concat();
        if count > ENTRIES_MAX || end + entry.len() > BYTES_MAX {
            return None;
        }
        self.0.insert(end, &entry);
        self.0.overwrite(0, &[count as u8]);
        Some(true)
    }

    /// Removes a key. Returns whether it existed.
    pub fn remove(&mut self, key: &[u8]) -> bool {
        let Some((place, _)) = self.find(key) else { return false };
        if self.0.header().is_some() {
            self.unshare_keys();
            return self.remove(key);
        }
        let count = self.len() - 1;
        self.0.remove(place);
        self.0.overwrite(0, &[count as u8]);
        true
    }

    /// Replaces the keys by a shape, if other hashes have the same keys.
    pub fn share_keys(&mut self, shapes: &mut Shapes) {
        let keys = || self.iter().map(|element| element.key);
        let fits = || {
            keys().try_fold(SHAPE_BYTES_MAX, |room, key| room.checked_sub(1 + key.len())).is_some()
        };
        if self.0.header().is_none()
            && self.len() >= SHARED_KEYS_MIN
            && fits()
            && let Some(shape) = shapes.intern(&join(keys()))
        {
            let values = join(self.iter().map(|element| element.value));
            self.0 = Block::with_header(Some(shape), &[&self.0[..1], &values]);
        }
    }

    fn unshare_keys(&mut self) {
        if self.0.header().is_some() {
            let entries = join(self.iter().flat_map(|element| [element.key, element.value]));
            self.0 = Block::with_header(None, &[&self.0[..1], &entries]);
        }
    }
}
