//! A primary and a replica of a linearizable cache, whose disks and connection work only when the
//! test lets them.

use super::{FIRST, Machine, Mode, SECOND, SLOW, exchange, link, view};
use crate::{
    Input, Membership, MigrationResult, Persist, Setup,
    tests::{first_epoch, host::directory},
};
use aof::RealDirectory;
use base::{Duration, Instant, LogIndex, NodeId, RequestId};
use edge::{BatchPiece, CacheReply, CacheRequest, KeysRefusal};
use keyspace::{ClientId, EvictionPolicy, Library, write_command};
use shards::{Acks, AssignedRole, Leading, Move, Position, Purpose, ShardId, StoreName, View};
use std::sync::Arc;
use tempfile::TempDir;

struct Pair {
    primary: Machine,
    replica: Machine,
    link: ClientId,
    _directories: [TempDir; 2],
}

fn linearizable(mode: Mode) -> View {
    let mut view = view(mode, FIRST);
    let map = Arc::make_mut(&mut view.map);
    map.caches.get_mut("default").unwrap().acks = Acks::Durable;
    let shard = Arc::make_mut(map.shards.get_mut(&0).unwrap());
    shard.floor = Some(Position { lineage: 1, epoch: shard.epoch, offset: 0 });
    view
}

fn durable_epoch() -> Leading {
    Leading { acks: Acks::Durable, awaited: [SECOND].into(), ..first_epoch() }
}

fn list_keys() -> CacheRequest {
    CacheRequest::Keys {
        store: 1,
        database: edge::Database::FIRST,
        pattern: "*".into(),
        cursor: 0,
        limit: 10,
        rights: edge::Rights::all(),
    }
}

/// A store with the settings of an eventual cache, which the map must override.
fn store(name: StoreName, directory: &TempDir) -> Machine {
    let directory = Arc::new(RealDirectory::new(directory.path()).unwrap());
    let cluster = Some((Membership::Shards(name), Default::default()));
    let mut setup =
        Setup { cluster, files: Some((directory, Persist::Everysec)), ..Setup::default() };
    setup.settings.eviction = EvictionPolicy::AllKeysLru;
    Machine::new(setup)
}

impl Pair {
    fn new(mode: Mode) -> Self {
        let directories = [directory(), directory()];
        let mut primary = store(FIRST, &directories[0]);
        let mut replica = store(SECOND, &directories[1]);
        primary.order(linearizable(mode), AssignedRole::Lead(durable_epoch()));
        replica.order(linearizable(mode), AssignedRole::Follow(FIRST, LogIndex(2)));
        let link = link(&mut primary, &mut replica);
        replica.run_disk();
        replica.order(linearizable(mode), AssignedRole::Follow(FIRST, LogIndex(2)));
        let mut pair = Self { primary, replica, link, _directories: directories };
        pair.commit();
        pair
    }

    fn exchange(&mut self) {
        exchange(&mut self.primary, &mut self.replica, self.link);
    }

    fn sync_replica(&mut self) {
        self.exchange();
        self.replica.run_disk();
        self.exchange();
    }

    fn commit(&mut self) {
        self.sync_replica();
        self.primary.run_disk();
    }

    fn ask_as_operator(&mut self, request: CacheRequest) -> Option<CacheReply> {
        self.primary.step(Input::Request(RequestId(1), request));
        self.primary.answer.take()
    }

    /// Moves the slot of `b` until the target has everything. The primary never learns how the move
    /// ends.
    fn export_slot(&mut self) {
        self.export_slot_in(linearizable(Mode::Auto));
    }

