//! Power failures and disk errors at every write to the files of the cache.
//!
//! Invariant: a restart restores all keys as they were at one single moment, no earlier than the last successful sync.
#![allow(missing_docs)]

#[path = "../../../../cache/keyspace/tests/common/mod.rs"]
mod common;
mod directory;

use aof::{BaseWriter, DUMP, Error, LogWriter, Recovery};
use base::{Duration, Now, Rng};
use directory::{Fault, SimDirectory};
use keyspace::Keyspace;
use rdb::Dialect;
use std::{collections::VecDeque, sync::Arc};

const KEYS: usize = 12;
const LOG: &str = "appendonlydir/appendonly.aof.1.incr.aof";

fn rng(seed: u64) -> Rng {
    let mut bytes = [7; 32];
    bytes[..8].copy_from_slice(&seed.to_le_bytes());
    Rng::from_seed(bytes)
}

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

/// A store with its files. One step runs one turn of the store's event loop, or a part of the work of the disk threads.
struct Machine {
    directory: SimDirectory,
    rng: Rng,
    now: Now,
    keyspace: Keyspace,
    writer: Option<LogWriter>,
    base: Option<BaseWriter>,
    /// State of the keys after each turn of the event loop, oldest first. The first entry is the newest state that is
    /// certain to be durable.
    contents: VecDeque<Content>,
    appended: usize,
}

impl Machine {
    fn new(seed: u64) -> Self {
        let (directory, now) = (SimDirectory::new(seed), Now::START.after(Duration::from_secs(9)));
        let mut keyspace = Keyspace::new(now, rng(seed));
        let contents = VecDeque::from([content(&mut keyspace)]);
        let mut machine = Self {
            directory,
            rng: rng(seed),
            now,
            keyspace,
            writer: None,
            base: None,
            contents,
            appended: 0,
        };
        machine.start().expect("an empty disk");
        machine
    }

    /// Restores the keys from the files, and checks that they match a state since the last successful sync.
    fn start(&mut self) -> Result<(), Error> {
        let mut keyspace = Keyspace::new(self.now, self.rng.fork());
        keyspace.is_loading = true;
        let mut recovery = Recovery::begin(Arc::new(self.directory.clone()))?;
        while recovery.step(&mut keyspace)? {}
        let writer = recovery.finish(self.rng.next_u64() as u32)?;
        keyspace.is_loading = false;
        keyspace.record_log(true);
        let found = content(&mut keyspace);
        assert!(
            self.contents.iter().any(|content| alive(content, self.now) == found),
            "the keys are those of no moment since the last sync: {found:?}, but {:?}",
            self.contents
        );
        self.contents = VecDeque::from([found]);
        (self.keyspace, self.writer, self.base, self.appended) = (keyspace, Some(writer), None, 0);
        Ok(())
    }

    fn step(&mut self) -> Result<(), Error> {
        match self.rng.below(10) {
            0 => return self.sync(),
            1..4 => return self.write_base(),
            _ => {}
        }
        self.now = self.now.after(Duration::from_millis(self.rng.below(50)));
        self.keyspace.begin_turn(self.now);
        for _ in 0..self.rng.below(4) {
            let (key, value) = (self.rng.below(KEYS as u64), self.rng.below(1000));
            let commands = [
                "set K V",
                "incr K",
                "rpush K V V",
                "lpop K",
                "del K",
                "zadd K V V",
                "set K V px V",
                "pexpire K V",
                "flushall",
            ];
            let command = commands[self.rng.below(commands.len() as u64) as usize];
            let line = command.replace('K', &format!("key{key}")).replace('V', &value.to_string());
            run(&mut self.keyspace, &line);
            if self.rng.below(3) > 0 {
                // Ends the transaction. Without this call, the next command is part of the same transaction.
                self.keyspace.serve_waiting();
            }
        }
        self.keyspace.serve_waiting();
        let (mut log, content) = (Vec::new(), content(&mut self.keyspace));
        self.keyspace.serve_waiting();
        self.keyspace.take_log(&mut log);
        self.contents.push_back(content);
        if let Some(writer) = self.writer.as_mut().filter(|_| !log.is_empty()) {
            writer.append(&log)?;
        }
        self.appended = self.contents.len() - 1;
        Ok(())
    }

