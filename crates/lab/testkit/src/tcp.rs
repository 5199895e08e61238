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

    /// Whether all packets have been received.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.packets.is_empty()
    }
}

/// Directions in which the network holds all packets back.
#[derive(Debug, Default)]
pub struct Cuts(BTreeSet<(usize, usize)>);

impl Cuts {
    /// Whether at least one direction between two nodes is cut.
    #[must_use]
    pub fn between(&self, a: usize, b: usize) -> bool {
        self.holds(a, b) || self.holds(b, a)
    }

    /// Whether the direction from one node to another is cut.
    #[must_use]
    pub fn holds(&self, from: usize, to: usize) -> bool {
        self.0.contains(&(from, to))
    }

    /// Cuts the direction from one node to another.
    pub fn hold(&mut self, from: usize, to: usize) {
        self.0.insert((from, to));
    }

    /// Mends the direction from one node to another.
    pub fn mend(&mut self, from: usize, to: usize) {
        self.0.remove(&(from, to));
    }

    /// Cuts a node from other nodes, in both directions.
    pub fn cut(&mut self, a: usize, others: impl IntoIterator<Item = usize>) {
        for b in others {
            self.hold(a, b);
            self.hold(b, a);
        }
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
    fn hold_cuts_one_direction() {
        let mut cuts = Cuts::default();
        cuts.hold(2, 1);
        assert!(cuts.holds(2, 1) && !cuts.holds(1, 2) && cuts.between(1, 2));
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
