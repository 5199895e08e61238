//! All keys of a store, by hash slot.

mod expansion;
mod walk;

pub(crate) use walk::Cursor;

use crate::{
    access::Access,
    defrag::Defrag,
    location::{KeyHasher, Location},
    object::Object,
    segment::{Content, NEVER},
    table::{Found, Table},
    value::Value,
};
use base::Rng;
use expansion::Expansion;
use slots::{SLOTS, SlotSet};
use triomphe::Arc;

/// Number of keys that [`KeyMap::touch`] prefetches in one batch.
pub(crate) const TOUCHED: usize = 16;
/// Number of neighbouring slots that form a group. A snapshot clones one `Arc` per group instead of
/// one per slot.
pub(crate) const GROUP: usize = 128;

/// Location of a key: its hash slot, and its place in that slot's hash table.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct KeyLocation {
    /// Hash slot.
    pub slot: u16,
    at: Location,
}

/// The hash tables for one group of slots, one table per slot.
pub(crate) type Tables = Arc<Vec<Table<Value>>>;

struct Group {
    tables: Tables,
    len: usize,
}

pub(crate) struct KeyMap {
    groups: Vec<Group>,
    /// For each slot, a time before which none of its keys expires.
    earliest_expiry: Vec<u64>,
    /// No key expires before this time.
    next_expiry: u64,
    /// Slots whose keys belong to another store. Walks through the keys skip them.
    pub foreign: SlotSet,
    pub defrag: Defrag,
    hasher: KeyHasher,
    len: usize,
    expiring: usize,
    heap_size: usize,
    expansion: Expansion,
}

/// The sizes of a value that the tables do not count. They are 0 for a missing or inline value.
#[derive(Clone, Copy, Default)]
struct Sizes {
    expansion: usize,
    movable: usize,
}

impl Sizes {
    fn of(value: &Value) -> Self {
        Self { expansion: value.expansion(), movable: value.movable_size() }
    }
}

/// Memory of a keyspace without keys.
pub(crate) const EMPTY_SIZE: usize = SLOTS * (size_of::<Table<Value>>() + size_of::<u64>());

fn empty_groups() -> Vec<Group> {
    let group = || Group { tables: Arc::new(vec![Table::default(); GROUP]), len: 0 };
    (0..SLOTS / GROUP).map(|_| group()).collect()
}

impl KeyMap {
    pub fn new(rng: &mut Rng) -> Self {
        Self::with_hasher(KeyHasher::new(rng))
    }

    pub fn with_hasher(hasher: KeyHasher) -> Self {
        Self {
            groups: empty_groups(),
            earliest_expiry: vec![NEVER; SLOTS],
            next_expiry: NEVER,
            foreign: SlotSet::default(),
            defrag: Defrag::default(),
            hasher,
            len: 0,
            expiring: 0,
            heap_size: EMPTY_SIZE,
            expansion: Expansion::new(),
        }
    }

    /// Removes all keys, and returns the tables that contain them.
    pub fn clear(&mut self) -> impl Iterator<Item = Tables> + use<> {
        self.earliest_expiry.fill(NEVER);
        self.next_expiry = NEVER;
        (self.len, self.expiring, self.heap_size) = (0, 0, EMPTY_SIZE);
        self.defrag = Defrag::default();
        self.expansion.clear();
        std::mem::replace(&mut self.groups, empty_groups()).into_iter().map(|group| group.tables)
    }

    pub fn len(&self) -> usize {
        self.len
    }

    /// Number of keys that have an expiry time.
    pub fn expiring(&self) -> usize {
        self.expiring
    }

    /// Memory of all keys and values in bytes.
    pub fn heap_size(&self) -> usize {
        self.heap_size
    }

    /// Sum of [`Value::expansion`] over all values.
    pub fn expansion(&self) -> usize {
        self.expansion.total()
    }

    /// Number of keys in a slot.
    pub fn slot_len(&self, slot: u16) -> usize {
        self.table(slot).len()
    }

    pub fn slot_bytes(&self, slot: u16) -> usize {
        self.table(slot).heap_size()
    }

    /// Number of keys outside of the foreign slots.
    pub fn own_len(&self) -> usize {
        self.len - self.foreign.iter().map(|slot| self.slot_len(slot)).sum::<usize>()
    }

    pub fn is_foreign(&self, key: &[u8]) -> bool {
        self.foreign.contains(slots::slot(key))
    }

    /// Removes all keys of a slot, and returns their table.
    pub fn take_slot(&mut self, slot: u16) -> Table<Value> {
        self.earliest_expiry[usize::from(slot)] = NEVER;
        self.expansion.clear_slot(slot);
        self.update(slot, |table, _| std::mem::take(table))
    }

    /// Returns a copy-on-write snapshot of the tables of some slots.
    pub fn slot_tables(&self, slots: &SlotSet) -> Vec<Table<Value>> {
        slots.iter().map(|slot| self.table(slot).clone()).collect()
    }

