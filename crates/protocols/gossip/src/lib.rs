//! Gossip: cluster membership and failure detection.
//!
//! # The problem
//!
//! Every node must know the other nodes, their addresses and whether they are alive. This must work
//! without a coordinator, on every side of a partition, and at a cost per node that does not grow
//! with the cluster. A dead node cannot be told apart from a slow or disconnected one. So a node is
//! first suspected, notified, and given time to refute.
//!
//! Gossip informs, Raft decides. The membership view controls routing and display; by itself it
//! never changes the set of Raft voters.
//!
//! # Roles
//!
//! All nodes are equal. A *member* is a node as it appears in another node's member list. It is
//! *present* if it is alive or suspect. Once per interval a node *probes* one member. It cycles
//! through all members in an order that is shuffled after each round. A *seed* is an address at
//! which a node looks for its first members; it has no other role.
//!
//! ```text
//! member = record, incarnation, state
//! record = node id, generation, version, description (addresses, roles, protocol versions, a few opaque facts)
//! state  = Alive | Suspect | Down | Left
//! ```
//!
//! A node is identified by its id. Its *generation* changes at each start. Its *version* grows with
//! each change of its description, for example a new address. Its *incarnation* grows when it
//! refutes a report that it is suspect or down. Only the node itself raises these numbers. Other
//! nodes may only report `Suspect` or `Down` for an incarnation they have received.
//!
//! # Messages
//!
//! | message | from → to | if it is lost |
//! |---|---|---|
//! | `Probe`, `Ack` | prober ⇄ target | after the probe timeout, other members probe the target |
//! | `IndirectProbe`, `Nack` | prober ⇄ helpers | there are several; a missing nack lowers the prober's own health, not the target's |
//! | `Gossip` | any node → a few | every node that receives an update sends it several times |
//! | `Digest`, `Summary`, `Delta` | two nodes, periodically | the next exchange finds the same difference |
//!
//! Updates (`Update`) are piggybacked on the messages of the first three rows. They fill the
//! remaining bytes of a datagram, starting with the updates that were sent least often. Every
//! message may be duplicated, delayed or reordered; `Member::merge` tolerates this.
//!
//! # A death, step by step
//!
//! 1. The next node that probes the dead node gets no ack, and asks three other members (*helpers*)
//!    to probe it. The prober gets three nacks and no ack, and suspects the dead node at the end of
//!    the probe interval. The suspicion spreads as an update. Every probe of the suspect also
//!    carries the suspicion (Lifeguard's *buddy system*).
//! 2. If the suspect is alive, it raises its incarnation. This update ends the suspicion on every
//!    node that receives it.
//! 3. Every node that suspects it waits `max − (max − min) · log(c + 1) / log(K + 1)` for a
//!    refutation, where `c` other nodes independently confirmed the suspicion. Then it declares the
//!    node down, which is another update. A member that is down stays listed for a while, and other
//!    nodes occasionally try to reach it.
//!
//! A node that gets too few replies first assumes that the fault is its own (Lifeguard's *local
//! health*). Each missing nack, each refutation that it has to make and each late `Wake` lengthens
//! its probe interval and timeout by one step. Each ack shortens them by one step. A late `Wake`
//! means that the process was paused. The node then extends all suspicions by the length of the
//! pause, because it could not receive refutations in that time.
//!
//! # Exchange
//!
//! Piggybacked updates can miss a few nodes. A periodic *exchange* (push-pull anti-entropy) brings
//! these nodes up to date, and also nodes that were disconnected. Two nodes compare hashes of
//! buckets, then versions in the buckets that differ, and then send the differences. If their views
//! are equal, the exchange costs one message. A node without members receives the full list at
//! once. If an exchange reports a present member as `Down`, the receiver only suspects it, because
//! the sender may have been partitioned. An exchange that found changes is soon followed by another
//! one.
//!
//! Messages of an exchange may be long. Compressing them is the job of the transport.
//!
//! # Reconnecting
//!
//! * A node without live members contacts its seeds and the members that are down, with exponential
//!   backoff and jitter.
//! * Other nodes occasionally start an exchange with a member that is down, or with a seed that is
//!   not a member. After a partition one such contact is enough: both nodes learn that they are
//!   listed as down, refute, and spread the members of their sides.
//! * A message from an unlisted node is answered with an exchange. A node that is listed as down
//!   and sends a message is notified that it is listed as down.
//!
//! # Two nodes with one id
//!
//! This happens if a data directory is copied. The other nodes list only the later generation. When
//! the node with the earlier generation sends from an address that they do not list, they reply
//! with the listed record. That node cannot tell a duplicate from one of its own earlier runs, so
//! it takes the listed generation plus one. The duplicate then reacts in the same way. Generations
//! normally come from a clock, so one that is exactly one above a node's own reveals a duplicate.
//! Both nodes then report [`Event::DuplicateId`] and stop answering each other.
//!
//! # Invariants
//!
//! ```text
//! merge:      commutative, associative, idempotent
//!             a later generation replaces the whole member; else record = max by (version, content),
//!             (incarnation, state) = max
//! growth:     (generation, incarnation) of a listed member never decrease
//! origin:     only node n issues generations, incarnations, versions and Left of n
//! suspicion:  state(m) = Suspect  ⇔  a suspicion of (generation(m), incarnation(m)) exists, by another node than m
//! rounds:     the probe order holds exactly the present members; each is probed within 2n − 1 intervals
//! updates:    at most one queued per member; each node sends it at most λ · ceil(log10(n + 1)) times
//! self:       a node does not list itself; Left ⇔ it no longer participates
//! ```
//!
//! [`Gossip::check`] verifies the invariants that need no history: `suspicion`, `self`, the probe
//! order and the queued updates. Tests call it after every scenario and after every random message.
//!
//! # Limits
//!
//! * [`MEMBERS_LEN_MAX`]: the member that has been down or left for longest is removed. If all are
//!   present, new members are rejected and counted.
//! * [`RELAYS_LEN_MAX`]: further indirect probes are rejected.
//! * [`OUTPUTS_LEN_MAX`]: messages are dropped, and changes are replaced by [`Event::Overflowed`].
//! * [`EXCHANGE_BYTES_MAX`]: the next exchange sends the rest.
//!
//! A message that is inconsistent or belongs to another cluster is rejected as a whole with an
//! [`Error`], and counted.
//!
//! # Theory and measurement
//!
//! Measured with this crate's code on a simulated network in virtual time (`cargo test -p gossip`,
//! `cargo run -p gossip --example measure --release`):
//!
//! ```text
//!                                          3 nodes       10      100     1000
//! first suspicion of a dead node, mean      1.68 s     1.85     1.99     1.67    theory 1.66, 1.87, 2.00 (50 nodes)
//!   99th percentile                         3.57 s     4.17     4.73     2.50    a model of the rounds: 3.22, 4.74
//! down in all views, mean                   5.69 s     6.34    10.35    14.24    shortest suspicion 4, 4, 8, 12 s
//! updates everywhere, rounds of 200 ms, p99 1.0        2.6      4.0      5.2     theory -, 3, 6, 7 (500 nodes)
//!   with 30 % loss                          4.2        4.6      8.5      133     theory -, -, 7, 9 (500 nodes)
//! bytes per node and second, idle           90         90       93       111     28 per datagram included
//!   with full exchanges                     97        118      394      3189
//!   busy (updates each second, restarts)    500        974     1359      1767
//!   busy with full exchanges               504       1001     1770      5299
//! a cluster forms from three seeds          0.1 s      0.1      0.7      5.9
//! two halves merged after a cut             4.6 s      1.4      2.8     10.8
//! ```
//!
//! No healthy node is declared down in ten minutes with 10 % loss, or with some nodes that
//! repeatedly stop receiving or hang for 12 s. This holds at 10, 30 and 100 nodes. Without local
//! health and long suspicions, healthy nodes are declared down hundreds of times.
//!
//! Updates spread faster than in theory because they also travel on probes and acks, and nodes do
//! not wait for a common round. With 30 % loss, a thousand nodes suspect each other so often that
//! suspicions and refutations fill the datagrams; then exchanges spread the updates. With 10 % loss
//! this does not happen (4.9 rounds). At 1000 nodes the first suspicion is earlier than in theory
//! because only five runs were made.
//!
//! # Differences from the papers and from other implementations
//!
//! * No fallback probe over TCP (unlike memberlist), because the transport may already be TCP.
//! * No second broadcast of a suspicion to all confirmers, and no author in "dead" messages. A
//!   confirmation counts once per node.
//! * The exchange interval does not grow with the cluster (unlike in memberlist), because comparing
//!   equal views costs almost nothing.
//! * Generations are an addition. SWIM only has incarnations, so there a restarted node must first
//!   learn its previous incarnation from its peers.
//! * An exchange starts with a digest. memberlist and Serf always send the full state; chitchat
//!   sends the versions of all nodes.
//! * Nothing is stored; after a restart a node has only its seeds. Keys, encryption and admission
//!   belong to the transport. The cluster number in each message only separates two clusters that
//!   share addresses.
//! * Round-trip times, weights and zones do not influence the choice of targets.
//!
//! Sources: A. Das, I. Gupta, A. Motivala, *SWIM* (DSN 2002): probes, suspicion, infection. A.
//! Dadgar, J. Phillips, J. Currey, *Lifeguard* (arXiv 1707.00788): local health, suspicion times,
//! buddy. A. Demers et al., *Epidemic algorithms* (PODC 1987): push, push-pull, anti-entropy.
//! Defaults: HashiCorp memberlist.
#![no_std]
#![forbid(unsafe_code)]
extern crate alloc;
#[cfg(test)]
extern crate std;

