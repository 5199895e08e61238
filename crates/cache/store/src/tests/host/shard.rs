//! The stores of one shard, with orders that the test gives in place of their nodes.

mod linearizable;
mod moves;
mod old_files;
mod relayed;

use super::Machine;
use crate::{
    AccountReply, BusHost, DiskOutput, Input, Membership, Persist, Setup, commands::run_internally,
    tests::first_epoch,
};
use base::{LogIndex, NodeId, Now, RequestId, Rng};
use edge::{BatchPiece, CacheReply, CacheRequest};
use keyspace::ClientId;
use shards::{
    Acks, AssignedRole, Cause, Leading, Loss, Map, NodeStores, NodeView, Order, Policy, Primary,
    Shard, StoreName, Switch, Veto, View,
};
use slots::{Bus, NodeAddress};
use std::{mem, sync::Arc, task::Waker};

const FIRST: StoreName = StoreName { node: NodeId(1), number: 1 };
const SECOND: StoreName = StoreName { node: NodeId(2), number: 1 };
/// Lua code that takes several turns.
const SLOW: &str = "for i = 1, 2000 do redis.call('ping') end";

#[derive(Clone, Copy, PartialEq)]
enum Mode {
    Auto,
    Single,
}

/// Three nodes. In `auto` mode, the tested shard has the key `b`, and a second one has the key `a`.
fn view(mode: Mode, primary: StoreName) -> View {
    let policy = Policy { is_single: mode == Mode::Single, ..Policy::default() };
    let node = |number| {
        let stores = NodeStores {
            cache: "default".into(),
            zone: "".into(),
            ip: Some([10, 0, 0, number].into()),
            hostname: "".into(),
            ports: vec![6379],
            memory_mib: 64,
            policy,
            has_bus: false,
            keeps_replicas: false,
        };
        (
            NodeId(number.into()),
            NodeView { stores, is_up: true, is_leaving: false, unfit: Default::default() },
        )
    };
    let mut map = Map::default();
    map.voters.current = [1, 2, 3].map(NodeId).into();
    map.caches.insert("default".into(), policy);
    let last = if mode == Mode::Single { 16383 } else { 9999 };
    map.shards.insert(0, shard((0, last), vec![FIRST, SECOND], primary));
    if mode == Mode::Auto {
        let third = StoreName { node: NodeId(3), number: 1 };
        map.shards.insert(1, shard((10000, 16383), vec![third], third));
    }
    View { map: Arc::new(map), nodes: [1, 2, 3].map(node).into(), ..View::default() }
}

fn shard(slots: (u16, u16), stores: Vec<StoreName>, store: StoreName) -> Arc<Shard> {
    Arc::new(Shard {
        cache: "default".into(),
        lineage: 1,
        version: LogIndex(2),
        slots: vec![slots],
        stores,
        epoch: LogIndex(2),
        primary: Some(Primary { store, run: 0, position: None, cause: Cause::First, unix_ms: 0 }),
        is_frozen: false,
        is_linearizable: false,
        lost_nodes: [].into(),
        former_primary: None,
        in_sync: Default::default(),
        floor: None,
    })
}

impl Machine {
    fn member(mode: Mode, name: StoreName) -> Self {
        let membership = match mode {
            Mode::Auto => Membership::Shards(name),
            Mode::Single => Membership::Single(name),
        };
        let cluster = Some((membership, Default::default()));
        let mut machine = Self::new(Setup { cluster, ..Setup::default() });
        let role = if name == FIRST {
            AssignedRole::Lead(first_epoch())
        } else {
            AssignedRole::Follow(FIRST, LogIndex(2))
        };
        machine.order(view(mode, FIRST), role);
        machine
    }

    fn order(&mut self, view: View, role: AssignedRole) {
        let (number, run) = (self.report.order + 1, self.report.run);
        let order = Order { number, run, view: Arc::new(view), role, mode: None };
        self.step(Input::Order(Box::new(order)));
    }