    fn sync(&mut self) -> Result<(), Error> {
        let Some(writer) = &mut self.writer else { return Ok(()) };
        writer.sync()?;
        if writer.is_listed() {
            self.contents.drain(..self.appended);
            self.appended = 0;
        }
        Ok(())
    }

    /// Runs one step of an AOF rewrite: begins, continues or finishes the new base file.
    fn write_base(&mut self) -> Result<(), Error> {
        let Some(writer) = &mut self.writer else { return Ok(()) };
        let Some(base) = &mut self.base else {
            let snapshot = self.keyspace.snapshot(Dialect::Redis, &[]);
            self.base = Some(writer.begin_base(snapshot, self.rng.next_u64() as u32)?);
            return Ok(());
        };
        let result = base.write_part();
        if matches!(result, Ok(true)) {
            return Ok(());
        }
        let base = self.base.take().expect("it was just used");
        match result {
            Ok(_) => writer.finish_base(base),
            // The old files are still complete, so the log can continue.
            Err(_) if writer.is_listed() => aof::remove_incomplete_base(&self.directory),
            Err(error) => Err(error),
        }
    }

    /// Continues with a new log after an error of the disk.
    fn replace_writer(&mut self) -> Result<(), Error> {
        (self.writer, self.base) = (None, None);
        aof::remove_incomplete_base(&self.directory)?;
        let snapshot = self.keyspace.snapshot(Dialect::Redis, &[]);
        let directory = Arc::new(self.directory.clone());
        let (writer, base) = LogWriter::replace(directory, snapshot, self.rng.next_u64() as u32)?;
        (self.writer, self.base) = (Some(writer), Some(base));
        Ok(())
    }
}

const STEPS: usize = 80;
/// Number of seeds. Seed 0 runs once for each of its about 130 writes, with a fault at that write. Every other seed
/// runs once, with one fault.
const RUNS: u64 = 100;

/// Runs `STEPS` steps with a fault at the disk operation `operation`, then restarts the machine twice. A power failure
/// ends the steps early. Returns the number of disk operations before the restarts.
fn run_with_fault(seed: u64, operation: u64, fault: Fault) -> u64 {
    let mut machine = Machine::new(seed);
    machine.directory.fail_at(operation, fault);
    for _ in 0..STEPS {
        let result =
            if machine.writer.is_some() { machine.step() } else { machine.replace_writer() };
        if machine.directory.has_crashed() {
            break;
        }
        if result.is_err() {
            machine.writer = None;
        }
    }
    let operations = machine.directory.operations();
    for _ in 0..2 {
        machine.directory.restart();
        machine.start().unwrap_or_else(|error| panic!("{error}"));
    }
    operations
}

/// For seed 0, tries the fault at every write in turn. For every other seed, tries it at one write.
fn sweep(fault: Fault) {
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
    sweep(Fault::Crash);
}

#[test]
fn disk_error_at_every_write_loses_nothing_synced() {
    sweep(Fault::Error);
}

fn machine_with_log() -> Machine {
    let mut machine = Machine::new(1);
    for number in 0..20 {
        run(&mut machine.keyspace, &format!("set key1 {number}"));
        machine.keyspace.serve_waiting();
        let mut log = Vec::new();
        machine.keyspace.take_log(&mut log);
        let writer = machine.writer.as_mut().expect("a writer");
        writer.append(&log).and_then(|()| writer.sync()).expect("a disk without faults");
    }
    machine.contents = VecDeque::from([content(&mut machine.keyspace)]);
    machine
}

