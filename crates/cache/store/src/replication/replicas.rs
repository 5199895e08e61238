//! The replicas of this store. Here, "the file" is the RDB file with all keys that a replica
//! receives in a full synchronisation.

use super::{Replication, ReplicationEvent, new_id, transfer::STREAM_DATABASE};
use crate::{
    Store,
    clients::Clients,
    pause::{PauseSource, Pauses},
    persistence::Persistence,
    role::RoleState,
    session::Session,
    state::StoreState,
};
use base::{Duration, Instant};
use keyspace::{ClientId, Database, Dialect, Keyspace, ReplyWriter, SnapshotWriter};
use shards::StoreName;
use std::mem;

/// A replica is disconnected after it has been inactive for this long, as in Redis.
const TIMEOUT: Duration = Duration::from_secs(60);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ReplicaState {
    /// The replica has not requested the stream yet.
    Greeting,
    /// The replica needs a full synchronisation, which begins at the end of a turn with room for
    /// it.
    Requested,
    /// The replica receives the file.
    Receiving,
    /// The replica is loading the RDB file. The stream is held back until the replica sends
    /// `REPLCONF ACK`, because Redis finds the file's end mark only if no data follows the mark.
    Loading,
    /// The replica is ready for the stream. `accept_offsets` will mark it `Online`.
    Loaded,
    /// The replica receives the stream.
    Online,
}

#[derive(Debug)]
pub(crate) struct Replica {
    pub(super) state: ReplicaState,
    pub address: String,
    pub port: u16,
    /// Id of the replica in a Redis Cluster, if it has sent one.
    pub id: Option<slots::StoreId>,
    /// Name and run of the replica, if it is a store of the mode `auto`.
    pub store: Option<(StoreName, shards::Run)>,
    /// Whether it has logged in as the user with which this store would follow a primary.
    pub is_replication_user: bool,
    pub dialect: Dialect,
    /// Whether the replica has sent `SYNC` instead of `PSYNC`, as tools like `redis-cli --rdb` do.
    /// If so, the file is sent without a preceding `FULLRESYNC` reply.
    pub(super) is_tool: bool,
    /// Whether the replica has sent `REPLCONF capa eof`. If so, the primary does not announce the
    /// file's length. Instead, it sends a random string, the *mark*, before and after the file.
    pub accepts_mark: bool,
    /// Offset up to which the replica has applied the stream.
    pub(super) offset: u64,
    /// Offset up to which it has the stream on disk, if it reports that.
    pub(super) durable_offset: Option<u64>,
    pub(super) last_message: Instant,
    /// Offset up to which the stream was sent, or is part of the file. The backlog keeps the rest.
    pub(super) sent: Option<u64>,
}

impl Replica {
    pub fn new(address: &str, now: Instant) -> Self {
        Self {
            state: ReplicaState::Greeting,
            address: address.to_owned(),
            port: 0,
            id: None,
            store: None,
            is_replication_user: false,
            dialect: Dialect::default(),
            is_tool: false,
            accepts_mark: false,
            offset: 0,
            durable_offset: None,
            last_message: now,
            sent: None,
        }
    }

    /// Host and port that clients use to connect to the replica.
    pub fn endpoint(&self) -> (&str, u16) {
        (base::host_of(&self.address), self.port)
    }

    /// `SYNC`: queues a full synchronisation for a tool.
    pub fn request_copy(&mut self) {
        self.is_tool = true;
        self.state = ReplicaState::Requested;
    }
}

/// A client that waits until replicas have received its changes, see `WAIT`.
#[derive(Debug)]
pub(crate) struct ReplicaWait {
    pub client: ClientId,
    pub replicas: usize,
    pub offset: u64,
    pub until: Option<Instant>,
    /// Position of the log after its writes. `None` until the end of the turn.
    pub log_end: Option<u64>,
    /// Whether its writes must be durable in the own log.
    pub needs_own_disk: bool,
    /// True for `WAITAOF`, which counts only the replicas that have the offset on disk.
    pub counts_disks: bool,
}

impl ReplicaWait {
    fn count(&self, replication: &Replication) -> usize {
        if self.counts_disks {
            replication.durable_replicas(self.offset)
        } else {
            replication.replicas_at(self.offset)
        }
    }

    pub fn is_met(&self, replication: &Replication, keyspace: &Keyspace) -> bool {
        self.count(replication) >= self.replicas
            && (!self.needs_own_disk || replication.is_durable(self.log_end, keyspace))
    }

