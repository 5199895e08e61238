//! Sums of [`Value::expansion`](crate::value::Value::expansion).

use slots::SLOTS;

/// The expansion of the values in each slot, so that a slot can be dropped without visiting them.
pub(super) struct Expansion {
    by_slot: Vec<usize>,
    total: usize,
}

impl Expansion {
    pub fn new() -> Self {
        Self { by_slot: vec![0; SLOTS], total: 0 }
    }

    pub fn clear(&mut self) {
        self.by_slot.fill(0);
        self.total = 0;
    }

    pub fn total(&self) -> usize {
        self.total
    }

    /// Records a change of one value.
    pub fn replace(&mut self, slot: u16, before: usize, after: usize) {
        if before != after {
            for sum in [&mut self.by_slot[usize::from(slot)], &mut self.total] {
                *sum = *sum + after - before;
            }
        }
    }

    pub fn clear_slot(&mut self, slot: u16) {
        self.total -= std::mem::take(&mut self.by_slot[usize::from(slot)]);
    }
}