    /// Lets time pass. The store wakes up only at its deadlines.
    fn idle(&mut self, milliseconds: u64) {
        for _ in 0..milliseconds {
            self.pass(1);
            if self.host.deadline().is_some_and(|due| due <= self.now.instant) {
                self.step(Input::Wake);
            }
        }
    }

    /// Sends commands on a new connection, and returns it.
    fn begin(&mut self, commands: &str) -> ClientId {
        let client = self.connect();
        self.ask(client, commands);
        client
    }

    fn query(&mut self, commands: &str) -> String {
        let client = self.connect();
        self.ask(client, commands)
    }

    /// Lets the store lead the next epoch, with the keys that it has.
    fn promote(&mut self, mode: Mode, name: StoreName) {
        self.order(
            view(mode, name),
            AssignedRole::Lead(Leading { epoch: LogIndex(9), ..first_epoch() }),
        );
    }
}

/// Connects a replica to its primary. Returns the primary's end of the connection.
fn link(primary: &mut Machine, replica: &mut Machine) -> ClientId {
    let client = primary.host.connect_store(primary.now, SECOND, "10.0.0.2:1");
    // The replica must have dialed.
    replica.idle(200);
    replica.step(Input::PrimaryOpened);
    exchange(primary, replica, client);
    client
}

fn exchange(primary: &mut Machine, replica: &mut Machine, client: ClientId) {
    for _ in 0..10 {
        primary.step(Input::Received(client, &mem::take(&mut replica.to_primary)));
        if let Some(encoding) = primary.encoding.take().and_then(|it| it.run()) {
            primary.step(Input::Encoded(encoding));
        }
        replica.step(Input::FromPrimary(&primary.raw.remove(&client).unwrap_or_default()));
    }
}

#[test]
fn script_that_has_written_outlasts_replica_lease_and_role() {
    let script = format!(
        "eval \"redis.call('incr','b') {SLOW} redis.call('get','b') redis.call('incr','b')\" 0"
    );
    let transaction = format!("multi\r\nincr b\r\neval \"{SLOW}\" 0\r\nincr b\r\nexec");
    let alone = Leading { acks: Acks::Replica, has_replica: false, ..first_epoch() };
    let changes = [
        (FIRST, AssignedRole::Lead(alone)),
        (FIRST, AssignedRole::Wait),
        (SECOND, AssignedRole::Follow(SECOND, LogIndex(3))),
    ];
    for mode in [Mode::Auto, Mode::Single] {
        for commands in [&script, &transaction] {
            for (primary, role) in changes.clone() {
                let mut machine = Machine::member(mode, FIRST);
                let client = machine.begin(commands);
                machine.order(view(mode, primary), role);
                machine.idle(100);
                assert!(machine.take(client).starts_with("closed"), "the outcome is unknown");
                machine.promote(mode, FIRST);
                assert_eq!(machine.query("get b"), "$1 2", "{commands}");
            }
        }
    }
}

#[test]
fn earlier_script_does_not_exempt_a_first_write() {
    let mut machine = Machine::member(Mode::Auto, FIRST);
    let client = machine.begin("eval \"redis.call('incr','b')\" 0");
    machine.ask(client, &format!("eval \"{SLOW} redis.call('incr','b')\" 0"));
    let alone = Leading { acks: Acks::Replica, has_replica: false, ..first_epoch() };
    machine.order(view(Mode::Auto, FIRST), AssignedRole::Lead(alone));
    machine.idle(100);
    assert!(machine.take(client).starts_with("-NOREPLICAS"));
    assert_eq!(machine.query("get b"), "$1 1");
}

#[test]
fn script_that_has_written_reaches_no_other_shard() {
    let mut machine = Machine::member(Mode::Auto, FIRST);
    let reply = machine.query("eval \"redis.call('incr','b') redis.call('incr','a')\" 0");
    assert!(reply.contains("non local key"), "{reply}");
}

