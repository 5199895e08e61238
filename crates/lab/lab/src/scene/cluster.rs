//! Whole machines in a `sim::World`: nodes, and stores beside them.
//!
//! `logs`, `registry`, `stores` and `auto` each add the clients and the events of one protocol.

use super::{
    Scene, around,
    auto::{self, Auto},
    logs::Logs,
    registry::Registry,
    stores::Stores,
};
use crate::{
    recorder::{Label, Recorder},
    story::{CacheConsistency, Operation, ProcessChange, Request, Setup},
    trace::{Client, EventKind, Fate, Node, Process, Protocol, Time},
};
use base::{Duration, Instant, LogIndex, NodeId};
use bytes::Bytes;
use node::PeerPayload;
use sim::{
    Endpoint, EventQueue, Fault, FirstSlots, NetworkFault, Tapped, TappedMessage, World,
    WorldSettings,
};
use std::collections::{BTreeMap, BTreeSet};
use storage::Survivors;

/// Time for a durable write, minimum and maximum.
const DISK_TIME: (Duration, Duration) = (Duration::from_millis(1), Duration::from_millis(2));
/// Time from a client to the node or store on its own machine.
pub(super) const LOOPBACK_TIME: Duration = Duration::from_micros(100);
const FORMATION_TIME_MAX: Duration = Duration::from_secs(60);
/// Time in which a new cluster writes its last entries, such as the names of its nodes.
const SETTLE_TIME: Duration = Duration::from_millis(500);
/// Maximum time for which a stopping node hands over its work.
const LEAVE_TIME_MAX: Duration = Duration::from_secs(10);

/// Continues the work of a client with the response of a node; `None` if the node's process has
/// ended.
type Continuation = Box<dyn FnOnce(&mut Cluster, Option<http::Response<Bytes>>)>;

pub(super) struct Cluster {
    pub(super) setup: Setup,
    pub(super) world: World,
    pub(super) recorder: Recorder,
    /// The world's machine for each machine of the story.
    machines: Vec<usize>,
    /// Names of the nodes that have run.
    pub(super) names: BTreeMap<NodeId, Node>,
    cut: BTreeSet<(usize, usize)>,
    /// Machines that prepare a clean stop, each with its deadline.
    leaving: BTreeMap<usize, Instant>,
    http_calls: BTreeMap<u64, Continuation>,
    http_calls_made: u64,
    pub(super) timers: EventQueue<Timer>,
    pub(super) logs: Logs,
    pub(super) registry: Registry,
    pub(super) stores: Stores,
    pub(super) auto: Auto,
}

pub(super) enum Timer {
    /// The beat of a registration with this number is due.
    Beat(usize),
    /// The client of this call to a store stops waiting.
    StoreTimeout(usize),
    /// The next reads of the step `load` are due.
    Load,
}

