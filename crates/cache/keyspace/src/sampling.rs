//! Random samples from collections with access by index.

use base::Rng;
use std::collections::BTreeSet;

/// Draws up to `count` different numbers below `len`.
pub(crate) fn sample_indexes(len: usize, count: usize, rng: &mut Rng) -> BTreeSet<usize> {
    let mut drawn = BTreeSet::new();
    // Floyd's algorithm: each step adds exactly one new number.
    for last in len - count.min(len)..len {
        let number = rng.below(last as u64 + 1) as usize;
        if !drawn.insert(number) {
            drawn.insert(last);
        }
    }
    drawn
}

/// Keeps up to `count` random elements, in random order.
pub(crate) fn draw<T>(mut elements: Vec<T>, count: usize, rng: &mut Rng) -> Vec<T> {
    for drawn in 0..count.min(elements.len()) {
        let other = drawn + rng.below((elements.len() - drawn) as u64) as usize;
        elements.swap(drawn, other);
    }
    elements.truncate(count);
    elements
}
