//! Limits the work that a plane does between two wake-ups, so that requests and consensus never
//! wait long for the node.

/// Default size of a [`WorkBudget`]. The most expensive item, a changed instance, takes about
/// 30 000 instructions.
pub const WORK_PER_WAKE: usize = 256;

/// Number of items, such as instances or notifications, that a plane may still process before its
/// next wake-up.
///
/// Only work that can wait uses the budget. A plane with such work left reports a deadline that is
/// already due.
#[derive(Debug)]
pub struct WorkBudget {
    per_wake: usize,
    left: usize,
}

impl WorkBudget {
    /// Creates a full budget.
    ///
    /// # Panics
    /// If `per_wake` is 0.
    #[must_use]
    pub fn new(per_wake: usize) -> Self {
        assert!(per_wake > 0, "work never ends without a budget");
        Self { per_wake, left: per_wake }
    }

    /// Begins a wake-up.
    pub fn refill(&mut self) {
        self.left = self.per_wake;
    }

    /// Number of items that may still be processed.
    #[must_use]
    pub fn left(&self) -> usize {
        self.left
    }

    /// Whether another item may be processed.
    #[must_use]
    pub fn has_room(&self) -> bool {
        self.left > 0
    }

    /// Counts processed items. They may exceed the budget if the work could not be split.
    pub fn spend(&mut self, items: usize) {
        self.left = self.left.saturating_sub(items);
    }
}
