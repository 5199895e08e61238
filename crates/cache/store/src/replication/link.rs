//! The connection from a replica to its primary. Here, "the file" is the RDB file with all keys
//! that the primary sends in a full synchronisation.

mod handler;

use super::{Replication, ReplicationEvent, durable::DurableOffset, transfer::Transfer};
use crate::{
    Store,
    cluster::{Identity, MoveHandler},
    state::StoreState,
};
use base::{Duration, Instant};
use handler::LinkHandler;
use keyspace::{ClientId, Database, LogReader, write_command};
use shards::{Epoch, StoreName};
use slots::StoreId;
use std::mem;

/// Delay before the next attempt to connect.
const RETRY_INTERVAL: Duration = Duration::from_secs(1);
/// First delay if the primary is another store. That store may learn of its role a moment later.
const RETRY_INTERVAL_MIN: Duration = Duration::from_millis(10);
/// Delay before the next attempt to connect, if the primary has sent damaged or unsupported data.
/// The delay is long, because the next attempt will probably fail, too.
const RETRY_UNSUPPORTED: Duration = Duration::from_secs(60);
/// If the primary sends nothing for this long, the replica reconnects. As in Redis.
const TIMEOUT: Duration = Duration::from_secs(60);
/// A full synchronisation stands still if nothing has arrived for this long.
const TRANSFER_GAP_MAX: Duration = Duration::from_secs(5);
/// Interval at which a replica reports its offset to the primary. As in Redis.
const OFFSET_INTERVAL: Duration = Duration::from_secs(1);
/// Maximum number of characters in the reason for a failure, which can quote the primary.
const REASON_CHARS_MAX: usize = 600;
/// Version that the replica announces in `REPLCONF version`. A Valkey 9 primary sends hashes with
/// expiring fields only to replicas that announce at least this version.
const VALKEY_VERSION: &[u8] = b"9.0.0";

/// Instruction for the caller, which owns the socket to the primary.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LinkRequest {
    /// Close the connection to the primary, if there is one.
    Close,
    /// Connect to this host and port. `Input::PrimaryOpened` or `Input::PrimaryClosed` must follow.
    Connect(String, u16),
    /// Like `Connect`, to a store of the mode `auto`, through the peer port of its node.
    ConnectStore(StoreName),
}

/// The way to the primary.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Upstream {
    /// Its port for clients.
    Address,
    /// Its node. It must lead this epoch.
    Store(StoreName, Epoch),
}

/// The primary of a replica.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct PrimaryAddress {
    /// Host at which clients reach it.
    pub host: String,
    pub port: u16,
    pub upstream: Upstream,
}

/// What operators see of a replica. [`Link`] describes the fields.
#[derive(Clone, Copy)]
pub(crate) struct LinkStatus<'a> {
    pub primary: Option<&'a PrimaryAddress>,
    pub state: &'static str,
    pub is_online: bool,
    pub is_receiving_keys: bool,
    pub has_synced: bool,
    pub contact: Option<Instant>,
    pub down_since: Instant,
    pub last_failure: Option<&'a str>,
}

impl LinkStatus<'_> {
    pub fn without_primary(down_since: Instant) -> Self {
        Self {
            primary: None,
            state: "connect",
            is_online: false,
            is_receiving_keys: false,
            has_synced: false,
            contact: None,
            down_since,
            last_failure: None,
        }
    }

    /// Host and port for replies, in which Redis has no way to say that a replica has no primary.
    pub fn shown_address(&self) -> (&str, u16) {
        self.primary.map_or(("", 0), |primary| (&primary.host, primary.port))
    }
}

/// A handshake command that the replica has sent to the primary, and whose reply has not arrived
/// yet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Question {
    Login,
    Ping,
    /// An option of `REPLCONF`. An error reply is ignored, because old servers do not know all
    /// options.
    Option,
    /// `CLUSTER MYID`, which checks that the peer is still the expected primary. A primary that has
    /// lost its disk can restart empty, at the same address but with a new id. Synchronising with
    /// it would delete this replica's keys, which may be the last copy.
    Id(StoreId),
    Sync,
}

