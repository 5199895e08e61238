//! The world: machines, clients and the network between them, and the order of all events.

mod calls;
mod client_io;
mod datagrams;
mod health_checks;
mod host_io;
mod machine;
mod network;
mod peer_links;
mod purges;
mod queue;
mod readers;
mod readiness;
mod scan;
mod scenario;
mod settings;
mod status;
mod tap;
mod trace;
mod watches;

pub use health_checks::{CLOSED_PORT, CheckFailure};
pub use network::Endpoint;
pub use queue::EventQueue;
pub use scan::HttpReply;
pub use settings::{Lifetimes, WorldSettings, host_settings, seeded};
pub use status::NodeStatus;
pub use tap::{Tapped, TappedMessage};
pub use trace::Trace;
pub use watches::OpenWatch;

pub(crate) use host_io::machine_address;
pub(crate) use network::Channel;
pub(crate) use peer_links::WINDOW_BYTES;

use crate::{
    cache::{Cache, CacheEvent},
    check::ReadinessChecker,
    clients::{Client, ClientInput},
    faults::{Fault, NetworkFault},
    history::Event,
};
use base::{Duration, Instant, Rng};
use bytes::Bytes;
use host::{Arrival, DiskDone, DiskLane, QueuedJob, TransportId, Work};
use machine::Machine;
use network::Network;
use peer_links::{PeerLink, PeerLinkEvent};
use settings::cluster_settings;
use std::{
    collections::{BTreeMap, BTreeSet},
    net::SocketAddr,
};
use storage::{SimDisk, Survivors};

/// Number of a connection between a client and a machine.
pub(crate) type LinkId = u64;

/// One connection between a client and a machine, as the network sees it.
#[derive(Debug)]
pub(crate) struct ClientLink {
    pub(crate) client: usize,
    pub(crate) machine: usize,
    pub(crate) generation: u64,
    /// The host's id for the connection; `None` before the host has accepted it, and after it has
    /// ended at the host.
    pub(crate) connection: Option<TransportId>,
    /// Whether instances were registered on this connection.
    pub(crate) has_instances: bool,
    /// Last scheduled arrival at each end. Later messages must not arrive before it.
    pub(crate) last_arrival_at_machine: Instant,
    pub(crate) last_arrival_at_client: Instant,
}

#[derive(Debug)]
pub(crate) enum ClientMessage {
    Open,
    Arrival(Box<Arrival>),
    Close,
}

pub(crate) enum MachineEvent {
    Start,
    Wake { generation: u64, deadline: Instant },
    DiskRun { generation: u64, lane: DiskLane, jobs: Vec<QueuedJob>, took: Duration },
    DiskDone { generation: u64, lane: DiskLane, done: Vec<DiskDone>, last: bool },
    WorkDone { generation: u64, work: Work },
    Checked { generation: u64, id: u64, healthy: bool },
    Arrives { link: LinkId, message: ClientMessage },
    Datagram { from: SocketAddr, bytes: Bytes },
    Call { number: u64, request: Box<http::Request<Bytes>> },
    Peer(PeerLinkEvent),
    Fault(Fault),
}

pub(crate) enum QueuedEvent {
    Machine(usize, MachineEvent),
    DatagramToClient {
        machine: usize,
        client: usize,
        bytes: Bytes,
    },
    ToClient {
        link: LinkId,
        input: ClientInput,
    },
    ClientWake {
        client: usize,
        deadline: Instant,
    },
    Cache(CacheEvent),
    Network(NetworkFault),
    /// Messages that were held back in this direction can travel again.
    Release(Channel),
}

pub(crate) struct ClientEntry {
    pub(crate) client: Client,
    pub(crate) link: Option<LinkId>,
    /// Machine of the current or last connection.
    pub(crate) machine: usize,
    pub(crate) alive: bool,
    wake_for: Option<Instant>,
}

