//! Memory that many threads share, and that is reserved before it is used.

use alloc::sync::Arc;
use core::sync::atomic::{AtomicUsize, Ordering};

/// A number of bytes from which [`Reservation`]s are taken. Clones are the same budget.
#[derive(Clone, Debug)]
pub struct Budget {
    max: usize,
    used: Arc<AtomicUsize>,
}

/// Bytes of a [`Budget`], which return to it when the value is dropped.
#[derive(Debug)]
pub struct Reservation {
    budget: Budget,
    bytes: usize,
}

impl Default for Budget {
    /// A budget without a limit, which only counts.
    fn default() -> Self {
        Self::new(usize::MAX)
    }
}

impl Budget {
    /// Creates a budget of `max` bytes.
    #[must_use]
    pub fn new(max: usize) -> Self {
        Self { max, used: Arc::default() }
    }

    /// Size of the budget.
    #[must_use]
    pub fn max(&self) -> usize {
        self.max
    }

    /// Size of all reservations.
    #[must_use]
    pub fn used(&self) -> usize {
        self.used.load(Ordering::Relaxed)
    }

    /// Whether nothing is left.
    #[must_use]
    pub fn is_full(&self) -> bool {
        self.used() >= self.max
    }

    /// Bytes that must be released, so that a quarter of the budget is free for new reservations.
    #[must_use]
    pub fn shortage(&self) -> usize {
        self.used().saturating_sub(self.max - self.max / 4)
    }

    /// Reserves bytes if they fit; see [`Reservation::try_resize`].
    #[must_use]
    pub fn reserve(&self, bytes: usize) -> Option<Reservation> {
        let mut reservation = self.count(0);
        reservation.try_resize(bytes, 0).then_some(reservation)
    }

    /// Counts bytes that are in use already, even if they do not fit.
    #[must_use]
    pub fn count(&self, bytes: usize) -> Reservation {
        let mut reservation = Reservation { budget: self.clone(), bytes: 0 };
        reservation.resize(bytes);
        reservation
    }
}

impl Reservation {
    /// Size of the reservation.
    #[must_use]
    pub fn bytes(&self) -> usize {
        self.bytes
    }

    /// Changes the size, even if it does not fit.
    pub fn resize(&mut self, bytes: usize) {
        if bytes > self.bytes {
            self.budget.used.fetch_add(bytes - self.bytes, Ordering::Relaxed);
        } else if bytes < self.bytes {
            self.budget.used.fetch_sub(self.bytes - bytes, Ordering::Relaxed);
        }
        self.bytes = bytes;
    }

    /// Changes the size, unless the budget would then be exceeded by more than `overdraft`. Any
    /// size fits while the other reservations take at most a quarter of the budget. So an item that
    /// is larger than the budget is possible, one at a time.
    #[must_use]
    pub fn try_resize(&mut self, bytes: usize, overdraft: usize) -> bool {
        let (own, Budget { max, used }) = (self.bytes, &self.budget);
        let resize = |used: usize| {
            let others = used - own;
            let after = others.checked_add(bytes)?;
            (bytes <= own || others <= max / 4 || after <= max.saturating_add(overdraft))
                .then_some(after)
        };
        let fits = used.fetch_update(Ordering::Relaxed, Ordering::Relaxed, resize).is_ok();
        if fits {
            self.bytes = bytes;
        }
        fits
    }
}

impl Drop for Reservation {
    fn drop(&mut self) {
        self.resize(0);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reservation_fits_until_the_budget_is_used() {
        let budget = Budget::new(100);
        let mut first = budget.reserve(60).expect("it fits");
        assert!(budget.reserve(41).is_none());
        let second = budget.reserve(40).expect("it fits");
        assert_eq!((budget.is_full(), budget.shortage()), (true, 25));
        assert!(!first.try_resize(71, 10) && first.try_resize(70, 10));
        drop((first, second));
        assert_eq!(budget.used(), 0);
    }

    #[test]
    fn only_one_reservation_exceeds_the_budget() {
        let budget = Budget::new(100);
        let _small = budget.count(25);
        let _large = budget.reserve(500).expect("the budget is nearly unused");
        assert!(budget.reserve(1).is_none());
    }
}
