//! The cache of `trine dev` under faults.

use super::{send, start_dev};
use crate::harness::{Home, Server, redis::Connection, wait_for, wait_until};
use std::net::SocketAddr;

fn ask(store: SocketAddr, command: &str) -> String {
    Connection::open(store).ask(command).unwrap_or_default()
}

#[track_caller]
pub(super) fn wait_reply(store: SocketAddr, command: &str, reply: &str) {
    wait_until(&format!("`{command}` returns {reply}"), || ask(store, command) == reply);
}

/// Writes a key, and waits until a replica has it.
#[track_caller]
pub(super) fn wait_stored(primary: SocketAddr, key: &str) {
    wait_until(&format!("a replica has {key}"), || {
        let mut client = Connection::open(primary);
        client.ask(&format!("SET {key} value")).as_deref() == Some("+OK")
            && client.ask("WAIT 1 1000").as_deref() == Some(":1")
    });
}

/// Waits until the only shard could fail over, and returns the node of its primary.
fn replicated_primary(dev: &Server) -> String {
    wait_for("the replica is in sync", || {
        let table = dev.run_with("cache shards", "").1;
        let shard = table.lines().nth(1).filter(|shard| !shard.contains("not in sync"))?;
        shard.split('\t').find_map(|cell| cell.strip_suffix("/1")).map(str::to_owned)
    })
}

#[test]
fn printed_addresses_survive_each_loss_of_the_primary() {
    let dev = start_dev("");
    let redis = dev.address("redis");
    wait_stored(redis, "first");
    let primary = replicated_primary(&dev);
    dev.run(&format!("lab kill {primary}"));
    wait_reply(redis, "EXISTS first", ":1");
    for target in ["/v1/status", "/nacos/v1/ns/instance/list?serviceName=web"] {
        assert_eq!(send(dev.address("console"), "GET", target, "", "").0, 200, "{target}");
    }
    dev.run(&format!("lab start {primary}"));

    wait_stored(redis, "second");
    let primary = replicated_primary(&dev);
    let mut client = Connection::open(redis);
    assert_eq!(client.ask("PING").as_deref(), Some("+PONG"));
    dev.run(&format!("lab split {primary}"));
    // Only the isolated primary has this key.
    client.ask("SET lost value");
    wait_reply(redis, "EXISTS lost", ":0");
    wait_reply(redis, "EXISTS first second", ":2");
}

#[test]
fn manual_mode_fails_over_by_gossip_after_kill_and_split() {
    let dev = start_dev("--nodes 6 --cache-cluster manual --cache-node-timeout 5s --demo");
    let [n1, n2, _, n4, _, _] = dev.addresses("redis")[..] else { panic!("six stores") };
    assert_eq!(ask(n2, "GET b"), format!("-MOVED 3300 {n1}"));
    wait_stored(n1, "b");
    dev.run("lab kill n1");
    wait_reply(n4, "EXISTS b", ":1");
    dev.run("lab start n1");
    wait_reply(n1, "GET b", &format!("-MOVED 3300 {n4}"));

    wait_stored(n4, "b");
    dev.run("lab split n4");
    // The partition keeps this write from the replica.
    ask(n4, "DEL b");
    wait_reply(n1, "EXISTS b", ":1");
    dev.run("lab heal");
    wait_reply(n4, "GET b", &format!("-MOVED 3300 {n1}"));
}

#[test]
fn manual_mode_serves_as_soon_as_it_is_ready() {
    let dev = start_dev("--nodes 1 --cache-cluster manual");
    assert_eq!(ask(dev.address("redis"), "SET key value"), "+OK");
}

#[test]
fn manual_mode_rejects_what_it_cannot_form() {
    for (options, advice) in
        [("--cache-stores 2", "--nodes"), ("--nodes 6 --auth on", "--cache-primary-user")]
    {
        let (code, _, errors) = Home::new().run(&format!("dev --cache-cluster manual {options}"));
        assert!(code == 2 && errors.contains(advice), "{options}: {errors}");
    }
}

#[test]
fn directory_without_replicas_starts_without_options() {
    let home = Home::new();
    let data = format!("--data {}", home.path("data").display());
    let dev = start_dev(&format!("{data} --cache-replicas 0"));
    wait_reply(dev.address("redis"), "SET key value", "+OK");
    dev.stop();
    let dev = start_dev(&data);
    wait_reply(dev.address("redis"), "EXISTS key", ":1");
}

#[test]
fn stored_cluster_is_refused_with_other_nodes_or_ports() {
    let home = Home::new();
    for (node, reason) in [(1, "of other nodes"), (2, "by their ports")] {
        let directory = format!("data/node-{node}/cache");
        std::fs::create_dir_all(home.path(&directory)).expect("a directory");
        home.write(&format!("{directory}/nodes.conf"), "");
        let (code, _, errors) =
            home.run("dev --nodes 2 --data data --cache-cluster manual --listen-redis 127.0.0.1:0");
        assert!(code == 2 && errors.contains(reason), "{errors}");
    }
}
