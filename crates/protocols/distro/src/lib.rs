//! Distro: an eventually consistent store of records. Every node holds a replica of every record;
//! only the owner of a record writes to it.
//!
//! # The problem
//!
//! A registry must accept writes on every side of a partition: an instance that starts while the
//! cluster is split must be discoverable at least on its own side. So writes cannot wait for a
//! majority. Instead, all states of a record are totally ordered by version. Nodes that were
//! separated converge on the greatest version, whatever the order and number of messages.
//!
//! # Roles
//!
//! A *record* belongs to a client: an SDK connection or an HTTP client outside the cluster. The
//! *owner* of a record is the node that serves this client; only the owner creates new *states* of
//! the record (a value or a deletion, with a version). All other nodes store copies. A node *lists*
//! a record if its readers can see it. There is no leader, no election and no table of owners: the
//! version of a record names its owner.
//!
//! # Versions
//!
//! ```text
//! version     = (incarnation, seq)          seq grows with each state the owner creates
//! incarnation = (hybrid time, node)         issued when a node becomes the owner of the record
//! ```
//!
//! A node takes over a record by issuing a new incarnation. The node's hybrid clock is always ahead
//! of the incarnations it has received, so the new incarnation is greater. The former owner loses
//! ownership as soon as it receives the record. No permission is needed: two nodes may own the same
//! record during a partition, and the greater incarnation wins afterwards.
//!
//! So an owner may have been replaced without knowing it, and the next `seq` of its incarnation
//! then loses. That is right for its own conclusions, such as an expiry. What a client requests
//! must win against all that the client did before, on whichever node: `Claim` and deregistrations
//! always issue a new incarnation.
//!
//! The hybrid clock ignores incarnations that are more than a day ahead, which come from a node
//! with a wrong wall clock. Their records are stored all the same. To take over such a record, a
//! node issues an incarnation one tick above it, for this record only.
//!
//! Before an owner stops, it hands each record to a new owner, which takes it over with `TakeOver`.
//! A record that is handed off never becomes an orphan (see below).
//!
//! # Messages
//!
//! Nodes exchange messages over links. A link delivers in order, or breaks.
//!
//! * `Delta`: complete states of records. The owner sends it to all peers at once, and any node
//!   sends it in reply to `Fetch` or to an outdated state. A `value` of `None` is a deletion, which
//!   is a state like any other. If a delta is lost, the next digest finds the difference. If it is
//!   repeated, late or out of order, its versions are not newer and its states are ignored. A node
//!   that receives an outdated state replies with the newer one. Under load, changes wait up to
//!   `DELTA_INTERVAL` to share a delta.
//! * `DeltaAck`: covers all earlier deltas, and lets the sender send more. Under load, only every
//!   second delta gets one. If all are lost, the sender continues after `DELTA_TIMEOUT`. The unsent
//!   changes of a peer are a set of keys, not a queue, so a slow peer gets only the newest state of
//!   each record.
//! * `Digest` (every node → all peers, every `DIGEST_PERIOD`): for each owner, one summary of 24
//!   bytes with a checksum over the states of all its records. If lost, the next digest replaces
//!   it.
//! * `Buckets`, `Versions`, `More`, `Fetch`: find the differences after two digests did not match.
//!   The node that received the digest drives this exchange with the sender, which keeps no state.
//!   If a message is lost, the exchange starts again after `EXCHANGE_TIMEOUT`.
//!
//! A node may also restore a *warm-start snapshot*: the records it listed before it stopped.
//! Without a snapshot, services would lack instances until their clients register again. The
//! snapshot is a few seconds old and contains no deletions. So a record that was deleted after the
//! snapshot comes back as an orphan. A peer with the tombstone corrects this within one digest
//! round. If no node has the tombstone any more, because all have restarted, the orphan stays until
//! it expires.
//!
//! A new node needs no special protocol: all digests differ, so it requests all records, in ranges,
//! from all peers in parallel. It has caught up when the digests match. Two nodes without a link
//! converge through a third one, because a digest covers all owners.
//!
//! A restarted node does not own the records of its earlier *generations* (runs of its process).
//! Its snapshot may lack some of these records, while its peers still hold them. Therefore, on each
//! new link, the node also compares the records whose version names it as the owner. It has caught
//! up with a peer only when that peer has no further such records. This comparison covers earlier
//! generations only. On a busy node, some records of the current generation are always in flight,
//! so including them would never let the comparison finish. The peers find those differences
//! themselves.
//!
//! # Invariants
//!
//! ```text
//! merge:      state' = max(state, record) by version; commutative, associative, idempotent
//! absence:    a record that is missing on another node is never deleted for that reason
//! ownership:  this node owns r  ⇔  r is living ∧ this node issued version(r).incarnation in its
//!             current generation
//! origin:     a remote state with an incarnation of this node's current generation is rejected,
//!             and answered with a greater version
//! connected:  the same holds for remote states of a record that this node owns and whose client is
//!             connected to it
//! digest(n) = Σ item(key, version) over the listed records of n;
//!             digests match on all nodes  ⇔  they list the same states
//! disjoint:   a key has either an entry or a tombstone, never both
//! caught up:  agreed with n  ⇒  this node knows every record of its earlier generations that n
//!             listed when the link came up
//! orphans:    state = Orphan → Hidden at last_seen + ORPHAN_LISTED_TIME,
//!             in a storm at the latest at last_seen + STORM_LISTED_TIME_MAX,
//!             while a node is silent or has just returned, not before the end of the hold
//!             → dropped at last_seen + ORPHAN_KEEP_TIME
//! ```
//!
//! # Orphans
//!
//! When an owner crashes, or this node restarts, the clients are usually alive and about to connect
//! to another node. So their records stay listed as *orphans* until `ORPHAN_LISTED_TIME` has passed
//! since the last sign of life of the owner or the client. After that they are hidden. A hidden
//! record is kept for `ORPHAN_KEEP_TIME`, because its version still rejects outdated states.
//! Records whose clients need longer to return can stay listed for longer
//! (`with_orphan_listed_time`). So do all orphans of an owner while its clients return in large
//! numbers ([`Storm`]). Each node sees the returns at all nodes in their deltas, so this needs no
//! message.
//!
//! Silence of a node is no evidence that its clients have died. So while a node is silent, orphans
//! are *held* for longer ([`Holds`]). When an owner returns, its hidden records are listed again
//! only after a peer has confirmed them, because the owner may have deleted them meanwhile.
//!
//! When the client contacts a node, this node writes the record and becomes its owner (*adoption*).
//! A client that returns with a different identity, such as a new connection, writes a record with
//! a different key. The layer above knows that both records describe the same instance, and deletes
//! the orphan. The deletion has a new incarnation, so it wins on all nodes. It never arrives before
//! the new record, whichever node sends it: a delta with a deletion also contains the newest listed
//! sibling of the deleted record (`Key::is_sibling`).
//!
//! Such a deletion can be wrong: the seemingly new record may be outdated, and the owner of the
//! deleted record may be alive but unreachable. So the owner of a record rejects its deletion by
//! another node if the record's client is connected to the owner (`Key::connected_node`).
//!
//! # What is left out
//!
//! Failure detection is external (`OwnerAlive`, `OwnerGone`), and so is the transport. Requests are
//! forwarded to the `responsible` node by the layer above. A forwarded write carries the time of
//! its request (`ForwardedWrite`), so a delayed one cannot undo what the client did later.
//!
//! Wall clocks only need to be roughly right. A clock that is ahead pulls the hybrid clocks of all
//! nodes forward by up to a day, which is harmless.
//!
//! Compared with Nacos: its client revision is a hash, which shows "different" but not "newer". So
//! a delayed message can overwrite a newer state or resurrect a deleted one. Here the version
//! decides. Nacos nodes verify each client with each peer every 5 s; here one checksum covers all
//! clients of an owner.
#![no_std]
#![forbid(unsafe_code)]
extern crate alloc;
#[cfg(test)]
extern crate std;

