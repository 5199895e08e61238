//! Tests of `StoreHost`, with a worker that runs only when the test lets it.

mod anonymous;
mod applications;
mod large_values;
mod shard;

use crate::{
    BusHost, BusInput, BusOutput, DiskJob, DiskOutput, DiskWorker, Encoding, Input, LinkRequest,
    Output, Persist, Setup, Source, StoreHost, ToNode,
};
use aof::RealDirectory;
use base::{Duration, Now, Rng};
use keyspace::ClientId;
use slots::{Bus, NodeAddress};
use std::{collections::BTreeMap, mem, sync::Arc, task::Waker};
use tempfile::TempDir;

struct Machine {
    host: StoreHost,
    now: Now,
    worker: Option<Box<DiskWorker>>,
    jobs: Vec<DiskJob>,
    received: BTreeMap<ClientId, String>,
    /// The same output, byte for byte.
    raw: BTreeMap<ClientId, Vec<u8>>,
    to_primary: Vec<u8>,
    encoding: Option<Box<Encoding>>,
    report: shards::Report,
    dials: usize,
    answer: Option<edge::CacheReply>,
    account_request: Option<crate::AccountRequest>,
    anonymous_uses: Vec<crate::AnonymousUse>,
    must_restart: bool,
}

impl Machine {
    fn new(setup: Setup) -> Self {
        let host = StoreHost::new(Now::START, Rng::from_seed([1; 32]), setup);
        let mut machine = Self {
            host,
            now: Now::START,
            worker: None,
            jobs: Vec::new(),
            received: BTreeMap::new(),
            raw: BTreeMap::new(),
            to_primary: Vec::new(),
            encoding: None,
            report: shards::Report::default(),
            dials: 0,
            answer: None,
            account_request: None,
            anonymous_uses: Vec::new(),
            must_restart: false,
        };
        machine.load();
        machine
    }

    fn load(&mut self) {
        while self.host.deadline().is_some_and(|due| due <= self.now.instant) {
            self.step(Input::Wake);
        }
    }

    fn on(directory: &TempDir, persist: Persist) -> Self {
        let directory = Arc::new(RealDirectory::new(directory.path()).expect("a directory"));
        Self::new(Setup { files: Some((directory, persist)), ..Setup::default() })
    }

    fn connect(&mut self) -> ClientId {
        self.host.connect(self.now, "10.0.0.9:1", "10.0.0.1:6379")
    }

    fn step(&mut self, input: Input<'_>) {
        self.host.step(self.now, input);
        while let Some(output) = self.host.poll(self.now.instant) {
            let (client, text) = match output {
                Output::Send(client, reply) => {
                    self.raw.entry(client).or_default().extend(reply.bytes());
                    (client, String::from_utf8_lossy(reply.bytes()).into())
                }
                Output::Close(client) | Output::Abort(client) => (client, "closed".to_owned()),
                other => {
                    match other {
                        Output::StartDisk(worker) => self.worker = Some(worker),
                        Output::Disk(job) => self.jobs.push(job),
                        Output::Primary(LinkRequest::Connect(..)) => self.dials += 1,
                        Output::Reply(_, reply) => self.answer = Some(reply),
                        Output::Account(request) => self.account_request = Some(request),
                        Output::Anonymous(it) => self.anonymous_uses.push(it),
                        Output::ToPrimary(bytes) => self.to_primary.extend(bytes),
                        Output::Encode(encoding) => self.encoding = Some(encoding),
                        Output::Node(ToNode::Report(report)) => self.report = report,
                        Output::Restart => self.must_restart = true,
                        _ => {}
                    }
                    continue;
                }
            };
            *self.received.entry(client).or_default() += &text.replace("\r\n", " ");
        }
        self.host.check_invariants();
    }

    fn ask(&mut self, client: ClientId, commands: &str) -> String {
        self.step(Input::Received(client, format!("{commands}\r\n").as_bytes()));
        self.take(client)
    }

    fn take(&mut self, client: ClientId) -> String {
        self.received.remove(&client).unwrap_or_default().trim_end().to_owned()
    }

    /// Runs one step of the worker. Files that it begins are finished in its next step.
    fn run_disk(&mut self) {
        let mut worker = self.worker.take().expect("the keys are loaded");
        worker.step(self.now, mem::take(&mut self.jobs));
        while let Some(output) = worker.poll() {
            match output {
                DiskOutput::Report(report) => self.step(Input::Disk(report)),
                DiskOutput::Save(mut save) => {
                    while save.write_part() {}
                    self.jobs.push(save.finish());
                }
                DiskOutput::Notice(notice) => panic!("{notice:?}"),
            }
        }
        self.worker = Some(worker);
    }

