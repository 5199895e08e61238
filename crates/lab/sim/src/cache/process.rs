//! Life of a store: its start, its events, and its end.

use super::{
    BUS_PORT_OFFSET, CacheEvent, CacheLayout, LogDamage, SimDirectory, Suspension, links::Packet,
};
use crate::world::{QueuedEvent, World};
use base::{Duration, Instant, Now, Rng};
use host::{Arrival, Host, Sending, TransportId};
use keyspace::ClientId;
use shards::StoreName;
use slots::{Bus, LinkId, NodeAddress, NodesFile};
use std::{
    cell::Cell,
    collections::{BTreeMap, VecDeque},
    net::SocketAddr,
    rc::Rc,
    sync::Arc,
    task::Waker,
};
use store::{
    BusHost, DiskJob, DiskReport, DiskWorker, Encoding, Facts, Input, Membership, ResourceUsage,
    Save, Setup, StoreHost, ToNode,
};

/// After a pause, the threads of a process resume within this time, in any order.
const RESUME_TIME_MAX: Duration = Duration::from_millis(1);

/// A store with its files.
pub(super) struct SimStore {
    pub machine: usize,
    pub directory: SimDirectory,
    /// Damage that a test has done to the files.
    pub damage: Option<LogDamage>,
    /// Content of the nodes file at the latest fsync. `nodes_cached` is the newest content.
    pub nodes: String,
    pub nodes_cached: String,
    /// Number of starts. Events for an earlier process are ignored.
    pub generation: u64,
    pub process: Option<Process>,
    /// Whether the power is off. Connections then get no answer at all.
    pub is_off: bool,
    /// Its name at its last start.
    pub name: Option<StoreName>,
}

pub(super) struct Process {
    pub host: StoreHost,
    /// `None` in the mode `auto`. The thread of the bus also passes `to_node` on.
    pub bus: Option<BusHost>,
    pub to_node: VecDeque<ToNode>,
    pub worker: Option<Box<DiskWorker>>,
    /// Queues between the threads.
    pub mail: VecDeque<Input<'static>>,
    pub jobs: Vec<DiskJob>,
    pub reports: Vec<DiskReport>,
    /// Commands of operators, each for a new connection.
    pub commands: Vec<String>,
    /// Unread packets in the sockets of clients, of the primary, and of the bus.
    pub inbox: VecDeque<(u64, Packet)>,
    pub primary_inbox: VecDeque<Packet>,
    pub bus_inbox: VecDeque<(u64, Packet)>,
    pub clients: BTreeMap<u64, ClientId>,
    pub primary: Option<u64>,
    pub bus_links: BTreeMap<LinkId, u64>,
    /// Output that the socket of a client has not accepted yet, with the longest delay of each
    /// packet.
    pub unsent: BTreeMap<ClientId, VecDeque<(Packet, Duration)>>,
    /// Connections to the node, each with whether it stays open after a message.
    accounts: Vec<(TransportId, bool)>,
    /// Times for which the threads are scheduled.
    pub due: BTreeMap<Thread, Instant>,
    /// Ends of the hangs of single threads.
    pub hangs: BTreeMap<Thread, Instant>,
    /// While the commands of a turn have run and it is not confirmed: whether clients have sent
    /// something.
    pub turn: Option<bool>,
    pub suspension: Option<(Suspension, Duration)>,
    /// Time that the store's clock has missed.
    pub missed: Duration,
    /// CPU time that the store's thread seems to have used.
    pub cpu_time: Rc<Cell<Duration>>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Thread {
    Store,
    Bus,
    Disk,
}

pub(crate) enum StoreEvent {
    /// A thread runs, if it is still scheduled for this time.
    Run(Thread, Instant),
    NodesSaved {
        text: String,
        sync: bool,
    },
    Save(Box<Save>),
    Encode(Box<Encoding>),
    /// The socket of a client accepts more output.
    Writable(ClientId),
}

impl Process {
    pub fn bus(&mut self) -> &mut BusHost {
        self.bus.as_mut().expect("the mode is `manual`")
    }
}

impl SimStore {
    pub fn new(number: usize, layout: &CacheLayout, rng: Rng) -> Self {
        let (machine, nodes) = (number % layout.machines, layout.nodes_file(number));
        let (directory, nodes_cached) = (SimDirectory::new(rng), nodes.clone());
        Self {
            machine,
            directory,
            damage: None,
            nodes,
            nodes_cached,
            generation: 0,
            process: None,
            is_off: false,
            name: None,
        }
    }
}

impl World {
    pub(super) fn process(&mut self, store: usize) -> &mut Process {
        self.cache.stores[store].process.as_mut().expect("the store runs")
    }