mod deletion;
mod digest;
mod exchange;
pub mod format;
mod forward;
mod hold;
mod key;
mod merge;
mod message;
mod orphan;
mod owner;
mod pace;
mod peer;
mod record;
mod responsible;
mod storm;
mod surface;
#[cfg(test)]
mod tests;
mod tombstone;
mod version;

pub use deletion::{Deletion, Reason};
pub use digest::{BUCKETS_COUNT, BucketSet, Summary};
pub use exchange::EXCHANGE_TIMEOUT;
pub use hold::Holds;
pub use key::Key;
pub use merge::HYBRID_TIME_MAX;
pub use message::{Malformed, Message, OWNERS_PER_DIGEST, RECORDS_PER_DELTA, VERSIONS_PER_MESSAGE};
pub use orphan::{ORPHAN_KEEP_TIME, ORPHAN_LISTED_TIME};
pub use pace::DELTA_INTERVAL;
pub use peer::{DELTA_TIMEOUT, DELTAS_IN_FLIGHT_MAX, DIGEST_PERIOD, PEER_SILENT_TIME, UNSENT_MAX};
pub use record::{Entry, Record, RecordState};
pub use responsible::{rendezvous_hash, responsible};
pub use storm::{STORM_LISTED_TIME_MAX, STORM_RETURNS_MIN, STORM_WINDOW, Storm};
pub use surface::{Change, Input, Output};
pub use tombstone::{TOMBSTONE_KEEP_TIME, TOMBSTONES_MAX};
pub use version::{Incarnation, Version};

