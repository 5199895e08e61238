//! Parts of simulated TCP connections: ordered, delayed, and held back during a partition.
//!
//! [`Network`](crate::Network) has one link between two nodes. The types here are for tests in
//! which nodes open and close many connections. Such a test schedules each arrival in its
//! [`EventQueue`](crate::EventQueue). While the two nodes are partitioned, the test postpones the
//! arrival by [`RETRANSMISSION`].

use base::{Duration, Instant};
use std::collections::{BTreeSet, VecDeque};

/// Interval at which TCP repeats lost packets.
pub const RETRANSMISSION: Duration = Duration::from_millis(200);

/// Packets in transit in one direction of a connection.
#[derive(Debug)]
pub struct Pipe<P> {
    packets: VecDeque<P>,
    last_arrival: Instant,
}

impl<P> Default for Pipe<P> {
    fn default() -> Self {
        Self { packets: VecDeque::new(), last_arrival: Instant::START }
    }
}

impl<P> Pipe<P> {
    /// Adds a packet and returns its arrival: `earliest`, or the arrival of the previous packet if
    /// that is later.
    pub fn send(&mut self, earliest: Instant, packet: P) -> Instant {
        self.packets.push_back(packet);
        self.last_arrival = self.last_arrival.max(earliest);
        self.last_arrival
    }

    /// Takes the oldest packet.
    pub fn receive(&mut self) -> Option<P> {
        self.packets.pop_front()
    }
}

/// Pairs of nodes that cannot reach each other.
#[derive(Debug, Default)]
pub struct Cuts(BTreeSet<(usize, usize)>);

impl Cuts {
    /// Whether two nodes are cut from each other.
    #[must_use]
    pub fn between(&self, a: usize, b: usize) -> bool {
        self.0.contains(&(a.min(b), a.max(b)))
    }

    /// Cuts a node from other nodes, in both directions.
    pub fn cut(&mut self, a: usize, others: impl IntoIterator<Item = usize>) {
        self.0.extend(others.into_iter().map(|b| (a.min(b), a.max(b))));
    }

    /// Separates the nodes for which `side` is true from the others. Replaces all earlier cuts.
    pub fn split(&mut self, nodes: usize, side: impl Fn(usize) -> bool) {
        self.heal();
        for a in 0..nodes {
            self.cut(a, (a + 1..nodes).filter(|b| side(a) != side(*b)));
        }
    }

    /// Removes all cuts.
    pub fn heal(&mut self) {
        self.0.clear();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fast_packet_waits_for_the_previous_one() {
        let [early, late] = [1, 2].map(Instant::from_nanos);
        let mut pipe = Pipe::default();
        assert_eq!([pipe.send(late, 'a'), pipe.send(early, 'b')], [late, late]);
        assert_eq!([pipe.receive(), pipe.receive(), pipe.receive()], [Some('a'), Some('b'), None]);
    }

    #[test]
    fn split_replaces_earlier_cuts() {
        let mut cuts = Cuts::default();
        cuts.cut(2, [1]);
        assert!(cuts.between(1, 2));
        cuts.split(3, |node| node == 0);
        assert!(cuts.between(0, 1) && cuts.between(2, 0) && !cuts.between(1, 2));
    }
}