    fn export_slot_in(&mut self, mut moving: View) {
        let map = Arc::make_mut(&mut moving.map);
        let shard = Arc::make_mut(map.shards.get_mut(&0).unwrap());
        shard.primary.as_mut().unwrap().run = self.primary.report.run;
        let slot = slots::slot(b"b");
        let open = Move { from: 0, to: 1, slots: vec![(slot, slot)], purpose: Purpose::Operator };
        map.moves.open.insert(LogIndex(5), open);
        self.primary
            .order(moving, AssignedRole::Lead(Leading { has_leader: true, ..durable_epoch() }));
        let third = StoreName { node: NodeId(3), number: 1 };
        let target = self.primary.host.connect_store(self.primary.now, third, "10.0.0.3:1");
        self.primary.ask(target, "replconf import 5");
        for _ in 0..3 {
            self.commit();
            self.primary.pass(1);
        }
        self.primary.ask(target, "replconf imported *");
        assert!(self.primary.host.probe().pauses_slots);
    }

    /// Sends commands to the primary, which must not reply yet.
    #[track_caller]
    fn hold(&mut self, commands: &str) -> ClientId {
        let client = self.primary.connect();
        assert_eq!(self.primary.ask(client, commands), "", "{commands}");
        client
    }
}

#[test]
fn no_reply_shows_an_uncommitted_write() {
    for mode in [Mode::Auto, Mode::Single] {
        let mut pair = Pair::new(mode);
        pair.primary.query("config set notify-keyspace-events E$");
        pair.commit();
        let subscriber = pair.primary.begin("subscribe __keyevent@0__:set");
        let watcher = pair.primary.begin("watch b\r\nmulti");
        let mut held = vec![(subscriber, "*3 $7 message"), (watcher, "*-1")];
        for (commands, reply) in [
            ("blmove {b}l b left left 0", "-WRONGTYPE"),
            ("blpop {b}m 0", "*2"),
            ("set b 1\r\nrpush {b}l 1\r\nrpush {b}m 1", "+OK"),
            ("get b", "$1 1"),
            ("mget b b", "*2 $1 1"),
            ("llen b", "-WRONGTYPE"),
            ("set b 2 nx", "$-1"),
            ("keys b", "*1"),
            ("multi\r\nget b\r\nexec", "+OK +QUEUED *1 $1 1"),
            ("eval_ro \"return redis.call('get','b')\" 0", "$1 1"),
        ] {
            held.push((pair.hold(commands), reply));
        }
        assert_eq!(pair.primary.ask(watcher, "exec"), "");
        assert_eq!(pair.primary.query("ping"), "+PONG");
        pair.primary.run_disk();
        pair.exchange();
        for (client, reply) in &held {
            assert_eq!(pair.primary.take(*client), "", "{reply}");
        }
        pair.sync_replica();
        for (client, expected) in held {
            let reply = pair.primary.take(client);
            assert!(reply.starts_with(expected), "{reply} instead of {expected}");
        }
        assert_eq!(pair.primary.query("get b"), "$1 1", "an idle shard replies at once");
    }
}

#[test]
fn steady_events_do_not_starve_commands_of_a_subscriber() {
    let mut pair = Pair::new(Mode::Auto);
    pair.primary.query("config set notify-keyspace-events E$");
    pair.commit();
    let subscriber = pair.primary.begin("subscribe __keyevent@0__:set");
    pair.hold("set b 1");
    assert_eq!(pair.primary.ask(subscriber, "ping"), "");
    // Each write begins before the previous one is committed, so an event is always held.
    for _ in 0..4 {
        pair.sync_replica();
        pair.hold("set b 1");
        pair.primary.run_disk();
    }
    let output = pair.primary.take(subscriber);
    assert!(output.starts_with("*3 $7 message") && output.contains("pong"), "{output}");
    assert_eq!(output.matches("message").count(), 4, "the last event still waits");
}

#[test]
fn disks_work_in_parallel_and_share_one_fsync() {
    let mut pair = Pair::new(Mode::Auto);
    let clients = [pair.hold("incr b"), pair.hold("incr b")];
    pair.sync_replica();
    assert_eq!(clients.map(|client| pair.primary.take(client)), ["", ""]);
    pair.primary.run_disk();
    assert_eq!(clients.map(|client| pair.primary.take(client)), [":1", ":2"]);
}

#[test]
fn expiry_is_committed_before_it_shows() {
    let mut pair = Pair::new(Mode::Auto);
    pair.hold("set b 1 px 10");
    pair.commit();
    pair.primary.pass(20);
    let reader = pair.hold("get b");
    pair.commit();
    assert_eq!(pair.primary.take(reader), "$-1");
}

