//! Per-peer replication: unsent changes, deltas in flight, and the schedule of digests.
//!
//! The unsent changes of a peer are a set of keys, not a queue of states. So a slow peer gets only
//! the newest state of each record and costs at most one key per record.

use crate::{
    Distro, Entry, Key, Message, OWNERS_PER_DIGEST, Output, RECORDS_PER_DELTA, Record,
    exchange::{Exchange, Recovery},
    pace::{AckPace, DeltaPace},
    tombstone::Tombstones,
};
use alloc::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    vec::Vec,
};
use base::{Duration, Instant, NodeId, Now};

/// Interval between two digests to the same peer.
pub const DIGEST_PERIOD: Duration = Duration::from_secs(2);

/// Maximum number of unacknowledged deltas per peer. More than one improves the throughput on a
/// link with high latency. The limit is small, so that changes for a slow peer wait in the unsent
/// set, where only the newest state of each record is sent.
pub const DELTAS_IN_FLIGHT_MAX: usize = 4;

/// A delta without acknowledgement for this long counts as lost. Digests find the missing records.
pub const DELTA_TIMEOUT: Duration = Duration::from_secs(2);

/// A peer that has sent nothing for this long may be unreachable, although its link is up: TCP
/// takes much longer to detect it. Must exceed `DIGEST_PERIOD`, because an idle peer sends only
/// digests.
pub const PEER_SILENT_TIME: Duration = Duration::from_millis(2_500);

/// Maximum number of unsent keys per peer. Further changes are not queued; the next digest
/// comparison finds them.
pub const UNSENT_MAX: usize = 100_000;

/// State of the link to one peer.
#[derive(Debug)]
pub(crate) struct Peer<K> {
    unsent: BTreeSet<K>,
    /// Sequence number and send time of each unacknowledged delta, oldest first.
    in_flight: VecDeque<(u64, Instant)>,
    last_number: u64,
    pace: DeltaPace,
    acks: AckPace,
    digest_at: Instant,
    /// Arrival time of the latest message.
    last_seen: Instant,
    /// Running exchanges by owner.
    pub(crate) exchanges: BTreeMap<NodeId, Exchange<K>>,
    /// Time at which the peer's digest last matched the local one. Set only after `recovery` is
    /// complete.
    pub(crate) agreed_at: Option<Instant>,
    /// Arrival time of the peer's latest digest if it matched, otherwise `None`. Unlike
    /// `agreed_at`, it does not wait for `recovery`. Only the records of the peer and of
    /// unreachable owners are compared.
    pub(crate) others_agreed_at: Option<Instant>,
    /// Progress of fetching from this peer the records that this node owned before its restart.
    pub(crate) recovery: Recovery,
    /// Arrival time of the digest that began the current round of exchanges. `None` once the round
    /// has found a state that only the peer lists.
    round_began_at: Option<Instant>,
    /// Start of the last complete round that found no such state.
    covered_at: Option<Instant>,
}

impl<K: Key> Peer<K> {
    fn new(now: Instant) -> Self {
        Self {
            unsent: BTreeSet::new(),
            in_flight: VecDeque::new(),
            last_number: 0,
            pace: DeltaPace::default(),
            acks: AckPace::default(),
            digest_at: now,
            last_seen: now,
            exchanges: BTreeMap::new(),
            agreed_at: None,
            others_agreed_at: None,
            recovery: Recovery::Pending,
            round_began_at: None,
            covered_at: None,
        }
    }

    /// Completes the round of an earlier digest, unless it is still running, and begins the next.
    /// Waiting for this digest has given the peer time to answer outdated states with deletions.
    pub(crate) fn note_digest(&mut self, now: Instant) {
        let has_backlog = self.unsent.len() >= RECORDS_PER_DELTA;
        if has_backlog || !self.exchanges.is_empty() {
            return;
        }
        if self.recovery == Recovery::Complete {
            self.covered_at = self.covered_at.max(self.round_began_at);
        }
        self.round_began_at = Some(now);
    }

    /// Notes that the peer lists a state which this node does not.
    pub(crate) fn note_missing_state(&mut self) {
        self.round_began_at = None;
    }

    pub(crate) fn update_agreed_at(&mut self) {
        if self.recovery == Recovery::Complete && self.others_agreed_at.is_some() {
            self.agreed_at = self.others_agreed_at;
        }
    }

