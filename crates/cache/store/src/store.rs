//! Runs the sessions of a store.
//!
//! A *turn* begins when the thread wakes up. [`Store::receive`] runs the commands of each
//! connection that is readable. The replies of a turn are collected in one buffer and sent together
//! at its end.

use crate::{
    DEFAULT_USER, LOGIN_TIMEOUT, Membership, PreferredEndpoint,
    input::Scratch,
    inspect::writes,
    output::{Outgoing, TurnOutput},
    scripts::ScriptSettings,
    session::{Relayed, Session, Waits},
    state::{Facts, StoreState},
};
use base::{Duration, Instant, Now, Rng};
use edge::CacheStatus;
use keyspace::{ClientId, EvictionPolicy, ReplyWriter, Rights};
use std::{collections::BTreeSet, rc::Rc};

/// Age of a connection from which a pending password check no longer extends the time for its
/// login.
const LOGIN_WAIT_MAX: Duration = Duration::from_secs(60);

/// A store and its connections.
pub(crate) struct Store {
    pub(crate) state: StoreState,
    scratch: Scratch,
    pub(crate) output: TurnOutput,
    /// Connections whose next commands are delayed until their earlier replies are sent.
    paused: BTreeSet<ClientId>,
}

impl Store {
    /// Creates an empty store without connections.
    #[must_use]
    pub fn new(now: Now, rng: Rng, facts: Facts) -> Self {
        Self {
            state: StoreState::new(facts, now, rng),
            scratch: Scratch::default(),
            output: TurnOutput::default(),
            paused: BTreeSet::new(),
        }
    }

    /// Creates an empty store that replaces this store after a panic. The new store never reuses a
    /// client id, so a late login reply for an old connection cannot reach a new connection.
    #[must_use]
    pub fn successor(&self, now: Now, rng: Rng, facts: Facts) -> Self {
        let mut next = Self::new(now, rng, facts);
        next.state.clients = self.state.clients.successor();
        if let Some(view) = self.state.accounts.view() {
            next.state.accounts.update(view.clone());
        }
        next.state.replication.login.clone_from(&self.state.replication.login);
        if self.state.cluster.keeps_role_after_restart() {
            next.state.assign_role(self.state.role.assigned());
        }
        next
    }

    /// Limits the memory of keys and values, until a client changes the limit with `CONFIG SET`.
    pub fn limit_memory(&mut self, bytes: usize, policy: EvictionPolicy) {
        self.state.keyspace.limit_memory(Some(bytes), policy);
    }

    /// Makes the store a member of a cluster.
    pub fn join_cluster(&mut self, membership: Membership, endpoint: PreferredEndpoint) {
        let StoreState { cluster, facts, keyspace, .. } = &mut self.state;
        cluster.join(membership, endpoint, &facts.run_id, keyspace);
    }

    /// Changes the settings for scripts. A new time limit also applies to the running script.
    pub fn configure_scripts(&mut self, settings: ScriptSettings) {
        self.state.scripts.settings = settings;
    }

    /// Adds a connection from the client's address `remote` to the store's address `local`.
    pub fn connect(&mut self, remote: &str, local: &str) -> ClientId {
        self.state.statistics.count_connection();
        self.state.clients.connect(remote, local, &self.state.facts, self.state.now)
    }

    /// Adds a connection from another store of the cluster. It needs no login.
    pub fn connect_store(&mut self, store: shards::StoreName, remote: &str) -> ClientId {
        let client = self.connect(remote, "");
        if let Some(session) = self.state.clients.get_mut(client) {
            session.store = Some(store);
            session.user = Some(DEFAULT_USER.into());
            session.caller.rights = Rights::all();
        }
        client
    }

    /// Adds a client of the primary endpoint, if this store serves as the primary.
    pub fn connect_relayed(&mut self, remote: &str, local: &str) -> Option<ClientId> {
        if !self.state.lease_handler()?.admit_relayed() {
            return None;
        }
        let client = self.connect(remote, local);
        self.state.clients.get_mut(client).expect("it has just connected").relayed = Relayed::Yes;
        Some(client)
    }

