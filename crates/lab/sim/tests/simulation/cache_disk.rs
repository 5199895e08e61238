//! Power failures and disk errors at every write to the files of a store.
//!
//! Invariant: a restart restores all keys as they were at one single moment, no earlier than the
//! last acknowledged write.

#[path = "../../../../cache/keyspace/tests/integration/common.rs"]
mod common;

use aof::{BaseWriter, DUMP, Error};
use base::{Duration, Now, Rng};
use keyspace::{ClientId, Keyspace};
use sim::{DirectoryFault, SimDirectory, load_keys, seeded};
use std::{collections::VecDeque, mem, sync::Arc};
use store::{
    DiskJob, DiskOutput, DiskWorker, Input, Notice, Output, Persist, Save, Setup, StoreHost,
};

const KEYS: usize = 12;
const LOG: &str = "appendonlydir/appendonly.aof.1.incr.aof";
const MANIFEST: &str = "appendonlydir/appendonly.aof.manifest";
const COMMANDS: [&str; 10] = [
    "set K V",
    "incr K",
    "rpush K V V",
    "lpop K",
    "del K",
    "zadd K V V",
    "set K V px V",
    "pexpire K V",
    "flushall",
    "bgrewriteaof",
];

fn run(keyspace: &mut Keyspace, line: &str) -> String {
    let reply = common::run(keyspace, line.split(' ').map(str::as_bytes));
    String::from_utf8(reply).expect("text")
}

/// Expiry time and value of each key.
type Content = Vec<(u64, String)>;

fn content(keyspace: &mut Keyspace) -> Content {
    let mut content = Vec::new();
    for key in 0..KEYS {
        let expiry = run(keyspace, &format!("pexpiretime key{key}"));
        let expiry: i64 = expiry.trim_start_matches(':').trim().parse().expect("a number");
        let reads = ["get key", "lrange key 0 -1", "zrange key 0 -1 withscores"];
        let values = reads.map(|read| run(keyspace, &read.replace("key", &format!("key{key}"))));
        if expiry != -2 {
            content.push((u64::try_from(expiry).unwrap_or(u64::MAX), values.concat()));
        }
    }
    content
}

/// Returns the keys that have not expired at `now`.
fn alive(content: &Content, now: Now) -> Content {
    content.iter().filter(|(expiry, _)| *expiry > now.unix_ms).cloned().collect()
}

/// A store with `persist = always`. One step runs a turn, or a part of the work of the disk
/// threads.
struct Machine {
    directory: SimDirectory,
    rng: Rng,
    now: Now,
    store: StoreHost,
    worker: Option<Box<DiskWorker>>,
    jobs: Vec<DiskJob>,
    saves: VecDeque<Box<Save>>,
    /// Keys after each turn, with the connection of that turn. The first entry is the newest one
    /// that must be durable.
    contents: VecDeque<(ClientId, Content)>,
}

impl Machine {
    /// Starts a store, and lets it read its files.
    fn start(directory: &SimDirectory, now: Now, mut rng: Rng) -> Result<Self, Error> {
        let setup = Setup {
            files: Some((Arc::new(directory.clone()), Persist::Always)),
            ..Setup::default()
        };
        let store = StoreHost::new(now, rng.fork(), setup);
        let (directory, (worker, jobs, saves, contents)) = (directory.clone(), Default::default());
        let mut machine = Self { directory, rng, now, store, worker, jobs, saves, contents };
        while machine.worker.is_none() {
            machine.turn(Input::Wake)?;
        }
        machine.contents.push_back((ClientId(0), machine.content()));
        Ok(machine)
    }

    fn new(seed: u64) -> Self {
        let now = Now::START.after(Duration::from_secs(9));
        Self::start(&SimDirectory::new(seeded(seed)), now, seeded(seed)).expect("an empty disk")
    }

