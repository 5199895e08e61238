//! The connections of a store, and the limits on their time and memory.

use crate::{
    Facts,
    scripts::Scripts,
    session::{Session, Waits},
};
use base::{Budget, Duration, Instant, Now};
use keyspace::{Caller, ClientId};
use std::{
    collections::{BTreeMap, VecDeque},
    mem,
    sync::Arc,
};

/// A client must log in within this time. The timeout restarts if it expires while the password is
/// being checked.
pub const LOGIN_TIMEOUT: Duration = Duration::from_secs(5);
/// Size of the output budget until [`Clients::limit_output`] replaces it.
const OUTPUT_BYTES_DEFAULT: usize = 256 << 20;
/// Maximum size of the waiting input of all connections without a login.
const ANONYMOUS_MEMORY_MAX: usize = 16 << 20;
/// Maximum size of the waiting input, transactions, subscriptions and watched keys of all other
/// connections.
const CONNECTION_MEMORY_MAX: usize = 1 << 30;
/// Interval at which all connections are checked against the idle timeout, which has whole seconds.
const IDLE_CHECK_INTERVAL: Duration = Duration::from_secs(1);

pub(crate) struct Clients {
    /// An entry is `None` while its session is checked out to run commands.
    sessions: BTreeMap<ClientId, Option<Box<Session>>>,
    last_id: u64,
    /// Login deadlines, the earliest first. An entry stays until its deadline, even if the client
    /// logs in earlier.
    logins_due: VecDeque<(Instant, ClientId)>,
    /// Connections that must be closed, for example because of `CLIENT KILL`.
    killed: Vec<ClientId>,
    /// The Redis setting `timeout`. Zero means that idle connections stay open.
    pub idle_timeout: Duration,
    next_idle_check: Instant,
    output_budget: Budget,
    anonymous_memory: Budget,
    connection_memory: Budget,
}

impl Clients {
    pub fn new() -> Self {
        Self {
            sessions: BTreeMap::new(),
            last_id: 0,
            logins_due: VecDeque::new(),
            killed: Vec::new(),
            idle_timeout: Duration::ZERO,
            next_idle_check: Instant::START,
            output_budget: Budget::new(OUTPUT_BYTES_DEFAULT),
            anonymous_memory: Budget::new(ANONYMOUS_MEMORY_MAX),
            connection_memory: Budget::new(CONNECTION_MEMORY_MAX),
        }
    }

    /// An empty table that reuses none of these ids.
    pub fn successor(&self) -> Self {
        Self { last_id: self.last_id, ..Self::new() }
    }

    /// Adds a connection from the client's address `remote` to the store's address `local`.
    pub fn connect(&mut self, remote: &str, local: &str, facts: &Facts, now: Now) -> ClientId {
        self.last_id += 1;
        let client = ClientId(self.last_id);
        let mut session = Session::new(self.first_caller(client), remote, local, now);
        self.begin_without_login(&mut session, facts, now.instant);
        self.sessions.insert(client, Some(Box::new(session)));
        client
    }

    /// Gives a new or reset connection its first rights. Starts the login timeout if it has none.
    pub fn begin_without_login(&mut self, session: &mut Session, facts: &Facts, now: Instant) {
        session.log_out(facts);
        if session.user.is_none() {
            session.login_due = self.expect_login(session.caller.client, now);
        }
    }

    /// The initial `Caller` of a connection. It has no rights.
    pub fn first_caller(&self, client: ClientId) -> Caller {
        let output_budget = Some(self.output_budget.clone());
        Caller { may_wait: true, output_budget, ..Caller::new(client, Arc::default()) }
    }

    pub fn remove(&mut self, client: ClientId) -> Option<Box<Session>> {
        self.sessions.remove(&client).flatten()
    }

    /// Takes a session out until [`Self::check_in`], so that its commands can use the other ones.
    /// Meanwhile it counts as connected, but `get` and `iter` do not return it.
    pub fn check_out(&mut self, client: ClientId) -> Option<Box<Session>> {
        self.sessions.get_mut(&client)?.take()
    }

    pub fn check_in(&mut self, session: Box<Session>) {
        if let Some(place) = self.sessions.get_mut(&session.caller.client) {
            *place = Some(session);
        }
    }

    pub fn len(&self) -> usize {
        self.sessions.len()
    }

    pub fn contains(&self, client: ClientId) -> bool {
        self.sessions.contains_key(&client)
    }

    pub fn get(&self, client: ClientId) -> Option<&Session> {
        self.sessions.get(&client)?.as_deref()
    }

