//! A part of a sequence, with a limited number of elements. One buffer holds the elements, followed
//! by their offsets.

use crate::{compact::partition_point, object::block_size};

pub(super) const ELEMENTS_MAX: usize = 128;
const BYTES_MAX: usize = 4096;
/// Maximum length of an element that is packed together with other elements. A longer element gets
/// its own part, so that it is not copied when its neighbours change.
const SHARED_MAX: usize = 1024;
const CACHE_LINE: usize = 64;
const OFFSET: usize = size_of::<u16>();
/// Estimated extra bytes per part: 8 for its reference count, 56 for its entry in the tree, and 8
/// of allocator overhead for each of its two allocations.
const OVERHEAD: usize = 8 + 56 + 2 * 8;

#[derive(Clone, Debug, Default)]
pub(super) struct Part {
    buffer: Vec<u8>,
    len: usize,
}

impl Part {
    /// Creates a part with one element of any length.
    pub fn new(element: &[u8]) -> Self {
        let mut part = Self::default();
        part.insert(0, element);
        part
    }

    pub fn len(&self) -> usize {
        self.len
    }

    /// Memory in bytes, including the part itself.
    pub fn heap_size(&self) -> usize {
        OVERHEAD + size_of::<Self>() + block_size(self.buffer.capacity())
    }

    /// Total length of the elements in bytes.
    fn bytes(&self) -> usize {
        self.buffer.len() - self.len * OFFSET
    }

    /// Offset of the element with this index in the buffer. If `number` is past the last element,
    /// returns the offset at which the last element ends.
    fn offset(&self, number: usize) -> usize {
        let at = self.bytes() + number * OFFSET;
        match self.buffer.get(at..at + OFFSET) {
            Some(offset) => u16::from_le_bytes([offset[0], offset[1]]) as usize,
            None => self.bytes(),
        }
    }

    pub fn get(&self, number: usize) -> &[u8] {
        &self.buffer[self.offset(number)..self.offset(number + 1)]
    }

    /// Number of elements that are less than the given one.
    pub fn lower_bound(&self, element: &[u8]) -> usize {
        // Each step of the search would wait for memory in turn. These reads overlap.
        let lines = self.buffer.iter().take(BYTES_MAX).step_by(CACHE_LINE);
        std::hint::black_box(lines.fold(0, |bits, byte| bits | byte));
        partition_point(self.len, |number| self.get(number) < element)
    }

    /// Whether an element can be added without a split.
    pub fn accepts(&self, element: &[u8]) -> bool {
        let is_shared = element.len() <= SHARED_MAX && self.bytes() + element.len() <= BYTES_MAX;
        self.len == 0 || is_shared && self.len < ELEMENTS_MAX && !self.is_long()
    }

    /// Whether the part holds a single element that is longer than `SHARED_MAX`. No other element
    /// may be added then.
    fn is_long(&self) -> bool {
        self.len == 1 && self.bytes() > SHARED_MAX
    }

    /// Inserts an element before the element with this number.
    pub fn insert(&mut self, number: usize, element: &[u8]) {
        let (start, size, old) = (self.offset(number), element.len(), self.buffer.len());
        let new = old + size + OFFSET;
        if new > self.buffer.capacity() {
            // Grows the buffer by only one size class, because doubling it would waste much memory
            // per element.
            self.buffer.reserve_exact(block_size(new) - old);
        }
        self.buffer.resize(new, 0);
        self.buffer.copy_within(start..old, start + size);
        self.buffer[start..start + size].copy_from_slice(element);
        self.len += 1;
        let offsets = self.bytes();
        let at = offsets + number * OFFSET;
        self.buffer.copy_within(at..new - OFFSET, at + OFFSET);
        self.buffer[at..at + OFFSET].copy_from_slice(&(start as u16).to_le_bytes());
        self.shift(number + 1, |offset| offset + size as u16);
    }

    /// Replaces the element with this number by one of the same length.
    pub fn overwrite(&mut self, number: usize, element: &[u8]) {
        let range = self.offset(number)..self.offset(number + 1);
        self.buffer[range].copy_from_slice(element);
    }

    /// Changes the offsets of the element `first` and of all later ones.
    fn shift(&mut self, first: usize, change: impl Fn(u16) -> u16) {
        let at = self.bytes() + first * OFFSET;
        for offset in self.buffer[at..].chunks_exact_mut(OFFSET) {
            let changed = change(u16::from_le_bytes([offset[0], offset[1]]));
            offset.copy_from_slice(&changed.to_le_bytes());
        }
    }

    /// Removes `count` elements, beginning with `first`.
    pub fn remove(&mut self, first: usize, count: usize) {
        let (start, end) = (self.offset(first), self.offset(first + count));
        let offsets = self.bytes() + first * OFFSET;
        self.buffer.drain(offsets..offsets + count * OFFSET);
        self.buffer.drain(start..end);
        self.len -= count;
        self.shift(first, |offset| offset - (end - start) as u16);
        if self.buffer.len() * 2 < self.buffer.capacity() {
            self.buffer.shrink_to(self.buffer.len() + self.buffer.len() / 8);
        }
    }

    /// Returns the index at which to split the part. After the split, each half has room for a
    /// short element.
    pub fn middle(&self) -> usize {
        let half = self.bytes() / 2;
        let by_count = self.len / 2;
        let by_bytes = (1..self.len).find(|number| self.offset(*number) >= half);
        if self.bytes() < BYTES_MAX / 2 { by_count } else { by_bytes.unwrap_or(self.len - 1) }
    }

    /// Moves the element `first` and all later ones into a new part.
    pub fn split_off(&mut self, first: usize) -> Self {
        let mut right = Self::default();
        right.append(self, first);
        self.remove(first, self.len - first);
        right
    }

    /// Appends the elements of `other`, from number `first` to its end.
    pub fn append(&mut self, other: &Self, first: usize) {
        let (bytes, start) = (self.bytes(), other.offset(first));
        let added = &other.buffer[start..other.bytes()];
        let offsets = self.buffer.split_off(bytes);
        self.buffer.reserve_exact(added.len() + offsets.len() + (other.len - first) * OFFSET);
        self.buffer.extend_from_slice(added);
        self.buffer.extend_from_slice(&offsets);
        for number in first..other.len {
            let offset = (other.offset(number) - start + bytes) as u16;
            self.buffer.extend_from_slice(&offset.to_le_bytes());
        }
        self.len += other.len - first;
    }

    /// Whether another part can be appended, leaving room for new elements.
    pub fn can_append(&self, other: &Self) -> bool {
        self.len + other.len <= ELEMENTS_MAX * 3 / 4
            && self.bytes() + other.bytes() <= BYTES_MAX * 3 / 4
            && !self.is_long()
            && !other.is_long()
    }
}