#[test]
fn unfinished_transaction_shows_nothing() {
    let mut pair = Pair::new(Mode::Auto);
    let client = pair.hold(&format!("multi\r\nincr b\r\neval \"{SLOW}\" 0\r\nexec"));
    pair.primary.idle(100);
    assert_eq!(pair.primary.take(client), "");
    pair.commit();
    assert_eq!(pair.primary.take(client), "+OK +QUEUED +QUEUED *2 :1 $-1");
}

#[test]
fn new_epoch_commits_before_it_serves() {
    let mut pair = Pair::new(Mode::Auto);
    let leading = Leading { epoch: LogIndex(9), ..durable_epoch() };
    pair.primary.order(linearizable(Mode::Auto), AssignedRole::Lead(leading));
    pair.primary.run_disk();
    pair.hold("get b");
}

#[test]
fn reply_that_cannot_commit_closes_its_connection() {
    let lease_end = Instant::START.after(Duration::from_secs(60));
    for (leading, milliseconds) in [
        (Leading { has_replica: false, ..durable_epoch() }, 0),
        (durable_epoch(), 3_001),
        (Leading { lease_end, ..durable_epoch() }, 10_001),
    ] {
        let mut pair = Pair::new(Mode::Auto);
        let clients = [pair.hold("set b 1"), pair.hold("get b")];
        pair.primary.order(linearizable(Mode::Auto), AssignedRole::Lead(leading));
        pair.primary.idle(milliseconds);
        assert_eq!(clients.map(|client| pair.primary.take(client)), ["closed", "closed"]);
    }
}

#[test]
fn commands_without_a_replica_are_rejected_before_they_run() {
    for mode in [Mode::Auto, Mode::Single] {
        let mut pair = Pair::new(mode);
        let alone = Leading { has_replica: false, ..durable_epoch() };
        pair.primary.order(linearizable(mode), AssignedRole::Lead(alone));
        for command in ["set b 1", "get b", "dbsize", "eval \"redis.call('incr','b')\" 0"] {
            let reply = pair.primary.query(command);
            assert!(reply.starts_with("-NOREPLICAS A linearizable cache"), "{command}: {reply}");
        }
        assert_eq!(pair.primary.host.status().cache.keys, 0);
    }
}

#[test]
fn replica_shows_keys_only_after_readonly() {
    for (mode, error) in [(Mode::Auto, "-MOVED"), (Mode::Single, "-MASTERDOWN")] {
        let mut pair = Pair::new(mode);
        pair.replica.query("config set notify-keyspace-events E$");
        let strict = pair.replica.begin("subscribe __keyevent@0__:set");
        let tolerant = pair.replica.begin("readonly\r\nsubscribe __keyevent@0__:set");
        pair.hold("set b 1");
        pair.exchange();
        assert_eq!(pair.replica.take(strict), "");
        assert!(pair.replica.take(tolerant).contains("message"));
        assert!(pair.replica.query("get b").starts_with(error));
        assert!(pair.replica.query("keys *").starts_with("-MASTERDOWN"));
        assert_eq!(pair.replica.query("readonly\r\nget b"), "+OK $1 1");
    }
}

#[test]
fn eviction_is_off_until_the_cache_is_eventual() {
    let mut pair = Pair::new(Mode::Auto);
    assert!(
        pair.primary.query("config set maxmemory-policy allkeys-lfu").contains("evicts no keys")
    );
    assert_eq!(pair.primary.host.status().cache.eviction, "noeviction");
    pair.primary.order(view(Mode::Auto, FIRST), AssignedRole::Lead(first_epoch()));
    assert_eq!(pair.primary.host.status().cache.eviction, "allkeys-lru");
}