pub struct World {
    pub(crate) now: Instant,
    pub(crate) rng: Rng,
    pub(crate) settings: WorldSettings,
    pub(crate) queue: EventQueue<QueuedEvent>,
    pub(crate) machines: Vec<Machine>,
    pub(crate) network: Network,
    pub(crate) clients: Vec<ClientEntry>,
    pub(crate) client_links: BTreeMap<LinkId, ClientLink>,
    links_opened: LinkId,
    pub(crate) peer_links: BTreeMap<u64, PeerLink>,
    pub(crate) peer_links_opened: u64,
    /// Machines whose address leads to another machine, as a name does that resolves to an old IP.
    pub(crate) misdirected: BTreeMap<usize, usize>,
    pub(crate) cache: Cache,
    pub(crate) trace: Trace,
    pub(crate) tap: tap::Tap,
    pub(crate) history: Vec<(Instant, Event)>,
    /// Violations that the simulator noticed during the run, such as an unexpected halt. The
    /// checkers find further violations in the history.
    pub(crate) violations: Vec<String>,
    readiness: ReadinessChecker,
    /// Keys and services that a scan reads.
    pub(crate) keys: BTreeSet<String>,
    pub(crate) services: BTreeSet<String>,
}

impl World {
    /// Creates a world with one machine and an empty disk.
    #[must_use]
    pub fn new(seed: u64, settings: WorldSettings, keep_trace: bool) -> Self {
        let mut rng = seeded(seed);
        let disk = SimDisk::new(rng.fork());
        Self::with_disk(rng, disk, settings, keep_trace)
    }

    /// Creates a world with one machine and this disk.
    #[must_use]
    pub fn with_disk(
        mut rng: Rng,
        disk: SimDisk,
        settings: WorldSettings,
        keep_trace: bool,
    ) -> Self {
        let host = settings.host(host::ClusterSettings::alone());
        let machine = Machine::new(disk, host, rng.fork(), settings.planted);
        let mut world = Self::of(rng, vec![machine], settings, keep_trace);
        world.queue.push(world.now, QueuedEvent::Machine(0, MachineEvent::Start));
        world
    }

    /// Creates a world of several machines with empty disks that form one cluster. Each machine
    /// knows the addresses of all.
    #[must_use]
    pub fn cluster(rng: Rng, machines: usize, settings: WorldSettings, keep_trace: bool) -> Self {
        let mut world = Self::unstarted(rng, machines, settings, keep_trace);
        for machine in 0..machines {
            world.start_at(machine, world.now);
        }
        world
    }

    /// Same as [`World::cluster`], but no machine is switched on yet.
    #[must_use]
    pub fn unstarted(
        mut rng: Rng,
        machines: usize,
        settings: WorldSettings,
        keep_trace: bool,
    ) -> Self {
        let all = (0..machines)
            .map(|machine| {
                let host = settings.host(cluster_settings(machine, machines));
                Machine::new(SimDisk::new(rng.fork()), host, rng.fork(), settings.planted)
            })
            .collect();
        Self::of(rng, all, settings, keep_trace)
    }

    /// Adds a machine that is off. When it starts, it joins the cluster of the first `founders`
    /// machines.
    pub fn add_machine(&mut self, founders: usize) {
        let cluster = cluster_settings(self.machines.len(), founders);
        let host = self.settings.host(host::ClusterSettings { expect: None, ..cluster });
        let disk = SimDisk::new(self.rng.fork());
        self.machines.push(Machine::new(disk, host, self.rng.fork(), self.settings.planted));
    }

    /// The delays of the world, to change them from now on.
    pub fn settings_mut(&mut self) -> &mut WorldSettings {
        &mut self.settings
    }

    /// Switches a machine on at this time.
    pub fn start_at(&mut self, machine: usize, at: Instant) {
        self.queue.push(at, QueuedEvent::Machine(machine, MachineEvent::Start));
    }

