//! Amplification at sizes that `scaling` does not reach, and commands that could make the log
//! differ from the memory.

use super::scaling::encode;
use crate::{Facts, Store, output::Outgoing};
use base::{Now, Rng};
use keyspace::{ClientId, EvictionPolicy, KEY_BYTES_DEFAULT, LogReader};
use slots::SlotSet;

const MIB: usize = 1 << 20;

struct Fixture {
    store: Store,
    client: ClientId,
}

impl Fixture {
    fn new() -> Self {
        let mut store = Store::new(Now::START, Rng::from_seed([1; 32]), Facts::default());
        store.state.keyspace.record_log(true);
        let client = store.connect("10.0.0.9:1", "10.0.0.1:6379");
        Self { store, client }
    }

    fn replaying(log: &[u8]) -> Self {
        let mut copy = Self::new();
        assert_eq!(LogReader::default().apply(&mut copy.store.state.keyspace, log), Ok(log.len()));
        copy
    }

    /// Runs a command whose words are separated by spaces.
    fn ask(&mut self, command: &str) -> String {
        self.send(self.client, &encode(&command.split(' ').map(str::as_bytes).collect()))
    }

    /// Returns the output of all clients.
    fn send(&mut self, client: ClientId, request: &[u8]) -> String {
        self.store.resume(client);
        self.store.receive(client, request);
        let mut text = String::new();
        while let Some((_, output)) = self.store.take_output() {
            text += &String::from_utf8_lossy(if output.is_empty() { b"<closed>" } else { output });
        }
        self.store.output.clear();
        text.trim_end().to_owned()
    }

    fn connect(&mut self, commands: &str) -> (ClientId, String) {
        let client = self.store.connect("10.0.0.9:2", "10.0.0.1:6379");
        (client, self.send(client, format!("{commands}\r\n").as_bytes()))
    }

    fn online_replica(&mut self) -> ClientId {
        let (client, _) = self.connect("psync ? -1");
        self.store.begin_full_sync().expect("there is room");
        self.store.end_full_sync(client);
        self.send(client, b"");
        client
    }

    fn log(&mut self) -> Vec<u8> {
        let mut log = Vec::new();
        self.store.take_log(&mut log);
        log
    }
}

#[test]
fn script_cannot_hide_a_write_from_the_log() {
    for flag in ["NONE", "AOF", "REPLICA"] {
        let mut fixture = Fixture::new();
        fixture.ask("set k v");
        fixture.ask(&format!("eval redis.set_repl(redis.REPL_{flag});redis.call('del','k') 0"));
        assert_eq!(fixture.ask("lpush k x"), ":1");
        assert_eq!(Fixture::replaying(&fixture.log()).ask("type k"), "+list");
    }
}

#[test]
fn command_that_fails_halfway_logs_its_result() {
    let mut fixture = Fixture::new();
    // A sparse HyperLogLog that has only the first half of its registers.
    let corrupt = [&b"HYLL\x01"[..], &[0; 11], b"\x5f\xff"].concat();
    for first in 0..8 {
        fixture.send(fixture.client, &encode(&[&b"set"[..], b"h", &corrupt].into_iter().collect()));
        assert!(fixture.ask(&format!("pfadd h {first} a b c d e f g")).starts_with("-INVALIDOBJ"));
        assert_eq!(Fixture::replaying(&fixture.log()).ask("get h"), fixture.ask("get h"));
    }
}

#[test]
fn long_key_of_a_log_can_be_read_renamed_and_deleted() {
    let key = "k".repeat(KEY_BYTES_DEFAULT + 1);
    let log = encode(&["rpush", &key, "a", "b"].map(str::as_bytes).into_iter().collect());
    for (command, reply) in [
        ("rpush K c", "-ERR the key is longer than 65536 bytes (cache.max_key_size)"),
        ("llen K", ":2"),
        ("lpop K", "$1"),
        ("copy K short", ":1"),
        ("rename K short", "+OK"),
        ("del K", ":1"),
    ] {
        assert!(
            Fixture::replaying(&log).ask(&command.replace('K', &key)).starts_with(reply),
            "{command}"
        );
    }
    assert_eq!(Fixture::new().ask(&format!("set {} 1", &key[1..])), "+OK");
}

