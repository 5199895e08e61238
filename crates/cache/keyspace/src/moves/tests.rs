use crate::{
    Caller, ClientId, EvictionPolicy, Keyspace, LogReader, OwnedArguments, Rights, command,
};
use base::{Duration, Now, Rng};
use slots::SlotSet;

fn keyspace() -> Keyspace {
    let mut keyspace = Keyspace::new(Now::START, Rng::from_seed([1; 32]));
    keyspace.record_log(true);
    keyspace
}

fn run(keyspace: &mut Keyspace, line: &str) -> String {
    let args: OwnedArguments = line.split(' ').map(str::as_bytes).collect();
    let command = command::find(&args.borrow()[0]).expect("a command");
    let (at, mut reply) = (keyspace.locate_first(command, args.borrow()), Vec::new());
    keyspace.run(command, args.borrow(), at, &Caller::new(ClientId(1), Rights::all()), &mut reply);
    keyspace.serve_waiting();
    String::from_utf8(reply).expect("text")
}

fn tagged() -> SlotSet {
    [slots::slot(b"a")].into_iter().collect()
}

fn apply(keyspace: &mut Keyspace, log: &[u8]) {
    assert_eq!(LogReader::default().apply(keyspace, log), Ok(log.len()));
}

#[test]
fn snapshot_and_effects_recreate_the_slot() {
    let (mut source, mut target) = (keyspace(), keyspace());
    for number in 0..5000 {
        for command in ["rpush {a}list", "sadd {a}set", "zadd {a}zset 0.1", "hset {a}hash v"] {
            run(&mut source, &format!("{command} {number:030}"));
        }
        run(&mut source, &format!("hset {{a}}fields {number} v"));
    }
    let before =
        ["setrange {a}long 200000 x", "set {a}empty ", "set {a}brief 1 px 9000", "set b 1"];
    let more =
        ["zadd {a}zset -inf low", "hpexpire {a}fields 7000 fields 1 7", "pexpire {a}list 8000"];
    before.iter().chain(&more).for_each(|line| drop(run(&mut source, line)));
    let snapshot = source.begin_export(&tagged());
    let later = [
        "lmpop 1 {a}list left",
        "spop {a}set",
        "incr {a}brief",
        "bitop not {a}not {a}brief",
        "incr b",
    ];
    later.iter().for_each(|line| drop(run(&mut source, line)));
    for part in snapshot {
        assert!(part.len() < 200_000);
        apply(&mut target, &part);
    }
    apply(&mut target, source.exported().expect("it exports"));
    let reads = [
        "lrange {a}list 0 -1",
        "pttl {a}list",
        "sort {a}set alpha",
        "zrange {a}zset 0 -1 withscores",
        "hgetall {a}hash",
        "hlen {a}fields",
        "hpttl {a}fields fields 2 7 8",
        "get {a}long",
        "get {a}empty",
        "pttl {a}brief",
        "bitcount {a}not",
    ];
    for line in reads {
        assert!(run(&mut source, line) == run(&mut target, line), "{line}");
    }
    assert_eq!(target.len(), source.len() - 1);
}

#[test]
fn moved_string_takes_no_more_memory() {
    for len in [600_000, 1 << 20, 3_000_000] {
        let mut source = keyspace();
        let mut target = keyspace();
        run(&mut source, &format!("setrange a {len} x"));
        for part in source.begin_export(&tagged()) {
            apply(&mut target, &part);
        }
        let mut log = Vec::new();
        target.serve_waiting();
        target.take_log(&mut log);
        let mut replica = keyspace();
        apply(&mut replica, &log);
        let [before, after @ ..] =
            [source, target, replica].map(|it| it.slot_bytes(slots::slot(b"a")));
        assert_eq!(after, [before; 2]);
    }
}

#[test]
fn foreign_keys_are_hidden_and_left_alone() {
    let mut keyspace = keyspace();
    (0..1000).for_each(|number| drop(run(&mut keyspace, &format!("set {{a}}{number} 1 px 10"))));
    run(&mut keyspace, "set b 1");
    keyspace.own_slots(&(&SlotSet::all() - &tagged()));
    assert_eq!(run(&mut keyspace, "dbsize"), ":1\r\n");
    assert_eq!(run(&mut keyspace, "keys *"), "*1\r\n$1\r\nb\r\n");
    assert_eq!(run(&mut keyspace, "scan 0"), "*2\r\n$1\r\n0\r\n*1\r\n$1\r\nb\r\n");
    assert_eq!(run(&mut keyspace, "randomkey"), "$1\r\nb\r\n");
    keyspace.limit_memory(Some(1), EvictionPolicy::AllKeysLru);
    keyspace.begin_turn(Now::START.after(Duration::from_secs(1)));
    assert_eq!((keyspace.len(), keyspace.foreign_slots()), (1000, tagged()));
}

#[test]
fn eviction_spares_busy_keys_beside_a_large_import() {
    let mut keyspace = keyspace();
    (0..5000).for_each(|number| drop(run(&mut keyspace, &format!("set {{a}}{number} 1"))));
    (0..20).for_each(|number| drop(run(&mut keyspace, &format!("setrange {{c}}{number} 9999 x"))));
    keyspace.own_slots(&(&SlotSet::all() - &tagged()));
    keyspace.begin_turn(Now::START.after(Duration::from_secs(10)));
    // Its slot is the first one with keys.
    run(&mut keyspace, "set b 1");
    keyspace.limit_memory(Some(keyspace.heap_size() - 100_000), EvictionPolicy::AllKeysLru);
    assert_eq!(keyspace.check_memory(), Ok(()));
    assert_eq!(run(&mut keyspace, "exists b"), ":1\r\n");
}

#[test]
fn replica_drops_the_same_slots() {
    let (mut primary, mut replica, mut log) = (keyspace(), keyspace(), Vec::new());
    run(&mut primary, "set a 1 px 10");
    run(&mut primary, "set b 1");
    primary.drop_slots(&tagged(), 7);
    primary.take_log(&mut log);
    apply(&mut replica, &log);
    assert_eq!((replica.len(), replica.expiring(), replica.dropped_version()), (1, 0, 7));
}

#[test]
fn replica_counts_only_reads_for_hot_keys() {
    let mut replica = keyspace();
    replica.is_replica = true;
    apply(&mut replica, b"*2\r\n$4\r\nINCR\r\n$1\r\na\r\n");
    assert_eq!(replica.hot_keys(1).0, 0);
    run(&mut replica, "get a");
    assert_eq!(replica.hot_keys(1).0, 1);
}

#[test]
fn snapshot_omits_foreign_slots_on_request() {
    let (mut source, mut target) = (keyspace(), keyspace());
    run(&mut source, "mset a 1 b 2");
    source.own_slots(&tagged());
    let mut snapshot = source.snapshot(crate::Dialect::default(), &[]);
    snapshot.omit(&source.foreign_slots());
    let file: Vec<u8> = std::iter::from_fn(|| snapshot.next_part()).flatten().collect();
    assert!(crate::Loader::default().receive(&mut target, &file).expect("a valid file"));
    assert_eq!((target.len(), run(&mut target, "exists a")), (1, ":1\r\n".to_owned()));
    assert_eq!(source.len(), 2);
}
