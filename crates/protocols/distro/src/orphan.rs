//! Orphans: records whose owner is gone.

use crate::{
    Change, Distro, Entry, Incarnation, Key, RECORDS_PER_WAKE, RecordState, Version, key::KeyHash,
};
use alloc::vec::Vec;
use base::{Duration, Instant, NodeId};

/// Time for which an orphan stays listed after the last sign of life of its owner or client.
/// Clients that lose their node reconnect to another within a few seconds. Clients that crashed
/// with their node stay listed for this long.
pub const ORPHAN_LISTED_TIME: Duration = Duration::from_secs(15);

/// Time after which a hidden orphan is dropped, also counted from the last sign of life.
pub const ORPHAN_KEEP_TIME: Duration = Duration::from_secs(600);

/// A scan over all records that updates their `RecordState` after an owner went down, came back or
/// restarted, or after the holds changed. Such events are rare, so there is no index by owner.
#[derive(Debug, PartialEq)]
pub(crate) struct Sweep<K> {
    /// `None` for the records of all owners.
    owner: Option<NodeId>,
    /// Last key that was scanned.
    after: Option<K>,
}

impl<K> Sweep<K> {
    pub(crate) fn new(owner: NodeId) -> Self {
        Self { owner: Some(owner), after: None }
    }

    pub(crate) fn of_all() -> Self {
        Self { owner: None, after: None }
    }
}

impl<K: Key, V: Clone> Distro<K, V> {
    /// Continues the oldest scan, by at most `RECORDS_PER_WAKE` records.
    pub(crate) fn sweep(&mut self, now: Instant) {
        let Some(mut sweep) = self.sweeps.pop_front() else { return };
        let piece: Vec<(K, Incarnation, RecordState)> = self
            .after(sweep.after.as_ref())
            .take(RECORDS_PER_WAKE)
            .map(|(key, entry)| (key.clone(), entry.version.incarnation, entry.state))
            .collect();
        let finished = piece.len() < RECORDS_PER_WAKE;
        for (key, incarnation, state) in piece {
            sweep.after = Some(key.clone());
            if sweep.owner.is_some_and(|owner| owner != incarnation.node) {
                continue;
            }
            match (self.orphaned_since(now, incarnation), state) {
                (Some(last_seen), RecordState::Living) => self.orphan(key, last_seen),
                (None, RecordState::Orphan) => self.reclaim(key),
                (Some(_), RecordState::Orphan) => self.age_orphan(now, key),
                (_, RecordState::Hidden) | (None, RecordState::Living) => {}
            }
        }
        if !finished {
            self.sweeps.push_front(sweep);
        }
    }

    /// Hides and drops expired orphans, at most `RECORDS_PER_WAKE`.
    pub(crate) fn age_orphans(&mut self, now: Instant) {
        for _ in 0..RECORDS_PER_WAKE {
            match self.orphans.first() {
                Some((at, _)) if *at <= now => {}
                Some(_) | None => return,
            }
            let (_, key) = self.orphans.pop_first().expect("checked above");
            self.age_orphan(now, key);
        }
    }

    /// Stores a record without a live owner.
    pub(crate) fn put_orphan(
        &mut self,
        now: Instant,
        key: K,
        version: Version,
        value: V,
        last_seen: Instant,
    ) {
        // A peer may hold a record whose end this node has seen and forgotten. The hold must not
        // bring it back.
        let may_be_held = self.holds.ends.contains_key(&version.incarnation.node)
            || self.entries.get(&key).is_some_and(Entry::listed);
        let mut entry = Entry { version, value, last_seen, state: RecordState::Orphan };
        let until = if may_be_held { self.listed_until(&key, &entry) } else { self.expiry(&entry) };
        let (state, change) = if until <= now {
            (RecordState::Hidden, Change::Hidden)
        } else {
            (RecordState::Orphan, Change::Orphaned)
        };
        entry.state = state;
        self.put(key.clone(), entry);
        self.watch_orphan(last_seen, key.clone());
        self.notify(key, change);
    }

