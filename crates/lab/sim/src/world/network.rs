//! The network: decides whether bytes travel from one end to another, and how long they take.
//!
//! As with TCP, a connection neither loses nor reorders messages. Messages that hit a cut wait in
//! order, and arrive when the cut is mended, unless the connection is closed before. Datagrams that
//! hit a cut are lost. Only [`World::drop_tapped`] removes a single message from a connection.

use crate::{
    cache::CacheEvent,
    faults::Ambush,
    world::{
        CheckFailure, LinkId, MachineEvent, QueuedEvent, Tapped, World, peer_links::PeerLinkEvent,
    },
};
use base::{Duration, Instant};
use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    net::IpAddr,
};

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Endpoint {
    Machine(usize),
    Client(usize),
    CacheClient(usize),
}

/// One direction of one connection. Messages in it keep their order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Channel {
    ToMachine(LinkId),
    ToClient(LinkId),
    /// Id of a link between machines, and a channel number. Channels 0 and 1 are the lanes, 2
    /// carries the handshake, and 3 carries the replies to the dialer.
    Peer(u64, u8),
    /// Id of a connection of a store, and the receiving end.
    Cache(u64, usize),
}

#[derive(Default)]
pub(crate) struct Network {
    pub(crate) cut: BTreeSet<(Endpoint, Endpoint)>,
    pub(crate) length_limits: BTreeMap<(Endpoint, Endpoint), usize>,
    pub(crate) latencies: BTreeMap<(Endpoint, Endpoint), (Duration, Duration)>,
    /// Bytes per second from one node to another, where they are limited.
    pub(crate) bandwidths: BTreeMap<(usize, usize), u64>,
    /// Times until which the peer ports of machines drop new connections.
    pub(crate) blocked_ports: BTreeMap<usize, Instant>,
    /// Times until which the names of machines resolve to unused IP addresses.
    pub(crate) stale_names: BTreeMap<usize, Instant>,
    /// Machines that reach no persistent instance.
    pub(crate) blocked_checks: BTreeMap<usize, CheckFailure>,
    /// Ports of the persistent instances that are dead.
    pub(crate) dead_instances: BTreeMap<u16, CheckFailure>,
    /// How often each machine has got a new IP address.
    pub(crate) ip_changes: BTreeMap<usize, u8>,
    /// Messages that wait for a cut to be mended, by direction.
    pub(crate) blocked: BTreeMap<Channel, BlockedChannel>,
    /// Faults that wait for a certain message.
    pub(crate) ambushes: Vec<Ambush>,
    /// Tap numbers of the messages in flight that will not arrive.
    dropped: BTreeSet<u64>,
}

pub(crate) struct BlockedChannel {
    pub(crate) from: Endpoint,
    pub(crate) to: Endpoint,
    events: VecDeque<QueuedEvent>,
}

impl Network {
    pub(crate) fn passes(&self, from: Endpoint, to: Endpoint) -> bool {
        !self.cut.contains(&(from, to))
    }

    /// The connections on which messages wait in this direction.
    pub(crate) fn blocked_channels(&self, from: Endpoint, to: Endpoint) -> Vec<Channel> {
        let blocked = self.blocked.iter().filter(|(_, it)| (it.from, it.to) == (from, to));
        blocked.map(|(channel, _)| *channel).collect()
    }

    /// Time for which these bytes occupy a lane between two nodes.
    pub(crate) fn transfer_time(&self, from: usize, to: usize, bytes: usize) -> Duration {
        let Some(bytes_per_s) = self.bandwidths.get(&(from, to)) else { return Duration::ZERO };
        Duration::from_micros(bytes as u64 * 1_000_000 / bytes_per_s)
    }

    /// IP address from which a machine dials other nodes, and at which it accepts them.
    pub(crate) fn peer_ip(&self, machine: usize) -> IpAddr {
        let changes = self.ip_changes.get(&machine).copied().unwrap_or_default();
        IpAddr::from([10, 1, changes, machine as u8 + 1])
    }

    /// Whether a new connection to `ip`, or else to the name of a machine, finds the peer port of
    /// that machine.
    pub(crate) fn finds_peer_port(&self, now: Instant, machine: usize, ip: Option<IpAddr>) -> bool {
        let is_over = |until: &Instant| *until <= now;
        let is_right = match ip {
            Some(ip) => ip == self.peer_ip(machine),
            None => self.stale_names.get(&machine).is_none_or(is_over),
        };
        is_right && self.blocked_ports.get(&machine).is_none_or(is_over)
    }

