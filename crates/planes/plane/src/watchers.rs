//! Subscriptions to names by pattern, for Nacos's fuzzy watches.

use base::ConnectionId;
use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    fmt::Debug,
    ops::Bound,
};

/// Maximum number of patterns per connection, as in Nacos. Further ones are rejected.
pub const PATTERNS_PER_CONNECTION_MAX: usize = 20;
/// Maximum number of different patterns in one [`Watchers`], because each new or removed name is compared with all of
/// them. Further ones are rejected.
pub const PATTERNS_MAX: usize = 1_024;

/// Maximum number of watches that one step visits.
pub const WATCHES_PER_STEP: usize = 16;
/// Maximum number of unfinished announcements. Above it, the oldest one is finished in one step, because a change of the
/// names cannot be refused, and its watchers must not miss it.
const ANNOUNCEMENTS_MAX: usize = 65_536;

/// Selects names, such as those of configs or services.
pub trait NamePattern: Ord + Clone {
    /// Type of the names.
    type Name: Clone + Debug;

    /// Whether the pattern matches a name.
    fn selects(&self, name: &Self::Name) -> bool;
}

/// Connections to notify, each with the name that was added or removed.
pub type Notices<N> = Vec<(ConnectionId, N)>;

/// A name that was added or removed, with watches that were not visited yet.
#[derive(Debug)]
struct Announcement<P: NamePattern> {
    name: P::Name,
    /// The last visited watch.
    after: Option<(P, ConnectionId)>,
}

/// Patterns by connection, and connections by pattern. The maps mirror each other and contain no
/// empty sets.
#[derive(Debug)]
pub struct Watchers<P: NamePattern> {
    by_connection: BTreeMap<ConnectionId, BTreeSet<P>>,
    by_pattern: BTreeMap<P, BTreeSet<ConnectionId>>,
    /// Oldest first.
    announcements: VecDeque<Announcement<P>>,
}

impl<P: NamePattern> Default for Watchers<P> {
    fn default() -> Self {
        let (by_connection, by_pattern, announcements) = Default::default();
        Self { by_connection, by_pattern, announcements }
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

    /// Begins to notify the watchers of a name that was added or removed. A connection with several matching patterns can be
    /// notified more than once.
    #[must_use]
    pub fn announce(&mut self, name: &P::Name) -> Notices<P::Name> {
        self.announcements.push_back(Announcement { name: name.clone(), after: None });
        let mut notices =
            if self.announcements.len() == 1 { self.continue_announcing() } else { Vec::new() };
        while self.announcements.len() > ANNOUNCEMENTS_MAX {
            notices.extend(self.continue_announcing());
        }
        notices
    }

    /// Whether [`Self::continue_announcing`] has work.
    #[must_use]
    pub fn is_announcing(&self) -> bool {
        !self.announcements.is_empty()
    }

    /// Visits the next [`WATCHES_PER_STEP`] watches for the oldest announcement.
    #[must_use]
    pub fn continue_announcing(&mut self) -> Notices<P::Name> {
        let Some(Announcement { name, after }) = self.announcements.pop_front() else {
            return Vec::new();
        };
        let next: Vec<_> = self.after(after, &name).take(WATCHES_PER_STEP).collect();
        let matching = next.iter().filter(|(_, _, matches)| *matches);
        let connections: BTreeSet<_> = matching.map(|(_, to, _)| *to).collect();
        let notices = connections.into_iter().map(|to| (to, name.clone())).collect();
        if let Some(&(pattern, to, _)) = next.get(WATCHES_PER_STEP - 1) {
            let after = Some((pattern.clone(), to));
            self.announcements.push_front(Announcement { name, after });
        }
        notices
    }

    /// The watches after this one, in order, and whether each matches the name. A pattern that does not match appears
    /// with one connection only, so the work for each item is constant.
    fn after(
        &self,
        after: Option<(P, ConnectionId)>,
        name: &P::Name,
    ) -> impl Iterator<Item = (&P, ConnectionId, bool)> {
        let first = after.as_ref().map_or(Bound::Unbounded, |(it, _)| Bound::Included(it));
        self.by_pattern.range((first, Bound::Unbounded)).flat_map(move |(pattern, connections)| {
            let visited = after.as_ref().filter(|(it, _)| it == pattern);
            let first = visited.map_or(Bound::Unbounded, |(_, it)| Bound::Excluded(it));
            let matches = pattern.selects(name);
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

    impl NamePattern for usize {
        type Name = Self;

        fn selects(&self, name: &Self) -> bool {
            self == name
        }
    }

    fn connection(counter: u64) -> ConnectionId {
        ConnectionId { node: NodeId(1), boot: HybridTime(0), counter }
    }

    #[test]
    fn full_queue_of_announcements_loses_none() {
        let mut watchers = Watchers::default();
        (0..40).for_each(|counter| watchers.watch(connection(counter), 1).unwrap());
        let mut notices = watchers.announce(&1);
        assert_eq!(notices.len(), WATCHES_PER_STEP);
        notices.extend((0..ANNOUNCEMENTS_MAX).flat_map(|_| watchers.announce(&2)));
        assert_eq!(watchers.announcements.len(), ANNOUNCEMENTS_MAX);
        assert_eq!(notices, Vec::from_iter((0..40).map(|counter| (connection(counter), 1))));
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
        assert_eq!(watchers.announce(&0), [(connection(0), 0), (connection(99), 0)]);
        watchers.unwatch(connection(0), &1);
        assert_eq!(watchers.watch(connection(0), 2_000), Ok(()), "room after `unwatch`");
        for counter in 0..100 {
            watchers.close(connection(counter));
        }
        assert!(watchers.by_connection.is_empty() && watchers.by_pattern.is_empty());
    }
}