impl Cluster {
    pub(super) fn new(setup: &Setup) -> Result<Self, String> {
        let mut world = form(setup).ok_or("the cluster has not formed: try another seed")?;
        // The first leader is `n1`, whatever the seed.
        let first = world.leader().filter(|_| setup.protocol != Protocol::Slots).unwrap_or(0);
        let founders = (0..setup.founders).map(|machine| (first + machine) % setup.founders);
        let mut machines = founders.chain(setup.founders..setup.machines).collect();
        let mut stores = Stores::default();
        if setup.protocol == Protocol::Auto {
            (machines, stores.nodes) = auto::name_stores(&world, setup)?;
        } else if setup.protocol == Protocol::Slots {
            stores.nodes.clone_from(&setup.nodes);
            stores.nodes.sort_by_key(|node| (node.letter, setup.machine(*node)));
        }
        (setup.founders..setup.machines).for_each(|_| world.add_machine(setup.founders));
        world.settings_mut().latency = around(setup.latency);
        world.take_tapped();
        let commit = world.host(first).map_or(0, |host| host.probe().applied.0);
        let (names, cut, leaving, http_calls, timers, auto) = Default::default();
        let registry = Registry::new(world.clocks(first).unix_ms);
        let recorder = Recorder::new(world.now(), &setup.nodes, setup.latency);
        let (setup, logs) = (setup.clone(), Logs::after(commit, setup));
        #[rustfmt::skip]
        let mut cluster = Self {
            setup, world, recorder, machines, names, cut, leaving, http_calls, http_calls_made: 0, timers, logs, registry, stores, auto,
        };
        // The variables of the first node already name the others.
        for (index, machine) in cluster.machines.iter().enumerate() {
            cluster
                .names
                .extend(cluster.world.host(*machine).map(|host| (host.id(), Node::new(index))));
        }
        for machine in 0..cluster.setup.machines {
            cluster.set_latency(machine, machine, LOOPBACK_TIME);
            cluster.observe_node(machine);
        }
        if cluster.setup.protocol == Protocol::Slots {
            cluster.observe_buses();
        }
        for spare in cluster.setup.founders..cluster.setup.machines {
            cluster.recorder.update(Node::new(spare), EventKind::Voter { votes: false }, true);
        }
        cluster.observe_processes();
        Ok(cluster)
    }

    fn story_machine(&self, world_machine: usize) -> usize {
        self.machines.iter().position(|machine| *machine == world_machine).expect("a known machine")
    }

    pub(super) fn world_machine(&self, node: Node) -> usize {
        self.machines[self.setup.machine(node)]
    }

    /// Converts a time on the clock of a node's machine.
    pub(super) fn story_time(&self, node: Node, instant: Instant) -> Time {
        let now = self.world.clocks(self.world_machine(node)).instant;
        let started = self.world.now().since(Instant::START) - now.since(Instant::START);
        self.recorder.time_of(instant.after(started))
    }

    /// The node that a client uses: its own one, or else the next one that runs and that it
    /// reaches.
    pub(super) fn server_of(&self, client: &Client) -> Option<Client> {
        let home = self.setup.machine(client.node);
        let others =
            (1..self.setup.machines).map(|it| Node::new((home + it) % self.setup.machines));
        let node = [client.node].into_iter().chain(others).find(|node| {
            let there = self.setup.machine(*node);
            let is_cut = self.cut.contains(&(home, there)) || self.cut.contains(&(there, home));
            !is_cut && self.recorder.states[node].process != Process::Stopped
        })?;
        Some(Client { id: client.id.clone(), node })
    }

    /// Sends an HTTP request to a node, and calls `then` with the response.
    pub(super) fn call(
        &mut self,
        node: Node,
        request: http::Request<Bytes>,
        then: impl FnOnce(&mut Self, Option<http::Response<Bytes>>) + 'static,
    ) {
        self.http_calls_made += 1;
        self.http_calls.insert(self.http_calls_made, Box::new(then));
        self.world.call_node(self.world_machine(node), self.http_calls_made, request);
    }

    /// Records all that the world has reported.
    fn observe(&mut self) {
        self.recorder.now = self.world.now();
        self.observe_processes();
        for tapped in self.world.take_tapped() {
            match tapped {
                Tapped::Sent { number, message, arrives } => {
                    let mut handling = self.handling(&message);
                    if let Some((ends, label, bytes)) = self.label(message) {
                        // These end the stream of a snapshot's rows.
                        handling.reliable |= matches!(label.name, "Snapshot" | "SNAP");
                        self.recorder.sent(number, ends, label, bytes, arrives);
                        self.recorder.set_handling(number, handling);
                    }
                }
                Tapped::Held(number) => self.recorder.stopped(number, Fate::Held),
                Tapped::Arrived(number) if self.is_too_late(number) => {
                    self.recorder.stopped(number, Fate::Lost)
                }
                Tapped::Arrived(number) => self.recorder.arrived(number),
                Tapped::NodeRan(machine) => self.observe_node(self.story_machine(machine)),
                Tapped::BusRan(store) => self.observe_store(store),
                Tapped::StoreRan(store) => self.observe_shard(store),
                Tapped::NodeReplied { call, response } => {
                    self.http_calls.remove(&call).expect("one reply for each call")(self, response);
                }
                Tapped::StoreReplied { call, reply } => self.store_replied(call as usize, reply),
            }
        }
    }

