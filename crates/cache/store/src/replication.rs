//! Replication. A store can be the primary or the replica of another store, or of a Redis or Valkey
//! server.
//!
//! A primary sends its replicas one stream of bytes. The stream contains the *log*: the changes
//! that commands have made (their *effects*), encoded as commands. An offset is a position in this
//! stream, in bytes.
//!
//! A replica that reconnects sends `PSYNC` with the id of the stream and its own offset. If the id
//! matches and the offset is still in the primary's backlog, the stream continues there (partial
//! synchronisation). Otherwise, the replica first receives an RDB file with a snapshot of all keys,
//! and then the stream from the moment of that snapshot (full synchronisation).
//!
//! A replica passes the received stream on unchanged, so its own replicas have the same offsets.
//! When a replica is promoted, it gives the stream a new id. The old id stays valid up to the
//! offset of the promotion, so other replicas of the old primary can continue without a full
//! synchronisation.

mod backlog;
mod client_writes;
mod delivery;
mod durable;
mod failover_command;
mod follower;
mod guards;
mod info;
mod key_events;
mod link;
mod offset_requests;
mod position;
mod replicas;
mod stream_ids;
mod transfer;

pub(crate) use delivery::EFFECT_BYTES_MAX;
pub(crate) use durable::LogProgress;
pub(crate) use failover_command::{Failover, FailoverStep};
pub use follower::{Follower, FollowerInput, FollowerOutput};
pub(crate) use key_events::KEY_EVENTS;
pub(crate) use link::{Link, LinkStatus, PrimaryAddress, Upstream};
pub use link::{LinkObstacle, LinkRequest};
pub(crate) use position::{Mark, number_in};
pub(crate) use replicas::{FullSync, Replica, ReplicaState, ReplicaWait};

use crate::{
    Store,
    clients::Clients,
    pause::{PauseSource, Pauses},
    persistence::Persistence,
    role::RoleState,
};
use backlog::Backlog;
use base::{Duration, Instant, Rng};
use client_writes::ClientWrites;
pub use client_writes::IMPORT_LEASE;
use data_encoding::HEXLOWER;
use guards::Guards;
use keyspace::{Arguments, ClientId, Database, Keyspace, write_command};
use offset_requests::OffsetRequests;
use shards::StoreName;
use std::{
    collections::{BTreeMap, VecDeque},
    mem,
};
use stream_ids::StreamIds;

/// Default of `repl-ping-replica-period`, as in Redis.
const PING_INTERVAL: Duration = Duration::from_secs(10);

/// State of the replication, for the cluster bus.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ReplicationStatus {
    /// Offset up to which a primary has written the replication stream, or a replica has applied
    /// it.
    pub offset: u64,
    /// Whether this store follows a primary.
    pub is_replica: bool,
    /// Time at which the store last received a part of its primary's stream. `None` until the store
    /// has all keys of the primary.
    pub primary_contact: Option<Instant>,
    /// Whether the store has the keys of its primary. True for a primary.
    pub has_synced: bool,
}

/// Replication event, to be written to the server's diagnostic log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ReplicationEvent {
    /// A replica has all keys and receives the stream.
    ReplicaOnline(String),
    /// The connection of a replica has ended.
    ReplicaLost(String),
    /// A replica was disconnected, because it reads the stream too slowly or has been silent for
    /// too long.
    ReplicaTooSlow(String),
    /// The connection to the source of a move has ended, or could not be opened.
    ImportFailed {
        /// The primary that has the slots.
        source: StoreName,
        /// Reason why there is no connection.
        reason: String,
    },
    /// A full synchronisation has ended: the store has received all keys of its primary.
    Synced {
        /// Host and port of the primary.
        primary: String,
        /// Number of keys.
        keys: usize,
    },
    /// The store has resumed the stream of its primary by a partial synchronisation.
    Continued(String),
    /// The connection to the primary has ended. The store connects again.
    Lost {
        /// Host and port of the primary.
        primary: String,
        /// Reason why the connection has ended.
        reason: String,
    },
    /// A command of its shard's primary has failed on this store, so their keys differ. It begins a
    /// full synchronisation.
    Diverged {
        /// Host and port of the primary.
        primary: String,
        /// The command and the error.
        reason: String,
    },
    /// The store has refused a command of its primary. It keeps its keys, and does not connect
    /// again by itself.
    Stopped {
        /// Host and port of the primary.
        primary: String,
        /// The command and the error.
        reason: String,
    },
}