    pub(crate) fn is_silent(&self, now: Instant) -> bool {
        self.last_seen.after(PEER_SILENT_TIME) <= now
    }

    pub(crate) fn enqueue(&mut self, key: K) {
        if self.unsent.len() < UNSENT_MAX {
            self.unsent.insert(key);
        }
    }

    /// Takes the records of the next delta.
    fn take_unsent<V: Clone>(
        &mut self,
        entries: &BTreeMap<K, Entry<V>>,
        tombstones: &Tombstones<K>,
    ) -> Vec<Record<K, V>> {
        let record = |key, entry: &Entry<V>| Record {
            key,
            version: entry.version,
            value: Some(entry.value.clone()),
        };
        let mut records = Vec::new();
        while records.len() < RECORDS_PER_DELTA
            && let Some(key) = self.unsent.pop_first()
        {
            if let Some(entry) = entries.get(&key) {
                records.push(record(key, entry));
            } else if let Some(version) = tombstones.version(&key) {
                if let Some((sibling, entry)) = newest_sibling(entries, &key) {
                    if records.len() + 2 > RECORDS_PER_DELTA {
                        self.unsent.insert(key);
                        break;
                    }
                    self.unsent.remove(sibling);
                    records.push(record(sibling.clone(), entry));
                }
                records.push(Record { key, version, value: None });
            }
        }
        records
    }

    fn deadline(&self, stepped: Instant) -> Instant {
        let compare = self.exchanges.values().any(Exchange::is_comparing).then_some(stepped);
        // The digest waits until all unsent records are sent, so that it covers only states that
        // the peer has received.
        let send = match self.in_flight.front() {
            _ if self.unsent.is_empty() => self.digest_at,
            Some((_, sent)) if self.in_flight.len() >= DELTAS_IN_FLIGHT_MAX => {
                sent.after(DELTA_TIMEOUT)
            }
            Some(_) | None => self.pace.next_at(stepped),
        };
        compare.map_or(send, |at| at.min(send))
    }
}

/// The listed record that takes the place of a deleted one.
fn newest_sibling<'a, K: Key, V>(
    entries: &'a BTreeMap<K, Entry<V>>,
    deleted: &K,
) -> Option<(&'a K, &'a Entry<V>)> {
    let is_sibling = |(key, _): &(&K, _)| key.is_sibling(deleted);
    (entries.range(..deleted).rev().take_while(is_sibling))
        .chain(entries.range(deleted..).take_while(is_sibling))
        .filter(|(_, entry)| entry.listed())
        .max_by_key(|(_, entry)| entry.version)
}

impl<K: Key, V: Clone> Distro<K, V> {
    /// Time at which the digests of this peer and this node last matched. `None` without a link. A
    /// new link or a `Repair` resets it to `None` until the next match.
    #[must_use]
    pub fn agreed_at(&self, peer: NodeId) -> Option<Instant> {
        self.peers.get(&peer)?.agreed_at
    }

    /// Time at which this node last listed everything that this peer did, among the records that
    /// they compare. Unlike [`Self::agreed_at`], it advances while this node holds an orphan that
    /// the peer has hidden, which is a difference that no exchange removes.
    #[must_use]
    pub fn covered_at(&self, peer: NodeId) -> Option<Instant> {
        let peer = self.peers.get(&peer)?;
        peer.covered_at.max(peer.agreed_at)
    }

    /// Number of records waiting to be sent to this peer.
    #[must_use]
    pub fn unsent_count(&self, peer: NodeId) -> usize {
        self.peers.get(&peer).map_or(0, |peer| peer.unsent.len())
    }

    pub(crate) fn peer_up(&mut self, now: Instant, peer: NodeId) {
        assert!(peer != self.node, "a node has no link to itself");
        self.peers.insert(peer, Peer::new(now));
    }

    pub(crate) fn peer_down(&mut self, peer: NodeId) {
        self.peers.remove(&peer);
    }

