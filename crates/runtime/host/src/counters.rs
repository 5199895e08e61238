//! Counters of a host. Successful requests are not counted here, because counting would slow them
//! down.

use crate::mutex::{Mutex, lock};
use access::Denial;
use base::{Duration, Limit};
use nacos::PushKind;
use std::{
    collections::BTreeMap,
    sync::{
        Arc,
        atomic::{AtomicU64, AtomicUsize, Ordering},
    },
};

/// Maximum number of pairs of SDK name and version that get their own metrics. Further pairs are
/// counted as `other`. The limit is needed because clients can send any name.
pub const AGENTS_MAX: usize = 64;
/// Maximum length of the SDK name and of its version.
const AGENT_CHARS_MAX: usize = 32;

/// Live counters since the start of the host.
pub struct HostCounters {
    /// Rejections by limit. The list is short and never changes, so counting searches it without a
    /// lock.
    rejected: Vec<(Limit, AtomicU64)>,
    denied: [AtomicU64; Denial::ALL.len()],
    /// Number of accepted requests that would have been refused if login were required.
    pub admitted: AtomicU64,
    registry: Pushes,
    config: Pushes,
    /// Number of pushes and notifications that clients have not acknowledged yet.
    pub(crate) in_flight: AtomicUsize,
    agents: Mutex<BTreeMap<Agent, usize>>,
    /// Durations of log writes, including the fsync.
    pub fsync: Histogram,
    /// Counters of the links to other nodes.
    pub links: Arc<crate::LinkCounters>,
}

/// Outcomes of pushes.
#[derive(Default)]
struct Pushes {
    acknowledged: Histogram,
    lost: AtomicU64,
}

/// Name and version of a client's SDK, as the client reports them. Characters that are unsafe in a
/// metric label are removed.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Agent {
    /// Name, such as `Nacos-Java-Client`.
    pub sdk: String,
    /// Version, such as `v2.5.1`; may be empty.
    pub version: String,
}

impl Agent {
    pub(crate) fn of(text: &str) -> Self {
        let (sdk, version) = text.split_once(':').unwrap_or((text, ""));
        let clean = |text: &str| {
            let fits = |c: &char| c.is_ascii_alphanumeric() || "._-".contains(*c);
            text.chars().take(AGENT_CHARS_MAX).filter(fits).collect::<String>()
        };
        let sdk = clean(sdk);
        if sdk.is_empty() { Self::other() } else { Self { sdk, version: clean(version) } }
    }

    fn other() -> Self {
        Self { sdk: "other".to_owned(), version: String::new() }
    }
}

/// Outcomes of the pushes of a plane.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct PushCounts {
    /// Times from sending a push to its acknowledgement.
    pub acknowledged: HistogramCounts,
    /// Number of pushes that were not acknowledged in time.
    pub lost: u64,
}

impl HostCounters {
    pub(crate) fn new(counted_limits: &[Limit]) -> Self {
        Self {
            rejected: counted_limits.iter().map(|limit| (*limit, AtomicU64::new(0))).collect(),
            denied: std::array::from_fn(|_| AtomicU64::new(0)),
            admitted: AtomicU64::new(0),
            registry: Pushes::default(),
            config: Pushes::default(),
            in_flight: AtomicUsize::new(0),
            agents: Mutex::default(),
            fsync: Histogram::default(),
            links: Arc::default(),
        }
    }

    /// Counts a rejection, if the limit is one of `Settings::counted_limits`.
    pub fn reject(&self, limit: Limit) {
        if let Some((_, count)) = self.rejected.iter().find(|(counted, _)| *counted == limit) {
            count.fetch_add(1, Ordering::Relaxed);
        }
    }

    /// Number of rejections at each limit, in the order of `Settings::counted_limits`.
    pub fn rejections(&self) -> impl Iterator<Item = (Limit, u64)> {
        self.rejected.iter().map(|(limit, count)| (*limit, count.load(Ordering::Relaxed)))
    }

    /// Number of requests that were denied for this reason.
    #[must_use]
    pub fn denied(&self, denial: Denial) -> u64 {
        self.denied[denial as usize].load(Ordering::Relaxed)
    }

    /// Outcomes of the pushes of a plane.
    #[must_use]
    pub fn pushes(&self, plane: PushKind) -> PushCounts {
        let pushes = self.of(plane);
        let lost = pushes.lost.load(Ordering::Relaxed);
        PushCounts { acknowledged: pushes.acknowledged.counts(), lost }
    }

    /// Numbers of clients with a gRPC stream, by SDK.
    #[must_use]
    pub fn agents(&self) -> BTreeMap<Agent, usize> {
        lock(&self.agents).clone()
    }

    pub(crate) fn deny(&self, why: Denial) {
        self.denied[why as usize].fetch_add(1, Ordering::Relaxed);
    }

    pub(crate) fn push_acknowledged(&self, plane: PushKind, waited: Duration) {
        self.of(plane).acknowledged.observe(waited);
    }

