//! A few short keys with their values, in one allocation.
//!
//! ```text
//!  number of entries · ([key length · key] · value length · value)*
//! ```
//!
//! The keys are left out if the header of the block refers to a [`Shape`]. If all keys are
//! integers, and there are enough of them, these rows give way to [`Columns`].

mod columns;

use super::{
    dictionary::Element,
    shapes::{SHAPE_BYTES_MAX, Shape, Shapes},
};
use crate::{call::parse_integer, compact::Block, segment::NEVER};
use columns::Columns;
use either::Either;
use std::ops::{Deref, Range};

/// Maximum number of rows. It is low, because a search reads all of them.
const ROWS_MAX: usize = 128;
/// Maximum length of a key or a value, in bytes.
const LENGTH_MAX: usize = u8::MAX as usize;
/// Maximum size of all entries. It bounds the bytes that a change moves.
const BYTES_MAX: usize = 20 * 1024;
/// With fewer keys, sharing them saves too little to be worth the time.
const SHARED_KEYS_MIN: usize = 3;
/// Number of rows at which they can become columns, whose heads would outweigh fewer entries.
const COLUMNS_FROM: usize = 16;

/// Entries in the order in which they were added.
#[derive(Clone, Debug)]
pub(crate) struct Packed(Block<Option<Shape>>);

impl Default for Packed {
    fn default() -> Self {
        Self(Block::with_header(None, &[&[0]]))
    }
}

struct Row<'a> {
    /// The bytes of the row in its block.
    place: Range<usize>,
    key: &'a [u8],
    value: &'a [u8],
}

/// Takes a string that is preceded by its length.
fn take<'a>(bytes: &mut &'a [u8]) -> Option<&'a [u8]> {
    let length = usize::from(*bytes.split_off_first()?);
    bytes.split_off(..length)
}

/// Joins strings, each preceded by its length.
fn join(texts: impl IntoIterator<Item: Deref<Target = [u8]>>) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(SHAPE_BYTES_MAX);
    for text in texts {
        bytes.push(text.len() as u8);
        bytes.extend_from_slice(&text);
    }
    bytes
}

impl Packed {
    fn columns(&self) -> Option<Columns<'_>> {
        Columns::new(&self.0)
    }

    pub fn len(&self) -> usize {
        self.columns().map_or(self.0[0].into(), Columns::len)
    }

    /// Upper bound for the growth if integers are written as text.
    pub fn expansion(&self) -> usize {
        self.columns().map_or(0, Columns::expansion)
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

    /// Returns the entries of a block without columns.
    fn rows(&self) -> impl Iterator<Item = Row<'_>> + Clone {
        let (size, mut rest) = (self.0.len(), &self.0[1..]);
        let mut shared_keys = self.0.header().as_ref().map(|shape| &shape.slice);
        std::iter::from_fn(move || {
            let start = size - rest.len();
            let key = match &mut shared_keys {
                Some(keys) => take(keys)?,
                None => take(&mut rest)?,
            };
            let value = take(&mut rest)?;
            Some(Row { place: start..size - rest.len(), key, value })
        })
    }

    pub fn iter(&self) -> impl Iterator<Item = Element<'_>> {
        match self.columns() {
            Some(columns) => Either::Left(columns.iter()),
            None => Either::Right(self.rows().map(|row| Element::new(row.key, row.value, NEVER))),
        }
    }

    /// Returns the entry at an index below [`Self::len`].
    pub fn at(&self, index: usize) -> Option<Element<'_>> {
        match self.columns() {
            Some(columns) => Some(columns.at(index)),
            None => self.iter().nth(index),
        }
    }

    fn find_row(&self, key: &[u8]) -> Option<Row<'_>> {
        // Names tend to differ at their ends, so the last byte saves most comparisons.
        self.rows().find(|row| row.key.last() == key.last() && row.key == key)
    }

    pub fn get(&self, key: &[u8]) -> Option<Element<'_>> {
        match self.columns() {
            Some(columns) => columns.position(key).map(|index| columns.at(index)),
            None => self.find_row(key).map(|row| Element::new(row.key, row.value, NEVER)),
        }
    }

    /// Stores a value. Returns whether the key is new, or `None` if the entry does not fit.
    pub fn set(&mut self, key: &[u8], value: &[u8]) -> Option<bool> {
        if key.len() > LENGTH_MAX || value.len() > LENGTH_MAX {
            return None;
        }
        if self.columns().is_some() {
            match parse_integer(key) {
                Some(key) => return Columns::set(&mut self.0, key, value),
                None if self.len() < ROWS_MAX => self.encode_as_rows(),
                None => return None,
            }
        }
        self.set_row(key, value)
    }

    fn set_row(&mut self, key: &[u8], value: &[u8]) -> Option<bool> {
        if let Some(Row { place, value: old, .. }) = self.find_row(key) {
            let start = place.end - old.len();
            if self.0.len() - old.len() + value.len() > BYTES_MAX {
                return None;
            }
            self.0.splice(start..place.end, value);
            self.0.overwrite(start - 1, &[value.len() as u8]);
            return Some(false);
        }
        if self.0.header().is_some() {
            self.encode_as_rows();
        }
        let (end, count) = (self.0.len(), self.len() + 1);
        let entry = [&[key.len() as u8], key, &[value.len() as u8], value].concat();
        if count > ROWS_MAX || end + entry.len() > BYTES_MAX {
            return None;
        }
        self.0.insert(end, &entry);
        self.0.overwrite(0, &[count as u8]);
        if count == COLUMNS_FROM
            && let Some(columns) = Columns::encode(self.rows())
        {
            self.0 = Block::with_header(None, &[&columns]);
        }
        Some(true)
    }

    /// Removes a key. Returns whether it existed.
    pub fn remove(&mut self, key: &[u8]) -> bool {
        if self.columns().is_some() {
            return Columns::remove(&mut self.0, key);
        }
        let Some(Row { place, .. }) = self.find_row(key) else { return false };
        if self.0.header().is_some() {
            self.encode_as_rows();
            return self.remove(key);
        }
        let count = self.len() - 1;
        self.0.remove(place);
        self.0.overwrite(0, &[count as u8]);
        true
    }

    /// Replaces the keys by a shape, if other hashes have the same keys.
    pub fn share_keys(&mut self, shapes: &mut Shapes) {
        let keys = || self.rows().map(|row| row.key);
        let fits = || {
            keys().try_fold(SHAPE_BYTES_MAX, |room, key| room.checked_sub(1 + key.len())).is_some()
        };
        if self.0.header().is_none()
            && self.columns().is_none()
            && self.len() >= SHARED_KEYS_MIN
            && fits()
            && let Some(shape) = shapes.intern(&join(keys()))
        {
            let values = join(self.rows().map(|row| row.value));
            self.0 = Block::with_header(Some(shape), &[&self.0[..1], &values]);
        }
    }

    /// Replaces columns or a shape by rows that contain their keys.
    fn encode_as_rows(&mut self) {
        let rows = join(self.iter().flat_map(|element| [element.key, element.value]));
        self.0 = Block::with_header(None, &[&[self.len() as u8], &rows]);
    }
}
