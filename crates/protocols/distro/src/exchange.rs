//! Anti-entropy: finds the differences between two nodes. It compares the digest of each owner,
//! then its buckets, then the versions in the buckets that differ, and finally sends the records.
//!
//! The node that receives a different digest starts the exchange and stores its progress. The other
//! side is stateless, so a lost reply costs one repetition and leaves nothing behind.
//!
//! As long as the owner of some records is reachable, a node compares these records only with the
//! owner. The owner sends its digest after its deltas on the same link, so a mismatch means that a
//! message was lost. A mismatch with a third node would usually only mean that a delta is in
//! flight. An owner is unreachable if there is no link to it, or if it was silent for
//! `PEER_SILENT_TIME`. Then the records are compared with all other nodes.

use crate::{
    BucketSet, Distro, Key, Message, OWNERS_PER_DIGEST, RECORDS_PER_WAKE, Summary,
    VERSIONS_PER_MESSAGE, Version, key::KeyHash,
};
use alloc::{
    collections::{BTreeMap, BTreeSet},
    vec::Vec,
};
use base::{Duration, Instant, NodeId};
use core::ops::Bound;

/// An exchange without progress for this long has lost a message. The next digest restarts it.
pub const EXCHANGE_TIMEOUT: Duration = Duration::from_secs(5);

/// One exchange with one peer about the records of one owner.
#[derive(Debug)]
pub(crate) struct Exchange<K> {
    progress_at: Instant,
    /// Whether to compare all records, including those that are normally left to the peer (see
    /// `is_left_to_peer`). Set after `Input::Repair`, or if this node has no records of the owner.
    repairs: bool,
    /// Whether this node requested records from the peer.
    pulls: bool,
    /// Whether this node has newer records for the peer.
    pushes: bool,
    /// Versions received from the peer that are not fully compared yet.
    piece: Option<Piece<K>>,
}

/// Progress, on the current link, of fetching from a peer the records that this node owned before
/// its restart.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Recovery {
    /// Nothing compared yet.
    Pending,
    /// The records were compared once. Differing records were requested or sent, and may still be
    /// in flight.
    Compared,
    /// The peer has no such record that this node lacks.
    Complete,
}

/// The versions that a peer listed for a range of keys.
#[derive(Debug)]
pub(crate) struct Piece<K> {
    buckets: BucketSet,
    /// Last local key that was compared. Initially the start of the range.
    after: Option<K>,
    until: Option<K>,
    versions: BTreeMap<K, Version>,
}

impl<K: Ord> Piece<K> {
    pub(crate) fn new(
        buckets: BucketSet,
        after: Option<K>,
        until: Option<K>,
        versions: Vec<(K, Version)>,
    ) -> Self {
        Self { buckets, after, until, versions: versions.into_iter().collect() }
    }
}

impl<K> Exchange<K> {
    pub(crate) fn is_comparing(&self) -> bool {
        self.piece.is_some()
    }
}

impl<K: Key, V: Clone> Distro<K, V> {
    pub(crate) fn compare_digests(&mut self, now: Instant, from: NodeId, theirs: &[Summary]) {
        let Some(peer) = self.peers.get_mut(&from) else { return };
        peer.note_digest(now);
        let theirs: BTreeMap<NodeId, Summary> =
            theirs.iter().map(|summary| (summary.owner, *summary)).collect();
        let ours = self.digests.summaries();
        let owners: BTreeSet<NodeId> =
            theirs.keys().copied().chain(ours.iter().map(|summary| summary.owner)).collect();
        let mut agreed = true;
        for owner in owners.into_iter().take(OWNERS_PER_DIGEST) {
            // A reachable owner is a better source for its records than this peer.
            let is_reachable = self.peers.get(&owner).is_some_and(|peer| !peer.is_silent(now));
            if owner == self.node || (owner != from && is_reachable) {
                continue;
            }
            if theirs.get(&owner).copied() != self.digests.summary(owner) {
                agreed = false;
                self.begin_exchange(now, from, owner);
            }
        }
        self.compare_prior_records(now, from, theirs.get(&self.node).copied());
        if let Some(peer) = self.peers.get_mut(&from) {
            peer.others_agreed_at = agreed.then_some(now);
            peer.update_agreed_at();
        }
    }

