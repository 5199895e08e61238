//! Progress of a drain: which subscribers have confirmed a list without the instance.
//!
//! Each node gives its service lists its own versions. So this module remembers for each node the
//! version of the first list without the instance, and compares the confirmations of that node's
//! subscribers with it.

use api_types::{DrainResult, DrainState, DrainingSubscriber, Subscriber, Subscribers, WATCH};
use std::collections::{BTreeMap, BTreeSet};

/// Subscribers of all nodes during a drain.
#[derive(Debug, Default)]
pub(crate) struct Progress {
    /// Whether a watch over HTTP counts as confirmed as soon as the list was sent to it. Such a
    /// watch cannot confirm a list itself.
    accepts_sent: bool,
    /// Version of the first list without the instance, by node.
    lists: BTreeMap<String, u64>,
    /// All subscribers since the start of the drain, by connection.
    subscribers: BTreeMap<String, DrainingSubscriber>,
    /// Number of subscribers whose state is unknown, because their node has too many to list all.
    unlisted: usize,
    /// Nodes that did not answer, still list the instance, or have just restarted.
    behind: Vec<String>,
    /// Whether a node lists the instance again, because an operator has enabled it.
    pub(crate) is_listed_again: bool,
}

impl Progress {
    pub(crate) fn new(accepts_sent: bool) -> Self {
        Self { accepts_sent, ..Self::default() }
    }

    /// Updates the progress with the latest subscriber lists from all nodes. Returns the
    /// subscribers whose state has changed.
    pub(crate) fn update(&mut self, newest: Subscribers) -> Vec<DrainingSubscriber> {
        self.unlisted = newest.count.saturating_sub(newest.items.len());
        self.behind = newest.silent;
        for list in &newest.lists {
            if list.restarted {
                // A restarted node does not have all of its subscribers back yet, and its list
                // versions start anew.
                self.lists.remove(&list.node);
                self.behind.push(list.node.clone());
            } else if list.contains == Some(false) {
                // A node that does not know the service has no list, and no subscribers.
                if list.version > 0 {
                    self.lists.entry(list.node.clone()).or_insert(list.version);
                }
            } else {
                // The node has not applied the change yet, or an operator has enabled the instance
                // again.
                self.is_listed_again |= self.lists.remove(&list.node).is_some();
                self.behind.push(list.node.clone());
            }
        }
        let connected: BTreeSet<&str> = newest.items.iter().map(|one| &*one.connection).collect();
        let answered: BTreeSet<&str> = newest.lists.iter().map(|list| &*list.node).collect();
        let mut changed = Vec::new();
        for known in self.subscribers.values_mut() {
            let is_gone =
                answered.contains(&*known.node) && !connected.contains(&*known.connection);
            if is_gone && matches!(known.state, DrainState::Pending | DrainState::Polls) {
                known.state = DrainState::Gone;
                changed.push(known.clone());
            }
        }
        for subscriber in newest.items {
            let known = self.subscribers.get(&subscriber.connection).map(|known| known.state);
            if known.is_none() {
                changed.extend(self.forget_former_connection(&subscriber));
            }
            let state = self.state_of(&subscriber);
            if known != Some(state) {
                let subscriber = draining(subscriber, state);
                self.subscribers.insert(subscriber.connection.clone(), subscriber.clone());
                changed.push(subscriber);
            }
        }
        changed
    }

    /// Records that the subscribers could not be read. Reports the local `node` as behind, so the
    /// instance does not count as drained.
    pub(crate) fn update_failed(&mut self, node: String) {
        self.behind = vec![node];
    }

    fn state_of(&self, subscriber: &Subscriber) -> DrainState {
        let without = self.lists.get(&subscriber.node);
        let has_list = without.is_some_and(|version| subscriber.version >= *version);
        if has_list && (subscriber.by != WATCH || self.accepts_sent) {
            DrainState::Confirmed
        } else if subscriber.by == "udp" {
            DrainState::Polls
        } else {
            DrainState::Pending
        }
    }

    /// Detects a reconnect. Looks for a subscriber that disconnected without confirming, and has
    /// the same application, SDK and IP as `new`. Removes that subscriber, and returns it as
    /// `Reconnected`.
    fn forget_former_connection(&mut self, new: &Subscriber) -> Option<DrainingSubscriber> {
        let former = self.subscribers.values().find(|known| {
            known.state == DrainState::Gone
                && (&known.application, &known.sdk) == (&new.application, &new.sdk)
                && base::host_of(&known.address) == base::host_of(&new.address)
        });
        let former = former?.connection.clone();
        let former = self.subscribers.remove(&former)?;
        Some(DrainingSubscriber { state: DrainState::Reconnected, ..former })
    }

    /// Current result. The instance is drained if no subscriber can still have a list that contains
    /// it.
    pub(crate) fn result(&self) -> DrainResult {
        let count = |wanted: &[DrainState]| {
            self.subscribers.values().filter(|known| wanted.contains(&known.state)).count()
        };
        let pending = count(&[DrainState::Pending, DrainState::Polls]) + self.unlisted;
        let gone = count(&[DrainState::Gone]);
        DrainResult {
            drained: pending == 0 && gone == 0 && self.behind.is_empty(),
            confirmed: count(&[DrainState::Confirmed]),
            gone,
            pending,
            unlisted: self.unlisted,
            behind: self.behind.clone(),
        }
    }
}

