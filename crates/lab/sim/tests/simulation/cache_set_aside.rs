//! A fault at every disk operation of a primary that sets its files aside, because a recovered map
//! lacks a slot move.
//!
//! The shard has no replica. It keeps the slot of the key `b`, and loses that of `c`.

use aof::Directory;
use base::{Duration, LogIndex, NodeId, Now};
use shards::{
    Acks, AssignedRole, Cause, Leading, Loss, Map, NodeStores, NodeView, Order, Policy, Position,
    Primary, Run, Shard, StoreName, View,
};
use sim::{DirectoryFault, SimDirectory, seeded};
use std::{mem, sync::Arc};
use store::{
    DiskJob, DiskOutput, DiskWorker, Input, Membership, Output, Persist, Setup, StoreHost, ToNode,
};

const STORE: StoreName = StoreName { node: NodeId(1), number: 1 };
/// The first epoch after the recovery.
const RECOVERED: u64 = 3;

fn view(epoch: LogIndex, run: Run) -> View {
    let policy = Policy::default();
    let mut map = Map::default();
    map.voters.current = [STORE.node].into();
    map.caches.insert("default".into(), policy);
    let last = if epoch.0 < RECOVERED { 9999 } else { 4999 };
    let other = StoreName { number: 2, ..STORE };
    for (id, lineage, store, slots) in [(0, 1, STORE, (0, last)), (1, 2, other, (last + 1, 16383))]
    {
        let shard = Shard {
            cache: "default".into(),
            lineage,
            version: epoch,
            slots: vec![slots],
            stores: vec![store],
            epoch,
            primary: Some(Primary { store, run, position: None, cause: Cause::First, unix_ms: 0 }),
            is_frozen: false,
            is_linearizable: false,
            lost_nodes: [].into(),
            former_primary: None,
            in_sync: [].into(),
            floor: None,
        };
        map.shards.insert(id, Arc::new(shard));
    }
    // In the worst case, each restart records another loss.
    for epoch in (RECOVERED..=epoch.0).map(LogIndex) {
        let kept = Some(Position { lineage: 1, epoch, offset: 0 });
        map.losses.push(Loss {
            shard: 0,
            lineage: 1,
            epoch,
            kept,
            unix_ms: 0,
            state: shards::LossState::Open,
        });
    }
    let stores = NodeStores {
        cache: "default".into(),
        zone: "".into(),
        ip: Some([10, 0, 0, 1].into()),
        hostname: "".into(),
        ports: vec![6379, 6380],
        memory_mib: 64,
        policy,
        has_bus: false,
        keeps_replicas: false,
    };
    let node = NodeView { stores, is_up: true, is_leaving: false, unfit: Default::default() };
    View { map: Arc::new(map), nodes: [(STORE.node, node)].into(), ..View::default() }
}

/// A store with `persist = everysec`.
struct Machine {
    store: StoreHost,
    now: Now,
    run: Run,
    worker: Option<Box<DiskWorker>>,
    jobs: Vec<DiskJob>,
    replies: String,
}

impl Machine {
    fn start(directory: &SimDirectory, membership: Option<Membership>) -> Self {
        let setup = Setup {
            files: Some((Arc::new(directory.clone()), Persist::Everysec)),
            cluster: membership.map(|it| (it, Default::default())),
            ..Setup::default()
        };
        let now = Now::START;
        let store = StoreHost::new(now, seeded(directory.operations()), setup);
        let mut machine =
            Self { store, now, run: 0, worker: None, jobs: Vec::new(), replies: String::new() };
        while machine.worker.is_none() {
            machine.turn(Input::Wake);
        }
        machine
    }

    /// Starts after a power failure, and leads this epoch. The worker has not run yet.
    fn lead(directory: &SimDirectory, epoch: u64) -> Self {
        directory.restart();
        let mut machine = Self::start(directory, Some(Membership::Shards(STORE)));
        let epoch = LogIndex(epoch);
        let role = AssignedRole::Lead(Leading {
            lineage: 1,
            epoch,
            start: None,
            lease_end: machine.now.instant.after(Duration::from_secs(100)),
            acks: Acks::Primary,
            awaited: Default::default(),
            has_replica: false,
            holds_writes: false,
            has_leader: true,
        });
        let view = Arc::new(view(epoch, machine.run));
        let order = Order { number: 1, run: machine.run, view, role, mode: None };
        machine.turn(Input::Order(Box::new(order)));
        machine
    }

