//! Subscriptions to names by pattern, for Nacos's fuzzy watches.

use base::ConnectionId;
use std::{
    collections::{BTreeMap, BTreeSet},
    ops::Bound,
};

/// Maximum number of patterns per connection, as in Nacos. Further ones are rejected.
pub const PATTERNS_PER_CONNECTION_MAX: usize = 20;
/// Maximum number of different patterns in one [`Watchers`], because each new or removed name is compared with all of
/// them. Further ones are rejected.
pub const PATTERNS_MAX: usize = 1_024;

/// Patterns by connection, and connections by pattern. The maps mirror each other and contain no
/// empty sets.
#[derive(Debug)]
pub struct Watchers<P> {
    by_connection: BTreeMap<ConnectionId, BTreeSet<P>>,
    by_pattern: BTreeMap<P, BTreeSet<ConnectionId>>,
}

impl<P> Default for Watchers<P> {
    fn default() -> Self {
        Self { by_connection: BTreeMap::new(), by_pattern: BTreeMap::new() }
    }
}

impl<P: Ord + Clone> Watchers<P> {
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

    /// Connections with a pattern for which `matches` returns `true`.
    pub fn matching(&self, matches: impl Fn(&P) -> bool) -> BTreeSet<ConnectionId> {
        let matching = self.by_pattern.iter().filter(|(pattern, _)| matches(pattern));
        matching.flat_map(|(_, connections)| connections).copied().collect()
    }

    /// The watches after this one, in order, each with the result of `matches`. A pattern that does not match appears
    /// with one connection only, so the work for each item is constant.
    pub fn after(
        &self,
        after: Option<(P, ConnectionId)>,
        matches: impl Fn(&P) -> bool,
    ) -> impl Iterator<Item = (&P, ConnectionId, bool)> {
        let first = after.as_ref().map_or(Bound::Unbounded, |(it, _)| Bound::Included(it));
        self.by_pattern.range((first, Bound::Unbounded)).flat_map(move |(pattern, connections)| {
            let visited = after.as_ref().filter(|(it, _)| it == pattern);
            let first = visited.map_or(Bound::Unbounded, |(_, it)| Bound::Excluded(it));
            let matches = matches(pattern);
            let count = if matches { usize::MAX } else { 1 };
            let rest = connections.range((first, Bound::Unbounded)).take(count);
            rest.map(move |connection| (pattern, *connection, matches))
        })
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

    #[test]
    fn watch_above_limit_changes_nothing() {
        let mut watchers = Watchers::default();
        let connection = |counter| ConnectionId { node: NodeId(1), boot: HybridTime(0), counter };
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
        assert!(watchers.matching(|pattern| *pattern == 0).into_iter().eq([0, 99].map(connection)));
        watchers.unwatch(connection(0), &1);
        assert_eq!(watchers.watch(connection(0), 2_000), Ok(()), "room after `unwatch`");
        for counter in 0..100 {
            watchers.close(connection(counter));
        }
        assert!(watchers.by_connection.is_empty() && watchers.by_pattern.is_empty());
    }
}
