//! The source is a script of replication bytes, and the target a keyspace.

use super::*;
use base::{Duration, Now, Rng};
use keyspace::{Database, Dialect, Keyspace, LogReader, write_command};
use slots::{SLOTS, SlotSet};

/// Time that each job takes.
const JOB_TIME: Duration = Duration::from_millis(20);
const JOBS_MAX: usize = 2000;
const STREAM: &str =
    "XADD s 1-0 f v; XADD s 2-0 f v; XGROUP CREATE s g 0; XREADGROUP GROUP g c STREAMS s >";

fn rng(seed: u8) -> Rng {
    Rng::from_seed([seed; 32])
}

/// Encodes commands that are separated by semicolons.
fn encode(lines: &str) -> Vec<u8> {
    let mut commands = Vec::new();
    for line in lines.split("; ").filter(|line| !line.is_empty()) {
        write_command(&mut commands, line.split(' ').map(str::as_bytes));
    }
    commands
}

fn apply(keyspace: &mut Keyspace, commands: &[u8]) {
    assert_eq!(LogReader::default().apply(keyspace, commands), Ok(commands.len()));
}

fn keyspace(seed: u8, lines: &str) -> Keyspace {
    let mut keyspace = Keyspace::new(Now::START, rng(seed));
    apply(&mut keyspace, &encode(lines));
    keyspace
}

/// All keys with their digests.
fn content(keyspace: &Keyspace) -> Vec<(Key, Option<u128>)> {
    let keys = (0..SLOTS as u16).flat_map(|slot| keyspace.keys_at(slot, 0));
    let mut all: Vec<_> =
        keys.map(|(at, name)| (Key::new(at, name), keyspace.digest(at, name, 0))).collect();
    all.sort();
    all
}

struct Rig {
    mirror: Mirror,
    now: Now,
    /// The keys of a running source, and its position.
    source: Keyspace,
    status: Result<SourceStatus, String>,
    target: Keyspace,
    store: TargetStore,
    /// Commands that the target runs after each write.
    sabotage: &'static str,
    sent_keys: usize,
    scans: usize,
    notes: Vec<Note>,
}

impl Rig {
    fn new(mirror: Mirror) -> Self {
        Self {
            mirror,
            now: Now::START,
            source: keyspace(1, ""),
            status: Ok(SourceStatus::default()),
            target: keyspace(2, ""),
            store: TargetStore { slots: SlotSet::all(), ..TargetStore::default() },
            sabotage: "",
            sent_keys: 0,
            scans: 0,
            notes: Vec::new(),
        }
    }

    fn of_files(lines: &str) -> Self {
        Self::new(Mirror::of_files(keyspace(3, lines)))
    }

    fn disconnected() -> Self {
        Self::new(Mirror::of_server(Follower::new(Now::START, rng(3), ("old".into(), 1), None)))
    }

    /// Follows a source with these keys, until the target is in sync.
    fn following(lines: &str) -> Self {
        let mut rig = Self::disconnected();
        rig.full_sync('a', lines).unwrap();
        rig.settle();
        assert_eq!(rig.notes.last(), Some(&Note::InSync));
        rig
    }

    fn link(&mut self, input: &FollowerInput<'_>) -> Result<(), Error> {
        let result = self.mirror.step_link(self.now, input);
        while self.mirror.poll_link().is_some() {}
        result
    }

    /// Lets the replica connect, and answers its `PSYNC`.
    fn connect(&mut self, reply: &[u8]) -> Result<(), Error> {
        while self.mirror.poll_link().is_some() {}
        self.now = self.now.after(Duration::from_secs(2));
        self.link(&FollowerInput::Wake)?;
        self.link(&FollowerInput::Opened)?;
        self.link(&FollowerInput::Received(&[b"+PONG\r\n+OK\r\n+OK\r\n+OK\r\n", reply].concat()))
    }

    fn full_sync(&mut self, id: char, lines: &str) -> Result<(), Error> {
        self.source = keyspace(1, lines);
        let stream = id.to_string().repeat(40);
        let mut reply = format!("+FULLRESYNC {stream} 0\r\n").into_bytes();
        let mut file = self.source.snapshot(Dialect::default(), &[]);
        file.announce_length();
        reply.extend(std::iter::from_fn(|| file.next_part()).flatten());
        self.status = Ok(SourceStatus { stream, ..SourceStatus::default() });
        self.connect(&reply)
    }