/// Numbers of synchronisations since the start, for `INFO`.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct SyncCounts {
    pub full: u64,
    pub partial: u64,
    /// Requests for a partial synchronisation that were answered with a full synchronisation.
    pub refused: u64,
    /// Replicas that were disconnected because they read too slowly or were silent for too long.
    pub too_slow: u64,
}

/// The stream of a store, and those who receive it or wait for it. The link to a primary belongs to
/// the role.
#[derive(Debug)]
pub(crate) struct Replication {
    rng: Rng,
    ids: StreamIds,
    backlog: Backlog,
    /// The database that the stream has selected at the end of the backlog.
    database: Database,
    /// End of the stream after the last turn.
    turn_end: u64,
    /// Encoded changes that `flush_log` has already taken from the store. `Self::take_log`
    /// passes them to its caller, which writes them to the append-only file.
    taken: Vec<u8>,
    /// Pub/Sub messages that clients have published and that are not in the stream yet.
    messages: Vec<u8>,
    pub client_writes: ClientWrites,
    replicas: BTreeMap<ClientId, Replica>,
    /// Connections of replicas that must be closed at once, without sending their remaining output.
    dropped: Vec<ClientId>,
    next_ping: Instant,
    /// Interval at which the primary writes a `PING` to the stream, so that replicas know that it
    /// is alive.
    ping_interval: Duration,
    /// Whether `SELECT 0` must precede the next command in the stream. Replicas expect a `SELECT`
    /// after the RDB file.
    needs_select: bool,
    pub guards: Guards,
    failover: Option<Failover>,
    offset_requests: OffsetRequests,
    waits: Vec<ReplicaWait>,
    /// The files after the last turn.
    log: Option<LogProgress>,
    /// Whether replicas have sent offsets that are not handled yet.
    has_offsets: bool,
    link_requests: VecDeque<LinkRequest>,
    /// User and password with which this store logs in to its primary.
    pub login: Option<(String, String)>,
    /// Whether the files contain other keys than the memory, as they do from the start of a full
    /// synchronisation.
    replaces_files: bool,
    counts: SyncCounts,
    events: VecDeque<ReplicationEvent>,
}

impl Replication {
    pub fn new(seed: u64) -> Self {
        let mut bytes = [0; 32];
        bytes[..8].copy_from_slice(&seed.to_le_bytes());
        let mut rng = Rng::from_seed(bytes);
        Self {
            ids: StreamIds::new(new_id(&mut rng)),
            rng,
            backlog: Backlog::default(),
            database: Database::FIRST,
            turn_end: 0,
            taken: Vec::new(),
            messages: Vec::new(),
            client_writes: ClientWrites::default(),
            replicas: BTreeMap::new(),
            dropped: Vec::new(),
            next_ping: Instant::default(),
            ping_interval: PING_INTERVAL,
            needs_select: false,
            guards: Guards::default(),
            failover: None,
            offset_requests: OffsetRequests::default(),
            waits: Vec::new(),
            log: None,
            has_offsets: false,
            link_requests: VecDeque::new(),
            login: None,
            replaces_files: false,
            counts: SyncCounts::default(),
            events: VecDeque::new(),
        }
    }

    pub fn id(&self) -> &str {
        self.ids.present()
    }

    /// Offset up to which a primary has written the stream, or a replica has applied it.
    pub fn offset(&self) -> u64 {
        self.backlog.end
    }

    pub fn backlog(&self) -> &Backlog {
        &self.backlog
    }

    /// `CONFIG SET repl-backlog-size`
    pub fn resize_backlog(&mut self, bytes: usize) {
        self.backlog.choose_size(bytes);
    }

    #[cfg(test)]
    pub fn append(&mut self, bytes: &[u8]) {
        self.backlog.push(bytes);
    }

    pub fn ping_interval(&self) -> Duration {
        self.ping_interval
    }

    pub fn sync_counts(&self) -> SyncCounts {
        self.counts
    }

    /// Takes the next event for the server's diagnostic log.
    pub fn take_event(&mut self) -> Option<ReplicationEvent> {
        self.events.pop_front()
    }

    /// Next instruction for the connection to the primary, or to the source of a move.
    pub fn take_link_request(&mut self) -> Option<LinkRequest> {
        self.link_requests.pop_front()
    }

    /// Whether that connection is about to be closed or replaced.
    pub fn has_link_request(&self) -> bool {
        !self.link_requests.is_empty()
    }

    /// Notes that the keys no longer continue the files. Nothing is appended to those until they
    /// are replaced.
    pub fn detach_files(&mut self) {
        self.replaces_files = true;
    }

