//! The mode `single` with replicas.

use super::{Cluster, Connection, ask, await_sync, json, node_of, run, started};
use crate::harness::{wait_for, wait_until};
use std::net::{SocketAddr, TcpStream};

/// Finds the primary as a client of Sentinel does, and waits until it accepts a write.
fn primary(sentinel: SocketAddr) -> (SocketAddr, Connection) {
    wait_for("a primary", || {
        let mut sentinel = Connection::open(sentinel);
        sentinel.ask("sentinel get-master-addr-by-name default").filter(|it| it == "*2")?;
        let [_, host, _, port] = [(); 4].map(|()| sentinel.receive());
        let address = format!("{}:{}", host?, port?).parse().ok()?;
        TcpStream::connect(address).ok()?;
        let mut connection = Connection::open(address);
        connection.ask("set probe 1").filter(|it| it == "+OK").map(|_| (address, connection))
    })
}

fn node_at(cluster: &Cluster, store: SocketAddr) -> usize {
    (0..3).find(|node| cluster.api(*node).ip() == store.ip()).expect("a node has this address")
}

#[test]
fn single_fails_over_twice_and_clients_follow_by_sentinel() {
    let mut cluster = started("--cache-cluster single --cache-replicas 2 --cache-acks replica");
    for round in 1..=2 {
        let (address, mut client) = primary(cluster.stores()[0]);
        assert_eq!(client.ask(&format!("mset a{round} 1 b{round} 2")).as_deref(), Some("+OK"));
        let replica = cluster.stores().into_iter().find(|it| *it != address).expect("a replica");
        let mut reader = Connection::open(replica);
        assert_eq!(reader.ask("exists a1 b1").as_deref(), Some(":2"));
        assert!(reader.ask("set a1 0").is_some_and(|it| it.starts_with("-READONLY")));
        let node = node_at(&cluster, address);
        cluster.kill(node);
        let (_, mut client) = primary(replica);
        assert_eq!(client.ask("exists a1 b1 a2 b2"), Some(format!(":{}", 2 * round)));
        cluster.start(node);
        await_sync(&mut cluster);
    }
}

#[test]
fn linearizable_single_survives_a_kill_of_all_nodes() {
    let mut cluster = started("--cache-cluster single --cache-consistency linearizable");
    wait_until("the guarantee is in force", || {
        json(&cluster, 0, "cache shards")["shards"][0]["consistency"] == "linearizable"
    });
    let (address, mut client) = primary(cluster.stores()[0]);
    assert_eq!(client.ask("mset a 1 b 2").as_deref(), Some("+OK"));
    let replica = cluster.stores().into_iter().find(|it| *it != address).expect("a replica");
    assert!(Connection::open(replica).ask("get a").is_some_and(|it| it.contains("READONLY")));
    let lost = node_at(&cluster, address);
    for node in 0..3 {
        cluster.kill(node);
    }
    let survivors = [(lost + 1) % 3, (lost + 2) % 3];
    for node in survivors {
        cluster.start(node);
    }
    for node in survivors {
        cluster.wait_ready(node);
    }
    let (_, mut client) = primary(cluster.stores()[0]);
    assert_eq!(client.ask("exists a b").as_deref(), Some(":2"));
}

#[test]
fn handover_of_single_closes_clients_and_tells_subscribers() {
    let cluster = started("--cache-cluster single --cache-replicas 1");
    let map = json(&cluster, 0, "cache shards");
    assert_eq!(
        [&map["shards"], &map["spares"]].map(|it| it.as_array().map(Vec::len)),
        [Some(1); 2]
    );
    let (former, mut client) = primary(cluster.stores()[0]);
    let script = "eval \"redis.call('set','x',1) return redis.call('incr','y')\" 0";
    assert_eq!(client.ask(script).as_deref(), Some(":1"));
    assert!(client.ask("replicaof no one").is_some_and(|it| it.contains("trine cache failover")));
    let errors = cluster.stores().into_iter().filter_map(|it| Connection::open(it).ask("exists y"));
    assert_eq!(errors.filter(|it| it.starts_with("-MASTERDOWN")).count(), 1, "the spare");
    let mut subscriber = Connection::open(former);
    subscriber.send("subscribe +switch-master").expect("it is open");
    while subscriber.receive().expect("a confirmation") != ":1" {}

    json(&cluster, 0, "cache failover 0");
    wait_until("the client is closed", || client.ask("ping").is_none());
    let (next, mut client) = primary(former);
    let message =
        format!("default {} {} {} {}", former.ip(), former.port(), next.ip(), next.port());
    while subscriber.receive().expect("the message") != message {}
    assert_eq!(client.ask("incr y").as_deref(), Some(":2"));
}

#[test]
fn primary_that_is_left_alone_refuses_and_stops_naming_itself() {
    let mut cluster = started("--cache-cluster single --cache-replicas 1 --cache-acks replica");
    let (address, _) = primary(cluster.stores()[0]);
    let answers = |line: &str, start: &str| {
        Connection::open(address).ask(line).is_some_and(|it| it.starts_with(start))
    };
    let shard = json(&cluster, 0, "cache shards")["shards"][0].clone();
    let (replica, _) = node_of(&cluster, &shard["replicas"][0]["store"]);
    let spare = 3 - replica - node_at(&cluster, address);
    cluster.kill(replica);
    wait_until("the replica is off the list", || answers("set a 1", "-NOREPLICAS"));
    assert!(answers("eval \"return redis.call('set','a',1)\" 0", "-NOREPLICAS"));
    cluster.kill(spare);
    wait_until("the lease ends", || answers("exists a", "-MASTERDOWN"));
    for line in ["dbsize", "keys *", "scan 0", "randomkey"] {
        assert!(answers(line, "-MASTERDOWN"), "{line}");
    }
    assert!(answers("sentinel get-master-addr-by-name default", "*-1"));
}

