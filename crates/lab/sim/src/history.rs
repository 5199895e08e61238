//! The history of a run: everything that the checkers read.

use crate::world::{Endpoint, NodeStatus};
use base::{Duration, Instant};
use std::collections::{BTreeMap, BTreeSet};

/// All events of a run, in order of time.
pub type History = [(Instant, Event)];

#[derive(Clone, Debug)]
pub enum Event {
    /// The published views of a node were compared with views built from scratch.
    Audited {
        machine: usize,
        outdated: Vec<String>,
    },
    Client {
        client: usize,
        /// Machine of the client's current or last connection.
        machine: usize,
        event: ClientEvent,
    },
    /// A connection that carried registrations was lost while the host was running.
    ConnectionLost {
        client: usize,
        machine: usize,
    },
    /// A machine sent a client the request to use another node. The client may be dead.
    AskedToMove {
        client: usize,
        machine: usize,
    },
    /// A host stopped.
    Down {
        machine: usize,
        /// Whether the disk keeps everything that was written, durable or not.
        data_kept: bool,
    },
    /// A host started.
    Up {
        machine: usize,
    },
    /// A host became ready to serve.
    Ready {
        machine: usize,
    },
    ClockChanged {
        machine: usize,
        /// Positive if the clock was set forwards.
        by_ms: i64,
    },
    Paused {
        machine: usize,
        duration: Duration,
    },
    /// A disk became full, or has free space again.
    DiskFull {
        machine: usize,
        full: bool,
    },
    /// A hung or slow disk completes no job for this time.
    DiskStalled {
        machine: usize,
        duration: Duration,
    },
    /// Other machines cannot connect to this one, for this time at most.
    PeerPortBlocked {
        machine: usize,
        duration: Duration,
    },
    /// A disk returned to an earlier state.
    DiskRestored {
        machine: usize,
        /// The state is from this moment or later.
        as_of: Instant,
    },
    /// A bit of the warm-start snapshot flipped, so the host ignores a part of the snapshot at its
    /// next start.
    WarmStartDamaged {
        machine: usize,
    },
    /// A machine got an empty disk; its former data is lost.
    DiskReplaced {
        machine: usize,
    },
    /// A scan: the simulator read all configs and service lists that a host serves. A host is
    /// scanned when it becomes ready, and again at the end of the run. In a cluster, only the last
    /// scan has configs, which are read shortly before the lists.
    Scanned {
        machine: usize,
        /// Content by key, for all keys that could be read; `None` if the config does not exist.
        configs: BTreeMap<String, Option<String>>,
        lists: Vec<ServiceList>,
    },
    /// The network was cut or mended in one direction.
    LinkChanged {
        from: Endpoint,
        to: Endpoint,
        cut: bool,
    },
    LinkReset {
        from: usize,
        to: usize,
        /// The engine decides what a reset may disturb.
        engine: base::Engine,
        /// Highest one-way latency of the link.
        latency: Duration,
    },
    LatencyChanged {
        from: usize,
        to: usize,
        max: Duration,
    },
    StatusChanged {
        machine: usize,
        status: NodeStatus,
    },
    /// A leader applied a change of the voters or learners.
    MembersChanged {
        machine: usize,
        engine: base::Engine,
    },
    /// A node applied entries of the Raft log.
    Applied {
        machine: usize,
        /// Last applied log index.
        applied: u64,
        /// Hash of the replicated state.
        hash: u64,
    },
    /// A host stopped by itself.
    Halted {
        machine: usize,
        reason: String,
    },
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Instance {
    pub service: String,
    /// `ip:port`.
    pub address: String,
}

/// The way in which an instance ended. It determines how soon the instance must disappear from
/// lists.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum InstanceEnd {
    /// The server acknowledged the deregistration.
    Deregistered,
    /// Its client closed the connection.
    Disconnected,
    /// Its client disappeared without a message.
    Silent,
    /// Its HTTP client stopped sending beats.
    NoBeats,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ServiceList {
    pub service: String,
    /// Version of the list (`lastRefTime`).
    pub version: u64,
    pub addresses: BTreeSet<String>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ConfigOp {
    Publish {
        content: String,
        /// md5 that the current content must have (CAS), if any.
        cas: Option<String>,
    },
    Remove,
    Query,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// The write was acknowledged.
    Done,
    /// The read returned this content; `None` if the config does not exist.
    Found(Option<String>),
    /// The read returned this content, marked as stale.
    FoundStale(Option<String>),
    /// The condition of a publish was not met; nothing changed.
    Conflict,
    /// The request was rejected with this message; nothing changed.
    Refused(String),
    /// There was no reply, or the reply does not show whether the request took effect.
    Unknown,
}

/// Step in the registration or deregistration of a persistent instance.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PersistentStep {
    /// The registration is about to be sent.
    RegisterSent,
    /// The server acknowledged the registration.
    Registered,
    /// The deregistration is about to be sent.
    DeregisterSent,
    /// The server acknowledged the deregistration.
    Deregistered,
}

/// Event of a lock, as one client sees it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LockEvent {
    Requested,
    /// The client received the lock.
    Granted {
        token: u64,
        /// End of the lease, counted from the request.
        until: Instant,
    },
    Renewed {
        token: u64,
        /// New end of the lease, counted from the request.
        until: Instant,
    },
    /// The server replied that the client does not hold the lock.
    Lost {
        token: u64,
    },
    /// The client is about to send the release of the lock.
    ReleaseSent {
        token: u64,
    },
}

/// Event of a client: a request, a reply, or a list that it received.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ClientEvent {
    /// The registration of an instance is about to be sent.
    RegisterSent(Instance),
    /// The server acknowledged the registration.
    Registered(Instance),
    /// The instance may be missing from lists from now on: its client deregisters it or lost its
    /// connection.
    Leaving(Instance),
    /// The instance ended and must disappear from lists.
    Ended(Instance, InstanceEnd),
    /// Reply to a list request, and the time of the request.
    Listed(Instant, ServiceList),
    /// Service list received by push.
    Pushed(ServiceList),
    /// A config request is about to be sent.
    ConfigSent {
        /// Number of the request, unique within the client.
        number: u64,
        key: String,
        op: ConfigOp,
    },
    ConfigReplied {
        /// Number of the request in `ConfigSent`.
        number: u64,
        outcome: Outcome,
    },
    /// A step in the registration or deregistration of a persistent instance.
    Persistent(Instance, PersistentStep),
    /// The client starts to listen for changes of these keys.
    ListenSent {
        /// Number of the request, unique within the client.
        number: u64,
        /// Keys, and the md5 of the client's copy of each; empty if it has none.
        copies: Vec<(String, String)>,
    },
    /// The server accepted the listener and reports which keys differ already.
    ListenReplied {
        /// Number of the request in `ListenSent`.
        number: u64,
        /// Keys whose content differs from the client's copy.
        changed: Vec<String>,
        /// Whether the reply is marked as stale. The server's content may then be older than the
        /// client's copy.
        stale: bool,
    },
    /// The client was notified that a key changed.
    Notified {
        key: String,
    },
    /// The connection is lost. The client receives no notifications until it listens again.
    Disconnected,
    Lock {
        key: String,
        event: LockEvent,
    },
    /// The client writes to a register that rejects tokens smaller than the greatest one received.
    FencedWrite {
        /// Key of the lock and of the register.
        key: String,
        token: u64,
    },
    /// A host answers a read with a named consistency level, or the client gives up on it.
    LevelRead(Box<crate::clients::LevelRead>),
    /// A reply that contradicts itself.
    Contradiction(String),
}