#[test]
fn source_shows_no_slot_that_may_have_a_new_owner() {
    let mut pair = Pair::new(Mode::Auto);
    pair.hold("set b 1");
    pair.commit();
    pair.export_slot();
    let (database, part) = Default::default();
    for request in [CacheRequest::Key { database, key: "b".into(), part }, list_keys()] {
        assert_eq!(pair.ask_as_operator(request), Some(CacheReply::Unavailable));
    }
    let readers = ["get b", "keys *", "scan 0", "dbsize", "randomkey"].map(|it| pair.hold(it));
    pair.primary.idle(1001);
    for reader in readers {
        let reply = pair.primary.take(reader);
        assert!(reply.starts_with("-TRYAGAIN"), "{reply}");
    }
}

#[test]
fn script_on_another_slot_lists_no_paused_slot() {
    let mut pair = Pair::new(Mode::Auto);
    pair.hold("set b 1");
    pair.commit();
    pair.export_slot();
    let script = "redis.call('set',KEYS[1],1) return redis.call('keys','*')";
    let client = pair.hold(&format!("eval \"{script}\" 1 f"));
    pair.commit();
    let reply = pair.primary.take(client);
    assert!(reply.starts_with("-ERR"), "{reply}");
}

fn without_slots(shard: ShardId) -> View {
    let mut view = linearizable(Mode::Auto);
    for (id, it) in &mut Arc::make_mut(&mut view.map).shards {
        Arc::make_mut(it).slots = if *id == shard { Vec::new() } else { vec![(0, 16383)] };
    }
    view
}

/// Checks that neither a client nor the restore of a backup can change a library.
#[track_caller]
fn assert_rejects_libraries(pair: &mut Pair, error: &str) {
    for change in ["load code", "delete name", "restore dump", "flush"] {
        let reply = pair.primary.query(&format!("function {change}"));
        assert!(reply.starts_with(error), "{change}: {reply}");
    }
    let library = Library::parse(b"#!lua name=l\n").unwrap();
    let mut commands = Vec::new();
    write_command(&mut commands, library.load_command().into_iter());
    let piece = BatchPiece {
        id: 1,
        offset: 0,
        commands: commands.into(),
        is_last: true,
        ..BatchPiece::default()
    };
    let reply = pair.ask_as_operator(CacheRequest::Import { store: 1, piece });
    let refusal = KeysRefusal::NotServing("its slots are moving, or it has none".to_owned());
    assert_eq!(reply, Some(CacheReply::Import(Err(refusal))));
}

#[test]
fn library_change_that_a_new_shard_would_miss_fails() {
    const ERROR: &str = "-TRYAGAIN A shard is being added";
    let mut pair = Pair::new(Mode::Auto);
    let client = pair.primary.begin("multi\r\nset f 1\r\nfunction flush");
    pair.hold("set b 1");
    pair.commit();
    pair.export_slot_in(without_slots(1));
    assert_rejects_libraries(&mut pair, ERROR);
    assert!(pair.primary.ask(client, "exec").contains(ERROR));
}

#[test]
fn library_change_that_a_move_would_overwrite_fails() {
    let mut pair = Pair::new(Mode::Auto);
    pair.primary.order(without_slots(0), AssignedRole::Lead(durable_epoch()));
    assert_rejects_libraries(&mut pair, "-TRYAGAIN This shard gets its libraries");
}

#[test]
fn library_change_waits_for_any_other_move() {
    let mut pair = Pair::new(Mode::Auto);
    pair.hold("set b 1");
    pair.commit();
    pair.export_slot();
    let client = pair.hold("function flush");
    pair.primary.order(linearizable(Mode::Auto), AssignedRole::Lead(durable_epoch()));
    pair.commit();
    assert_eq!(pair.primary.take(client), "+OK");
}

#[test]
fn operator_lists_no_key_that_cannot_commit() {
    let alone = Leading { has_replica: false, ..durable_epoch() };
    for (leading, milliseconds) in [(alone, 0), (durable_epoch(), 3_001)] {
        let mut pair = Pair::new(Mode::Auto);
        assert!(matches!(pair.ask_as_operator(list_keys()), Some(CacheReply::Keys(..))));
        pair.hold("set b 1");
        pair.primary.order(linearizable(Mode::Auto), AssignedRole::Lead(leading));
        pair.primary.idle(milliseconds);
        assert_eq!(pair.ask_as_operator(list_keys()), Some(CacheReply::Unavailable));
    }
}

