//! The runtime of one node, independent of sockets, clocks and threads.
//!
//! A `Host` contains the node (behind a lock), the views that are read without this lock, the sessions of all connections,
//! and the job queues for the disk and the worker threads. The `server` crate connects a host to real sockets, clocks and
//! files. The `sim` crate connects it to simulated ones, so the simulator tests the code that is shipped. This crate opens
//! no sockets, reads no clock, and starts no tasks or threads.
//!
//! # Path of a request
//!
//! ```text
//!  deliver(request) ─► session ─► answered from the views ───────────────► outbox ─► signal
//!                         │ request
//!                         ▼
//!                       lanes ─► node, stepped by the current thread ─► views replaced
//!                                                                    ─► disk jobs ─► disk_signal
//!                                                                    ─► inboxes ─► session ─► outbox
//! ```
//!
//! Inputs for the node wait in lanes, which are queues of different priority. Normally, the thread that delivers an input
//! also processes it. If another thread holds the node's lock, that thread processes the input, because it checks the lanes
//! again after it has released the lock. So an input never stays queued until a later input arrives.
//!
//! The timer is the exception: it steps only the node, and leaves the sessions to another thread ([`Host::wake_node`]).
//!
//! # Lock order
//!
//! ```text
//! node                ─► links, lanes, views, inboxes, job queues
//! links               ─► lanes, views, job queues
//! shedding            ─► views, connections
//! connections         ─► slots
//! state of a session  ─► lanes, slots, its inbox and outbox, streams, inbox of the UDP session
//! UDP session         ─► lanes, its inbox and outbox
//! ```
//!
//! A thread that holds a lock on the left may take the locks on its right. A thread holds at most one of these three locks
//! at a time: the node, the state of one session, and the UDP session. So the lock order has no cycle. The locks of timers,
//! sets and queues are taken last and held briefly. Wakers must not call back into `run`, because they are called while
//! some of these locks are held.
//!
//! # Other nodes
//!
//! The module `links` dials other nodes, limits the bytes queued for them, and sends and receives snapshots. Its
//! documentation lists the duties of the code that owns the sockets.
//!
//! # Failures
//!
//! An `Output::Halt` or a panic in the node stops only this node. After that, `halted` returns the reason, all sessions and
//! links are closed, and later calls do nothing. Other hosts in the process continue. A panic in a session is counted and
//! closes only the connection of that session, because sessions share no state.
#![forbid(unsafe_code)]
// In this crate, a public item with a clear name needs no comment.
#![allow(missing_docs)]

mod anonymous_clients;
mod auditing;
mod backup;
mod cache;
mod checks;
mod counters;
mod denials;
mod disk;
mod disk_queue;
mod drive;
mod identity;
mod interceptor;
mod known_addresses;
mod lanes;
pub mod limits;
mod links;
mod load;
mod mutex;
mod notices;
mod password_reset;
mod probe;
mod reload;
mod scrape;
mod session;
mod signal;
mod start;
mod stores;
mod token_keys;
mod view;
mod work;

