//! Traffic, rates and resources for `INFO`, and the warning about full memory.

use crate::Notice;
use base::{Duration, Instant, Now};
use keyspace::{EvictionPolicy, Keyspace};
use std::rc::Rc;

/// Shortest time over which a rate is measured. An idle store needs no timer, because the turn of
/// `INFO` ends the interval.
const INTERVAL_MIN: Duration = Duration::from_secs(1);
/// The warning is repeated only after the memory was used to less than this part.
const MEMORY_RELIEF_PERCENT: u64 = 70;

/// Resources that `INFO` shows.
#[derive(Clone, Copy, Debug, Default)]
pub struct ResourceUsage {
    /// CPU time of the store's thread in the kernel.
    pub system_time: Duration,
    /// CPU time of the store's thread outside of the kernel.
    pub user_time: Duration,
    /// Resident memory of the whole process.
    pub resident_bytes: u64,
    /// Maximum number of connections to all ports of the node.
    pub connections_max: usize,
}

/// Counters since the start, or since `CONFIG RESETSTAT`.
#[derive(Debug, Default)]
pub(crate) struct ClientTraffic {
    pub connections_accepted: u64,
    pub connections_rejected: u64,
    pub commands: u64,
    pub input_bytes: u64,
    pub output_bytes: u64,
}

pub(crate) struct Statistics {
    started: Now,
    traffic: ClientTraffic,
    /// Asks the operating system for the usage of resources. In simulations, it returns zeros.
    read_usage: Rc<dyn Fn() -> ResourceUsage>,
    /// Commands, input bytes and output bytes per second, in the last interval.
    rates: [f64; 3],
    /// The beginning of the present interval, and the counters then.
    begin: (Instant, [u64; 3]),
    /// The most memory at the beginning of a turn.
    peak_bytes: usize,
    is_memory_low: bool,
}

impl Statistics {
    pub fn new(started: Now) -> Self {
        Self {
            started,
            traffic: ClientTraffic::default(),
            read_usage: Rc::new(ResourceUsage::default),
            rates: [0.0; 3],
            begin: Default::default(),
            peak_bytes: 0,
            is_memory_low: false,
        }
    }

    pub fn measure_usage_with(&mut self, read_usage: Rc<dyn Fn() -> ResourceUsage>) {
        self.read_usage = read_usage;
    }

    pub fn count_connection(&mut self) {
        self.traffic.connections_accepted += 1;
    }

    pub fn count_rejected_connection(&mut self) {
        self.traffic.connections_rejected += 1;
    }

    pub fn count_command(&mut self) {
        self.traffic.commands += 1;
    }

    pub fn count_input(&mut self, bytes: usize) {
        self.traffic.input_bytes += bytes as u64;
    }

    pub fn count_output(&mut self, bytes: usize) {
        self.traffic.output_bytes += bytes as u64;
    }

    /// `CONFIG RESETSTAT`
    pub fn reset(&mut self) {
        self.traffic = ClientTraffic::default();
    }

    pub fn started(&self) -> Now {
        self.started
    }

    pub fn traffic(&self) -> &ClientTraffic {
        &self.traffic
    }

    /// Commands, input bytes and output bytes per second.
    pub fn rates(&self) -> [f64; 3] {
        self.rates
    }

    pub fn usage(&self) -> ResourceUsage {
        (self.read_usage)()
    }

    /// The most memory that the keys have taken, including what they take now.
    pub fn peak_bytes(&self, used: usize) -> usize {
        self.peak_bytes.max(used)
    }

    /// Called at the beginning of each turn.
    pub fn sample(&mut self, now: Instant, keyspace: &Keyspace) {
        let traffic = &self.traffic;
        self.peak_bytes = self.peak_bytes.max(keyspace.heap_size());
        let time = now.since(self.begin.0);
        let before = self.begin.1;
        if time >= INTERVAL_MIN {
            let counts = [traffic.commands, traffic.input_bytes, traffic.output_bytes];
            self.rates = [0, 1, 2]
                .map(|it| counts[it].saturating_sub(before[it]) as f64 / time.as_secs_f64());
            self.begin = (now, counts);
        }
    }

    /// Warns once when a store that evicts nothing is almost full.
    pub fn take_memory_warning(&mut self, keyspace: &Keyspace) -> Option<Notice> {
        let (Some(limit), EvictionPolicy::NoEviction) = keyspace.memory_limit() else {
            return None;
        };
        let percent = (keyspace.heap_size() as u64 * 100).checked_div(limit as u64)?;
        let was_low = self.is_memory_low;
        self.is_memory_low = percent
            >= if was_low { MEMORY_RELIEF_PERCENT } else { base::LimitUsage::WARNING_PERCENT };
        (self.is_memory_low && !was_low).then_some(Notice::MemoryLow(percent))
    }
}