    fn turn(&mut self, input: Input<'_>) {
        self.store.step(self.now, input);
        while let Some(output) = self.store.poll(self.now.instant) {
            match output {
                Output::Send(_, reply) => self.replies += &String::from_utf8_lossy(reply.bytes()),
                Output::StartDisk(worker) => self.worker = Some(worker),
                Output::Disk(job) => self.jobs.push(job),
                Output::Node(ToNode::Report(report)) => self.run = report.run,
                Output::Failed(error) => panic!("{error}"),
                _ => {}
            }
        }
    }

    /// Sends commands, and runs the worker long enough for a retry after an error. Returns the
    /// replies.
    fn ask(&mut self, commands: &str) -> String {
        let client = self.store.connect(self.now, "10.0.0.9:1", "10.0.0.1:6379");
        self.turn(Input::Received(client, format!("{commands}\r\n").as_bytes()));
        let mut worker = self.worker.take().expect("the files are read");
        for _ in 0..10 {
            worker.step(self.now, mem::take(&mut self.jobs));
            while let Some(output) = worker.poll() {
                match output {
                    DiskOutput::Report(report) => self.turn(Input::Disk(report)),
                    DiskOutput::Save(mut save) => {
                        while save.write_part() {}
                        self.jobs.push(save.finish());
                    }
                    DiskOutput::Notice(_) => {}
                }
            }
            self.now = self.now.after(Duration::from_secs(1));
        }
        self.worker = Some(worker);
        mem::take(&mut self.replies).trim_end().replace("\r\n", " ")
    }
}

/// Starts a temporary store on a copy, as in "Import lost keys" in the manual.
fn rescue(directory: &SimDirectory, copy: &str) -> Machine {
    let rescue = SimDirectory::new(seeded(0));
    for name in directory.names(&format!("lost+found/{copy}")).expect("a copy") {
        let bytes = directory.read(&format!("lost+found/{copy}/{name}"));
        let file = rescue.create(&format!("appendonlydir/{name}")).expect("no fault");
        file.append(&bytes).expect("no fault");
    }
    Machine::start(&rescue, None)
}

/// Injects the fault at this disk operation of the sequence, counted from 1. Returns whether the
/// sequence was that long.
fn run_with_fault(operation: u64, fault: DirectoryFault) -> bool {
    println!("{fault:?} at operation {operation}");
    let directory = SimDirectory::new(seeded(operation));
    let mut machine = Machine::lead(&directory, RECOVERED - 1);
    assert!(machine.ask("set c moved\r\nbgrewriteaof").starts_with("+OK +Background"));
    assert_eq!(machine.ask("set b 10"), "+OK");

    let mut machine = Machine::lead(&directory, RECOVERED);
    let faulty = directory.operations() + operation;
    directory.fail_at(faulty, fault);
    let is_acknowledged = machine.ask("incr b") == ":11";
    let has_failed = directory.operations() >= faulty;
    assert!(is_acknowledged || has_failed);

    let reply = Machine::lead(&directory, RECOVERED + 1).ask("incr b");
    assert!(reply == ":12" || reply == ":11" && !is_acknowledged, "{reply}");
    let copies = directory.names("lost+found").expect("a directory");
    assert!(!copies.is_empty());
    for copy in copies {
        assert_eq!(rescue(&directory, &copy).ask("get c"), "$5 moved", "{copy}");
    }
    has_failed
}

#[test]
fn fault_at_every_operation_keeps_own_and_dropped_keys() {
    for fault in [DirectoryFault::Crash, DirectoryFault::Error] {
        let operations = (1..100).take_while(|it| run_with_fault(*it, fault)).count();
        assert!((15..99).contains(&operations), "{operations}");
    }
}
