//! Values with their own allocations: collections and long strings. Short strings are stored in the
//! buffer of a segment. A segment is a part of a table, see `segment.rs`.

use crate::{segment::NEVER, trash::Trash};

/// A value that has its own heap allocations: a collection or a long string.
///
/// Clones must be cheap and share memory, because copying a segment for a snapshot clones all
/// objects in the segment.
pub(crate) trait Object: Clone {
    /// Creates an object from a value that is too long for the buffer of a segment.
    fn from_bytes(bytes: &[u8]) -> Self;

    /// The bytes of a value created by `from_bytes`, or `None` for collections.
    fn as_bytes(&self) -> Option<&[u8]>;

    /// Heap memory in bytes. Takes constant time.
    fn heap_size(&self) -> usize;

    /// No part of the value, such as a hash field, expires before this time.
    fn earliest_expiry(&self) -> u64 {
        NEVER
    }

    /// Frees the value at once, or passes it to `Trash`, which frees it step by step.
    fn discard(self, _trash: &mut Trash) {}
}

/// Larger blocks have pages of their own, and those that are never written take no memory.
pub(crate) const CLASS_BYTES_MAX: usize = 512 * 1024;

/// Bytes that an allocation of `len` bytes occupies. The allocator has four size classes for each
/// power of two.
pub(crate) fn block_size(len: usize) -> usize {
    if len > CLASS_BYTES_MAX {
        return len;
    }
    len.next_multiple_of((len.next_power_of_two() / 8).max(16))
}

/// Bytes that the allocation of an `Arc<T>` occupies.
pub(crate) fn shared_size<T>() -> usize {
    block_size(size_of::<usize>() + size_of::<T>())
}

/// Moves the items to a new allocation of the same capacity. Returns its size in bytes.
pub(crate) fn reallocate<T>(items: &mut Vec<T>) -> usize {
    let mut moved = Vec::with_capacity(items.capacity());
    moved.append(items);
    *items = moved;
    items.capacity() * size_of::<T>()
}

#[cfg(test)]
mod tests {
    #[test]
    fn blocks_are_rounded_up_to_their_size_class() {
        let sizes = [0, 17, 1024, 1030, 4100, 600_000].map(super::block_size);
        assert_eq!(sizes, [0, 32, 1024, 1280, 5120, 600_000]);
    }
}