    pub fn reply(
        &self,
        replication: &Replication,
        keyspace: &Keyspace,
        reply: &mut ReplyWriter<'_>,
    ) {
        if self.counts_disks {
            reply.array(2);
            reply.integer(replication.is_durable(self.log_end, keyspace).into());
        }
        reply.integer(self.count(replication) as i64);
    }
}

/// RDB file that the caller must send to a replica in a full synchronisation.
pub struct FullSync {
    /// Connection of the replica.
    pub client: ClientId,
    /// Produces the bytes of the RDB file.
    pub snapshot: SnapshotWriter,
    /// Random string that must be sent after the file to mark its end. Empty if the file's length
    /// is announced instead.
    pub mark: String,
}

impl Replication {
    /// Forgets a replica or a waiting client after the end of its connection.
    pub fn forget_client(&mut self, client: ClientId) {
        self.waits.retain(|wait| wait.client != client);
        let replica = self.replicas.remove(&client);
        if let Some(replica) = replica.filter(|replica| replica.state == ReplicaState::Online) {
            let event = ReplicationEvent::ReplicaLost(replica.address);
            self.events.push_back(event);
        }
    }

    /// Number of replicas that have applied the stream up to an offset.
    fn replicas_at(&self, offset: u64) -> usize {
        let replicas = self.replicas.values();
        replicas.filter(|it| it.state == ReplicaState::Online && it.offset >= offset).count()
    }

    /// Registers a client that is blocked in `WAIT`. The replicas are asked for their offsets at
    /// the end of this turn.
    pub fn wait_for_replicas(&mut self, wait: ReplicaWait) {
        self.ask_for_offsets();
        self.waits.push(wait);
    }

    /// Appends the changes of the turn to `log`. A primary also appends them to its stream, with a
    /// `PING` and a request for offsets if they are due.
    fn take_log(
        &mut self,
        log: &mut Vec<u8>,
        role: &RoleState,
        pauses: &Pauses,
        keyspace: &mut Keyspace,
    ) {
        let taken = mem::take(&mut self.taken);
        if log.is_empty() && !taken.is_empty() {
            *log = taken;
        } else {
            log.extend(taken);
        }
        let start = log.len();
        keyspace.take_log(log);
        // Sends no `REPLCONF GETACK` during a handover or `CLIENT PAUSE`. The command is part of
        // the stream, so it would raise the offset while the replica is catching up to that offset.
        let may_ask = !pauses.has(PauseSource::Handover) && !pauses.has(PauseSource::Client);
        if self.writes_stream(role) {
            self.feed_log(&log[start..]);
            self.database = keyspace.log_database();
            // Uses the store's clock, which does not advance during a script. So, as in Redis, no
            // `PING` becomes due while a script runs.
            let now = keyspace.now().instant;
            if now >= self.next_ping && self.has_ping_listeners() {
                self.next_ping = now.after(self.ping_interval);
                self.backlog.push(b"*1\r\n$4\r\nPING\r\n");
            }
            self.offset_requests.append_due(&mut self.backlog, may_ask);
        }
    }

    /// Takes the next replica that was dropped. The caller must close its connection at once.
    pub fn take_dropped_replica(&mut self) -> Option<ClientId> {
        self.dropped.pop()
    }

    /// Disconnects replicas that have been inactive for longer than `TIMEOUT`. A replica is active
    /// when it sends data or reads a part of the file.
    pub(super) fn drop_silent_replicas(&mut self, clients: &Clients, now: Instant) {
        let is_silent = |client: &ClientId, replica: &Replica| {
            // While a Redis replica loads the file, it sends only empty lines. So all received
            // bytes count as activity, not just commands.
            let session = clients.get(*client);
            let received = session.map_or(now, |session| session.last_active.instant);
            // A client that uses `SYNC` may stay silent, because the old `SYNC` protocol has no
            // offset reports.
            let may_be_silent = replica.is_tool && replica.state == ReplicaState::Online;
            !matches!(replica.state, ReplicaState::Greeting | ReplicaState::Requested)
                && !may_be_silent
                && now.since(replica.last_message.max(received)) > TIMEOUT
        };
        let replicas = self.replicas.iter();
        let silent = replicas.filter(|(client, replica)| is_silent(client, replica));
        let silent: Vec<ClientId> = silent.map(|(client, _)| *client).collect();
        silent.into_iter().for_each(|client| self.drop_replica(client));
    }