mod error;
mod exchange;
mod health;
mod join;
mod logarithm;
mod member;
mod merge;
mod message;
mod probe;
mod receive;
mod record;
mod send;
mod settings;
mod spread;
mod surface;
mod suspicion;
mod table;
mod wire;

pub use error::Error;
pub use exchange::EXCHANGE_BYTES_MAX;
pub use member::{Member, State};
pub use merge::DUPLICATE_REPORT_INTERVAL;
pub use message::{
    BUCKETS_LEN_MAX, Body, Bucket, CONFIRMERS_LEN_MAX, Delta, Digest, Entry, MEMBERS_LEN_MAX,
    Message, Seq, Summary, UPDATES_LEN_MAX, Update,
};
pub use probe::RELAYS_LEN_MAX;
pub use record::{
    ADDRESS_BYTES_MAX, ADDRESSES_LEN_MAX, Address, Description, FACT_BYTES_MAX, FACTS_LEN_MAX,
    Fact, Generation, Incarnation, NUMBER_MAX, Protocols, RECORD_BYTES_MAX, Record, RecordVersion,
    Roles,
};
pub use settings::{Exchange, Settings};
pub use surface::{Change, Counters, Event, Input, OUTPUTS_LEN_MAX, Output, SEEDS_LEN_MAX};
pub use wire::{MESSAGE_BYTES_MAX, WIRE_VERSION};