    pub fn locate(&self, key: &[u8]) -> KeyLocation {
        KeyLocation { slot: slots::slot(key), at: self.hasher.locate(key) }
    }

    /// The hash function that all tables share. Redis hashes and sets also use it for their
    /// elements.
    pub fn hasher(&self) -> KeyHasher {
        self.hasher
    }

    fn table(&self, slot: u16) -> &Table<Value> {
        &self.groups[slot as usize / GROUP].tables[slot as usize % GROUP]
    }

    fn update<R>(
        &mut self,
        slot: u16,
        change: impl FnOnce(&mut Table<Value>, &KeyHasher) -> R,
    ) -> R {
        let group = &mut self.groups[slot as usize / GROUP];
        let table = &mut Arc::make_mut(&mut group.tables)[slot as usize % GROUP];
        let (len, expiring, heap_size) = (table.len(), table.expiring(), table.heap_size());
        let result = change(table, &self.hasher);
        group.len = group.len + table.len() - len;
        self.len = self.len + table.len() - len;
        self.expiring = self.expiring + table.expiring() - expiring;
        self.heap_size = self.heap_size + table.heap_size() - heap_size;
        result
    }

    pub fn find(&self, at: KeyLocation, key: &[u8]) -> Option<Found<'_, Value>> {
        self.table(at.slot).find(at.at, key)
    }

    /// See [`Table::find_again`].
    pub fn find_again(&self, at: KeyLocation, number: usize) -> Found<'_, Value> {
        self.table(at.slot).find_again(at.at, number)
    }

    /// Stores a value. Returns `None` if the key is new. Otherwise, the inner option contains the
    /// former value, unless that value was stored inline (a short string under a short key).
    pub fn set(
        &mut self,
        at: KeyLocation,
        key: &[u8],
        content: Content<'_, Value>,
        expires_at: u64,
        access: Access,
    ) -> Option<Option<Value>> {
        let content = content.for_key(key);
        let (part, after) = match &content {
            Content::Object(value) => (value.earliest_expiry(), Sizes::of(value)),
            Content::Bytes(_) => (NEVER, Sizes::default()),
        };
        self.will_expire(at.slot, expires_at.min(part));
        let former = self.update(at.slot, |table, hasher| {
            table.set(at.at, key, content, expires_at, access, hasher)
        });
        let before = former.as_ref().and_then(Option::as_ref).map(Sizes::of).unwrap_or_default();
        self.resize(at.slot, before, after);
        former
    }

    #[inline]
    fn resize(&mut self, slot: u16, before: Sizes, after: Sizes) {
        self.expansion.replace(slot, before.expansion, after.expansion);
        self.defrag.replace(before.movable, after.movable);
    }

    fn will_expire(&mut self, slot: u16, expires_at: u64) {
        if expires_at != NEVER {
            let earliest = &mut self.earliest_expiry[slot as usize];
            *earliest = expires_at.min(*earliest);
            self.next_expiry = expires_at.min(self.next_expiry);
        }
    }

    /// Changes the expiry of a key. Returns whether the key exists.
    pub fn set_expiry(&mut self, at: KeyLocation, key: &[u8], expires_at: u64) -> bool {
        self.will_expire(at.slot, expires_at);
        self.update(at.slot, |table, hasher| table.set_expiry(at.at, key, expires_at, hasher))
    }

    pub fn change<R>(
        &mut self,
        at: KeyLocation,
        key: &[u8],
        change: impl FnOnce(&mut Value) -> R,
    ) -> Option<R> {
        let changed = self.update(at.slot, |table, _| {
            table.change(at.at, key, |value| {
                let before = Sizes::of(value);
                (change(value), value.earliest_expiry(), before, Sizes::of(value))
            })
        });
        let (result, earliest_expiry, before, after) = changed?;
        self.resize(at.slot, before, after);
        self.will_expire(at.slot, earliest_expiry);
        Some(result)
    }

    /// Removes a key. Returns `None` if the key does not exist. Otherwise, the inner option
    /// contains the value, unless it was stored inline (a short string under a short key).
    pub fn remove(&mut self, at: KeyLocation, key: &[u8]) -> Option<Option<Value>> {
        let former = self.update(at.slot, |table, _| table.remove(at.at, key))?;
        self.resize(at.slot, former.as_ref().map(Sizes::of).unwrap_or_default(), Sizes::default());
        Some(former)
    }

    /// Returns a copy-on-write snapshot of all tables, in slot order. Takes constant time and
    /// memory.
    pub fn tables(&self) -> Vec<Tables> {
        self.groups.iter().map(|group| group.tables.clone()).collect()
    }

    /// Prefetches the keys at these locations into the processor's caches, before the commands read
    /// them. Loads for different keys are independent, so their cache misses overlap instead of
    /// delaying each command in turn.
    pub fn touch(&self, locations: &[KeyLocation]) {
        locations.chunks(TOUCHED).for_each(|locations| self.touch_some(locations));
    }

    /// Locates and prefetches the next [`TOUCHED`] keys of a command, and returns their locations.
    pub fn touch_keys<'k>(&self, keys: impl Iterator<Item = &'k [u8]>) -> [KeyLocation; TOUCHED] {
        let mut locations = [KeyLocation::default(); TOUCHED];
        let mut len = 0;
        for (at, key) in locations.iter_mut().zip(keys) {
            *at = self.locate(key);
            len += 1;
        }
        self.touch_some(&locations[..len]);
        locations
    }

    /// Prefetches one batch. Each loop does one step of the lookup for all keys, so that the
    /// processor can overlap their cache misses.
    fn touch_some(&self, locations: &[KeyLocation]) {
        let mut segments = [None; TOUCHED];
        for (segment, at) in segments.iter_mut().zip(locations) {
            *segment = self.table(at.slot).segment(at.at);
        }
        let mut sum = 0;
        for segment in segments.iter().flatten() {
            sum += segment.touch_tags();
        }
        let mut places = [[0; 2]; TOUCHED];
        for ((segment, at), place) in segments.iter().zip(locations).zip(&mut places) {
            *place = segment.map_or([0; 2], |segment| segment.candidates(at.at.tag));
        }
        for (segment, place) in segments.iter().zip(&mut places) {
            *place =
                segment.map_or([0; 2], |segment| place.map(|number| segment.touch_index(number)));
        }
        for (segment, [first, last]) in segments.iter().zip(places) {
            sum += segment.map_or(0, |it| it.touch_bytes(first) + it.touch_bytes(last));
        }
        let mut strings = [None; TOUCHED];
        for ((segment, [first, _]), string) in segments.iter().zip(places).zip(&mut strings) {
            *string = segment.and_then(|segment| segment.long_string(first));
        }
        for string in strings.iter().flatten() {
            sum += string.first().copied().map_or(0, usize::from);
        }
        std::hint::black_box(sum);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::segment::Stored;
    use std::collections::BTreeMap;

    type Model = BTreeMap<Vec<u8>, (Vec<u8>, u64)>;

    fn assert_equal(keys: &KeyMap, model: &Model) {
        assert_eq!(keys.len(), model.len());
        let expiring = model.values().filter(|(_, expires_at)| *expires_at != NEVER);
        assert_eq!(keys.expiring(), expiring.count());
        for (key, (value, expires_at)) in model {
            let entry = keys.find(keys.locate(key), key).expect("the key exists").entry();
            assert!(matches!(entry.value, Stored::Bytes(bytes) if bytes == value));
            assert_eq!((entry.key, entry.expires_at), (&key[..], *expires_at));
        }
    }

    /// Covers short and long keys and values, with and without expiry, in one slot and in many,
    /// while the keyspace grows and shrinks.
    #[test]
    #[ignore = "slow without optimisation"]
    fn keyspace_behaves_like_a_map() {
        let mut rng = Rng::from_seed([5; 32]);
        let (mut keys, mut model) = (KeyMap::new(&mut rng), Model::new());
        let empty = keys.heap_size();
        for step in 0..300_000_u64 {
            let grows = step / 50_000 % 2 == 0;
            let number = rng.below(20_000);
            let tag = if number.is_multiple_of(2) { "{tag}" } else { "" };
            let long = if number % 100 == 7 { "x".repeat(300) } else { String::new() };
            let key = format!("{tag}{number}{long}").into_bytes();
            let at = keys.locate(&key);
            if rng.below(10) < if grows { 8 } else { 1 } {
                let value =
                    vec![step as u8; rng.below(if step % 50 == 0 { 1000 } else { 40 }) as usize];
                let expires_at = if rng.below(2) == 0 { NEVER } else { step };
                let old = keys.set(at, &key, Content::Bytes(&value), expires_at, Access::default());
                assert_eq!(old.is_some(), model.insert(key, (value, expires_at)).is_some());
            } else if rng.below(4) == 0 {
                let expires_at = if rng.below(2) == 0 { NEVER } else { step };
                let entry = model.get_mut(&key).map(|(_, expiry)| *expiry = expires_at);
                assert_eq!(keys.set_expiry(at, &key, expires_at), entry.is_some());
            } else {
                assert_eq!(keys.remove(at, &key).is_some(), model.remove(&key).is_some());
            }
            if step % 50_000 == 0 {
                assert_equal(&keys, &model);
            }
        }
        assert_equal(&keys, &model);
        for key in model.keys() {
            assert!(keys.remove(keys.locate(key), key).is_some());
        }
        assert_eq!((keys.len(), keys.expiring(), keys.heap_size()), (0, 0, empty));
    }
}