    /// Starts recording the stream at this offset, unless it is already being recorded.
    pub fn begin_stream(
        &mut self,
        offset: u64,
        role: &RoleState,
        persistence: &Persistence,
        keyspace: &mut Keyspace,
    ) {
        self.flush_log(role, keyspace);
        if !self.backlog.is_active {
            self.restart_stream(offset);
            self.update_recording(role, persistence, keyspace);
        }
    }

    pub fn replicas(&self) -> impl Iterator<Item = &Replica> + Clone {
        self.replicas.values()
    }

    /// The replica on this connection, which its handshake describes. It is created on first use.
    pub fn greet(&mut self, session: &Session, now: Instant) -> &mut Replica {
        self.replicas
            .entry(session.caller.client)
            .or_insert_with(|| Replica::new(&session.address, now))
    }

    /// Closes the earlier connections of a store, which may still look alive.
    pub fn disconnect_store(&mut self, store: StoreName, clients: &mut Clients) {
        self.replicas.retain(|client, replica| {
            let is_earlier = replica.store.is_some_and(|(name, _)| name == store);
            clients.hang_up(is_earlier.then_some(*client));
            !is_earlier
        });
    }

    /// Continues the stream `id` for a replica that has it up to `offset`, and returns the reply to
    /// its `PSYNC`. If that is impossible, queues a full synchronisation.
    pub fn resume_replica(
        &mut self,
        session: &Session,
        id: &[u8],
        offset: Option<u64>,
        now: Instant,
    ) -> Option<String> {
        let Some(offset) = offset.filter(|offset| self.continues_at(id, *offset)) else {
            self.counts.refused += u64::from(id != b"?");
            self.greet(session, now).state = ReplicaState::Requested;
            return None;
        };
        self.counts.partial += 1;
        let replica = self.greet(session, now);
        replica.state = ReplicaState::Online;
        replica.offset = offset;
        replica.sent = Some(offset);
        // Another store also learns where the id begins. Until then its position belongs to the
        // former epoch. The present end tells a restarted store when it has regained the writes
        // that it had confirmed.
        let start = self.ids.former().map_or(offset, |(_, start)| start);
        let offsets = session.store.map(|_| format!(" {start} {}", self.backlog.end));
        Some(format!("CONTINUE {}{}", self.id(), offsets.unwrap_or_default()))
    }

    /// Records how far a replica has applied the stream, and how far it has it on disk.
    pub fn note_replica_offset(
        &mut self,
        client: ClientId,
        offset: u64,
        durable: Option<u64>,
        now: Instant,
    ) {
        let Some(replica) = self.replicas.get_mut(&client) else { return };
        replica.offset = offset;
        replica.durable_offset = durable;
        replica.last_message = now;
        if replica.state == ReplicaState::Loading {
            replica.state = ReplicaState::Loaded;
        }
        self.has_offsets = true;
    }
}

impl Store {
    /// Appends the new log records to `log`, which the caller writes to disk. Also sends these
    /// records to the replicas. Must be called at the end of each turn, before the output of the
    /// turn is sent.
    pub fn take_log(&mut self, log: &mut Vec<u8>) {
        let StoreState { replication, role, pauses, keyspace, clients, .. } = &mut self.state;
        replication.take_log(log, role, pauses, keyspace);
        replication.send_stream(clients, &mut self.output);
    }

    /// Starts the full synchronisation of the next replica that needs one. Must be called after
    /// [`Self::take_log`], so that the snapshot matches the current offset of the stream. Returns
    /// `None` while a script runs, because the snapshot would contain only a part of the script's
    /// changes.
    pub fn begin_full_sync(&mut self) -> Option<FullSync> {
        let state = &mut self.state;
        if state.replication.replicas.is_empty() || state.scripts.is_running() {
            return None;
        }
        let client = state.replication.next_full_sync()?;
        let replica = state.replication.replicas.get_mut(&client)?;
        let Replica { is_tool, accepts_mark, dialect, .. } = *replica;
        replica.sent = Some(state.replication.backlog.end);
        replica.state = ReplicaState::Receiving;
        replica.last_message = state.now.instant;
        // A replica passes its stream on unchanged, so it cannot add a `SELECT`.
        let database = Some(state.replication.database)
            .filter(|it| *it != Database::FIRST)
            .map(|it| it.to_string());
        let fact = database.as_deref().map(|database| (STREAM_DATABASE, database));
        let mut snapshot = state.snapshot(dialect, fact.as_slice());
        state.replication.needs_select = true;
        state.replication.counts.full += 1;
        let id = state.replication.id();
        let offset = state.replication.backlog.end;
        let mut header =
            if is_tool { String::new() } else { format!("+FULLRESYNC {id} {offset}\r\n") };
        let mut mark = String::new();
        if accepts_mark {
            mark = new_id(&mut state.replication.rng);
            header += &format!("$EOF:{mark}\r\n");
        } else {
            snapshot.announce_length();
        }
        self.output.send_to_replica(client, header.into_bytes());
        Some(FullSync { client, snapshot, mark })
    }