    /// Processes one message of a peer.
    pub(crate) fn received(&mut self, now: Now, from: NodeId, message: Message<K, V>) {
        if let Err(why) = message.check() {
            return self.outputs.push_back(Output::Malformed { from, why });
        }
        if let Some(peer) = self.peers.get_mut(&from) {
            peer.last_seen = now.instant;
        }
        match message {
            Message::Delta { number, records } => {
                for record in records {
                    self.merge(now, from, record);
                }
                if let Some(peer) = self.peers.get_mut(&from)
                    && peer.acks.note_delta(now.instant)
                {
                    self.send(from, Message::DeltaAck { number });
                }
            }
            Message::DeltaAck { number } => self.delta_acked(from, number),
            Message::Digest { summaries } => self.compare_digests(now.instant, from, &summaries),
            Message::Buckets { owner, sums } => self.reply_with_versions(from, owner, &sums),
            Message::Versions { owner, buckets, after, until, versions } => {
                let piece = crate::exchange::Piece::new(buckets, after, until, versions);
                self.compare_versions(from, owner, piece);
            }
            Message::More { owner, buckets, after } => {
                self.list_versions(from, owner, buckets, Some(after));
            }
            Message::Fetch { keys } => {
                if let Some(peer) = self.peers.get_mut(&from) {
                    keys.into_iter().for_each(|key| peer.enqueue(key));
                }
            }
        }
    }

    /// Queues the new state of a record for all peers.
    pub(crate) fn broadcast(&mut self, key: &K) {
        for peer in self.peers.values_mut() {
            peer.enqueue(key.clone());
        }
    }

    /// Queues the state of a record for one peer.
    pub(crate) fn resend(&mut self, to: NodeId, key: K) {
        if let Some(peer) = self.peers.get_mut(&to) {
            peer.enqueue(key);
        }
    }

    pub(crate) fn send(&mut self, to: NodeId, message: Message<K, V>) {
        // Without a link the message is dropped. A new link starts with a digest.
        if self.peers.contains_key(&to) {
            self.outputs.push_back(Output::Send { to, message });
        }
    }

    pub(crate) fn reset_paces(&mut self) {
        for peer in self.peers.values_mut() {
            peer.pace = DeltaPace::default();
        }
    }

    /// Sends all deltas and digests that are due. Called once after each input, so that all changes
    /// of one input share a delta.
    pub(crate) fn flush(&mut self, now: Instant) {
        for (id, peer) in &mut self.peers {
            if peer.in_flight.front().is_some_and(|(_, sent)| sent.after(DELTA_TIMEOUT) <= now) {
                peer.in_flight.clear();
            }
            while !peer.unsent.is_empty() && peer.in_flight.len() < DELTAS_IN_FLIGHT_MAX {
                if peer.unsent.len() < RECORDS_PER_DELTA && !peer.pace.take(now) {
                    break;
                }
                let records = peer.take_unsent(&self.entries, &self.tombstones);
                peer.last_number += 1;
                let number = peer.last_number;
                peer.in_flight.push_back((number, now));
                let message = Message::Delta { number, records };
                self.outputs.push_back(Output::Send { to: *id, message });
            }
            if peer.unsent.is_empty() && peer.digest_at <= now {
                peer.digest_at = now.after(DIGEST_PERIOD);
                let message = Message::Digest { summaries: self.digests.summaries() };
                self.outputs.push_back(Output::Send { to: *id, message });
            }
        }
    }

    /// Requests all records from a peer as if this node had none, for every owner including this
    /// node. Also sends a digest at once, so that the peer finds the records it lacks.
    pub(crate) fn repair(&mut self, now: Instant, id: NodeId) {
        let known = self.digests.owners().chain(self.owners.keys().copied());
        let owners: BTreeSet<NodeId> = known.chain([id, self.node]).collect();
        let Some(peer) = self.peers.get_mut(&id) else { return };
        peer.digest_at = now;
        peer.agreed_at = None;
        for owner in owners.into_iter().take(OWNERS_PER_DIGEST) {
            self.request_versions(now, id, owner, Vec::new());
        }
    }

    pub(crate) fn peers_deadline(&self) -> Option<Instant> {
        self.peers.values().map(|peer| peer.deadline(self.stepped)).min()
    }

    fn delta_acked(&mut self, from: NodeId, number: u64) {
        if let Some(peer) = self.peers.get_mut(&from) {
            // The link is ordered: earlier deltas were merged as well, or are lost.
            peer.in_flight.retain(|(sent, _)| *sent > number);
        }
    }
}
