use super::*;
use crate::{
    Caller, ClientId, Dialect, EvictionPolicy, OwnedArguments, Rights, SnapshotWriter, command,
    segment::Stored,
};
use base::{Now, Rng};
use std::ops::Range;

const VALUE_BYTES: usize = 50_000;
const KEPT: Range<usize> = 0..100;
const SHRUNK: Range<usize> = 100..200;

fn run(keyspace: &mut Keyspace, line: &str) {
    let args: OwnedArguments = line.split(' ').map(str::as_bytes).collect();
    let command = command::find(&args.borrow()[0]).expect("a command");
    let (at, mut reply) = (keyspace.locate_first(command, args.borrow()), Vec::new());
    keyspace.run(command, args.borrow(), at, &Caller::new(ClientId(1), Rights::all()), &mut reply);
    assert_ne!(reply[0], b'-', "{}", reply.escape_ascii());
}

fn set(keyspace: &mut Keyspace, keys: Range<usize>, bytes: usize) {
    keys.for_each(|key| run(keyspace, &format!("set {{slot}}{key} {}", "x".repeat(bytes))));
}

/// A store in which half of the values have shrunk.
fn fragmented() -> Keyspace {
    let mut keyspace = Keyspace::new(Now::START, Rng::from_seed([1; 32]));
    set(&mut keyspace, KEPT.start..SHRUNK.end, VALUE_BYTES);
    assert_eq!(keyspace.deadline(), None);
    set(&mut keyspace, SHRUNK, 300);
    keyspace
}

/// Addresses of all strings with an allocation of their own.
fn addresses(keyspace: &Keyspace) -> Vec<*const u8> {
    let mut addresses = Vec::new();
    for (_, keys) in keyspace.key_maps() {
        keys.scan(Cursor::START, usize::MAX, |entry| {
            if let Stored::Bytes(bytes) = entry.value {
                addresses.push(bytes.as_ptr());
            }
        });
    }
    addresses
}

/// Runs the next turn, if one is needed. Returns the number of strings that it has moved.
fn step(keyspace: &mut Keyspace) -> Option<usize> {
    let (before, now) = (addresses(keyspace), keyspace.now());
    keyspace.begin_turn(now.after(keyspace.deadline()?.since(now.instant)));
    Some(before.into_iter().zip(addresses(keyspace)).filter(|(old, new)| old != new).count())
}

fn finish(keyspace: &mut Keyspace) -> Vec<usize> {
    let steps = std::iter::from_fn(|| step(keyspace)).take(1000).collect();
    assert_eq!((keyspace.deadline(), keyspace.is_defragmenting()), (None, false));
    steps
}

fn file(mut snapshot: SnapshotWriter) -> Vec<Vec<u8>> {
    std::iter::from_fn(|| snapshot.next_part()).collect()
}

#[test]
fn pass_moves_only_classes_with_holes_in_any_database() {
    for line in ["swapdb 0 0", "swapdb 0 5"] {
        let mut keyspace = fragmented();
        run(&mut keyspace, line);
        assert_eq!(finish(&mut keyspace).iter().sum::<usize>(), KEPT.len());
    }
}

#[test]
fn holes_that_are_filled_again_need_no_pass() {
    let mut keyspace = fragmented();
    set(&mut keyspace, SHRUNK, VALUE_BYTES + 100);
    assert_eq!(keyspace.deadline(), None);
}

#[test]
fn steps_are_bounded_and_hurry_only_near_the_limit() {
    for (limit, work) in [(None, STEP_WORK_MIN), (Some(7 << 20), STEP_WORK_MAX)] {
        let mut keyspace = fragmented();
        keyspace.limit_memory(limit, EvictionPolicy::NoEviction);
        step(&mut keyspace);
        (0..10).for_each(|key| run(&mut keyspace, &format!("del {{slot}}{key}")));
        assert_eq!(keyspace.deadline() == Some(Now::START.instant), limit.is_some());
        let most = finish(&mut keyspace).into_iter().max();
        assert_eq!(most, Some(work.div_ceil(crate::object::block_size(VALUE_BYTES))));
    }
}

#[test]
fn pass_waits_for_snapshots_and_skips_shared_values() {
    let mut keyspace = fragmented();
    let at = keyspace.locate(b"{slot}0");
    let _shared = keyspace.keys.change(at, b"{slot}0", |value| value.clone());
    let snapshot = keyspace.snapshot(Dialect::Redis, &[]);
    assert_eq!([(); 3].map(|()| step(&mut keyspace)), [Some(0); 3]);
    assert_eq!(keyspace.deadline(), Some(keyspace.now().instant.after(SNAPSHOT_WAIT)));
    drop(snapshot);
    assert_eq!(finish(&mut keyspace).iter().sum::<usize>(), KEPT.len() - 1);
}

#[test]
fn moving_changes_neither_content_nor_size() {
    let mut keyspace = fragmented();
    let text = format!("set e {}", "x".repeat(300));
    for line in ["hset a f v", "sadd b 1 2", "rpush c x y", "zadd d 1 x", &text, "setrange f 999 x"]
    {
        run(&mut keyspace, line);
    }
    let state =
        |it: &Keyspace| (it.heap_size(), it.changes(), file(it.snapshot(Dialect::Redis, &[])));
    let before = state(&keyspace);
    for key in b"abcdef".chunks(1) {
        let at = keyspace.locate(key);
        assert!(keyspace.keys.change(at, key, |value| value.movable_size()) > Some(0));
        keyspace.keys.change(at, key, Value::reallocate);
    }
    finish(&mut keyspace);
    assert!(state(&keyspace) == before);
}
