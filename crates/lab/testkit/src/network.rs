//! Simulated links.

use base::{Duration, Instant, Rng};
use std::collections::BTreeMap;

/// Random faults of each message.
#[derive(Clone, Copy, Debug)]
pub struct Faults {
    /// Lost messages per thousand.
    pub lost_per_mille: u64,
    /// Duplicated messages per thousand.
    pub doubled_per_mille: u64,
    /// Minimum time in transit.
    pub delay_min: Duration,
    /// Maximum time in transit.
    pub delay_max: Duration,
}

impl Faults {
    /// Every message arrives once, after the same time.
    #[must_use]
    pub const fn none(delay: Duration) -> Self {
        Self { lost_per_mille: 0, doubled_per_mille: 0, delay_min: delay, delay_max: delay }
    }

    /// Decides at random whether a message is lost.
    pub fn loses(&self, rng: &mut Rng) -> bool {
        chance(self.lost_per_mille, rng)
    }

    /// Decides at random whether a message is duplicated.
    pub fn doubles(&self, rng: &mut Rng) -> bool {
        chance(self.doubled_per_mille, rng)
    }

    /// Returns a random time in transit, between `delay_min` and `delay_max`.
    pub fn delay(&self, rng: &mut Rng) -> Duration {
        let span = (self.delay_max - self.delay_min).as_nanos() as u64;
        self.delay_min + Duration::from_nanos(rng.below(span + 1))
    }
}

fn chance(per_mille: u64, rng: &mut Rng) -> bool {
    per_mille > 0 && rng.below(1000) < per_mille
}

/// One direction between two nodes.
#[derive(Clone, Copy, Debug)]
struct Link {
    is_up: bool,
    is_held: bool,
    /// Number of messages that arrive although the link is held.
    released: usize,
    /// Number of upcoming messages to drop.
    losses: usize,
    last_arrival: Instant,
}

/// Messages in transit between nodes of type `N`. The same seed gives the same faults.
#[derive(Debug)]
pub struct Network<N, M> {
    /// Faults of the messages that are sent from now on.
    pub faults: Faults,
    /// Source of all random faults.
    pub rng: Rng,
    /// Whether the links behave like TCP: nodes must connect first, and messages keep their order.
    is_stream: bool,
    /// Links that are no longer in their initial state, by sender and receiver.
    links: BTreeMap<(N, N), Link>,
    /// Messages by arrival, sender, receiver and number.
    in_transit: BTreeMap<(Instant, N, N, u64), M>,
    sent_count: u64,
}

impl<N: Clone + Ord, M: Clone> Network<N, M> {
    /// Links like UDP: all nodes are linked, and a message can overtake another one.
    #[must_use]
    pub fn datagrams(seed: [u8; 32], faults: Faults) -> Self {
        Self {
            faults,
            rng: Rng::from_seed(seed),
            is_stream: false,
            links: BTreeMap::new(),
            in_transit: BTreeMap::new(),
            sent_count: 0,
        }
    }

    /// Links like TCP: nodes must connect first. Messages arrive in order, each after `delay`.
    #[must_use]
    pub fn streams(delay: Duration) -> Self {
        Self { is_stream: true, ..Self::datagrams([0; 32], Faults::none(delay)) }
    }

    /// Sends a message. Returns `false` if it is lost.
    pub fn send(&mut self, now: Instant, from: &N, to: &N, message: M) -> bool {
        if !self.is_linked(from, to) || self.faults.loses(&mut self.rng) {
            return false;
        }
        let link = self.links.get_mut(&(from.clone(), to.clone()));
        if let Some(link) = link.filter(|link| link.losses > 0) {
            link.losses -= 1;
            return false;
        }
        if self.faults.doubles(&mut self.rng) {
            self.post(now, from, to, message.clone());
        }
        self.post(now, from, to, message);
        true
    }