    /// Compares with a peer the records that this node owned in earlier generations. Does nothing
    /// once this recovery is complete on the current link.
    fn compare_prior_records(&mut self, now: Instant, from: NodeId, theirs: Option<Summary>) {
        let Some(peer) = self.peers.get_mut(&from) else { return };
        if peer.recovery == Recovery::Complete {
            return;
        }
        let ours = self.digests.summary(self.node);
        // A record whose version names this node, but which this node does not own, is from an
        // earlier generation.
        let lists_former = ours.is_some_and(|ours| ours.count > self.owned_count as u64);
        if theirs == ours || (theirs.is_none() && !lists_former) {
            peer.recovery = Recovery::Complete;
        } else {
            self.begin_exchange(now, from, self.node);
        }
    }

    fn begin_exchange(&mut self, now: Instant, from: NodeId, owner: NodeId) {
        let Some(peer) = self.peers.get_mut(&from) else { return };
        let running = peer.exchanges.get(&owner);
        if running.is_some_and(|exchange| now < exchange.progress_at.after(EXCHANGE_TIMEOUT)) {
            return;
        }
        let sums = self.digests.buckets(owner);
        self.request_versions(now, from, owner, sums);
    }

    /// Ends an exchange and updates the recovery state.
    fn finish_exchange(&mut self, from: NodeId, owner: NodeId) {
        let Some(peer) = self.peers.get_mut(&from) else { return };
        let Some(exchange) = peer.exchanges.remove(&owner) else { return };
        if owner == self.node {
            // If this node sent a record that the peer knows as deleted, the peer replies with the
            // deletion. So after sending records, recovery needs a second comparison, which
            // confirms that any such deletion has arrived.
            let finished =
                !exchange.pulls && (!exchange.pushes || peer.recovery == Recovery::Compared);
            peer.recovery = if finished { Recovery::Complete } else { Recovery::Compared };
            peer.update_agreed_at();
        }
    }

    /// Whether this exchange can skip a differing record, because this node owns it in the current
    /// generation. The peer finds such differences itself, from this node's digest.
    fn is_left_to_peer(&self, from: NodeId, owner: NodeId, version: Version) -> bool {
        let exchange = self.peers.get(&from).and_then(|peer| peer.exchanges.get(&owner));
        let repairs = exchange.is_some_and(|exchange| exchange.repairs);
        owner == self.node && self.issued(version.incarnation) && !repairs
    }

    /// Starts an exchange about the records of `owner`, replacing a running one. If `sums` is
    /// empty, the peer lists all records of this owner.
    pub(crate) fn request_versions(
        &mut self,
        now: Instant,
        from: NodeId,
        owner: NodeId,
        sums: Vec<u64>,
    ) {
        let Some(peer) = self.peers.get_mut(&from) else { return };
        // The sums are empty after an operator's request, and if this node has no records of the
        // owner.
        let repairs = sums.is_empty();
        let exchange =
            Exchange { progress_at: now, repairs, pulls: false, pushes: false, piece: None };
        peer.exchanges.insert(owner, exchange);
        self.send(from, Message::Buckets { owner, sums });
    }

    pub(crate) fn reply_with_versions(&mut self, from: NodeId, owner: NodeId, sums: &[u64]) {
        let buckets = self.digests.differing(owner, sums);
        self.list_versions(from, owner, buckets, None);
    }

    /// Sends a `Versions` message for the next range of keys, which starts after the key `after`.
    /// One range spans at most `RECORDS_PER_WAKE` records.
    pub(crate) fn list_versions(
        &mut self,
        to: NodeId,
        owner: NodeId,
        buckets: BucketSet,
        after: Option<K>,
    ) {
        const { assert!(RECORDS_PER_WAKE <= VERSIONS_PER_MESSAGE) };
        let mut versions = Vec::new();
        let mut until = None;
        let mut last: Option<&K> = None;
        for (count, (key, entry)) in self.after(after.as_ref()).enumerate() {
            if count == RECORDS_PER_WAKE || buckets.is_empty() {
                until = last.cloned();
                break;
            }
            last = Some(key);
            if self.is_in(owner, buckets, key, entry) {
                versions.push((key.clone(), entry.version));
            }
        }
        self.send(to, Message::Versions { owner, buckets, after, until, versions });
    }

