//! Format of the log, and its reader.

use base::{Duration, Now, Rng};
use keyspace::{Keyspace, LogError, LogReader};

fn store(seed: u8) -> Keyspace {
    let mut keyspace = Keyspace::new(Now::START, Rng::from_seed([seed; 32]));
    keyspace.record_log(true);
    keyspace
}

fn run(keyspace: &mut Keyspace, line: &str) -> String {
    let reply = crate::common::run(keyspace, line.split(' ').map(str::as_bytes));
    String::from_utf8(reply).expect("text")
}

fn take_log(keyspace: &mut Keyspace) -> String {
    keyspace.serve_waiting();
    let mut log = Vec::new();
    keyspace.take_log(&mut log);
    String::from_utf8(log).expect("text")
}

#[test]
fn several_effects_form_a_transaction() {
    let mut keyspace = store(1);
    run(&mut keyspace, "set a 1");
    let set = "*3\r\n$3\r\nset\r\n$1\r\na\r\n$1\r\n1\r\n";
    assert_eq!(take_log(&mut keyspace), set);
    run(&mut keyspace, "set a 1");
    run(&mut keyspace, "incr a");
    run(&mut keyspace, "incr a");
    let incr = "*2\r\n$4\r\nincr\r\n$1\r\na\r\n";
    let expected = format!("*1\r\n$5\r\nMULTI\r\n{set}{incr}{incr}*1\r\n$4\r\nEXEC\r\n");
    assert_eq!(take_log(&mut keyspace), expected);
    assert_eq!(take_log(&mut keyspace), "");
}

/// After a power failure, the log can end anywhere. No part of a transaction may be applied.
#[test]
fn incomplete_transaction_is_not_applied() {
    let mut primary = store(1);
    run(&mut primary, "set a 1");
    let first = take_log(&mut primary).len();
    run(&mut primary, "set a 2");
    run(&mut primary, "set b 2");
    let log = [run(&mut primary, "set a 1"), take_log(&mut primary)].concat();
    let log = log.trim_start_matches("+OK\r\n").as_bytes();
    let mut whole = store(2);
    run(&mut whole, "set a 1");
    assert!(first > 0);
    for end in 0..log.len() {
        let (mut copy, mut reader) = (store(3), LogReader::default());
        let mut done = 0;
        // The log arrives in two parts.
        for part in [end / 2, end] {
            done += reader.apply(&mut copy, &log[done..part]).expect("a valid log");
        }
        assert_eq!(run(&mut copy, "exists a b"), ":0\r\n", "{end}");
        assert_eq!(reader.offset(), 0, "{end}");
    }
    let (mut copy, mut reader) = (store(3), LogReader::default());
    assert_eq!(reader.apply(&mut copy, log), Ok(log.len()));
    assert_eq!(reader.offset(), log.len() as u64);
    assert_eq!(run(&mut copy, "mget a b"), "*2\r\n$1\r\n1\r\n$1\r\n2\r\n");
}

/// A log must load completely, even if the memory limit was lowered after the log was written.
#[test]
fn memory_limit_does_not_apply_to_logs() {
    let mut primary = store(1);
    run(&mut primary, "set a 1 px 100000");
    run(&mut primary, "setrange b 100000 x");
    run(&mut primary, "copy b c");
    let log = take_log(&mut primary);
    let mut copy = store(2);
    copy.is_loading = true;
    copy.limit_memory(Some(copy.heap_size() + 1000), keyspace::EvictionPolicy::VolatileLru);
    assert_eq!(LogReader::default().apply(&mut copy, log.as_bytes()), Ok(log.len()));
    assert_eq!(run(&mut copy, "exists a b c"), ":3\r\n");
}

