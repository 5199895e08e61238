//! A bounded part of a table: up to 128 entries, packed into one buffer.
//!
//! ```text
//!  tags     one byte of each key's hash: a search is one scan of at most 128 bytes
//!  places   offset of each entry in `bytes`, and its last access
//!  bytes    flags · key length · value length · [expiry] · key · value
//!  objects  keys and values that are too long for `bytes`, and values that are collections
//! ```
//!
//! A small entry needs no allocation of its own. If a snapshot still refers to a segment, the first
//! change copies the segment. This costs only a few kilobytes, however large the table is.

use crate::{
    access::{Access, Horizon, Stamp},
    location::KeyHasher,
    object::{Object, reallocate},
};
use std::sync::atomic::{AtomicU16, AtomicU32, Ordering};
use triomphe::ThinArc;

pub(crate) const ENTRIES_MAX: usize = 128;
/// Maximum length of a key or value that is stored in `bytes`. Longer keys and values are stored in
/// `objects`.
pub(crate) const INLINE_MAX: usize = u8::MAX as usize;
/// Maximum length of the buffer `bytes`. Offsets into the buffer must fit in a `u16`.
const BYTES_MAX: usize = u16::MAX as usize;
const HEAD: usize = 3;
/// Typical size of a small entry. To prefetch an entry, `touch_bytes` reads its first byte and the
/// byte at this offset.
const TOUCHED_BYTES: usize = 32;
const EXPIRY: usize = size_of::<u64>();
/// Estimated allocator overhead per segment, in bytes: 16 for each of its four heap allocations.
const BLOCKS_BYTES: usize = 4 * 16;
/// Expiry of an entry that does not expire.
pub(crate) const NEVER: u64 = u64::MAX;

/// Flag of an entry that has an expiry.
const EXPIRES: u8 = 1;
/// Flag: the entry's value is in `objects`. The entry then stores an index into `objects` instead
/// of the value length.
const IS_OBJECT: u8 = 2;

#[derive(Debug)]
struct IndexEntry {
    offset: u16,
    /// The encoded stamp of the entry. It may change even while a snapshot shares the segment,
    /// because snapshots do not use it.
    access: AtomicU16,
}

impl Clone for IndexEntry {
    fn clone(&self) -> Self {
        Self { offset: self.offset, access: AtomicU16::new(self.access.load(Ordering::Relaxed)) }
    }
}

/// A horizon that may change in a shared segment, like the stamps that refer to it.
#[derive(Debug, Default)]
struct HorizonCell(AtomicU32);

impl HorizonCell {
    fn get(&self) -> Horizon {
        Horizon(self.0.load(Ordering::Relaxed))
    }

    fn set(&self, horizon: Horizon) {
        self.0.store(horizon.0, Ordering::Relaxed);
    }
}

impl Clone for HorizonCell {
    fn clone(&self) -> Self {
        Self(AtomicU32::new(self.get().0))
    }
}

#[derive(Clone, Debug)]
struct Slot<V> {
    /// The key, if it is too long for `bytes`. That is rare, so the pointer is a thin one.
    long_key: Option<ThinArc<(), u8>>,
    value: V,
}

impl<V> Slot<V> {
    /// The key, or nothing if the key is in `bytes`.
    fn key(&self) -> &[u8] {
        self.long_key.as_ref().map_or(&[], |key| &key.slice)
    }
}

#[derive(Clone, Debug)]
pub(crate) struct Segment<V> {
    /// One byte of each key's hash. Only the first `len` bytes are used. Stored inline, because
    /// every search reads it first.
    tags: [u8; ENTRIES_MAX],
    len: u32,
    horizon: HorizonCell,
    places: Vec<IndexEntry>,
    bytes: Vec<u8>,
    objects: Vec<Option<Slot<V>>>,
    /// Heap memory used by the keys and values in `objects`, in bytes.
    objects_bytes: usize,
    /// Number of bytes in `bytes` that belong to no entry.
    dead: u32,
    /// Number of entries that expire.
    expiring: u32,
    /// No entry expires before this time.
    earliest_expiry: u64,
}