    pub fn get_mut(&mut self, client: ClientId) -> Option<&mut Session> {
        self.sessions.get_mut(&client)?.as_deref_mut()
    }

    pub fn iter(&self) -> impl Iterator<Item = &Session> + Clone {
        self.sessions.values().filter_map(Option::as_deref)
    }

    /// The ids of the selected connections, oldest first.
    pub fn select(&self, is_selected: impl Fn(&Session) -> bool) -> Vec<ClientId> {
        self.iter().filter(|it| is_selected(it)).map(|it| it.caller.client).collect()
    }

    /// Notes whether a client's socket has left some output unsent.
    pub fn note_congestion(&mut self, client: ClientId, is_congested: bool) {
        if let Some(session) = self.get_mut(client) {
            session.is_congested = is_congested;
        }
    }

    /// Ends the wait of all clients that a pause has delayed.
    pub fn wake_paused(&mut self) {
        for session in self.sessions.values_mut().flatten() {
            session.waits.take_if(|waits| *waits == Waits::Pause);
        }
    }

    /// Closes the selected connections, which run no further command. Returns their number.
    pub fn close_where(&mut self, mut is_selected: impl FnMut(&mut Session) -> bool) -> usize {
        let before = self.killed.len();
        for session in self.sessions.values_mut().flatten() {
            if is_selected(session) {
                session.close();
                self.killed.push(session.caller.client);
            }
        }
        self.killed.len() - before
    }

    /// Closes sockets after their present output. The sessions end when that has happened.
    pub fn hang_up(&mut self, clients: impl IntoIterator<Item = ClientId>) {
        self.killed.extend(clients);
    }

    /// The connections whose sockets must be closed now.
    pub fn take_killed(&mut self) -> Vec<ClientId> {
        mem::take(&mut self.killed)
    }

    /// Starts the login timeout of a client. Returns the deadline.
    pub fn expect_login(&mut self, client: ClientId, now: Instant) -> Instant {
        let due = now.after(LOGIN_TIMEOUT);
        self.logins_due.push_back((due, client));
        due
    }

    /// The next login deadline that has passed. Its client may have logged in or left.
    pub fn take_due_login(&mut self, now: Instant) -> Option<(Instant, ClientId)> {
        self.logins_due.front().filter(|(due, _)| *due <= now)?;
        self.logins_due.pop_front()
    }

    /// Closes the connections that have had neither a request nor a reply for longer than the
    /// timeout.
    pub fn close_idle(&mut self, now: Instant, scripts: &Scripts) {
        let timeout = self.idle_timeout;
        if timeout.is_zero() {
            return;
        }
        // Requests stay in the sockets while a script runs. They must be read before the next
        // check.
        if scripts.is_running() {
            self.next_idle_check = now.after(IDLE_CHECK_INTERVAL);
        }
        if now < self.next_idle_check {
            return;
        }
        self.next_idle_check = now.after(IDLE_CHECK_INTERVAL);
        self.close_where(|it| {
            now.since(it.last_active.instant) > timeout && !may_be_silent(it) && !it.is_closing()
        });
    }

    pub fn deadline(&self) -> Option<Instant> {
        let idle = (!self.idle_timeout.is_zero()).then_some(self.next_idle_check);
        idle.into_iter().chain(self.logins_due.front().map(|(due, _)| *due)).min()
    }

    /// Makes the output of new connections count against this budget, which the store shares with
    /// the rest of its node.
    pub fn limit_output(&mut self, budget: Budget) {
        self.output_budget = budget;
    }

    /// The budget for output that clients have not read.
    pub fn output_budget(&self) -> &Budget {
        &self.output_budget
    }

    /// The budget for the memory of a connection. Those without a login cannot use up that of the
    /// others.
    pub fn memory_budget(&self, session: &Session) -> &Budget {
        if session.user.is_some() { &self.connection_memory } else { &self.anonymous_memory }
    }

    /// Memory of all connections that use more than usual.
    pub fn memory_bytes(&self) -> usize {
        self.connection_memory.used() + self.anonymous_memory.used()
    }

    #[cfg(test)]
    pub fn limit_memory(&mut self, bytes: usize) {
        self.connection_memory = Budget::new(bytes);
    }
}

/// Whether the connection waits for this store, or belongs to another one.
fn may_be_silent(session: &Session) -> bool {
    session.is_waiting()
        || session.holds_input()
        || !session.subscriptions.is_empty()
        || session.is_monitor
        || session.is_replica
        || session.store.is_some()
}