    fn is_in(&self, owner: NodeId, buckets: BucketSet, key: &K, entry: &crate::Entry<V>) -> bool {
        entry.version.incarnation.node == owner
            && entry.listed()
            && buckets.contains(KeyHash::of(key).bucket())
    }

    /// Compares the versions that a peer listed with the local ones. Requests records that are
    /// newer on the peer, and queues those that are newer here.
    pub(crate) fn compare_versions(&mut self, from: NodeId, owner: NodeId, piece: Piece<K>) {
        for (key, version) in &piece.versions {
            self.confirm(key, *version);
        }
        let lists_all = piece.versions.iter().all(|(key, theirs)| {
            self.entries.get(key).is_some_and(|entry| entry.listed() && entry.version >= *theirs)
        });
        let pulls: Vec<K> = piece
            .versions
            .iter()
            .filter(|(key, theirs)| self.known_version(key) < Some(**theirs))
            .map(|(key, _)| key.clone())
            .collect();
        let pushes: Vec<K> = piece
            .versions
            .iter()
            .filter(|(key, theirs)| {
                self.known_version(key).is_some_and(|known| {
                    known > **theirs && !self.is_left_to_peer(from, owner, known)
                })
            })
            .map(|(key, _)| key.clone())
            .collect();
        let Some(peer) = self.peers.get_mut(&from) else { return };
        let Some(exchange) = peer.exchanges.get_mut(&owner) else { return };
        // The previous range is still being compared, so this message is unsolicited or repeated.
        // It is ignored.
        if exchange.is_comparing() {
            return;
        }
        exchange.progress_at = self.stepped;
        exchange.pulls |= !pulls.is_empty();
        exchange.pushes |= !pushes.is_empty();
        exchange.piece = Some(piece);
        if !lists_all {
            peer.note_missing_state();
        }
        pushes.into_iter().for_each(|key| peer.enqueue(key));
        if !pulls.is_empty() {
            self.send(from, Message::Fetch { keys: pulls });
        }
    }

    /// Continues all running comparisons, by one range each.
    pub(crate) fn continue_comparisons(&mut self) {
        let comparing: Vec<(NodeId, NodeId)> = self
            .peers
            .iter()
            .flat_map(|(peer, state)| {
                let open = state.exchanges.iter().filter(|(_, exchange)| exchange.is_comparing());
                open.map(|(owner, _)| (*peer, *owner))
            })
            .collect();
        for (peer, owner) in comparing {
            self.compare_local_range(peer, owner);
        }
    }

    /// Scans the local records in the range of the peer's `Versions` message, and queues for
    /// sending those that the message lacks.
    fn compare_local_range(&mut self, from: NodeId, owner: NodeId) {
        let Some(mut piece) =
            self.peers.get_mut(&from).and_then(|peer| peer.exchanges.get_mut(&owner)?.piece.take())
        else {
            return;
        };
        let mut unlisted = Vec::new();
        let mut last = None;
        let mut finished = true;
        let begin = piece.after.as_ref().map_or(Bound::Unbounded, Bound::Excluded);
        let end = piece.until.as_ref().map_or(Bound::Unbounded, Bound::Included);
        for (count, (key, entry)) in self.entries.range((begin, end)).enumerate() {
            if piece.buckets.is_empty() {
                break;
            }
            if count == RECORDS_PER_WAKE {
                finished = false;
                break;
            }
            last = Some(key.clone());
            if self.is_in(owner, piece.buckets, key, entry)
                && !piece.versions.contains_key(key)
                && !self.is_left_to_peer(from, owner, entry.version)
            {
                unlisted.push(key.clone());
            }
        }
        let stepped = self.stepped;
        let Some(peer) = self.peers.get_mut(&from) else { return };
        let pushes = !unlisted.is_empty();
        unlisted.into_iter().for_each(|key| peer.enqueue(key));
        let Some(exchange) = peer.exchanges.get_mut(&owner) else { return };
        exchange.progress_at = stepped;
        exchange.pushes |= pushes;
        if !finished {
            piece.after = last;
            exchange.piece = Some(piece);
        } else if let Some(after) = piece.until {
            self.send(from, Message::More { owner, buckets: piece.buckets, after });
        } else {
            self.finish_exchange(from, owner);
        }
    }
}