/// Content of an entry.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Stored<'a, V> {
    Bytes(&'a [u8]),
    Object(&'a V),
}

/// New content for an entry.
#[derive(Debug)]
pub(crate) enum Content<'a, V> {
    Bytes(&'a [u8]),
    Object(V),
}

impl<V: Object> Content<'_, V> {
    /// Turns bytes into an object if they or their key are too long for the buffer of a segment.
    #[inline]
    pub fn for_key(self, key: &[u8]) -> Self {
        match self {
            Self::Bytes(value) if value.len().max(key.len()) > INLINE_MAX => {
                Self::Object(V::from_bytes(value))
            }
            content => content,
        }
    }
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Entry<'a, V> {
    pub key: &'a [u8],
    pub value: Stored<'a, V>,
    /// Unix time in milliseconds, or `NEVER`.
    pub expires_at: u64,
}

/// Bytes that a segment needs for an entry besides its key and value.
const ENTRY_OVERHEAD: usize = 8;

impl<V: Object> Entry<'_, V> {
    /// Memory of the entry in bytes.
    pub fn heap_size(&self) -> usize {
        let value = match self.value {
            Stored::Bytes(bytes) => bytes.len(),
            Stored::Object(object) => size_of::<V>() + object.heap_size(),
        };
        ENTRY_OVERHEAD + self.key.len() + value
    }
}

/// An entry that is moved to another segment.
struct OwnedEntry<'a, V> {
    tag: u8,
    key: &'a [u8],
    content: Content<'a, V>,
    expires_at: u64,
    access: Stamp,
}

struct Head {
    flags: u8,
    key_len: usize,
    value_len: usize,
    /// Offset of the key.
    key: usize,
}

impl Head {
    fn read(bytes: &[u8], offset: u16) -> Self {
        let offset = offset as usize;
        let head = &bytes[offset..offset + HEAD];
        let flags = head[0];
        let key = offset + HEAD + if flags & EXPIRES == 0 { 0 } else { EXPIRY };
        Self { flags, key_len: head[1] as usize, value_len: head[2] as usize, key }
    }

    /// Offset in `bytes` at which the entry begins.
    fn offset(&self) -> usize {
        self.key - HEAD - if self.flags & EXPIRES == 0 { 0 } else { EXPIRY }
    }

    /// Number of bytes that the entry takes up in `bytes`.
    fn size(&self) -> usize {
        let value = if self.flags & IS_OBJECT == 0 { self.value_len } else { 0 };
        HEAD + if self.flags & EXPIRES == 0 { 0 } else { EXPIRY } + self.key_len + value
    }
}

impl<V> Default for Segment<V> {
    fn default() -> Self {
        Self {
            tags: [0; ENTRIES_MAX],
            len: 0,
            horizon: HorizonCell::default(),
            places: Vec::new(),
            bytes: Vec::new(),
            objects: Vec::new(),
            objects_bytes: 0,
            dead: 0,
            expiring: 0,
            earliest_expiry: NEVER,
        }
    }
}

impl<V: Object> Segment<V> {
    pub fn len(&self) -> usize {
        self.len as usize
    }

    fn tags(&self) -> &[u8] {
        &self.tags[..self.len()]
    }

    /// Heap memory in bytes, including the segment itself.
    pub fn heap_size(&self) -> usize {
        size_of::<Self>()
            + BLOCKS_BYTES
            + self.places.capacity() * size_of::<IndexEntry>()
            + self.bytes.capacity()
            + self.objects.capacity() * size_of::<Option<Slot<V>>>()
            + self.objects_bytes
    }

    /// Number of entries that expire.
    pub fn expiring(&self) -> usize {
        self.expiring as usize
    }

    /// No entry expires before this time.
    pub fn earliest_expiry(&self) -> u64 {
        self.earliest_expiry
    }

    /// Computes the earliest expiry again, after entries were removed.
    pub fn update_earliest_expiry(&mut self) {
        let expiries = (0..self.len()).map(|number| self.first_expiry(number));
        self.earliest_expiry = expiries.min().unwrap_or(NEVER);
    }

    /// Earliest time at which the key of an entry, or one of its hash fields, expires.
    pub fn first_expiry(&self, number: usize) -> u64 {
        let head = self.head(number);
        let expires_at = self.expiry(&head);
        if head.flags & IS_OBJECT == 0 {
            return expires_at;
        }
        expires_at.min(self.object(&head).value.earliest_expiry())
    }

    /// Expiry of an entry: Unix time in milliseconds, or `NEVER`.
    pub fn expires_at(&self, number: usize) -> u64 {
        self.expiry(&self.head(number))
    }

