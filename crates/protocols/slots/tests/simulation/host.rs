//! A simulated process with a bus.

use base::{Duration, Instant, Now, Rng};
use slots::{
    Bus, NodeAddress, NodesFile, Output, Settings, SlotMap, SlotSet, StoreId, StoreReport,
};
use std::collections::VecDeque;
use std::net::{IpAddr, SocketAddr};

pub const NODE_TIMEOUT: Duration = Duration::from_secs(2);
/// The default of Redis. Only with such a timeout does a lease outlast a planned failover.
pub const LONG_NODE_TIMEOUT: Duration = Duration::from_secs(15);
pub const BUS_PORT: u16 = 16379;
/// Parts of the stream that a replica applies in one tick. A backlog takes time to drain.
const STREAM_PARTS_PER_TICK: usize = 8;

/// One store with its bus, its disk and a simple model of its replication.
pub struct Host {
    pub ip: IpAddr,
    pub bus: Option<Bus>,
    /// Id of the store at its last start.
    pub id: Option<StoreId>,
    /// Whether its last `CLUSTER FAILOVER` has bypassed the primary, and may lose writes.
    pub is_forced: bool,
    /// Time of its last `CLUSTER FAILOVER`.
    pub attempted: Instant,
    /// Number of process starts. It identifies events that were meant for an earlier process.
    pub generation: u64,
    pub boot: Instant,
    /// While stopped, the process handles no events.
    pub stopped_until: Option<Instant>,
    /// Whether the thread of the store hangs, while the bus works.
    pub store_hangs: bool,
    /// Content of the nodes file at the latest `fsync`. `cached` is the latest content in the page
    /// cache.
    disk: Option<String>,
    cached: Option<String>,
    pub following: Option<StoreId>,
    /// Time of the latest promotion.
    pub promoted: Option<Instant>,
    /// Whether the store can log in to its primary.
    pub knows_password: bool,
    /// Primary to which this process has logged in.
    pub logged_in: Option<StoreId>,
    /// Slots whose keys the store has deleted.
    pub deleted: SlotSet,
    /// The map that clients see: that of the latest `SlotMapChanged`.
    pub slot_map: Option<SlotMap>,
    /// Number of ticks, to check the slot map only now and then.
    ticks: u64,
    pub offset: u64,
    /// Offset of the last write that the store has acknowledged since its promotion.
    pub acknowledged: u64,
    /// Whether the connection for the stream is broken, while the bus works.
    pub is_stream_down: bool,
    /// Offsets on their way from the primary, each with its earliest arrival.
    pub stream: VecDeque<(Instant, u64)>,
    pub primary_contact: Option<Instant>,
    pub writes_paused_until: Option<Instant>,
    /// A requested pause of writes: its end, and the offset at which it begins. The pause begins a
    /// few writes after the request, because a real store runs in its own thread.
    pub pause_request: Option<(Instant, u64)>,
    pub log: Vec<String>,
    /// Number of Pub/Sub messages that the bus has delivered.
    pub published: usize,
    /// Slots for which the store has a lease, and the end of its lease in simulation
    /// time (not on the host's clock).
    pub lease: Option<(SlotSet, Instant)>,
    rng: Rng,
}

impl Host {
    pub fn new(index: usize, rng: Rng) -> Self {
        Self {
            ip: IpAddr::from([10, 0, 0, index as u8 + 1]),
            bus: None,
            id: None,
            is_forced: false,
            attempted: Instant::START,
            generation: 0,
            boot: Instant::START,
            stopped_until: None,
            store_hangs: false,
            disk: None,
            cached: None,
            following: None,
            promoted: None,
            knows_password: true,
            logged_in: None,
            deleted: SlotSet::default(),
            slot_map: None,
            ticks: 0,
            offset: 0,
            acknowledged: 0,
            is_stream_down: false,
            stream: VecDeque::new(),
            primary_contact: None,
            writes_paused_until: None,
            pause_request: None,
            log: Vec::new(),
            published: 0,
            lease: None,
            rng,
        }
    }

    pub fn address(&self) -> SocketAddr {
        SocketAddr::new(self.ip, BUS_PORT)
    }

    /// Returns what the clocks of this process show at the simulation time `now`.
    pub fn clock(&self, now: Instant) -> Now {
        let instant = Instant::from_nanos(now.as_nanos() - self.boot.as_nanos());
        Now { instant, unix_ms: 1_700_000_000_000 + now.as_nanos() / 1_000_000 }
    }