#[test]
fn migrate_replies_after_its_deletion_is_committed() {
    let mut pair = Pair::new(Mode::Single);
    pair.hold("set b 1");
    pair.commit();
    let client = pair.hold("migrate 127.0.0.1 1 b 0 0");
    let replies = vec![Ok("OK".to_owned()); 2];
    pair.primary.step(Input::Migrated(MigrationResult { replies, failure: None }));
    assert_eq!(pair.primary.take(client), "");
    pair.commit();
    assert_eq!(pair.primary.take(client), "+OK");
}

/// A pair whose background expiry rests, so that only commands remove what `write` lets expire
/// after 20 ms.
fn pair_between_sweeps(write: &str) -> Pair {
    let mut pair = Pair::new(Mode::Auto);
    pair.hold("set f 1 px 1");
    pair.hold(write);
    pair.commit();
    pair.primary.idle(2);
    pair.commit();
    pair
}

#[test]
fn listing_commits_the_expiry_of_omitted_keys() {
    for (command, reply) in [("keys *", "*0"), ("scan 0", "*2 $1 0 *0")] {
        let mut pair = pair_between_sweeps("set b 1 px 20");
        pair.primary.idle(30);
        assert_eq!(pair.primary.query("dbsize"), ":1");
        let reader = pair.hold(command);
        pair.commit();
        assert_eq!(pair.primary.take(reader), reply);
        assert_eq!(pair.replica.host.status().cache.keys, 0);
    }
}

#[test]
fn write_pause_delays_reads_of_expired_keys() {
    let mut pair = pair_between_sweeps("set b 1 px 20\r\nset {b}live 1");
    assert_eq!(pair.primary.query("client pause 1000 write"), "+OK");
    pair.primary.idle(30);
    let readers = ["get b", "keys b"].map(|it| pair.hold(it));
    assert_eq!(pair.primary.query("get {b}live"), "$1 1");
    assert_eq!(pair.primary.host.status().cache.keys, 2);
    pair.primary.query("client unpause");
    pair.primary.idle(1);
    pair.commit();
    assert_eq!(readers.map(|it| pair.primary.take(it)), ["$-1", "*0"]);
}

#[test]
fn key_of_a_paused_slot_expires_only_after_the_move() {
    let mut pair = Pair::new(Mode::Auto);
    pair.primary.query("config set notify-keyspace-events Ex");
    pair.hold("set b 1 px 200");
    pair.commit();
    let subscriber = pair.primary.begin("subscribe __keyevent@0__:expired");
    pair.export_slot();
    pair.primary.idle(300);
    pair.commit();
    assert_eq!(pair.primary.take(subscriber), "");
    pair.primary.order(linearizable(Mode::Auto), AssignedRole::Lead(durable_epoch()));
    pair.primary.idle(1);
    pair.commit();
    assert!(pair.primary.take(subscriber).contains("message"), "the move is cancelled");
}

#[test]
fn watch_notices_an_expired_field_before_the_sweep() {
    let hash = "hset b x 1 y 2\r\nhpexpire b 20 fields 1 x";
    let mut pair = pair_between_sweeps(hash);
    let watcher = pair.primary.begin("watch b\r\nmulti");
    pair.primary.idle(30);
    assert_eq!(pair.primary.ask(watcher, "exec"), "");
    pair.commit();
    assert_eq!(pair.primary.take(watcher), "*-1");

    for (change, reply) in [("ping", "*-1"), ("hpersist b fields 1 x", "*0")] {
        let mut eventual = Machine::new(Setup::default());
        eventual.query(&format!("{hash}\r\n{change}\r\nclient pause 1000 write"));
        let watcher = eventual.begin("watch b\r\nmulti");
        eventual.pass(30);
        assert_eq!(eventual.ask(watcher, "exec"), reply, "{change}");
    }
}