pub use auditing::AuditLines;
pub use backup::{BACKUPS_MAX, BackupJob, OpenedBackup};
pub use cache::{CacheCall, CacheRequests};
pub use counters::{
    AGENTS_MAX, Agent, BUCKETS_US, Histogram, HistogramCounts, HostCounters, PushCounts,
};
pub use denials::Denials;
pub use disk::{
    BackupSummary, DiskDone, DiskLane, DiskWorkers, IncomingSnapshotId, LogWorker, OpenedDisk,
    OutgoingSnapshotId, QueuedJob, RecoverError, RestoreError, RestoredNode, SnapshotDone,
    SnapshotJob, Survivor, TableWorker, restore_backup, verify_backup,
};
pub use drive::panic_text;
pub use identity::{IdentityCall, IdentityRequests};
pub use interceptor::Interceptor;
pub use lanes::{LANE_LEN_MAX, PEERS_BYTES_MAX, PEERS_LEN_MAX};
pub use limits::{JOURNAL_BYTES_MAX, LOG_BYTES_MAX, Limits, RENDERED_BYTES_MAX};
pub use links::{
    AcceptError, BULK_BYTES_MAX, BadFrame, Dial, FRAME_BYTES_MAX, Flow, INBOUNDS_LEN_MAX,
    InboundId, KeyName, LinkCounters, LinkCounts, LinkId, LinkState, Reading, SNAPSHOTS_SENT_MAX,
    URGENT_BYTES_MAX, message_in_frame,
};
pub use naming::{Check, Checker};
pub use node::{Halt, HaltKind, MemberNotice, Notice, consensus::ELECTION_TIMEOUT, disk_headroom};
pub use password_reset::PasswordReset;
pub use probe::Probe;
pub use reload::ReloadRequests;
pub use scrape::{Gauges, LinkGauge, NAMESPACES_SHOWN_MAX, NamespaceCounts};
pub use session::{
    ALL_STREAMS_BYTES_MAX, Arrival, Chunk, DATAGRAMS_LEN_MAX, Datagram, STREAM_BYTES_MAX,
    STREAM_PATIENCE, Sending, StoreMail, StreamId, StreamLimits, TransportId,
};
pub use signal::{Signal, Signals};
pub use start::{ClusterSettings, Settings, StartError, StartedHost, password};
pub use stores::PUBLISHED_BYTES_MAX;
pub use work::{BCRYPT_COST, WORK_LEN_MAX, Work, WorkResult, hash_password};

use base::{ConnectionId, Engine, HybridTime, Instant, NodeId, Now, Rng};
use lanes::Lanes;
use mutex::lock;
use node::Node;
use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    sync::{
        Arc, Mutex,
        atomic::{AtomicBool, AtomicU64, AtomicUsize},
    },
};
use view::ViewStore;

/// One node with its sessions, links, views and job queues.
pub struct Host {
    id: NodeId,
    engine: Engine,
    boot: HybridTime,
    settings: Settings,
    node: Mutex<NodeCell>,
    lanes: Mutex<Lanes>,
    views: ViewStore,
    connections: Mutex<BTreeMap<TransportId, session::OpenConnection>>,
    /// All sessions. Each session has a `ConnectionId` of its own, even if several share a connection.
    slots: Mutex<BTreeMap<ConnectionId, Arc<dyn session::AnySlot>>>,
    udp: session::Udp,
    links: Mutex<links::Links>,
    /// Whether reading is paused on any connection from a peer.
    inbounds_paused: AtomicBool,
    connections_opened: AtomicU64,
    connections_open: Arc<AtomicUsize>,
    /// Value of `ConnectionId::counter` in the most recently issued id.
    last_client: AtomicU64,
    /// Sessions that ended in a panic. Each one is a bug.
    sessions_broken: AtomicU64,
    clients: session::Clients,
    shedding: Mutex<session::Shedding>,
    load: Mutex<load::LoadHistory>,
    /// Sessions that are notified about changes of the access tables.
    access_watchers: Mutex<BTreeSet<ConnectionId>>,
    timers: Mutex<Timers>,
    disk_jobs: Mutex<disk_queue::DiskQueues>,
    checks: Mutex<Vec<Check>>,
    work: Mutex<work::WorkQueue>,
    /// Random source for salts, ids and keys. It has its own lock, so that sessions need not wait for the node.
    salts: Mutex<Rng>,
    halted: Mutex<Option<Halt>>,
    /// Notices for operators that have not been fetched yet.
    notices: Mutex<VecDeque<Notice>>,
    denials: Mutex<Denials>,
    auditing: auditing::Auditing,
    anonymous_clients: Mutex<anonymous_clients::AnonymousClients>,
    /// Requests of clients to reload the settings.
    pub reloads: ReloadRequests,
    /// Requests of clients to identity providers.
    pub identity_requests: IdentityRequests,
    /// Requests of clients to the cache.
    pub cache_requests: CacheRequests,
    stores: stores::StoreInboxes,
    /// Counts the running backups through its reference count: each running backup holds a clone of this `Arc`.
    backups: Arc<()>,
    damage: storage::Damage,
    /// Whether the node knows about `damage`.
    is_damage_reported: AtomicBool,
    /// Whether the preparations of [`Self::leave`] are complete.
    left: AtomicBool,
    generated_password: Mutex<Option<GeneratedPassword>>,
    pub counters: HostCounters,
    /// Wake the tasks and threads that drive this host.
    pub signals: Signals,
}