    fn pass(&mut self, milliseconds: u64) {
        self.now = self.now.after(Duration::from_millis(milliseconds));
    }

    /// Makes the store a replica whose primary has sent a snapshot with the key `new`.
    fn synchronise(&mut self, operator: ClientId) {
        let mut primary = Self::new(Setup::default());
        let user = primary.connect();
        primary.ask(user, "set new 1");
        let mut snapshot = primary.host.snapshot();
        let file: Vec<u8> = std::iter::from_fn(|| snapshot.next_part()).flatten().collect();
        self.receive_file(operator, &file);
    }

    fn receive_file(&mut self, operator: ClientId, file: &[u8]) {
        self.step(Input::Received(operator, b"replicaof 10.0.0.2 6379\r\n"));
        self.step(Input::Wake);
        assert_eq!(self.dials, 1);
        self.step(Input::PrimaryOpened);
        let (id, length) = ("a".repeat(40), file.len());
        let head = format!("+PONG\r\n+OK\r\n+OK\r\n+OK\r\n+FULLRESYNC {id} 0\r\n${length}\r\n");
        self.step(Input::FromPrimary(&[head.as_bytes(), file].concat()));
    }
}

fn directory() -> TempDir {
    tempfile::tempdir().expect("a directory")
}

#[test]
fn always_holds_writes_and_reads_until_the_sync() {
    let directory = directory();
    let mut machine = Machine::on(&directory, Persist::Always);
    let (writer, reader) = (machine.connect(), machine.connect());
    assert_eq!([machine.ask(writer, "set a 1"), machine.ask(reader, "get a")], ["", ""]);
    machine.step(Input::Ended(writer));
    machine.run_disk();
    assert_eq!([machine.take(writer), machine.take(reader)], ["+OK closed", "$1 1"]);
}

#[test]
fn everysec_stalls_when_a_change_is_a_second_old() {
    let directory = directory();
    let mut machine = Machine::on(&directory, Persist::Everysec);
    let client = machine.connect();
    assert_eq!(machine.ask(client, "set a 1"), "+OK");
    machine.run_disk();
    machine.pass(1001);
    assert_eq!(machine.ask(client, "get a"), "$1 1");
    assert_eq!(machine.ask(client, "set a 2"), "");
    assert!(!machine.host.wants(Source::Clients) && machine.host.deadline().is_none());
    machine.run_disk();
    assert_eq!(machine.take(client), "+OK");
    assert!(machine.ask(client, "info persistence").contains("aof_delayed_fsync:1"));
}

/// The worker never runs, as if the process were killed right after the reply.
#[test]
fn everysec_writes_before_the_reply() {
    let directory = directory();
    for reply in ["+OK", "$-1"] {
        let mut machine = Machine::on(&directory, Persist::Everysec);
        let client = machine.connect();
        assert_eq!(machine.ask(client, "set lock 1 nx"), reply);
    }
}

#[test]
fn everysec_waits_while_the_worker_has_the_log() {
    let directory = directory();
    let mut machine = Machine::on(&directory, Persist::Everysec);
    let client = machine.connect();
    machine.ask(client, "incr n");
    let worker = machine.worker.as_mut().expect("the keys are loaded");
    worker.step(machine.now, mem::take(&mut machine.jobs));
    let Some(DiskOutput::Report(outdated)) = worker.poll() else { panic!("a step reports") };
    machine.ask(client, "bgrewriteaof");
    machine.step(Input::Disk(outdated));
    assert_eq!(machine.ask(client, "incr n"), "");
    machine.run_disk();
    assert_eq!(machine.take(client), ":2");
    assert_eq!(machine.ask(client, "incr n"), ":3");
    machine.run_disk();
    let mut machine = Machine::on(&directory, Persist::Everysec);
    let client = machine.connect();
    assert_eq!(machine.ask(client, "get n"), "$1 3");
}

