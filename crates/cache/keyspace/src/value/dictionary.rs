//! Elements of hashes and sets, from a handful to millions.

use super::packed::Packed;
use crate::{
    access::Access,
    compact::Item,
    location::KeyHasher,
    object::{Object, shared_size},
    sampling::draw,
    segment::{Content, Entry, NEVER, Stored},
    table::{ReadCursor, Table},
};
use base::Rng;
use either::Either;
use std::collections::BTreeSet;
use triomphe::Arc;

/// The elements of a hash or set. Clones share memory, and a change copies only the parts that it
/// touches.
#[derive(Clone, Debug)]
pub(crate) enum Dictionary<V> {
    /// A few short elements that do not expire.
    Packed(Packed),
    Table(Arc<Expiring<V>>),
}

/// A table whose elements can expire.
#[derive(Clone, Debug)]
pub(crate) struct Expiring<V> {
    table: Table<V>,
    /// No element expires before this time.
    earliest_expiry: u64,
    sweep: Sweep,
}

/// Progress of one pass over the table that removes expired elements, see
/// [`Dictionary::remove_expired`].
#[derive(Clone, Copy, Debug)]
struct Sweep {
    /// Hash position at which the pass continues.
    position: u64,
    /// Earliest expiry that the pass has seen so far. Elements that it removed do not count.
    earliest_expiry: u64,
}

impl Sweep {
    const START: Self = Self { position: 0, earliest_expiry: NEVER };
}

impl<V> Expiring<V> {
    fn note_expiry(&mut self, expires_at: u64) {
        self.earliest_expiry = self.earliest_expiry.min(expires_at);
        self.sweep.earliest_expiry = self.sweep.earliest_expiry.min(expires_at);
    }
}

/// An element of a hash or set. Members of sets have an empty value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Element<'a> {
    pub key: Item<'a>,
    pub value: Item<'a>,
    /// Unix time in milliseconds, or `NEVER`.
    pub expires_at: u64,
}

impl<'a> Element<'a> {
    pub fn new(key: &'a [u8], value: &'a [u8], expires_at: u64) -> Self {
        Self { key: Item::Borrowed(key), value: Item::Borrowed(value), expires_at }
    }

    /// A member of a set.
    pub fn member(key: &'a [u8]) -> Self {
        Self::new(key, &[], NEVER)
    }
}

impl<'a, V: Object> From<Entry<'a, V>> for Element<'a> {
    fn from(entry: Entry<'a, V>) -> Self {
        let value = match entry.value {
            Stored::Bytes(value) => value,
            Stored::Object(value) => value.as_bytes().unwrap_or_default(),
        };
        Self::new(entry.key, value, entry.expires_at)
    }
}

impl<V> Default for Dictionary<V> {
    fn default() -> Self {
        Self::Packed(Packed::default())
    }
}

impl<V: Object> Dictionary<V> {
    /// Creates an empty table, for elements that are known not to fit the packed form.
    pub fn unpacked(hasher: &KeyHasher) -> Self {
        let mut dictionary = Self::default();
        dictionary.table_mut(hasher);
        dictionary
    }

    pub fn len(&self) -> usize {
        match self {
            Self::Packed(packed) => packed.len(),
            Self::Table(elements) => elements.table.len(),
        }
    }

    /// Heap memory in bytes.
    pub fn heap_size(&self) -> usize {
        match self {
            Self::Packed(packed) => packed.heap_size(),
            Self::Table(elements) => shared_size::<Expiring<V>>() + elements.table.heap_size(),
        }
    }