    fn of(rng: Rng, machines: Vec<Machine>, settings: WorldSettings, keep_trace: bool) -> Self {
        Self {
            now: Instant::START,
            rng,
            settings,
            queue: EventQueue::default(),
            machines,
            network: Network::default(),
            clients: Vec::new(),
            client_links: BTreeMap::new(),
            links_opened: 0,
            peer_links: BTreeMap::new(),
            peer_links_opened: 0,
            misdirected: BTreeMap::new(),
            cache: Cache::default(),
            trace: Trace::new(keep_trace),
            tap: tap::Tap::default(),
            history: Vec::new(),
            violations: Vec::new(),
            readiness: ReadinessChecker::default(),
            keys: BTreeSet::new(),
            services: BTreeSet::new(),
        }
    }

    /// Schedules a fault of the first machine.
    pub fn plan(&mut self, at: Instant, fault: Fault) {
        self.plan_on(0, at, fault);
    }

    pub fn plan_on(&mut self, machine: usize, at: Instant, fault: Fault) {
        self.queue.push(at, QueuedEvent::Machine(machine, MachineEvent::Fault(fault)));
    }

    #[must_use]
    pub fn now(&self) -> Instant {
        self.now
    }

    #[must_use]
    pub fn trace(&self) -> &Trace {
        &self.trace
    }

    #[must_use]
    pub fn history(&self) -> &[(Instant, Event)] {
        &self.history
    }

    /// Violations that the simulator noticed during the run, such as an unexpected halt. The
    /// checkers find further violations in the history.
    #[must_use]
    pub fn violations(&self) -> &[String] {
        &self.violations
    }

    /// Schedules a power loss of the first machine after this many disk operations, even while its
    /// host starts. `survivors` selects the non-durable data that remains.
    pub fn arm_power_loss(&mut self, operations: u64, survivors: Survivors) {
        self.machines[0].schedule_power_loss(operations, survivors);
    }

    /// Declares the first machine's disk as damaged. From now on, a halt or a failed start of its
    /// host is not a violation, and the host is not restarted.
    pub fn expect_damage(&mut self) {
        self.machines[0].damage_expected = true;
        self.machines[0].stays_down = true;
    }

    /// Prevents restarts of this machine after its host has stopped.
    pub fn stay_down(&mut self, machine: usize) {
        self.machines[machine].stays_down = true;
    }

    /// Switches a machine on again.
    pub fn power_on(&mut self, machine: usize) {
        self.machines[machine].stays_down = false;
        self.queue.push(self.now, QueuedEvent::Machine(machine, MachineEvent::Start));
    }

    /// From now on, new links to the address of machine `named` reach the machine `reached`.
    pub fn resolve_to(&mut self, named: usize, reached: usize) {
        self.misdirected.insert(named, reached);
    }

    /// Whether this config client has completed all its requests.
    #[must_use]
    pub fn is_finished(&self, client: usize) -> bool {
        match &self.clients[client].client {
            Client::Config(client) => client.is_finished(),
            Client::Naming(_) | Client::Beat(_) | Client::Lock(_) | Client::Reader(_) => false,
        }
    }

    #[must_use]
    pub fn disk(&self) -> &SimDisk {
        self.disk_of(0)
    }

    #[must_use]
    pub fn disk_of(&self, machine: usize) -> &SimDisk {
        &self.machines[machine].disk
    }

    #[must_use]
    pub fn is_ready(&self) -> bool {
        (0..self.machines.len()).all(|machine| self.serves(machine))
    }

    /// Whether this machine's host is ready to serve.
    #[must_use]
    pub fn serves(&self, machine: usize) -> bool {
        self.machines[machine].host().is_some_and(|host| host.lifecycle.is_ready())
    }

    /// Processes all events of the next `duration`.
    pub fn run(&mut self, duration: Duration) {
        let until = self.now.after(duration);
        while self.advance(until) {}
    }