#[test]
fn end_of_lease_releases_clients_and_their_caches() {
    for (mode, error) in [(Mode::Auto, "-CLUSTERDOWN"), (Mode::Single, "-READONLY")] {
        let mut machine = Machine::member(mode, FIRST);
        let blocked = ["blpop b 0", "xread block 0 streams b $"].map(|it| machine.begin(it));
        let waiting = machine.begin("wait 1 0");
        let caching = machine.begin("hello 3\r\nclient tracking on\r\nget b");
        let subscriber = machine.begin("subscribe __keyevent@0__:expired");
        machine.idle(2999);
        assert!(machine.received.is_empty());
        machine.idle(1);
        assert_eq!(machine.take(caching), ">2 $10 invalidate _");
        machine.idle(1000);
        assert!(blocked.iter().all(|client| machine.take(*client).starts_with(error)));
        assert_eq!(machine.take(waiting), ":0");
        assert_eq!(machine.take(subscriber).starts_with("closed"), mode == Mode::Single);
    }
}

#[test]
fn state_is_fail_until_the_lease_returns() {
    let mut machine = Machine::member(Mode::Auto, FIRST);
    machine.idle(4000);
    assert!(machine.query("cluster info").contains("cluster_state:fail"));
    assert!(machine.host.status().cache.is_cluster_down);
    let lease_end = machine.now.instant.after(shards::LEASE);
    machine
        .order(view(Mode::Auto, FIRST), AssignedRole::Lead(Leading { lease_end, ..first_epoch() }));
    assert!(machine.query("cluster info").contains("cluster_state:ok"));
    assert!(!machine.host.status().cache.is_cluster_down);
}

#[test]
fn replica_is_down_without_primary_or_most_voters() {
    let mut machine = Machine::member(Mode::Auto, SECOND);
    assert!(!machine.host.status().cache.is_cluster_down);
    let mut failed = view(Mode::Auto, FIRST);
    failed.reports.insert(0, [2, 3].map(NodeId).into());
    let mut isolated = view(Mode::Auto, FIRST);
    for (id, node) in &mut isolated.nodes {
        node.is_up = *id == SECOND.node;
    }
    // Clients refuse to start with the state `fail`, and the other shards still work after a
    // failure.
    for (view, state) in [(failed, "cluster_state:ok"), (isolated, "cluster_state:fail")] {
        machine.order(view, AssignedRole::Follow(FIRST, LogIndex(2)));
        assert!(machine.host.status().cache.is_cluster_down);
        assert!(machine.query("cluster info").contains(state));
    }
}

#[test]
fn handover_closes_all_subscribers_but_those_of_sentinel() {
    let mut machine = Machine::member(Mode::Single, FIRST);
    let closed =
        ["psubscribe __keyevent@*", "subscribe +switch-master news"].map(|it| machine.begin(it));
    let of_sentinel = machine.begin("subscribe +switch-master -sdown");
    machine.order(view(Mode::Single, SECOND), AssignedRole::Follow(SECOND, LogIndex(3)));
    assert!(closed.iter().all(|client| machine.take(*client).contains("closed")));
    assert!(machine.take(of_sentinel).ends_with("default 10.0.0.1 6379 10.0.0.2 6379"));
}

/// The commands are those of the two handshakes of `StackExchange.Redis`.
#[test]
fn info_says_sentinel_only_to_clients_of_sentinel() {
    let ask = |machine: &mut Machine, first: &str| {
        machine.query(&format!("{first}\r\nsentinel masters\r\ninfo replication\r\ninfo server"))
    };
    for store in [FIRST, SECOND] {
        let mut machine = Machine::member(Mode::Single, store);
        for login in ["", "hello 3"] {
            let info = ask(&mut machine, login);
            assert!(info.contains("redis_mode:sentinel") && !info.contains("role:"), "{info}");
        }
        let info = ask(&mut machine, "client setname shop");
        assert!(info.contains("redis_mode:standalone") && info.contains("role:"), "{info}");
        let master = "master0:name=default,status=ok,address=10.0.0.1:6379,slaves=1,sentinels=3";
        assert!(machine.query("info sentinel").contains(master));
        assert!(!machine.query("info").contains(master));
    }
    let mut sharded = Machine::member(Mode::Auto, FIRST);
    assert!(ask(&mut sharded, "").contains("redis_mode:cluster"));
    assert!(!sharded.query("info sentinel").contains("Sentinel"));
}