    fn head(&self, number: usize) -> Head {
        Head::read(&self.bytes, self.places[number].offset)
    }

    fn object(&self, head: &Head) -> &Slot<V> {
        self.objects[head.value_len].as_ref().expect("an entry refers to its object")
    }

    pub fn key(&self, number: usize) -> &[u8] {
        let head = self.head(number);
        if head.flags & IS_OBJECT != 0 && head.key_len == 0 {
            return self.object(&head).key();
        }
        &self.bytes[head.key..head.key + head.key_len]
    }

    fn expiry(&self, head: &Head) -> u64 {
        if head.flags & EXPIRES == 0 {
            return NEVER;
        }
        let mut bytes = [0; EXPIRY];
        bytes.copy_from_slice(&self.bytes[head.key - EXPIRY..head.key]);
        u64::from_le_bytes(bytes)
    }

    pub fn find(&self, tag: u8, key: &[u8]) -> Option<usize> {
        memchr::memchr_iter(tag, self.tags()).find(|number| self.key(*number) == key)
    }

    /// Loads the tags into the processor's caches, because a search reads them first. The result
    /// only keeps the compiler from removing the loads.
    pub fn touch_tags(&self) -> usize {
        self.places.len() + self.tags[0] as usize + self.tags[ENTRIES_MAX / 2] as usize
    }

    /// Returns the indexes of the first and the last entry with this tag, or `[0, 0]` if no entry
    /// has it. The first match alone is not enough for prefetching, because about one key in five
    /// shares its tag with another key.
    pub fn candidates(&self, tag: u8) -> [usize; 2] {
        [memchr::memchr(tag, self.tags()), memchr::memrchr(tag, self.tags())]
            .map(|it| it.unwrap_or(0))
    }

    /// Loads the offset of an entry into the processor's caches. Returns the offset, or 0 if there
    /// is no such entry.
    pub fn touch_index(&self, number: usize) -> usize {
        self.places.get(number).map_or(0, |place| place.offset as usize)
    }

    /// Loads the entry at `offset` into the processor's caches. Reads two separate bytes, because
    /// an entry can span two cache lines.
    pub fn touch_bytes(&self, offset: usize) -> usize {
        let byte = |offset: usize| self.bytes.get(offset).map_or(0, |byte| *byte as usize);
        byte(offset) + byte(offset + TOUCHED_BYTES)
    }

    /// Returns the long string of the entry at `offset`, if it has one, without reading its bytes.
    pub fn long_string(&self, offset: usize) -> Option<&[u8]> {
        // `touch_index` returns an offset even if there is no entry.
        if self.objects.is_empty() || self.places.is_empty() {
            return None;
        }
        let head = Head::read(&self.bytes, offset as u16);
        if head.flags & IS_OBJECT == 0 { None } else { self.object(&head).value.as_bytes() }
    }

