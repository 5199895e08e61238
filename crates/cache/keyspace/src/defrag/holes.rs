//! An estimate of the memory that freed blocks leave unused.

use crate::object::CLASS_BYTES_MAX;

const CLASSES: usize = class(CLASS_BYTES_MAX) + 1;

/// Number of the size class of a block. Rounds down, because the size of a value can include a
/// small second allocation.
const fn class(bytes: usize) -> usize {
    match (bytes / 4).checked_ilog2() {
        Some(shift) => 4 * shift as usize + (bytes >> shift),
        None => bytes,
    }
}

/// A set of size classes.
#[derive(Clone, Copy, Debug)]
pub(super) struct Classes(u128);

impl Classes {
    pub fn contains(self, bytes: usize) -> bool {
        bytes <= CLASS_BYTES_MAX && self.0 & (1 << class(bytes)) != 0
    }
}

/// Bytes that were freed and not allocated again in the same size class.
pub(super) struct Holes {
    by_class: Box<[usize; CLASSES]>,
    total: usize,
}

impl Default for Holes {
    fn default() -> Self {
        Self { by_class: Box::new([0; CLASSES]), total: 0 }
    }
}

impl Holes {
    pub fn total(&self) -> usize {
        self.total
    }

    pub fn free(&mut self, bytes: usize) {
        if bytes <= CLASS_BYTES_MAX {
            self.by_class[class(bytes)] += bytes;
            self.total += bytes;
        }
    }

    pub fn allocate(&mut self, bytes: usize) {
        if bytes <= CLASS_BYTES_MAX {
            let holes = &mut self.by_class[class(bytes)];
            let filled = bytes.min(*holes);
            *holes -= filled;
            self.total -= filled;
        }
    }

    /// Returns the classes with more holes than the average, and forgets their holes.
    pub fn take_classes(&mut self) -> Classes {
        let (least, mut classes) = (self.total / CLASSES, 0);
        for (class, holes) in self.by_class.iter_mut().enumerate().filter(|it| *it.1 > least) {
            self.total -= std::mem::take(holes);
            classes |= 1 << class;
        }
        Classes(classes)
    }
}