    /// Runs commands on the source, and returns them without replicating them.
    fn write_only(&mut self, lines: &str) -> Vec<u8> {
        let commands = encode(&format!("SELECT 0; {lines}"));
        apply(&mut self.source, &commands);
        self.status.as_mut().unwrap().offset += commands.len() as u64;
        commands
    }

    fn write(&mut self, lines: &str) {
        let commands = self.write_only(lines);
        self.link(&FollowerInput::Received(&commands)).unwrap();
    }

    fn read(&mut self, scope: &Scope) -> Outcome {
        let (slots, copy) = match scope {
            Scope::Slots(first, last) => {
                self.scans += 1;
                let slots = (*first..=*last).collect();
                let copy = self.target.copy_slots(&slots);
                (slots, copy)
            }
            Scope::Keys(keys) => {
                let keys = keys.iter().map(|key| (key.database, &*key.name));
                (SlotSet::default(), self.target.copy_keys(keys))
            }
        };
        let mut snapshot = Snapshot::new(slots, self.now.unix_ms, rng(4));
        for part in copy {
            snapshot.push(&part).unwrap();
        }
        Outcome::Snapshot(Box::new(snapshot))
    }

    /// Replaces keys, as the caller's batches do.
    fn send(&mut self, changes: Changes) {
        let values: Vec<u8> = changes.values.flatten().collect();
        let mut copy = keyspace(5, "");
        apply(&mut copy, &values);
        for (Key { database, name, .. }, _) in content(&copy) {
            let name = String::from_utf8_lossy(&name);
            apply(&mut self.target, &encode(&format!("SELECT {database}; DEL {name}")));
            self.sent_keys += 1;
        }
        apply(&mut self.target, &changes.deletions);
        apply(&mut self.target, &values);
        apply(&mut self.target, &encode(self.sabotage));
    }

    fn perform(&mut self, job: Job) -> Result<Option<Summary>, Error> {
        self.now = self.now.after(JOB_TIME);
        let outcome = match job {
            Job::Done(summary) => return Ok(Some(summary)),
            Job::Wait => return Ok(None),
            Job::Probe => Outcome::Stores(vec![self.store.clone()]),
            Job::AskSource => Outcome::Source(self.status.clone().map(|status| {
                let keys = self.source.database_sizes().map(|(at, keys, _)| (at.index(), keys));
                SourceStatus { keys: keys.collect(), ..status }
            })),
            Job::Read(_, scope) => self.read(&scope),
            Job::ReplaceLibraries(names, libraries) => {
                self.target.remove_libraries(|library| names.contains(library.name()));
                for library in libraries {
                    self.target.put_library(library);
                }
                Outcome::Written
            }
            Job::Send(changes) => {
                self.send(*changes);
                Outcome::Written
            }
        };
        self.mirror.end_job(self.now, outcome).map(|()| None)
    }

    /// Runs jobs until the import ends, or a job matches. That one is returned, and not performed.
    fn run_until(&mut self, matches: impl Fn(&Job) -> bool) -> Result<Job, Error> {
        for _ in 0..JOBS_MAX {
            let job = self.mirror.next_job(self.now)?;
            self.notes.extend(std::iter::from_fn(|| self.mirror.take_note()));
            if matches(&job) || matches!(job, Job::Done(_)) {
                return Ok(job);
            }
            self.perform(job)?;
        }
        Ok(Job::Wait)
    }

    /// Runs at least one whole round, and then until there is nothing to do.
    fn settle(&mut self) {
        let probe = self.run_until(|job| matches!(job, Job::Probe)).unwrap();
        self.perform(probe).unwrap();
        assert!(matches!(self.run_until(|job| matches!(job, Job::Wait)), Ok(Job::Wait)));
    }

    fn finish(&mut self) -> Result<Summary, Error> {
        self.mirror.request_end();
        match self.run_until(|_| false)? {
            Job::Done(summary) => Ok(summary),
            _ => panic!("it does not end: {:?}", self.notes),
        }
    }

    #[track_caller]
    fn assert_equal(&self) {
        assert_eq!(content(&self.target), content(&self.source));
    }
}

