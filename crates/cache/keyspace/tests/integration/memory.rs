//! Typical values keep their compact encodings, also after loading.

use crate::common::run;
use base::{Now, Rng};
use keyspace::{Dialect, Keyspace, Loader};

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
}

#[test]
fn hashes_stay_packed_and_share_their_names() {
    assert_size("hset", (0..5).map(|number| format!("field{number} {number:0100}")), 720);
    assert_size("hset", (0..10).map(|number| format!("field{number} value{number}")), 170);
}