    fn post(&mut self, now: Instant, from: &N, to: &N, message: M) {
        let mut arrival = now.after(self.faults.delay(&mut self.rng));
        if self.is_stream {
            let link = self.link(from, to);
            arrival = arrival.max(link.last_arrival);
            link.last_arrival = arrival;
        }
        self.sent_count += 1;
        self.in_transit.insert((arrival, from.clone(), to.clone(), self.sent_count), message);
    }

    fn link(&mut self, from: &N, to: &N) -> &mut Link {
        self.links.entry((from.clone(), to.clone())).or_insert(Link {
            is_up: !self.is_stream,
            is_held: false,
            released: 0,
            losses: 0,
            last_arrival: Instant::START,
        })
    }

    /// Next arrival of a message.
    #[must_use]
    pub fn deadline(&self) -> Option<Instant> {
        self.next().map(|(arrival, ..)| *arrival)
    }

    /// Takes the next message that has arrived by now, with its sender and receiver.
    pub fn receive(&mut self, now: Instant) -> Option<(N, N, M)> {
        let next = self.next().filter(|(arrival, ..)| *arrival <= now)?.clone();
        let message = self.in_transit.remove(&next)?;
        if let Some(link) = self.links.get_mut(&(next.1.clone(), next.2.clone())) {
            link.released = link.released.saturating_sub(1);
        }
        Some((next.1, next.2, message))
    }

    fn next(&self) -> Option<&(Instant, N, N, u64)> {
        self.in_transit.keys().find(|(_, from, to, _)| {
            let link = self.links.get(&(from.clone(), to.clone()));
            link.is_none_or(|link| !link.is_held || link.released > 0)
        })
    }

    /// Whether this direction of the link is up.
    #[must_use]
    pub fn is_linked(&self, from: &N, to: &N) -> bool {
        self.links.get(&(from.clone(), to.clone())).map_or(!self.is_stream, |link| link.is_up)
    }

    /// Links two nodes. Returns `false` if they were linked before.
    pub fn connect(&mut self, a: &N, b: &N) -> bool {
        [(a, b), (b, a)].map(|(from, to)| !std::mem::replace(&mut self.link(from, to).is_up, true))
            != [false; 2]
    }

    /// Cuts a link in both directions. Messages in transit are lost. Returns `false` if it was cut
    /// before.
    pub fn cut(&mut self, a: &N, b: &N) -> bool {
        [(a, b), (b, a)].map(|(from, to)| self.cut_one_way(from, to)) != [false; 2]
    }

    /// Cuts one direction of a link. Returns `false` if it was cut before.
    pub fn cut_one_way(&mut self, from: &N, to: &N) -> bool {
        self.in_transit.retain(|(_, sender, receiver, _), _| (sender, receiver) != (from, to));
        std::mem::replace(&mut self.link(from, to).is_up, false)
    }

    /// Restores all links that were cut.
    pub fn heal(&mut self) {
        self.links.values_mut().for_each(|link| link.is_up = true);
    }

    /// Keeps all messages of a link in transit until it is resumed, as in a partition that a TCP
    /// connection survives.
    pub fn stall(&mut self, a: &N, b: &N) {
        self.hold(a, b);
        self.hold(b, a);
    }

    /// Keeps the messages of one direction in transit until it is resumed.
    pub fn hold(&mut self, from: &N, to: &N) {
        let link = self.link(from, to);
        link.is_held = true;
        link.released = 0;
    }

    /// Lets the next messages of a held direction arrive. Later ones stay held.
    pub fn release(&mut self, from: &N, to: &N, count: usize) {
        self.link(from, to).released = count;
    }

    /// Resumes one direction.
    pub fn resume_one_way(&mut self, from: &N, to: &N) {
        self.link(from, to).is_held = false;
    }

    /// Resumes all links that are stalled or held.
    pub fn resume(&mut self) {
        self.links.values_mut().for_each(|link| link.is_held = false);
    }

    /// Repeats the oldest messages that are in transit in one direction. Their copies arrive after
    /// this delay, as those of a sender that has reconnected.
    pub fn repeat(&mut self, now: Instant, (from, to): (&N, &N), count: usize, delay: Duration) {
        let in_transit = self.in_transit.iter();
        let oldest = in_transit.filter(|((_, a, b, _), _)| (a, b) == (from, to)).take(count);
        let copies: Vec<M> = oldest.map(|(_, message)| message.clone()).collect();
        for message in copies {
            self.post(now.after(delay), from, to, message);
        }
    }