    /// True from [`Self::detach_files`] until [`Self::begin_replacement`] returns true.
    pub fn replaces_files(&self) -> bool {
        self.replaces_files
    }

    /// Returns true once, when the files are detached and all keys have arrived. The caller must
    /// then write new files.
    pub fn begin_replacement(&mut self, keyspace: &Keyspace) -> bool {
        !keyspace.is_loading && mem::take(&mut self.replaces_files)
    }

    /// Whether the effects of commands must be recorded for replicas.
    fn writes_stream(&self, role: &RoleState) -> bool {
        self.backlog.is_active && !role.is_replica()
    }

    /// Disconnects a replica that reads too slowly or has been silent for too long. Ignores other
    /// clients.
    pub fn drop_replica(&mut self, client: ClientId) {
        if let Some(replica) = self.replicas.remove(&client) {
            self.counts.too_slow += 1;
            self.events.push_back(ReplicationEvent::ReplicaTooSlow(replica.address));
            self.dropped.push(client);
        }
    }

    /// The user with which the store logs in to a primary.
    pub fn user(&self) -> Option<&str> {
        self.login.as_ref().map(|(user, _)| user.as_str())
    }

    /// Closes a connection at once, without sending its remaining output.
    pub fn abort(&mut self, client: ClientId) {
        self.dropped.push(client);
    }

    /// Ends every `WAIT` as if its timeout had expired.
    pub fn expire_waits(&mut self) {
        for wait in &mut self.waits {
            wait.until = Some(Instant::START);
        }
    }

    /// Asks the replicas for their offsets at the end of this turn.
    pub fn ask_for_offsets(&mut self) {
        self.offset_requests.ask_once();
    }

    /// Decides whether the replicas are asked for their offsets after every turn in which the
    /// stream has grown.
    pub fn confirm_every_write(&mut self, is_needed: bool) {
        self.offset_requests.ask_continuously(is_needed);
    }

    /// Repeats the last such request, even if the stream has not grown.
    pub fn confirm_again(&mut self) {
        self.offset_requests.repeat();
    }

    /// Connects a primary to the source of a move.
    pub fn open_import(&mut self, source: StoreName) {
        self.link_requests.push_back(LinkRequest::ConnectStore(source));
    }

    /// Closes that connection, unless the store has become a replica, which has closed it.
    pub fn close_import(&mut self, role: &RoleState) {
        self.link_requests.extend((!role.is_replica()).then_some(LinkRequest::Close));
    }

    /// Starts a new stream at `offset`. Replicas of the former one, whose connections are closing,
    /// receive nothing of it.
    fn restart_stream(&mut self, offset: u64) {
        self.backlog.restart(offset);
        self.turn_end = offset;
        for replica in self.replicas.values_mut() {
            replica.sent = None;
        }
    }

    /// Appends `log` to the stream, followed by the Pub/Sub messages in `self.messages`.
    fn feed_log(&mut self, log: &[u8]) {
        if let Some(note) = self.client_writes.take_note() {
            self.backlog.push(&note);
        }
        let messages = mem::take(&mut self.messages);
        if (!log.is_empty() || !messages.is_empty())
            && mem::take(&mut self.needs_select)
            && !log.starts_with(b"*2\r\n$6\r\nselect")
        {
            self.backlog.push(b"*2\r\n$6\r\nSELECT\r\n$1\r\n0\r\n");
        }
        self.backlog.push(log);
        self.backlog.push(&messages);
    }

    /// Sends no `PING` to replicas until this time.
    pub fn delay_ping(&mut self, until: Instant) {
        self.next_ping = until;
    }

    /// Whether a replica that reconnects can continue the stream `id` at `offset`.
    fn continues_at(&self, id: &[u8], offset: u64) -> bool {
        self.ids.includes(id, offset) && self.backlog.contains(offset)
    }

    /// Whether any replica needs a `PING` in the stream. Another store does not, because its node
    /// watches the connection.
    fn has_ping_listeners(&self) -> bool {
        self.replicas.values().any(|replica| replica.store.is_none())
    }

    /// Whether the keys are exactly those of the stream at its present offset, as a partial
    /// synchronisation requires.
    pub fn fits_stream(&self, role: &RoleState, keyspace: &Keyspace) -> bool {
        !self.has_partial_keys(keyspace) && role.can_continue()
    }

    /// Whether a full synchronisation has deleted the old keys, and has not brought all new ones.
    pub fn has_partial_keys(&self, keyspace: &Keyspace) -> bool {
        self.replaces_files && keyspace.is_loading
    }
}

