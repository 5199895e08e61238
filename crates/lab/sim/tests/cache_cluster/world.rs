//! A cluster with its clients in virtual time.

use crate::{
    client::Client,
    laws::Laws,
    machine::{BUS_PORT, Machine, STORE_PORT, address},
    network::Connection,
    planted::PlantedBug,
    turn::Step,
};
use base::{Duration, Instant, Rng};
use slots::SLOTS;
use std::hash::DefaultHasher;
use testkit::{Cuts, EventQueue};

#[derive(Clone, Copy, Debug)]
pub enum Event {
    /// The bus of a machine has work.
    Tick { machine: usize, generation: u64 },
    /// The thread of a store continues.
    Turn { machine: usize, generation: u64, step: Step },
    /// The next packet of a connection arrives.
    Deliver { connection: usize, end: usize },
    /// A client sends its next write, or its pending write times out.
    Client { client: usize, timer: u64 },
}

/// All machines and clients, the network and the virtual time.
pub struct World {
    pub now: Instant,
    pub machines: Vec<Machine>,
    pub clients: Vec<Client>,
    pub connections: Vec<Connection>,
    pub cuts: Cuts,
    pub laws: Laws,
    pub bug: Option<PlantedBug>,
    pub rng: Rng,
    pub trace: DefaultHasher,
    /// Whether the clients have stopped sending new writes.
    pub has_ended: bool,
    /// Number of messages about new slot maps, for [`PlantedBug::SlotMapLate`].
    pub slot_maps: u64,
    /// Number of the last write.
    pub last_write: u64,
    events: EventQueue<Event>,
}

impl World {
    /// Starts a cluster with one replica for each primary.
    pub fn new(seed: u64, primaries: usize, clients: usize, bug: Option<PlantedBug>) -> Self {
        let mut bytes = [0; 32];
        bytes[..8].copy_from_slice(&seed.to_le_bytes());
        let mut rng = Rng::from_seed(bytes);
        let machines = (0..primaries * 2)
            .map(|number| Machine::new(number, nodes_file(number, primaries), rng.fork()))
            .collect();
        let mut world = Self {
            now: Instant::from_nanos(1_000_000_000),
            machines,
            clients: (0..clients).map(|_| Client::default()).collect(),
            connections: Vec::new(),
            cuts: Cuts::default(),
            laws: Laws::default(),
            bug,
            rng,
            trace: DefaultHasher::new(),
            has_ended: false,
            slot_maps: 0,
            last_write: 0,
            events: EventQueue::default(),
        };
        (0..world.machines.len()).for_each(|machine| world.start(machine));
        (0..clients).for_each(|client| world.set_timer(client, Duration::from_secs(2)));
        world
    }

    /// Lets time pass.
    pub fn pass(&mut self, duration: Duration) {
        let end = self.now.after(duration);
        while let Some((time, event)) = self.events.pop_until(end) {
            self.now = time;
            self.handle(event);
        }
        self.now = end;
    }

    /// Handles events until `condition` holds, which is checked every 10 ms.
    pub fn pass_until(&mut self, limit: Duration, condition: impl Fn(&mut Self) -> bool) {
        let end = self.now.after(limit);
        while !condition(self) {
            assert!(self.now < end, "not within {limit:?}: {}", self.describe());
            self.pass(Duration::from_millis(10));
        }
    }

    fn handle(&mut self, event: Event) {
        match event {
            Event::Tick { machine, generation } => self.tick(machine, generation),
            Event::Turn { machine, generation, step } => self.turn(machine, generation, step),
            Event::Deliver { connection, end } => self.deliver(connection, end),
            Event::Client { client, timer } => self.wake_client(client, timer),
        }
    }

    pub fn schedule(&mut self, time: Instant, event: Event) {
        self.events.schedule(time, event);
    }

    /// A random duration up to `max`.
    pub fn random(&mut self, max: Duration) -> Duration {
        Duration::from_nanos(self.rng.below(max.as_nanos() as u64 + 1))
    }

    pub fn log(&self, text: std::fmt::Arguments<'_>) {
        if std::env::var_os("SHOW_LOG").is_some() {
            println!("{} {text}", self.now);
        }
    }

    pub fn describe(&self) -> String {
        let describe = |machine: &Machine| {
            let process = machine.process.as_ref()?;
            let (nodes, info) = process.bus.step(|bus| (bus.nodes(), bus.info()));
            let nodes: String = nodes.iter().map(|node| format!("    {node}\n")).collect();
            let (status, number) = (process.clients.replication(), machine.number);
            Some(format!(
                "  {number}: ok={} epoch={} {status:?}\n{nodes}",
                info.cluster_ok, info.current_epoch
            ))
        };
        let machines: String = self.machines.iter().filter_map(describe).collect();
        format!("\n{machines}")
    }
}

/// Nodes file of a machine in a new cluster. The primaries come first.
fn nodes_file(myself: usize, primaries: usize) -> String {
    let id = |machine: usize| format!("{:040x}", machine + 1);
    let line = |machine: usize| {
        let flags = if machine == myself { "myself," } else { "" };
        let ip = address(machine);
        let head = format!("{} {ip}:{STORE_PORT}@{BUS_PORT} {flags}", id(machine));
        if machine >= primaries {
            let primary = machine - primaries;
            return format!("{head}slave {} 0 0 {} connected\n", id(primary), primary + 1);
        }
        let share = SLOTS / primaries;
        let end = if machine + 1 == primaries { SLOTS } else { (machine + 1) * share };
        format!("{head}master - 0 0 {} connected {}-{}\n", machine + 1, machine * share, end - 1)
    };
    let lines: String = (0..primaries * 2).map(line).collect();
    format!("{lines}vars currentEpoch {primaries} lastVoteEpoch 0\n")
}
