//! Values and whole stores stay the same when they are written and read in the RDB format.

use crate::common::run;
use base::{Duration, Now, Rng};
use keyspace::{Keyspace, Loader, LogReader};
use proptest::prelude::*;
use rdb::Dialect;

fn store(seed: u8) -> Keyspace {
    Keyspace::new(Now::START.after(Duration::from_secs(1_700_000_000)), Rng::from_seed([seed; 32]))
}

fn send(keyspace: &mut Keyspace, line: &str) -> Vec<u8> {
    run(keyspace, line.split(' ').map(str::as_bytes))
}

/// Returns all data of a key that clients can read. The order of sets and hashes does not matter.
fn content(keyspace: &mut Keyspace, key: &str) -> Vec<Vec<u8>> {
    let kind = send(keyspace, &format!("type {key}"));
    let read = match kind.trim_ascii_end() {
        b"+string" => "get K",
        b"+list" => "lrange K 0 -1",
        b"+set" => "smembers K",
        b"+hash" => "hgetall K",
        b"+zset" => "zrange K 0 -1 withscores",
        other => return vec![other.to_vec()],
    };
    let value = send(keyspace, &read.replace('K', key));
    let is_ordered = ["lrange K 0 -1", "zrange K 0 -1 withscores"].contains(&read);
    let mut parts: Vec<Vec<u8>> = value.split(|byte| *byte == b'$').map(<[u8]>::to_vec).collect();
    if !is_ordered {
        parts.sort_unstable();
    }
    let fields = "fields 4 field1 field2 a b";
    parts.extend([kind, send(keyspace, &format!("pexpiretime {key}"))]);
    if read.starts_with("hgetall") {
        parts.push(send(keyspace, &format!("hpexpiretime {key} {fields}")));
    }
    parts
}

/// Loads an RDB file into a new store, `piece` bytes at a time.
fn load(file: &[u8], piece: usize) -> Keyspace {
    let (mut keyspace, mut loader) = (store(9), Loader::default());
    for bytes in file.chunks(piece) {
        loader.receive(&mut keyspace, bytes).expect("the file is valid");
    }
    loader.end().expect("the file is complete");
    assert_eq!(loader.fact("repl-offset"), Some("7"));
    keyspace
}

const KEYS: [&str; 10] =
    ["text", "long", "list", "set", "zset", "hash", "big-list", "big-set", "big-zset", "big-hash"];

fn fill(keyspace: &mut Keyspace, elements: usize) {
    let long = "x".repeat(100_000);
    send(keyspace, &format!("set long {long} px 100000"));
    send(keyspace, "set text 12");
    let end = "x".repeat(60);
    for number in 0..elements {
        let big = if number < 20 { "" } else { "big-" };
        send(keyspace, &format!("rpush {big}list {number}{end}"));
        send(keyspace, &format!("sadd {big}set {number}{end}"));
        send(keyspace, &format!("zadd {big}zset {} {number}{end}", number as f64 / 3.0));
        send(keyspace, &format!("hset {big}hash field{number} {end}"));
    }
    send(keyspace, "hpexpire big-hash 5000 fields 1 field30");
    send(keyspace, "hpexpire hash 5000 fields 2 field1 field2");
}

/// The file contains the keys as they were at one moment, although they change while the file is
/// written.
#[test]
fn snapshot_ignores_later_changes() {
    for dialect in [Dialect::Redis, Dialect::Valkey] {
        let mut original = store(1);
        fill(&mut original, 4_000);
        let expected = KEYS.map(|key| content(&mut original, key));
        let mut snapshot = original.snapshot(dialect, &[("repl-offset", "7")]);
        let (mut file, mut parts) = (Vec::new(), 0);
        while let Some(part) = snapshot.next_part() {
            assert!(part.len() < 200_000, "a part has {} bytes", part.len());
            file.extend(part);
            parts += 1;
            send(&mut original, &format!("rpush big-list late{parts}"));
            send(&mut original, &format!("hdel big-hash field{parts}"));
            send(&mut original, "ltrim list 1 -1");
            send(&mut original, &format!("set late{parts} 1"));
            send(&mut original, "spop big-set 50");
            send(&mut original, "del hash text");
        }
        assert!(parts > 8, "{parts} parts");
        for piece in [file.len(), 1000] {
            let mut copy = load(&file, piece);
            assert_eq!(copy.len(), KEYS.len());
            for (key, expected) in KEYS.iter().zip(&expected) {
                assert!(content(&mut copy, key) == *expected, "{key} differs");
            }
        }
    }
}

