//! The packed form for keys that are all integers, such as IDs.
//!
//! ```text
//!  MARK · column of keys · column of values
//! ```

use super::{BYTES_MAX, Element, ROWS_MAX, Row};
use crate::{
    call::parse_integer,
    compact::{Block, Integers, Strings},
    segment::NEVER,
};

/// Maximum number of entries. A search reads one byte of each.
const ENTRIES_MAX: usize = 512;
/// Takes the place of the number of rows.
const MARK: u8 = ROWS_MAX as u8 + 1;
const KEYS_AT: usize = 1;

/// A view of a block that begins with [`MARK`].
#[derive(Clone, Copy)]
pub(super) struct Columns<'a>(&'a [u8]);

impl<'a> Columns<'a> {
    /// Returns the bytes of a new block, or `None` if a key is not an integer.
    pub fn encode(rows: impl Iterator<Item = Row<'a>> + Clone) -> Option<Vec<u8>> {
        let keys: Vec<_> = rows.clone().map(|row| parse_integer(row.key)).collect::<Option<_>>()?;
        let values = Strings::encode(rows.map(|row| row.value));
        Some([&[MARK][..], &Integers::encode(&keys), &values].concat())
    }

    /// Returns `None` for a block of rows.
    pub fn new(block: &'a [u8]) -> Option<Self> {
        (block[0] == MARK).then_some(Self(block))
    }

    fn keys(self) -> Integers<'a> {
        Integers::new(&self.0[KEYS_AT..])
    }

    fn values_at(self) -> usize {
        KEYS_AT + self.keys().size()
    }

    fn values(self) -> Strings<'a> {
        Strings::new(&self.0[self.values_at()..])
    }

    pub fn len(self) -> usize {
        self.keys().len()
    }

    /// See [`Integers::expansion`].
    pub fn expansion(self) -> usize {
        self.keys().expansion() + self.values().expansion()
    }

    pub fn position(self, key: &[u8]) -> Option<usize> {
        self.keys().position(parse_integer(key)?)
    }

    pub fn at(self, index: usize) -> Element<'a> {
        let (key, value) = (self.keys().get(index), self.values().get(index));
        Element { key: key.into(), value, expires_at: NEVER }
    }

    pub fn iter(self) -> impl Iterator<Item = Element<'a>> {
        let entries = self.keys().iter().zip(self.values().range(0..self.len()));
        entries.map(|(key, value)| Element { key: key.into(), value, expires_at: NEVER })
    }

    /// Stores a value. Returns whether the key is new, or `None` if the entry does not fit.
    pub fn set<H: Clone>(block: &mut Block<H>, key: i64, value: &[u8]) -> Option<bool> {
        if block.len() + value.len() > BYTES_MAX {
            return None;
        }
        let columns = Columns(block);
        let (len, values_at) = (columns.len(), columns.values_at());
        match columns.keys().position(key) {
            Some(index) => {
                Strings::remove(block, values_at, index..index + 1);
                Strings::insert(block, values_at, index, value);
                Some(false)
            }
            None if len < ENTRIES_MAX => {
                Strings::insert(block, values_at, len, value);
                Integers::insert(block, KEYS_AT, len, key);
                Some(true)
            }
            None => None,
        }
    }

    /// Removes a key. Returns whether it existed.
    pub fn remove<H: Clone>(block: &mut Block<H>, key: &[u8]) -> bool {
        let columns = Columns(block);
        let Some(index) = columns.position(key) else { return false };
        let values_at = columns.values_at();
        Strings::remove(block, values_at, index..index + 1);
        Integers::remove(block, KEYS_AT, index..index + 1);
        true
    }
}