    /// Clocks of a running store.
    pub(super) fn store_now(&self, store: usize) -> Now {
        let state = &self.cache.stores[store];
        let missed = state.process.as_ref().expect("the store runs").missed;
        let mut now = self.machines[state.machine].now(self.now);
        now.instant =
            Instant::START.after(now.instant.since(Instant::START).saturating_sub(missed));
        now
    }

    pub(crate) fn stores_on(&self, machine: usize) -> Vec<usize> {
        (machine..self.cache.stores.len()).step_by(self.machines.len()).collect()
    }

    pub(crate) fn start_stores(&mut self, machine: usize) {
        for store in self.stores_on(machine) {
            self.start_store(store);
        }
    }

    /// Starts a store. A running one is replaced, while its node goes on.
    pub(super) fn start_store(&mut self, store: usize) {
        let machine = self.cache.stores[store].machine;
        self.reset_links_of_store(store);
        self.cache.laws.started.insert(store, self.now);
        let node = self.machines[machine].host().expect("a store runs beside its node").id();
        self.cache.stores[store].name = Some(StoreName { node, number: self.store_number(store) });
        let process = self.new_process(store, self.machines[machine].now(self.now));
        let state = &mut self.cache.stores[store];
        (state.generation, state.process, state.is_off) =
            (state.generation + 1, Some(process), false);
        self.ask_node(store, self.cache.layout.address(store), Arrival::WatchAccess);
        self.wake_store(store);
        self.run_in(store, Thread::Bus, Duration::ZERO);
    }

    fn new_bus(&mut self, store: usize, now: Now) -> BusHost {
        let (layout, state) = (self.cache.layout, &self.cache.stores[store]);
        let (ip, port) = (layout.address(store).ip(), layout.address(store).port());
        let address =
            NodeAddress { ip: Some(ip), port, plain_port: 0, bus_port: port + BUS_PORT_OFFSET };
        let settings =
            slots::Settings { node_timeout: layout.node_timeout, ..slots::Settings::new(address) };
        let text = Some(state.nodes_cached.as_bytes()).filter(|text| !text.is_empty());
        let file = text.map(|text| NodesFile::parse(text).expect("own nodes file"));
        let bus = Bus::new(settings, file.as_ref(), now, self.rng.fork());
        let allowed = vec!["10.0.0.0/8".parse().expect("a network")];
        BusHost::new(now.instant, bus, allowed, Waker::noop().clone())
    }

    fn new_process(&mut self, store: usize, now: Now) -> Process {
        let bus = self.cache.layout.has_bus().then(|| self.new_bus(store, now));
        let (layout, state) = (self.cache.layout, &self.cache.stores[store]);
        let port = layout.address(store).port();
        let membership = bus
            .as_ref()
            .zip(state.name)
            .map(|(bus, name)| Membership::Bus(bus.shared().clone(), name));
        let membership = membership.or(state.name.map(Membership::Shards));
        let cpu_time = Rc::new(Cell::new(Duration::ZERO));
        let used = cpu_time.clone();
        let mut setup = Setup {
            read_usage: Rc::new(move || ResourceUsage {
                user_time: used.get(),
                ..Default::default()
            }),
            facts: Facts { port, redis_version: "7.4.0", ..Facts::default() },
            primary_login: layout.login(),
            files: layout
                .has_files
                .then(|| (Arc::new(state.directory.clone()) as _, layout.persist)),
            cluster: membership.map(|membership| (membership, Default::default())),
            ..Setup::default()
        };
        setup.settings.login = layout.login;
        let (mail, jobs, reports, commands, inbox, primary_inbox, bus_inbox) = Default::default();
        let (clients, primary, bus_links, unsent, accounts, due, hangs) = Default::default();
        let (worker, turn, suspension, missed, to_node) = Default::default();
        let host = StoreHost::new(now, self.rng.fork(), setup);
        #[rustfmt::skip]
        let process = Process {
            host, bus, worker, mail, jobs, reports, commands, inbox, primary_inbox, bus_inbox, clients, primary, bus_links,
            unsent, accounts, due, hangs, turn, suspension, missed, to_node, cpu_time,
        };
        process
    }

