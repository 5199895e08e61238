//! LRU and LFU with keys that are idle for hours or months.

use crate::common::run;
use base::{Duration, Now, Rng};
use keyspace::{EvictionPolicy, Keyspace};

const HOUR: u64 = 3600;
const DAY: u64 = 24 * HOUR;
/// Precision of long idle times, in seconds.
const PRECISION: u64 = 256;
const KEYS: u64 = 500;

fn store(policy: EvictionPolicy) -> Keyspace {
    let mut keyspace = Keyspace::new(Now::START, Rng::from_seed([1; 32]));
    keyspace.limit_memory(None, policy);
    keyspace
}

fn wait(keyspace: &mut Keyspace, seconds: u64) {
    keyspace.begin_turn(keyspace.now().after(Duration::from_secs(seconds)));
}

fn number(keyspace: &mut Keyspace, command: &str) -> u64 {
    let reply = String::from_utf8(run(keyspace, command.split(' ').map(str::as_bytes))).unwrap();
    reply[1..].trim_end().parse().unwrap_or_else(|_| panic!("{command}: {reply}"))
}

fn write(keyspace: &mut Keyspace, prefix: &str, count: u64) {
    for key in 0..count {
        number(keyspace, &format!("setnx {prefix}{key} {}", "x".repeat(1000)));
    }
}

#[test]
fn long_idle_keys_are_evicted_before_recent_ones() {
    for policy in [EvictionPolicy::AllKeysLru, EvictionPolicy::AllKeysLfu] {
        for (gap, tag) in [(16 * HOUR, ""), (16 * HOUR, "{t}"), (30 * DAY, ""), (400 * DAY, "{t}")]
        {
            let mut keyspace = store(policy);
            write(&mut keyspace, &format!("{tag}stale"), KEYS);
            wait(&mut keyspace, gap);
            write(&mut keyspace, &format!("{tag}recent"), KEYS);
            wait(&mut keyspace, 4 * HOUR);
            keyspace.limit_memory(Some(keyspace.heap_size()), policy);
            write(&mut keyspace, &format!("{tag}new"), KEYS / 2);
            let exists = |key| number(&mut keyspace, &format!("exists {tag}recent{key}"));
            let kept: u64 = (0..KEYS).map(exists).sum();
            assert!(kept > KEYS * 95 / 100, "{policy:?}, {gap} s, {tag}: {kept}");
        }
    }
}

/// The neighbors advance the horizon of the key's segment, and split it.
#[test]
fn idle_time_stays_right_beside_busy_keys() {
    let mut keyspace = store(EvictionPolicy::AllKeysLru);
    number(&mut keyspace, "incr {t}idle");
    for hours in 1..=90 * 24 {
        wait(&mut keyspace, HOUR);
        number(&mut keyspace, &format!("incr {{t}}{hours}"));
        let error = number(&mut keyspace, "object idletime {t}idle").abs_diff(hours * HOUR);
        assert!(error < if hours <= 4 { 1 } else { PRECISION }, "{error} s after {hours} hours");
    }
}

/// Restores the key `{t}copy`.
fn restore(keyspace: &mut Keyspace, option: &str, value: u64) {
    number(keyspace, "incr {t}source");
    let reply = run(keyspace, [&b"dump"[..], b"{t}source"]);
    let start = reply.iter().position(|byte| *byte == b'\n').unwrap() + 1;
    let head = [b"restore", b"{t}copy", &b"0"[..], &reply[start..reply.len() - 2]];
    let options = format!("replace {option} {value}");
    let args = head.into_iter().chain(options.split(' ').map(str::as_bytes));
    assert_eq!(run(keyspace, args), b"+OK\r\n");
}

#[test]
fn decayed_counter_never_comes_back() {
    let mut keyspace = store(EvictionPolicy::AllKeysLfu);
    restore(&mut keyspace, "freq", 255);
    for minutes in (0..31 * 24 * 60).step_by(17) {
        assert_eq!(number(&mut keyspace, "object freq {t}copy"), 255_u64.saturating_sub(minutes));
        number(&mut keyspace, "incr {t}source");
        wait(&mut keyspace, 17 * 60);
    }
}

#[test]
fn restored_key_can_be_older_than_the_store() {
    let mut keyspace = store(EvictionPolicy::AllKeysLru);
    restore(&mut keyspace, "idletime", 30 * DAY);
    assert!(number(&mut keyspace, "object idletime {t}copy").abs_diff(30 * DAY) < PRECISION);
    restore(&mut keyspace, "idletime", u64::MAX / 2);
    assert!(number(&mut keyspace, "object idletime {t}copy") > 97 * DAY);
}

#[test]
fn inspection_counts_a_lookup_but_leaves_the_key_idle() {
    let mut keyspace = store(EvictionPolicy::NoEviction);
    write(&mut keyspace, "k", 1);
    wait(&mut keyspace, 100);
    for command in ["exists k0 missing", "ttl k0", "type missing"] {
        run(&mut keyspace, command.split(' ').map(str::as_bytes));
    }
    assert_eq!((keyspace.lookups().hits, keyspace.lookups().misses), (2, 2));
    assert_eq!(number(&mut keyspace, "object idletime k0"), 100);
}
