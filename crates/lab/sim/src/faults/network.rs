//! Faults of the network.

use super::{Ambush, Hold};
use crate::{
    history::Event,
    world::{CheckFailure, Endpoint, QueuedEvent, WINDOW_BYTES, World},
};
use base::Duration;

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NetworkFault {
    /// Cuts the direction from the first endpoint to the second. The other direction still works.
    Cut(Endpoint, Endpoint),
    /// Mends the direction from the first endpoint to the second.
    Mend(Endpoint, Endpoint),
    /// Delivers at most this many of the oldest messages that wait on each connection of a cut
    /// direction. The direction stays cut.
    ReleaseSome(Endpoint, Endpoint, usize),
    /// Delays the messages from the first machine to the second.
    Hold(usize, usize, Hold),
    /// Waits for a certain message between any two machines, and delays it.
    Ambush(Ambush),
    /// Cuts all connections between different groups. A client that is in a group can reach only
    /// the machines of that group.
    Split(Vec<Vec<Endpoint>>),
    /// Cuts both directions between two endpoints for this time.
    Stall(Endpoint, Endpoint, Duration),
    /// Changes the latency from the first endpoint to the second: minimum and maximum.
    Slow(Endpoint, Endpoint, (Duration, Duration)),
    /// Blocks messages longer than this many bytes, and everything behind them on the same
    /// connection. TCP behaves like this if a router silently drops large packets.
    BlockLong(Endpoint, Endpoint, usize),
    /// Resets all connections that the first machine opened to the second.
    Reset(usize, usize),
    /// A load balancer closes the connections of all clients, towards both ends.
    ResetClients,
    /// Limits the bytes per second on each lane from the first node to the second.
    Bandwidth(usize, usize, u64),
    /// Limits the bytes per second from the present leader to one follower, for this time.
    Backlog(u64, Duration),
    /// For this time, the node can dial but cannot be dialed. The links that others have dialed to
    /// it break.
    BlockPeerPort(usize, Duration),
    /// The machine gets a new IP address, like a restarted pod. For this time, its name still
    /// resolves to the old one.
    StaleDns(usize, Duration),
    /// The machine reaches no persistent instance, so all its health checks fail.
    BlockChecks(usize, CheckFailure),
    /// Ends all network faults and restores the initial latency.
    Heal,
}

impl World {
    pub fn plan_network(&mut self, at: base::Instant, fault: NetworkFault) {
        self.queue.push(at, QueuedEvent::Network(fault));
    }

    pub fn inject_network(&mut self, fault: NetworkFault) {
        self.trace.line(self.now, format_args!("network {fault:?}"));
        match fault {
            NetworkFault::Cut(from, to) => self.set_cut(from, to, true),
            NetworkFault::Mend(from, to) => self.set_cut(from, to, false),
            NetworkFault::ReleaseSome(from, to, count) => self.release_some(from, to, count),
            NetworkFault::Hold(from, to, hold) => self.hold(from, to, hold),
            NetworkFault::Ambush(ambush) => self.network.ambushes.push(ambush),
            NetworkFault::Split(groups) => {
                for (from, to) in pairs_across(&groups) {
                    self.set_cut(from, to, true);
                }
            }
            NetworkFault::Stall(a, b, duration) => {
                let mended = self.now.after(duration);
                for (from, to) in [(a, b), (b, a)] {
                    self.set_cut(from, to, true);
                    self.plan_network(mended, NetworkFault::Mend(from, to));
                }
            }
            NetworkFault::Slow(from, to, range) => {
                self.network.latencies.insert((from, to), range);
                self.record_latency(from, to, range.1);
            }
            NetworkFault::BlockLong(from, to, len_max) => {
                self.network.length_limits.insert((from, to), len_max);
                self.record(Event::LinkChanged { from, to, cut: true });
            }
            NetworkFault::Reset(from, to) => self.inject_reset(from, to),
            NetworkFault::ResetClients => self.reset_client_links(),
            NetworkFault::Bandwidth(from, to, bytes_per_s) => {
                self.network.bandwidths.insert((from, to), bytes_per_s);
                let max = self.network.transfer_time(from, to, WINDOW_BYTES);
                self.record(Event::LatencyChanged { from, to, max });
            }
            NetworkFault::Backlog(bytes_per_s, duration) => {
                self.hold_follower_back(bytes_per_s, duration)
            }
            NetworkFault::BlockPeerPort(machine, duration) => {
                self.network.blocked_ports.insert(machine, self.now.after(duration));
                self.record(Event::PeerPortBlocked { machine, duration });
                for other in 0..self.machines.len() {
                    self.reset_links(other, machine);
                }
            }
            NetworkFault::StaleDns(machine, duration) => {
                self.network.stale_names.insert(machine, self.now.after(duration));
                *self.network.ip_changes.entry(machine).or_default() += 1;
                for other in (0..self.machines.len()).filter(|other| *other != machine) {
                    self.inject_reset(other, machine);
                    self.inject_reset(machine, other);
                }
            }
            NetworkFault::BlockChecks(machine, failure) => {
                self.network.blocked_checks.insert(machine, failure);
            }
            NetworkFault::Heal => self.reset_network(),
        }
    }