#[test]
fn digest_ignores_only_encoding_and_order() {
    let digest = |seed, lines: &str| keyspace(seed, lines).digest(Database::FIRST, b"s", 100);
    let long = "x".repeat(1000);
    let same = [
        ("SADD s 1 2", &*format!("SADD s {long} 2 1; SREM s {long}")),
        ("HSET s a 1 b 2", &format!("HSET s b 2 c {long} a 1; HDEL s c")),
        ("ZADD s 0 a 1 b", &format!("ZADD s 1 b 2 {long} -0 a; ZREM s {long}")),
        ("SET s 12", "SET s 1; APPEND s 2"),
        ("HSET s a 1", "HSET s a 1 b 2; HPEXPIREAT s 100 FIELDS 1 b"),
        ("", "HSET s b 2; HPEXPIREAT s 100 FIELDS 1 b"),
        ("", "SET s 1 PXAT 100"),
    ];
    for (one, other) in same {
        assert_eq!(digest(1, one), digest(2, other), "{other}");
    }
    let plain = "; SET s a; SET s a PXAT 101; SET s a PXAT 102; SADD s a; RPUSH s a; RPUSH s a b; RPUSH s b a";
    let pairs = "ZADD s 1 a; ZADD s 2 a; HSET s a bc; HSET s ab c; HSETEX s PXAT 101 FIELDS 1 ab c";
    let changes = "PERSIST s; XACK s g 1-0; XDEL s 1-0; XADD s 3-0 f v; XSETID s 9-0; XGROUP SETID s g 0; \
                   XGROUP CREATE s h 0; XGROUP CREATECONSUMER s g d; XCLAIM s g c 0 1-0 RETRYCOUNT 7; \
                   XCLAIM s g c 0 1-0 TIME 5 JUSTID; XCLAIM s g d 0 1-0 JUSTID";
    let streams = changes.split("; ").map(|change| format!("{STREAM}; {change}"));
    let mut seen = std::collections::BTreeSet::new();
    for lines in plain.split("; ").chain(pairs.split("; ")).map(str::to_owned).chain(streams) {
        assert!(seen.insert(digest(1, &lines)), "{lines}");
    }
}

#[test]
fn files_replace_all_that_differs_and_nothing_else() {
    let library = |name| format!("FUNCTION LOAD #!lua\tname={name}\nreturn");
    let lines = format!("SET same 1; SET a 1; {STREAM}; {}; SELECT 5; SADD a 1", library("new"));
    let mut rig = Rig::of_files(&format!("{lines}; SET expired 1 PXAT 1"));
    rig.source = keyspace(1, &lines);
    rig.target =
        keyspace(2, &format!("MSET same 1 a 2 extra 1; {}; SELECT 7; SET a 1", library("old")));
    let summary =
        Summary { keys: 4, expired: 1, libraries: 1, deleted: 2, replaced: 1, offset: None };
    assert_eq!(rig.finish(), Ok(summary));
    rig.assert_equal();
    assert_eq!(rig.sent_keys, 3);
    assert!(rig.target.libraries().iter().eq(rig.source.libraries().iter()));
}

#[test]
fn key_that_the_target_does_not_keep_is_named() {
    for sabotage in ["DEL a", "PEXPIREAT a 99999999"] {
        let mut rig = Rig::of_files("SET a 1");
        rig.sabotage = sabotage;
        assert_eq!(rig.finish(), Err(Error::Differs("the key 'a' in database 0".into())));
    }
}

#[test]
fn key_with_a_huge_name_is_confirmed_with_its_slot() {
    let mut rig = Rig::of_files(&format!("SET {} 1", "k".repeat(400_000)));
    assert_eq!(rig.finish().map(|summary| summary.keys), Ok(1));
    assert_eq!(rig.scans, 17);
}

#[test]
fn writes_reach_the_target_without_a_scan() {
    let mut rig = Rig::following(&format!("MSET a 1 b 2 c 3 d 4; RPUSH l 2 1; {STREAM}"));
    let scans = rig.scans;
    let writes = "INCR a; RENAME b e; DEL c; MOVE d 3; COPY a f DB 4; SORT l STORE sorted; \
                  LMOVE l m LEFT LEFT; PEXPIREAT a 99999999; XACK s g 1-0; XGROUP CREATE s h 0; \
                  XCLAIM s g d 0 2-0 TIME 1; XSETID s 9-0";
    for write in writes.split("; ").chain(["MULTI; SET t 1; SELECT 2; SET t 2; EXEC"]) {
        rig.write(write);
        rig.settle();
        assert_eq!(content(&rig.target), content(&rig.source), "{write}");
    }
    let offset = rig.status.clone().unwrap().offset;
    assert_eq!(rig.finish().unwrap().offset, Some(offset));
    assert_eq!(rig.scans, scans);
}

#[test]
fn flush_swap_and_new_full_sync_are_repaired() {
    let mut rig = Rig::following("MSET a 1 b 2");
    for write in ["SWAPDB 0 1", "FLUSHALL; MSET c 3 d 4"] {
        rig.write(write);
        rig.settle();
        rig.assert_equal();
    }
    rig.link(&FollowerInput::Closed("reset")).unwrap();
    rig.full_sync('b', "MSET c 4 e 5").unwrap();
    let summary = rig.finish().unwrap();
    assert_eq!((summary.deleted, summary.replaced), (0, 0), "the import's own keys");
    rig.assert_equal();
}