use alloc::collections::{BTreeMap, BTreeSet, VecDeque, btree_map};
use base::{Duration, HybridClock, HybridTime, Instant, NodeId, Now};
use core::ops::Bound;
use digest::Digests;
use key::KeyHash;
use orphan::Sweep;
use owner::Owner;
use peer::Peer;
use tombstone::Tombstones;

/// Maximum number of records that one `Wake` processes. The next `Wake` is then due at once.
pub const RECORDS_PER_WAKE: usize = 1000;

/// One node's replica of all records.
#[derive(Debug)]
pub struct Distro<K, V> {
    node: NodeId,
    clock: HybridClock,
    /// Start of the current generation. Older incarnations of this node belong to earlier
    /// generations, and their records are orphans.
    generation: HybridTime,
    entries: BTreeMap<K, Entry<V>>,
    tombstones: Tombstones<K>,
    /// Times at which to check each orphan again. Activity of the client can make a time obsolete,
    /// so the check recomputes the deadline from `Entry::last_seen`.
    orphans: BTreeSet<(Instant, K)>,
    owners: BTreeMap<NodeId, Owner>,
    /// Returns of orphans, by their former owner.
    storms: BTreeMap<NodeId, Storm>,
    holds: Holds,
    /// Shortly after the end of the last silence.
    healing_until: Instant,
    sweeps: VecDeque<Sweep<K>>,
    owned_count: usize,
    /// Time for which an orphan with this value stays listed.
    orphan_listed_time: fn(&V) -> Duration,
    digests: Digests,
    peers: BTreeMap<NodeId, Peer<K>>,
    started: Instant,
    stepped: Instant,
    outputs: VecDeque<Output<K, V>>,
}

impl<K: Key, V: Clone> Distro<K, V> {
    /// Creates an empty replica. `clock` must be ahead of all times that earlier generations of
    /// this node have issued.
    #[must_use]
    pub fn new(now: Now, node: NodeId, mut clock: HybridClock) -> Self {
        let generation = clock.tick(now);
        Self {
            node,
            clock,
            generation,
            entries: BTreeMap::new(),
            tombstones: Tombstones::new(),
            orphans: BTreeSet::new(),
            owners: BTreeMap::new(),
            storms: BTreeMap::new(),
            holds: Holds::default(),
            healing_until: Instant::START,
            sweeps: VecDeque::new(),
            owned_count: 0,
            orphan_listed_time: |_| ORPHAN_LISTED_TIME,
            digests: Digests::default(),
            peers: BTreeMap::new(),
            started: now.instant,
            stepped: now.instant,
            outputs: VecDeque::new(),
        }
    }

    /// Replaces [`ORPHAN_LISTED_TIME`] by a time that depends on the record's value. It must be the
    /// same on all nodes, and at most [`ORPHAN_KEEP_TIME`].
    #[must_use]
    pub fn with_orphan_listed_time(self, orphan_listed_time: fn(&V) -> Duration) -> Self {
        Self { orphan_listed_time, ..self }
    }