    /// Starts the process with the nodes file on disk.
    pub fn start(&mut self, now: Instant, node_timeout: Duration) {
        self.boot = now;
        self.generation += 1;
        (self.following, self.logged_in) = (None, None);
        self.primary_contact = None;
        self.stream.clear();
        self.writes_paused_until = None;
        self.pause_request = None;
        let announce = NodeAddress { ip: None, port: 6379, plain_port: 0, bus_port: BUS_PORT };
        let mut settings = Settings::new(announce);
        settings.node_timeout = node_timeout;
        let file = self.disk.as_ref().map(|text| NodesFile::parse(text.as_bytes()).unwrap());
        self.bus = Some(Bus::new(settings, file.as_ref(), self.clock(now), self.rng.fork()));
        self.id = self.bus.as_ref().map(Bus::id);
    }

    /// Ends the process. After a power failure, writes without `fsync` are lost.
    pub fn kill(&mut self, power_failure: bool) {
        if !power_failure {
            self.disk.clone_from(&self.cached);
        }
        self.cached.clone_from(&self.disk);
        self.bus = None;
        self.lease = None;
        self.stopped_until = None;
    }

    pub fn lose_disk(&mut self) {
        (self.disk, self.cached) = (None, None);
    }

    /// Carries out an output that does not concern the network.
    pub fn carry_out(&mut self, output: Output) {
        match output {
            Output::Save { text, sync } => {
                if sync {
                    self.disk = Some(text.clone());
                }
                self.cached = Some(text);
            }
            Output::SlotMapChanged => {
                self.slot_map = Some(self.bus.as_ref().expect("the process runs").slot_map());
            }
            Output::DeleteKeys(slots) => self.deleted = &self.deleted | &slots,
            Output::Follow { primary, .. } => {
                self.following = Some(primary);
                self.stream.clear();
            }
            Output::Publish { .. } => self.published += 1,
            Output::Lead => {
                self.following = None;
                self.acknowledged = 0;
            }
            Output::PauseWrites(until) => self.pause_request = Some((until, self.offset + 3)),
            Output::ResumeWrites => {
                self.pause_request = None;
                self.writes_paused_until = None;
            }
            _ => {}
        }
    }

    /// Checks that the published slot map equals one built from scratch. Offsets are left out,
    /// because clients do not see them.
    pub fn check_slot_map(&mut self) {
        self.ticks += 1;
        let Some(bus) = self.bus.as_ref().filter(|_| self.ticks.is_multiple_of(50)) else { return };
        let [published, fresh] = [self.slot_map.clone(), Some(bus.slot_map())].map(|map| {
            let mut map = map.expect("a start publishes a map");
            let owners = map.owners.iter_mut();
            let nodes = owners.flat_map(|it| it.replicas.iter_mut().chain([&mut it.primary]));
            nodes.chain(map.migrating.values_mut()).for_each(|node| node.offset = 0);
            map
        });
        assert!(published == fresh, "outdated: {:?}, not {:?}", published.owners, fresh.owners);
    }

    /// Records for which slots the store has a lease, and until when.
    pub fn note_lease(&mut self, now: Instant) {
        let clock = self.clock(now).instant;
        let bus = self.bus.as_ref().expect("the process runs");
        // A stranger takes slots without regard to leases.
        let lease = bus.write_lease().filter(|until| *until > clock && self.knows_password);
        self.lease = lease.map(|until| (bus.shard_slots().clone(), now.after(until.since(clock))));
    }

    /// Slots for which the store would acknowledge a write that arrives now. A stopped process
    /// counts too, because a client can be the first that it hears when it resumes.
    pub fn writable_slots(&self, now: Instant) -> Option<&SlotSet> {
        let (slots, until) = self.lease.as_ref()?;
        (now < *until && !self.is_paused(now)).then_some(slots)
    }

    fn is_paused(&self, now: Instant) -> bool {
        self.writes_paused_until.is_some_and(|until| self.clock(now).instant < until)
    }

    /// Applies the next parts of the replication stream that have arrived.
    pub fn read_stream(&mut self, now: Instant) {
        let arrived = self.stream.iter().take_while(|(arrival, _)| *arrival <= now);
        let count = arrived.take(STREAM_PARTS_PER_TICK).count();
        let last = self.stream.drain(..count).next_back();
        if let Some((_, offset)) = last {
            self.offset = offset;
            self.primary_contact = Some(self.clock(now).instant);
        }
    }

    /// Executes one write, unless writes are paused.
    pub fn write(&mut self, now: Instant) {
        self.offset += u64::from(!self.is_paused(now));
        if self.writable_slots(now).is_some() {
            self.acknowledged = self.offset;
        }
        if let Some((until, offset)) = self.pause_request
            && (offset <= self.offset || self.is_paused(now))
        {
            self.writes_paused_until = Some(until);
        }
    }

    pub fn report(&self) -> StoreReport {
        let paused_until = self.writes_paused_until;
        StoreReport { offset: self.offset, primary_contact: self.primary_contact, paused_until }
    }
}
