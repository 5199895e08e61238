//! The cache in the mode `auto`. Its stores get new ports at each start, so every restart also changes addresses.

use super::nodes::Cluster;
use crate::harness::{http, redis::Connection, wait_for, wait_until};
use std::net::{SocketAddr, TcpStream};

const KEYS: usize = 12;

/// Runs a command at the store that owns its key. Repeats it until that store gives no error.
fn ask(cluster: &Cluster, command: &str) -> String {
    wait_for(command, || {
        let mut address = cluster.stores()[0];
        for _ in 0..3 {
            TcpStream::connect(address).ok()?;
            let reply = Connection::open(address).ask(command)?;
            let Some(moved) = reply.strip_prefix("-MOVED ") else {
                return Some(reply).filter(|reply| !reply.starts_with('-'));
            };
            address = moved.split_once(' ')?.1.parse().ok()?;
        }
        None
    })
}

/// Adds a member to each set, and checks that the members of all earlier rounds are there.
fn write_round(cluster: &Cluster, round: usize) {
    for key in 0..KEYS {
        ask(cluster, &format!("sadd key{key} {round}"));
    }
    check(cluster, round);
}

fn check(cluster: &Cluster, rounds: usize) {
    for key in 0..KEYS {
        assert_eq!(ask(cluster, &format!("scard key{key}")), format!(":{rounds}"), "key{key}");
    }
}

fn await_sync(cluster: &mut Cluster) {
    cluster.wait_all_ready();
    let is_ready = |api: SocketAddr| {
        http::exchange(api, "GET", "/readyz", "").is_some_and(|it| it.status == 200)
    };
    wait_until("all replicas are in sync", || cluster.apis().into_iter().all(is_ready));
}

fn started(flags: &'static str) -> Cluster {
    let mut cluster = Cluster::on_loopback(3).with_cache(flags).started();
    await_sync(&mut cluster);
    cluster
}

/// Without files, a restarted store is empty. It must not replace its replica, however fast it returns.
#[test]
fn cache_survives_the_loss_of_each_node_in_turn() {
    let mut cluster = started("--cache-acks replica --cache-persist never");
    for node in 0..3 {
        write_round(&cluster, node + 1);
        cluster.kill(node);
        if node != 1 {
            check(&cluster, node + 1);
        }
        cluster.start(node);
        await_sync(&mut cluster);
    }
    check(&cluster, 3);
}

#[test]
fn cache_survives_a_stop_and_a_restart_of_all_nodes() {
    let mut cluster = started("--cache-persist always");
    write_round(&cluster, 1);
    cluster.terminate(0);
    assert!(cluster.log(0).contains("shard handed over"), "{}", cluster.log(0));
    write_round(&cluster, 2);
    cluster.start(0);
    await_sync(&mut cluster);
    (0..3).for_each(|node| cluster.kill(node));
    cluster = cluster.started();
    write_round(&cluster, 3);
}

#[test]
fn published_message_reaches_every_store() {
    let cluster = started("");
    let mut subscribers: Vec<_> = cluster.stores().into_iter().map(Connection::open).collect();
    for subscriber in &mut subscribers {
        subscriber.send("subscribe news").expect("it is open");
        while subscriber.receive().expect("a confirmation") != ":1" {}
    }
    assert_eq!(ask(&cluster, "publish news hello"), ":1");
    for subscriber in &mut subscribers {
        while subscriber.receive().expect("a message") != "hello" {}
    }
}