/// The primary's keys arrive while an older base is being written. The files then still contain the
/// old keys.
#[test]
fn changes_after_full_sync_wait_for_new_base() {
    for persist in [Persist::Always, Persist::Everysec] {
        let directory = directory();
        let mut machine = Machine::on(&directory, persist);
        let [user, operator, late] = [(); 3].map(|()| machine.connect());
        machine.ask(user, "set old 1\r\nbgrewriteaof");
        machine.run_disk();
        machine.synchronise(operator);
        assert_eq!(machine.ask(late, "replicaof no one\r\nset late 1"), "");
        let steps = (1..10).find(|_| {
            machine.run_disk();
            machine.take(late) == "+OK +OK"
        });
        assert_eq!(steps, Some(3), "the old base ends, the new one begins, and ends");
        let mut machine = Machine::on(&directory, Persist::Always);
        let user = machine.connect();
        assert_eq!(machine.ask(user, "exists new late\r\ndbsize"), ":2 :2");
    }
}

#[test]
fn promotion_after_refused_sync_restores_former_keys() {
    for persist in [Persist::Always, Persist::Everysec] {
        let directory = directory();
        let mut machine = Machine::on(&directory, persist);
        let [user, operator, late] = [(); 3].map(|()| machine.connect());
        machine.ask(user, "set old 1\r\nconfig set maxmemory 7000000");
        machine.run_disk();
        machine.receive_file(operator, b"REDIS0015\x00\x03new\x011\x1e\x01k");
        assert_eq!(machine.ask(late, "replicaof no one"), "+OK");
        machine.run_disk();
        assert!(machine.must_restart);
        machine.worker = None;
        machine.host.restart(machine.now, Rng::from_seed([2; 32]));
        machine.load();
        let user = machine.connect();
        assert_eq!(machine.ask(user, "keys *"), "*1 $3 old");
        assert!(machine.ask(user, "role").contains("master"));
        assert!(machine.ask(user, "config get maxmemory").ends_with("7000000"));
    }
}

#[test]
fn requested_rewrite_does_not_block_replacement() {
    let directory = directory();
    let mut machine = Machine::on(&directory, Persist::Always);
    let [user, operator] = [(); 2].map(|()| machine.connect());
    machine.ask(user, "bgrewriteaof");
    machine.run_disk();
    machine.synchronise(operator);
    let worker = machine.worker.as_mut().expect("the keys are loaded");
    worker.step(machine.now, mem::take(&mut machine.jobs));
    let Some(DiskOutput::Report(report)) = worker.poll() else { panic!("the first rewrite ends") };
    // The second request arrives in the turn in which the replacement can begin.
    machine.host.step(machine.now, Input::Disk(report));
    assert!(machine.ask(user, "bgrewriteaof").ends_with("rewriting started"));
    machine.run_disk();
    machine.run_disk();
    assert!(!machine.host.probe().replaces_files);
}

#[test]
fn watched_key_that_expires_between_sweeps_fails_exec() {
    let mut machine = Machine::new(Setup::default());
    let client = machine.connect();
    machine.ask(client, "set early 1 px 1\r\nset lock 1 px 20\r\nwatch lock");
    // The sweep removes the first key, and then rests.
    machine.pass(10);
    machine.step(Input::Wake);
    machine.pass(20);
    assert_eq!(machine.ask(client, "multi\r\nincr n\r\nexec"), "+OK +QUEUED *-1");
    assert_eq!(
        machine.ask(client, "watch lock\r\nmulti\r\nincr n\r\nexec"),
        "+OK +OK +QUEUED *1 :1"
    );
}

#[test]
fn bytes_of_a_former_primary_are_ignored() {
    let mut machine = Machine::new(Setup::default());
    let operator = machine.connect();
    machine.synchronise(operator);
    machine.host.step(machine.now, Input::Received(operator, b"replicaof 10.0.0.3 6379\r\n"));
    machine.step(Input::FromPrimary(b"*2\r\n$3\r\nDEL\r\n$3\r\nnew\r\n"));
    assert_eq!(machine.ask(operator, "exists new"), "+OK +OK :1");
}

#[test]
fn commands_wait_while_the_socket_is_full() {
    let mut machine = Machine::new(Setup::default());
    let client = machine.connect();
    machine.step(Input::Sent { client, is_all: false });
    assert_eq!(machine.ask(client, "ping"), "");
    machine.step(Input::Ended(client));
    machine.step(Input::Sent { client, is_all: true });
    assert!(machine.host.deadline().is_some_and(|due| due <= machine.now.instant));
    machine.step(Input::Wake);
    assert_eq!(machine.take(client), "+PONG closed");
}

