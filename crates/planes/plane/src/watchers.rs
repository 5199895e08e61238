//! Subscriptions to names by pattern, for Nacos's fuzzy watches.

use crate::{Outbox, WorkBudget};
use base::ConnectionId;
use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    fmt::Debug,
};

/// Maximum number of patterns per connection, as in Nacos. Further ones are rejected.
pub const PATTERNS_PER_CONNECTION_MAX: usize = 20;
/// Maximum number of different patterns in one [`Watchers`], because each new or removed name is
/// compared with all of them. Further ones are rejected.
pub const PATTERNS_MAX: usize = 1_024;

/// Maximum number of announced names that wait. Above it, the oldest ones are delivered regardless
/// of the budget, because a change of the names cannot be refused, and its watchers must not miss
/// it.
const ANNOUNCEMENTS_MAX: usize = 65_536;

/// Selects names, such as those of configs or services.
pub trait NamePattern: Ord + Clone {
    /// Type of the names.
    type Name: Ord + Clone + Debug;

    /// Whether the pattern matches a name.
    fn selects(&self, name: &Self::Name) -> bool;
}

/// Patterns by connection, and connections by pattern. The maps mirror each other and contain no
/// empty sets.
#[derive(Debug)]
pub struct Watchers<P: NamePattern> {
    by_connection: BTreeMap<ConnectionId, BTreeSet<P>>,
    by_pattern: BTreeMap<P, BTreeSet<ConnectionId>>,
    /// Names whose watchers are not selected yet, oldest first. They enter the outbox one at a
    /// time, because a snapshot can announce all names at once, and each can have every connection
    /// as a watcher.
    announcements: VecDeque<P::Name>,
    outbox: Outbox<P::Name, ConnectionId>,
}

impl<P: NamePattern> Default for Watchers<P> {
    fn default() -> Self {
        Self {
            by_connection: BTreeMap::new(),
            by_pattern: BTreeMap::new(),
            announcements: VecDeque::new(),
            outbox: Outbox::default(),
        }
    }
}

impl<P: NamePattern> Watchers<P> {
    /// Adds a pattern to a connection.
    ///
    /// # Errors
    /// Returns the limit that was reached.
    pub fn watch(&mut self, connection: ConnectionId, pattern: P) -> Result<(), usize> {
        let own = self.by_connection.get(&connection);
        if own.is_some_and(|own| own.contains(&pattern)) {
            return Ok(());
        }
        if own.map_or(0, BTreeSet::len) >= PATTERNS_PER_CONNECTION_MAX {
            return Err(PATTERNS_PER_CONNECTION_MAX);
        }
        if !self.by_pattern.contains_key(&pattern) && self.by_pattern.len() >= PATTERNS_MAX {
            return Err(PATTERNS_MAX);
        }
        self.by_connection.entry(connection).or_default().insert(pattern.clone());
        self.by_pattern.entry(pattern).or_default().insert(connection);
        Ok(())
    }

    /// Removes a pattern from a connection.
    pub fn unwatch(&mut self, connection: ConnectionId, pattern: &P) {
        let Some(own) = self.by_connection.get_mut(&connection) else { return };
        if !own.remove(pattern) {
            return;
        }
        if own.is_empty() {
            self.by_connection.remove(&connection);
        }
        self.remove(connection, pattern);
    }

    /// Removes all patterns of a connection.
    pub fn close(&mut self, connection: ConnectionId) {
        for pattern in self.by_connection.remove(&connection).unwrap_or_default() {
            self.remove(connection, &pattern);
        }
    }

    /// Notes that a name was added or removed. [`Self::next_notification`] returns its watchers.
    pub fn announce(&mut self, name: &P::Name) {
        if !self.by_pattern.is_empty() {
            self.announcements.push_back(name.clone());
        }
    }

    /// Whether [`Self::next_notification`] has work.
    #[must_use]
    pub fn is_announcing(&self) -> bool {
        !self.announcements.is_empty() || !self.outbox.is_empty()
    }

    /// Takes the next announced name with one of its watchers, if the budget allows it.
    pub fn next_notification(
        &mut self,
        budget: &mut WorkBudget,
    ) -> Option<(P::Name, ConnectionId)> {
        while budget.has_room() || self.announcements.len() > ANNOUNCEMENTS_MAX {
            if let Some((name, to)) = self.outbox.pop() {
                budget.spend(1);
                let mut patterns = self.by_connection.get(&to).into_iter().flatten();
                if patterns.any(|pattern| pattern.selects(&name)) {
                    return Some((name, to));
                }
            } else {
                let name = self.announcements.pop_front()?;
                budget.spend(self.by_pattern.len());
                let matching = self.by_pattern.iter().filter(|(pattern, _)| pattern.selects(&name));
                self.outbox.push(&name, matching.flat_map(|(_, all)| all).copied().collect());
            }
        }
        None
    }

    fn remove(&mut self, connection: ConnectionId, pattern: &P) {
        let connections = self.by_pattern.get_mut(pattern).expect("both maps have the same pairs");
        connections.remove(&connection);
        if connections.is_empty() {
            self.by_pattern.remove(pattern);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::{HybridTime, NodeId};

    impl NamePattern for usize {
        type Name = Self;

        fn selects(&self, name: &Self) -> bool {
            self == name
        }
    }

    fn connection(counter: u64) -> ConnectionId {
        ConnectionId { node: NodeId(1), boot: HybridTime(0), counter }
    }

    fn notified(watchers: &mut Watchers<usize>, budget: &mut WorkBudget) -> Vec<u64> {
        std::iter::from_fn(|| watchers.next_notification(budget))
            .map(|(_, to)| to.counter)
            .collect()
    }

    #[test]
    fn full_queue_of_announcements_loses_none() {
        let mut watchers = Watchers::default();
        (0..40).for_each(|counter| watchers.watch(connection(counter), 1).unwrap());
        let budget = &mut WorkBudget::new(2);
        watchers.announce(&1);
        assert_eq!(notified(&mut watchers, budget), [0]);
        (0..=ANNOUNCEMENTS_MAX).for_each(|_| watchers.announce(&2));
        assert_eq!(notified(&mut watchers, budget), Vec::from_iter(1..40));
        assert_eq!(watchers.announcements.len(), ANNOUNCEMENTS_MAX);
    }

    #[test]
    fn watch_above_limit_changes_nothing() {
        let mut watchers = Watchers::default();
        for pattern in 0..PATTERNS_MAX {
            let counter = (pattern / PATTERNS_PER_CONNECTION_MAX) as u64;
            assert_eq!(watchers.watch(connection(counter), pattern), Ok(()));
        }
        assert_eq!(watchers.watch(connection(0), 2_000), Err(PATTERNS_PER_CONNECTION_MAX));
        assert_eq!(watchers.watch(connection(99), 2_000), Err(PATTERNS_MAX));
        assert_eq!(watchers.watch(connection(0), 0), Ok(()), "already watched by this connection");
        assert_eq!(
            watchers.watch(connection(99), 0),
            Ok(()),
            "already watched by another connection"
        );
        watchers.announce(&0);
        assert_eq!(notified(&mut watchers, &mut WorkBudget::new(usize::MAX)), [0, 99]);
        watchers.unwatch(connection(0), &1);
        assert_eq!(watchers.watch(connection(0), 2_000), Ok(()), "room after `unwatch`");
        for counter in 0..100 {
            watchers.close(connection(counter));
        }
        assert!(watchers.by_connection.is_empty() && watchers.by_pattern.is_empty());
    }
}