/// After a clean stop, a changed bit must not be mistaken for the effect of a power failure.
#[test]
fn damage_is_refused_with_its_position() {
    let stopped = || {
        let mut machine = machine_with_log();
        machine.writer.take().expect("a writer").close().expect("a disk without faults");
        machine
    };
    let length = stopped().directory.read(LOG).len();
    // The last line of the log is not damaged here. A clean stop writes this line only to make earlier damage
    // detectable.
    for position in (0..length - 50).step_by(7) {
        let mut machine = stopped();
        machine.directory.damage(LOG, position);
        let before = machine.directory.read(LOG);
        let error = machine.start().expect_err("it is damaged").to_string();
        assert!(error.contains(LOG) && error.contains("at byte"), "{position}: {error}");
        assert_eq!(machine.directory.read(LOG), before, "it was changed");
    }
}

/// Redis removes an incomplete command at the end of a log, and appends its own commands. Recovery must keep the
/// commands that Redis appended.
#[test]
fn log_that_redis_has_continued_is_not_cut() {
    let machine = machine_with_log();
    let log = machine.directory.read(LOG);
    let set = b"*2\r\n$6\r\nSELECT\r\n$1\r\n0\r\n*3\r\n$3\r\nSET\r\n$1\r\na\r\n$1\r\n1\r\n";
    let recover = |log: &[u8]| {
        let mut machine = machine_with_log();
        machine.directory.write(LOG, log);
        machine.contents.clear();
        let mut keyspace = Keyspace::new(machine.now, rng(1));
        keyspace.is_loading = true;
        let mut recovery = Recovery::begin(Arc::new(machine.directory.clone()))?;
        while recovery.step(&mut keyspace)? {}
        Ok::<_, Error>(run(&mut keyspace, "get a"))
    };
    assert_eq!(recover(&[&log, &set[..]].concat()).expect("a log of both"), "$1\r\n1\r\n");
    let last_command = log.iter().rposition(|byte| *byte == b'*').expect("a command");
    let error = recover(&[&log[..last_command], &set[..]].concat()).expect_err("a gap");
    assert!(error.to_string().contains("is damaged at byte"), "{error}");
}

#[test]
fn files_without_manifest_are_refused() {
    let mut machine = machine_with_log();
    let manifest = "appendonlydir/appendonly.aof.manifest";
    aof::Directory::remove(&machine.directory, manifest).expect("it exists");
    let error = machine.start().expect_err("the manifest is missing").to_string();
    assert!(error.contains(LOG) && error.contains("manifest"), "{error}");
    let one_key = b"*2\r\n$6\r\nSELECT\r\n$1\r\n0\r\n*2\r\n$4\r\nINCR\r\n$1\r\na\r\n";
    machine.directory.write(LOG, one_key);
    machine.start().expect_err("the log has a key");
}

/// An RDB dump from another server becomes the base of the log. The dump file itself is kept.
#[test]
fn dump_without_log_is_loaded() {
    let mut machine = machine_with_log();
    let snapshot = machine.keyspace.snapshot(Dialect::Redis, &[]);
    let other = SimDirectory::new(2);
    let dump = BaseWriter::dump(&other, snapshot).expect("a file");
    dump.finish_dump(&other).expect("a disk without faults");
    machine.directory = other;
    for _ in 0..2 {
        machine.start().expect("a dump");
        machine.directory.restart();
        assert!(!machine.directory.read(DUMP).is_empty());
    }
}

/// The log of a Redis server before version 7 may end within a command. That server may still need the file.
#[test]
fn import_of_incomplete_log_leaves_the_original() {
    let log = b"*3\r\n$3\r\nSET\r\n$1\r\na\r\n$1\r\n1\r\n*3\r\n$3\r\nSET\r\n$1\r\nb";
    let directory = SimDirectory::new(2);
    aof::Directory::create(&directory, "appendonly.aof").expect("a file");
    directory.write("appendonly.aof", log);
    for _ in 0..2 {
        let mut keyspace = Keyspace::new(machine_with_log().now, rng(1));
        keyspace.is_loading = true;
        let mut recovery = Recovery::begin(Arc::new(directory.clone())).expect("a log");
        while recovery.step(&mut keyspace).expect("only the end is incomplete") {}
        recovery.finish(1).expect("a disk without faults");
        assert_eq!(run(&mut keyspace, "get a"), "$1\r\n1\r\n");
        assert_eq!(directory.read("appendonly.aof"), log);
    }
}