#[test]
fn long_string_is_written_in_small_parts() {
    const PART: usize = 64 * 1024;
    for length in [PART - 1, PART, PART + 1, 2 * PART, 10 * PART + 7] {
        let mut original = store(1);
        let text: String = ('a'..='w').cycle().take(length).collect();
        send(&mut original, &format!("set long {text} px 100000"));
        send(&mut original, &format!("set other {text}"));
        let expected = ["long", "other"].map(|key| content(&mut original, key));
        let mut snapshot = original.snapshot(Dialect::Redis, &[("repl-offset", "7")]);
        let mut file = Vec::new();
        while let Some(part) = snapshot.next_part() {
            assert!(part.len() < 3 * PART, "a part has {} bytes", part.len());
            file.extend(part);
            send(&mut original, &format!("setrange long {} !", length - 1));
        }
        let mut copy = load(&file, PART);
        assert!(["long", "other"].map(|key| content(&mut copy, key)) == expected, "{length}");
    }
}

#[test]
fn damaged_snapshot_is_refused() {
    let mut original = store(1);
    fill(&mut original, 30);
    let mut snapshot = original.snapshot(Dialect::Redis, &[]);
    let mut file: Vec<u8> = std::iter::from_fn(|| snapshot.next_part()).flatten().collect();
    let middle = file.len() / 2;
    file[middle] ^= 1;
    let (mut copy, mut loader) = (store(2), Loader::default());
    assert!(loader.receive(&mut copy, &file).is_err());
}

/// Commands that Redis and Valkey ran before they saved the RDB files in `files/`. Redis 7.0 does
/// not know the last command.
const SAVED: &str = "set text 12
set long LONG pxat 9000000000000
rpush list a 1 b
sadd integers 1 2 3
sadd words a b
zadd zset 1.5 a inf b
hset hash a 1 b 2
hset fields a 1 b 2
hpexpireat fields 9000000000000 fields 1 a";

#[test]
fn files_of_other_servers_are_read() {
    let files: [(&str, &[u8]); 3] = [
        ("redis 7.0", include_bytes!("../files/redis-7.0.rdb")),
        ("redis 8.2", include_bytes!("../files/redis-8.2.rdb")),
        ("valkey 9.1", include_bytes!("../files/valkey-9.1.rdb")),
    ];
    let newer = [
        ("REDIS0015", files[1].1),
        ("REDIS0017", files[1].1),
        ("REDIS0099", files[1].1),
        ("VALKEY081", files[2].1),
    ];
    // A checksum of 0 stands for none.
    let newer = newer.map(|(magic, file)| {
        (magic, [magic.as_bytes(), &file[magic.len()..file.len() - 8], &[0; 8]].concat())
    });
    for (server, file) in files.map(|(server, file)| (server, file.to_vec())).iter().chain(&newer) {
        let (mut expected, mut copy, mut loader) = (store(1), store(2), Loader::default());
        let lines = SAVED.lines().filter(|line| *server != "redis 7.0" || !line.starts_with("hpe"));
        lines.for_each(|line| drop(send(&mut expected, &line.replace("LONG", &"x".repeat(1000)))));
        assert_eq!(loader.receive(&mut copy, file), Ok(true), "{server}");
        assert_eq!(copy.len(), 8, "{server}");
        for line in SAVED.lines() {
            let key = line.split(' ').nth(1).expect("a key");
            assert!(content(&mut copy, key) == content(&mut expected, key), "{server}: {key}");
        }
    }
}