#[test]
fn long_effect_does_not_multiply_its_key() {
    let mut fixture = Fixture::new();
    fixture.store.state.keyspace.key_bytes_max = MIB;
    let key = "k".repeat(MIB);
    for command in ["xadd s 1 f v", "xgroup create s g 0", "xreadgroup group g c streams s >"] {
        fixture.ask(command);
    }
    fixture.ask(&format!("rename s {key}"));
    let setup = fixture.log();
    fixture.ask(&format!("xclaim {key} g c 0 {}justid retrycount 7", "1 ".repeat(40_000)));
    let log = fixture.log();
    assert!(log.len() < 2 * MIB, "{}", log.len());
    let mut copy = Fixture::replaying(&[setup, log].concat());
    assert!(copy.ask(&format!("xpending {key} g - + 1")).ends_with(":7"));
}

#[test]
fn long_effect_is_logged_in_parts() {
    let mut fixture = Fixture::new();
    fixture.ask(&format!("rpush l{}", format!(" {}", "x".repeat(MIB / 2)).repeat(5)));
    fixture.log();
    fixture.ask("sort l by nosort store d");
    let log = fixture.log();
    assert_eq!(memchr::memmem::find_iter(&log, b"RPUSH").count(), 3);
    assert_eq!(Fixture::replaying(&log).ask("llen d"), ":5");
}

#[test]
fn export_does_not_repeat_long_names() {
    let name = "n".repeat(4096);
    for (add, last, read) in [
        ("xadd k # f v", "rename k N", "xrange N - +"),
        ("xadd k # f v", "xgroup create k N 0;xreadgroup group N N streams k >", "xpending k N"),
        ("hsetex k ex # fields 1 # v", "rename k N", "httl N fields 2 1 500"),
        ("xadd k # f v", "expire k 9;rename k N", "ttl N"),
    ] {
        let mut fixture = Fixture::new();
        for number in 1..=500 {
            fixture.ask(&add.replace('#', &number.to_string()));
        }
        for command in last.split(';') {
            fixture.ask(&command.replace('N', &name));
        }
        let export =
            fixture.store.state.keyspace.copy_slots(&SlotSet::all()).collect::<Vec<_>>().concat();
        assert!(export.len() < 100_000, "{last}: {}", export.len());
        let read = read.replace('N', &name);
        assert_eq!(Fixture::replaying(&export).ask(&read), fixture.ask(&read));
    }
}

#[test]
fn full_store_moves_data_only_without_growth() {
    let mut fixture = Fixture::new();
    fixture.ask("sadd one a b");
    fixture.ask("sadd two c");
    fixture.store.limit_memory(1, EvictionPolicy::NoEviction);
    for command in ["rename one longer", "renamenx one longer", "smove one new a"] {
        assert!(fixture.ask(command).starts_with("-OOM"), "{command}");
    }
    assert_eq!(fixture.ask("smove one two a"), ":1");
    assert_eq!(fixture.ask("rename one new"), "+OK");
}

#[test]
fn scripts_together_have_a_limited_overdraft() {
    let mut fixture = Fixture::new();
    let script = "eval redis.call('del','none');redis.call('rpush','l','x') 0";
    fixture.ask(&format!("rpush large {}", "x".repeat(MIB)));
    for number in 0..130 {
        fixture.ask(&format!("copy large {number}"));
    }
    fixture.store.limit_memory(100 * MIB, EvictionPolicy::NoEviction);
    assert_eq!(fixture.ask(script), "$-1");
    fixture.store.limit_memory(MIB, EvictionPolicy::NoEviction);
    assert!(fixture.ask(script).starts_with("-OOM"));
}

#[test]
fn reader_that_names_a_stream_twice_waits_for_both_ids() {
    for ids in ["9 1", "1 9"] {
        let mut fixture = Fixture::new();
        fixture.connect(&format!("xread block 0 streams s s {ids}"));
        assert!(!fixture.ask("xadd s 1 f early").contains("early"));
        assert!(fixture.ask("xadd s 2 f awaited").contains("awaited"));
    }
}