    /// Processes the next event. If there is none until this time, moves the clock there and
    /// returns false.
    pub fn advance(&mut self, until: Instant) -> bool {
        let has_event = self.queue.first().is_some_and(|at| at <= until);
        if has_event {
            self.step();
        } else {
            self.now = until;
        }
        has_event
    }

    /// Processes events until `done` returns true. Returns false if that takes longer than `limit`.
    pub fn run_until(&mut self, limit: Duration, mut done: impl FnMut(&Self) -> bool) -> bool {
        let until = self.now.after(limit);
        loop {
            if done(self) {
                return true;
            }
            if !self.advance(until) {
                return done(self);
            }
        }
    }

    fn step(&mut self) {
        let Some((at, event)) = self.queue.pop() else { return };
        self.now = self.now.max(at);
        if let Some(event) = self.hold_back(event) {
            self.dispatch(event);
        }
        self.check_readiness();
    }

    pub(crate) fn dispatch(&mut self, event: QueuedEvent) {
        match event {
            QueuedEvent::Machine(machine, event) => self.handle_machine_event(machine, event),
            QueuedEvent::DatagramToClient { machine, client, bytes } => {
                self.deliver_datagram(machine, client, &bytes);
            }
            QueuedEvent::ToClient { link, input } => self.deliver(link, input),
            QueuedEvent::ClientWake { client, deadline } => self.wake_client(client, deadline),
            QueuedEvent::Cache(event) => self.handle_cache_event(event),
            QueuedEvent::Network(fault) => self.inject_network(fault),
            QueuedEvent::Release(channel) => self.release(channel),
        }
    }

    fn handle_machine_event(&mut self, machine: usize, event: MachineEvent) {
        let paused_until = self.machines[machine].paused_until;
        if event.needs_running_host() && paused_until > self.now {
            return self.queue.push(paused_until, QueuedEvent::Machine(machine, event));
        }
        match event {
            MachineEvent::Start => self.start(machine),
            MachineEvent::Wake { generation, deadline } => self.wake(machine, generation, deadline),
            MachineEvent::DiskRun { generation, lane, jobs, took } => {
                self.run_disk_jobs(machine, generation, lane, jobs, took)
            }
            MachineEvent::DiskDone { generation, lane, done, last } => {
                self.disk_done(machine, generation, lane, done, last)
            }
            MachineEvent::WorkDone { generation, work } => {
                self.work_done(machine, generation, work)
            }
            MachineEvent::Checked { generation, id, healthy } => {
                self.checked(machine, generation, id, healthy)
            }
            MachineEvent::Arrives { link, message } => self.receive(machine, link, message),
            MachineEvent::Datagram { from, bytes } => self.receive_datagram(machine, from, bytes),
            MachineEvent::Call { number, request } => self.receive_call(machine, number, *request),
            MachineEvent::Peer(event) => self.handle_peer_event(machine, event),
            MachineEvent::Fault(fault) => self.inject(machine, fault),
        }
        self.process_host_outputs(machine);
    }

    pub(crate) fn random_duration(&mut self, (min, max): (Duration, Duration)) -> Duration {
        let range = max.saturating_sub(min).as_nanos() as u64;
        min + Duration::from_nanos(self.rng.below(range + 1))
    }

    /// Adds an event to the history that the checkers read.
    pub fn record(&mut self, event: Event) {
        self.trace.line(self.now, format_args!("{event:?}"));
        self.history.push((self.now, event));
    }
}

impl MachineEvent {
    /// Whether this event is delayed until the end of a pause of the host.
    fn needs_running_host(&self) -> bool {
        match self {
            Self::Wake { .. }
            | Self::DiskRun { .. }
            | Self::DiskDone { .. }
            | Self::WorkDone { .. }
            | Self::Checked { .. }
            | Self::Datagram { .. }
            | Self::Call { .. }
            | Self::Peer(_)
            | Self::Arrives { .. } => true,
            Self::Start | Self::Fault(_) => false,
        }
    }
}
