//! Clients that append numbers to lists, and follow redirects. While their history is checked, they
//! also read the lists.

use super::{
    CacheEvent,
    linearizability::{History, Outcome},
    links::{End, Packet, Port},
};
use crate::world::{QueuedEvent, World};
use base::Duration;
use std::collections::BTreeMap;

pub(super) const KEYS: usize = 16;
/// Time after which a client stops waiting for a reply.
const TIMEOUT: Duration = Duration::from_secs(1);
/// Maximum interval between two writes of a client.
const INTERVAL_MAX: Duration = Duration::from_millis(80);
/// While the history is checked, one in this many operations is a script.
const SCRIPT_ODDS: u64 = 8;

/// Start of a store's reply after it has caught a panic in Lua's interpreter.
const INTERPRETER_FAILED: &str = "-ERR the interpreter for";

/// Appends `number` to the list of `key`, or reads it. A write with an unknown outcome is never
/// repeated.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Operation {
    pub key: usize,
    pub number: u64,
    pub is_read: bool,
}

impl Operation {
    fn command(self, is_script: bool) -> String {
        let Self { key, number, is_read } = self;
        let name = if is_read { "LRANGE" } else { "RPUSH" };
        let args = if is_read { "0 -1".to_owned() } else { number.to_string() };
        if is_script {
            return format!(
                "EVAL \"return redis.call('{name}', KEYS[1], unpack(ARGV))\" 1 key{key} {args}"
            );
        }
        format!("{name} key{key} {args}")
    }
}

/// The outcome with which these replies end.
fn outcome(replies: &str) -> Outcome {
    if let Some(length) = acknowledged_length(replies.as_bytes()) {
        Outcome::Appended(length)
    } else if replies.lines().any(|line| line.starts_with('*')) {
        Outcome::Read(replies.lines().flat_map(str::parse).collect())
    } else {
        Outcome::Rejected
    }
}

#[derive(Default)]
pub(super) struct CacheClient {
    /// Store that owns a key, as far as this client knows.
    owners: BTreeMap<usize, usize>,
    /// Open connections by store.
    links: BTreeMap<usize, u64>,
    /// The pending operation, and its connection.
    request: Option<(Operation, u64)>,
    /// Number of the client's current timer. Events of earlier timers are ignored.
    timer: u64,
    /// Number of operations that were refused, or whose outcome is unknown.
    pub errors: usize,
}

/// Length of the list, if these replies end with the acknowledgement of a write.
pub(super) fn acknowledged_length(replies: &[u8]) -> Option<usize> {
    std::str::from_utf8(replies).ok()?.lines().last()?.strip_prefix(':')?.parse().ok()
}

impl CacheClient {
    /// Forgets a connection. Returns whether a write was pending on it.
    fn close(&mut self, link: u64) -> bool {
        self.links.retain(|_, other| *other != link);
        let pending = self.request.take_if(|(_, used)| *used == link);
        self.errors += usize::from(pending.is_some());
        pending.map(|(operation, _)| self.owners.remove(&operation.key)).is_some()
    }
}

impl World {
    /// Begins or ends the check that the clients' history is linearizable. A cache that is created
    /// so has it from the start.
    pub fn check_cache_history(&mut self, is_checked: bool) {
        self.cache.history = is_checked.then(|| History::after(self.cache.last_operation));
    }

    /// Replaces the timer of a client.
    pub(super) fn wake_cache_client_in(&mut self, client: usize, delay: Duration) {
        self.cache.clients[client].timer += 1;
        let event = CacheEvent::Client { client, timer: self.cache.clients[client].timer };
        self.queue.push(self.now.after(delay), QueuedEvent::Cache(event));
    }