    /// Records that a replica has read a part of its file, which restarts the replica's timeout.
    pub fn continue_full_sync(&mut self, client: ClientId) {
        if let Some(mut open) = self.state.open_move() {
            open.continue_export(client, false);
        }
        if let Some(replica) = self.state.replication.replicas.get_mut(&client) {
            replica.last_message = self.state.now.instant;
        }
    }

    /// Records that the caller has sent the whole file to a replica, including the end mark if
    /// there is one.
    pub fn end_full_sync(&mut self, client: ClientId) {
        if let Some(mut open) = self.state.open_move() {
            open.continue_export(client, true);
        }
        if let Some(replica) = self.state.replication.replicas.get_mut(&client) {
            // After a file with an end mark, the stream must wait until the replica has loaded the
            // file. After a file with an announced length, the stream can follow at once.
            replica.state =
                if replica.accepts_mark { ReplicaState::Loading } else { ReplicaState::Loaded };
            self.state.replication.has_offsets |= !replica.accepts_mark;
            replica.last_message = self.state.now.instant;
        }
    }

    /// Whether a connection belongs to a replica, or to the target of a move.
    #[must_use]
    pub fn is_replica(&self, client: ClientId) -> bool {
        let replica = self.state.replication.replicas.get(&client);
        replica.is_some_and(|it| it.state != ReplicaState::Greeting)
            || self.state.cluster.exports_to(client)
    }

    /// Answers the clients in `WAIT` whose changes have reached enough replicas, or whose timeout
    /// has expired.
    pub(super) fn end_waits(&mut self, now: Instant) {
        let waits = mem::take(&mut self.state.replication.waits);
        for wait in waits {
            if !wait.is_met(&self.state.replication, &self.state.keyspace)
                && wait.until.is_none_or(|until| until > now)
            {
                self.state.replication.waits.push(wait);
                continue;
            }
            self.step(wait.client, |session, state, scratch, output| {
                let protocol = session.protocol();
                session.end_wait(output, |output| {
                    wait.reply(
                        &state.replication,
                        &state.keyspace,
                        &mut ReplyWriter::new(output, protocol),
                    )
                });
                session.receive(&[], state, scratch, output);
            });
        }
    }

    /// Handles the offsets that replicas have reported. Starts the stream for replicas that have
    /// loaded their file, and answers clients that are blocked in `WAIT`.
    pub(crate) fn accept_offsets(&mut self) {
        if !mem::take(&mut self.state.replication.has_offsets) {
            return;
        }
        let now = self.state.now.instant;
        let mut has_new_replica = false;
        for replica in self.state.replication.replicas.values_mut() {
            if replica.state == ReplicaState::Loaded {
                replica.state = ReplicaState::Online;
                has_new_replica = true;
                let event = ReplicationEvent::ReplicaOnline(replica.address.clone());
                self.state.replication.events.push_back(event);
            }
        }
        if has_new_replica {
            self.state.replication.replicate_key_events(&self.state.role, &self.state.config);
        }
        self.end_waits(now);
        self.state.check_failover();
    }
}

#[cfg(test)]
mod tests {
    use crate::{Facts, Store};
    use base::{Now, Rng};

    #[test]
    fn disconnected_client_waits_no_longer() {
        let mut clients = Store::new(Now::START, Rng::from_seed([1; 32]), Facts::default());
        let client = clients.connect("10.0.0.9:1", "10.0.0.1:6379");
        clients.receive(client, b"wait 1 0\r\n");
        assert_eq!(clients.state.replication.waits.len(), 1);
        clients.disconnect(client);
        assert!(clients.state.replication.waits.is_empty());
    }
}
