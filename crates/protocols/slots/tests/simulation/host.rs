//! A simulated process with a bus.

use base::{Duration, Instant, Now, Rng};
use slots::{
    Bus, NodeAddress, NodesFile, Output, Settings, SlotMap, SlotSet, StoreId, StoreReport,
};
use std::net::{IpAddr, SocketAddr};

pub const NODE_TIMEOUT: Duration = Duration::from_secs(2);
pub const BUS_PORT: u16 = 16379;

/// One store with its bus, its disk and a simple model of its replication.
pub struct Host {
    pub ip: IpAddr,
    pub bus: Option<Bus>,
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
    pub primary_contact: Option<Instant>,
    pub writes_paused_until: Option<Instant>,
    /// A requested pause of writes: its end, and the offset at which it begins. The pause begins a
    /// few writes after the request, because a real store runs in its own thread.
    pub pause_request: Option<(Instant, u64)>,
    /// Number of Pub/Sub messages that the bus has delivered.
    pub published: usize,
    /// Slots for which the store may acknowledge writes, and the end of its lease in simulation
    /// time (not on the host's clock).
    pub lease: Option<(SlotSet, Instant)>,
    /// Slots that the store migrates. They are exempt from the lease check, because the store
    /// writes only keys that the next owner does not have yet.
    migrating: SlotSet,
    rng: Rng,
}

impl Host {
    pub fn new(index: usize, rng: Rng) -> Self {
        Self {
            ip: IpAddr::from([10, 0, 0, index as u8 + 1]),
            bus: None,
            generation: 0,
            boot: Instant::START,
            stopped_until: None,
            store_hangs: false,
            disk: None,
            cached: None,
            following: None,
            knows_password: true,
            logged_in: None,
            deleted: SlotSet::default(),
            slot_map: None,
            ticks: 0,
            offset: 0,
            primary_contact: None,
            writes_paused_until: None,
            pause_request: None,
            published: 0,
            lease: None,
            migrating: SlotSet::default(),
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
    pub fn start(&mut self, now: Instant) {
        self.boot = now;
        self.generation += 1;
        (self.following, self.logged_in) = (None, None);
        self.primary_contact = None;
        self.writes_paused_until = None;
        self.pause_request = None;
        let announce = NodeAddress { ip: None, port: 6379, plain_port: 0, bus_port: BUS_PORT };
        let mut settings = Settings::new(announce);
        settings.node_timeout = NODE_TIMEOUT;
        let file = self.disk.as_ref().map(|text| NodesFile::parse(text.as_bytes()).unwrap());
        self.bus = Some(Bus::new(settings, file.as_ref(), self.clock(now), self.rng.fork()));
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
                let map = self.bus.as_ref().expect("the process runs").slot_map();
                self.migrating = map.migrating.keys().copied().collect();
                self.slot_map = Some(map);
            }
            Output::DeleteKeys(slots) => self.deleted = &self.deleted | &slots,
            Output::Follow { primary, .. } => self.following = Some(primary),
            Output::Publish { .. } => self.published += 1,
            Output::Lead => self.following = None,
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

    /// Records for which slots the store would acknowledge writes, and until when.
    pub fn note_lease(&mut self, now: Instant) {
        let clock = self.clock(now).instant;
        let bus = self.bus.as_ref().expect("the process runs");
        let paused = self.writes_paused_until.is_some_and(|until| clock < until);
        // A stranger takes slots without regard to leases.
        let lease =
            bus.write_lease().filter(|until| !paused && *until > clock && self.knows_password);
        self.lease =
            lease.map(|until| (bus.shard_slots() - &self.migrating, now.after(until.since(clock))));
    }

    /// Executes one write, unless writes are paused.
    pub fn write(&mut self) {
        self.offset += u64::from(self.writes_paused_until.is_none());
        if let Some((until, offset)) = self.pause_request
            && offset <= self.offset
        {
            self.writes_paused_until = Some(until);
        }
    }

    pub fn report(&self) -> StoreReport {
        let paused_until = self.writes_paused_until;
        StoreReport { offset: self.offset, primary_contact: self.primary_contact, paused_until }
    }
}