#[test]
fn bad_logs_are_refused() {
    let apply = |log: &str| LogReader::default().apply(&mut store(1), log.as_bytes());
    let malformed =
        ["hello\r\n", "*x\r\n", "*0\r\n", "*1\r\n+OK\r\n", "*1\r\n$-1\r\n", "*1\r\n$3\r\nGETxx"];
    for log in malformed {
        assert_eq!(apply(log), Err(LogError::Malformed), "{log:?}");
    }
    assert_eq!(apply(&format!("*{}", "1".repeat(40))), Err(LogError::Malformed));
    let refused = |log: &str| apply(log).expect_err("it is refused").to_string();
    assert_eq!(
        refused("*4\r\n$4\r\nVADD\r\n$1\r\ns\r\n$1\r\n*\r\n$1\r\na\r\n"),
        "'VADD s' failed: the cache does not support this command"
    );
    assert_eq!(
        refused("*2\r\n$6\r\nSELECT\r\n$2\r\n16\r\n"),
        "'SELECT 16' failed: the cache has the databases 0 to 15"
    );
    assert!(apply("*2\r\n$6\r\nSELECT\r\n$1\r\n0\r\n").is_ok());
}

fn encode(line: &str) -> String {
    let words = line.split(' ').map(|word| format!("${}\r\n{word}\r\n", word.len()));
    format!("*{}\r\n{}", line.split(' ').count(), words.collect::<String>())
}

#[test]
fn stream_of_valkey_can_move_slots() {
    let stream = ["cluster setslot 5 node x", "cluster syncslots finish", "set a 1"].map(encode);
    let (mut copy, stream) = (store(1), stream.concat());
    let mut reader = LogReader::of_primary(keyspace::Database::FIRST);
    assert_eq!(reader.apply(&mut copy, stream.as_bytes()), Ok(stream.len()));
    assert_eq!(run(&mut copy, "get a"), "$1\r\n1\r\n");
    assert!(LogReader::default().apply(&mut copy, stream.as_bytes()).is_err(), "it is no effect");
}

#[test]
fn command_can_arrive_in_pieces() {
    let (mut copy, mut reader) = (store(1), LogReader::default());
    let log = ["mset a 1 b 2", "incr a", "append b 345"].map(encode).concat();
    let mut read = 0;
    for end in 0..=log.len() {
        read += reader.apply(&mut copy, &log.as_bytes()[read..end]).expect("valid");
    }
    assert_eq!((read, reader.offset()), (log.len(), log.len() as u64));
    assert_eq!(run(&mut copy, "mget a b"), "*2\r\n$1\r\n2\r\n$4\r\n2345\r\n");
}

/// A turn removes more expired keys if there were many recent changes. Changes that the store
/// received as a replica must not count, or the first turn after its promotion would remove too
/// many keys at once.
#[test]
fn promoted_replica_removes_expired_keys_in_steps() {
    const KEYS: usize = 20_000;
    let mut keyspace = store(1);
    keyspace.is_replica = true;
    for number in 0..KEYS {
        run(&mut keyspace, &format!("set key{number} 1 px 1"));
    }
    let later = Now::START.after(Duration::from_secs(1));
    keyspace.begin_turn(later);
    assert_eq!(keyspace.len(), KEYS);
    keyspace.is_replica = false;
    keyspace.begin_turn(later);
    assert!((KEYS / 2..KEYS).contains(&keyspace.len()), "{} keys left", keyspace.len());
}

/// Redis before 7.0 sends relative expiry times to its replicas.
#[test]
fn relative_expiry_in_stream_counts_from_now() {
    let mut copy = store(1);
    copy.begin_turn(Now { unix_ms: 1_000_000, ..Now::START });
    copy.is_replica = true;
    let stream = ["set a 1 EX 10", "set b 1", "expire b 10", "setex c 10 1", "ping"].map(encode);
    let stream = stream.concat();
    let mut reader = LogReader::of_primary(keyspace::Database::FIRST);
    assert_eq!(reader.apply(&mut copy, stream.as_bytes()), Ok(stream.len()));
    for key in ["a", "b", "c"] {
        assert_eq!(run(&mut copy, &format!("pexpiretime {key}")), ":1010000\r\n");
    }
}
