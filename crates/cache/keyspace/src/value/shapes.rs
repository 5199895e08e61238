//! Shares field names between hashes.
//!
//! Applications store objects as hashes, so many hashes have the same field names in the same
//! order: the same *shape*. The names often take as much memory as the values.

use std::collections::{BTreeMap, BTreeSet};
use triomphe::ThinArc;
use xxhash_rust::xxh3::xxh3_64;

/// Maximum size of a shape. A hash grows by no more than this when it stops sharing its names.
pub(super) const SHAPE_BYTES_MAX: usize = 256;
/// Maximum number of shapes, and of candidates. It bounds their memory, which counts towards no
/// key.
const SHAPES_MAX: usize = 1024;

/// The field names of a hash, each after a byte with its length.
pub(super) type Shape = ThinArc<(), u8>;

/// The shapes of a store, by fingerprint. A collision of fingerprints only prevents sharing.
#[derive(Default)]
pub(crate) struct Shapes {
    shared: BTreeMap<u64, Shape>,
    /// Names that were seen once. Waiting for a second time keeps out hashes whose names are data,
    /// such as IDs.
    candidates: BTreeSet<u64>,
}

impl Shapes {
    /// Returns the shape with these names, unless they are seen for the first time or there is no
    /// room.
    pub(super) fn intern(&mut self, names: &[u8]) -> Option<Shape> {
        let fingerprint = xxh3_64(names);
        if let Some(shape) = self.shared.get(&fingerprint) {
            return (shape.slice == *names).then(|| shape.clone());
        }
        if self.candidates.len() >= SHAPES_MAX {
            self.candidates.clear();
        }
        if self.candidates.insert(fingerprint) || !self.make_room(fingerprint) {
            return None;
        }
        let shape = Shape::from_header_and_slice((), names);
        self.shared.insert(fingerprint, shape.clone());
        Some(shape)
    }

    /// Returns whether one more shape fits. If needed, drops a shape near `fingerprint` that no
    /// hash uses.
    fn make_room(&mut self, fingerprint: u64) -> bool {
        /// Number of shapes that one call examines.
        const PROBES: usize = 8;
        if self.shared.len() < SHAPES_MAX {
            return true;
        }
        let mut near = self.shared.range(fingerprint..).chain(&self.shared).take(PROBES);
        let unused = near.find(|(_, shape)| Shape::strong_count(shape) == 1).map(|(key, _)| *key);
        unused.is_some_and(|key| self.shared.remove(&key).is_some())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shapes_are_limited_and_unused_ones_make_room() {
        let mut shapes = Shapes::default();
        let mut repeat = |number: usize| {
            assert!(shapes.intern(&number.to_le_bytes()).is_none());
            (0..2).find_map(|_| shapes.intern(&number.to_le_bytes()))
        };
        let used: Vec<_> = (0..2 * SHAPES_MAX).filter_map(&mut repeat).collect();
        assert_eq!(used.len(), SHAPES_MAX);
        drop(used);
        assert!(repeat(usize::MAX).is_some());
        assert!(shapes.shared.len().max(shapes.candidates.len()) <= SHAPES_MAX);
    }
}
