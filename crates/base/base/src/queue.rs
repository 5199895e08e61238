//! A queue with a length limit.

use alloc::collections::VecDeque;

/// A first-in, first-out queue with a length limit.
#[derive(Clone, Debug)]
pub struct BoundedQueue<T> {
    items: VecDeque<T>,
    len_max: usize,
}

impl<T> BoundedQueue<T> {
    /// Creates an empty queue for up to `len_max` items.
    #[must_use]
    pub fn new(len_max: usize) -> Self {
        Self { items: VecDeque::new(), len_max }
    }

    /// Appends an item.
    ///
    /// # Errors
    /// Returns the item if the queue is full.
    pub fn push(&mut self, item: T) -> Result<(), T> {
        if self.items.len() >= self.len_max {
            return Err(item);
        }
        self.items.push_back(item);
        Ok(())
    }

    /// Removes and returns the oldest item.
    pub fn pop(&mut self) -> Option<T> {
        self.items.pop_front()
    }

    /// Number of queued items.
    #[must_use]
    pub fn len(&self) -> usize {
        self.items.len()
    }

    /// Whether the queue is empty.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.items.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn full_queue_returns_the_item() {
        let mut queue = BoundedQueue::new(1);
        assert_eq!(queue.push('a'), Ok(()));
        assert_eq!(queue.push('b'), Err('b'));
        assert_eq!(queue.pop(), Some('a'));
        assert!(queue.is_empty());
    }
}