    /// Removes a connection that has ended.
    pub fn disconnect(&mut self, client: ClientId) {
        self.paused.remove(&client);
        let runs_script = self.state.scripts.client() == Some(client);
        if runs_script && let Some(session) = self.state.clients.get_mut(client) {
            // Keeps the session until its script ends. Stopping the script early could leave its
            // changes half done.
            return session.is_disconnected = true;
        }
        if let Some(mut session) = self.state.clients.remove(client) {
            session.end(&mut self.state);
        }
    }

    /// Returns statistics for operators.
    #[must_use]
    pub fn status(&self) -> CacheStatus {
        let keyspace = &self.state.keyspace;
        let lookups = keyspace.lookups();
        let (limit, eviction) = keyspace.memory_limit();
        let view = self.state.cluster.view();
        let replication = &self.state.replication;
        CacheStatus {
            keys: keyspace.len() as u64,
            memory_bytes: keyspace.heap_size() as u64,
            memory_bytes_max: limit.unwrap_or(0) as u64,
            eviction: eviction.name(),
            last_out_of_memory: keyspace.last_out_of_memory,
            disk: self.state.persistence.disk(),
            disk_bytes: self.state.persistence.status().bytes(),
            hits: lookups.hits,
            misses: lookups.misses,
            expired: keyspace.expired_keys,
            evicted: keyspace.evicted_keys,
            commands: self.state.statistics.traffic().commands,
            connections: self.state.clients.len() as u64,
            slots: view.map_or(slots::SLOTS, |view| view.slots_len) as u64,
            is_cluster_down: self.state.cluster.is_down(),
            lease_end: view.map(|view| view.lease_end()),
            offset: replication.offset(),
            is_link_up: self.state.role.link_status().map(|link| link.is_online),
        }
    }

    /// Begins a turn, and discards the output of the previous turn.
    pub fn begin_turn(&mut self, now: Now) {
        self.output.clear();
        self.state.now = now;
        self.state.statistics.sample(now.instant, &self.state.keyspace);
        if self.state.scripts.stop_giving_way() {
            self.state.pauses.wake_clients();
        }
        self.state.clients.close_idle(now.instant, &self.state.scripts);
        self.state.check_lease();
        if self.state.scripts.is_running() {
            self.continue_script(now);
        } else {
            self.begin_store_turn(now);
        }
        self.state.pauses.end_overdue(now.instant, &mut self.state.keyspace);
        if let Some(mut open) = self.state.open_move() {
            open.tick();
        }
        self.state.backups.end_idle(now.instant, &mut self.state.keyspace);
        self.end_anonymous(now.instant);
        self.begin_replication_turn(now.instant);
        self.deliver();
    }

    /// Closes connections that have not logged in within [`LOGIN_TIMEOUT`].
    fn end_anonymous(&mut self, now: Instant) {
        while let Some((due, client)) = self.state.clients.take_due_login(now) {
            self.step(client, |session, state, _, output| {
                if session.user.is_some() || session.login_due != due {
                    return;
                }
                // A client that reads no replies waits only for itself.
                let age = now.since(session.connected.instant);
                if session.waits.as_ref().is_some_and(|it| *it != Waits::Output)
                    && age < LOGIN_WAIT_MAX
                {
                    return session.login_due =
                        state.clients.expect_login(client, state.now.instant);
                }
                let seconds = LOGIN_TIMEOUT.as_secs();
                session.fail(&format_args!("ERR no login within {seconds} s"), output);
            });
        }
    }

    /// Time at which a turn must begin, even if nothing is received.
    #[must_use]
    pub fn deadline(&self) -> Option<Instant> {
        let is_behind = self.is_running_script()
            || self.state.tracking.is_full()
            || self.state.cluster.has_work();
        if is_behind || self.state.scripts.gives_way() {
            return Some(self.state.now.instant);
        }
        [
            self.state.keyspace.deadline(),
            self.state.clients.deadline(),
            self.state.pauses.deadline(),
            self.state.backups.deadline(),
            self.state.cluster.deadline(&self.state.role, self.state.now.instant),
            self.replication_deadline(),
        ]
        .into_iter()
        .flatten()
        .min()
    }

