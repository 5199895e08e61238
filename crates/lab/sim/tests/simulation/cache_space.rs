//! One store on a small disk.

use base::{Duration, Now};
use keyspace::ClientId;
use sim::{SimDirectory, seeded};
use std::{mem, sync::Arc};
use store::{DiskJob, DiskOutput, DiskSpace, DiskWorker, Input, Output, Persist, Setup, StoreHost};

const MIB: usize = 1 << 20;
const QUOTA: usize = 10 * MIB;
const CAPACITY: usize = 11 * MIB;
const VALUE_BYTES: usize = 32 << 10;

struct Machine {
    host: StoreHost,
    directory: SimDirectory,
    now: Now,
    client: ClientId,
    worker: Option<Box<DiskWorker>>,
    jobs: Vec<DiskJob>,
    received: String,
}

impl Machine {
    fn on(directory: SimDirectory) -> Self {
        let files = Some((Arc::new(directory.clone()) as _, Persist::Always));
        let now = Now::START;
        let mut host = StoreHost::new(now, seeded(1), Setup { files, ..Setup::default() });
        let client = host.connect(now, "10.0.0.9:1", "10.0.0.1:6379");
        let mut machine = Self {
            host,
            directory,
            now,
            client,
            worker: None,
            jobs: Vec::new(),
            received: String::new(),
        };
        machine.step(Input::DiskSpace(DiskSpace {
            quota_bytes: QUOTA as u64,
            limit_bytes: CAPACITY as u64,
        }));
        while machine.worker.is_none() {
            machine.step(Input::Wake);
        }
        machine
    }

    fn new() -> Self {
        let directory = SimDirectory::new(seeded(1));
        directory.set_capacity(CAPACITY);
        Self::on(directory)
    }

    fn restart(self) -> Self {
        self.directory.restart();
        Self::on(self.directory)
    }

    fn step(&mut self, input: Input<'_>) {
        self.host.step(self.now, input);
        while let Some(output) = self.host.poll(self.now.instant) {
            match output {
                Output::Send(_, reply) => self.received += &String::from_utf8_lossy(reply.bytes()),
                Output::Close(_) | Output::Abort(_) => self.received += "closed",
                Output::StartDisk(worker) => self.worker = Some(worker),
                Output::Disk(job) => self.jobs.push(job),
                Output::Failed(error) => panic!("{error}"),
                _ => {}
            }
        }
        self.host.check_invariants();
    }

    /// Returns the replies once the disk is idle.
    fn ask(&mut self, commands: &str) -> String {
        self.now = self.now.after(Duration::from_millis(1));
        self.step(Input::Received(self.client, format!("{commands}\r\n").as_bytes()));
        let mut worker = self.worker.take().expect("the keys are loaded");
        while !self.jobs.is_empty() {
            worker.step(self.now, mem::take(&mut self.jobs));
            while let Some(output) = worker.poll() {
                match output {
                    DiskOutput::Report(report) => self.step(Input::Disk(report)),
                    DiskOutput::Save(mut save) => {
                        while save.write_part() {}
                        self.jobs.push(save.finish());
                    }
                    DiskOutput::Notice(_) => {}
                }
            }
        }
        self.worker = Some(worker);
        if self.received.ends_with("closed") {
            self.client = self.host.connect(self.now, "10.0.0.9:1", "10.0.0.1:6379");
        }
        mem::take(&mut self.received).trim_end().to_owned()
    }

    /// Writes keys with this many bytes in total. Returns the first reply that is no success.
    fn write(&mut self, bytes: usize) -> Option<String> {
        let mut rng = seeded(2);
        let value: String =
            (0..VALUE_BYTES).map(|_| char::from(b'a' + rng.below(26) as u8)).collect();
        (0..bytes / VALUE_BYTES)
            .map(|key| self.ask(&format!("set {key} {value}")))
            .find(|reply| reply != "+OK")
    }
}

#[test]
fn keys_that_fit_can_be_overwritten_forever() {
    let mut machine = Machine::new();
    for _ in 0..8 {
        assert_eq!(machine.write(3 * MIB), None);
    }
}

#[test]
fn full_store_rejects_only_growth_and_can_shrink() {
    let mut machine = Machine::new();
    assert!(machine.write(CAPACITY).is_some_and(|reply| reply.starts_with("-OOM")));
    let mut machine = machine.restart();
    // Loaded values can take less memory.
    machine.ask(&format!("setrange padding {MIB} x"));
    let script = "eval \"return redis.call('set','a',1)\" 0";
    for command in [
        "set a 1",
        "bgsave",
        script,
        "multi\r\ndel 0\r\nset a 1\r\nexec",
        &format!("multi\r\ndel 0\r\n{script}\r\nexec"),
    ] {
        assert!(machine.ask(command).contains("no room to rewrite"), "{command}");
    }
    assert_eq!(machine.ask("ping\r\nexists a 0"), "+PONG\r\n:1");
    for key in 0..100 {
        assert_eq!(machine.ask(&format!("del {key}")), ":1");
    }
    assert_eq!(machine.ask("set a 1\r\nflushall"), "+OK\r\n+OK");
    assert_eq!(machine.write(3 * MIB), None);
}

/// Other files have taken the room for a rewrite.
#[test]
fn flushall_ends_a_disk_failure_once_it_is_durable() {
    let mut machine = Machine::new();
    assert_eq!(machine.write(2 * MIB), None);
    machine.directory.set_capacity(0);
    assert_eq!(machine.ask("set a 1"), "closed");
    assert!(machine.ask("del 0").starts_with("-MISCONF"));
    for _ in 0..2 {
        assert_eq!(machine.ask("flushall"), "closed");
    }
    machine.directory.set_capacity(machine.directory.size() + 4096);
    assert_eq!(machine.ask("flushall"), "+OK");
    assert_eq!(machine.ask("set b 1"), "+OK");
    assert_eq!(machine.restart().ask("dbsize"), ":1");
}

#[test]
fn scripts_that_delete_first_cannot_fill_the_disk() {
    let mut machine = Machine::new();
    let script = "redis.call('del',KEYS[1]) return redis.call('set',KEYS[1],ARGV[1])";
    let value = "x".repeat(VALUE_BYTES);
    let mut replies = (0..CAPACITY / VALUE_BYTES)
        .map(|key| machine.ask(&format!("eval \"{script}\" 1 {key} {value}")));
    assert!(
        replies
            .find(|reply| reply != "+OK")
            .is_some_and(|reply| reply.contains("no room to rewrite"))
    );
    assert_eq!(machine.ask("del 0"), ":1");
}

#[test]
fn flushall_frees_a_disk_that_was_measured_as_full() {
    let mut machine = Machine::new();
    assert_eq!(machine.write(3 * MIB), None);
    machine.step(Input::DiskSpace(DiskSpace { quota_bytes: 0, limit_bytes: 2 * MIB as u64 }));
    assert_eq!(machine.ask("flushall"), "+OK");
    assert!(machine.directory.size() < MIB);
}
