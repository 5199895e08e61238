//! The cache: stores of a Redis Cluster on the machines of the world, beside their nodes.
//!
//! A store consists of the three machines that `server` drives: `store::StoreHost`,
//! `store::DiskWorker` and `store::BusHost`. This module gives them sockets, a disk and time, and
//! decides nothing for them. Stores share the faults of their machine, and check passwords with its
//! node. In the mode `auto` they have no bus, and take their orders from that node (`auto.rs`).
//!
//! Clients append unique numbers to lists. The reply to `RPUSH` tells the position of the number,
//! so every copy of a list can be checked by itself. The module `laws` has the guarantees.
//! `cargo xtask mutate` plants bugs in the stores' code to test them.

mod adversary;
mod alarms;
mod auto;
mod bus;
mod clients;
mod damage;
mod directory;
mod disk;
mod endpoint;
mod faults;
mod laws;
mod linearizability;
mod links;
mod process;
mod turn;

pub use damage::LogDamage;
pub use directory::{DirectoryFault, SimDirectory};
pub use laws::{key_slot, load_keys};

use crate::world::{Endpoint, World, WorldSettings, machine_address, seeded};
use adversary::Milestone;
use alarms::IdleStores;
use base::{Duration, Instant};
use clients::CacheClient;
use endpoint::Endpoints;
use laws::Laws;
use linearizability::History;
use links::{End, Link, Packet, Port};
use process::{SimStore, StoreEvent};
use std::collections::{BTreeMap, BTreeSet};
use store::{Persist, StoreProbe};

/// The default of [`CacheLayout::node_timeout`].
pub const NODE_TIMEOUT: Duration = Duration::from_secs(2);
const FIRST_PORT: u16 = 6379;
const BUS_PORT_OFFSET: u16 = 10_000;

/// Shape of a cache. Store `n` runs on machine `n % machines`. The first half of the stores begin
/// as primaries, and each has a replica on another machine.
#[derive(Clone, Copy, Debug)]
pub struct CacheLayout {
    pub machines: usize,
    pub stores_per_machine: usize,
    pub clients: usize,
    pub persist: Persist,
    /// Whether the stores keep files. Otherwise a restarted store is empty.
    pub has_files: bool,
    /// `Some` for the mode `auto`, in which the nodes place the shards.
    pub auto: Option<shards::Policy>,
    /// With `auto`: whether the stores have buses, which assign the slots until the map adopts the
    /// cache.
    pub is_adoptable: bool,
    /// Whether clients and replicas log in.
    pub login: bool,
    /// Whether the clock of a store counts while it is suspended, as `CLOCK_BOOTTIME` does.
    pub counts_suspension: bool,
    /// Additional time for each piece of a full sync. It stands for a large number of keys.
    pub copy_time: Duration,
    /// Redis's `cluster-node-timeout`.
    pub node_timeout: Duration,
    /// The owners of the slots when the buses first start.
    pub first_slots: FirstSlots,
}

/// The slots of a new cache in the mode `manual`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FirstSlots {
    /// Each primary has an equal share.
    Even,
    /// The stores know each other, but wait for `CLUSTER ADDSLOTS`.
    Unassigned,
}

impl Default for CacheLayout {
    fn default() -> Self {
        let persist = Persist::Always;
        Self {
            machines: 6,
            stores_per_machine: 1,
            clients: 6,
            persist,
            has_files: true,
            auto: None,
            is_adoptable: false,
            login: false,
            counts_suspension: true,
            copy_time: Duration::ZERO,
            node_timeout: NODE_TIMEOUT,
            first_slots: FirstSlots::Even,
        }
    }
}

/// Moment of a turn with client input at which a machine is suspended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Suspension {
    /// The commands have run, and the lease is not checked again yet.
    BeforeConfirmation,
    /// The replies have left, or wait for the disk.
    AfterConfirmation,
}

/// Totals of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CacheTotals {
    pub acknowledged: usize,
    /// Acknowledged writes that are missing at the end, as the laws allow it.
    pub lost: usize,
    pub epochs: u64,
}

