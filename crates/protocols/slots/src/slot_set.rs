//! A set of slots.

use crate::SLOTS;
use alloc::boxed::Box;
use core::fmt;
use core::ops::{BitAnd, BitOr, Sub};

const WORDS: usize = SLOTS / 64;

/// A set of slots, as a bitmap of 2 KiB.
#[derive(Clone, PartialEq, Eq)]
pub struct SlotSet(Box<[u64; WORDS]>);

impl SlotSet {
    /// Length of the encoded bitmap.
    pub const BYTES: usize = SLOTS / 8;

    /// Creates a set of all slots.
    #[must_use]
    pub fn all() -> Self {
        Self(Box::new([u64::MAX; WORDS]))
    }

    /// Whether the set contains `slot`.
    #[must_use]
    pub fn contains(&self, slot: u16) -> bool {
        let (word, bit) = position(slot);
        self.0[word] & bit != 0
    }

    /// Adds `slot`. Returns `false` if the set already contained it.
    ///
    /// # Panics
    /// If `slot` is not below [`SLOTS`].
    pub fn insert(&mut self, slot: u16) -> bool {
        let (word, bit) = position(slot);
        let inserted = self.0[word] & bit == 0;
        self.0[word] |= bit;
        inserted
    }

    /// Removes `slot`.
    pub fn remove(&mut self, slot: u16) {
        let (word, bit) = position(slot);
        self.0[word] &= !bit;
    }

    /// Number of slots.
    #[must_use]
    pub fn len(&self) -> usize {
        self.0.iter().map(|word| word.count_ones() as usize).sum()
    }

    /// Whether the set contains no slot.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.0.iter().all(|word| *word == 0)
    }

    /// Whether the sets have no slot in common.
    #[must_use]
    pub fn is_disjoint(&self, other: &Self) -> bool {
        self.0.iter().zip(other.0.iter()).all(|(a, b)| a & b == 0)
    }

    /// Slots in ascending order.
    pub fn iter(&self) -> impl Iterator<Item = u16> {
        self.ranges().flat_map(|(first, last)| first..=last)
    }

    /// First and last slot of each range without gaps, in ascending order.
    pub fn ranges(&self) -> impl Iterator<Item = (u16, u16)> {
        let mut next = 0;
        core::iter::from_fn(move || {
            let first = self.find(next, true)?;
            next = self.find(first, false).unwrap_or(SLOTS);
            Some((first as u16, next as u16 - 1))
        })
    }

    /// Finds the first slot at or after `start` that is in the set. If `contained` is false, finds
    /// the first slot that is not in the set.
    fn find(&self, start: usize, contained: bool) -> Option<usize> {
        let mut mask = u64::MAX << (start % 64);
        for (index, word) in self.0.iter().enumerate().skip(start / 64) {
            let found = if contained { *word } else { !word } & mask;
            if found != 0 {
                return Some(index * 64 + found.trailing_zeros() as usize);
            }
            mask = u64::MAX;
        }
        None
    }

    /// Decodes the bitmap of a message. Slot `s` is bit `s % 8` of byte `s / 8`, from the least
    /// significant bit.
    #[must_use]
    pub fn from_bytes(bytes: &[u8; Self::BYTES]) -> Self {
        let mut set = Self::default();
        for (word, bytes) in set.0.iter_mut().zip(bytes.as_chunks().0) {
            *word = u64::from_le_bytes(*bytes);
        }
        set
    }

    /// Encodes the bitmap for a message.
    pub fn bytes(&self) -> impl Iterator<Item = u8> {
        self.0.iter().flat_map(|word| word.to_le_bytes())
    }

    fn combine(&self, other: &Self, operation: impl Fn(u64, u64) -> u64) -> Self {
        let mut set = self.clone();
        for (word, other) in set.0.iter_mut().zip(other.0.iter()) {
            *word = operation(*word, *other);
        }
        set
    }
}

fn position(slot: u16) -> (usize, u64) {
    (usize::from(slot) / 64, 1 << (slot % 64))
}

impl Default for SlotSet {
    fn default() -> Self {
        Self(Box::new([0; WORDS]))
    }
}

impl FromIterator<u16> for SlotSet {
    fn from_iter<I: IntoIterator<Item = u16>>(slots: I) -> Self {
        let mut set = Self::default();
        for slot in slots {
            set.insert(slot);
        }
        set
    }
}

impl BitAnd for &SlotSet {
    type Output = SlotSet;

    fn bitand(self, other: Self) -> SlotSet {
        self.combine(other, |a, b| a & b)
    }
}

impl BitOr for &SlotSet {
    type Output = SlotSet;

    fn bitor(self, other: Self) -> SlotSet {
        self.combine(other, |a, b| a | b)
    }
}

impl Sub for &SlotSet {
    type Output = SlotSet;

    fn sub(self, other: Self) -> SlotSet {
        self.combine(other, |a, b| a & !b)
    }
}

/// Formats the slots as ranges, such as `0-5460 5462`.
impl fmt::Display for SlotSet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (index, (first, last)) in self.ranges().enumerate() {
            let space = if index == 0 { "" } else { " " };
            write!(f, "{space}{first}")?;
            if last > first {
                write!(f, "-{last}")?;
            }
        }
        Ok(())
    }
}

impl fmt::Debug for SlotSet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{{{self}}}")
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use alloc::string::ToString;
    use alloc::vec::Vec;

    #[test]
    fn set_is_displayed_as_ranges() {
        let set: SlotSet = (0..=3).chain([5, 16382, 16383]).collect();
        assert_eq!(set.to_string(), "0-3 5 16382-16383");
        assert_eq!(SlotSet::all().to_string(), "0-16383");
        assert_eq!(SlotSet::default().to_string(), "");
    }

    #[test]
    fn bitmap_survives_round_trip() {
        let set: SlotSet = [0, 9, 16383].into_iter().collect();
        let bytes: Vec<u8> = set.bytes().collect();
        assert_eq!((bytes[0], bytes[1], bytes[2047]), (1, 2, 128));
        assert_eq!(SlotSet::from_bytes(&bytes.try_into().unwrap()), set);
    }
}