#[derive(Debug)]
enum State {
    /// Connects again at this time.
    Waiting(Instant),
    /// The store has refused a command from a primary that may be another kind of server, and stays
    /// disconnected until its role is assigned again. Reconnecting would start a full
    /// synchronisation, which deletes the store's keys and would probably fail, too.
    Stopped,
    Connecting,
    /// Waits for the replies to these handshake commands. The list is in reverse order: the next
    /// reply is for the last element.
    Greeting(Vec<Question>),
    /// Receives the RDB file of a full synchronisation.
    Receiving(Box<Transfer>),
    Streaming(Box<Stream>),
}

/// Progress in applying the replication stream that arrives on the current connection.
struct Stream {
    reader: LogReader,
    /// Number of bytes at the start of `Link::input` that belong to an incomplete transaction. They
    /// are parsed, but not applied yet.
    read: usize,
    /// Number of bytes that were applied on this connection and removed from `Link::input`.
    applied: u64,
    /// Id of the primary's stream, and the offset at which it begins, while this store has not
    /// reached that offset.
    next_id: Option<(String, u64)>,
    /// Offset of the primary when it has continued the stream; 0 if that is unknown.
    first_end: u64,
}

impl std::fmt::Debug for Stream {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Stream").field("applied", &self.applied).finish_non_exhaustive()
    }
}

/// The connection of a replica to its primary, across reconnects.
#[derive(Debug)]
pub(crate) struct Link {
    primary: PrimaryAddress,
    state: State,
    /// Whether `input` waits for the end of a script.
    is_deferred: bool,
    /// Received bytes that are not handled yet.
    input: Vec<u8>,
    output: Vec<u8>,
    /// Time at which data last arrived from the primary, or at which the last attempt to connect
    /// began.
    active_at: Instant,
    offset_sent_at: Instant,
    pub(super) durable: DurableOffset,
    /// Time at which the store last received a part of the replication stream. `None` until the
    /// store has all keys of the primary.
    contact: Option<Instant>,
    /// Time at which the replication stream was last interrupted, or at which this link was
    /// created.
    down_since: Instant,
    /// Whether the store has received all keys of this primary.
    has_synced: bool,
    /// Whether the store can request a partial synchronisation, because its keys match a known
    /// offset of the stream.
    can_continue: bool,
    /// Reason why the connection last ended, until the store receives the stream again.
    last_failure: Option<String>,
    /// Why the last attempt has failed, if further ones will probably fail, too.
    pub(super) obstacle: Option<LinkObstacle>,
}

/// A lasting reason why a replica cannot follow its primary.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LinkObstacle {
    /// The primary has sent damaged data, or data or a command that a store does not support.
    Unsupported,
    /// The primary has answered `PSYNC` with an error.
    SyncDenied,
}

impl Link {
    pub fn new(primary: PrimaryAddress, now: Instant, can_continue: bool) -> Self {
        Self {
            primary,
            state: State::Waiting(now),
            is_deferred: false,
            input: Vec::new(),
            output: Vec::new(),
            active_at: now,
            offset_sent_at: now,
            durable: DurableOffset::default(),
            contact: None,
            down_since: now,
            has_synced: false,
            can_continue,
            last_failure: None,
            obstacle: None,
        }
    }

    pub fn primary(&self) -> &PrimaryAddress {
        &self.primary
    }

    /// Whether this link stays when the store is told to follow `primary`.
    pub fn continues_with(&self, primary: &PrimaryAddress) -> bool {
        match self.primary.upstream {
            // Repeating `REPLICAOF` is how an operator restarts a link that has stopped.
            Upstream::Address => self.primary == *primary && !matches!(self.state, State::Stopped),
            Upstream::Store(..) => self.primary.upstream == primary.upstream,
        }
    }

    /// Notes the address at which clients now reach the same primary.
    pub fn readdress(&mut self, primary: PrimaryAddress) {
        self.primary = primary;
    }

    pub fn can_continue(&self) -> bool {
        self.can_continue
    }

    #[cfg(test)]
    pub fn stop(&mut self) {
        self.state = State::Stopped;
    }

