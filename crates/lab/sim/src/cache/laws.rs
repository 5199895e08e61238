//! The guarantees of the cache. They are checked during the run, because they concern the keys of a
//! store at one moment.
//!
//! ```text
//! one lease    at no instant could two stores acknowledge a write for one slot, whether or not a client writes
//! handover     the winner of a planned failover has every write that its predecessor had acknowledged
//! one writer   once a promoted store has acknowledged a write of a key, the former primary acknowledges none
//! vote         a vote is durable before it is sent
//! position     every copy of a list has each acknowledged number at its acknowledged position, or not at all
//! promotion    a promoted store has all writes that it had received as a replica
//! restart      a restarted store has the writes that it acknowledged: all of them, except that a power loss with
//!              `everysec` may take those of the second before the last one
//! ```
//!
//! In the mode `manual`, `one lease` and `one writer` hold only for faults that last until the
//! promotion. The simulation of the crate `slots` checks the exact conditions.
//!
//! The mode `auto` has two more:
//!
//! ```text
//! replicated   with `acks = replica`, a promoted store has every write that was acknowledged while it ran
//! move         every later primary of a slot has the writes that were acknowledged before the slot moved
//! ```

use super::clients::{KEYS, Operation};
use base::{Duration, Instant, LogIndex, Now, Rng};
use keyspace::{Caller, ClientId, Keyspace, Loader, OwnedArguments, Rights, command};
use shards::{Lineage, Map};
use slots::{Body, Message, NodesFile, SlotMap};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;
use store::{Persist, StoreHost, StoreProbe};

/// A copy of the keys of a store, with the clock `now`.
///
/// # Panics
/// If the store's snapshot cannot be read.
#[must_use]
pub fn load_keys(store: &StoreHost, now: Now) -> Keyspace {
    let (mut keyspace, mut snapshot) =
        (Keyspace::new(now, Rng::from_seed([0; 32])), store.snapshot());
    let file: Vec<u8> = std::iter::from_fn(|| snapshot.next_part()).flatten().collect();
    assert!(Loader::default().receive(&mut keyspace, &file).expect("own file"), "it has an end");
    keyspace
}

/// The list of each key.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Content(Vec<Vec<u64>>);

impl Content {
    pub fn of(store: &StoreHost) -> Self {
        let mut keyspace = load_keys(store, Now::START);
        let (lrange, caller) =
            (command::find(b"lrange").expect("known"), Caller::new(ClientId(0), Rights::all()));
        let list = |key| {
            let name = format!("key{key}");
            let args: OwnedArguments =
                [&b"lrange"[..], name.as_bytes(), b"0", b"-1"].into_iter().collect();
            let (at, mut reply) = (keyspace.locate(name.as_bytes()), Vec::new());
            keyspace.run(lrange, args.borrow(), at, &caller, &mut reply);
            let reply = String::from_utf8(reply).expect("text");
            reply
                .lines()
                .skip(2)
                .step_by(2)
                .map(|number| number.parse().expect("a number"))
                .collect()
        };
        Self((0..KEYS).map(list).collect())
    }

    /// The numbers in all lists.
    pub fn writes(&self) -> impl Iterator<Item = u64> {
        self.0.iter().flatten().copied()
    }

    fn has(&self, it: &Acknowledgement) -> bool {
        self.0[it.write.key].get(it.length - 1) == Some(&it.write.number)
    }
}

#[derive(Debug)]
struct Acknowledgement {
    write: Operation,
    /// Length of the list after the write.
    length: usize,
    store: usize,
    time: Instant,
    /// A position in the replication stream at or after the write. Empty once the slot has moved to
    /// another shard.
    stream: String,
    offset: u64,
}

#[derive(Default)]
pub(super) struct Laws {
    /// Time of the latest promotion of each store. The first primaries have none.
    pub promotions: BTreeMap<usize, Instant>,
    /// Whether an operator has promoted a replica without pausing its primary. Both may then
    /// acknowledge writes.
    pub is_forced: bool,
    /// Whether a primary of the mode `manual` may return in the middle of its failover. It may then
    /// acknowledge writes beside its successor.
    pub has_passing_faults: bool,
    /// All acknowledgements, by the number of their write.
    acknowledged: BTreeMap<u64, Acknowledgement>,
    /// Store that has acknowledged the latest write of each key, and when.
    writers: BTreeMap<usize, (usize, Instant)>,
    /// For each primary, the writes that its files must keep, in order.
    promised: BTreeMap<usize, Vec<u64>>,
    /// Stores that have lost their power since they last read their files.
    unpowered: BTreeSet<usize>,
    /// For each running replica, the last position at which it had all keys of its primary.
    pub received: BTreeMap<usize, (String, u64)>,
    /// The epochs of the mode `auto` whose primaries have begun.
    pub epochs: BTreeSet<shards::Epoch>,
    /// Writes that a failover was allowed to lose.
    lost: BTreeSet<u64>,
    /// Time of the last start of each store.
    pub started: BTreeMap<usize, Instant>,
    /// The newest map of the mode `auto`: its version, and for each key the lineage of its shard.
    owners: (LogIndex, Vec<Option<Lineage>>),
    /// For each key, the version of the map with which its latest write was acknowledged.
    versions: BTreeMap<usize, LogIndex>,
}