#[derive(Default)]
pub(crate) struct Cache {
    layout: CacheLayout,
    stores: Vec<SimStore>,
    clients: Vec<CacheClient>,
    links: BTreeMap<u64, Link>,
    links_opened: u64,
    endpoints: Endpoints,
    laws: Laws,
    /// The latest step of a failover, at which a fault can be aimed.
    milestone: Option<Milestone>,
    idle_stores: IdleStores,
    /// `Some` while the clients' history must be linearizable.
    history: Option<History>,
    /// Number of the last operation of a client.
    last_operation: u64,
    /// Whether the clients have stopped sending new writes.
    has_ended: bool,
}

pub(crate) enum CacheEvent {
    Store {
        store: usize,
        generation: u64,
        event: StoreEvent,
    },
    Packet {
        link: u64,
        end: usize,
        packet: Packet,
        tapped: Option<u64>,
    },
    /// A client sends its next write, or its pending write times out.
    Client {
        client: usize,
        timer: u64,
    },
    /// The primary endpoints probe, and close the connections that they have given up.
    Endpoints,
}

impl World {
    /// Starts a cluster of nodes that run a cache. A machine that has stopped stays off until
    /// `power_on`.
    #[must_use]
    pub fn with_cache(seed: u64, layout: CacheLayout, keep_trace: bool) -> Self {
        Self::with_founders(seed, layout, layout.machines, keep_trace)
    }

    /// Like [`Self::with_cache`], but only the first `founders` machines run. The others join when
    /// they are switched on.
    pub(crate) fn with_founders(
        seed: u64,
        layout: CacheLayout,
        founders: usize,
        keep_trace: bool,
    ) -> Self {
        let settings = WorldSettings { login: layout.login, ..WorldSettings::default() };
        let mut world = Self::cluster(seeded(seed), founders, settings, keep_trace);
        for _ in founders..layout.machines {
            world.add_machine(founders);
        }
        let store = |number| SimStore::new(number, &layout, world.rng.fork());
        let stores = (0..layout.stores()).map(store).collect();
        let clients = (0..layout.clients).map(|_| CacheClient::default()).collect();
        world.cache = Cache { layout, stores, clients, ..Cache::default() };
        (0..layout.machines).for_each(|machine| world.stay_down(machine));
        layout.auto.into_iter().for_each(|policy| world.set_cache_policy(policy));
        world.check_cache_history(layout.auto.is_some_and(|it| it.acks == shards::Acks::Durable));
        (0..layout.clients).for_each(|client| world.wake_cache_client_in(client, NODE_TIMEOUT));
        world
    }

    pub(crate) fn handle_cache_event(&mut self, event: CacheEvent) {
        match event {
            CacheEvent::Store { store, generation, event } => {
                self.handle_store_event(store, generation, event)
            }
            CacheEvent::Packet { link, end, packet, .. } => self.deliver_packet(link, end, packet),
            CacheEvent::Client { client, timer } => self.wake_cache_client(client, timer),
            CacheEvent::Endpoints => self.run_endpoints(),
        }
    }

    /// Sends a command of an operator to a store, and ignores the reply.
    pub fn command_store(&mut self, store: usize, command: &str) {
        self.cache.laws.is_forced |= command.ends_with("FORCE") || command.ends_with("TAKEOVER");
        if let Some(process) = &mut self.cache.stores[store].process {
            process.commands.push(format!("{}{command}\r\n", self.cache.layout.greeting()));
            self.wake_store(store);
        }
    }

    /// Sends a command to a store, on a new connection from the machine `from`.
    /// [`crate::Tapped::StoreReplied`] follows with the number `call`, unless the store stays
    /// silent.
    pub fn call_store(&mut self, from: usize, store: usize, call: u64, command: &str) {
        let link = self.dial_store(End::Caller { machine: from, call }, store, Port::Clients);
        self.send_packet(link, 1, Packet::Bytes(format!("{command}\r\n").into_bytes()));
    }

    /// Number of fsyncs of the stores' keys so far.
    #[must_use]
    pub fn store_syncs(&self) -> u64 {
        self.cache.stores.iter().map(|store| store.directory.syncs()).sum()
    }

