//! Settings, inputs and outputs of a [`StoreHost`](super::StoreHost).

use super::{DiskJob, DiskReport, DiskWorker, Encoding, ReplyBytes};
use crate::{
    AccountReply, AccountRequest, BusOrder, Facts, LinkRequest, LogLevel, Membership,
    MigrationRequest, MigrationResult, PreferredEndpoint, ReplicationEvent, ReplicationStatus,
    ResourceUsage, ScriptSettings, SlowWriter,
};
use aof::Directory;
use base::{Budget, Duration, Instant, Limit, Network, RequestId, Reservation};
use edge::{CacheReply, CacheRequest, CacheStatus};
use keyspace::{ClientId, EvictionPolicy};
use std::{rc::Rc, sync::Arc};

/// Everything that a store gets at its start. The default is a store in memory, without login and
/// memory limit.
#[derive(Clone)]
pub struct Setup {
    /// Facts for `INFO` and `HELLO`. The host sets `run_id`, `login` and `anonymous_from`.
    pub facts: Facts,
    /// Settings that can change later.
    pub settings: Settings,
    /// Budget for output that clients have not read. The store shares it with its node.
    pub output_budget: Budget,
    /// User and password for the primary, if the store becomes a replica.
    pub primary_login: Option<(String, String)>,
    /// `None` if the keys are only in memory.
    pub files: Option<(Arc<dyn Directory>, Persist)>,
    /// Lines as in `redis.conf`, for the settings that `CONFIG SET` and `REPLICAOF` change.
    pub config: Vec<String>,
    /// The place for the file of `CONFIG REWRITE`.
    pub config_directory: Option<Arc<dyn Directory>>,
    /// `None` if the store is no member of a Redis Cluster, and therefore owns all slots.
    pub cluster: Option<(Membership, PreferredEndpoint)>,
    /// Measures commands and the slices of scripts, within a step. No promise about data depends on
    /// it.
    pub stopwatch: Rc<dyn Fn() -> Instant>,
    /// Reads CPU time and memory, for `INFO`.
    pub read_usage: Rc<dyn Fn() -> ResourceUsage>,
    /// Shows the caller who blocks the store, also within a step.
    pub slow_writer: SlowWriter,
}

impl Default for Setup {
    fn default() -> Self {
        let (eviction, scripts) = Default::default();
        Self {
            facts: Facts::default(),
            settings: Settings {
                memory_bytes_max: usize::MAX,
                key_bytes_max: keyspace::KEY_BYTES_DEFAULT,
                eviction,
                scripts,
                login: false,
                anonymous_from: Vec::new(),
            },
            output_budget: Budget::new(usize::MAX),
            primary_login: None,
            files: None,
            config: Vec::new(),
            config_directory: None,
            cluster: None,
            stopwatch: Rc::new(Instant::default),
            read_usage: Rc::new(ResourceUsage::default),
            slow_writer: SlowWriter::default(),
        }
    }
}

/// Settings that can change while a store runs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Settings {
    /// Limit for keys and values.
    pub memory_bytes_max: usize,
    /// Maximum length of a key that clients write.
    pub key_bytes_max: usize,
    /// Chooses the keys to evict at the limit.
    pub eviction: EvictionPolicy,
    /// Whether scripts run, and for how long.
    pub scripts: ScriptSettings,
    /// Whether clients must log in. A change closes all connections.
    pub login: bool,
    /// Networks whose clients may use keys, channels and scripts without a login. Removing a
    /// network closes its anonymous connections.
    pub anonymous_from: Vec<Network>,
}

/// When changes become durable; Redis's `appendfsync`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Persist {
    /// Within a second. The kernel has them before the reply is sent.
    Everysec,
    /// Before the reply is sent.
    Always,
}

/// A source of inputs that the caller can leave unread for a while.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Source {
    /// Sockets of clients, and their listener: the time for a login runs from
    /// [`StoreHost::connect`](super::StoreHost::connect).
    Clients,
    /// Socket to the primary.
    Primary,
    /// Inputs from other threads, except [`Input::Disk`], which is always wanted.
    Mail,
}

/// Input of a store.
pub enum Input<'a> {
    /// The deadline has passed.
    Wake,
    /// Bytes from a client.
    Received(ClientId, &'a [u8]),
    /// A client has closed its side. It still receives the replies that are due.
    Ended(ClientId),
    /// A socket has not accepted all output at once, or has accepted more of it since. Until it has
    /// accepted all, the client's commands wait.
    Sent {
        /// Owner of the socket.
        client: ClientId,
        /// Whether no output is left.
        is_all: bool,
    },
    /// A connection has ended.
    Closed {
        /// Owner of the socket.
        client: ClientId,
        /// Whether the caller has closed it, because too much output was unread.
        is_too_slow: bool,
    },
    /// The caller has refused a connection because of a limit.
    Rejected,
    /// The connection to the primary is open.
    PrimaryOpened,
    /// Bytes from the primary.
    FromPrimary(&'a [u8]),
    /// The connection to the primary has ended or could not be opened, for this reason.
    PrimaryClosed(String),
    /// Answers [`Output::Account`].
    Account(ClientId, AccountReply),
    /// New users and permissions.
    Access(Arc<access::View>),
    /// Replaces the settings, after a reload.
    Settings(Settings),
    /// Request of an operator, whose rights are checked. [`Output::Reply`] follows.
    Request(RequestId, CacheRequest),
    /// Slot map, lease or role.
    Cluster(BusOrder),
    /// Slot map, lease and role in the mode `auto`. A [`ToNode::Report`] follows.
    Order(Box<shards::Order>),
    /// Messages that clients of other stores have published, and their room in the queue to this
    /// store.
    Published(Arc<[shards::Publication]>, Reservation),
    /// Answers [`Output::Migrate`].
    Migrated(MigrationResult),
    /// Progress of the [`DiskWorker`].
    Disk(DiskReport),
    /// The space for the files has changed.
    DiskSpace(crate::DiskSpace),
    /// Answers [`Output::Encode`].
    Encoded(Box<Encoding>),
    /// CPU time of a turn. `INFO` shows the longest.
    TurnTook(Duration),
}

impl Input<'_> {
    /// Whether the input runs no command, and therefore needs no turn.
    pub(super) fn is_bookkeeping(&self) -> bool {
        matches!(self, Self::Sent { .. } | Self::Closed { .. } | Self::Rejected | Self::TurnTook(_))
    }
}