    /// Counts a push that was not acknowledged in time.
    pub(crate) fn push_lost(&self, plane: PushKind) {
        self.of(plane).lost.fetch_add(1, Ordering::Relaxed);
    }

    /// Counts a new client. Returns the SDK under which it is counted.
    pub(crate) fn add_client(&self, agent: &str) -> Agent {
        let mut agents = lock(&self.agents);
        let mut agent = Agent::of(agent);
        if !agents.contains_key(&agent) && agents.len() >= AGENTS_MAX {
            agent = Agent::other();
        }
        *agents.entry(agent.clone()).or_default() += 1;
        agent
    }

    pub(crate) fn remove_client(&self, agent: &Agent) {
        let mut agents = lock(&self.agents);
        if let Some(count) = agents.get_mut(agent) {
            *count -= 1;
            if *count == 0 {
                agents.remove(agent);
            }
        }
    }

    fn of(&self, plane: PushKind) -> &Pushes {
        match plane {
            PushKind::Registry => &self.registry,
            PushKind::Config => &self.config,
        }
    }
}

/// Upper bounds of the histogram buckets, in microseconds. The range covers both the fsync of a
/// local disk and the round trip to a distant client.
pub const BUCKETS_US: [u64; 14] = [
    100, 250, 500, 1_000, 2_500, 5_000, 10_000, 25_000, 50_000, 100_000, 250_000, 500_000,
    1_000_000, 5_000_000,
];

/// Histogram of durations.
#[derive(Default)]
pub struct Histogram {
    /// Counts per bucket. The last bucket has no upper bound.
    buckets: [AtomicU64; BUCKETS_US.len() + 1],
    sum_us: AtomicU64,
}

/// Values of a histogram at one moment. Buckets are not cumulative.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct HistogramCounts {
    /// Counts per bucket. The last bucket has no upper bound.
    pub buckets: [u64; BUCKETS_US.len() + 1],
    /// Sum of all durations, in microseconds.
    pub sum_us: u64,
}

impl Histogram {
    pub fn observe(&self, took: Duration) {
        let us = u64::try_from(took.as_micros()).unwrap_or(u64::MAX);
        self.buckets[bucket(us)].fetch_add(1, Ordering::Relaxed);
        self.sum_us.fetch_add(us, Ordering::Relaxed);
    }

    /// Reads the current values.
    #[must_use]
    pub fn counts(&self) -> HistogramCounts {
        let buckets = std::array::from_fn(|at| self.buckets[at].load(Ordering::Relaxed));
        HistogramCounts { buckets, sum_us: self.sum_us.load(Ordering::Relaxed) }
    }
}

impl HistogramCounts {
    pub fn observe(&mut self, took: Duration) {
        let us = u64::try_from(took.as_micros()).unwrap_or(u64::MAX);
        self.buckets[bucket(us)] += 1;
        self.sum_us = self.sum_us.saturating_add(us);
    }

    /// Adds the values of another histogram.
    pub fn add(&mut self, other: &Self) {
        for (own, others) in self.buckets.iter_mut().zip(other.buckets) {
            *own += others;
        }
        self.sum_us += other.sum_us;
    }
}

fn bucket(us: u64) -> usize {
    BUCKETS_US.partition_point(|end| *end < us)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::limits::{BACKUPS, LANE};

    #[test]
    fn agent_names_are_sanitized_and_limited() {
        for (value, sdk, version) in [
            ("Nacos-Java-Client:v2.5.1", "Nacos-Java-Client", "v2.5.1"),
            ("nacos\"} 1\ntrine 0\x1b[2J:1\\2", "nacos1trine02J", "12"),
        ] {
            let agent = Agent::of(value);
            assert_eq!((&*agent.sdk, &*agent.version), (sdk, version), "{value:?}");
        }
        assert_eq!(Agent::of("").sdk, "other");
        assert_eq!(Agent::of(&"x".repeat(1_000_000)).sdk.len(), AGENT_CHARS_MAX);
        let counters = HostCounters::new(&[]);
        let came: Vec<Agent> =
            (0..200).map(|n| counters.add_client(&format!("sdk{n}:1"))).collect();
        assert_eq!(counters.agents().len(), AGENTS_MAX + 1);
        came.iter().for_each(|agent| counters.remove_client(agent));
        assert!(counters.agents().is_empty());
    }

    #[test]
    fn rejections_are_listed_in_order_from_the_start() {
        let counters = HostCounters::new(&[LANE, BACKUPS]);
        counters.reject(BACKUPS);
        assert!(counters.rejections().eq([(LANE, 0), (BACKUPS, 1)]));
    }

    #[test]
    fn histogram_bucket_includes_its_upper_bound() {
        let histogram = Histogram::default();
        for us in [0, 100, 101, 5_000_000, 5_000_001] {
            histogram.observe(Duration::from_micros(us));
        }
        let counts = histogram.counts();
        assert_eq!((counts.buckets[0], counts.buckets[1]), (2, 1));
        assert_eq!((counts.buckets[13], counts.buckets[14]), (1, 1));
        assert_eq!(counts.sum_us, 10_000_202);
    }
}
