//! Redirects of clients, and commands that move slots. Two stores form a cluster in memory.

use crate::{BusHost, BusInput, BusOrder, BusOutput, Facts, PreferredEndpoint, Store};
use base::{Duration, Now, Rng};
use keyspace::ClientId;
use slots::{Bus, LinkId, Message, NodeAddress, NodesFile, Publication, Settings, StoreId};
use std::{collections::BTreeMap, net::IpAddr, task::Waker};

const IDS: [&str; 2] =
    ["1111111111111111111111111111111111111111", "2222222222222222222222222222222222222222"];
const ADDRESS: IpAddr = IpAddr::V4(std::net::Ipv4Addr::LOCALHOST);

/// A store with its cluster bus.
struct TestStore {
    bus: BusHost,
    clients: Store,
    client: ClientId,
}

impl TestStore {
    fn start(number: usize) -> Self {
        // The first store owns the slots 0 to 9999, and the second store the slots 10000 to 16000.
        // The other slots have no owner.
        let line = |other: usize, slots: &str| {
            let myself = if other == number { "myself," } else { "" };
            let port = other + 1;
            format!(
                "{} {ADDRESS}:{port}@{port} {myself}master - 0 0 {port} connected {slots}\n",
                IDS[other]
            )
        };
        let file = NodesFile::parse((line(0, "0-9999") + &line(1, "10000-16000")).as_bytes());
        let port = number as u16 + 1;
        let mut settings =
            Settings::new(NodeAddress { ip: Some(ADDRESS), port, plain_port: 0, bus_port: port });
        settings.require_full_coverage = false;
        let rng = Rng::from_seed([number as u8; 32]);
        let bus = Bus::new(settings, Some(&file.expect("valid")), Now::START, rng);
        let allowed = vec!["127.0.0.1".parse().expect("a network")];
        let bus = BusHost::new(Now::START.instant, bus, allowed, Waker::noop().clone());
        let facts = Facts { run_id: "0".repeat(40), ..Facts::default() };
        let mut clients = Store::new(Now::START, Rng::from_seed([9; 32]), facts);
        clients.join_cluster(
            crate::Membership::Bus(bus.shared().clone(), super::NAME),
            PreferredEndpoint::Ip,
        );
        let client = clients.connect("127.0.0.1:50000", "127.0.0.1:7010");
        Self { bus, clients, client }
    }
}

/// The two stores, and the connections between them.
struct Cluster {
    stores: [TestStore; 2],
    /// Connections between the stores. Each entry maps a store index and a link id to the link id
    /// at the other store.
    links: BTreeMap<(usize, LinkId), LinkId>,
    now: Now,
}

impl Cluster {
    fn start() -> Self {
        let mut cluster = Self::restarting();
        cluster.advance(Duration::from_secs(20));
        cluster
    }

    /// Stores that have just started, and therefore refuse commands for a while.
    fn restarting() -> Self {
        let stores = [TestStore::start(0), TestStore::start(1)];
        Self { stores, links: BTreeMap::new(), now: Now::START }
    }

    fn advance(&mut self, time: Duration) {
        let end = self.now.after(time);
        while self.now.instant < end.instant {
            self.tick();
            self.exchange();
        }
    }

    /// Wakes both buses 100 ms later, and leaves their outputs waiting.
    fn tick(&mut self) {
        self.now = self.now.after(Duration::from_millis(100));
        for TestStore { bus, clients, .. } in &mut self.stores {
            clients.begin_turn(self.now);
            clients.obey_bus(BusOrder::Report);
            bus.step(self.now, BusInput::Wake);
        }
    }

    /// Carries out the outputs of both stores until there are none.
    fn exchange(&mut self) {
        let now = self.now;
        while let Some((number, output)) =
            (0..2).find_map(|number| Some((number, self.stores[number].bus.poll(now)?)))
        {
            self.carry_out(number, output);
        }
    }

    fn carry_out(&mut self, number: usize, output: BusOutput) {
        let (now, other) = (self.now, 1 - number);
        match output {
            BusOutput::Connect(link, _) => {
                let end = self.stores[other].bus.accept(now, ADDRESS, ADDRESS).expect("allowed");
                self.links.insert((number, link), end);
                self.links.insert((other, end), link);
                self.stores[number].bus.step(now, BusInput::Opened(link));
            }
            BusOutput::Send(link, frame) => {
                let message = Message::decode(&frame).expect("valid");
                let end = self.links[&(number, link)];
                self.stores[other].bus.step(now, BusInput::Received(end, message));
            }
            BusOutput::Save { .. } => self.stores[number].bus.step(now, BusInput::Saved),
            BusOutput::Order(order) => self.stores[number].clients.obey_bus(order),
            BusOutput::Disconnect(_) | BusOutput::FindNodes | BusOutput::Notice(_) => {}
        }
    }