/// Whether a message of the bus is a vote. Bytes 12 and 13 contain its type.
pub(super) fn is_vote(frame: &[u8]) -> bool {
    frame[12..14] == [0, 6]
}

/// Whether two stores both own the slot of a key. A slot that one of them migrates does not count,
/// because that store writes only the keys that it still has.
pub(super) fn share_a_slot(one: &SlotMap, other: &SlotMap) -> bool {
    static SLOTS: LazyLock<[u16; KEYS]> = LazyLock::new(|| std::array::from_fn(key_slot));
    let owns = |map: &SlotMap, slot| map.is_mine(slot) && !map.migrating.contains_key(&slot);
    SLOTS.iter().any(|slot| owns(one, *slot) && owns(other, *slot))
}

/// Checks that a vote is durable, so that a restarted store cannot vote again in the same epoch.
pub(super) fn check_vote(frame: &[u8], nodes_file: &str) -> Result<(), String> {
    let vote = Message::decode(frame).expect("own messages are valid");
    assert_eq!(vote.body, Body::FailoverAuthAck);
    let (file, epoch) = (
        NodesFile::parse(nodes_file.as_bytes()).expect("own nodes file"),
        vote.header.current_epoch,
    );
    if file.last_vote_epoch >= epoch {
        Ok(())
    } else {
        Err(format!("vote: not durable in epoch {epoch}"))
    }
}

/// The slot of a key of the clients.
#[must_use]
pub fn key_slot(key: usize) -> u16 {
    slots::slot(format!("key{key}").as_bytes())
}

/// Whether two streams of the mode `auto` have the same lineage.
pub(super) fn is_same_shard(one: &str, other: &str) -> bool {
    one[..16] == other[..16]
}

impl Laws {
    pub fn allows_two_writers(&self) -> bool {
        self.is_forced || self.has_passing_faults
    }

    pub fn acknowledge(
        &mut self,
        time: Instant,
        store: usize,
        probe: StoreProbe<'_>,
        write: Operation,
        length: usize,
    ) -> Result<(), String> {
        let (stream, offset) = (probe.stream.to_owned(), probe.replication.offset);
        self.acknowledged
            .insert(write.number, Acknowledgement { write, length, store, time, stream, offset });
        if !probe.replication.is_replica {
            self.promised.entry(store).or_default().push(write.number);
        }
        let previous =
            self.writers.insert(write.key, (store, time)).map_or(store, |(previous, _)| previous);
        let is_older = match probe.map_version {
            Some(version) => self.versions.insert(write.key, version) >= Some(version),
            None => self.promotions.get(&store) <= self.promotions.get(&previous),
        };
        if previous != store && is_older && !self.allows_two_writers() {
            return Err(format!(
                "one writer: store {store} acknowledges {write:?}, although {previous} has replaced it"
            ));
        }
        Ok(())
    }

    /// Follows the role of a store, and checks its keys when it has become a primary.
    pub fn end_turn(
        &mut self,
        store: usize,
        probe: StoreProbe<'_>,
        content: impl FnOnce() -> Content,
    ) -> Result<(), String> {
        if probe.replication.is_replica {
            self.promised.remove(&store);
            if probe.replication.has_synced {
                self.received.insert(store, (probe.stream.to_owned(), probe.replication.offset));
            }
            return Ok(());
        }
        let Some((stream, offset)) = self.received.remove(&store) else { return Ok(()) };
        let content = content();
        self.check_positions(store, &content)?;
        let mut received =
            self.acknowledged.values().filter(|it| it.stream == stream && it.offset <= offset);
        let missing = received.find(|it| !content.has(it));
        missing.map_or(Ok(()), |it| {
            Err(format!("promotion: store {store} at offset {offset} lacks {it:?}"))
        })
    }

    /// Checks the keys of the winner of a planned failover on the bus.
    pub fn check_handover(
        &self,
        predecessor: usize,
        store: usize,
        content: &Content,
    ) -> Result<(), String> {
        let promised = self.promised.get(&predecessor).into_iter().flatten();
        let missing = promised.map(|number| &self.acknowledged[number]).find(|it| !content.has(it));
        match missing {
            Some(it) if !self.is_forced => Err(format!("handover: store {store} lacks {it:?}")),
            _ => Ok(()),
        }
    }