    pub fn status(&self) -> LinkStatus<'_> {
        LinkStatus {
            primary: Some(&self.primary),
            state: self.state_name(),
            is_online: self.is_online(),
            is_receiving_keys: self.is_receiving_keys(),
            has_synced: self.has_synced,
            contact: self.contact,
            down_since: self.down_since,
            last_failure: self.last_failure.as_deref(),
        }
    }

    pub fn deadline(&self) -> Option<Instant> {
        match self.state {
            State::Stopped => None,
            State::Waiting(until) => Some(until),
            State::Streaming(_) => Some(self.offset_sent_at.after(OFFSET_INTERVAL)),
            _ => Some(self.active_at.after(TIMEOUT)),
        }
    }

    /// State as `ROLE` shows it.
    fn state_name(&self) -> &'static str {
        match self.state {
            State::Waiting(_) | State::Stopped => "connect",
            State::Connecting => "connecting",
            State::Greeting(_) => "handshake",
            State::Receiving(_) => "sync",
            State::Streaming(_) => "connected",
        }
    }

    pub fn is_online(&self) -> bool {
        matches!(self.state, State::Streaming(_))
    }

    /// Whether a store at this offset has all writes from before the present connection.
    pub fn has_caught_up(&self, offset: u64) -> bool {
        matches!(&self.state, State::Streaming(stream) if offset >= stream.first_end)
    }

    fn is_receiving_keys(&self) -> bool {
        matches!(self.state, State::Receiving(_))
    }

    /// Whether a part of the file has arrived recently.
    pub fn is_transfer_moving(&self, now: Instant) -> bool {
        self.is_receiving_keys() && now.since(self.active_at) <= TRANSFER_GAP_MAX
    }

    fn endpoint(&self) -> String {
        format!("{}:{}", self.primary.host, self.primary.port)
    }

    fn retry_interval(&self, now: Instant) -> Duration {
        if self.primary.upstream == Upstream::Address {
            return RETRY_INTERVAL;
        }
        (now.since(self.down_since) / 2).clamp(RETRY_INTERVAL_MIN, RETRY_INTERVAL)
    }

    fn ask(&mut self, command: &[&[u8]]) {
        write_command(&mut self.output, command.iter().copied());
    }

    pub(super) fn send_offset(&mut self, offset: u64, now: Instant) {
        self.offset_sent_at = now;
        let offset = offset.to_string();
        match self.durable.offset.map(|durable| durable.to_string()) {
            Some(durable) => {
                self.ask(&[b"REPLCONF", b"ACK", offset.as_bytes(), b"FACK", durable.as_bytes()])
            }
            None => self.ask(&[b"REPLCONF", b"ACK", offset.as_bytes()]),
        }
    }

    /// Starts the replication handshake. Called after the connection to the primary was opened.
    fn greet(
        &mut self,
        identity: Option<Identity>,
        login: Option<&(String, String)>,
        port: u16,
        now: Instant,
    ) {
        self.input.clear();
        let mut questions =
            vec![Question::Ping, Question::Option, Question::Option, Question::Option];
        let run = identity.and_then(|it| it.run);
        if let (Upstream::Store(_, epoch), Some(run)) = (self.primary.upstream, run) {
            questions.insert(0, Question::Ping);
            self.ask(&[b"REPLCONF", b"follow", format!("{}:{run}", epoch.0).as_bytes()]);
        } else if let Some((user, password)) = login {
            questions.insert(0, Question::Login);
            // Redis 5 knows no users.
            let user = Some(user.as_bytes()).filter(|_| user != crate::accounts::DEFAULT_USER);
            self.ask(&[&[&b"AUTH"[..]], user.as_slice(), &[password.as_bytes()]].concat());
        }
        self.ask(&[b"PING"]);
        self.ask(&[b"REPLCONF", b"listening-port", port.to_string().as_bytes()]);
        self.ask(&[b"REPLCONF", b"capa", b"eof", b"capa", b"psync2"]);
        self.ask(&[b"REPLCONF", b"version", VALKEY_VERSION]);
        if let Some(identity) = identity {
            questions.push(Question::Option);
            let id = identity.id.to_string();
            self.ask(&[b"REPLCONF", b"set-cluster-node-id", id.as_bytes()]);
        }
        if let Some(primary) = identity.and_then(|it| it.primary) {
            questions.push(Question::Id(primary));
            self.ask(&[b"CLUSTER", b"MYID"]);
        }
        questions.reverse();
        self.state = State::Greeting(questions);
        self.active_at = now;
    }

    /// Closes the connection, and decides when to try again. Returns whether the keys differ from
    /// those of the shard.
    fn fail(
        &mut self,
        failure: Failure,
        replication: &mut Replication,
        is_loading: bool,
        now: Instant,
    ) -> bool {
        if self.is_online() {
            self.down_since = now;
        }
        // A primary of the same shard has no data that this store cannot load, so a full
        // synchronisation repairs the keys.
        let has_diverged =
            failure.is_refusal && matches!(self.primary.upstream, Upstream::Store(..));
        // After unsupported data or an incomplete RDB file, the keys do not match any offset of the
        // stream. The next connection then needs a full synchronisation.
        self.can_continue &= !(failure.is_unsupported || self.is_receiving_keys() && is_loading);
        self.state = if has_diverged {
            State::Waiting(now.after(RETRY_INTERVAL))
        } else if failure.is_refusal {
            State::Stopped
        } else if failure.is_unsupported {
            State::Waiting(now.after(RETRY_UNSUPPORTED))
        } else {
            State::Waiting(now.after(self.retry_interval(now)))
        };
        self.obstacle = if failure.is_unsupported {
            Some(LinkObstacle::Unsupported)
        } else {
            failure.denies_sync.then_some(LinkObstacle::SyncDenied)
        };
        self.input.clear();
        self.output.clear();
        replication.link_requests.push_back(LinkRequest::Close);
        // A repeated failure is reported only once.
        if self.last_failure.as_ref() != Some(&failure.reason) {
            self.last_failure = Some(failure.reason.clone());
            let primary = self.endpoint();
            let reason = failure.reason;
            replication.events.push_back(if has_diverged {
                ReplicationEvent::Diverged { primary, reason }
            } else if failure.is_refusal {
                ReplicationEvent::Stopped { primary, reason }
            } else {
                ReplicationEvent::Lost { primary, reason }
            });
        }
        has_diverged
    }

    /// Does the timed work of the link: reconnects, reports the offset to the primary, or fails
    /// after `TIMEOUT` without data.
    fn tick(
        &mut self,
        replication: &mut Replication,
        is_loading: bool,
        now: Instant,
    ) -> Result<(), Failure> {
        let reads_disk = is_loading && !replication.replaces_files;
        let may_be_silent = self.is_online() && self.primary.upstream != Upstream::Address;
        match self.state {
            State::Waiting(until) if until <= now && !reads_disk => {
                self.state = State::Connecting;
                self.active_at = now;
                replication.link_requests.push_back(match self.primary.upstream {
                    Upstream::Store(store, _) => LinkRequest::ConnectStore(store),
                    Upstream::Address => {
                        LinkRequest::Connect(self.primary.host.clone(), self.primary.port)
                    }
                });
            }
            State::Waiting(_) | State::Stopped => {}
            _ if now.since(self.active_at) >= TIMEOUT && !may_be_silent => {
                let seconds = TIMEOUT.as_secs();
                return Err(format!("it has sent nothing for {seconds} s").into());
            }
            State::Streaming(_) if now.since(self.offset_sent_at) >= OFFSET_INTERVAL => {
                self.send_offset(replication.backlog.end, now);
            }
            _ => {}
        }
        Ok(())
    }
}