    /// Moves the slot of `MINE` to the second store.
    fn move_slot(&mut self) -> u16 {
        let slot = slots::slot(MINE.as_bytes());
        for change in [format!("importing {}", IDS[0]), format!("node {}", IDS[1])] {
            assert_eq!(self.ask(1, &format!("cluster setslot {slot} {change}")), "+OK");
        }
        self.exchange();
        slot
    }

    /// Sends lines to a store, and returns the replies.
    fn ask(&mut self, number: usize, lines: &str) -> String {
        let TestStore { clients, client, .. } = &mut self.stores[number];
        clients.begin_turn(self.now);
        clients.receive(*client, format!("{lines}\r\n").as_bytes());
        self.replies(number)
    }

    fn replies(&mut self, number: usize) -> String {
        let mut text = String::new();
        while let Some((_, output)) = self.stores[number].clients.take_output() {
            text += &String::from_utf8_lossy(output);
        }
        text.replace("\r\n", " ").trim_end().to_owned()
    }
}

/// A key in slot 12182, which the second store owns.
const THEIRS: &str = "foo";
/// A key in slot 5061, which the first store owns.
const MINE: &str = "bar";
const SORT_BY_DENIED: &str = "-ERR BY option of SORT denied in Cluster mode when keys formed by the pattern may be in different slots.";

#[test]
fn commands_are_redirected_as_by_redis() {
    let mut cluster = Cluster::start();
    let free =
        (0..).map(|number| format!("free{number}")).find(|key| slots::slot(key.as_bytes()) > 16000);
    let free = free.expect("a key without an owner");
    for (command, reply) in [
        (format!("set {MINE} 1"), "+OK"),
        (format!("get {MINE}"), "$1 1"),
        (format!("get {THEIRS}"), "-MOVED 12182 127.0.0.1:2"),
        (format!("get {free}"), "-CLUSTERDOWN Hash slot not served"),
        (format!("mget {MINE} {THEIRS}"), "-CROSSSLOT Keys in request don't hash to the same slot"),
        ("ping".to_owned(), "+PONG"),
        (format!("rpush {{{MINE}}}list a b"), ":2"),
        (format!("mset {{{MINE}}}a 2 {{{MINE}}}b 1"), "+OK"),
        (
            format!("sort {{{MINE}}}list by {{{MINE}}}* get # get {{{MINE}}}*"),
            "*4 $1 b $1 1 $1 a $1 2",
        ),
        (format!("sort {MINE} by w_*"), SORT_BY_DENIED),
        (format!("sort {MINE} by {{{THEIRS}}}*"), SORT_BY_DENIED),
        // An element can bring its own hash tag.
        (format!("sort {MINE} by *{{{MINE}}}"), SORT_BY_DENIED),
        (format!("sort {MINE} by {MINE}*"), SORT_BY_DENIED),
        (format!("sort {MINE} get # get w_*"), &SORT_BY_DENIED.replace("BY", "GET")),
        (format!("del {{{MINE}}}list {{{MINE}}}a {{{MINE}}}b"), ":3"),
        (
            format!("eval 'return redis.call(\"get\", KEYS[1])' 1 {THEIRS}"),
            "-MOVED 12182 127.0.0.1:2",
        ),
        (
            format!("multi\r\nget {THEIRS}\r\nexec"),
            "+OK -MOVED 12182 127.0.0.1:2 -EXECABORT Transaction discarded because of previous errors.",
        ),
        (format!("ssubscribe {THEIRS}"), "-MOVED 12182 127.0.0.1:2"),
    ] {
        assert_eq!(cluster.ask(0, &command), reply, "{command}");
    }
}

/// The store gets a new slot map only after the nodes file is saved. A client that waits for
/// `cluster_state:ok` must not be refused meanwhile.
#[test]
fn state_is_ok_only_once_the_store_serves() {
    let mut cluster = Cluster::restarting();
    let is_ok = |cluster: &mut Cluster| cluster.ask(0, "cluster info").contains("cluster_state:ok");
    while !is_ok(&mut cluster) {
        cluster.exchange();
        cluster.tick();
    }
    assert_eq!(cluster.ask(0, &format!("set {MINE} 1")), "+OK");
}

