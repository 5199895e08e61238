//! Building blocks for small collections that take a single allocation.
//!
//! A [`Block`] holds columns: [`Integers`] or [`Strings`]. A column is read through a view of its
//! bytes, and changed by functions that take the block and the column's offset in it. These
//! encodings exist only in memory, never in files.

mod block;
mod integers;
mod item;
mod strings;
#[cfg(test)]
pub(crate) mod testing;

pub(crate) use block::Block;
pub(crate) use integers::Integers;
pub(crate) use item::Item;
pub(crate) use strings::Strings;

/// Binary search. Returns the first index below `len` for which `precedes` is false, or else `len`.
pub(crate) fn partition_point(len: usize, precedes: impl Fn(usize) -> bool) -> usize {
    let (mut low, mut high) = (0, len);
    while low < high {
        let middle = usize::midpoint(low, high);
        if precedes(middle) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    low
}