#[test]
fn incomplete_full_sync_deletes_nothing() {
    let mut rig = Rig::following("MSET a 1 b 2");
    rig.store.history = "new".into();
    let scan = rig.run_until(|job| matches!(job, Job::Read(..))).unwrap();
    rig.link(&FollowerInput::Closed("reset")).unwrap();
    rig.connect(format!("+FULLRESYNC {} 0\r\n$99\r\nREDIS", "a".repeat(40)).as_bytes()).unwrap();
    rig.perform(scan).unwrap();
    assert!(matches!(rig.run_until(|job| !matches!(job, Job::Wait)), Ok(Job::Wait)));
    assert!(matches!(rig.finish(), Err(Error::SourceLost(_))));
    rig.assert_equal();
}

#[test]
fn source_that_returns_empty_leaves_the_target_alone() {
    let mut rig = Rig::following("MSET a 1 b 2 c 3");
    rig.link(&FollowerInput::Closed("reset")).unwrap();
    assert_eq!(rig.full_sync('b', "SET a 1"), Err(Error::Shrunk { before: 3, after: 1 }));
}

#[test]
fn lost_source_is_no_success_but_its_last_keys_arrive() {
    let mut rig = Rig::following("SET a 1");
    rig.write("SET a 2");
    rig.link(&FollowerInput::Closed("reset")).unwrap();
    rig.status = Err("refused".into());
    assert_eq!(rig.finish(), Err(Error::SourceLost("refused".into())));
    rig.assert_equal();
}

#[test]
fn failover_or_flush_after_the_last_write_is_repaired() {
    let accidents: [fn(&mut TargetStore); 2] =
        [|it| it.history = "new".into(), |it| it.flushes = 1];
    for accident in accidents {
        let mut rig = Rig::following("SET a 1");
        hold(&mut rig);
        rig.target = keyspace(2, "SET stale 1");
        accident(&mut rig.store);
        rig.notes.clear();
        rig.finish().unwrap();
        assert!(!rig.notes.contains(&Note::InSync), "a further request would abort");
        rig.assert_equal();
    }
}

#[test]
fn failed_write_leaves_no_temporary_key() {
    let mut rig = Rig::following("");
    rig.write("SET a 1");
    rig.run_until(|job| matches!(job, Job::Send(_))).unwrap();
    rig.target = keyspace(2, "SET {a}temporary 1");
    rig.mirror.end_job(rig.now, Outcome::Failed).unwrap();
    rig.finish().unwrap();
    rig.assert_equal();
}

#[test]
fn eviction_and_client_writes_in_the_target_are_errors() {
    let mut rig = Rig::following("SET a 1");
    rig.store.evicted = 1;
    assert_eq!(rig.finish(), Err(Error::Evicted(String::new())));
    let mut rig = Rig::following("SET a 1");
    rig.store.client_writes = 1;
    assert_eq!(rig.finish(), Err(Error::ClientWrote(String::new())));
}

#[test]
fn sharded_target_refuses_other_databases() {
    let other = Err(Error::OtherDatabase(2));
    let mut rig = Rig::of_files("SET a 1; SELECT 2; SET b 1");
    rig.store.is_sharded = true;
    assert_eq!((rig.finish(), rig.sent_keys), (other.clone(), 0));
    let mut rig = Rig::following("SET a 1");
    rig.store.is_sharded = true;
    rig.write("MOVE a 2");
    assert_eq!(rig.finish(), other);
}

/// Asks to finish, and runs until the replica is held.
fn hold(rig: &mut Rig) {
    assert!(rig.mirror.request_end());
    for pause in [Duration::ZERO, Duration::from_secs(1)] {
        rig.now = rig.now.after(pause);
        let ask = rig.run_until(|job| matches!(job, Job::AskSource)).unwrap();
        rig.perform(ask).unwrap();
    }
}

#[test]
fn write_after_the_request_makes_it_lapse() {
    let mut rig = Rig::following("SET a 1");
    hold(&mut rig);
    rig.write("INCR a");
    rig.settle();
    assert_eq!(rig.notes.last(), Some(&Note::StillWritten("the key 'a' in database 0".into())));
    rig.finish().unwrap();
    rig.assert_equal();
}