    /// Loses the next messages in one direction.
    pub fn lose(&mut self, from: &N, to: &N, count: usize) {
        self.link(from, to).losses = count;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: Duration = Duration::from_millis(1);

    fn linked(delay: Duration) -> Network<u8, u32> {
        let mut network = Network::streams(delay);
        assert!(network.connect(&1, &2) && network.connect(&1, &3));
        network
    }

    fn received(network: &mut Network<u8, u32>) -> Vec<u32> {
        let end = Instant::START.after(MS * 1000);
        std::iter::from_fn(|| network.receive(end)).map(|(_, _, message)| message).collect()
    }

    #[test]
    fn message_arrives_after_its_delay() {
        let mut network = linked(MS);
        assert!(network.send(Instant::START, &1, &2, 7));
        let arrival = Instant::START.after(MS);
        assert_eq!(network.deadline(), Some(arrival));
        assert_eq!(network.receive(Instant::START), None);
        assert_eq!(network.receive(arrival), Some((1, 2, 7)));
        assert_eq!(network.deadline(), None);
    }

    #[test]
    fn streams_keep_the_order_if_the_delay_changes() {
        let mut network = linked(MS * 9);
        network.send(Instant::START, &1, &2, 1);
        network.faults = Faults::none(MS);
        network.send(Instant::START, &1, &2, 2);
        network.send(Instant::START, &1, &3, 3);
        assert_eq!(received(&mut network), [3, 1, 2]);
    }

    #[test]
    fn cut_loses_messages_in_transit() {
        let mut network = linked(MS);
        network.send(Instant::START, &1, &2, 1);
        assert!(network.cut(&2, &1) && !network.cut(&1, &2));
        assert!(!network.send(Instant::START, &1, &2, 2));
        assert!(network.connect(&1, &2) && network.is_linked(&1, &2));
        network.lose(&1, &2, 1);
        assert!(!network.send(Instant::START, &1, &2, 3));
        network.send(Instant::START, &1, &2, 4);
        assert_eq!(received(&mut network), [4]);
    }

    #[test]
    fn stalled_messages_arrive_later() {
        let mut network = linked(MS);
        network.stall(&1, &2);
        network.send(Instant::START, &1, &2, 1);
        network.send(Instant::START, &1, &3, 2);
        assert_eq!(received(&mut network), [2]);
        assert_eq!(network.deadline(), None);
        network.resume();
        assert_eq!(received(&mut network), [1]);
    }

    #[test]
    fn held_direction_releases_its_oldest_messages() {
        let mut network = linked(MS);
        network.hold(&1, &2);
        for message in 1..=3 {
            network.send(Instant::START, &1, &2, message);
        }
        network.send(Instant::START, &2, &1, 9);
        network.repeat(Instant::START, (&1, &2), 1, MS);
        network.release(&1, &2, 2);
        assert_eq!(received(&mut network), [1, 2, 9]);
        network.resume_one_way(&1, &2);
        assert_eq!(received(&mut network), [3, 1]);
    }

    #[test]
    fn faults_are_random_but_repeatable() {
        let faults = Faults {
            lost_per_mille: 300,
            doubled_per_mille: 300,
            delay_min: MS,
            delay_max: MS * 9,
        };
        let run = |seed: u8| {
            let mut network = Network::datagrams([seed; 32], faults);
            for message in 0..100 {
                network.send(Instant::START, &1, &2, message);
            }
            received(&mut network)
        };
        let messages = run(1);
        assert_eq!(messages, run(1));
        assert_ne!(messages, run(2));
        assert!(!messages.is_sorted());
        let distinct: std::collections::BTreeSet<_> = messages.iter().collect();
        assert!(distinct.len() < 90 && distinct.len() < messages.len());
    }
}