/// Password that this node has proposed for the first administrator.
struct GeneratedPassword {
    text: String,
    /// Hash of `text`, once a worker has computed it.
    hash: Option<Arc<str>>,
}

/// State behind the node's lock.
struct NodeCell {
    node: Node,
    rng: Rng,
    /// Upper bound for the hybrid times that the node issues. Before the clock reaches this bound, a higher bound is queued
    /// for the disk.
    ceiling: HybridTime,
    /// Time at which the ceiling was last raised.
    ceiling_raised: Instant,
    /// Data that is passed to the node once the state tables are loaded. `None` afterwards.
    restoring: Option<start::Restoring>,
    interceptor: Box<dyn Interceptor>,
    /// Whether the Raft engine has been offered a snapshot from a peer, and has not yet installed or rejected it.
    offered: bool,
    /// The last `Input::DiskPending`.
    disk_pending_since: Option<Instant>,
}

/// Due times of the node, the sessions and the periodic tasks.
#[derive(Default)]
struct Timers {
    node: Option<Instant>,
    sessions: BTreeSet<(Instant, ConnectionId)>,
    /// Time of the next `QueuedJob::Reclaim`.
    reclaim: Option<Instant>,
    udp: Option<Instant>,
    links: Option<Instant>,
    /// Time at which the next batch of clients is moved to other nodes.
    moves: Option<Instant>,
    /// Time at which a lagging node asks the next clients to move.
    shedding: Option<Instant>,
    /// Next search for clients that read too slowly.
    slow_clients: Option<Instant>,
    /// Time at which repeated logins and denials are recorded.
    audit: Option<Instant>,
    /// Sessions that have received outputs in `Host::wake_node`, and wait for `Host::wake_sessions`.
    ready: session::Ready,
    /// Whether `Host::wake_sessions` was requested and has not ended. Meanwhile its timers are no deadlines.
    is_waking_sessions: bool,
    /// The last result of `Host::alarm`.
    alarm: Option<Instant>,
}

impl Timers {
    fn first(&self) -> Option<Instant> {
        let of_sessions = self.first_of_sessions().filter(|_| !self.is_waking_sessions);
        [self.node, self.reclaim, self.links, of_sessions].into_iter().flatten().min()
    }

    fn first_of_sessions(&self) -> Option<Instant> {
        let session = self.sessions.first().map(|(at, _)| *at);
        [session, self.udp, self.moves, self.shedding, self.slow_clients, self.audit]
            .into_iter()
            .flatten()
            .min()
    }
}

impl Host {
    /// Places an interceptor between the host and its node. The host must not have processed an input yet.
    pub fn intercept(&self, interceptor: Box<dyn Interceptor>) {
        lock(&self.node).interceptor = interceptor;
    }

    #[must_use]
    pub fn id(&self) -> NodeId {
        self.id
    }

    /// Consensus engine that this node runs.
    #[must_use]
    pub fn engine(&self) -> Engine {
        self.engine
    }

    /// Time at which `wake` must be called, if nothing else happens before.
    #[must_use]
    pub fn deadline(&self) -> Option<Instant> {
        lock(&self.timers).first()
    }

    /// Time until which a timer may sleep, unless `signals.timer` is raised. It is `deadline`, or an earlier deadline that was
    /// withdrawn. So requests that each set and withdraw a deadline do not each wake the timer.
    #[must_use]
    pub fn alarm(&self, now: Instant) -> Option<Instant> {
        let mut timers = lock(&self.timers);
        timers.alarm = timers.alarm.filter(|at| *at > now).into_iter().chain(timers.first()).min();
        timers.alarm
    }

    /// Whether the node answers the clients that reach it.
    #[must_use]
    pub fn is_ready(&self) -> bool {
        self.views.read_status().ready && self.halted().is_none()
    }