#[test]
fn replicas_and_their_snapshots_are_limited() {
    let mut fixture = Fixture::new();
    let replicas: Vec<_> = (0..32).map(|_| fixture.connect("psync ? -1").0).collect();
    assert!(fixture.connect("sync").1.starts_with("-ERR this store already has 32 replicas"));
    assert_eq!(std::iter::from_fn(|| fixture.store.begin_full_sync()).count(), 4);
    fixture.store.disconnect(replicas[0]);
    assert_eq!(std::iter::from_fn(|| fixture.store.begin_full_sync()).count(), 1);
    assert!(!fixture.connect("sync").1.contains("-ERR"));
}

#[test]
fn readers_cannot_take_the_places_of_the_replication_user() {
    let mut fixture = Fixture::new();
    fixture.store.state.replication.login = Some(("replica".to_owned(), "secret".to_owned()));
    for user in ["reader", "replica"] {
        for number in 0..=32 {
            let (client, _) = fixture.connect("ping");
            fixture.store.step(client, |session, _, _, _| session.user = Some(user.into()));
            let reply = fixture.send(client, b"psync ? -1\r\n");
            assert_eq!(reply.contains("already has 32 replicas"), number == 32, "{user}: {reply}");
        }
        assert_eq!(std::iter::from_fn(|| fixture.store.begin_full_sync()).count(), 4);
    }
}

#[test]
fn replicas_share_the_stream_while_they_lag() {
    let mut fixture = Fixture::new();
    let replicas: Vec<_> = (0..32).map(|_| fixture.online_replica()).collect();
    for replica in &replicas {
        fixture.store.state.clients.note_congestion(*replica, true);
    }
    let mut parts = Vec::new();
    let memory = allocation_counter::measure(|| {
        for _ in 0..256 {
            assert_eq!(fixture.ask(&format!("set k {}", "x".repeat(16 << 10))), "+OK");
            fixture.log();
        }
        for replica in &replicas {
            fixture.store.state.clients.note_congestion(*replica, false);
            assert_eq!(fixture.store.deadline(), Some(Now::START.instant));
            fixture.log();
            while let Some((_, Outgoing::Part(part))) = fixture.store.take_outgoing() {
                parts.push(part);
            }
        }
    });
    let sent: usize = parts.iter().map(|part| part.bytes().len()).sum();
    assert_eq!(sent as u64, 32 * fixture.store.replication().offset);
    assert!(memory.bytes_max < 8 << 20, "{memory:?}");
}

#[test]
fn replica_that_lags_too_far_is_dropped() {
    let mut fixture = Fixture::new();
    let replica = fixture.online_replica();
    fixture.store.state.clients.note_congestion(replica, true);
    let write = vec![0; MIB];
    let writes = (0..300).position(|_| {
        fixture.store.state.replication.append(&write);
        fixture.log();
        fixture.store.state.replication.take_dropped_replica() == Some(replica)
    });
    assert_eq!(writes, Some(256));
}

/// The output of replicas does not count against the output budget.
#[test]
fn replica_receives_nothing_but_the_stream() {
    let mut fixture = Fixture::new();
    let (greeting, _) = fixture.connect("replconf listening-port 1");
    assert!(!fixture.store.is_replica(greeting));
    assert_eq!(fixture.connect("psync ? -1\r\nauth other user").1, "<closed>");
    assert_eq!(fixture.connect("psync ? -1\r\nget k").1, "<closed>");
    assert_eq!(fixture.connect("psync ? -1\r\nreplconf capa eof").1, "");
    fixture.connect("hello 3\r\nsubscribe news\r\npsync ? -1");
    assert_eq!(fixture.ask("publish news x"), ":1");
}

#[test]
fn large_transaction_is_not_copied_for_the_disk() {
    for is_flushed in [false, true] {
        let mut fixture = Fixture::new();
        fixture.ask("set k x");
        fixture.store.state.flush_log();
        fixture.ask("multi");
        for _ in 0..5 {
            fixture.ask(&format!("append k {}", "x".repeat(MIB)));
        }
        fixture.ask("exec");
        let mut log = Vec::new();
        let memory = allocation_counter::measure(|| {
            if is_flushed {
                fixture.store.state.flush_log();
            }
            log = fixture.log();
        });
        assert!(memory.bytes_max < 1 << 20, "{memory:?}");
        assert_eq!(Fixture::replaying(&log).ask("strlen k"), format!(":{}", 5 * MIB + 1));
    }
}