    /// Replication state of a store; `None` if it does not run.
    #[must_use]
    pub fn probe_store(&self, store: usize) -> Option<StoreProbe<'_>> {
        Some(self.cache.stores[store].process.as_ref()?.host.probe())
    }

    /// Number of keys in the memory of a store; `None` if it does not run.
    #[must_use]
    pub fn count_keys(&self, store: usize) -> Option<u64> {
        Some(self.cache.stores[store].process.as_ref()?.host.status().cache.keys)
    }

    /// A copy of the keys of a store; `None` if it does not run.
    #[must_use]
    pub fn copy_keys(&self, store: usize) -> Option<keyspace::Keyspace> {
        let state = &self.cache.stores[store];
        Some(load_keys(&state.process.as_ref()?.host, self.clocks(state.machine)))
    }

    /// Stores whose latest promotion was after this time.
    #[must_use]
    pub fn promoted_since(&self, since: Instant) -> BTreeSet<usize> {
        let promotions = self.cache.laws.promotions.iter();
        promotions.filter(|(_, time)| **time > since).map(|(store, _)| *store).collect()
    }

    /// Stores that have acknowledged writes after this time.
    #[must_use]
    pub fn writers_since(&self, since: Instant) -> BTreeSet<usize> {
        self.cache.laws.writers_since(since)
    }

    /// Separates the machines and the clients of the cache for which `is_inside` is true from the
    /// others.
    pub fn split_cache(&mut self, mut is_inside: impl FnMut(Endpoint) -> bool) {
        let machines = (0..self.machines.len()).map(Endpoint::Machine);
        let all = machines.chain((0..self.cache.clients.len()).map(Endpoint::CacheClient));
        let (inside, outside) = all.partition(|endpoint| is_inside(*endpoint));
        self.inject_network(crate::NetworkFault::Split(vec![inside, outside]));
    }

    fn random_up_to(&mut self, max: Duration) -> Duration {
        self.random_duration((Duration::ZERO, max))
    }

    /// Records the result of a law.
    fn check_law(&mut self, result: Result<(), String>) {
        if let Err(violation) = result {
            self.trace.line(self.now, format_args!("violation: {violation}"));
            self.violations.push(format!("{}: {violation}", self.now));
        }
    }
}

impl CacheLayout {
    #[must_use]
    pub fn stores(&self) -> usize {
        self.machines * self.stores_per_machine
    }

    fn has_bus(&self) -> bool {
        self.auto.is_none() || self.is_adoptable
    }

    /// Primary of a store in a new cluster; `None` if the store is a primary itself.
    #[must_use]
    pub fn first_primary(&self, store: usize) -> Option<usize> {
        let primaries = self.stores() / 2;
        (store >= primaries).then(|| (store + self.stores_per_machine - 1) % primaries)
    }

    /// Address of a store for clients.
    fn address(&self, store: usize) -> std::net::SocketAddr {
        machine_address(store % self.machines, FIRST_PORT + (store / self.machines) as u16)
    }

    /// The store with this address, for clients or of its bus.
    ///
    /// # Panics
    /// If no store has it.
    #[must_use]
    pub fn store_at(&self, mut address: std::net::SocketAddr) -> usize {
        address.set_port(address.port() % BUS_PORT_OFFSET);
        (0..self.stores()).find(|store| self.address(*store) == address).expect("a known address")
    }

    fn login(&self) -> Option<(String, String)> {
        let password = crate::host_settings().admin_password.filter(|_| self.login)?;
        Some(("nacos".to_owned(), password))
    }

    /// First command of a connection.
    fn greeting(&self) -> String {
        self.login()
            .map_or_else(String::new, |(user, password)| format!("AUTH {user} {password}\r\n"))
    }

    /// Nodes file of a store in a new cluster.
    fn nodes_file(&self, myself: usize) -> String {
        let (primaries, id) = (self.stores() / 2, |store: usize| format!("{:040x}", store + 1));
        let line = |store: usize| {
            let (address, flags) =
                (self.address(store), if store == myself { "myself," } else { "" });
            let head =
                format!("{} {address}@{} {flags}", id(store), address.port() + BUS_PORT_OFFSET);
            if let Some(primary) = self.first_primary(store) {
                return format!("{head}slave {} 0 0 {} connected\n", id(primary), primary + 1);
            }
            if self.first_slots == FirstSlots::Unassigned {
                return format!("{head}master - 0 0 {} connected\n", store + 1);
            }
            let [first, end] = [store, store + 1].map(|store| store * slots::SLOTS / primaries);
            format!("{head}master - 0 0 {} connected {first}-{}\n", store + 1, end - 1)
        };
        let lines: String = (0..self.stores()).map(line).collect();
        format!("{lines}vars currentEpoch {primaries} lastVoteEpoch 0\n")
    }
}