    /// Whether a script is still running. Each turn runs a part of it.
    #[must_use]
    pub fn is_running_script(&self) -> bool {
        self.state.scripts.is_running()
    }

    fn begin_store_turn(&mut self, now: Now) {
        let is_monitored = !self.state.timing.latency_after.is_zero();
        let started = is_monitored.then(|| self.state.timing.time());
        self.state.keyspace.begin_turn(now);
        self.state.cluster.delete_lost_keys(&mut self.state.keyspace);
        if let Some(started) = started {
            let duration = self.state.timing.time().since(started);
            self.state.timing.add_event("expire-cycle", duration, now);
        }
        self.state.report_changes(ClientId::default());
    }

    /// Sets the clock that measures the duration of commands. Without a clock, all durations are
    /// zero.
    pub fn measure_time(&mut self, clock: impl Fn() -> Instant + 'static) {
        let clock = Rc::new(clock);
        self.state.scripts.use_clock(clock.clone());
        self.state.timing.use_clock(clock);
    }

    /// Runs the next part of the running script. The store's clock, which decides when keys expire,
    /// does not advance until the script has ended.
    fn continue_script(&mut self, now: Now) {
        let Some(client) = self.state.scripts.client() else { return };
        let Some(input) = self.state.scripts.next_input(now.instant) else { return };
        let start = self.output.len();
        self.step(client, |session, state, _, output| {
            session.continue_script(input, state, output)
        });
        // A further reply behind a long, unread one would close the connection.
        if self.output.len() - start > crate::input::TURN_BYTES {
            self.pause(client);
        }
        let becomes_busy = self.state.scripts.check_time(now.instant);
        if !self.is_running_script() {
            self.state.scripts.give_way(client);
            self.state.keyspace.serve_waiting();
            self.state.advance_role();
            // Advances the store's clock before `end_migration`, because that call runs the
            // commands that the migration has paused.
            self.begin_store_turn(now);
            if let Some(result) = self.state.migrations.take_deferred() {
                self.end_migration(result);
            }
            let session = self.state.clients.get(client);
            if session.is_some_and(|session| session.is_disconnected) {
                self.disconnect(client);
            }
        }
        if becomes_busy || !self.is_running_script() {
            self.release_held();
        }
    }

    /// Runs the requests that had to wait for a script or a pause, such as `CLIENT PAUSE`. The
    /// client of the last slow script comes last, so that the scripts of all clients take turns.
    fn release_held(&mut self) {
        let mut held = self.state.clients.select(Session::holds_input);
        self.state.scripts.order_fairly(&mut held);
        for client in held {
            self.step(client, |session, state, scratch, output| {
                session.receive(&[], state, scratch, output);
            });
        }
    }

    /// Parses the bytes received from a client, and runs the commands in them.
    pub fn receive(&mut self, client: ClientId, input: &[u8]) {
        self.state.statistics.count_input(input.len());
        self.step(client, |session, state, scratch, output| {
            session.last_active = state.now;
            session.receive(input, state, scratch, output);
        });
        self.deliver();
    }

    /// Delays the next commands of a connection until [`Self::resume`], because the client has not
    /// received earlier replies.
    pub fn pause(&mut self, client: ClientId) {
        // Never pauses a replica, because its `REPLCONF ACK` commands must be handled even while it
        // has unsent output.
        if self.is_replica(client) {
            return;
        }
        if let Some(session) = self.state.clients.get_mut(client)
            && !session.is_waiting()
        {
            session.waits = Some(Waits::Output);
            self.paused.insert(client);
        }
    }

    /// Connections whose next commands wait until [`Self::resume`] is called. A connection is
    /// paused by [`Self::pause`], or automatically if its requests or replies in one turn are too
    /// large.
    pub fn paused(&self) -> impl Iterator<Item = ClientId> {
        self.paused.iter().copied()
    }

    /// Whether the next commands of a connection wait until [`Self::resume`].
    #[must_use]
    pub fn is_paused(&self, client: ClientId) -> bool {
        self.paused.contains(&client)
    }