    /// Starts again, and checks the restored keys.
    fn restart(&mut self) -> Result<(), Error> {
        let next = Self::start(&self.directory, self.now, self.rng.fork())?;
        let found = next.content();
        assert!(
            self.contents.iter().any(|(_, content)| alive(content, self.now) == found),
            "the keys are those of no moment since the last acknowledgement: {found:?}, but {:?}",
            self.contents
        );
        *self = next;
        Ok(())
    }

    fn content(&self) -> Content {
        content(&mut load_keys(&self.store, self.now))
    }

    fn turn(&mut self, input: Input<'_>) -> Result<(), Error> {
        self.store.step(self.now, input);
        while let Some(output) = self.store.poll(self.now.instant) {
            match output {
                // Each turn begins with a write, whose reply is `+OK` unless the disk has failed.
                Output::Send(client, reply) if reply.bytes().starts_with(b"+OK") => {
                    self.contents.retain(|(turn, _)| *turn >= client);
                }
                Output::StartDisk(worker) => self.worker = Some(worker),
                Output::Disk(job) => self.jobs.push(job),
                Output::Failed(error) => return Err(error),
                _ => {}
            }
        }
        Ok(())
    }

    /// Runs commands in one turn, on a new connection.
    fn run(&mut self, commands: &str) {
        let client = self.store.connect(self.now, "10.0.0.9:1", "10.0.0.1:6379");
        self.store.step(self.now, Input::Received(client, b"set turn 1\r\n"));
        // A log may end between any two commands.
        for command in commands.lines() {
            self.store.step(self.now, Input::Received(client, format!("{command}\r\n").as_bytes()));
            self.contents.push_back((ClientId(client.0 - 1), self.content()));
        }
        self.contents.push_back((client, self.content()));
        self.turn(Input::Wake).expect("the files are read");
    }

    fn run_disk(&mut self) {
        let mut worker = self.worker.take().expect("the files are read");
        worker.step(self.now, mem::take(&mut self.jobs));
        while let Some(output) = worker.poll() {
            match output {
                DiskOutput::Report(report) => {
                    self.turn(Input::Disk(report)).expect("the files are read")
                }
                DiskOutput::Save(save) => self.saves.push_back(save),
                // Skips the time until the store tries again.
                DiskOutput::Notice(Notice::DiskFailed(_)) => {
                    self.now = self.now.after(Duration::from_secs(5))
                }
                DiskOutput::Notice(_) => {}
            }
        }
        self.worker = Some(worker);
    }

    fn step(&mut self) {
        match self.rng.below(10) {
            0..3 => self.run_disk(),
            3..6 => {
                let Some(mut save) = self.saves.pop_front() else { return };
                if save.write_part() {
                    self.saves.push_back(save)
                } else {
                    self.jobs.push(save.finish())
                }
            }
            _ => {
                self.now = self.now.after(Duration::from_millis(self.rng.below(50)));
                let mut command = || {
                    let (key, value) = (self.rng.below(KEYS as u64), self.rng.below(1000));
                    let command = COMMANDS[self.rng.below(COMMANDS.len() as u64) as usize];
                    command.replace('K', &format!("key{key}")).replace('V', &value.to_string())
                };
                let commands = [command(), command()].join("\n");
                self.run(&commands);
            }
        }
    }
}

const STEPS: usize = 80;
/// Number of seeds. Seed 0 runs once for each of its writes, with a fault at that write. Every
/// other seed runs once, with one fault.
const RUNS: u64 = 100;

/// Runs `STEPS` steps with a fault at the disk operation `operation`, then restarts the machine
/// twice. A power failure ends the steps early. Returns the number of disk operations before the
/// restarts.
fn run_with_fault(seed: u64, operation: u64, fault: DirectoryFault) -> u64 {
    let mut machine = Machine::new(seed);
    machine.directory.fail_at(operation, fault);
    for _ in 0..STEPS {
        if !machine.directory.has_crashed() {
            machine.step();
        }
    }
    let operations = machine.directory.operations();
    for _ in 0..2 {
        machine.directory.restart();
        machine.restart().unwrap_or_else(|error| panic!("{error}"));
    }
    operations
}