use alloc::{collections::VecDeque, sync::Arc, vec::Vec};
use base::{Duration, Instant, Now, Rng};
use health::Health;
use join::Seeds;
use merge::DuplicateQuietUntil;
use probe::Probes;
use spread::Spread;
use suspicion::Suspicions;
use table::MemberTable;

/// Due times of the periodic tasks; `None` while there is nothing to do.
#[derive(Clone, Copy, Debug, Default)]
struct Timers {
    probe: Option<Instant>,
    gossip: Option<Instant>,
    exchange: Option<Instant>,
    reconnect: Option<Instant>,
    join: Option<Instant>,
}

/// Participation of this node in the cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Participation {
    Active,
    /// The node announces its departure and ignores messages.
    Leaving {
        until: Instant,
    },
    Gone,
}

/// One node's membership view and failure detector.
#[derive(Debug)]
pub struct Gossip {
    settings: Settings,
    rng: Rng,
    own: Member,
    participation: Participation,
    table: MemberTable,
    suspicions: Suspicions,
    spread: Spread,
    health: Health,
    probes: Probes,
    seeds: Seeds,
    timers: Timers,
    /// Earliest time for the next exchange with an unknown node.
    greet_after: Instant,
    duplicate_quiet_until: DuplicateQuietUntil,
    /// Whether the message being processed is this node's first contact with the cluster. The
    /// members that it brings are then not gossiped on.
    joining: bool,
    /// Number of changes to the member list.
    changes_count: u64,
    counters: Counters,
    outputs: VecDeque<Output>,
    overflowed: bool,
}