    fn observe_processes(&mut self) {
        for position in 0..self.setup.nodes.len() {
            let node = self.setup.nodes[position];
            let runs = self.world.host(self.world_machine(node)).is_some();
            if runs == (self.recorder.states[&node].process == Process::Stopped) {
                self.recorder.set_process(node, if runs { Process::Up } else { Process::Stopped });
                if !runs {
                    self.leaving.remove(&self.setup.machine(node));
                    self.forget_memory(node);
                }
            }
        }
    }

    fn forget_memory(&mut self, node: Node) {
        match self.setup.protocol {
            Protocol::Slots | Protocol::Auto => self.observe_lease(node, None),
            Protocol::Consensus(_) => self.forget_role(node),
            Protocol::Distro | Protocol::Gossip => {}
        }
        self.observe_records(node, &naming::Inspection::default());
    }

    fn observe_node(&mut self, machine: usize) {
        let node = Node::new(machine);
        if self.setup.protocol == Protocol::Auto {
            return self.observe_map(node);
        }
        let host = self.world.host(self.machines[machine]);
        let Some(host) = host.filter(|_| !self.setup.shows_only_stores()) else { return };
        self.names.insert(host.id(), node);
        let shows_log = self.setup.protocol.is_consensus();
        let inspection =
            host.inspect(if shows_log { self.first_open(node) } else { LogIndex(u64::MAX) });
        self.observe_variables(node, &inspection);
        if let Some(consensus) = inspection.consensus.filter(|_| shows_log) {
            self.observe_log(node, &consensus);
        }
        self.observe_records(node, &inspection.registry);
    }

    /// Sender, receiver, label and size of a message. `None` if it does not belong to the story.
    fn label(&mut self, message: TappedMessage) -> Option<((Node, Node), Label, usize)> {
        let stores = |from: usize, to: usize| (self.stores.nodes[from], self.stores.nodes[to]);
        match message {
            TappedMessage::Frame { .. } if self.setup.shows_only_stores() => None,
            TappedMessage::Frame { from, to, bytes } => {
                let ends = (Node::new(self.story_machine(from)), Node::new(self.story_machine(to)));
                let label = match host::message_in_frame(&bytes)?.payload {
                    payload if self.setup.protocol == Protocol::Auto => auto::label_peer(&payload),
                    PeerPayload::Naming(message) => self.label_registry(&message.inspect()?),
                    _ if !self.setup.protocol.is_consensus() => None,
                    PeerPayload::Consensus(message) => {
                        let is_reading = self
                            .recorder
                            .calls
                            .iter()
                            .rev()
                            .any(|it| it.written.is_none() && it.answer.is_none());
                        Some(self.logs.label(ends, &message, is_reading))
                    }
                    PeerPayload::Proposal(message) => Some(self.logs.label_proposal(&message)),
                    PeerPayload::Cluster(_) | PeerPayload::Query(_) | PeerPayload::Shards(_) => {
                        None
                    }
                };
                Some((ends, label?, bytes.len()))
            }
            TappedMessage::Bus { from, to, bytes } => {
                let ends = stores(from, to);
                Some((ends, self.label_bus(ends, &bytes), bytes.len()))
            }
            TappedMessage::Replication { from, to, bytes } => {
                let ends = stores(from, to);
                let label =
                    self.label_move(ends, &bytes).or_else(|| self.label_ack(ends.0, &bytes));
                let label = label.unwrap_or_else(|| super::stores::label_replication(&bytes));
                Some((ends, label, bytes.len()))
            }
        }
    }