    /// Whether the node has applied everything that was committed before its start, and has not found its own removal.
    #[must_use]
    pub fn is_confirmed_member(&self) -> bool {
        self.views.read_status().caught_up
            && self.views.cluster().is_some_and(|view| !view.removed.contains(&self.id()))
    }

    /// Health of the node, as `/readyz` reports it.
    #[must_use]
    pub fn health(&self) -> Arc<edge::Health> {
        edge::Views::health(&self.views)
    }

    /// Makes the node unready, so that load balancers send no new clients. It serves as before.
    pub fn announce_stop(&self, now: Now) {
        self.push_input(node::Input::Stopping);
        self.run(now, &[]);
    }

    /// Reason why the node halted, or `None` while it runs.
    #[must_use]
    pub fn halted(&self) -> Option<Halt> {
        lock(&self.halted).clone()
    }

    /// Begins to hand the cache primaries over. [`Self::leave`] waits for that until `limit` has passed.
    pub fn hand_over_primaries(&self, now: Now, limit: base::Duration) {
        self.push_input(node::Input::HandOverPrimaries(limit));
        self.run(now, &[]);
    }

    /// Prepares the node to stop. The node transfers its leadership and announces its departure to the peers. `has_left`
    /// returns `true` when this is done; how long that takes depends on the peers.
    pub fn leave(&self, now: Now) {
        self.push_input(node::Input::Leave);
        self.run(now, &[]);
    }

    /// Whether the preparations of [`Self::leave`] are complete.
    #[must_use]
    pub fn has_left(&self) -> bool {
        self.left.load(std::sync::atomic::Ordering::Relaxed)
    }

    /// Lets the election timer expire now. Only simulations call this.
    pub fn expire_election_timer(&self, now: Now) {
        self.push_input(node::Input::ElectionTimeout);
        self.run(now, &[]);
    }

    /// Returns the generated password of the first administrator. Only the first call can return it, so call this method
    /// when the node is ready.
    ///
    /// A password is generated only at the first start of a cluster, and only if no password is configured. If the leader
    /// changes during this start, several nodes generate a password. The password that reaches the Raft log first is valid,
    /// and only its node returns it.
    #[must_use]
    pub fn take_generated_password(&self) -> Option<String> {
        let GeneratedPassword { text, hash } = lock(&self.generated_password).take()?;
        let access = edge::Views::access(&self.views);
        let administrator = access.users.get(access::ADMINISTRATOR)?;
        (hash.as_ref() == Some(&administrator.password_hash)).then_some(text)
    }

    /// Raised when a disk worker should take its jobs.
    #[must_use]
    pub fn disk_signal(&self, lane: DiskLane) -> &Signal {
        &self.signals.disk[lane as usize]
    }

    /// Takes the jobs that a disk worker may run now, in order. Unless there are none, `disk_done` must follow.
    #[must_use]
    pub fn take_disk_jobs(&self, lane: DiskLane) -> Vec<QueuedJob> {
        lock(&self.disk_jobs).take(lane)
    }

    /// Takes the next job for a worker thread. Skips jobs of connections that are closed.
    #[must_use]
    pub fn take_work(&self) -> Option<Work> {
        loop {
            let work = lock(&self.work).pop()?;
            let is_closed = |(session, _): &(ConnectionId, _)| self.slot(*session).is_none();
            match &work.owner {
                work::WorkOwner::Sessions(requests) if requests.iter().all(is_closed) => {}
                work::WorkOwner::Sessions(_) | work::WorkOwner::Node => return Some(work),
            }
        }
    }

    /// Number of open connections.
    #[must_use]
    pub fn connections_open(&self) -> usize {
        self.connections_open.load(std::sync::atomic::Ordering::Relaxed)
    }

    fn slot(&self, session: ConnectionId) -> Option<Arc<dyn session::AnySlot>> {
        lock(&self.slots).get(&session).cloned()
    }

    fn halt(&self, halt: Halt) {
        lock(&self.halted).get_or_insert(halt);
        lock(&self.timers).reclaim = None;
        let connections: Vec<session::OpenConnection> =
            lock(&self.connections).values().cloned().collect();
        for open in connections {
            open.connection.close();
        }
        self.end_links();
        self.signals.state.raise();
    }
}