    /// Continues with the commands of a paused connection, after its output was sent.
    pub fn resume(&mut self, client: ClientId) {
        if self.paused.remove(&client) {
            self.step(client, |session, state, scratch, output| {
                // Clears only `Waits::Output`. The connection can have another reason to wait by
                // now, for example a `BLPOP` whose last bytes arrived during the pause.
                if session.waits == Some(Waits::Output) {
                    session.waits = None;
                }
                session.receive(&[], state, scratch, output);
            });
            self.deliver();
        }
    }

    /// Answers a client that has sent `SAVE`.
    pub(crate) fn end_save(&mut self, client: ClientId, has_failed: bool) {
        self.step(client, |session, state, scratch, output| {
            let protocol = session.protocol();
            session.end_wait(output, |output| {
                let mut reply = ReplyWriter::new(output, protocol);
                if has_failed {
                    reply.error(&"ERR the file could not be written: see the log of Trine");
                } else {
                    reply.ok();
                }
            });
            session.receive(&[], state, scratch, output);
        });
        self.deliver();
    }

    /// Ends the writes of a turn, and returns the clients that have written. Without a lease,
    /// another store may have taken over the slots, so these clients are disconnected without a
    /// reply.
    pub fn confirm_writes(&mut self, may_acknowledge: bool) -> Vec<ClientId> {
        let writers = self.state.cluster.take_writers(&self.state.scripts);
        if !writers.is_empty() && !may_acknowledge {
            self.output.drop_replies(&writers);
        }
        writers
    }

    /// Whether the store may still acknowledge writes that it has already run.
    pub fn may_acknowledge(&self, now: Instant) -> bool {
        self.state.cluster.has_lease(now) && !self.state.role.lacks_replica()
    }

    /// Calls `step` with the session of `client`. It is checked out during the call.
    pub(crate) fn step(
        &mut self,
        client: ClientId,
        step: impl FnOnce(&mut Session, &mut StoreState, &mut Scratch, &mut Vec<u8>),
    ) {
        let Some(mut session) = self.state.clients.check_out(client) else {
            return;
        };
        let start = self.output.len();
        let before = writes(&self.state.keyspace);
        step(&mut session, &mut self.state, &mut self.scratch, self.output.buffer());
        self.state.replication.client_writes.add(writes(&self.state.keyspace) - before);
        session.count_memory(&mut self.state, self.output.buffer());
        if session.relayed == Relayed::Dismissed {
            // A blocked command or a script would end with the error of a replica.
            self.output.buffer().truncate(start);
        }
        if self.output.len() > start {
            session.last_active = self.state.now;
        }
        self.output.send(client, start..self.output.len(), self.state.clients.output_budget());
        if session.is_closing() {
            self.output.close(client);
        }
        if session.waits == Some(Waits::Output) {
            self.paused.insert(client);
        }
        self.state.report_changes(client);
        self.state.clients.check_in(session);
    }

    /// Adds pending data to the output: replies for blocked clients, Pub/Sub messages and
    /// `CLIENT TRACKING` invalidations. Also closes killed connections.
    pub(crate) fn deliver(&mut self) {
        self.accept_offsets();
        if self.state.pauses.take_wake_up() {
            self.state.clients.wake_paused();
            self.release_held();
        }
        while let Some((client, reply)) = self.state.keyspace.take_reply() {
            self.step(client, |session, state, scratch, output| {
                state.cluster.note_unblocked(client, &reply, &state.role);
                state.errors.observe(&reply);
                if let Some(command) = keyspace::command::find(session.last_command.as_bytes()) {
                    state.timing.observe(command, command.arity.unsigned_abs() as usize, &reply);
                }
                session.end_wait(output, |output| output.extend_from_slice(&reply));
                session.receive(&[], state, scratch, output);
            });
        }
        for client in self.state.clients.take_killed() {
            // Ends the session now instead of when its socket is closed. Otherwise, a killed
            // subscriber or blocked client could still receive data in between.
            self.step(client, |session, state, _, _| {
                if session.is_closing() {
                    session.end(state);
                }
            });
            self.output.close(client);
        }
        self.deliver_pushes();
    }