/// For seed 0, tries the fault at every write in turn. For every other seed, tries it at one write.
fn sweep(fault: DirectoryFault) {
    let operations = run_with_fault(0, 0, fault);
    assert!(operations > 50, "{operations}");
    for seed in testkit::seeds(0..RUNS) {
        let one = 1 + seed * 7 % operations;
        let faulty_operations = if seed == 0 { 1..=operations } else { one..=one };
        for operation in faulty_operations {
            println!("seed {seed}, {fault:?} at operation {operation}");
            run_with_fault(seed, operation, fault);
        }
    }
}

#[test]
fn power_failure_at_every_write_loses_nothing_synced() {
    sweep(DirectoryFault::Crash);
}

#[test]
fn disk_error_at_every_write_loses_nothing_synced() {
    sweep(DirectoryFault::Error);
}

fn machine_with_log() -> Machine {
    let mut machine = Machine::new(1);
    for number in 0..10 {
        machine.run(&format!("set key1 {number}"));
        machine.run_disk();
    }
    machine
}

/// Value of the key `a` in a store that starts with these files.
fn value_of_a(directory: &SimDirectory) -> Result<String, Error> {
    let machine = Machine::start(directory, Now::START, seeded(1))?;
    Ok(run(&mut load_keys(&machine.store, machine.now), "get a"))
}

/// After a clean stop, a changed bit must not be mistaken for the effect of a power failure.
#[test]
fn damage_is_refused_with_its_position() {
    let mut machine = machine_with_log();
    machine.worker.take().expect("a worker").close().expect("a disk without faults");
    let intact = machine.directory.read(LOG);
    // The last line of the log is not damaged here. A clean stop writes this line only to make
    // earlier damage detectable.
    for position in (0..intact.len() - 50).step_by(7) {
        machine.directory.write(LOG, &intact);
        machine.directory.damage(LOG, position);
        let before = machine.directory.read(LOG);
        let error = machine.restart().expect_err("it is damaged").to_string();
        assert!(error.contains(LOG) && error.contains("at byte"), "{position}: {error}");
        assert_eq!(machine.directory.read(LOG), before, "it was changed");
    }
}

/// Redis removes an incomplete command at the end of a log, and appends its own commands. Recovery
/// must keep the commands that Redis appended.
#[test]
fn log_that_redis_has_continued_is_not_cut() {
    let log = machine_with_log().directory.read(LOG);
    let set = b"*2\r\n$6\r\nSELECT\r\n$1\r\n0\r\n*3\r\n$3\r\nSET\r\n$1\r\na\r\n$1\r\n1\r\n";
    let recover = |log: &[u8]| {
        let directory = machine_with_log().directory;
        directory.write(LOG, log);
        value_of_a(&directory)
    };
    assert_eq!(recover(&[&log, &set[..]].concat()).expect("a log of both"), "$1\r\n1\r\n");
    let last_command = log.iter().rposition(|byte| *byte == b'*').expect("a command");
    let error = recover(&[&log[..last_command], &set[..]].concat()).expect_err("a gap");
    assert!(error.to_string().contains("is damaged at byte"), "{error}");
}

#[test]
fn files_without_manifest_are_refused() {
    let mut machine = machine_with_log();
    aof::Directory::remove(&machine.directory, MANIFEST).expect("it exists");
    let error = machine.restart().expect_err("the manifest is missing").to_string();
    assert!(error.contains(LOG) && error.contains("manifest"), "{error}");
    let one_key = b"*2\r\n$6\r\nSELECT\r\n$1\r\n0\r\n*2\r\n$4\r\nINCR\r\n$1\r\na\r\n";
    machine.directory.write(LOG, one_key);
    machine.restart().expect_err("the log has a key");
}