#[test]
fn rolling_restart_turns_single_into_auto() {
    let mut cluster = started("--cache-cluster single --cache-replicas 1");
    assert_eq!(primary(cluster.stores()[0]).1.ask("mset a 1 b 2").as_deref(), Some("+OK"));
    assert_eq!(primary(cluster.stores()[0]).1.ask("move b 3").as_deref(), Some(":1"));
    cluster = cluster.with_cache("");
    for node in 0..3 {
        cluster.terminate(node);
        cluster.start(node);
        await_sync(&mut cluster);
    }
    // A second round gives the planner its time. It must wait for the key in database 3.
    for node in 0..3 {
        cluster.terminate(node);
        cluster.start(node);
        await_sync(&mut cluster);
    }
    assert!((0..3).any(|node| cluster.log(node).contains("keys outside of database 0")));
    let (_, mut client) = primary(cluster.stores()[0]);
    assert_eq!(
        ["select 3", "move b 0"].map(|it| client.ask(it).unwrap_or_default()),
        ["+OK", ":1"]
    );
    wait_until("another shard has slots", || {
        json(&cluster, 0, "cache shards")["shards"][1]["slots"][0].is_array()
    });
    assert_eq!(["incr a", "incr b"].map(|it| ask(&cluster, it)), [":2", ":3"]);
}

/// The first of these nodes must not serve its copy beside the primary, and keep the cache with it.
#[test]
fn rolling_restart_without_replicas_keeps_keys_on_last_node() {
    let mut cluster = started("--cache-cluster single --cache-replicas 2");
    cluster = cluster.with_cache("--cache-cluster single");
    let last = node_at(&cluster, primary(cluster.stores()[0]).0);
    let store = cluster.stores()[last];
    for node in [1, 2, 3].map(|step| (last + step) % 3) {
        assert!(primary(store).1.ask("incr a").is_some_and(|it| it.starts_with(':')));
        cluster.terminate(node);
        cluster.start(node);
        cluster.wait_ready(node);
    }
    wait_until("the cache has all writes", || {
        run(&cluster, last, "cache get a").1.contains("value\t3")
    });
}

#[test]
fn full_restart_without_replicas_keeps_keys_on_the_primary() {
    let mut cluster = started("--cache-cluster single --cache-replicas 1 --cache-persist always");
    let (address, mut client) = primary(cluster.stores()[0]);
    assert_eq!(client.ask("incr a").as_deref(), Some(":1"));
    let holder = node_at(&cluster, address);
    (0..3).for_each(|node| cluster.kill(node));
    cluster = cluster.with_cache("--cache-cluster single");
    cluster.start(holder);
    cluster.start((holder + 1) % 3);
    cluster.wait_ready(holder);
    cluster.start((holder + 2) % 3);
    wait_until("the cache has the key", || {
        run(&cluster, holder, "cache get a").1.contains("value\t1")
    });
}

fn warnings(cluster: &Cluster) -> String {
    run(cluster, 0, "cluster warnings -o json").1
}

#[test]
fn replica_with_another_eviction_policy_raises_a_warning() {
    let cluster = started("--cache-cluster single --cache-replicas 2");
    let (_, mut client) = primary(cluster.stores()[0]);
    for (policy, count) in [("allkeys-lru", 2), ("noeviction", 0)] {
        let reply = client.ask(&format!("config set maxmemory-policy {policy}"));
        assert_eq!(reply.as_deref(), Some("+OK"));
        wait_until("each replica that differs has a warning", || {
            warnings(&cluster).matches("eviction-differs").count() == count
        });
    }
}

/// Starts a transaction that increments `n` twice and never ends. Returns its node and connection.
fn block_primary(cluster: &Cluster) -> (usize, Connection) {
    let (address, mut client) = primary(cluster.stores()[0]);
    assert_eq!(client.ask("set n 1").as_deref(), Some("+OK"));
    assert_eq!(client.ask("config set busy-reply-threshold 1").as_deref(), Some("+OK"));
    let script = "eval \"redis.call('incr', 'n') while true do end\" 0";
    client.send(&format!("multi\r\nincr n\r\n{script}\r\nexec")).expect("it is open");
    let mut other = Connection::open(address);
    wait_until("the script runs", || other.ask("ping").is_some_and(|it| it.starts_with("-BUSY")));
    (node_at(cluster, address), client)
}

#[test]
fn restart_and_sigterm_drop_all_effects_of_a_running_script() {
    for flags in [
        "--cache-cluster single --cache-replicas 2",
        "--cache-cluster single --cache-consistency linearizable",
    ] {
        let mut cluster = started(flags);
        for is_sigterm in [false, true] {
            let (node, _client) = block_primary(&cluster);
            if is_sigterm {
                cluster.terminate(node);
                cluster.start(node);
            } else {
                let (code, _, errors) = run(&cluster, node, "cache restart 1");
                assert_eq!(code, 0, "{errors}");
            }
            await_sync(&mut cluster);
            let (_, mut client) = primary(cluster.stores()[0]);
            assert_eq!(client.ask("incrby n 0").as_deref(), Some(":1"), "{flags}");
        }
    }
}