/// Output of a store. The caller drops outputs for connections that it has closed.
pub enum Output<'a> {
    /// Send bytes to a client.
    Send(ClientId, ReplyBytes<'a>),
    /// Close a connection after its output is sent.
    Close(ClientId),
    /// Close a connection at once.
    Abort(ClientId),
    /// Open or close the connection to the primary.
    Primary(LinkRequest),
    /// Send bytes to the primary.
    ToPrimary(Vec<u8>),
    /// Ask the node to check a password or to change a user.
    Account(AccountRequest),
    /// Pass this to the audit log of the node.
    Audit(crate::Audited),
    /// Add a client to the node's list of anonymous clients.
    Anonymous(crate::AnonymousUse),
    /// A command has failed at this limit.
    Rejected(Limit),
    /// Pass this to the plane `shards` of the node, in order.
    Node(ToNode),
    /// Answers [`Input::Request`].
    Reply(RequestId, CacheReply),
    /// Send keys to another store.
    Migrate(MigrationRequest),
    /// The keys are loaded. Run this worker, on another thread.
    StartDisk(Box<DiskWorker>),
    /// Pass a job to the worker, in order.
    Disk(DiskJob),
    /// Call [`Encoding::run`] on another thread.
    Encode(Box<Encoding>),
    /// Write a line to the log.
    Notice(Notice),
    /// The store must read its files again: call [`StoreHost::restart`](super::StoreHost::restart).
    Restart,
    /// The files cannot be read. Close all connections, and drop the store.
    Failed(aof::Error),
}

/// Message of a store to its node, in the mode `auto`.
#[derive(Clone, Debug, PartialEq)]
pub enum ToNode {
    /// State of the store.
    Report(shards::Report),
    /// Memory and CPU time of the slots of a primary.
    Load(shards::Load),
    /// A primary has learned this about the writes of its predecessor.
    PromotionEvent(shards::PromotionEvent),
    /// Messages for the subscribers of the other stores.
    Publish(Arc<[shards::Publication]>),
    /// A client has sent `CLUSTER FAILOVER` or `CLUSTER MIGRATESLOTS`.
    Request(shards::Request),
}

/// An event for the log of the node.
#[derive(Debug)]
pub enum Notice {
    /// The files are read.
    Loaded {
        /// Number of keys.
        keys: u64,
        /// Size of the files.
        read_bytes: u64,
        /// Size of an incomplete command that was removed from the end of the log.
        cut_bytes: u64,
    },
    /// The keys of the file at this path, from the store's directory, were not read.
    FileIgnored(String),
    /// The log cannot be written, so writes are refused.
    DiskFailed(aof::Error),
    /// The log can be written again.
    DiskRecovered,
    /// The files had writes that the cache has lost, and were moved to this path in the store's
    /// directory.
    SetAside(String),
    /// A spare could not set its files aside. They stay where they are.
    SetAsideFailed(aof::Error),
    /// `SAVE` or `BGSAVE` has failed.
    DumpFailed(aof::Error),
    /// A new base could not be written. The old files stay in use.
    BaseFailed(aof::Error),
    /// A replica or the primary has connected or disconnected.
    Replication(ReplicationEvent),
    /// These lines of [`crate::CONFIG_FILE`] override the settings.
    Overridden(Vec<String>),
    /// `CONFIG REWRITE` has failed for this reason.
    RewriteFailed(String),
    /// The keys take this many percent of the memory limit, and the policy is `noeviction`.
    MemoryLow(u64),
    /// A script has called `redis.log`.
    Script(LogLevel, String),
    /// Scripts have reached their limit of log lines, so further ones are dropped for a few
    /// seconds.
    ScriptLogLimited,
}

/// Values for metrics.
#[derive(Clone, Copy, Debug)]
pub struct StoreStatus {
    /// Statistics for operators.
    pub cache: CacheStatus,
    /// Whether clients wait for a script or for the disk.
    pub is_busy: bool,
    /// Whether values are being moved, which frees pages of the allocator.
    pub is_defragmenting: bool,
    /// Largest [`Input::TurnTook`] since the start, or since `CONFIG RESETSTAT`.
    pub longest_turn: Duration,
}

/// State of the replication, for checkers.
#[derive(Clone, Copy, Debug)]
pub struct StoreProbe<'a> {
    /// Role and offset.
    pub replication: ReplicationStatus,
    /// Id of the stream that the offset belongs to.
    pub stream: &'a str,
    /// Whether the files are being replaced, after a full sync or a disk error. Until then, no
    /// change becomes durable.
    pub replaces_files: bool,
    /// The epoch whose writes the store may acknowledge until this time, in the mode `auto`.
    pub lease: Option<(shards::Epoch, Instant)>,
    /// Version of its map, in the mode `auto`.
    pub map_version: Option<base::LogIndex>,
    /// Whether it holds the commands of slots whose owner is about to change.
    pub pauses_slots: bool,
}