    pub(crate) fn watch_orphan(&mut self, last_seen: Instant, key: K) {
        let Some(entry) = self.entries.get(&key) else { return };
        let usual = last_seen.after((self.orphan_listed_time)(&entry.value));
        // A deadline in the past would look like a pause of the node.
        self.orphans.insert((usual.max(self.stepped), key));
    }

    /// Notes that a state was replaced by the version `newer`. An orphan gets a new incarnation
    /// when its client has returned: the client's new node adopts it, or deletes it in favour of a
    /// sibling.
    pub(crate) fn count_return(&mut self, former: &Entry<V>, newer: Version) {
        let incarnation = former.version.incarnation;
        if former.state != RecordState::Living && newer.incarnation != incarnation {
            self.storms.entry(incarnation.node).or_default().count_return(self.stepped);
        }
    }

    /// Time at which an orphan is hidden, unless more clients of its owner return or the holds
    /// change.
    #[must_use]
    pub fn listed_until(&self, key: &K, orphan: &Entry<V>) -> Instant {
        let held = self.holds.end_for(orphan.version.incarnation.node, orphan.last_seen);
        let adoption = self.holds.end_of_adoption(key, orphan.last_seen);
        self.expiry(orphan).max(held.max(adoption).unwrap_or_default())
    }

    /// Like `listed_until`, without a hold.
    fn expiry(&self, orphan: &Entry<V>) -> Instant {
        let usual = orphan.last_seen.after((self.orphan_listed_time)(&orphan.value));
        let storm = self.storms.get(&orphan.version.incarnation.node);
        storm.map_or(usual, |storm| usual.max(storm.keeps_until(orphan.last_seen)))
    }

    /// Notes that a peer lists this version. If the record is hidden here and its owner is back, it
    /// is listed again.
    pub(crate) fn confirm(&mut self, key: &K, version: Version) {
        if self.entries.get(key).is_some_and(|entry| entry.version == version && !entry.listed())
            && self.orphaned_since(self.stepped, version.incarnation).is_none()
        {
            self.reclaim(key.clone());
        }
    }

    fn orphan(&mut self, key: K, last_seen: Instant) {
        let Some(entry) = self.entries.get_mut(&key) else { return };
        entry.state = RecordState::Orphan;
        // The client may have contacted this node after the owner's last sign of life.
        entry.last_seen = entry.last_seen.max(last_seen);
        let last_seen = entry.last_seen;
        self.watch_orphan(last_seen, key.clone());
        self.notify(key, Change::Orphaned);
    }

    fn reclaim(&mut self, key: K) {
        self.set_state(&key, RecordState::Living);
        self.notify(key, Change::Reclaimed);
    }

    /// Changes the state of a record and updates the digests, which cover listed records only.
    pub(crate) fn set_state(&mut self, key: &K, state: RecordState) {
        let Some(entry) = self.entries.get_mut(key) else { return };
        let (listed, version) = (entry.listed(), entry.version);
        entry.state = state;
        match (listed, entry.listed()) {
            (false, true) => self.digests.add(KeyHash::of(key), version),
            (true, false) => self.digests.remove(KeyHash::of(key), version),
            (true, true) | (false, false) => {}
        }
    }

    fn age_orphan(&mut self, now: Instant, key: K) {
        let Some(entry) = self.entries.get(&key) else { return };
        let hide = self.listed_until(&key, entry);
        let drop = entry.last_seen.after(ORPHAN_KEEP_TIME);
        match entry.state {
            RecordState::Living => {}
            RecordState::Orphan if hide <= now => {
                self.set_state(&key, RecordState::Hidden);
                // After a long hold, `drop` has passed. The caller must still find the record when
                // it reads the change.
                self.orphans.insert((drop.max(now.after(ORPHAN_LISTED_TIME)), key.clone()));
                self.notify(key, Change::Hidden);
            }
            RecordState::Orphan => {
                self.orphans.insert((hide, key));
            }
            RecordState::Hidden if drop <= now => {
                self.entries.remove(&key);
                self.notify(key, Change::Dropped);
            }
            RecordState::Hidden => {
                self.orphans.insert((drop, key));
            }
        }
    }
}