    /// Processes one input.
    pub fn step(&mut self, now: Now, input: Input<K, V>) {
        self.stepped = now.instant;
        match input {
            Input::Write { key, value } => {
                let version = self.next_version(now, &key);
                let version =
                    version.unwrap_or_else(|| self.issue(now, self.tombstones.version(&key)));
                self.write(now, key, version, value);
            }
            Input::Claim { key, value } => {
                let version = self.issue(now, self.known_version(&key));
                self.write(now, key, version, value);
            }
            Input::Amend { key, value } => self.amend(key, value),
            Input::Delete { key, reason } => self.delete(now, key, reason),
            Input::TakeOver { key, last_seen } => self.take_over(now, key, last_seen),
            Input::ForwardedWrite { key, value, at } => self.forwarded_write(now, key, value, at),
            Input::ForwardedDelete { key, reason, at } => {
                self.forwarded_delete(now, key, reason, at)
            }
            Input::Merge { from, record } => self.merge(now, from, record),
            Input::Flush => self.reset_paces(),
            Input::Repair { peer } => self.repair(now.instant, peer),
            Input::Activity { key } => self.record_activity(now, key),
            Input::Received { from, message } => self.received(now, from, message),
            Input::PeerUp { peer } => self.peer_up(now.instant, peer),
            Input::PeerDown { peer } => self.peer_down(peer),
            Input::Restore(record) => self.restore(now, record),
            Input::OwnerGone { owner, last_seen } => self.owner_gone(owner, last_seen),
            Input::OwnerAlive { owner, generation } => {
                self.owner_alive(now.instant, owner, generation)
            }
            Input::Hold(holds) => self.set_holds(holds),
            Input::Wake => self.wake(now),
        }
        self.flush(now.instant);
    }

    /// Next output, in order of occurrence.
    pub fn poll(&mut self) -> Option<Output<K, V>> {
        self.outputs.pop_front()
    }

    /// Latest time for the next `Wake`.
    #[must_use]
    pub fn deadline(&self) -> Option<Instant> {
        let sweep = (!self.sweeps.is_empty()).then_some(self.stepped);
        let orphan = self.orphans.first().map(|(at, _)| *at);
        let peers = self.peers_deadline();
        [sweep, orphan, self.tombstones.deadline(), peers].into_iter().flatten().min()
    }

    /// Returns the record, or `None` if it is unknown or deleted.
    #[must_use]
    pub fn get(&self, key: &K) -> Option<&Entry<V>> {
        self.entries.get(key)
    }

    /// Returns the newest known state of the record. A deleted record has a state without a value.
    #[must_use]
    pub fn state(&self, key: &K) -> Option<Record<K, V>> {
        let living = self.entries.get(key).map(|entry| (entry.version, Some(entry.value.clone())));
        let (version, value) = living.or_else(|| Some((self.tombstones.version(key)?, None)))?;
        Some(Record { key: key.clone(), version, value })
    }