    fn passes_event(&self, from: Endpoint, to: Endpoint, event: &QueuedEvent) -> bool {
        let len = match event {
            QueuedEvent::Machine(_, MachineEvent::Peer(PeerLinkEvent::Frame { bytes, .. })) => {
                bytes.len()
            }
            _ => 0,
        };
        self.passes(from, to)
            && self.length_limits.get(&(from, to)).is_none_or(|len_max| len <= *len_max)
    }
}

impl World {
    /// Draws the latency of the next bytes from one endpoint to another.
    pub(crate) fn latency(&mut self, from: Endpoint, to: Endpoint) -> Duration {
        self.random_duration(self.latency_range(from, to))
    }

    pub(crate) fn latency_range(&self, from: Endpoint, to: Endpoint) -> (Duration, Duration) {
        self.network.latencies.get(&(from, to)).copied().unwrap_or(self.settings.latency)
    }

    /// Loses a message in flight, by its number in [`Tapped::Sent`]. Its connection stays open, so
    /// it must not be a part of a replication stream.
    pub fn drop_tapped(&mut self, number: u64) {
        self.network.dropped.insert(number);
    }

    /// Holds an event back if its bytes cannot travel now; otherwise returns it.
    pub(crate) fn hold_back(&mut self, event: QueuedEvent) -> Option<QueuedEvent> {
        let Some((channel, from, to)) = self.channel_of(&event) else { return Some(event) };
        let passes = !self.network.blocked.contains_key(&channel)
            && self.network.passes_event(from, to, &event);
        if let Some(number) = tap_number(&event) {
            if self.network.dropped.remove(&number) {
                if let QueuedEvent::Machine(
                    _,
                    MachineEvent::Peer(PeerLinkEvent::Frame { link, lane, .. }),
                ) = event
                {
                    self.forget_frame(link, lane);
                }
                return None;
            }
            self.tap.report(if passes { Tapped::Arrived(number) } else { Tapped::Held(number) });
        }
        if passes {
            return Some(event);
        }
        let new = || BlockedChannel { from, to, events: VecDeque::new() };
        self.network.blocked.entry(channel).or_insert_with(new).events.push_back(event);
        None
    }

    fn channel_of(&self, event: &QueuedEvent) -> Option<(Channel, Endpoint, Endpoint)> {
        match event {
            QueuedEvent::ToClient { link, .. } => {
                let ends = self.client_links.get(link)?;
                let (from, to) = (Endpoint::Machine(ends.machine), Endpoint::Client(ends.client));
                Some((Channel::ToClient(*link), from, to))
            }
            QueuedEvent::Machine(_, MachineEvent::Arrives { link, .. }) => {
                let ends = self.client_links.get(link)?;
                let (from, to) = (Endpoint::Client(ends.client), Endpoint::Machine(ends.machine));
                Some((Channel::ToMachine(*link), from, to))
            }
            QueuedEvent::Machine(at, MachineEvent::Peer(event)) => self.peer_channel(*at, event),
            QueuedEvent::Cache(event) => self.cache_channel(event),
            QueuedEvent::Machine(_, _)
            | QueuedEvent::DatagramToClient { .. }
            | QueuedEvent::ClientWake { .. }
            | QueuedEvent::Network(_)
            | QueuedEvent::Release(_) => None,
        }
    }

    /// Delivers the messages that waited in this direction, unless it has been cut again.
    pub(crate) fn release(&mut self, channel: Channel) {
        let Some(blocked) = self.network.blocked.get(&channel) else { return };
        if !self.network.passes(blocked.from, blocked.to) {
            return;
        }
        let blocked = self.network.blocked.remove(&channel).expect("just looked at");
        for event in blocked.events {
            if let Some(event) = self.hold_back(event) {
                self.dispatch(event);
            }
        }
    }

    /// Delivers the oldest messages that wait on a connection, although its direction is cut.
    pub(crate) fn release_oldest(&mut self, channel: Channel, count: usize) {
        for _ in 0..count {
            let blocked = self.network.blocked.get_mut(&channel);
            let Some(event) = blocked.and_then(|it| it.events.pop_front()) else { return };
            if let Some(number) = tap_number(&event) {
                self.tap.report(Tapped::Arrived(number));
            }
            self.dispatch(event);
        }
    }
}

/// The number by which the tap knows a message.
fn tap_number(event: &QueuedEvent) -> Option<u64> {
    match event {
        QueuedEvent::Machine(_, MachineEvent::Peer(PeerLinkEvent::Frame { tapped, .. }))
        | QueuedEvent::Cache(CacheEvent::Packet { tapped, .. }) => *tapped,
        _ => None,
    }
}
