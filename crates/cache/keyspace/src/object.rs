//! Values with their own allocations: collections and long strings. Short strings are stored in the buffer of a segment.
//! A segment is a part of a table, see `segment.rs`.

use crate::{segment::NEVER, trash::Trash};

/// A value that has its own heap allocations: a collection or a long string.
///
/// Clones must be cheap and share memory, because copying a segment for a snapshot clones all objects in the segment.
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