/// A base and two logs, each with a key of its own.
fn machine_with_three_files() -> Machine {
    let mut machine = Machine::new(1);
    machine.run("set key1 1\r\nbgrewriteaof");
    machine.run_disk();
    let mut save = machine.saves.pop_front().expect("a rewrite");
    while save.write_part() {}
    machine.jobs.push(save.finish());
    machine.run_disk();
    machine.run("set key2 2");
    machine.run_disk();
    machine.restart().expect("intact files");
    machine.run("set key3 3");
    machine.run_disk();
    machine
}

/// Path and content of each file.
fn files(machine: &Machine) -> Vec<(String, Vec<u8>)> {
    let names = aof::Directory::names(&machine.directory, "appendonlydir").expect("a directory");
    let paths = names.iter().map(|name| format!("appendonlydir/{name}"));
    paths.map(|path| (path.clone(), machine.directory.read(&path))).collect()
}

#[track_caller]
fn assert_refused(machine: &mut Machine, path: &str, content: &[u8]) {
    machine.directory.write(path, content);
    let before = files(machine);
    let error = machine.restart().expect_err(&content.escape_ascii().to_string()).to_string();
    assert!(error.contains(path), "{error}");
    assert_eq!(files(machine), before);
}

/// Redis writes no checksum, and neither does an operator who repairs the manifest.
#[test]
fn incomplete_manifest_is_refused_and_deletes_nothing() {
    for keeps_checksum in [true, false] {
        let mut machine = machine_with_three_files();
        let text = String::from_utf8(machine.directory.read(MANIFEST)).expect("text");
        let lines = text.split_inclusive('\n');
        let intact: String = lines.filter(|it| keeps_checksum || !it.starts_with('#')).collect();
        for length in 0..intact.len() {
            assert_refused(&mut machine, MANIFEST, &intact.as_bytes()[..length]);
        }
        assert_refused(&mut machine, MANIFEST, &vec![0; intact.len()]);
        assert_refused(&mut machine, MANIFEST, intact.replacen("file", "#ile", 1).as_bytes());
        machine.directory.write(MANIFEST, intact.as_bytes());
        machine.restart().expect("it is repaired");
    }
}

/// A single bit turns the type `i` into `h`, which marks a file for deletion.
#[test]
fn changed_manifest_line_is_refused() {
    let mut machine = machine_with_three_files();
    let intact = machine.directory.read(MANIFEST);
    let first = intact.windows(5).position(|word| word == b"file ").expect("a line");
    for position in first..intact.len() {
        let mut damaged = intact.clone();
        damaged[position] ^= 1;
        assert_refused(&mut machine, MANIFEST, &damaged);
    }
}

#[test]
fn base_truncated_at_any_byte_is_refused() {
    const BASE: &str = "appendonlydir/appendonly.aof.1.base.rdb";
    let mut machine = machine_with_three_files();
    let intact = machine.directory.read(BASE);
    for length in 0..intact.len() {
        assert_refused(&mut machine, BASE, &intact[..length]);
    }
}

/// The store was killed, so only the watermark knows the length of the last log.
#[test]
fn log_truncated_at_any_byte_is_refused() {
    let mut machine = machine_with_three_files();
    // An unfinished rewrite adds a third log.
    for command in ["bgrewriteaof", "set key4 4"] {
        machine.run(command);
        machine.run_disk();
    }
    let mut logs = files(&machine);
    logs.retain(|(path, _)| path.ends_with(".incr.aof"));
    assert_eq!(logs.len(), 3);
    for (path, intact) in logs {
        for length in 0..intact.len() {
            assert_refused(&mut machine, &path, &intact[..length]);
        }
        machine.directory.write(&path, &intact);
    }
    machine.restart().expect("intact files");
}

#[test]
fn damage_in_last_synced_block_is_not_a_torn_write() {
    let mut machine = machine_with_log();
    let mut log = machine.directory.read(LOG);
    *log.last_mut().expect("a block") ^= 1;
    assert_refused(&mut machine, LOG, &log);
}