    /// Ends the processes that have handed over their work.
    fn finish_leaving(&mut self) {
        let is_done = |(machine, deadline): &(&usize, &Instant)| {
            let host = self.world.host(self.machines[**machine]);
            **deadline <= self.world.now() || host.is_some_and(|host| host.lifecycle.has_left())
        };
        if let Some((machine, _)) = self.leaving.iter().find(is_done) {
            self.world.stop_machine(self.machines[*machine], Fault::Stop);
        }
    }

    /// Whether the checker of `sim` that reports this violation is right under all that a story can
    /// do. The other checkers assume the clients of `sim`, or a fast disk.
    fn applies(&self, violation: &str) -> bool {
        let mut values = BTreeSet::new();
        let mut written = self
            .recorder
            .calls
            .iter()
            .filter_map(|call| call.written.as_ref())
            .flat_map(|it| it.split(','));
        match violation.split(':').next().unwrap_or_default() {
            "leaders" | "replicas" | "formed" | "linear" | "views" => true,
            // It counts machines, and a machine that has not joined yet is no voter.
            "minority" => self.setup.founders == self.setup.machines,
            // It recognizes a write by its value, and does not know a slow disk as a fault.
            "floors" => {
                !violation.ends_with("without a fault") && written.all(|value| values.insert(value))
            }
            _ => false,
        }
    }

    fn endpoint(&self, machine: usize) -> Endpoint {
        Endpoint::Machine(self.machines[machine])
    }
}

/// Starts the founders on a fast network, and waits until all serve.
fn form(setup: &Setup) -> Option<World> {
    let mut world = if setup.protocol.is_cache() {
        World::with_cache(setup.seed, setup.cache_layout(), false)
    } else {
        let mut settings = WorldSettings::default();
        if let Protocol::Consensus(engine) = setup.protocol {
            settings.engine = engine;
        }
        World::cluster(sim::seeded(setup.seed), setup.founders, settings, false)
    };
    world.settings_mut().disk = DISK_TIME;
    let has_formed = |world: &World| {
        let is_settled = || setup.first_slots == FirstSlots::Unassigned || world.is_cache_settled();
        let stores_serve = || is_settled() && world.is_replicated();
        world.is_ready() && (!setup.protocol.is_cache() || stores_serve())
    };
    while !has_formed(&world) {
        world.run(SETTLE_TIME / 5);
        (world.now() < Instant::START.after(FORMATION_TIME_MAX)).then_some(())?;
    }
    world.run(SETTLE_TIME);
    Some(world)
}

impl Scene for Cluster {
    fn recorder(&mut self) -> &mut Recorder {
        &mut self.recorder
    }

    fn advance(&mut self, until: Instant) -> bool {
        let timer = self.timers.first().filter(|at| *at <= until);
        let has_event = self.world.advance(timer.unwrap_or(until));
        self.finish_leaving();
        self.observe();
        if has_event || timer.is_none() {
            return has_event;
        }
        match self.timers.pop().expect("it is due").1 {
            Timer::Beat(registration) => self.beat(registration),
            Timer::StoreTimeout(call) => self.store_replied(call, None),
            Timer::Load => self.send_load(),
        }
        true
    }

    fn set_cut(&mut self, from: usize, to: usize, is_cut: bool) {
        let fault = if is_cut { NetworkFault::Cut } else { NetworkFault::Mend };
        self.world.inject_network(fault(self.endpoint(from), self.endpoint(to)));
        if is_cut {
            self.cut.insert((from, to));
        } else {
            self.cut.remove(&(from, to));
        }
    }

    fn set_latency(&mut self, from: usize, to: usize, latency: Duration) {
        let fault = NetworkFault::Slow(self.endpoint(from), self.endpoint(to), around(latency));
        self.world.inject_network(fault);
    }

    fn set_disk_time(&mut self, machine: usize, time: Option<Duration>) {
        self.world.plan_on(self.machines[machine], self.world.now(), Fault::SlowDisk(time));
    }