#[test]
fn successor_reports_a_client_write_during_an_import() {
    let client_writes = |machine: &mut Machine, id, line: &str| {
        let mut commands = Vec::new();
        if !line.is_empty() {
            keyspace::write_command(&mut commands, line.split(' ').map(str::as_bytes));
        }
        let piece =
            BatchPiece { id, commands: commands.into(), is_last: true, ..BatchPiece::default() };
        machine.step(Input::Request(RequestId(1), CacheRequest::Import { store: 1, piece }));
        match machine.answer.take() {
            Some(CacheReply::Import(Ok(result))) => result.client_writes,
            other => panic!("{other:?}"),
        }
    };
    for (command, expected) in [("get b", 0), ("set b 2", 1)] {
        let mode = Mode::Single;
        let [mut primary, mut replica] = [FIRST, SECOND].map(|it| Machine::member(mode, it));
        let client = link(&mut primary, &mut replica);
        primary.query("set before 1");
        client_writes(&mut primary, 7, "");
        client_writes(&mut primary, 7, "SET b 1");
        // The setting is a second note in the same part of the stream.
        primary.query(&format!("{command}\r\nconfig set notify-keyspace-events Ex"));
        exchange(&mut primary, &mut replica, client);
        replica.promote(mode, SECOND);
        assert_eq!(client_writes(&mut replica, 7, ""), expected, "{command}");
        assert_eq!(client_writes(&mut replica, 8, ""), 0, "a later import");
    }
}

#[test]
fn key_events_hold_on_the_successor() {
    for mode in [Mode::Auto, Mode::Single] {
        let [mut primary, mut replica] = [FIRST, SECOND].map(|it| Machine::member(mode, it));
        primary.query("config set notify-keyspace-events Kg");
        let client = link(&mut primary, &mut replica);
        assert!(replica.query("config get notify*").ends_with(" gK"), "after a full sync");
        replica.query("config set notify-keyspace-events A");
        replica.step(Input::PrimaryClosed("reset".to_owned()));
        primary.step(Input::Closed { client, is_too_slow: false });
        let client = link(&mut primary, &mut replica);
        assert!(replica.query("config get notify*").ends_with(" gK"), "after a partial sync");
        primary.query("config set notify-keyspace-events Ex\r\nset b 1 px 500");
        exchange(&mut primary, &mut replica, client);
        replica.promote(mode, SECOND);
        let subscriber = replica.begin("subscribe __keyevent@0__:expired");
        replica.idle(300);
        assert!(replica.take(subscriber).ends_with("expired $1 b"));
    }
}

#[test]
fn replica_connects_and_confirms_during_client_pause() {
    let [mut primary, mut replica] = [FIRST, SECOND].map(|it| Machine::member(Mode::Auto, it));
    primary.query("set b 1\r\nclient pause 9000 all");
    link(&mut primary, &mut replica);
    primary.order(view(Mode::Auto, FIRST), AssignedRole::Lead(first_epoch()));
    assert_eq!(primary.report.replicas[&SECOND].offset, primary.host.status().cache.offset);
}

#[test]
fn client_pause_freezes_expiry_eviction_and_offset() {
    let mut machine = Machine::member(Mode::Single, FIRST);
    machine.query(
        "set a 1 px 100\r\nhset h f 1 g 1\r\nhpexpire h 100 fields 1 f\r\nclient pause 1500 write",
    );
    machine.query("config set maxmemory-policy allkeys-lru maxmemory 1");
    let before = machine.host.status().cache;
    machine.idle(1400);
    assert_eq!(machine.query("get a\r\nexists a\r\nhget h f\r\nwait 1 1"), "$-1 :0 $-1");
    let during = machine.host.status().cache;
    assert_eq!((during.keys, during.offset), (2, before.offset));
    machine.idle(200);
    assert_eq!(machine.host.status().cache.keys, 0);
}

