//! The connection from a replica to its primary. Here, "the file" is the RDB file with all keys that the primary sends
//! in a full synchronisation.

use super::{ReplicationEvent, durable::DurableOffset, transfer::Transfer};
use crate::{Store, state::StoreState};
use base::{Duration, Instant};
use keyspace::{ClientId, Database, LogError, LogReader, write_command};
use shards::{Epoch, StoreName};
use slots::StoreId;
use std::mem;

/// Delay before the next attempt to connect.
const RETRY_INTERVAL: Duration = Duration::from_secs(1);
/// First delay if the primary is another store. That store may learn of its role a moment later.
const RETRY_INTERVAL_MIN: Duration = Duration::from_millis(10);
/// Delay before the next attempt to connect, if the primary has sent damaged or unsupported data. The delay is long,
/// because the next attempt will probably fail, too.
const RETRY_UNSUPPORTED: Duration = Duration::from_secs(60);
/// If the primary sends nothing for this long, the replica reconnects. As in Redis.
const TIMEOUT: Duration = Duration::from_secs(60);
/// Interval at which a replica reports its offset to the primary. As in Redis.
const OFFSET_INTERVAL: Duration = Duration::from_secs(1);
/// Maximum length of a reply during the handshake with the primary.
const LINE_BYTES_MAX: usize = 64 * 1024;
/// Version that the replica announces in `REPLCONF version`. A Valkey 9 primary sends hashes with expiring fields only
/// to replicas that announce at least this version.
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
    /// There is no primary yet.
    None,
}

/// A handshake command that the replica has sent to the primary, and whose reply has not arrived yet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Question {
    Login,
    Ping,
    /// An option of `REPLCONF`. An error reply is ignored, because old servers do not know all options.
    Option,
    /// `CLUSTER MYID`, which checks that the peer is still the expected primary. A primary that has lost its disk can restart
    /// empty, at the same address but with a new id. Synchronising with it would delete this replica's keys, which may be
    /// the last copy.
    Id(StoreId),
    Sync,
}

#[derive(Debug)]
enum State {
    /// Connects again at this time.
    Waiting(Instant),
    /// The store has refused a command from a primary that may be another kind of server, and stays disconnected until
    /// its role is assigned again. Reconnecting would start a full synchronisation, which
    /// deletes the store's keys and would probably fail, too.
    Stopped,
    Connecting,
    /// Waits for the replies to these handshake commands. The list is in reverse order: the next reply is for the last element.
    Greeting(Vec<Question>),
    /// Receives the RDB file of a full synchronisation.
    Receiving(Box<Transfer>),
    Streaming(Box<Stream>),
}

/// Progress in applying the replication stream that arrives on the current connection.
struct Stream {
    reader: LogReader,
    /// Number of bytes at the start of `Link::input` that belong to an incomplete transaction. They are parsed, but not
    /// applied yet.
    read: usize,
    /// Number of bytes that were applied on this connection and removed from `Link::input`.
    applied: u64,
    /// Id of the primary's stream, and the offset at which it begins, while this store has not reached that offset.
    next_id: Option<(String, u64)>,
    /// Offset of the primary when it has continued the stream; 0 if that is unknown.
    first_end: u64,
}

impl std::fmt::Debug for Stream {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Stream").field("applied", &self.applied).finish_non_exhaustive()
    }
}

#[derive(Debug)]
pub(crate) struct Link {
    pub host: String,
    pub port: u16,
    pub upstream: Upstream,
    state: State,
    /// Whether `input` waits for the end of a script.
    is_deferred: bool,
    /// Received bytes that are not handled yet.
    input: Vec<u8>,
    output: Vec<u8>,
    /// Time at which data last arrived from the primary, or at which the last attempt to connect began.
    active_at: Instant,
    offset_sent_at: Instant,
    pub(super) durable: DurableOffset,
    /// Time at which the store last received a part of the replication stream. `None` until the store has all keys of
    /// the primary.
    pub contact: Option<Instant>,
    /// Time at which the replication stream was last interrupted, or at which this link was created.
    pub down_since: Instant,
    /// Whether the store has received all keys of this primary.
    pub has_synced: bool,
    /// Whether the store can request a partial synchronisation, because its keys match a known offset of the stream.
    pub can_continue: bool,
    /// Reason why the connection last ended. It is kept so that a repeated failure is reported only once.
    last_failure: String,
}