/// Reason for the end of a connection.
pub(super) struct Failure {
    /// One line of text.
    pub reason: String,
    /// Whether the primary has sent damaged or unsupported data.
    pub is_unsupported: bool,
    /// Whether this store has refused a command from the primary's replication stream.
    is_refusal: bool,
    /// Whether the primary has answered `PSYNC` with an error.
    denies_sync: bool,
}

impl<T: Into<String>> From<T> for Failure {
    fn from(reason: T) -> Self {
        let reason: String = reason.into();
        let reason = reason.chars().filter(|it| !it.is_control()).take(REASON_CHARS_MAX).collect();
        Self { reason, is_unsupported: false, is_refusal: false, denies_sync: false }
    }
}

impl Failure {
    pub fn unsupported(error: &dyn std::fmt::Display) -> Self {
        Self { is_unsupported: true, ..error.to_string().into() }
    }
}

/// Functions for the caller, which owns the socket to the primary. A primary uses that socket for
/// the source of a move.
impl Store {
    /// New output for the primary.
    pub fn take_link_output(&mut self) -> Option<Vec<u8>> {
        let output = match self.state.role.link_mut() {
            Some(link) => mem::take(&mut link.output),
            None => self.importer()?.take_import_output()?,
        };
        Some(output).filter(|output| !output.is_empty())
    }