/// Otherwise the replicas would add to the old value.
#[test]
fn write_behind_client_pause_removes_its_expired_key() {
    let mut machine = Machine::member(Mode::Single, FIRST);
    machine.query("set a 5 px 100\r\nclient pause 1000 write");
    machine.idle(200);
    let reply =
        machine.query("client unpause\r\nmulti\r\nclient pause 1000 write\r\nincr a\r\nexec");
    assert!(reply.ends_with("+OK :1"), "{reply}");
    assert_eq!(machine.host.status().cache.expired, 1);
}

#[test]
fn clients_cannot_publish_events_of_sentinel() {
    let mut machine = Machine::member(Mode::Single, FIRST);
    let listener = machine.begin("psubscribe *");
    for commands in [
        "publish +switch-master x",
        "publish -SDOWN x",
        "publish failover-end x",
        "multi\r\npublish +sentinel x\r\nexec",
        "eval \"redis.call('publish','+slave','x')\" 0",
    ] {
        assert!(machine.query(commands).contains("reserved for Sentinel"), "{commands}");
    }
    assert_eq!(machine.take(listener), "");
    assert_eq!(machine.query("publish +4930123 x"), ":1");
    assert_eq!(Machine::member(Mode::Auto, FIRST).query("publish +switch-master x"), ":0");
}

#[test]
fn diverged_replica_reports_it_and_copies_all_keys() {
    let [mut primary, mut replica] = [FIRST, SECOND].map(|it| Machine::member(Mode::Single, it));
    let client = link(&mut primary, &mut replica);
    run_internally(
        &mut replica.host.store.state.keyspace,
        keyspace::Database::FIRST,
        &[b"set", b"b", b"stray"],
    );
    primary.query("lpush b x");
    replica.host.store.receive_from_primary(&primary.raw.remove(&client).expect("the write"));
    let event = replica.host.store.state.replication.take_event();
    assert!(matches!(event, Some(crate::ReplicationEvent::Diverged { .. })), "{event:?}");
    replica.step(Input::Wake);
    assert_eq!(replica.report.key_state, shards::KeyState::Empty, "it must not be promoted");
    replica.idle(1000);
    assert!(replica.query("role").contains("connecting"));
    link(&mut primary, &mut replica);
    replica.promote(Mode::Single, SECOND);
    assert_eq!(replica.query("lpop b"), "$1 x");
}

/// The node was restarted with `auto`, but the map still has the single shard.
#[test]
fn other_databases_stay_empty_before_sharding() {
    for (mode, is_rejected) in [(Mode::Auto, true), (Mode::Single, false)] {
        let mut primary = Machine::member(mode, FIRST);
        primary.order(view(Mode::Single, FIRST), AssignedRole::Lead(first_epoch()));
        assert_eq!(primary.query("set b 1"), "+OK");
        for commands in [
            "select 1\r\nset a 1",
            "multi\r\nselect 1\r\nrpush c 1\r\nexec",
            "eval \"redis.call('select', 1) redis.call('incr', 'a')\" 0",
            "copy b b db 2",
            "move b 3",
            "swapdb 0 4",
        ] {
            let reply = primary.query(commands);
            assert_eq!(reply.contains("about to be sharded"), is_rejected, "{commands}: {reply}");
        }
    }
}