    pub fn entry(&self, number: usize) -> Entry<'_, V> {
        let head = self.head(number);
        let expires_at = self.expiry(&head);
        if head.flags & IS_OBJECT != 0 {
            let object = self.object(&head);
            let value =
                object.value.as_bytes().map_or(Stored::Object(&object.value), Stored::Bytes);
            return Entry { key: self.key(number), value, expires_at };
        }
        let (key, value) =
            self.bytes[head.key..][..head.key_len + head.value_len].split_at(head.key_len);
        Entry { key, value: Stored::Bytes(value), expires_at }
    }

    pub fn object_mut(&mut self, number: usize) -> Option<&mut V> {
        let head = self.head(number);
        if head.flags & IS_OBJECT == 0 {
            return None;
        }
        self.objects[head.value_len].as_mut().map(|slot| &mut slot.value)
    }

    /// Updates memory size and earliest expiry after an object was changed in place.
    pub fn changed_object(&mut self, before: usize, after: usize, earliest_expiry: u64) {
        self.objects_bytes = self.objects_bytes + after - before;
        self.earliest_expiry = self.earliest_expiry.min(earliest_expiry);
    }

    /// The stamp by which LRU and LFU rank an entry.
    pub fn access(&self, number: usize) -> Stamp {
        self.horizon.get().decode(self.places[number].access.load(Ordering::Relaxed))
    }

    /// Records that an entry was used.
    pub fn set_access(&self, number: usize, access: Access) {
        let before = self.access(number);
        let after = access.again(before);
        // Skips an unnecessary write, because it would slow down another thread that reads this
        // segment for a snapshot.
        if before != after {
            self.restore_access(number, after);
        }
    }

    /// Replaces the stamp of an entry.
    pub fn restore_access(&self, number: usize, access: Stamp) {
        self.places[number].access.store(self.encode_stamp(access), Ordering::Relaxed);
    }

    /// Encodes a stamp. Every few hours, that advances the horizon, and so changes the bits of all
    /// entries.
    fn encode_stamp(&self, stamp: Stamp) -> u16 {
        let old = self.horizon.get();
        let new = old.max(Horizon::covering(stamp));
        if new != old {
            for place in &self.places {
                let stamp = old.decode(place.access.load(Ordering::Relaxed));
                place.access.store(new.encode(stamp), Ordering::Relaxed);
            }
            self.horizon.set(new);
        }
        new.encode(stamp)
    }

    /// Whether the segment must be split before an entry is added.
    pub fn is_full(&self) -> bool {
        self.len() >= ENTRIES_MAX || !self.has_room()
    }

    /// Whether `bytes` has room for one more entry of maximum length. Otherwise the segment must be
    /// split first.
    pub fn has_room(&self) -> bool {
        self.bytes.len() - self.dead as usize + HEAD + EXPIRY + 2 * INLINE_MAX <= BYTES_MAX
    }

    /// Adds an entry whose key is not in the segment.
    pub fn push(
        &mut self,
        tag: u8,
        key: &[u8],
        content: Content<'_, V>,
        expires_at: u64,
        access: Stamp,
    ) {
        let offset = self.append(key, content, expires_at);
        if self.places.len() == self.places.capacity() {
            let more = (self.places.len() / 8).max(4);
            self.places.reserve_exact(more);
        }
        self.tags[self.len()] = tag;
        self.len += 1;
        let access = AtomicU16::new(self.encode_stamp(access));
        self.places.push(IndexEntry { offset, access });
    }

    /// Writes an entry at the end of `bytes` and returns its offset.
    fn append(&mut self, key: &[u8], content: Content<'_, V>, expires_at: u64) -> u16 {
        let (value, object) = match content.for_key(key) {
            Content::Bytes(value) => (value, None),
            Content::Object(value) => (&[][..], Some(value)),
        };
        let is_object = object.is_some();
        let value_len = object.map_or(value.len(), |value| self.push_object(key, value));
        let key = if key.len() > INLINE_MAX { &[] } else { key };
        self.reserve(HEAD + EXPIRY + key.len() + value.len());
        let flags = if is_object { IS_OBJECT } else { 0 };
        let offset = self.append_head(flags, key.len() as u8, value_len as u8, expires_at);
        self.bytes.extend_from_slice(key);
        self.bytes.extend_from_slice(value);
        offset
    }

    /// Makes room at the end of `bytes`. This can change the offsets of entries.
    fn reserve(&mut self, size: usize) {
        if self.bytes.len() + size > BYTES_MAX {
            self.compact();
        }
        if self.bytes.len() + size > self.bytes.capacity() {
            // Grows the buffer by only an eighth, because doubling it would waste much memory per
            // key.
            self.bytes.reserve_exact(size.max(self.bytes.len() / 8).max(32));
        }
    }

    /// Writes the header of an entry (flags, lengths and expiry) at the end of `bytes`, and returns
    /// its offset.
    fn append_head(&mut self, flags: u8, key_len: u8, value_len: u8, expires_at: u64) -> u16 {
        let offset = self.bytes.len() as u16;
        if expires_at == NEVER {
            self.bytes.extend_from_slice(&[flags, key_len, value_len]);
        } else {
            self.bytes.extend_from_slice(&[flags | EXPIRES, key_len, value_len]);
            self.bytes.extend_from_slice(&expires_at.to_le_bytes());
            self.earliest_expiry = self.earliest_expiry.min(expires_at);
            self.expiring += 1;
        }
        offset
    }

    /// Changes the expiry of an entry. `has_room` must be true, because adding or removing an
    /// expiry writes the entry again.
    pub fn set_expiry(&mut self, number: usize, expires_at: u64) {
        let old = self.expires_at(number);
        if old == expires_at {
            return;
        }
        if old != NEVER && expires_at != NEVER {
            let key = self.head(number).key;
            self.bytes[key - EXPIRY..key].copy_from_slice(&expires_at.to_le_bytes());
            self.earliest_expiry = self.earliest_expiry.min(expires_at);
            return;
        }
        // Adding or removing the expiry changes the length of the header, so the entry is copied to
        // the end of `bytes`.
        self.reserve(HEAD + EXPIRY + 2 * INLINE_MAX);
        let head = self.head(number);
        let content = head.key..head.offset() + head.size();
        let (key_len, value_len) = (head.key_len as u8, head.value_len as u8);
        let offset = self.append_head(head.flags & IS_OBJECT, key_len, value_len, expires_at);
        self.bytes.extend_from_within(content);
        self.places[number].offset = offset;
        self.forget(&head);
        self.compact_if_sparse();
    }

    /// Records that the bytes of an entry are no longer used.
    fn forget(&mut self, head: &Head) {
        self.dead += head.size() as u32;
        self.expiring -= u32::from(head.flags & EXPIRES != 0);
    }

    /// Adds an object, and returns its index.
    fn push_object(&mut self, key: &[u8], value: V) -> usize {
        let long_key = (key.len() > INLINE_MAX).then(|| ThinArc::from_header_and_slice((), key));
        let slot = Slot { long_key, value };
        self.objects_bytes += slot.key().len() + slot.value.heap_size();
        self.earliest_expiry = self.earliest_expiry.min(slot.value.earliest_expiry());
        let slot = Some(slot);
        if let Some(free) = self.objects.iter().position(Option::is_none) {
            self.objects[free] = slot;
            return free;
        }
        if self.objects.len() == self.objects.capacity() {
            self.objects.reserve_exact((self.objects.len() / 8).max(1));
        }
        self.objects.push(slot);
        self.objects.len() - 1
    }

    fn drop_object(&mut self, head: &Head) -> Option<V> {
        if head.flags & IS_OBJECT == 0 {
            return None;
        }
        let slot = self.objects[head.value_len].take()?;
        self.objects_bytes -= slot.key().len() + slot.value.heap_size();
        Some(slot.value)
    }

    /// Replaces the value and the expiry of an entry. This can reorder the entries. Returns the old
    /// value if it was in `objects`. `has_room` must be true.
    pub fn replace(
        &mut self,
        number: usize,
        key: &[u8],
        content: Content<'_, V>,
        expires_at: u64,
    ) -> Option<V> {
        let head = self.head(number);
        let flags = if expires_at == NEVER { 0 } else { EXPIRES };
        match content {
            Content::Bytes(value) if head.flags == flags && value.len() <= head.value_len => {
                self.overwrite(&head, value, expires_at);
                None
            }
            Content::Object(value) if head.flags & IS_OBJECT != 0 => {
                let (size, earliest_expiry) = (value.heap_size(), value.earliest_expiry());
                let object = self.object_mut(number).expect("an entry refers to its object");
                let old = std::mem::replace(object, value);
                self.changed_object(old.heap_size(), size, earliest_expiry);
                self.set_expiry(number, expires_at);
                Some(old)
            }
            content => {
                let (tag, access) = (self.tags[number], self.access(number));
                let object = self.remove(number);
                self.push(tag, key, content, expires_at, access);
                object
            }
        }
    }

    /// Overwrites a value in `bytes`. The new value must not be longer than the old value.
    fn overwrite(&mut self, head: &Head, value: &[u8], expires_at: u64) {
        let start = head.key + head.key_len;
        self.bytes[start..start + value.len()].copy_from_slice(value);
        if head.flags & EXPIRES != 0 {
            self.bytes[head.key - EXPIRY..head.key].copy_from_slice(&expires_at.to_le_bytes());
            self.earliest_expiry = self.earliest_expiry.min(expires_at);
        }
        if value.len() < head.value_len {
            self.bytes[head.offset() + 2] = value.len() as u8;
            self.dead += (head.value_len - value.len()) as u32;
            self.compact_if_sparse();
        }
    }

    /// Removes an entry and moves the last entry into its place. Returns the removed value if it
    /// was in `objects`.
    pub fn remove(&mut self, number: usize) -> Option<V> {
        let head = self.head(number);
        let object = self.drop_object(&head);
        self.forget(&head);
        self.len -= 1;
        self.tags[number] = self.tags[self.len()];
        self.places.swap_remove(number);
        self.compact_if_sparse();
        object
    }

    fn compact_if_sparse(&mut self) {
        if self.dead > 64 && self.dead as usize * 4 > self.bytes.len() {
            self.compact();
        }
    }

    /// Removes the unused gaps between the entries in `bytes`, and computes the earliest expiry
    /// again.
    pub fn compact(&mut self) {
        let old = std::mem::take(&mut self.bytes);
        self.bytes.reserve_exact(old.len() - self.dead as usize);
        self.dead = 0;
        self.earliest_expiry = NEVER;
        for number in 0..self.places.len() {
            let head = Head::read(&old, self.places[number].offset);
            self.places[number].offset = self.bytes.len() as u16;
            self.bytes.extend_from_slice(&old[head.offset()..][..head.size()]);
            self.earliest_expiry = self.earliest_expiry.min(self.first_expiry(number));
        }
        if self.places.len() * 2 < self.places.capacity() {
            self.places.shrink_to_fit();
        }
    }

    /// Moves the segment's own buffers to new allocations. Returns their size in bytes.
    pub fn reallocate(&mut self) -> usize {
        reallocate(&mut self.places) + reallocate(&mut self.bytes) + reallocate(&mut self.objects)
    }

    /// Splits the segment at the median hash position of its keys. Returns the lowest position in
    /// the upper half, and the upper half as a new segment.
    pub fn split(&mut self, hasher: &KeyHasher) -> (u64, Self) {
        let positions: Vec<u64> =
            (0..self.len()).map(|number| hasher.locate(self.key(number)).position).collect();
        let mut sorted = positions.clone();
        sorted.sort_unstable();
        let middle = sorted[sorted.len() / 2];
        // If the median is also the lowest position, the lower half would be empty. The next
        // greater position is used then.
        let bound = if middle > sorted[0] {
            Some(middle)
        } else {
            sorted.into_iter().find(|position| *position > middle)
        };
        let bound = bound.expect("the keyed hash spreads the keys of a segment");
        let old = std::mem::take(self);
        let (mut low, mut high) =
            (Self::with_capacity(old.bytes.len() / 2), Self::with_capacity(old.bytes.len() / 2));
        old.take_entries(
            |number, entry| {
                if positions[number] < bound { low.add(entry) } else { high.add(entry) }
            },
        );
        *self = low;
        (bound, high)
    }

    /// Adds all entries of another segment. The two segments must have no key in common.
    pub fn merge(&mut self, other: Self) {
        other.take_entries(|_, entry| self.add(entry));
    }

    /// Whether another segment can be merged into this one, leaving room for new entries.
    pub fn can_merge(&self, other: &Self) -> bool {
        self.len() + other.len() <= ENTRIES_MAX * 3 / 4
            && self.bytes.len() + other.bytes.len() <= BYTES_MAX / 2
    }

    fn with_capacity(bytes: usize) -> Self {
        let entries = ENTRIES_MAX / 2 + 8;
        Self {
            places: Vec::with_capacity(entries),
            bytes: Vec::with_capacity(bytes + bytes / 8),
            ..Self::default()
        }
    }

    /// Passes each entry with its number to `accept`.
    fn take_entries(mut self, mut accept: impl FnMut(usize, OwnedEntry<'_, V>)) {
        let mut objects = std::mem::take(&mut self.objects);
        for number in 0..self.len() {
            let head = self.head(number);
            let mut key = &self.bytes[head.key..][..head.key_len];
            let (tag, expires_at, access) =
                (self.tags[number], self.expiry(&head), self.access(number));
            if head.flags & IS_OBJECT == 0 {
                let content =
                    Content::Bytes(&self.bytes[head.key + head.key_len..][..head.value_len]);
                accept(number, OwnedEntry { tag, key, content, expires_at, access });
            } else {
                let slot = objects[head.value_len].take().expect("an entry refers to its object");
                if let Some(long_key) = &slot.long_key {
                    key = &long_key.slice;
                }
                accept(
                    number,
                    OwnedEntry {
                        tag,
                        key,
                        content: Content::Object(slot.value),
                        expires_at,
                        access,
                    },
                );
            }
        }
    }

    /// Returns the objects of all entries.
    pub fn into_objects(self) -> impl Iterator<Item = V> {
        self.objects.into_iter().flatten().map(|slot| slot.value)
    }

    fn add(&mut self, entry: OwnedEntry<'_, V>) {
        self.push(entry.tag, entry.key, entry.content, entry.expires_at, entry.access);
    }
}
