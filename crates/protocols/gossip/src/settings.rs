//! Settings of the membership protocol.

use crate::{CONFIRMERS_LEN_MAX, Error, Generation, NUMBER_MAX, RECORD_BYTES_MAX, logarithm};
use base::{Duration, NodeId};

/// Maximum overhead of a datagram besides one record: the message frame and the address of an
/// indirect probe.
const MESSAGE_FRAME_BYTES: usize = 224;

/// Upper limit of all intervals. It prevents overflows.
const PAUSE_MAX: Duration = Duration::from_secs(366 * 24 * 3600);
/// Upper limit of all factors.
const FACTOR_MAX: u32 = 1000;

/// Method of comparing the full view with another node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Exchange {
    /// Sends hashes of buckets first, then the differences.
    Incremental,
    /// Sends all records both ways, as most SWIM implementations do. For comparison only.
    Full,
}

/// Settings of one node. Most defaults are those of memberlist's `DefaultLANConfig`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Settings {
    /// Id of this node; never 0.
    pub node: NodeId,
    /// Generation of this node; greater than all earlier ones.
    pub generation: Generation,
    /// Number of the cluster, the same on all its nodes. Messages with another number are rejected.
    pub cluster: u32,
    /// Interval between two probes: SWIM's protocol period `T'`.
    pub probe_interval: Duration,
    /// Time without an ack after which other members probe the target. Less than the interval.
    pub probe_timeout: Duration,
    /// Number of helpers for an indirect probe: SWIM's `k`.
    pub indirect_probes: usize,
    /// The shortest suspicion is this many probe intervals times `max(1, log10(members))`:
    /// Lifeguard's `α`.
    pub suspicion_factor: u32,
    /// The longest suspicion is this many times the shortest: Lifeguard's `β`.
    pub suspicion_max_factor: u32,
    /// Number of confirmations that reduce a suspicion to its minimum: Lifeguard's `K`.
    pub confirmations: usize,
    /// Maximum local health score: Lifeguard's `S`. An unhealthy node multiplies its probe interval
    /// and timeout by up to `health_max + 1`.
    pub health_max: u32,
    /// Interval at which queued updates are sent to random members.
    pub gossip_interval: Duration,
    /// Number of random members that receive the updates each time.
    pub gossip_fanout: usize,
    /// Each update is sent `retransmit_factor · ceil(log10(members + 1))` times: SWIM's `λ`.
    pub retransmit_factor: u32,
    /// Maximum length of a message of [`base::Lane::Urgent`] in bytes.
    pub datagram_bytes_max: usize,
    /// Interval between two exchanges with a random member.
    pub exchange_interval: Duration,
    /// Maximum delay before the follow-up to an exchange that found changes.
    pub exchange_again: Duration,
    /// Method of the exchange.
    pub exchange: Exchange,
    /// Initial backoff of an isolated node between attempts to contact its seeds.
    pub join_backoff_min: Duration,
    /// Maximum backoff. The backoff doubles with each attempt.
    pub join_backoff_max: Duration,
    /// Interval between attempts to contact a member that is down, or a seed that is not a member.
    pub reconnect_interval: Duration,
    /// Time after which members that are down or left are removed.
    pub forget_after: Duration,
    /// Maximum time for spreading the departure of this node.
    pub leave_time: Duration,
}

impl Settings {
    /// Default settings of a node.
    #[must_use]
    pub fn new(node: NodeId, generation: Generation, cluster: u32) -> Self {
        Self {
            node,
            generation,
            cluster,
            probe_interval: Duration::from_secs(1),
            probe_timeout: Duration::from_millis(500),
            indirect_probes: 3,
            suspicion_factor: 4,
            suspicion_max_factor: 6,
            confirmations: 3,
            health_max: 8,
            gossip_interval: Duration::from_millis(200),
            gossip_fanout: 3,
            retransmit_factor: 4,
            datagram_bytes_max: 1200,
            exchange_interval: Duration::from_secs(30),
            exchange_again: Duration::from_secs(2),
            exchange: Exchange::Incremental,
            join_backoff_min: Duration::from_secs(1),
            join_backoff_max: Duration::from_secs(30),
            reconnect_interval: Duration::from_secs(10),
            forget_after: Duration::from_secs(3600),
            leave_time: Duration::from_secs(5),
        }
    }

    /// Validates the settings.
    ///
    /// # Errors
    /// [`Error::Settings`] with the violated rule.
    pub fn check(&self) -> Result<(), Error> {
        let wrong = |what| Err(Error::Settings { what });
        if self.node.0 == 0 {
            return wrong("node id 0 is reserved");
        }
        if self.generation.0 > NUMBER_MAX {
            return wrong("generation is out of range; it must be the hybrid clock at boot");
        }
        if self.probe_timeout.is_zero() || self.probe_timeout >= self.probe_interval {
            return wrong("probe_timeout must be less than probe_interval and not zero");
        }
        let pauses = [
            self.gossip_interval,
            self.exchange_interval,
            self.exchange_again,
            self.join_backoff_min,
            self.join_backoff_max,
            self.reconnect_interval,
            self.forget_after,
            self.leave_time,
        ];
        if pauses.iter().any(Duration::is_zero) {
            return wrong("an interval is zero");
        }
        if pauses.iter().chain([&self.probe_interval]).any(|pause| *pause > PAUSE_MAX) {
            return wrong("an interval is longer than a year");
        }
        if self.join_backoff_min > self.join_backoff_max {
            return wrong("join_backoff_min must not be more than join_backoff_max");
        }
        let factors = [self.suspicion_factor, self.suspicion_max_factor, self.retransmit_factor];
        if factors.iter().any(|factor| !(1..=FACTOR_MAX).contains(factor)) {
            return wrong("a factor must be between 1 and 1000");
        }
        if self.gossip_fanout == 0 || self.health_max > FACTOR_MAX {
            return wrong("gossip_fanout must be at least 1, health_max at most 1000");
        }
        if self.confirmations >= CONFIRMERS_LEN_MAX {
            return wrong("confirmations must be less than 8, the limit of accusers in a message");
        }
        if self.datagram_bytes_max < RECORD_BYTES_MAX + MESSAGE_FRAME_BYTES {
            return wrong("datagram_bytes_max must be at least 1024, so that a record fits");
        }
        Ok(())
    }

    /// Minimum duration of a suspicion in a cluster of this size.
    #[must_use]
    pub fn suspicion_min(&self, members: usize) -> Duration {
        let shortest = self.probe_interval * self.suspicion_factor;
        logarithm::scale_by_log10(shortest, members)
    }

    /// Number of times each update is sent in a cluster of this size.
    #[must_use]
    pub fn retransmit_max(&self, members: usize) -> u32 {
        self.retransmit_factor * logarithm::digits(members)
    }
}