    pub(super) fn wake_cache_client(&mut self, client: usize, timer: u64) {
        if self.cache.clients[client].timer != timer {
            return;
        }
        if let Some((_, link)) = self.cache.clients[client].request {
            self.cache.clients[client].close(link);
            self.send_packet(link, 1, Packet::Close);
        }
        if !self.cache.has_ended {
            let mut relayed = None;
            if self.cache.endpoints.is_used {
                relayed = self.relayed_link(client);
                if relayed.is_none() {
                    return self.wake_cache_client_in(client, INTERVAL_MAX);
                }
            }
            self.cache.last_operation += 1;
            let key = self.rng.below(KEYS as u64) as usize;
            let is_read = self.cache.history.is_some() && self.rng.below(2) == 0;
            let operation = Operation { key, number: self.cache.last_operation, is_read };
            if let Some(history) = &mut self.cache.history {
                history.begin(operation);
            }
            match relayed {
                Some(link) => self.send_on(link, client, operation, ""),
                None => self.send_operation(client, operation),
            }
        }
    }

    /// Sends an operation to the owner of its key, or to a random store if the client does not know
    /// the owner.
    fn send_operation(&mut self, client: usize, operation: Operation) {
        let any = self.rng.below(self.cache.stores.len() as u64) as usize;
        let store = self.cache.clients[client].owners.get(&operation.key).copied().unwrap_or(any);
        let known = self.cache.clients[client].links.get(&store).copied();
        let link =
            known.unwrap_or_else(|| self.dial_store(End::Client(client), store, Port::Clients));
        self.cache.clients[client].links.insert(store, link);
        let greeting = known.map_or_else(|| self.cache.layout.greeting(), |_| String::new());
        self.send_on(link, client, operation, &greeting);
        self.wake_cache_client_in(client, TIMEOUT);
    }

    fn send_on(&mut self, link: u64, client: usize, operation: Operation, greeting: &str) {
        self.cache.clients[client].request = Some((operation, link));
        self.cache.links.get_mut(&link).expect("it is open").write =
            Some(operation).filter(|it| !it.is_read);
        let is_script = self.cache.history.is_some() && self.rng.below(SCRIPT_ODDS) == 0;
        let command = format!("{greeting}{}\r\n", operation.command(is_script));
        self.send_packet(link, 1, Packet::Bytes(command.into_bytes()));
    }

    pub(super) fn deliver_to_cache_client(&mut self, client: usize, link: u64, packet: Packet) {
        if matches!(packet, Packet::Close) {
            self.cache.endpoints.forget(link);
        }
        let state = &mut self.cache.clients[client];
        match packet {
            Packet::Open => return,
            Packet::Close if state.close(link) => {}
            Packet::Close => return,
            Packet::Bytes(bytes) => {
                let replies = String::from_utf8(bytes).expect("text");
                let reply = replies.lines().last().filter(|reply| *reply != "+OK");
                let Some(reply) = reply else { return };
                if reply.starts_with(INTERPRETER_FAILED) {
                    return self.check_law(Err(format!("panic: {reply}")));
                }
                let Some((operation, _)) = state.request.take_if(|(_, used)| *used == link) else {
                    return;
                };
                self.trace
                    .line(self.now, format_args!("cache client {client} {operation:?} {reply}"));
                if self.cache.endpoints.is_used
                    && let Err(violation) = self.cache.endpoints.check_reply(operation, reply)
                {
                    return self.check_law(Err(violation));
                }
                if let Some(moved) = reply.strip_prefix("-MOVED ") {
                    let address = moved.split(' ').nth(1).and_then(|text| text.parse().ok());
                    state.owners.insert(
                        operation.key,
                        self.cache.layout.store_at(address.expect("an address")),
                    );
                    return self.send_operation(client, operation);
                }
                if reply.starts_with('-') {
                    state.owners.remove(&operation.key);
                    state.errors += 1;
                }
                // The error may be that of the login, and then the write's own reply is still to
                // come.
                if reply.starts_with('-') && self.cache.layout.login {
                    state.close(link);
                    self.send_packet(link, 1, Packet::Close);
                } else if let Some(history) = &mut self.cache.history {
                    let result = history.end(operation, outcome(&replies));
                    self.check_law(result);
                }
            }
        }
        let pause = self.random_up_to(INTERVAL_MAX);
        self.wake_cache_client_in(client, pause);
    }
}