#[test]
fn wrong_password_for_primaries_vetoes_a_release() {
    let address = NodeAddress { ip: None, port: 1, plain_port: 0, bus_port: 2 };
    let mut bus =
        Bus::new(slots::Settings::new(address), None, Now::START, Rng::from_seed([2; 32]));
    bus.seal(Now::START, 0);
    let bus = BusHost::new(Now::START.instant, bus, Vec::new(), Waker::noop().clone());
    let cluster = Some((Membership::Bus(bus.shared().clone(), FIRST), Default::default()));
    let primary_login = Some(("replica".to_owned(), "secret".to_owned()));
    let mut machine = Machine::new(Setup { cluster, primary_login, ..Setup::default() });
    let right = AccountReply::Right { user: "replica".into(), revision: base::Revision::default() };
    for (number, reply, is_vetoed) in [(1, AccountReply::Wrong, true), (2, right, false)] {
        let mut releasing = view(Mode::Auto, FIRST);
        Arc::make_mut(&mut releasing.map).switches.last = Some(Switch {
            id: LogIndex(number),
            cache: "default".into(),
            is_adoption: false,
            stores: [FIRST].into(),
            outcome: None,
        });
        let order = Order {
            number,
            run: machine.report.run,
            view: Arc::new(releasing),
            role: AssignedRole::Wait,
            mode: Some(shards::Mode::Releasing),
        };
        machine.step(Input::Order(Box::new(order)));
        assert!(machine.report.switch.is_none(), "the store waits for its node");
        let request = machine.account_request.take().expect("a password check");
        machine.step(Input::Account(request.client, reply));
        let answer = machine.report.switch.take().expect("an answer");
        assert_eq!(answer.1 == Err(Veto::NoLogin), is_vetoed);
    }
}

#[test]
fn acknowledged_copy_makes_room_for_dropped_slots() {
    let directory = super::directory();
    let copy = |offset: u8| {
        directory.path().join(format!("lost+found/keys-of-shard-0-before-2-1-{offset}"))
    };
    for offset in 0..8 {
        std::fs::create_dir_all(copy(offset)).expect("created");
    }
    let files = Arc::new(aof::RealDirectory::new(directory.path()).expect("a directory"));
    let cluster = Some((Membership::Shards(FIRST), Default::default()));
    let mut machine = Machine::new(Setup {
        cluster,
        files: Some((files, Persist::Everysec)),
        ..Setup::default()
    });
    machine.order(view(Mode::Auto, FIRST), AssignedRole::Lead(first_epoch()));
    assert_eq!(machine.query("set b 1"), "+OK");
    let mut worker = machine.worker.take().expect("the keys are loaded");
    for is_acknowledged in [false, true] {
        // The slot of `b` belongs to the other shard, and no move explains that.
        let mut recovered = view(Mode::Auto, FIRST);
        let map = Arc::make_mut(&mut recovered.map);
        map.version = LogIndex(3 + u64::from(is_acknowledged));
        for (shard, slots) in map.shards.values_mut().zip([(0, 99), (100, 16383)]) {
            Arc::make_mut(shard).slots = vec![slots];
        }
        let epoch = LogIndex(2);
        map.losses.push(Loss {
            shard: 0,
            lineage: 1,
            epoch,
            kept: None,
            unix_ms: 0,
            state: if is_acknowledged {
                shards::LossState::Acknowledged
            } else {
                shards::LossState::Open
            },
        });
        let lease_end = machine.now.instant.after(shards::LEASE);
        machine.order(recovered, AssignedRole::Lead(Leading { lease_end, ..first_epoch() }));
        worker.step(machine.now, mem::take(&mut machine.jobs));
        while let Some(output) = worker.poll() {
            if let DiskOutput::Report(report) = output {
                machine.step(Input::Disk(report));
            }
        }
        assert_eq!(copy(0).exists(), !is_acknowledged);
        let replica = machine.host.connect_store(machine.now, SECOND, "10.0.0.2:1");
        machine.ask(replica, "replconf follow 2:1");
        let is_admitted = machine.host.store.state.replication.replicas().next().is_some();
        assert_eq!(is_admitted, is_acknowledged, "replicas wait for the new copy");
        machine.pass(6000);
    }
}