    pub fn get(&self, hasher: &KeyHasher, key: &[u8]) -> Option<Element<'_>> {
        match self {
            Self::Packed(packed) => packed.get(key),
            Self::Table(elements) => elements.table.get(hasher.locate(key), key).map(Element::from),
        }
    }

    pub fn contains(&self, hasher: &KeyHasher, key: &[u8]) -> bool {
        self.get(hasher, key).is_some()
    }

    /// Stores an element. Returns whether its key is new.
    pub fn set(&mut self, hasher: &KeyHasher, element: Element<'_>) -> bool {
        let (key, value, expires_at) = (&*element.key, &*element.value, element.expires_at);
        if let Self::Packed(packed) = self
            && expires_at == NEVER
            && let Some(is_new) = packed.set(key, value)
        {
            return is_new;
        }
        let elements = self.table_mut(hasher);
        elements.note_expiry(expires_at);
        let content = Content::Bytes(value);
        let at = hasher.locate(key);
        elements.table.set(at, key, content, expires_at, Access::default(), hasher).is_none()
    }

    /// Replaces the expiry of an element. Returns whether the element exists.
    pub fn set_expiry(&mut self, hasher: &KeyHasher, key: &[u8], expires_at: u64) -> bool {
        let elements = self.table_mut(hasher);
        elements.note_expiry(expires_at);
        elements.table.set_expiry(hasher.locate(key), key, expires_at, hasher)
    }

    /// Removes an element. Returns whether it existed.
    pub fn remove(&mut self, hasher: &KeyHasher, key: &[u8]) -> bool {
        match self {
            Self::Packed(packed) => packed.remove(key),
            Self::Table(elements) => {
                let at = hasher.locate(key);
                elements.table.find(at, key).is_some()
                    && Arc::make_mut(elements).table.remove(at, key).is_some()
            }
        }
    }

    fn table_mut(&mut self, hasher: &KeyHasher) -> &mut Expiring<V> {
        if let Self::Packed(packed) = self {
            let mut table = Table::default();
            for Element { key, value, expires_at } in packed.iter() {
                let (at, content) = (hasher.locate(&key), Content::Bytes(&value));
                table.set(at, &key, content, expires_at, Access::default(), hasher);
            }
            *self = Self::Table(Arc::new(Expiring {
                table,
                earliest_expiry: NEVER,
                sweep: Sweep::START,
            }));
        }
        let Self::Table(elements) = self else { unreachable!("packed elements were moved") };
        Arc::make_mut(elements)
    }

    /// Returns the table, unless the elements are packed or a snapshot shares the table.
    pub fn into_table(self) -> Option<Table<V>> {
        let Self::Table(elements) = self else { return None };
        Arc::try_unwrap(elements).ok().map(|elements| elements.table)
    }

    pub fn iter(&self) -> impl Iterator<Item = Element<'_>> {
        match self {
            Self::Packed(packed) => Either::Left(packed.iter()),
            Self::Table(elements) => Either::Right(elements.table.iter().map(Element::from)),
        }
    }

    /// Passes about `count` elements to `accept`, and returns the cursor for the next call, see
    /// [`Table::scan`]. A packed dictionary has no hash positions for a cursor, so all its elements
    /// are passed in one call.
    pub fn scan<'a>(
        &'a self,
        cursor: u64,
        count: usize,
        hasher: &KeyHasher,
        mut accept: impl FnMut(Element<'a>),
    ) -> u64 {
        match self {
            Self::Packed(packed) => {
                packed.iter().for_each(accept);
                0
            }
            Self::Table(elements) => {
                let next = elements.table.scan(cursor, count, hasher, |entry| accept(entry.into()));
                next.unwrap_or(0)
            }
        }
    }

    /// Returns a random element for which `is_wanted` is true.
    pub fn random(
        &self,
        rng: &mut Rng,
        is_wanted: impl Fn(&Element<'_>) -> bool,
    ) -> Option<Element<'_>> {
        /// Maximum number of random draws. If all of them fail, the function searches all elements
        /// instead.
        const ATTEMPTS: usize = 64;
        (0..ATTEMPTS)
            .filter_map(|_| self.pick(rng))
            .find(&is_wanted)
            .or_else(|| self.iter().find(&is_wanted))
    }

    fn pick(&self, rng: &mut Rng) -> Option<Element<'_>> {
        match self {
            Self::Packed(packed) if packed.len() == 0 => None,
            Self::Packed(packed) => packed.at(rng.below(packed.len() as u64) as usize),
            Self::Table(elements) => elements.table.random(rng).map(Element::from),
        }
    }

    /// Returns `count` different random elements for which `is_wanted` is true, or all such
    /// elements if there are fewer.
    pub fn sample(
        &self,
        count: usize,
        rng: &mut Rng,
        is_wanted: impl Fn(&Element<'_>) -> bool,
    ) -> Vec<Element<'_>> {
        // Draws a small sample one element at a time. Makes up to `4 * count` draws, because a draw
        // can return a duplicate or an unwanted element.
        if count < self.len() / 4 {
            let attempts = (0..count * 4).filter_map(|_| self.pick(rng)).filter(&is_wanted);
            let mut keys = BTreeSet::new();
            let drawn: Vec<_> =
                attempts.filter(|element| keys.insert(element.key)).take(count).collect();
            if drawn.len() == count {
                return drawn;
            }
        }
        draw(self.iter().filter(is_wanted).collect(), count, rng)
    }

    /// Passes elements to `accept`, starting at `cursor`, and advances the cursor. Stops and
    /// returns true when `accept` returns true. Returns false after the last element. A packed
    /// dictionary is always read to its end.
    pub fn read_from<'a>(
        &'a self,
        cursor: &mut ReadCursor,
        mut accept: impl FnMut(Element<'a>) -> bool,
    ) -> bool {
        match self {
            Self::Packed(packed) => {
                packed.iter().for_each(|element| {
                    accept(element);
                });
                false
            }
            Self::Table(elements) => {
                let mut entries = std::iter::from_fn(|| elements.table.next_entry(cursor));
                entries.any(|entry| accept(entry.into()))
            }
        }
    }

    /// Lower bound for the expiry times of the elements, or `None` if no element has an expiry.
    pub fn expires_since(&self) -> Option<u64> {
        match self {
            Self::Table(elements) if elements.table.expiring() > 0 => {
                Some(elements.earliest_expiry)
            }
            _ => None,
        }
    }

    /// No element expires before this time.
    pub fn earliest_expiry(&self) -> u64 {
        match self {
            Self::Packed(_) => NEVER,
            Self::Table(elements) => elements.earliest_expiry,
        }
    }

    /// Removes expired elements, and returns their keys. One call examines only a part of the
    /// table. Call it again until `earliest_expiry` is later than `now`.
    pub fn remove_expired(&mut self, hasher: &KeyHasher, now: u64) -> Vec<Box<[u8]>> {
        /// Maximum number of segments that one call visits. A segment counts even if it has no
        /// expired elements.
        const PARTS: usize = 8;
        let Self::Table(elements) = self else { return Vec::new() };
        if elements.earliest_expiry > now {
            return Vec::new();
        }
        let Expiring { table, earliest_expiry, sweep } = Arc::make_mut(elements);
        let mut expired: Vec<Box<[u8]>> = Vec::new();
        let mut next = None;
        for (segment, after) in table.segments(sweep.position).take(PARTS) {
            next = after;
            if segment.earliest_expiry() > now {
                sweep.earliest_expiry = sweep.earliest_expiry.min(segment.earliest_expiry());
                continue;
            }
            for entry in (0..segment.len()).map(|number| segment.entry(number)) {
                if entry.expires_at <= now {
                    expired.push(entry.key.into());
                } else {
                    sweep.earliest_expiry = sweep.earliest_expiry.min(entry.expires_at);
                }
            }
        }
        expired.iter().for_each(|key| {
            table.remove(hasher.locate(key), key);
        });
        match next {
            Some(position) => sweep.position = position,
            None => {
                *earliest_expiry = sweep.earliest_expiry;
                *sweep = Sweep::START;
            }
        }
        expired
    }
}

#[cfg(test)]
mod tests;