fn any_text() -> impl Strategy<Value = Vec<u8>> {
    prop_oneof![
        any::<i64>().prop_map(|number| number.to_string().into_bytes()),
        proptest::collection::vec(any::<u8>(), 0..20),
        proptest::collection::vec(any::<u8>(), 250..300),
    ]
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(testkit::cases(4, 32)))]

    /// `DUMP` followed by `RESTORE` preserves values of every type. A replica that replays the
    /// logged `RESTORE` gets the same values.
    #[test]
    fn dumped_values_are_restored(
        texts in proptest::collection::vec(any_text(), 2..150),
        score in any::<i32>(),
    ) {
        let (mut original, mut copy, mut replica) = (store(1), store(2), store(3));
        copy.record_log(true);
        let score = score.to_string();
        for text in &texts {
            run(&mut original, [&b"set"[..], b"text", text]);
            run(&mut original, [&b"rpush"[..], b"list", text]);
            run(&mut original, [&b"sadd"[..], b"set", text]);
            run(&mut original, [&b"zadd"[..], b"zset", score.as_bytes(), text]);
            run(&mut original, [&b"hset"[..], b"hash", text, text]);
        }
        let first = texts[0].as_slice();
        run(&mut original, [&b"hset"[..], b"big-hash", b"field1", b"1", b"field2", b"2"]);
        run(&mut original, [&b"hpexpire"[..], b"big-hash", b"5000", b"fields", b"1", b"field2"]);
        for key in ["text", "list", "set", "zset", "hash", "big-hash"] {
            let dump = run(&mut original, [&b"dump"[..], key.as_bytes()]);
            let payload = dump.splitn(2, |byte| *byte == b'\n').nth(1).expect("a string");
            let payload = &payload[..payload.len() - 2];
            let reply = run(&mut copy, [&b"restore"[..], key.as_bytes(), b"0", payload]);
            prop_assert_eq!(reply, b"+OK\r\n");
            prop_assert!(content(&mut copy, key) == content(&mut original, key), "{} differs", key);
        }
        run(&mut copy, [&b"hdel"[..], b"hash", first]);
        copy.serve_waiting();
        let mut log = Vec::new();
        copy.take_log(&mut log);
        prop_assert_eq!(LogReader::default().apply(&mut replica, &log), Ok(log.len()));
        for key in ["text", "list", "set", "zset", "hash", "big-hash"] {
            prop_assert!(content(&mut copy, key) == content(&mut replica, key), "{} differs", key);
        }
    }
}

/// A small payload can decode to a value that needs much memory, so `RESTORE` must check the size
/// of the decoded value.
#[test]
fn restored_value_respects_the_memory_limit() {
    let mut original = store(1);
    send(&mut original, &format!("set text {}", "x".repeat(1_000_000)));
    let dump = send(&mut original, "dump text");
    let payload = &dump[b"$1000000\r\n".len() + 1..dump.len() - 2];
    let mut copy = store(2);
    copy.limit_memory(Some(copy.heap_size() + 500_000), keyspace::EvictionPolicy::NoEviction);
    let reply = run(&mut copy, [&b"restore"[..], b"text", b"0", payload]);
    assert!(reply.starts_with(b"-OOM"), "{}", reply.escape_ascii());
}

/// Returns an intact payload of this RDB version.
fn payload(content: &[u8], version: u16) -> Vec<u8> {
    let bytes = [content, &version.to_le_bytes()].concat();
    // CRC-64 with the reflected polynomial of Redis.
    let shift = |sum: u64, _| (sum >> 1) ^ ((sum & 1) * 0x95ac_9329_ac4b_c9b5);
    let checksum = bytes.iter().fold(0, |sum, byte| (0..8).fold(sum ^ u64::from(*byte), shift));
    [&bytes[..], &checksum.to_le_bytes()].concat()
}

#[test]
fn newer_payload_is_logged_with_a_known_version() {
    const STRING: &[u8] = b"\x00\x01v";
    for (version, logged) in [(10, 10), (14, 14), (15, 14), (17, 14), (81, 80), (99, 80)] {
        let mut keyspace = store(1);
        keyspace.record_log(true);
        let reply = run(&mut keyspace, [&b"restore"[..], b"k", b"0", &payload(STRING, version)]);
        assert_eq!(reply, b"+OK\r\n", "{version}");
        assert_eq!(send(&mut keyspace, "get k"), b"$1\r\nv\r\n");
        keyspace.serve_waiting();
        let mut log = Vec::new();
        keyspace.take_log(&mut log);
        assert!(log.ends_with(&[&payload(STRING, logged)[..], b"\r\n"].concat()), "{version}");
    }
}

#[test]
fn payload_of_unsupported_type_changes_nothing() {
    for (number, version, name) in [(30, 15, "Redis RDB type 30"), (24, 81, "Valkey RDB type 24")] {
        let mut keyspace = store(1);
        send(&mut keyspace, "set k old");
        let payload = payload(&[number, 0], version);
        let reply = run(&mut keyspace, [&b"restore"[..], b"k", b"0", &payload, b"replace"]);
        let expected = format!("-ERR Bad data format: {name} is not supported, key 'k'\r\n");
        assert_eq!(String::from_utf8_lossy(&reply), expected);
        assert_eq!(send(&mut keyspace, "get k"), b"$3\r\nold\r\n");
    }
}