    #[cfg(test)]
    pub fn take_output(&mut self) -> Option<(ClientId, &[u8])> {
        let (client, outgoing) = self.take_outgoing()?;
        let range = match outgoing {
            Outgoing::Range(range) => range,
            Outgoing::Part(part) => {
                let start = self.output.len();
                self.output.buffer().extend_from_slice(part.bytes());
                start..self.output.len()
            }
        };
        Some((client, &self.output.bytes()[range]))
    }

    /// Next output to send.
    pub fn take_outgoing(&mut self) -> Option<(ClientId, Outgoing)> {
        let (client, outgoing) = self.output.pop()?;
        let bytes = match &outgoing {
            Outgoing::Range(range) => range.len(),
            Outgoing::Part(part) => part.bytes().len(),
        };
        self.state.statistics.count_output(bytes);
        Some((client, outgoing))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::AccountReply;

    fn right_password() -> AccountReply {
        AccountReply::Right { user: "a".into(), revision: base::Revision(1) }
    }

    fn clients(login: bool) -> Store {
        let facts = Facts { login, ..Facts::default() };
        Store::new(Now::START, Rng::from_seed([1; 32]), facts)
    }

    #[test]
    fn client_without_login_is_closed_after_5_s() {
        let mut clients = clients(true);
        let silent = clients.connect("10.0.0.9:1", "10.0.0.1:6379");
        let user = clients.connect("10.0.0.9:2", "10.0.0.1:6379");
        clients.receive(user, b"auth a b\r\n");
        clients.end_account_request(user, right_password());
        let at = |ms| Now::START.after(Duration::from_millis(ms));
        clients.begin_turn(at(4_999));
        assert_eq!(clients.take_output(), None);
        assert_eq!(clients.deadline(), Some(at(5_000).instant));
        clients.begin_turn(at(5_000));
        let error: &[u8] = b"-ERR no login within 5 s\r\n";
        assert_eq!(clients.take_output(), Some((silent, error)));
        assert_eq!(clients.take_output(), Some((silent, &[][..])), "it is closed");
        assert_eq!(clients.take_output(), None);
    }

    /// In Redis 7.0, a `CLIENT PAUSE` does not end while a script runs. It then blocks
    /// `SCRIPT KILL`, and only a restart stops the script.
    #[test]
    fn pause_ends_during_script() {
        let mut clients = clients(false);
        let [user, operator] = [1, 2].map(|_| clients.connect("10.0.0.9:1", "10.0.0.1:6379"));
        let script = b"multi\r\nclient pause 100\r\neval \"while true do end\" 0\r\nexec\r\n";
        clients.receive(user, script);
        clients.begin_turn(Now::START.after(Duration::from_secs(6)));
        clients.receive(operator, b"script kill\r\n");
        assert_eq!(clients.take_output(), Some((operator, &b"+OK\r\n"[..])));
    }

    #[test]
    fn eviction_takes_the_oldest_keys_of_any_database() {
        let mut clients = clients(false);
        let client = clients.connect("10.0.0.9:1", "10.0.0.1:6379");
        let fill = |database| {
            let sets = (0..1000).map(|key| format!("set {key} {key:0100}\r\n"));
            format!("select {database}\r\n{}", sets.collect::<String>())
        };
        clients.receive(client, fill(1).as_bytes());
        let limit = clients.state.keyspace.heap_size();
        clients.limit_memory(limit, EvictionPolicy::AllKeysLru);
        clients.begin_turn(Now::START.after(Duration::from_secs(600)));
        clients.receive(client, fill(2).as_bytes());
        let (_, newest, _) = clients.state.keyspace.database_sizes().last().expect("keys");
        assert!(newest > 950 && clients.status().keys < 1050, "{newest}");
    }

    #[test]
    fn status_is_full_while_writes_find_no_memory() {
        let mut clients = clients(false);
        let client = clients.connect("10.0.0.9:1", "10.0.0.1:6379");
        let set = |key: &str, len| {
            format!("*3\r\n$3\r\nset\r\n$1\r\n{key}\r\n${len}\r\n{}\r\n", "v".repeat(len))
        };
        // No key expires, so this policy has none to evict.
        clients.limit_memory(8 << 20, EvictionPolicy::VolatileLru);
        clients.receive(client, set("a", 5 << 20).as_bytes());
        assert!(!clients.status().is_full(Instant::START));
        clients.receive(client, set("b", 5 << 20).as_bytes());
        assert_eq!(clients.status().keys, 1);
        assert!(clients.status().is_full(Instant::START));
        assert!(!clients.status().is_full(Now::START.after(Duration::from_secs(60)).instant));
    }

    #[test]
    fn status_counts_found_and_missing_keys() {
        let mut clients = clients(false);
        let client = clients.connect("10.0.0.9:1", "10.0.0.1:6379");
        clients.receive(client, b"set a 1\r\nincr a\r\nget a\r\nget b\r\nmget a b c\r\n");
        let CacheStatus { keys, hits, misses, commands, .. } = clients.status();
        assert_eq!((keys, hits, misses, commands), (1, 2, 3, 5));
        let hot = clients.state.keyspace.hot_keys(9);
        assert_eq!((hot.0, &*hot.1[0].key), (1, &b"a"[..]), "the first command is sampled");
    }

    /// A password check for a connection of the old store can finish after the store has restarted.
    /// Its result must not log in a new connection.
    #[test]
    fn late_login_does_not_reach_the_next_store() {
        let mut clients = clients(true);
        let before = clients.connect("10.0.0.9:1", "10.0.0.1:6379");
        clients.receive(before, b"auth a b\r\n");
        let facts = clients.state.facts.clone();
        let mut next = clients.successor(Now::START, Rng::from_seed([2; 32]), facts);
        let after = next.connect("10.0.0.9:2", "10.0.0.1:6379");
        next.end_account_request(before, right_password());
        next.receive(after, b"get k\r\n");
        let denied: &[u8] = b"-NOAUTH Authentication required.\r\n";
        assert_eq!(next.take_output(), Some((after, denied)));
    }

    #[test]
    fn lowered_memory_limit_evicts_without_writes() {
        let mut clients = clients(false);
        let client = clients.connect("10.0.0.9:1", "10.0.0.1:6379");
        for number in 0..1000 {
            clients.receive(client, format!("set {number} {}\r\n", "x".repeat(1000)).as_bytes());
        }
        let limit = clients.state.keyspace.heap_size() / 2;
        clients.limit_memory(limit, EvictionPolicy::AllKeysLru);
        while clients.deadline() == Some(Now::START.instant) {
            clients.begin_turn(Now::START);
        }
        assert!((limit * 9 / 10..=limit).contains(&clients.state.keyspace.heap_size()));
    }

    #[test]
    fn kill_by_age_spares_younger_clients() {
        let mut clients = clients(false);
        let old = clients.connect("10.0.0.9:1", "10.0.0.1:6379");
        clients.begin_turn(Now::START.after(Duration::from_secs(10)));
        let young = clients.connect("10.0.0.9:2", "10.0.0.1:6379");
        clients.receive(young, b"client kill maxage 10 skipme no\r\n");
        assert_eq!(clients.take_output(), Some((young, &b":1\r\n"[..])));
        assert_eq!(clients.take_output(), Some((old, &[][..])), "it is closed");
    }

    #[test]
    fn no_touch_keeps_last_access() {
        let mut clients = clients(false);
        let client = clients.connect("10.0.0.9:1", "10.0.0.1:6379");
        clients.receive(client, b"set a 1\r\nclient no-touch on\r\n");
        let mut idle_after = |commands: &str| {
            let now = clients.state.now.after(Duration::from_secs(10));
            clients.begin_turn(now);
            clients.receive(client, format!("{commands}\r\nobject idletime a\r\n").as_bytes());
            let output = clients.take_output().expect("replies").1.to_vec();
            String::from_utf8(output).expect("text")
        };
        assert!(idle_after("get a").ends_with(":10\r\n"));
        assert!(idle_after("client no-touch off").ends_with(":20\r\n"));
        assert!(idle_after("get a").ends_with(":0\r\n"));
    }
}