    /// Starts the handshake on a connection that has just opened.
    pub fn open_link(&mut self) {
        let StoreState { role, replication, cluster, facts, now, .. } = &mut self.state;
        if let Some(link) = role.link_mut() {
            link.greet(cluster.identity(), replication.login.as_ref(), facts.port, now.instant);
        } else if let Some(mut importer) = self.importer() {
            importer.ask_for_slots();
        }
    }

    /// Handles the end of the connection, or of an attempt to connect.
    pub fn end_link(&mut self, reason: &str) {
        if let Some(source) = self.state.open_move().and_then(|mut it| it.end_import_link(reason)) {
            let event = ReplicationEvent::ImportFailed { source, reason: reason.to_owned() };
            self.state.replication.events.push_back(event);
        }
        self.fail_link(reason.into());
        self.deliver();
    }

    /// Handles bytes from the primary.
    pub fn receive_from_primary(&mut self, bytes: &[u8]) {
        let Some(link) = self.state.role.link_mut() else {
            if let Some(mut importer) = self.importer() {
                importer.receive_import(bytes);
            }
            return self.deliver();
        };
        link.input.extend_from_slice(bytes);
        link.active_at = self.state.now.instant;
        // Changes of the primary must not fall between the commands of a script.
        link.is_deferred = self.state.scripts.is_running();
        if link.is_deferred {
            return;
        }
        if let Some(Err(failure)) = self.state.link_handler().map(LinkHandler::receive) {
            self.fail_link(failure);
        }
        self.state.check_lease();
        self.state.keyspace.serve_waiting();
        self.state.report_changes(ClientId::default());
        self.deliver();
    }

    /// The open move, if the socket is free for it.
    fn importer(&mut self) -> Option<MoveHandler<'_>> {
        if self.state.role.is_replica() { None } else { self.state.open_move() }
    }

    fn fail_link(&mut self, failure: Failure) {
        let StoreState { role, replication, keyspace, cluster, now, .. } = &mut self.state;
        let Some(link) = role.link_mut() else { return };
        let step =
            replication.failover.as_ref().and_then(|it| it.after_failure(failure.denies_sync));
        let has_diverged = link.fail(failure, replication, keyspace.is_loading, now.instant);
        if has_diverged {
            // The node must learn at once that the store has no position, and cannot be promoted.
            cluster.request_report();
        }
        if let Some(step) = step {
            self.state.take_failover_step(step);
        }
    }

    /// Applies the input that has waited for a script, and does the timed work of the link.
    pub(super) fn check_link(&mut self, now: Instant) {
        if self.state.role.link().is_some_and(|link| link.is_deferred) {
            self.receive_from_primary(&[]);
        }
        let StoreState { role, replication, keyspace, .. } = &mut self.state;
        if let Some(link) = role.link_mut()
            && let Err(failure) = link.tick(replication, keyspace.is_loading, now)
        {
            self.fail_link(failure);
        }
    }
}

impl Stream {
    fn new(database: Database) -> Self {
        Self {
            reader: LogReader::of_primary(database),
            read: 0,
            applied: 0,
            next_id: None,
            first_end: 0,
        }
    }
}