    fn inject_reset(&mut self, from: usize, to: usize) {
        let (_, latency) = self.latency_range(Endpoint::Machine(from), Endpoint::Machine(to));
        self.record(Event::LinkReset { from, to, engine: self.settings.engine, latency });
        self.reset_links(from, to);
    }

    pub(crate) fn reset_network(&mut self) {
        self.network.ambushes.clear();
        self.network.blocked_checks.clear();
        self.network.blocked_ports.clear();
        self.network.stale_names.clear();
        for (from, to) in std::mem::take(&mut self.network.bandwidths).into_keys() {
            self.record(Event::LatencyChanged { from, to, max: self.settings.latency.1 });
        }
        for (from, to) in std::mem::take(&mut self.network.latencies).into_keys() {
            self.record_latency(from, to, self.settings.latency.1);
        }
        for (from, to) in self.network.cut.clone() {
            self.set_cut(from, to, false);
        }
        for (from, to) in std::mem::take(&mut self.network.length_limits).into_keys() {
            self.mend(from, to);
        }
    }

    fn record_latency(&mut self, from: Endpoint, to: Endpoint, max: Duration) {
        if let (Endpoint::Machine(from), Endpoint::Machine(to)) = (from, to) {
            self.record(Event::LatencyChanged { from, to, max });
        }
    }

    fn set_cut(&mut self, from: Endpoint, to: Endpoint, cut: bool) {
        let changed = if cut {
            self.network.cut.insert((from, to))
        } else {
            self.network.cut.remove(&(from, to))
        };
        if !changed {
            return;
        }
        if cut {
            self.record(Event::LinkChanged { from, to, cut });
        } else {
            self.mend(from, to);
        }
    }

    /// Mends a direction. Messages that waited are delivered first.
    fn mend(&mut self, from: Endpoint, to: Endpoint) {
        self.record(Event::LinkChanged { from, to, cut: false });
        for channel in self.network.blocked_channels(from, to) {
            let at = self.now.after(self.latency(from, to));
            self.queue.push(at, QueuedEvent::Release(channel));
        }
    }

    fn release_some(&mut self, from: Endpoint, to: Endpoint, count: usize) {
        if self.network.passes(from, to) {
            return;
        }
        // For the checkers, the direction works for an instant.
        self.record(Event::LinkChanged { from, to, cut: false });
        self.record(Event::LinkChanged { from, to, cut: true });
        for channel in self.network.blocked_channels(from, to) {
            self.release_oldest(channel, count);
        }
    }
}

/// All pairs of endpoints in different groups.
fn pairs_across(groups: &[Vec<Endpoint>]) -> Vec<(Endpoint, Endpoint)> {
    let mut pairs = Vec::new();
    for (n, group) in groups.iter().enumerate() {
        for (m, other) in groups.iter().enumerate() {
            if n != m {
                pairs.extend(group.iter().flat_map(|a| other.iter().map(|b| (*a, *b))));
            }
        }
    }
    // There are no connections between clients.
    pairs.retain(|pair| matches!(pair, (Endpoint::Machine(_), _) | (_, Endpoint::Machine(_))));
    pairs
}