/// The nodes file can fail while the rest of the disk works. Clients that sent no `CLUSTER` command
/// must still be served.
#[test]
fn unsaved_cluster_command_delays_only_its_client() {
    let address = NodeAddress { ip: None, port: 1, plain_port: 0, bus_port: 2 };
    let bus = Bus::new(slots::Settings::new(address), None, Now::START, Rng::from_seed([2; 32]));
    let mut bus = BusHost::new(Now::START.instant, bus, Vec::new(), Waker::noop().clone());
    let cluster =
        Some((crate::Membership::Bus(bus.shared().clone(), super::NAME), Default::default()));
    let mut machine = Machine::new(Setup { cluster, ..Setup::default() });
    let (operator, other) = (machine.connect(), machine.connect());
    machine.ask(operator, "cluster addslots 1\r\nping");
    let mut is_saving = true;
    while is_saving {
        assert_eq!([machine.take(operator), machine.ask(other, "ping")], ["", "+PONG"]);
        bus.step(Now::START, BusInput::Saved);
        is_saving = false;
        while let Some(output) = bus.poll(Now::START) {
            match output {
                BusOutput::Order(order) => machine.step(Input::Cluster(order)),
                other => is_saving |= matches!(other, BusOutput::Save { .. }),
            }
        }
    }
    assert_eq!(machine.take(operator), "+OK +PONG");
}

#[test]
fn replayed_commands_make_no_key_hot() {
    let directory = directory();
    let mut machine = Machine::on(&directory, Persist::Always);
    let client = machine.connect();
    machine.ask(client, "set a 1");
    machine.run_disk();
    drop(machine);
    let mut machine = Machine::on(&directory, Persist::Always);
    assert_eq!(machine.host.status().cache.keys, 1);
    machine.step(Input::Request(
        base::RequestId(1),
        edge::CacheRequest::HotKeys { limit: 1, rights: keyspace::Rights::all() },
    ));
    assert_eq!(machine.answer, Some(edge::CacheReply::HotKeys(0, Vec::new())));
}

#[test]
fn data_files_that_were_never_read_are_named() {
    let [node, other] = [directory(), directory()];
    let start = |node: &TempDir| {
        let directory = RealDirectory::new(&node.path().join("cache")).expect("a directory");
        let files = Some((Arc::new(directory) as _, Persist::Everysec));
        Machine::new(Setup { files, ..Setup::default() })
    };
    let save = |machine: &mut Machine| {
        let client = machine.connect();
        machine.ask(client, "incr n\r\nbgsave");
        machine.run_disk();
        machine.run_disk();
    };
    let ignored = |machine: &Machine| machine.host.store.state.persistence.ignored_files();
    save(&mut start(&other));
    assert_eq!(ignored(&start(&other)), [""; 0], "its own dump");
    let copy = |to| std::fs::copy(other.path().join("cache/dump.rdb"), node.path().join(to));

    start(&node);
    for to in ["cache/dump.rdb", "cache/appendonlydir/old.rdb", "dump.rdb"] {
        copy(to).expect("a dump");
    }
    let machine = start(&node);
    let misplaced = ["appendonlydir/old.rdb", "../dump.rdb"];
    assert_eq!(ignored(&machine), [&["dump.rdb"], &misplaced[..]].concat());

    // As the warning advises.
    std::fs::remove_dir_all(node.path().join("cache/appendonlydir")).expect("it exists");
    std::fs::remove_file(node.path().join("dump.rdb")).expect("it exists");
    assert_eq!(ignored(&machine), ["dump.rdb"]);
    for _ in 0..2 {
        let machine = start(&node);
        assert_eq!((machine.host.status().cache.keys, ignored(&machine)), (1, Vec::new()));
    }

    save(&mut start(&other));
    copy("cache/dump.rdb").expect("a newer dump");
    assert_eq!(ignored(&start(&node)), ["dump.rdb"]);
}

#[test]
fn small_store_reads_its_files_before_its_clients() {
    let directory = directory();
    let mut machine = Machine::on(&directory, Persist::Always);
    let client = machine.connect();
    machine.ask(client, "set a 1");
    machine.run_disk();
    machine.worker = None;
    machine.host.restart(machine.now, Rng::from_seed([2; 32]));
    while !machine.host.wants(Source::Clients) {
        machine.step(Input::Wake);
    }
    let client = machine.connect();
    assert_eq!(machine.ask(client, "get a"), "$1 1");
}