    /// Notes the keys whose slots have moved. Their writes no longer bind the stores that had them.
    pub fn note_moved_slots(&mut self, map: &Map) {
        if map.version <= self.owners.0 {
            return;
        }
        let owner = |key| map.owner("default", key_slot(key)).map(|(_, shard)| shard.lineage);
        let owners: Vec<_> = (0..KEYS).map(owner).collect();
        for it in self.acknowledged.values_mut() {
            let old = self.owners.1.get(it.write.key).copied().flatten();
            if old.zip(owners[it.write.key]).is_some_and(|(old, new)| old != new) {
                it.stream.clear();
            }
        }
        for promised in self.promised.values_mut() {
            promised.retain(|number| !self.acknowledged[number].stream.is_empty());
        }
        self.owners = (map.version, owners);
    }

    /// Checks the keys of a store that begins an epoch of a shard. It must have the writes that
    /// were acknowledged from the time `since` on, and with `has_floor` those that have moved to
    /// it, unless an earlier failover has lost them.
    pub fn begin_epoch(
        &mut self,
        (store, lineage): (usize, Lineage),
        content: &Content,
        (since, has_floor): (Option<Instant>, bool),
    ) -> Result<(), String> {
        let is_own = |it: &&Acknowledgement| self.owners.1[it.write.key] == Some(lineage);
        for it in self.acknowledged.values().filter(is_own).filter(|it| !content.has(it)) {
            let is_due =
                has_floor && it.stream.is_empty() || since.is_some_and(|since| it.time >= since);
            if self.lost.insert(it.write.number) && is_due {
                return Err(format!("promotion: store {store} leads without {it:?}"));
            }
        }
        Ok(())
    }

    /// Checks the keys of a primary at the end: no write is missing, unless a failover has lost it,
    /// and none is repeated.
    pub fn check_primary(
        &self,
        store: usize,
        lineage: Lineage,
        content: &Content,
    ) -> Result<(), String> {
        let is_own = |key: usize| self.owners.1[key] == Some(lineage);
        let mut due = self
            .acknowledged
            .values()
            .filter(|it| is_own(it.write.key) && !self.lost.contains(&it.write.number));
        if let Some(it) = due.find(|it| !content.has(it)) {
            return Err(format!("move: store {store} lacks {it:?}"));
        }
        let is_wrong = |(key, list): &(usize, &Vec<u64>)| {
            BTreeSet::from_iter(*list).len() < list.len() || !is_own(*key) && !list.is_empty()
        };
        let wrong = content.0.iter().enumerate().find(is_wrong);
        wrong.map_or(Ok(()), |(key, _)| {
            Err(format!("move: store {store} has a wrong copy of key{key}"))
        })
    }

    pub fn forget_files(&mut self, store: usize) {
        self.promised.remove(&store);
    }

    pub fn end_process(&mut self, store: usize) {
        self.received.remove(&store);
    }

    pub fn lose_power(&mut self, store: usize) {
        self.unpowered.insert(store);
    }

    pub fn check_positions(&self, store: usize, content: &Content) -> Result<(), String> {
        for (length, number) in content.0.iter().flat_map(|list| (1..).zip(list)) {
            if let Some(it) = self.acknowledged.get(number).filter(|it| it.length != length) {
                return Err(format!("position: store {store} has {it:?} at {length}"));
            }
        }
        Ok(())
    }

    pub fn check_restart(
        &mut self,
        store: usize,
        content: &Content,
        persist: Persist,
    ) -> Result<(), String> {
        let promised = self.promised.entry(store).or_default();
        let last = promised.last().map(|number| self.acknowledged[number].time).unwrap_or_default();
        let lacks_a_second = self.unpowered.remove(&store) && persist == Persist::Everysec;
        let may_be_lost =
            |it: &Acknowledgement| lacks_a_second && last.since(it.time) <= Duration::from_secs(1);
        let mut all = promised.iter().map(|number| &self.acknowledged[number]);
        let lost = all.find(|it| !content.has(it) && !may_be_lost(it));
        promised.retain(|number| content.has(&self.acknowledged[number]));
        lost.map_or(Ok(()), |it| {
            Err(format!("restart: store {store} has lost {it:?}, and wrote until {last}"))
        })
    }

    pub fn all_keys_written_since(&self, since: Instant) -> bool {
        self.writers.len() == KEYS && self.writers.values().all(|(_, time)| *time > since)
    }

    pub fn writers_since(&self, since: Instant) -> BTreeSet<usize> {
        self.acknowledged.values().filter(|it| it.time > since).map(|it| it.store).collect()
    }

    /// Numbers of acknowledged writes: all of them, and those that none of these stores has.
    pub fn count(&self, contents: &[Content]) -> (usize, usize) {
        let lost =
            self.acknowledged.values().filter(|it| !contents.iter().any(|content| content.has(it)));
        (self.acknowledged.len(), lost.count())
    }
}
