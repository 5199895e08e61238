//! Clients that append numbers to lists, and follow redirects.

use super::{
    CacheEvent,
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

/// Appends `number` to the list of `key`. A write with an unknown outcome is never repeated.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Write {
    pub key: usize,
    pub number: u64,
}

#[derive(Default)]
pub(super) struct CacheClient {
    /// Store that owns a key, as far as this client knows.
    owners: BTreeMap<usize, usize>,
    /// Open connections by store.
    links: BTreeMap<usize, u64>,
    /// The pending write, and its connection.
    request: Option<(Write, u64)>,
    /// Number of the client's current timer. Events of earlier timers are ignored.
    timer: u64,
    /// Number of writes that were refused, or whose outcome is unknown.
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
        pending.map(|(write, _)| self.owners.remove(&write.key)).is_some()
    }
}

impl World {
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
            self.cache.last_write += 1;
            let write =
                Write { key: self.rng.below(KEYS as u64) as usize, number: self.cache.last_write };
            self.send_write(client, write);
        }
    }

    /// Sends a write to the owner of its key, or to a random store if the client does not know the owner.
    fn send_write(&mut self, client: usize, write: Write) {
        let any = self.rng.below(self.cache.stores.len() as u64) as usize;
        let store = self.cache.clients[client].owners.get(&write.key).copied().unwrap_or(any);
        let known = self.cache.clients[client].links.get(&store).copied();
        let link =
            known.unwrap_or_else(|| self.dial_store(End::Client(client), store, Port::Clients));
        self.cache.clients[client].links.insert(store, link);
        self.cache.clients[client].request = Some((write, link));
        self.cache.links.get_mut(&link).expect("it is open").write = Some(write);
        let greeting = known.map_or_else(|| self.cache.layout.greeting(), |_| String::new());
        let command = format!("{greeting}RPUSH key{} {}\r\n", write.key, write.number);
        self.send_packet(link, 1, Packet::Bytes(command.into_bytes()));
        self.wake_cache_client_in(client, TIMEOUT);
    }

    pub(super) fn deliver_to_cache_client(&mut self, client: usize, link: u64, packet: Packet) {
        let state = &mut self.cache.clients[client];
        match packet {
            Packet::Open => return,
            Packet::Close if state.close(link) => {}
            Packet::Close => return,
            Packet::Bytes(bytes) => {
                let replies = String::from_utf8(bytes).expect("text");
                let reply = replies.lines().last().filter(|reply| *reply != "+OK");
                let Some(reply) = reply else { return };
                let Some((write, _)) = state.request.take_if(|(_, used)| *used == link) else {
                    return;
                };
                self.trace.line(self.now, format_args!("cache client {client} {write:?} {reply}"));
                if let Some(moved) = reply.strip_prefix("-MOVED ") {
                    let address = moved.split(' ').nth(1).and_then(|text| text.parse().ok());
                    state.owners.insert(
                        write.key,
                        self.cache.layout.store_at(address.expect("an address")),
                    );
                    return self.send_write(client, write);
                }
                if !reply.starts_with(':') {
                    state.owners.remove(&write.key);
                    state.errors += 1;
                }
                // The error may be that of the login, and then the write's own reply is still to come.
                if reply.starts_with('-') && self.cache.layout.login {
                    state.close(link);
                    self.send_packet(link, 1, Packet::Close);
                }
            }
        }
        let pause = self.random_up_to(INTERVAL_MAX);
        self.wake_cache_client_in(client, pause);
    }
}