/// The watermark is never synced, so a power failure can damage it.
#[test]
fn damaged_watermark_does_not_stop_the_start() {
    let mut machine = machine_with_log();
    machine.directory.damage("aof-watermark", 5);
    machine.restart().expect("an intact log");
}

/// Follows "Repair damaged files" in the manual.
#[test]
fn operator_can_accept_a_truncated_log() {
    let mut machine = Machine::new(1);
    machine.run("set a 1");
    machine.run_disk();
    let shorter = machine.directory.read(LOG);
    machine.run("set a 2");
    machine.run_disk();
    assert_refused(&mut machine, LOG, &shorter);
    let manifest = String::from_utf8(machine.directory.read(MANIFEST)).expect("text");
    let (_, entries) = manifest.split_once('\n').expect("a checksum line");
    machine.directory.write(MANIFEST, entries.as_bytes());
    for _ in 0..2 {
        assert_eq!(value_of_a(&machine.directory).expect("an accepted loss"), "$1\r\n1\r\n");
    }
}

#[test]
fn block_of_several_writes_is_restored() {
    let directory = SimDirectory::new(seeded(1));
    let value = "x".repeat(3 << 20);
    let mut set = Vec::new();
    keyspace::write_command(&mut set, ["set", "a", &value].map(str::as_bytes).into_iter());
    let writer = aof::Recovery::begin(Arc::new(directory.clone())).and_then(|it| it.finish(1));
    let mut writer = writer.expect("an empty disk");
    writer.append(set, None).expect("room");
    assert_eq!(writer.length(), directory.read(LOG).len() as u64);
    assert!(value_of_a(&directory).expect("an intact log").contains(&value));
}

/// An RDB dump from another server becomes the base of the log. The dump file itself is kept.
#[test]
fn dump_without_log_is_loaded() {
    let (mut machine, other) = (machine_with_log(), SimDirectory::new(seeded(2)));
    let dump = BaseWriter::dump(&other, machine.store.snapshot()).expect("a file");
    dump.finish_dump(&other).expect("a disk without faults");
    machine.directory = other;
    for _ in 0..2 {
        machine.restart().expect("a dump");
        machine.directory.restart();
        assert!(!machine.directory.read(DUMP).is_empty());
    }
}

/// The log of a Redis server before version 7 may end within a command. That server may still need
/// the file.
#[test]
fn import_of_incomplete_log_leaves_the_original() {
    let log = b"*3\r\n$3\r\nSET\r\n$1\r\na\r\n$1\r\n1\r\n*3\r\n$3\r\nSET\r\n$1\r\nb";
    let directory = SimDirectory::new(seeded(2));
    aof::Directory::create(&directory, "appendonly.aof").expect("a file");
    directory.write("appendonly.aof", log);
    for _ in 0..2 {
        assert_eq!(value_of_a(&directory).expect("only the end is incomplete"), "$1\r\n1\r\n");
        assert_eq!(directory.read("appendonly.aof"), log);
    }
}

/// A killed process leaves the end of its log in the page cache. The next one appends a new log
/// after it.
#[test]
fn power_loss_after_a_kill_leaves_no_hole() {
    for seed in testkit::seeds(0..20) {
        let (directory, mut rng) = (SimDirectory::new(seeded(seed)), seeded(seed));
        let mut writer =
            aof::Recovery::begin(Arc::new(directory.clone())).and_then(|it| it.finish(1));
        let set = b"*3\r\n$3\r\nset\r\n$4\r\nkey0\r\n$1\r\n1\r\n";
        writer.as_mut().expect("an empty disk").append(set.to_vec(), None).expect("room");
        let mut machine = Machine::start(&directory, Now::START, rng.fork()).expect("a whole log");
        directory.restart();
        machine.restart().expect("no damage");
    }
}