#[test]
fn moving_slot_is_served_by_both_stores() {
    let mut cluster = Cluster::start();
    let slot = slots::slot(MINE.as_bytes());
    assert_eq!(cluster.ask(0, &format!("set {{{MINE}}}1 x")), "+OK");
    assert_eq!(cluster.ask(1, &format!("cluster setslot {slot} importing {}", IDS[0])), "+OK");
    // The change applies to the next command of the same pipeline.
    let moved = format!("cluster setslot {slot} migrating {}\r\nget {{{MINE}}}2", IDS[1]);
    assert_eq!(cluster.ask(0, &moved), format!("+OK -ASK {slot} 127.0.0.1:2"));
    assert_eq!(cluster.ask(0, &format!("get {{{MINE}}}1")), "$1 x");
    let both = format!("mget {{{MINE}}}1 {{{MINE}}}2");
    let try_again = "-TRYAGAIN Multiple keys request during rehashing of slot";
    assert_eq!(cluster.ask(0, &both), try_again);
    let set = format!("set {{{MINE}}}2 y");
    assert_eq!(cluster.ask(1, &set), format!("-MOVED {slot} 127.0.0.1:1"));
    assert_eq!(
        cluster.ask(1, &format!("asking\r\n{set}\r\n{set}")),
        format!("+OK +OK -MOVED {slot} 127.0.0.1:1")
    );
    assert_eq!(cluster.ask(1, &format!("asking\r\n{both}")), format!("+OK {try_again}"));
}

#[test]
fn waiting_client_is_redirected_when_slot_moves() {
    let mut cluster = Cluster::start();
    assert_eq!(cluster.ask(0, &format!("blpop {MINE} 0")), "");
    let slot = cluster.move_slot();
    assert_eq!(cluster.replies(0), format!("-MOVED {slot} 127.0.0.1:2"));
}

#[test]
fn sharded_subscription_ends_when_slot_moves() {
    let mut cluster = Cluster::start();
    let subscribed = format!("*3 $10 ssubscribe $3 {MINE} :1");
    assert_eq!(cluster.ask(0, &format!("ssubscribe {MINE}")), subscribed);
    cluster.move_slot();
    assert_eq!(cluster.replies(0), format!("*3 $12 sunsubscribe $3 {MINE} :0"));
}

#[test]
fn transaction_notices_slot_that_moves_during_script() {
    let mut cluster = Cluster::start();
    let slow = "eval 'for i = 1, 300 do redis.call(\"ping\") end return 7' 0";
    let transaction = format!("multi\r\n{slow}\r\nset {MINE} 1\r\nexec");
    assert_eq!(cluster.ask(0, &transaction), "+OK +QUEUED +QUEUED *2");
    let slot = cluster.move_slot();
    cluster.stores[0].clients.begin_turn(cluster.now);
    assert_eq!(cluster.replies(0), format!(":7 -MOVED {slot} 127.0.0.1:2"));
}

/// With the default node timeout, a lease lasts 16 s.
const PAST_THE_LEASE: Duration = Duration::from_secs(17);

/// A store that is partitioned from the cluster must not confirm writes, because another store may
/// replace it.
#[test]
fn writes_without_lease_are_refused() {
    let mut cluster = Cluster::start();
    assert_eq!(cluster.ask(0, &format!("set {MINE} 1")), "+OK");
    let importing = format!("cluster setslot {} importing {}", slots::slot(b"foo"), IDS[1]);
    assert_eq!(cluster.ask(0, &importing), "+OK");
    cluster.now = cluster.now.after(PAST_THE_LEASE);
    let down = "-CLUSTERDOWN The cluster is down";
    assert_eq!(cluster.ask(0, &format!("set {MINE} 2")), down);
    assert_eq!(cluster.ask(0, "flushall"), down);
    assert_eq!(cluster.ask(0, &format!("asking\r\nset {THEIRS} 2")), format!("+OK {down}"));
    assert_eq!(cluster.ask(0, &format!("get {MINE}")), "$1 1");
    cluster.advance(Duration::from_secs(10));
    assert_eq!(cluster.ask(0, &format!("set {MINE} 3")), "+OK");
    // Simulates a process that is suspended after a write. The write lease expires before the reply
    // is sent.
    let TestStore { clients, client, .. } = &mut cluster.stores[0];
    clients.begin_turn(cluster.now);
    clients.receive(*client, format!("set {MINE} 4\r\n").as_bytes());
    clients.confirm_writes(clients.may_acknowledge(cluster.now.after(PAST_THE_LEASE).instant));
    assert_eq!(clients.take_output(), Some((*client, &b""[..])), "the connection is closed");
}