fn draining(subscriber: Subscriber, state: DrainState) -> DrainingSubscriber {
    let Subscriber { application, address, sdk, node, connection, .. } = subscriber;
    DrainingSubscriber { application, address, sdk, node, connection, state }
}

#[cfg(test)]
mod tests {
    use super::*;
    use api_types::NodeList;

    fn subscriber(node: &str, connection: &str, version: u64) -> Subscriber {
        Subscriber {
            application: "shop".into(),
            address: format!("10.0.0.7:{}", connection.len()).into(),
            sdk: "Go:2".into(),
            node: node.to_owned(),
            connection: connection.to_owned(),
            by: "connection".to_owned(),
            version,
            current: false,
        }
    }

    fn list(node: &str, version: u64, contains: bool) -> NodeList {
        let (node, contains) = (node.to_owned(), Some(contains));
        NodeList { node, version, contains, restarted: false }
    }

    fn found(lists: Vec<NodeList>, items: Vec<Subscriber>) -> Subscribers {
        Subscribers { count: items.len(), items, lists, silent: Vec::new() }
    }

    /// Runs an update. Returns the changed states, and whether the instance is drained.
    fn update(progress: &mut Progress, newest: Subscribers) -> (Vec<(String, DrainState)>, bool) {
        let changed = progress.update(newest).into_iter();
        let changed = changed.map(|subscriber| (subscriber.connection, subscriber.state)).collect();
        (changed, progress.result().drained)
    }

    #[test]
    fn each_node_has_its_own_versions() {
        use DrainState::{Confirmed, Pending};
        let mut progress = Progress::default();
        let state = |a, b, at_n2| {
            let lists = vec![list("n1", 50, false), list("n2", 7, at_n2)];
            found(lists, vec![subscriber("n1", "a", a), subscriber("n2", "b", b)])
        };
        let both = vec![("a".to_owned(), Pending), ("b".to_owned(), Pending)];
        assert_eq!(update(&mut progress, state(49, 9, true)), (both, false), "n2 still lists it");
        let only_b = vec![("b".to_owned(), Confirmed)];
        assert_eq!(update(&mut progress, state(49, 9, false)), (only_b, false));
        // The list of n1 is now at version 60. Confirming version 50 is enough, because that
        // version already lacks the instance.
        let mut newer = state(50, 9, false);
        newer.lists[0].version = 60;
        assert_eq!(update(&mut progress, newer), (vec![("a".to_owned(), Confirmed)], true));
        let both = vec![("b".to_owned(), Pending)];
        assert_eq!(update(&mut progress, state(50, 9, true)), (both, false), "enabled again");
    }

    #[test]
    fn subscriber_that_left_unconfirmed_must_come_back() {
        use DrainState::{Confirmed, Gone, Pending, Reconnected};
        let mut progress = Progress::default();
        let lists = || vec![list("n1", 5, false), list("n2", 5, false)];
        let old = subscriber("n1", "a", 4);
        let confirmed = subscriber("n1", "b", 5);
        let both = vec![("a".to_owned(), Pending), ("b".to_owned(), Confirmed)];
        assert_eq!(update(&mut progress, found(lists(), vec![old, confirmed])), (both, false));
        let gone = vec![("a".to_owned(), Gone)];
        assert_eq!(update(&mut progress, found(lists(), Vec::new())), (gone, false));
        let back = vec![("a".to_owned(), Reconnected), ("c".to_owned(), Confirmed)];
        assert_eq!(
            update(&mut progress, found(lists(), vec![subscriber("n2", "c", 6)])),
            (back, true)
        );
    }

    #[test]
    fn callers_of_restarted_node_must_confirm() {
        use DrainState::{Confirmed, Pending};
        let mut progress = Progress::default();
        let mut restarted = list("n1", 0, false);
        restarted.restarted = true;
        assert_eq!(update(&mut progress, found(vec![restarted], Vec::new())), (Vec::new(), false));
        // The node does not know the service yet (version 0), so it has no callers to wait for. In
        // the loop, a caller reconnects. It stays pending until it has version 7, the node's first
        // list without the instance.
        let unknown = found(vec![list("n1", 0, false)], Vec::new());
        assert_eq!(update(&mut progress, unknown), (Vec::new(), true));
        for (version, state) in [(0, Pending), (6, Pending), (7, Confirmed)] {
            let newest = found(vec![list("n1", 7, false)], vec![subscriber("n1", "a", version)]);
            update(&mut progress, newest);
            assert_eq!(progress.subscribers["a"].state, state, "version {version}");
        }
    }

    #[test]
    fn watch_over_http_never_confirms() {
        for accepts_sent in [false, true] {
            let mut progress = Progress::new(accepts_sent);
            let mut watch = subscriber("n1", "a", 5);
            watch.by = WATCH.to_owned();
            let (_, drained) =
                update(&mut progress, found(vec![list("n1", 5, false)], vec![watch]));
            assert_eq!(drained, accepts_sent);
        }
    }

    #[test]
    fn silent_node_and_unlisted_subscribers_prevent_proof() {
        let mut progress = Progress::default();
        let mut newest = found(vec![list("n1", 5, false)], Vec::new());
        newest.silent = vec!["n2".to_owned()];
        assert_eq!(update(&mut progress, newest.clone()), (Vec::new(), false));
        newest.silent.clear();
        newest.count = 1;
        assert_eq!(update(&mut progress, newest.clone()), (Vec::new(), false));
        newest.count = 0;
        assert_eq!(update(&mut progress, newest), (Vec::new(), true));
    }
}
