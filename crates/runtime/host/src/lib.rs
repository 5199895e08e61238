//! The runtime of one node, independent of sockets, clocks and threads.
//!
//! A `Host` contains the node (behind a lock), the views that are read without this lock, the
//! sessions of all connections, and the job queues for the disk and the worker threads. The
//! `server` crate connects a host to real sockets, clocks and files. The `sim` crate connects it to
//! simulated ones, so the simulator tests the code that is shipped. This crate opens no sockets,
//! reads no clock, and starts no tasks or threads.
//!
//! # Path of a request
//!
//! ```text
//!  deliver(request) ─► session ─► answered from the views ───────────────► outbox ─► signal
//!                         │ request
//!                         ▼
//!                       lanes ─► node, stepped by the current thread ─► views replaced
//!                                                                    ─► disk jobs ─► signal
//!                                                                    ─► inboxes ─► session ─► outbox
//! ```
//!
//! Inputs for the node wait in lanes, which are queues of different priority. Normally, the thread
//! that delivers an input also processes it. If another thread holds the node's lock, that thread
//! processes the input, because it checks the lanes again after it has released the lock. So an
//! input never stays queued until a later input arrives.
//!
//! The timer is the exception: it steps only the node, and leaves the sessions to another thread
//! ([`Host::wake_node`]). It also works off a burst of expensive inputs, one batch at a time, so
//! that heartbeats are sent and received in between.
//!
//! # Components
//!
//! The `README.md` of this crate draws the components, and states what each owns and the order of
//! their locks.
//!
//! # Other nodes
//!
//! The module `links` dials other nodes, limits the bytes queued for them, and sends and receives
//! snapshots. Its documentation lists the duties of the code that owns the sockets.
//!
//! # Failures
//!
//! An `Output::Halt` or a panic in the node stops only this node. After that, [`Lifecycle::halted`]
//! returns the reason, all sessions and links are closed, and later calls do nothing. Other hosts
//! in the process continue. A panic in a session is counted and closes only the connection of that
//! session, because sessions share no state.
#![forbid(unsafe_code)]
// In this crate, a public item with a clear name needs no comment.
#![allow(missing_docs)]

mod anonymous_clients;
mod auditing;
mod backup;
mod cache;
mod clock;
mod counters;
mod denials;
mod disk;
mod disk_jobs;
mod disk_queue;
mod driver;
mod first_secrets;
mod identity;
mod inputs;
mod interceptor;
mod lanes;
mod lifecycle;
pub mod limits;
mod links;
mod load;
mod mutex;
mod notices;
mod outbound;
mod password_reset;
mod probe;
mod random;
mod reload;
mod scrape;
mod session;
mod signal;
mod start;
mod stores;
mod timers;
mod token_keys;
mod view;
mod wiring;
mod work;

pub use auditing::{AuditLines, Auditor};
pub use backup::{BACKUPS_MAX, BackupJob, OpenedBackup};
pub use cache::{CacheCall, CacheRequests};
pub use counters::{
    AGENTS_MAX, Agent, BUCKETS_US, Histogram, HistogramCounts, HostCounters, PushCounts,
};
pub use denials::{DenialLog, Denials};
pub use disk::{
    BackupSummary, CLOCK_VALUE, DiskDone, DiskLane, DiskWorkers, IncomingSnapshotId, LogWorker,
    OpenedDisk, OutgoingSnapshotId, QueuedJob, RecoverError, RestoreError, RestoredNode,
    SnapshotDone, SnapshotJob, Survivor, TableWorker, restore_backup, verify_backup,
};
pub use disk_jobs::DiskJobs;
pub use driver::panic_text;
pub use first_secrets::{FirstSecrets, password};
pub use identity::{IdentityCall, IdentityRequests};
pub use interceptor::Interceptor;
pub use lanes::{LANE_LEN_MAX, PEERS_BYTES_MAX, PEERS_LEN_MAX};
pub use lifecycle::Lifecycle;
pub use limits::{JOURNAL_BYTES_MAX, LOG_BYTES_MAX, Limits, RENDERED_BYTES_MAX};
pub use links::{
    AcceptError, BULK_BYTES_MAX, BadFrame, Dial, FRAME_BYTES_MAX, Flow, INBOUNDS_LEN_MAX,
    InboundId, KeyName, LinkCounters, LinkCounts, LinkId, LinkState, Links, Reading,
    SNAPSHOTS_SENT_MAX, URGENT_BYTES_MAX, message_in_frame,
};
pub use naming::{Check, Checker};
pub use node::{
    BackupCounts, Halt, HaltKind, MemberNotice, Notice, consensus::ELECTION_TIMEOUT, disk_headroom,
};
pub use notices::Notices;
pub use outbound::{Checks, Deliveries, OutboundCalls};
pub use password_reset::PasswordReset;
pub use probe::Probe;
pub use reload::ReloadRequests;
pub use scrape::{Gauges, LinkGauge, NAMESPACES_SHOWN_MAX, NamespaceCounts};
pub use session::{
    ALL_STREAMS_BYTES_MAX, Arrival, Chunk, Clients, Connections, DATAGRAMS_LEN_MAX, Datagram,
    STREAM_BYTES_MAX, STREAM_PATIENCE, Sending, Sessions, StoreMail, StreamId, StreamLimits,
    TransportId, Udp,
};
pub use signal::Signal;
pub use start::{ClusterSettings, Settings, StartError, StartedHost};
pub use stores::{PUBLISHED_BYTES_MAX, StoreInboxes};
pub use timers::Timers;
pub use view::ViewStore;
pub use work::{
    BCRYPT_COST, HEAVY_LEN_MAX, WORK_LEN_MAX, Work, WorkLane, WorkQueue, WorkResult, hash_password,
};

use base::{Engine, NodeId};
use driver::Driver;
use lanes::Lanes;
use load::LoadHistory;
use std::sync::Arc;

/// One node with the components around it.
///
/// A call that can step the node is a method of the host. All other calls go directly to a public
/// component: the caller listens to its signal, takes its work, or reads its state.
pub struct Host {
    id: NodeId,
    engine: Engine,
    driver: Driver,
    lanes: Arc<Lanes>,
    load: Arc<LoadHistory>,
    pub lifecycle: Arc<Lifecycle>,
    pub views: Arc<ViewStore>,
    pub timers: Arc<Timers>,
    pub connections: Arc<Connections>,
    pub sessions: Arc<Sessions>,
    pub clients: Arc<Clients>,
    pub udp: Arc<Udp>,
    pub links: Arc<Links>,
    pub disk: Arc<DiskJobs>,
    pub work: Arc<WorkQueue>,
    pub checks: Arc<Checks>,
    pub deliveries: Arc<Deliveries>,
    pub stores: Arc<StoreInboxes>,
    pub reloads: Arc<ReloadRequests>,
    pub identity_requests: Arc<IdentityRequests>,
    pub cache_requests: Arc<CacheRequests>,
    pub notices: Arc<Notices>,
    pub auditor: Arc<Auditor>,
    pub denials: Arc<DenialLog>,
    pub first_secrets: Arc<FirstSecrets>,
    pub counters: Arc<HostCounters>,
}

impl Host {
    /// Places an interceptor between the host and its node. The host must not have processed an
    /// input yet.
    pub fn intercept(&self, interceptor: Box<dyn Interceptor>) {
        self.driver.intercept(interceptor);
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
}