#[test]
fn steady_expiry_does_not_prevent_the_end() {
    let keys: Vec<_> = (0..300).map(|number| format!("SET {number} 1 PXAT 1")).collect();
    let mut rig = Rig::following(&keys.join("; "));
    rig.mirror.request_end();
    let ends = (0..300).any(|number| {
        rig.write(&format!("DEL {number}"));
        let job = rig.mirror.next_job(rig.now).unwrap();
        rig.perform(job).unwrap().is_some()
    });
    assert!(ends);
}

#[test]
fn deletion_before_the_deadline_is_a_write() {
    let keys =
        "SET lasting 1; SET later 1 PXAT 99999999; HSET h a 1 b 2; HPEXPIREAT h 1 FIELDS 1 b";
    let cases =
        [("DEL lasting", true), ("UNLINK later", true), ("HDEL h a", true), ("HDEL h b", false)];
    for (removal, is_write) in cases {
        let mut rig = Rig::following(keys);
        hold(&mut rig);
        rig.write(removal);
        let is_done = matches!(rig.run_until(|_| false), Ok(Job::Done(_)));
        assert_eq!(is_done, !is_write, "{removal}");
    }
}

#[test]
fn client_write_after_a_failover_is_an_error() {
    let mut rig = Rig::following("SET a 1");
    rig.store.history = "new".into();
    rig.store.client_writes = 1;
    assert_eq!(rig.finish(), Err(Error::ClientWrote(String::new())));
}

#[test]
fn end_waits_for_the_offset_of_the_source() {
    let mut rig = Rig::following("SET a 1");
    let late = rig.write_only("INCR a");
    rig.mirror.request_end();
    assert!(matches!(rig.run_until(|_| false), Ok(Job::Wait)));
    rig.link(&FollowerInput::Received(&late)).unwrap();
    rig.finish().unwrap();
    rig.assert_equal();
}

#[test]
fn other_number_of_keys_at_the_same_offset_is_an_error() {
    let mut rig = Rig::following("SET a 1");
    apply(&mut rig.source, &encode("SET unreplicated 1"));
    assert_eq!(rig.finish(), Err(Error::Diverged));
}

#[test]
fn busy_source_does_not_starve_the_scans() {
    let writes: Vec<_> = (0..200).map(|number| format!("INCR {number}")).collect();
    let mut rig = Rig::following(&writes.join("; "));
    rig.store.history = "new".into();
    let probe = rig.run_until(|job| matches!(job, Job::Probe)).unwrap();
    rig.perform(probe).unwrap();
    let mut rounds = 0;
    while rig.mirror.unverified_keys().is_some() {
        rig.write(&writes.join("; "));
        let send = rig.run_until(|job| matches!(job, Job::Send(_))).unwrap();
        rig.perform(send).unwrap();
        rounds += 1;
    }
    // Each round doubles the verified slots. With one scan a round, they would take 16.
    assert!(rounds <= 6, "{rounds}");
}

#[test]
fn large_busy_key_rests_until_the_end() {
    let mut rig = Rig::following("");
    rig.write("SETRANGE large 5000000 x");
    for _ in 0..3 {
        rig.write("SETBIT large 7 1; SETBIT large 7 0; INCR small");
        rig.settle();
    }
    assert_eq!(rig.sent_keys, 1 + 3);
    rig.write("SETBIT large 7 1");
    rig.finish().unwrap();
    rig.assert_equal();
}

#[test]
fn refusals_of_the_source_are_told_apart() {
    let denied = Rig::disconnected().connect(b"-ERR unknown command 'PSYNC'\r\n");
    assert!(matches!(denied, Err(Error::SyncDenied(_))));
    let command = encode("JSON.SET doc $ 1");
    let refused = Rig::following("").link(&FollowerInput::Received(&command));
    assert!(matches!(refused, Err(Error::Unsupported(why)) if why.contains("JSON.SET doc")));
}

#[test]
fn rejected_login_does_not_quote_the_password() {
    let login = Some(("default".into(), "secret".into()));
    let mut rig =
        Rig::new(Mirror::of_server(Follower::new(Now::START, rng(3), ("old".into(), 1), login)));
    while rig.mirror.poll_link().is_some() {}
    rig.link(&FollowerInput::Wake).unwrap();
    rig.link(&FollowerInput::Opened).unwrap();
    let reply = b"-ERR unknown command 'AUTH', with args beginning with: 'secret'\r\n";
    let why = "it refuses the login: -ERR unknown command 'AUTH'";
    assert_eq!(rig.link(&FollowerInput::Received(reply)), Err(Error::Unreachable(why.into())));
}