impl Gossip {
    /// Creates a node without members that starts to contact its seeds. Without seeds it waits
    /// until another node contacts it.
    ///
    /// # Errors
    /// If the settings, the description or the seeds are invalid.
    pub fn new(
        now: Now,
        settings: Settings,
        description: Description,
        seeds: Vec<Address>,
        rng: Rng,
    ) -> Result<Self, Error> {
        settings.check()?;
        description.check()?;
        let (node, generation) = (settings.node, settings.generation);
        let record = Record { generation, version: RecordVersion(1), node, description };
        let own =
            Member { record: Arc::new(record), incarnation: Incarnation(0), state: State::Alive };
        let seeds = Seeds::new(seeds, settings.join_backoff_min)?;
        let timers = Timers { join: Some(now.instant), ..Timers::default() };
        Ok(Self {
            health: Health::new(settings.health_max),
            settings,
            rng,
            own,
            participation: Participation::Active,
            table: MemberTable::default(),
            suspicions: Suspicions::default(),
            spread: Spread::default(),
            probes: Probes::default(),
            seeds,
            timers,
            greet_after: now.instant,
            duplicate_quiet_until: None,
            joining: false,
            changes_count: 0,
            counters: Counters::default(),
            outputs: VecDeque::new(),
            overflowed: false,
        })
    }

    /// Processes one input.
    pub fn step(&mut self, now: Now, input: Input) {
        self.detect_pause(now.instant);
        match input {
            Input::Wake => self.wake(now),
            Input::Received { from, message } => self.received(now, from, message),
            Input::Join { seeds } => self.join(now, seeds),
            Input::Leave => self.leave(now),
            Input::SetLocal(description) => self.set_local(now, description),
        }
    }

    /// Next output, in order of occurrence.
    pub fn poll(&mut self) -> Option<Output> {
        let output = self.outputs.pop_front();
        if output.is_none() && self.overflowed {
            self.overflowed = false;
            return Some(Output::Event(Event::Overflowed));
        }
        output
    }

    /// Latest time for the next `Wake`.
    #[must_use]
    pub fn deadline(&self) -> Option<Instant> {
        let Timers { probe, gossip, exchange, reconnect, join } = self.timers;
        match self.participation {
            Participation::Active => [
                probe,
                gossip,
                exchange,
                reconnect,
                join,
                self.probes.deadline(),
                self.suspicions.deadline(),
            ]
            .into_iter()
            .flatten()
            .min(),
            Participation::Leaving { until } => {
                Some(gossip.map_or(until, |gossip| gossip.min(until)))
            }
            Participation::Gone => None,
        }
    }

    /// This node's own member entry, as it is sent to other nodes.
    #[must_use]
    pub fn own(&self) -> &Member {
        &self.own
    }

    /// All other listed members, by id.
    pub fn members(&self) -> impl Iterator<Item = &Member> {
        self.table.iter().map(|listed| &listed.member)
    }

    /// Returns a listed member. This node itself is not listed.
    #[must_use]
    pub fn member(&self, node: base::NodeId) -> Option<&Member> {
        self.table.get(node)
    }

    /// Smoothed round-trip times of the probes, by member. Members that have never answered a probe
    /// are missing.
    pub fn round_trips(&self) -> impl Iterator<Item = (base::NodeId, Duration)> {
        let times = |listed: &table::Listed| Some((listed.member.node(), listed.round_trip?));
        self.table.iter().filter_map(times)
    }

    /// Number of members that are alive or suspect, including this node.
    #[must_use]
    pub fn present_len(&self) -> usize {
        self.table.present_len() + 1
    }