/// A role change waits until the running script and its transaction have ended. Otherwise, the
/// replication stream would contain only a part of the transaction.
#[test]
fn store_changes_its_role_after_the_transaction() {
    let mut cluster = Cluster::start();
    let script = format!(
        "eval 'for i = 1, 999 do redis.call(\"incr\", KEYS[1]) end return redis.call(\"incr\", KEYS[1])' 1 {MINE}"
    );
    let begin = cluster.ask(0, &format!("multi\r\n{script}\r\nincr {MINE}\r\nexec"));
    assert_eq!(begin, "+OK +QUEUED +QUEUED *2");
    let primary = StoreId::parse(IDS[1].as_bytes()).expect("an id");
    let address = Some((ADDRESS.to_string(), 2));
    let clients = &mut cluster.stores[0].clients;
    clients.obey_bus(BusOrder::Follow { primary, address });
    assert!(clients.is_running_script() && !clients.replication().is_replica);
    while cluster.stores[0].clients.is_running_script() {
        cluster.stores[0].clients.begin_turn(cluster.now);
    }
    assert_eq!(cluster.replies(0), ":1000 :1001");
    assert!(cluster.stores[0].clients.replication().is_replica);
}

/// The script writes in its first turn and ends in a later turn. By then, the write lease has
/// expired, so the store closes the connection instead of replying.
#[test]
fn slow_script_is_confirmed_only_with_lease() {
    let mut cluster = Cluster::start();
    let slow = "redis.call(\"set\", KEYS[1], 1) for i = 1, 300 do redis.call(\"ping\") end";
    assert_eq!(cluster.ask(0, &format!("eval '{slow} return 7' 1 {MINE}")), "");
    let TestStore { clients, client, .. } = &mut cluster.stores[0];
    clients.confirm_writes(clients.may_acknowledge(cluster.now.instant));
    let later = cluster.now.after(PAST_THE_LEASE);
    clients.begin_turn(later);
    clients.confirm_writes(clients.may_acknowledge(later.instant));
    assert_eq!(clients.take_output(), Some((*client, &b""[..])), "the connection is closed");
    assert_eq!(clients.take_output(), None);
}

#[test]
fn publications_beyond_limit_are_dropped() {
    let mut cluster = Cluster::start();
    let TestStore { bus, clients, .. } = &mut cluster.stores[0];
    let publication = Publication { channel: b"news".to_vec(), message: vec![0; 20 << 20] };
    let admitted = [(); 4].map(|()| bus.shared().admit_publication(&publication));
    assert_eq!(admitted, [true, true, true, false]);
    clients.obey_bus(BusOrder::Publish { publication: publication.clone(), sharded: false });
    assert!(bus.shared().admit_publication(&publication), "the store has taken one");
}

/// A store that loses a slot deletes the slot's keys over several turns. If the store regains the
/// slot meanwhile, clients must not see the old keys. Nor must they if the store has kept the keys,
/// because nobody has named the new owner.
#[test]
fn regained_slot_has_none_of_its_former_keys() {
    for is_named in [true, false] {
        let mut cluster = Cluster::start();
        for number in 0..1500 {
            assert_eq!(cluster.ask(0, &format!("set {{{MINE}}}{number} 1")), "+OK");
        }
        if is_named {
            let slot = slots::slot(MINE.as_bytes());
            cluster.ask(0, &format!("cluster setslot {slot} migrating {}", IDS[1]));
        }
        let slot = cluster.move_slot();
        assert_eq!(cluster.ask(0, &format!("cluster setslot {slot} importing {}", IDS[1])), "+OK");
        assert_eq!(cluster.ask(0, "dbsize"), ":0");
    }
}

/// A primary that has lost its disk restarts at the same address, with another id and without keys.
/// Its replica must not synchronise with the restarted store.
#[test]
fn replica_synchronises_only_with_the_id_of_its_primary() {
    for (id, is_accepted) in [(IDS[1], true), (IDS[0], false)] {
        let mut cluster = Cluster::start();
        let primary = StoreId::parse(IDS[1].as_bytes()).expect("an id");
        let address = Some((ADDRESS.to_string(), 2));
        let clients = &mut cluster.stores[0].clients;
        clients.obey_bus(BusOrder::Follow { primary, address });
        clients.open_link();
        clients.receive_from_primary(
            format!("+PONG\r\n+OK\r\n+OK\r\n+OK\r\n$40\r\n{id}\r\n").as_bytes(),
        );
        let sent = clients.take_link_output().unwrap_or_default();
        assert_eq!(String::from_utf8_lossy(&sent).contains("PSYNC"), is_accepted);
    }
}