    /// Iterates over all existing records in key order, starting at `key`.
    pub fn from<'a>(
        &'a self,
        key: &K,
    ) -> impl Iterator<Item = (&'a K, &'a Entry<V>)> + use<'a, K, V> {
        self.entries.range((Bound::Included(key), Bound::Unbounded))
    }

    /// Iterates over all existing records in key order, starting after `key` or at the first one.
    pub fn after<'a>(
        &'a self,
        key: Option<&K>,
    ) -> impl Iterator<Item = (&'a K, &'a Entry<V>)> + use<'a, K, V> {
        self.entries.range((key.map_or(Bound::Unbounded, Bound::Excluded), Bound::Unbounded))
    }

    /// Whether this node owns the record.
    #[must_use]
    pub fn owns(&self, entry: &Entry<V>) -> bool {
        entry.state == RecordState::Living && self.issued(entry.version.incarnation)
    }

    /// Number of records that this node owns.
    #[must_use]
    pub fn owned_count(&self) -> usize {
        self.owned_count
    }

    /// Number of existing records, including hidden ones.
    #[must_use]
    pub fn len(&self) -> usize {
        self.entries.len()
    }

    /// Whether no records exist.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    /// The checksums that the next `Digest` would carry, one for each owner.
    #[must_use]
    pub fn summaries(&self) -> alloc::vec::Vec<Summary> {
        self.digests.summaries()
    }

    /// Number of stored tombstones.
    #[must_use]
    pub fn tombstones_count(&self) -> usize {
        self.tombstones.len()
    }

    /// Whether this node has ever received `OwnerAlive` or `OwnerGone` for another node.
    #[must_use]
    pub fn knows_others(&self) -> bool {
        !self.owners.is_empty()
    }

    /// The hybrid clock that issues incarnations. Events that must be ordered with them use the
    /// same clock.
    pub fn clock(&mut self) -> &mut HybridClock {
        &mut self.clock
    }

    /// Issues a new incarnation that is greater than the `known` version. Normally the hybrid clock
    /// is ahead already. It is behind only if it has rejected the time of `known` as too far in the
    /// future.
    fn issue(&mut self, now: Now, known: Option<Version>) -> Version {
        let above = known.map_or(0, |version| version.incarnation.at.0.saturating_add(1));
        let at = self.clock.tick(now).max(HybridTime(above));
        Version { incarnation: Incarnation { at, node: self.node }, seq: 1 }
    }

    /// Version of the next state of a record; `None` if the record does not exist.
    fn next_version(&mut self, now: Now, key: &K) -> Option<Version> {
        let entry = self.entries.get(key)?;
        let known = entry.version;
        Some(if self.owns(entry) { known.next() } else { self.issue(now, Some(known)) })
    }

    fn take_over(&mut self, now: Now, key: K, last_seen: Instant) {
        let Some(value) = self.entries.get(&key).map(|entry| entry.value.clone()) else { return };
        let version = self.issue(now, self.known_version(&key));
        let entry = Entry {
            version,
            value,
            last_seen: last_seen.min(now.instant),
            state: RecordState::Living,
        };
        self.put(key.clone(), entry);
        self.broadcast(&key);
        self.notify(key, Change::Written);
    }

    fn write(&mut self, now: Now, key: K, version: Version, value: V) {
        let entry = Entry { version, value, last_seen: now.instant, state: RecordState::Living };
        self.put(key.clone(), entry);
        self.broadcast(&key);
        self.notify(key, Change::Written);
    }

    fn amend(&mut self, key: K, value: V) {
        let Some(entry) = self.entries.get(&key) else { return };
        if self.owns(entry) {
            let (version, last_seen) = (entry.version.next(), entry.last_seen);
            self.put(key.clone(), Entry { version, value, last_seen, state: RecordState::Living });
            self.broadcast(&key);
            self.notify(key, Change::Written);
        }
    }

    fn record_activity(&mut self, now: Now, key: K) {
        let Some(entry) = self.entries.get_mut(&key) else { return };
        entry.last_seen = now.instant;
        if entry.state == RecordState::Hidden {
            self.set_state(&key, RecordState::Orphan);
            self.watch_orphan(now.instant, key.clone());
            self.notify(key, Change::Orphaned);
        }
    }

    fn wake(&mut self, now: Now) {
        self.sweep(now.instant);
        self.continue_comparisons();
        self.age_orphans(now.instant);
        self.tombstones.collect(now.instant, RECORDS_PER_WAKE);
    }

    /// Stores a new state of a record, whose version must exceed the known one.
    fn put(&mut self, key: K, entry: Entry<V>) {
        let version = entry.version;
        self.owned_count += usize::from(self.owns(&entry));
        let hash = KeyHash::of(&key);
        if entry.listed() {
            self.digests.add(hash, version);
        }
        let known = match self.entries.entry(key) {
            btree_map::Entry::Occupied(mut slot) => {
                let former = slot.insert(entry);
                self.untrack(hash, &former);
                self.count_return(&former, version);
                Some(former.version)
            }
            btree_map::Entry::Vacant(slot) => {
                let deleted = self.tombstones.remove(slot.key());
                slot.insert(entry);
                deleted
            }
        };
        assert!(known < Some(version), "a new version must exceed the known one");
    }

    fn mark_deleted(&mut self, now: Now, key: K, version: Version) {
        self.tombstones.insert(now.instant, key.clone(), version);
        let former = self.entries.remove(&key);
        self.outputs.push_back(Output::Tombstone {
            key: key.clone(),
            deletion: format::decode(&key, version),
            former: former.clone(),
        });
        if let Some(former) = former {
            self.untrack(KeyHash::of(&key), &former);
            self.count_return(&former, version);
            self.notify(key, Change::Deleted);
        }
    }

    fn untrack(&mut self, hash: KeyHash, former: &Entry<V>) {
        self.owned_count -= usize::from(self.owns(former));
        if former.listed() {
            self.digests.remove(hash, former.version);
        }
    }

    fn notify(&mut self, key: K, change: Change) {
        self.outputs.push_back(Output::Changed { key, change });
    }
}