    /// Ends the stores of a machine without a shutdown. After a power loss, writes without fsync
    /// may be gone.
    pub(crate) fn end_stores(&mut self, machine: usize, has_power: bool) {
        for store in self.stores_on(machine) {
            let state = &mut self.cache.stores[store];
            (state.process, state.is_off) = (None, !has_power);
            self.cache.laws.end_process(store);
            if has_power {
                self.reset_links_of_store(store);
            } else {
                self.cache.laws.lose_power(store);
                state.directory.restart();
                state.nodes_cached.clone_from(&state.nodes);
            }
        }
    }

    pub(super) fn plan_store(&mut self, store: usize, delay: Duration, event: StoreEvent) {
        let generation = self.cache.stores[store].generation;
        let event = CacheEvent::Store { store, generation, event };
        self.queue.push(self.now.after(delay), QueuedEvent::Cache(event));
    }

    /// Schedules a thread, unless it runs earlier anyway.
    pub(super) fn run_in(&mut self, store: usize, thread: Thread, delay: Duration) {
        // The virtual time must advance, even if a deadline lies in the past.
        let delay = delay.max(Duration::from_micros(1));
        let time = self.now.after(delay);
        if self.process(store).due.get(&thread).is_none_or(|due| *due > time) {
            self.process(store).due.insert(thread, time);
            self.plan_store(store, delay, StoreEvent::Run(thread, time));
        }
    }

    /// Schedules a thread for a deadline on the store's clock.
    pub(super) fn run_at(&mut self, store: usize, thread: Thread, deadline: Option<Instant>) {
        if let Some(deadline) = deadline {
            let delay = deadline.since(self.store_now(store).instant);
            self.run_in(store, thread, delay);
        }
    }

    pub(super) fn handle_store_event(&mut self, store: usize, generation: u64, event: StoreEvent) {
        let state = &self.cache.stores[store];
        let Some(process) = state.process.as_ref().filter(|_| state.generation == generation)
        else {
            return;
        };
        let thread = match event {
            StoreEvent::Run(thread, time) if process.due.get(&thread) != Some(&time) => return,
            StoreEvent::Run(thread, _) => thread,
            StoreEvent::NodesSaved { .. } => Thread::Bus,
            StoreEvent::Save(_) => Thread::Disk,
            StoreEvent::Encode(_) | StoreEvent::Writable(_) => Thread::Store,
        };
        let hangs_until = process.hangs.get(&thread).copied().unwrap_or_default();
        let resumes = hangs_until.max(self.machines[state.machine].paused_until);
        if resumes > self.now {
            let delay = resumes.since(self.now) + self.random_up_to(RESUME_TIME_MAX);
            return self.plan_store(store, delay, event);
        }
        if let StoreEvent::Run(..) = event {
            self.process(store).due.remove(&thread);
        }
        match event {
            StoreEvent::Run(Thread::Store, _) => self.run_turn(store),
            StoreEvent::Run(Thread::Bus, _) => {
                if self.process(store).bus.is_some() {
                    self.run_bus(store);
                }
                if self.cache.layout.auto.is_some() {
                    self.pass_to_node(store);
                }
            }
            StoreEvent::Run(Thread::Disk, _) => self.run_store_disk(store),
            StoreEvent::NodesSaved { text, sync } => self.save_nodes_file(store, text, sync),
            StoreEvent::Save(save) => self.continue_save(store, save),
            StoreEvent::Encode(encoding) => {
                encoding.run().into_iter().for_each(|it| self.mail(store, Input::Encoded(it)));
            }
            StoreEvent::Writable(client) => self.send_rest(store, client),
        }
    }

    /// Passes a request of a store to its node.
    pub(super) fn ask_node(&mut self, store: usize, remote: SocketAddr, arrival: Arrival) {
        let machine = self.cache.stores[store].machine;
        let (host, now) =
            (self.machines[machine].host().cloned(), self.machines[machine].now(self.now));
        let host = host.expect("a store runs beside its node");
        let connection =
            host.connections.open_for_store(now, remote, self.cache.layout.address(store));
        self.process(store).accounts.push((connection, matches!(arrival, Arrival::WatchAccess)));
        host.deliver(now, connection, arrival);
    }

    /// Passes the messages of a node to its stores.
    pub(crate) fn pass_accounts(&mut self, machine: usize, host: &Host) {
        for store in self.stores_on(machine) {
            let mut accounts = std::mem::take(&mut self.process(store).accounts);
            accounts.retain(|(connection, is_watch)| {
                while let Some(Sending::Store(mail)) = host.connections.take_sending(*connection) {
                    self.mail(store, mail.into());
                    if !is_watch {
                        host.close(self.machines[machine].now(self.now), *connection, "answered");
                        return false;
                    }
                }
                true
            });
            self.process(store).accounts = accounts;
        }
    }
}
