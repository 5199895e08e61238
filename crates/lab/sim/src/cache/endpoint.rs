//! The primary endpoint: a `store::endpoint::Router` on each machine, and clients that use no other
//! way.
//!
//! Probes and commands cross the network between the relaying machine and the store. The hop from a
//! client to that machine is left out. These clients never time out, so only the endpoint can free
//! them from a silent primary.

use super::{
    CacheEvent,
    clients::{Operation, acknowledged_length},
    links::{End, Packet, Port},
};
use crate::world::{QueuedEvent, World};
use base::Instant;
use std::collections::{BTreeMap, BTreeSet};
use store::endpoint::{PROBE_INTERVAL, Route, Router, Target, is_serving};

#[derive(Default)]
pub(super) struct Endpoints {
    pub is_used: bool,
    /// By running machine.
    relays: BTreeMap<usize, Relay>,
    /// By client.
    connections: BTreeMap<usize, Connection>,
    /// For each key, the list lengths that clients have received as replies.
    answered: BTreeMap<usize, BTreeSet<usize>>,
}

struct Relay {
    router: Router,
    /// The link for probes, and where it leads.
    probing: Option<(u64, Target)>,
}

#[derive(Clone, Copy)]
struct Connection {
    machine: usize,
    target: Target,
    link: u64,
}

impl Endpoints {
    /// Notes that a link has closed.
    pub fn forget(&mut self, link: u64) {
        self.connections.retain(|_, it| it.link != link);
    }

    /// Checks the last line of a reply that a client has received.
    pub fn check_reply(&mut self, operation: Operation, reply: &str) -> Result<(), String> {
        if let Some(length) = acknowledged_length(reply.as_bytes()) {
            self.answered.entry(operation.key).or_default().insert(length);
        }
        if ["READONLY", "MOVED", "MASTERDOWN", "no master"].iter().any(|it| reply.contains(it)) {
            return Err(format!("the endpoint is not a primary: {reply}"));
        }
        Ok(())
    }

    fn keeps(&self, now: Instant, connection: &Connection) -> bool {
        let relay = self.relays.get(&connection.machine);
        relay.is_some_and(|it| it.router.keeps_until(now, connection.target).is_some())
    }
}

impl World {
    /// Makes all clients of a new cache connect through the endpoints of random machines.
    ///
    /// # Panics
    /// If the clients have begun, or must log in.
    pub fn use_primary_endpoint(&mut self) {
        assert!(self.cache.last_operation == 0 && !self.cache.layout.login);
        self.cache.endpoints.is_used = true;
        self.run_endpoints();
    }

    /// Whether `/primaryz` of this machine returns 200.
    #[must_use]
    pub fn is_endpoint_up(&self, machine: usize) -> bool {
        self.cache.endpoints.relays.get(&machine).is_some_and(|it| it.router.is_up(self.now))
    }

    /// Number of clients that this machine relays.
    #[must_use]
    pub fn relayed_clients(&self, machine: usize) -> usize {
        self.cache.endpoints.connections.values().filter(|it| it.machine == machine).count()
    }

    /// Number of writes that a later write has shown to be executed, and whose reply no client has
    /// received.
    #[must_use]
    pub fn unanswered_writes(&self) -> usize {
        let gaps =
            |lengths: &BTreeSet<usize>| lengths.last().map_or(0, |last| last - lengths.len());
        self.cache.endpoints.answered.values().map(gaps).sum()
    }

    pub(super) fn run_endpoints(&mut self) {
        for machine in 0..self.machines.len() {
            self.probe_primary(machine);
        }
        for (client, connection) in self.cache.endpoints.connections.clone() {
            if !self.cache.endpoints.keeps(self.now, &connection) {
                self.send_packet(connection.link, 1, Packet::Close);
                self.deliver_to_cache_client(client, connection.link, Packet::Close);
            }
        }
        self.queue.push(self.now.after(PROBE_INTERVAL), QueuedEvent::Cache(CacheEvent::Endpoints));
    }

    fn probe_primary(&mut self, machine: usize) {
        let relay = self.cache.endpoints.relays.remove(&machine);
        let Some(host) = self.machines[machine].host() else { return };
        let target = Target::of(&host.views.shards(), host.id());
        let mut relay =
            relay.unwrap_or_else(|| Relay { router: Router::new(self.now), probing: None });
        if relay.router.follow(target) || relay.probing.is_none() {
            relay.probing = target.and_then(|target| {
                let store = self.store_named(target.store)?;
                Some((self.dial_store(End::Prober(machine), store, Port::Probes), target))
            });
        }
        if let Some((link, _)) = relay.probing {
            self.send_packet(link, 1, Packet::Bytes(Vec::new()));
        }
        self.cache.endpoints.relays.insert(machine, relay);
    }

    pub(super) fn answer_probe(&mut self, store: usize, link: u64) {
        let now = self.store_now(store).instant;
        if is_serving(&self.process(store).host.status().cache, now) {
            self.send_packet(link, 0, Packet::Bytes(Vec::new()));
        }
    }

    pub(super) fn deliver_to_prober(&mut self, machine: usize, link: u64, packet: &Packet) {
        let Some(relay) = self.cache.endpoints.relays.get_mut(&machine) else { return };
        let Some((_, target)) = relay.probing.filter(|(used, _)| *used == link) else { return };
        match packet {
            Packet::Open => {}
            Packet::Bytes(_) => relay.router.confirm(self.now, target),
            Packet::Close => relay.probing = None,
        }
    }

    /// The link of a client. Without one, it tries a random machine, which may not connect it.
    pub(super) fn relayed_link(&mut self, client: usize) -> Option<u64> {
        if let Some(connection) = self.cache.endpoints.connections.get(&client) {
            return Some(connection.link);
        }
        let machine = self.rng.below(self.machines.len() as u64) as usize;
        let route = self.cache.endpoints.relays.get(&machine)?.router.route(self.now, self.now);
        let Route::Connect(target) = route else { return None };
        let store = self.store_named(target.store)?;
        let link = self.dial_store(End::Relayed { client, machine }, store, Port::Relay);
        self.cache.endpoints.connections.insert(client, Connection { machine, target, link });
        Some(link)
    }
}