    fn change_process(&mut self, machine: usize, change: ProcessChange) {
        let (there, now) = (self.machines[machine], self.world.now());
        match change {
            ProcessChange::Stop => {
                self.leaving.insert(machine, now.after(LEAVE_TIME_MAX));
                self.world.plan_on(there, now, Fault::Leave);
            }
            ProcessChange::Kill => self.world.stop_machine(there, Fault::Kill),
            ProcessChange::PowerOff => {
                self.world.stop_machine(there, Fault::PowerLoss(Survivors::None));
            }
            ProcessChange::Start => {
                self.world.power_on(there);
                self.world.run(Duration::ZERO);
            }
            ProcessChange::Pause(time) => self.world.plan_on(there, now, Fault::Pause(time)),
        }
        self.observe();
    }

    fn drop_message(&mut self, number: u64) {
        self.world.drop_tapped(number);
    }

    fn expire_election_timer(&mut self, machine: usize) {
        self.world.plan_on(self.machines[machine], self.world.now(), Fault::ElectionTimeout);
    }

    fn configure_cache(&mut self, consistency: CacheConsistency) {
        self.world.set_cache_policy(self.setup.cache_policy(consistency));
        self.world.set_cache_persist(consistency.persist());
    }

    fn send(&mut self, Request { client, operation }: &Request, routine: bool) {
        match (operation, self.setup.protocol) {
            (_, Protocol::Slots | Protocol::Auto) if !operation.is_for_registry() => {
                self.send_to_store(client, operation, routine)
            }
            (Operation::Write(changes), Protocol::Consensus(_)) => {
                self.publish(client, changes, routine)
            }
            (Operation::Read { key, consistency }, Protocol::Consensus(_)) => {
                self.read_config(client, key, consistency.as_deref(), routine);
            }
            _ => self.send_to_registry(client, operation, routine),
        }
    }

    fn is_settled(&self) -> bool {
        let serves = |machine: &usize| {
            self.world.host(*machine).is_none_or(|host| host.lifecycle.is_ready())
        };
        let all_run = self.machines.iter().all(|machine| self.world.host(*machine).is_some());
        let awaits_map = self.setup.protocol == Protocol::Auto && all_run;
        self.world.is_replicated()
            && self.machines.iter().all(serves)
            && (!awaits_map || self.world.is_cache_settled())
    }

    fn syncs(&self) -> u64 {
        if self.setup.protocol.is_cache() {
            self.world.store_syncs()
        } else {
            self.world.node_syncs()
        }
    }

    fn violations(&self) -> Vec<String> {
        let mut found = sim::violations(self.world.history());
        found.retain(|violation| self.applies(violation));
        found.extend_from_slice(self.world.violations());
        // `sim` has other names for the machines, and counts the time since they were switched on.
        let machines = (0..self.machines.len())
            .map(|it| format!("{} is m{}", Node::new(it), self.machines[it]));
        let begin = Time(self.world.now().since(Instant::START) - self.recorder.time().0);
        let legend =
            format!("{}; the story begins at {begin}", machines.collect::<Vec<_>>().join(", "));
        found
            .iter()
            .map(|violation| format!("{violation} ({legend})"))
            .chain(self.stores.violations.clone())
            .collect()
    }
}

/// A request of a client. Its query has only values that need no escaping, or that [`escaped`] has
/// made.
pub(super) fn http_request(method: http::Method, path: &str, body: String) -> http::Request<Bytes> {
    let request =
        http::Request::builder().method(method).uri(path).header("user-agent", "Trine-Lab");
    request.body(body.into()).expect("the path is plain")
}

pub(super) fn escaped(text: &str) -> String {
    text.bytes().map(|byte| format!("%{byte:02X}")).collect()
}

/// The body of a response; `Null` if it is no JSON.
pub(super) fn json(response: &http::Response<Bytes>) -> serde_json::Value {
    serde_json::from_slice(response.body()).unwrap_or_default()
}
