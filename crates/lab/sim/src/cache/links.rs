//! Connections of stores and their clients.

use super::{CacheEvent, clients::Operation, process::Thread};
use crate::world::{Channel, Endpoint, QueuedEvent, Tapped, TappedMessage, World};
use base::{Duration, Instant};

pub(crate) enum Packet {
    /// The connection is open.
    Open,
    Bytes(Vec<u8>),
    Close,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum End {
    Store(usize),
    Client(usize),
    /// A client of the primary endpoint of this machine.
    Relayed {
        client: usize,
        machine: usize,
    },
    /// The primary endpoint of this machine itself.
    Prober(usize),
    /// A caller on this machine that sends one command, see [`World::call_store`].
    Caller {
        machine: usize,
        call: u64,
    },
}

/// The port at which a connection reaches a store.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Port {
    Clients,
    Bus,
    /// The peer port of its node.
    Peer,
    /// The same, for a client of a primary endpoint.
    Relay,
    /// The same, for the probes of a primary endpoint.
    Probes,
}

/// A connection. `ends[0]` has opened it.
pub(super) struct Link {
    pub ends: [End; 2],
    pub port: Port,
    /// For each end, whether its process has ended.
    is_dead: [bool; 2],
    /// Last scheduled arrival at each end. Later packets must not arrive before it.
    last_arrival: [Instant; 2],
    /// Last operation that a client has sent, if it is a write.
    pub write: Option<Operation>,
}

impl Link {
    /// A packet for an end, as the tap reports it. `None` unless it carries bytes between two
    /// stores.
    fn tapped(&self, end: usize, packet: &Packet) -> Option<TappedMessage> {
        let (End::Store(from), End::Store(to), Packet::Bytes(bytes)) =
            (self.ends[1 - end], self.ends[end], packet)
        else {
            return None;
        };
        let bytes = bytes.clone();
        Some(if self.port == Port::Bus {
            TappedMessage::Bus { from, to, bytes }
        } else {
            TappedMessage::Replication { from, to, bytes }
        })
    }
}

impl World {
    /// Opens a connection. `Packet::Open` or `Packet::Close` follows.
    pub(super) fn dial_store(&mut self, from: End, store: usize, port: Port) -> u64 {
        self.cache.links_opened += 1;
        let (id, ends) = (self.cache.links_opened, [from, End::Store(store)]);
        let link =
            Link { ends, port, is_dead: [false; 2], last_arrival: [self.now; 2], write: None };
        self.cache.links.insert(id, link);
        self.send_packet(id, 1, Packet::Open);
        id
    }

    /// Sends a packet to an end of a connection.
    pub(super) fn send_packet(&mut self, id: u64, end: usize, packet: Packet) {
        let Some((from, to)) = self.direction(id, end) else { return };
        let arrival = self.now.after(self.latency(from, to));
        let link = self.cache.links.get_mut(&id).expect("it has a direction");
        let arrival = arrival.max(link.last_arrival[end]);
        link.last_arrival[end] = arrival;
        let tapped = self.tap.report_sent(arrival, || link.tapped(end, &packet));
        let event = CacheEvent::Packet { link: id, end, packet, tapped };
        self.queue.push(arrival, QueuedEvent::Cache(event));
    }

    pub(super) fn send_packet_from(&mut self, store: usize, id: u64, packet: Packet) {
        let is_dialer =
            self.cache.links.get(&id).is_some_and(|link| link.ends[0] == End::Store(store));
        self.send_packet(id, usize::from(is_dialer), packet);
    }

    fn direction(&self, id: u64, end: usize) -> Option<(Endpoint, Endpoint)> {
        let endpoint = |end| match end {
            End::Store(store) => Endpoint::Machine(self.cache.stores[store].machine),
            End::Client(client) => Endpoint::CacheClient(client),
            End::Caller { machine, .. } | End::Relayed { machine, .. } | End::Prober(machine) => {
                Endpoint::Machine(machine)
            }
        };
        let ends = self.cache.links.get(&id)?.ends;
        Some((endpoint(ends[1 - end]), endpoint(ends[end])))
    }

    pub(crate) fn cache_channel(
        &self,
        event: &CacheEvent,
    ) -> Option<(Channel, Endpoint, Endpoint)> {
        let CacheEvent::Packet { link, end, .. } = *event else { return None };
        self.direction(link, end).map(|(from, to)| (Channel::Cache(link, end), from, to))
    }

    pub(super) fn deliver_packet(&mut self, id: u64, end: usize, packet: Packet) {
        let Some(&Link { ends, port, is_dead, .. }) = self.cache.links.get(&id) else { return };
        if is_dead[end] {
            return;
        }
        match ends[end] {
            End::Prober(machine) => self.deliver_to_prober(machine, id, &packet),
            End::Client(client) | End::Relayed { client, .. } => {
                self.deliver_to_cache_client(client, id, packet)
            }
            End::Caller { call, .. } => self.deliver_to_caller(call, id, packet),
            // The machine answers when its power is back.
            End::Store(store) if self.cache.stores[store].is_off => {}
            End::Store(store) if self.cache.stores[store].process.is_none() => {
                self.reset_links_of_store(store)
            }
            End::Store(store) if port == Port::Probes => self.answer_probe(store, id),
            End::Store(store) => {
                if let (Packet::Open, 1) = (&packet, end) {
                    self.send_packet(id, 0, Packet::Open);
                }
                let process = self.process(store);
                if port == Port::Bus {
                    process.bus_inbox.push_back((id, packet));
                    return self.run_in(store, Thread::Bus, Duration::ZERO);
                } else if end == 1 {
                    process.inbox.push_back((id, packet));
                } else if process.primary == Some(id) {
                    process.primary_inbox.push_back(packet);
                }
                self.wake_store(store);
            }
        }
    }

    fn deliver_to_caller(&mut self, call: u64, link: u64, packet: Packet) {
        let reply = match packet {
            Packet::Open => return,
            Packet::Bytes(reply) => Some(reply),
            Packet::Close => None,
        };
        self.cache.links.get_mut(&link).expect("it has delivered").is_dead[0] = true;
        self.send_packet(link, 1, Packet::Close);
        self.tap.report(Tapped::StoreReplied { call, reply });
    }

    /// Tells the other ends that the process of a store no longer exists.
    pub(super) fn reset_links_of_store(&mut self, store: usize) {
        let mut resets = Vec::new();
        for (id, link) in &mut self.cache.links {
            let end = link.ends.iter().position(|end| *end == End::Store(store));
            let Some(end) = end.filter(|end| !link.is_dead[*end]) else { continue };
            link.is_dead[end] = true;
            resets.push((*id, 1 - end));
        }
        resets.into_iter().for_each(|(id, end)| self.send_packet(id, end, Packet::Close));
    }
}
