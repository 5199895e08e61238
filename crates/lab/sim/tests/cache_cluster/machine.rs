//! A machine with a disk and the process of a store.

use crate::{planted::PlantedBug, process::Process, turn::Step};
use base::{Duration, Instant, Now, Rng};
use keyspace::{Keyspace, Loader, LogReader};
use slots::{Bus, NodeAddress, NodesFile, Settings};
use std::{collections::BTreeMap, convert::Infallible, net::IpAddr, sync::Arc, task::Waker};
use store::{ClusterBus, Facts, PreferredEndpoint, SaveRequest, Store};

pub const NODE_TIMEOUT: Duration = Duration::from_secs(2);
pub const STORE_PORT: u16 = 6379;
pub const BUS_PORT: u16 = 16379;

/// A point in a replication stream.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Position {
    pub stream: String,
    pub offset: u64,
}

/// Files of a store. Changes are durable in the log before their replies are sent, as with `persist = always`.
#[derive(Default)]
pub struct Disk {
    /// Content of the nodes file at the latest `fsync`. `nodes_cached` is the newest content, in the page cache.
    pub nodes: String,
    pub nodes_cached: String,
    pub base: Vec<u8>,
    pub log: Vec<u8>,
    /// Tail of the log that is only in the page cache.
    log_cached: Vec<u8>,
    /// Point of the replication stream up to which the files contain all changes.
    pub position: Position,
}

pub struct Machine {
    pub number: usize,
    /// Number of starts, so that events for an earlier process are recognized.
    pub generation: u64,
    pub process: Option<Process>,
    /// Whether the power is off. In that case, peers are not notified that their connections have ended.
    pub is_off: bool,
    /// End of a pause of the bus. Until then, received packets wait in its sockets.
    pub bus_stopped_until: Instant,
    /// End of a pause of the store's thread.
    pub store_stopped_until: Instant,
    /// Planned pause of the process: the step of a turn before which the pause begins, and its duration.
    pub stops_at: Option<(Step, Duration)>,
    pub disk: Disk,
    rng: Rng,
}

pub fn address(machine: usize) -> IpAddr {
    IpAddr::from([10, 0, 0, machine as u8 + 1])
}

impl Machine {
    pub fn new(number: usize, nodes: String, rng: Rng) -> Self {
        Self {
            number,
            generation: 0,
            process: None,
            is_off: false,
            bus_stopped_until: Instant::START,
            store_stopped_until: Instant::START,
            stops_at: None,
            disk: Disk { nodes_cached: nodes.clone(), nodes, ..Disk::default() },
            rng,
        }
    }

    /// Starts the process with the files on disk.
    pub fn start(&mut self, now: Instant) {
        self.generation += 1;
        self.is_off = false;
        let announce = NodeAddress {
            ip: Some(address(self.number)),
            port: STORE_PORT,
            plain_port: 0,
            bus_port: BUS_PORT,
        };
        let settings = Settings { node_timeout: NODE_TIMEOUT, ..Settings::new(announce) };
        let file = NodesFile::parse(self.disk.nodes.as_bytes()).expect("own nodes file");
        let clock = Now { instant: Instant::START, unix_ms: unix_ms(now) };
        let bus = Bus::new(settings, Some(&file), clock, self.rng.fork());
        let bus = Arc::new(ClusterBus::new(bus, Waker::noop().clone()));
        let facts =
            Facts { port: STORE_PORT, redis_version: "7.2.4", version: "0", ..Facts::default() };
        let mut clients = Store::new(clock, self.rng.fork(), facts);
        clients.join_cluster(bus.clone(), PreferredEndpoint::Ip);
        clients.begin_loading("always");
        clients.load(|store| Ok::<_, Infallible>(self.disk.load(store))).expect("no error");
        clients.end_loading();
        self.process = Some(Process::new(now, bus, clients));
    }

    /// Pauses the process, as `SIGSTOP` does. Afterwards its threads resume in random order.
    pub fn stop(&mut self, now: Instant, duration: Duration) {
        let mut resumed = || now.after(duration + Duration::from_micros(self.rng.below(1000)));
        (self.bus_stopped_until, self.store_stopped_until) = (resumed(), resumed());
    }

    /// Ends the process. After a power failure, writes without `fsync` are lost.
    pub fn kill(&mut self, is_power_failure: bool) {
        if let Some(mut process) = self.process.take() {
            process.read_outputs(&mut self.disk);
        }
        if !is_power_failure {
            self.disk.nodes.clone_from(&self.disk.nodes_cached);
            self.disk.sync();
        }
        self.disk.log_cached.clear();
        self.disk.nodes_cached.clone_from(&self.disk.nodes);
        self.is_off = is_power_failure;
        (self.bus_stopped_until, self.store_stopped_until) = (Instant::START, Instant::START);
    }
}

pub fn unix_ms(now: Instant) -> u64 {
    1_700_000_000_000 + now.as_nanos() / 1_000_000
}

impl Disk {
    fn load(&self, store: &mut Keyspace) -> (u64, u64) {
        if !self.base.is_empty() {
            let is_complete = Loader::default().receive(store, &self.base).expect("own file");
            assert!(is_complete, "the base has an end");
        }
        let read = LogReader::default().apply(store, &self.log).expect("own log");
        assert_eq!(read, self.log.len(), "the log ends with a whole command");
        (1, 1)
    }

    fn sync(&mut self) {
        self.log.append(&mut self.log_cached);
    }

    /// Writes the changes of a turn to the files. Returns the new replication offset, or `None` while a full sync is in
    /// progress and the files still contain the old keys.
    pub fn write(&mut self, clients: &mut Store, bug: Option<PlantedBug>) -> Option<u64> {
        self.sync();
        let mut log = Vec::new();
        clients.take_log(&mut log);
        if !clients.replaces_files() {
            self.log_cached = log;
            if bug != Some(PlantedBug::LogWrittenLate) {
                self.sync();
            }
        } else if clients.begin_replacement() {
            if bug == Some(PlantedBug::FilesNotReplaced) {
                return Some(clients.replication().offset);
            }
            let mut snapshot = clients.snapshot(SaveRequest::Base);
            self.base = std::iter::from_fn(|| snapshot.next_part()).flatten().collect();
            self.log.clear();
        } else {
            return None;
        }
        Some(clients.replication().offset)
    }
}

/// Content of each list, by key.
pub type Content = BTreeMap<usize, Vec<u64>>;
