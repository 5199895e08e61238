//! Sums of [`Value::expansion`](crate::value::Value::expansion).

use slots::SLOTS;

/// The expansion of the values in each slot, so that a slot can be dropped without visiting them.
#[derive(Default)]
pub(super) struct Expansion {
    /// Empty until the first value with an expansion is stored.
    by_slot: Vec<usize>,
    total: usize,
}

impl Expansion {
    pub fn total(&self) -> usize {
        self.total
    }

    /// Records a change of one value.
    pub fn replace(&mut self, slot: u16, before: usize, after: usize) {
        if before != after {
            self.by_slot.resize(SLOTS, 0);
            for sum in [&mut self.by_slot[usize::from(slot)], &mut self.total] {
                *sum = *sum + after - before;
            }
        }
    }

    pub fn clear_slot(&mut self, slot: u16) {
        self.total -= self.by_slot.get_mut(usize::from(slot)).map_or(0, std::mem::take);
    }
}