    /// Local health score: 0 is healthy, [`Settings::health_max`] the worst. The probe interval and
    /// timeout are multiplied by the score plus one.
    #[must_use]
    pub fn health(&self) -> u32 {
        self.health.score()
    }

    /// Number of updates in the gossip queue.
    #[must_use]
    pub fn news_len(&self) -> usize {
        self.spread.len()
    }

    /// Counters since the start.
    #[must_use]
    pub fn counters(&self) -> Counters {
        self.counters
    }

    /// Verifies the invariants of the current state. For tests and simulators.
    ///
    /// # Panics
    /// If an invariant is broken.
    pub fn check(&self) {
        self.table.check();
        self.spread.check();
        let suspects = self.members().filter(|member| member.state == State::Suspect);
        let mut suspects_len = 0;
        for suspect in suspects {
            suspects_len += 1;
            let suspicion = self.suspicions.get(suspect.node()).expect("suspect ⇒ suspicion");
            assert_eq!(
                (suspicion.generation, suspicion.incarnation),
                (suspect.generation(), suspect.incarnation)
            );
            assert!(!suspicion.by().is_empty() && !suspicion.by().contains(&suspect.node()));
        }
        assert_eq!(suspects_len, self.suspicions.len(), "suspicion ⇒ suspect");
        for node in self.spread.iter() {
            assert!(
                node == self.own.node() || self.table.get(node).is_some(),
                "queued updates are of listed members"
            );
        }
        assert!(self.table.get(self.own.node()).is_none(), "a node does not list itself");
        assert_eq!(self.own.state == State::Left, self.participation != Participation::Active);
        let idle = self.table.present_len() == 0 || self.participation != Participation::Active;
        assert_eq!(self.timers.probe.is_none(), idle, "probing ⇔ other members are present");
    }

    fn wake(&mut self, now: Now) {
        let due = |timer: Option<Instant>| timer.is_some_and(|at| at <= now.instant);
        match self.participation {
            Participation::Gone => return,
            Participation::Leaving { .. } => {
                if due(self.timers.gossip) {
                    self.gossip(now);
                }
                self.finish_leaving(now);
                return;
            }
            Participation::Active => {}
        }
        self.probe_wake(now);
        if due(self.timers.probe) {
            self.probe_tick(now);
        }
        // Expired suspicions are handled after the probe, because a failed probe can confirm a
        // suspicion and so shorten it.
        self.end_suspicions(now);
        if due(self.timers.exchange) {
            self.exchange_tick(now);
        }
        if due(self.timers.reconnect) {
            self.reconnect_tick(now);
        }
        if due(self.timers.join) {
            self.join_tick(now);
        }
        if due(self.timers.gossip) {
            self.gossip(now);
        }
    }

    /// Detects that this process was paused, from an input that arrives long after the deadline.
    /// The node could not receive refutations during the pause, so all suspicions are extended.
    fn detect_pause(&mut self, now: Instant) {
        let Some(due) = self.deadline() else { return };
        let lost = now.since(due);
        if lost < self.health.scale(self.settings.probe_timeout) {
            return;
        }
        self.counters.pauses += 1;
        self.health.worsen(1);
        self.suspicions.postpone(lost);
        self.probes.abandon();
        let Timers { probe, gossip, exchange, reconnect, join } = &mut self.timers;
        for timer in [probe, gossip, exchange, reconnect, join] {
            *timer = timer.map(|at| at.max(now));
        }
    }

    fn set_local(&mut self, now: Now, description: Description) {
        if let Err(error) = description.check() {
            self.refuse(None, error);
            return;
        }
        if description == self.own.record.description {
            return;
        }
        let Record { generation, version, node, description: _ } = *self.own.record;
        let version = RecordVersion(version.0 + 1);
        self.own.record = Arc::new(Record { generation, version, node, description });
        self.spread(now, node, true);
    }

    /// A random wait below `longest`.
    fn random_below(&mut self, longest: Duration) -> Duration {
        let nanos = u64::try_from(longest.as_nanos()).unwrap_or(u64::MAX).max(1);
        Duration::from_nanos(self.rng.below(nanos))
    }
}
