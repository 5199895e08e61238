//! Typical values keep their compact encodings, also after loading.

use crate::common::run;
use base::{Now, Rng};
use keyspace::{Dialect, EvictionPolicy, Keyspace, Loader};

const KEYS: usize = 100;

/// Runs `command` with the same elements for many keys, and checks the memory per key.
#[track_caller]
fn assert_size(command: &str, elements: impl Iterator<Item = String>, bytes_max: usize) {
    let [mut written, mut loaded] =
        [1, 2].map(|seed| Keyspace::new(Now::START, Rng::from_seed([seed; 32])));
    let (empty, elements) = (written.heap_size(), Vec::from_iter(elements).join(" "));
    for key in 0..KEYS {
        let line = format!("{command} {{slot}}{key} {elements}");
        run(&mut written, line.split(' ').map(str::as_bytes));
    }
    let (mut snapshot, mut loader) = (written.snapshot(Dialect::Redis, &[]), Loader::default());
    while let Some(part) = snapshot.next_part() {
        loader.receive(&mut loaded, &part).expect("a valid snapshot");
    }
    for keyspace in [written, loaded] {
        assert_eq!(keyspace.len(), KEYS);
        let bytes = (keyspace.heap_size() - empty) / KEYS;
        assert!(bytes <= bytes_max, "{bytes} bytes per key");
    }
}

fn id(number: u64) -> String {
    (1_000_000 + number * 7919).to_string()
}

#[test]
fn ids_and_timestamps_are_stored_as_integers() {
    assert_size("sadd", (0..300).map(id), 1100);
    assert_size("rpush", (0..100).map(id), 450);
    let scored = |number| format!("{} {}", 1_800_000_000_000 + number * 3_600_000, id(number));
    assert_size("zadd", (0..50).map(scored), 520);
    assert_size("hset", (0..300).map(|number| format!("{} {number}", id(number))), 1900);
}

#[test]
fn hashes_stay_packed() {
    assert_size("hset", (0..5).map(|number| format!("field{number} {number:0100}")), 720);
    assert_size("hset", (0..10).map(|number| format!("field{number} value{number}")), 230);
}

fn empty() -> Keyspace {
    Keyspace::new(Now::START, Rng::from_seed([1; 32]))
}

fn ask(keyspace: &mut Keyspace, line: &str) -> String {
    String::from_utf8_lossy(&run(keyspace, line.split(' ').map(str::as_bytes))).into_owned()
}

#[test]
fn hash_that_stops_sharing_its_names_does_not_grow() {
    let mut keyspace = empty();
    for key in 0..3 {
        ask(&mut keyspace, &format!("hset {key} {:0120} 1 {:0120} 1 c 1", 1, 2));
    }
    let before = keyspace.heap_size();
    assert_eq!(ask(&mut keyspace, "hdel 2 c"), ":1\r\n");
    assert!(keyspace.heap_size() <= before);
}

#[test]
fn estimate_of_a_snapshot_covers_compact_numbers() {
    for (command, element) in [("sadd", "ID"), ("rpush", "ID"), ("zadd", "7 ID"), ("hset", "ID ID")]
    {
        let element = |id: &str| element.replace("ID", id);
        for first in [0, 1_800_000_000_000, i64::MIN, i64::MAX - 100] {
            let mut keyspace = empty();
            let unused = keyspace.snapshot_size();
            let elements = Vec::from_iter((first..first + 100).map(|id| element(&id.to_string())));
            for key in 0..20 {
                ask(&mut keyspace, &format!("{command} {{slot}}{key} {}", elements.join(" ")));
            }
            let mut snapshot = keyspace.snapshot(Dialect::Redis, &[]);
            let size = std::iter::from_fn(|| snapshot.next_part()).map(|part| part.len()).sum();
            let estimate = keyspace.snapshot_size() - unused;
            assert!((size..4 * size).contains(&estimate), "{command} {first}: {estimate}, {size}");

            ask(&mut keyspace, "rename {slot}0 {slot}1");
            ask(&mut keyspace, "set {slot}2 text");
            ask(&mut keyspace, &format!("{command} {{slot}}3 {}", element("text")));
            for key in 0..20 {
                ask(&mut keyspace, &format!("del {{slot}}{key}"));
            }
            assert_eq!(keyspace.snapshot_size(), unused);
        }
    }
}

#[test]
fn changes_of_encoding_have_a_bounded_overdraft() {
    let mut keyspace = empty();
    for line in ["hset hash a 1", "sadd ids 1", "sadd names a", "setrange filler 70000000 x"] {
        ask(&mut keyspace, line);
    }
    for (limit, is_rejected) in [(1 << 20, true), (32 << 20, false)] {
        keyspace.limit_memory(Some(limit), EvictionPolicy::NoEviction);
        for line in
            ["hexpire hash 9 fields 1 a", "hgetex hash ex 9 fields 1 a", "smove names ids a"]
        {
            assert_eq!(ask(&mut keyspace, line).starts_with("-OOM"), is_rejected, "{line}");
        }
    }
}