impl Link {
    pub fn new(
        (host, port, upstream): (String, u16, Upstream),
        now: Instant,
        can_continue: bool,
    ) -> Self {
        Self {
            host,
            port,
            upstream,
            state: if upstream == Upstream::None { State::Stopped } else { State::Waiting(now) },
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
            last_failure: String::new(),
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
    pub fn state_name(&self) -> &'static str {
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

    pub fn has_stopped(&self) -> bool {
        matches!(self.state, State::Stopped)
    }

    pub fn is_receiving_keys(&self) -> bool {
        matches!(self.state, State::Receiving(_))
    }

    fn endpoint(&self) -> String {
        format!("{}:{}", self.host, self.port)
    }

    fn retry_interval(&self, now: Instant) -> Duration {
        if self.upstream == Upstream::Address {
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
}

/// Removes the next line from the input and returns it. Skips empty lines, which a primary sends while it prepares the RDB file.
fn take_line(input: &mut Vec<u8>) -> Result<Option<String>, Failure> {
    let blanks = input.iter().take_while(|byte| **byte == b'\n').count();
    input.drain(..blanks);
    let Some(length) = memchr::memchr(b'\n', input) else {
        let is_too_long = input.len() > LINE_BYTES_MAX;
        return if is_too_long { Err("its reply is too long".into()) } else { Ok(None) };
    };
    let line = String::from_utf8_lossy(&input[..length]).trim_end().to_owned();
    input.drain(..=length);
    Ok(Some(line))
}

/// Reason for the end of a connection.
pub(super) struct Failure {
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
        Self { reason: reason.into(), is_unsupported: false, is_refusal: false, denies_sync: false }
    }
}

impl Failure {
    pub fn unsupported(error: &dyn std::fmt::Display) -> Self {
        Self { is_unsupported: true, ..error.to_string().into() }
    }
}

/// Functions for the caller, which owns the socket to the primary.
impl Store {
    /// Next instruction for the connection to the primary.
    pub fn take_link_request(&mut self) -> Option<LinkRequest> {
        self.state.replication.link_requests.pop_front()
    }

    /// Whether the connection to the primary is about to be closed or replaced.
    pub fn has_link_request(&self) -> bool {
        !self.state.replication.link_requests.is_empty()
    }

    /// New output for the primary.
    pub fn take_link_output(&mut self) -> Option<Vec<u8>> {
        let Some(link) = &mut self.state.replication.link else {
            return self.state.take_import_output();
        };
        Some(mem::take(&mut link.output)).filter(|output| !output.is_empty())
    }

    /// Starts the replication handshake. Called after the connection to the primary was opened.
    pub fn open_link(&mut self) {
        let StoreState { replication, facts, now, cluster, .. } = &mut self.state;
        let Some(link) = &mut replication.link else { return self.state.ask_for_slots() };
        link.input.clear();
        let mut questions =
            vec![Question::Ping, Question::Option, Question::Option, Question::Option];
        let run = cluster.as_ref().and_then(|member| Some(member.shard()?.run));
        if let (Upstream::Store(_, epoch), Some(run)) = (link.upstream, run) {
            questions.insert(0, Question::Ping);
            link.ask(&[b"REPLCONF", b"follow", format!("{}:{run}", epoch.0).as_bytes()]);
        } else if let Some((user, password)) = &replication.login {
            questions.insert(0, Question::Login);
            // Redis 5 knows no users.
            let user = Some(user.as_bytes()).filter(|_| user != crate::accounts::DEFAULT_USER);
            link.ask(&[&[&b"AUTH"[..]], user.as_slice(), &[password.as_bytes()]].concat());
        }
        link.ask(&[b"PING"]);
        link.ask(&[b"REPLCONF", b"listening-port", facts.port.to_string().as_bytes()]);
        link.ask(&[b"REPLCONF", b"capa", b"eof", b"capa", b"psync2"]);
        link.ask(&[b"REPLCONF", b"version", VALKEY_VERSION]);
        if let Some(member) = cluster {
            questions.push(Question::Option);
            let id = member.view.map.me.to_string();
            link.ask(&[b"REPLCONF", b"set-cluster-node-id", id.as_bytes()]);
        }
        if let Some(primary) = cluster.as_ref().and_then(|member| member.primary) {
            questions.push(Question::Id(primary));
            link.ask(&[b"CLUSTER", b"MYID"]);
        }
        questions.reverse();
        link.state = State::Greeting(questions);
        link.active_at = now.instant;
    }

    /// Handles the end of the connection, or of an attempt to connect.
    pub fn end_link(&mut self, reason: &str) {
        if let Some(source) = self.state.note_import_failure(reason) {
            let event = ReplicationEvent::ImportFailed { source, reason: reason.to_owned() };
            self.state.replication.events.push_back(event);
        }
        self.state.lose_source();
        self.fail_link(reason.into());
        self.deliver();
    }

    /// Handles bytes from the primary.
    pub fn receive_from_primary(&mut self, bytes: &[u8]) {
        let now = self.state.now.instant;
        let Some(link) = &mut self.state.replication.link else {
            self.state.receive_import(bytes);
            return self.deliver();
        };
        link.input.extend_from_slice(bytes);
        link.active_at = now;
        // Changes of the primary must not fall between the commands of a script.
        link.is_deferred = self.state.scripts.is_running();
        if link.is_deferred {
            return;
        }
        let result = self.state.handle_link_input();
        if let Some(link) = self.state.replication.link.as_mut().filter(|link| link.is_online()) {
            link.contact = Some(now);
        }
        if let Err(failure) = result {
            self.fail_link(failure);
        }
        self.state.follow_lease();
        self.state.keyspace.serve_waiting();
        self.state.report_changes(ClientId::default());
        self.deliver();
    }

    fn fail_link(&mut self, failure: Failure) {
        let now = self.state.now.instant;
        let is_loading = self.state.keyspace.is_loading;
        let replication = &mut self.state.replication;
        let Some(link) = &mut replication.link else { return };
        if link.is_online() {
            link.down_since = now;
        }
        // A primary of the same shard has no data that this store cannot load, so a full synchronisation repairs the keys.
        let has_diverged = failure.is_refusal && matches!(link.upstream, Upstream::Store(..));
        // After unsupported data or an incomplete RDB file, the keys do not match any offset of the stream. The next
        // connection then needs a full synchronisation.
        link.can_continue &= !(failure.is_unsupported || link.is_receiving_keys() && is_loading);
        link.state = if has_diverged {
            State::Waiting(now.after(RETRY_INTERVAL))
        } else if failure.is_refusal {
            State::Stopped
        } else if failure.is_unsupported {
            State::Waiting(now.after(RETRY_UNSUPPORTED))
        } else {
            State::Waiting(now.after(link.retry_interval(now)))
        };
        link.input.clear();
        link.output.clear();
        replication.link_requests.push_back(LinkRequest::Close);
        if link.last_failure != failure.reason {
            link.last_failure.clone_from(&failure.reason);
            let primary = link.endpoint();
            let reason = failure.reason;
            replication.events.push_back(if has_diverged {
                ReplicationEvent::Diverged { primary, reason }
            } else if failure.is_refusal {
                ReplicationEvent::Stopped { primary, reason }
            } else {
                ReplicationEvent::Lost { primary, reason }
            });
        }
        if has_diverged && let Some(shard) = self.state.shard_mut() {
            // The node must learn at once that the store has no position, and cannot be promoted.
            shard.wants_report = true;
        }
        self.state.fail_handover(failure.denies_sync);
    }

    /// Does the timed work of the link: reconnects, reports the offset to the primary, or closes the connection after
    /// `TIMEOUT` without data.
    pub(super) fn check_link(&mut self, now: Instant) {
        if self.state.replication.link.as_ref().is_some_and(|link| link.is_deferred) {
            self.receive_from_primary(&[]);
        }
        let replication = &mut self.state.replication;
        let reads_disk = self.state.keyspace.is_loading && !replication.replaces_files;
        let Some(link) = &mut replication.link else { return };
        let may_be_silent = link.is_online() && link.upstream != Upstream::Address;
        match link.state {
            State::Waiting(until) if until <= now && !reads_disk => {
                link.state = State::Connecting;
                link.active_at = now;
                replication.link_requests.push_back(match link.upstream {
                    Upstream::Store(store, _) => LinkRequest::ConnectStore(store),
                    Upstream::Address | Upstream::None => {
                        LinkRequest::Connect(link.host.clone(), link.port)
                    }
                });
            }
            State::Waiting(_) | State::Stopped => {}
            _ if now.since(link.active_at) >= TIMEOUT && !may_be_silent => {
                let seconds = TIMEOUT.as_secs();
                self.fail_link(format!("it has sent nothing for {seconds} s").into());
            }
            State::Streaming(_) if now.since(link.offset_sent_at) >= OFFSET_INTERVAL => {
                link.send_offset(replication.backlog.end, now);
            }
            _ => {}
        }
    }
}

impl StoreState {
    /// Handles the received bytes as far as possible.
    fn handle_link_input(&mut self) -> Result<(), Failure> {
        loop {
            let Some(link) = &mut self.replication.link else { return Ok(()) };
            match &mut link.state {
                State::Waiting(_) | State::Stopped | State::Connecting => return Ok(()),
                State::Greeting(questions) => {
                    let Some(question) = questions.last().copied() else { return Ok(()) };
                    let Some(line) = take_line(&mut link.input)? else { return Ok(()) };
                    self.accept_reply(question, &line)?;
                }
                State::Receiving(_) => {
                    if !self.receive_file()? {
                        return Ok(());
                    }
                }
                State::Streaming(_) => return self.apply_stream(),
            }
        }
    }

    /// Handles a reply during the handshake. After the last reply, requests the stream.
    fn accept_reply(&mut self, question: Question, line: &str) -> Result<(), Failure> {
        let Some(link) = &mut self.replication.link else { return Ok(()) };
        match question {
            Question::Sync => return self.begin_sync(line),
            Question::Option => {}
            // The reply has two lines. Skips the first line, which contains only the length of the id.
            Question::Id(_) if line.starts_with('$') => return Ok(()),
            // `NOPERM` is accepted, because the replication user may lack the permission for `CLUSTER MYID`.
            Question::Id(id) if line == id.to_string() || line.starts_with("-NOPERM") => {}
            Question::Id(id) => return Err(format!("it is not the store {id}, but {line}").into()),
            Question::Login if line.starts_with('+') => {}
            Question::Login => return Err(format!("it refuses the login: {line}").into()),
            Question::Ping if line.starts_with("-NOAUTH") => {
                return Err("it needs a login: set `primary_user` and `primary_password_file` in the section `cache`".into());
            }
            // `NOPERM` is accepted, because the replication user may lack the permission for `PING`.
            Question::Ping if line.starts_with('+') || line.starts_with("-NOPERM") => {}
            // A primary with a failed disk rejects `PING`, but needs its replica to hand over.
            Question::Ping
                if line.starts_with("-MISCONF") && link.upstream != Upstream::Address => {}
            Question::Ping => return Err(format!("it is not ready: {line}").into()),
        }
        let State::Greeting(questions) = &mut link.state else { return Ok(()) };
        questions.pop();
        if questions.is_empty() {
            questions.push(Question::Sync);
            let next = (self.replication.backlog.end + 1).to_string();
            let known = (self.replication.id.as_bytes(), next.as_bytes());
            let (id, next) = if link.can_continue { known } else { (&b"?"[..], &b"-1"[..]) };
            if let Some(handover) = &mut self.replication.handover {
                handover.promotions += 1;
                link.ask(&[b"PSYNC", id, next, b"FAILOVER"]);
            } else {
                link.ask(&[b"PSYNC", id, next]);
            }
        }
        Ok(())
    }

    fn begin_sync(&mut self, line: &str) -> Result<(), Failure> {
        let mut words = line.split(' ');
        let Some(link) = &mut self.replication.link else { return Ok(()) };
        match (words.next(), words.next(), words.next()) {
            (Some("+FULLRESYNC"), Some(id), Some(offset)) if id.len() == 40 => {
                let offset = offset.parse().map_err(|_| "it has sent a malformed offset")?;
                link.state = State::Receiving(Box::new(Transfer::new(id, offset)));
                // A full sync starts a new replication stream. Disconnects this store's replicas, so that they sync again.
                self.clients.hang_up(mem::take(&mut self.replication.replicas).into_keys());
            }
            (Some("+CONTINUE"), id, start) if link.can_continue => {
                let start = start.map_or(Ok(self.replication.backlog.end), str::parse);
                let start = start.map_err(|_| "it has sent a malformed offset")?;
                let first_end = words.next().map_or(Ok(0), str::parse);
                let first_end = first_end.map_err(|_| "it has sent a malformed offset")?;
                let next_id =
                    id.filter(|id| *id != self.replication.id).map(|id| (id.to_owned(), start));
                let event = ReplicationEvent::Continued(link.endpoint());
                link.state = State::Streaming(Box::new(Stream {
                    next_id,
                    first_end,
                    ..Stream::new(self.replication.database)
                }));
                link.has_synced = true;
                // The primary knows no durable offset of this connection yet.
                link.durable = DurableOffset::default();
                link.last_failure.clear();
                self.replication.events.push_back(event);
            }
            _ => {
                let reason = format!("it cannot send its keys now: {line}");
                return Err(Failure { denies_sync: true, ..reason.into() });
            }
        }
        self.end_handover();
        Ok(())
    }

    /// Loads the next part of the primary's RDB file. Returns true if the file is complete.
    fn receive_file(&mut self) -> Result<bool, Failure> {
        let Self { replication, keyspace, persistence, scripts, .. } = self;
        let Some(link) = &mut replication.link else { return Ok(false) };
        let State::Receiving(transfer) = &mut link.state else { return Ok(false) };
        if !transfer.has_begun() {
            let Some(line) = take_line(&mut link.input)? else { return Ok(false) };
            transfer.begin(&line)?;
            keyspace.reset();
            // The old keys are deleted, so most commands must be refused until a complete RDB file is loaded. The flag is set
            // before parsing, so that it also applies if the file is invalid.
            persistence.note_loading(Some(transfer.progress()), keyspace);
            replication.replaces_files = true;
            // Drops a pending `BGREWRITEAOF`, because the store's files are rewritten anyway after the full synchronisation.
            persistence.cancel_rewrite();
            // Marks the store as not synchronised, because a failover must not promote it while it
            // has only a part of the keys.
            link.has_synced = false;
            link.contact = None;
            link.durable = DurableOffset::default();
        }
        let is_complete = transfer.receive(keyspace, &mut link.input)?;
        persistence.note_loading(Some(transfer.progress()), keyspace);
        if is_complete {
            let id = mem::take(&mut transfer.id);
            let offset = transfer.offset;
            replication.database = transfer.database()?;
            scripts.load_from_primary(transfer.scripts());
            self.end_transfer(id, offset);
        }
        Ok(is_complete)
    }

    fn end_transfer(&mut self, id: String, offset: u64) {
        let now = self.now.instant;
        self.persistence.note_loading(None, &mut self.keyspace);
        let replication = &mut self.replication;
        replication.id = id;
        replication.former = None;
        replication.restart_stream(offset);
        if let Some(link) = &mut replication.link {
            link.has_synced = true;
            link.can_continue = true;
            link.last_failure.clear();
            link.state = State::Streaming(Box::new(Stream::new(replication.database)));
            link.send_offset(offset, now);
            let primary = link.endpoint();
            let keys = self.keyspace.len();
            replication.events.push_back(ReplicationEvent::Synced { primary, keys });
        }
        self.update_recording();
    }

    /// Runs the received commands, and passes them on to the replicas of this store.
    fn apply_stream(&mut self) -> Result<(), Failure> {
        let confirms_after_fsync = self.is_linearizable();
        let Self { replication, keyspace, clients, scripts, .. } = self;
        let Some(link) = &mut replication.link else { return Ok(()) };
        let State::Streaming(stream) = &mut link.state else { return Ok(()) };
        let result = stream.reader.apply_with_scripts(
            keyspace,
            &link.input[stream.read..],
            &mut |keyspace, caller, args| scripts.replay(keyspace, caller, args),
        );
        let applied = (stream.reader.offset() - stream.applied) as usize;
        if let Ok(read) = result {
            stream.read += read;
            stream.read -= applied;
        }
        stream.applied = stream.reader.offset();
        replication.database = stream.reader.database();
        let wants_offset = stream.reader.take_offset_request();
        let note = stream.reader.take_note();
        let rest = stream.read;
        replication.backlog.push(&link.input[..applied]);
        if let Some((id, start)) = stream.next_id.take_if(|(_, at)| *at <= replication.backlog.end)
        {
            replication.former = Some((mem::replace(&mut replication.id, id), start));
            clients.hang_up(replication.replicas.keys().copied());
        }
        link.input.drain(..applied);
        // The log reader stops at a comment line (`#`). Only append-only files may contain
        // comments, so a comment in the replication stream is an error.
        let has_comment = link.input.get(rest) == Some(&b'#');
        if wants_offset && !confirms_after_fsync {
            link.send_offset(replication.backlog.end, keyspace.now().instant);
        }
        if let Some(note) = note {
            self.adopt_key_events(&note);
        }
        result.map_err(|error| Failure {
            is_refusal: matches!(error, LogError::Refused { .. }),
            ..Failure::unsupported(&error)
        })?;
        if has_comment {
            return Err(Failure::unsupported(&"it has sent a comment instead of a command"));
        }
        Ok(())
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