pub(crate) fn new_id(rng: &mut Rng) -> String {
    let mut bytes = [0; 20];
    rng.fill(&mut bytes);
    HEXLOWER.encode(&bytes)
}

/// Writes the stream.
impl Replication {
    /// Takes the changes of all completed commands from the keyspace. A primary also appends them
    /// to its stream, so that its offset includes them.
    pub fn flush_log(&mut self, role: &RoleState, keyspace: &mut Keyspace) {
        let mut log = mem::take(&mut self.taken);
        let start = log.len();
        keyspace.take_log(&mut log);
        if self.writes_stream(role) {
            self.feed_log(&log[start..]);
            self.database = keyspace.log_database();
        }
        self.taken = log;
    }

    /// Changes the interval of `PING` in the stream.
    pub fn set_ping_interval(&mut self, interval: Duration, pauses: &Pauses, now: Instant) {
        self.ping_interval = interval;
        // Leaves `next_ping` unchanged during a handover. A `PING` would raise the
        // replication offset while the replica is catching up to that offset.
        if !pauses.has(PauseSource::Handover) {
            self.next_ping = now.after(interval);
        }
    }

    /// Switches the store's recording of changes on or off. Recording is on only if the append-only
    /// file or the replication stream needs the changes.
    pub fn update_recording(
        &self,
        role: &RoleState,
        persistence: &Persistence,
        keyspace: &mut Keyspace,
    ) {
        let is_needed = persistence.has_files() || self.writes_stream(role);
        keyspace.record_log(is_needed);
    }

    /// Sends a published message to replicas.
    pub fn replicate_message(&mut self, args: Arguments<'_>, role: &RoleState) {
        if self.writes_stream(role) {
            write_command(&mut self.messages, args.iter_from(0));
        }
    }

    /// Leaves the present primary. Also disconnects the replicas, so that they reconnect and learn
    /// the new id of the stream.
    pub fn close_links(&mut self, clients: &mut Clients) {
        self.link_requests.push_back(LinkRequest::Close);
        clients.hang_up(self.replicas.keys().copied());
        self.replicas.retain(|_, replica| replica.store.is_none());
    }

    /// Begins to write the stream, under a new id.
    pub fn take_over(&mut self, fits_stream: bool, keyspace: &mut Keyspace) {
        let id = new_id(&mut self.rng);
        if fits_stream {
            self.ids.branch(id, self.backlog.end);
        } else {
            self.ids = StreamIds::new(id);
        }
        keyspace.reselect_in_log();
    }
}

impl Store {
    /// Makes the store a replica of the server at this host and port. If `primary` is `None`, makes
    /// the store a primary.
    #[cfg(test)]
    pub fn follow(&mut self, primary: Option<(String, u16)>) {
        self.state.assign_role(crate::role::Assignment::replica_of(primary));
        self.deliver();
    }

    /// Returns the state of the replication.
    #[must_use]
    pub fn replication(&self) -> ReplicationStatus {
        let replication = &self.state.replication;
        let link = self.state.role.link_status();
        ReplicationStatus {
            offset: replication.backlog.end,
            is_replica: self.state.role.is_replica(),
            primary_contact: link.and_then(|link| link.contact),
            has_synced: link.is_none_or(|link| link.has_synced),
        }
    }

    /// Does the periodic work of the replication. Called at the beginning of each turn.
    pub(crate) fn begin_replication_turn(&mut self, now: Instant) {
        self.state.check_failover();
        if self.state.role.is_replica() {
            self.check_link(now);
        }
        if !self.state.replication.replicas.is_empty() {
            self.state.replication.drop_silent_replicas(&self.state.clients, now);
        }
        if !self.state.replication.waits.is_empty() {
            self.end_waits(now);
        }
    }

    /// Time at which replication next has work to do. The store must begin a turn by then.
    pub(crate) fn replication_deadline(&self) -> Option<Instant> {
        let replication = &self.state.replication;
        let has_listeners =
            replication.writes_stream(&self.state.role) && replication.has_ping_listeners();
        let ping = has_listeners.then_some(replication.next_ping);
        let wait = replication.waits.iter().filter_map(|wait| wait.until).min();
        let link = self.state.role.link().and_then(Link::deadline);
        let has_work = replication.has_offsets
            || replication.has_stream_to_send(&self.state.clients)
            || replication.next_full_sync().is_some();
        let work = has_work.then_some(self.state.now.instant);
        let failover =
            self.state.waiting_failover().and_then(|it| it.deadline(self.state.now.instant));
        [ping, wait, link, work, failover].into_iter().flatten().min()
    }
}
