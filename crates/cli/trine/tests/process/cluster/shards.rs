//! The cache in the mode `auto`. Its stores get new ports at each start, so every restart also
//! changes addresses.

mod backup;
mod busy;
mod copies;
mod endpoint;
mod faults;
mod functions;
mod import;
mod runbooks;
mod settings;
mod single;

use super::nodes::Cluster;
use crate::harness::{http, redis::Connection, wait_for, wait_until};
use serde_json::Value;
use std::net::{SocketAddr, TcpStream};

const KEYS: usize = 12;

/// Runs a command at the store that owns its key. Repeats it until that store gives no error, and
/// prints each new error.
fn ask(cluster: &Cluster, command: &str) -> String {
    ask_at(cluster.stores()[0], command)
}

fn ask_at(first: SocketAddr, command: &str) -> String {
    let mut last_error = String::new();
    wait_for(command, || {
        let mut address = first;
        for _ in 0..3 {
            TcpStream::connect(address).ok()?;
            let reply = Connection::open(address).ask(command)?;
            if !reply.starts_with('-') {
                return Some(reply);
            }
            let Some(moved) = reply.strip_prefix("-MOVED ") else {
                if reply != last_error {
                    eprintln!("{address} answers {reply}");
                    last_error = reply;
                }
                return None;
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

/// Without files, a restarted store is empty. It must not replace its replica, however fast it
/// returns.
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

/// Exit code, output and messages of a command.
fn run(cluster: &Cluster, node: usize, line: &str) -> (i32, String, String) {
    cluster.home.run(&format!("{line} --server {}", cluster.api(node)))
}

fn json(cluster: &Cluster, node: usize, line: &str) -> Value {
    let (code, output, errors) = run(cluster, node, &format!("{line} -o json"));
    assert_eq!(code, 0, "{line}: {errors}");
    serde_json::from_str(&output).expect("JSON")
}

/// Position and name of the node of a store.
fn node_of(cluster: &Cluster, store: &Value) -> (usize, String) {
    let (name, _) = store.as_str().and_then(|it| it.split_once('/')).expect("a store");
    let node = (0..3).find(|node| json(cluster, *node, "status")["node"] == name);
    (node.expect("a node has this name"), name.to_owned())
}

#[test]
fn operator_hands_a_shard_over_and_removes_its_node() {
    let cluster = started("");
    write_round(&cluster, 1);
    let replica = json(&cluster, 0, "cache shards")["shards"][0]["replicas"][0]["store"].clone();
    let to = replica.as_str().expect("a name");
    let shard = json(&cluster, 0, &format!("cache failover 0 --to {to}"));
    assert_eq!(shard["primary"]["store"], replica);
    let (_, explanation, _) = run(&cluster, 0, "explain slot 0");
    assert!(explanation.contains(to) && explanation.contains("handed over"), "{explanation}");
    let promotion = format!("log entry {} made {to} the primary", shard["epoch"]);
    wait_until("the journal has the promotion", || {
        run(&cluster, 0, "explain slot 0").1.contains(&promotion)
    });
    wait_until("lags are shown", || {
        run(&cluster, 0, "cache shards").1.matches("lag 0 B").count() == 3
    });

    let (node, name) = node_of(&cluster, &replica);
    let other = (node + 1) % 3;
    wait_until("the node is removed", || {
        run(&cluster, other, &format!("cluster remove {name}")).0 == 0
    });
    let map = json(&cluster, other, "cache shards");
    for shard in map["shards"].as_array().expect("a list") {
        let primary = shard["primary"]["store"].as_str().expect("a primary");
        assert!(!primary.starts_with(&format!("{name}/")), "{map}");
        assert_ne!(shard["primary"]["cause"], "failover", "{map}");
    }
}

#[test]
fn cache_grows_moves_slots_and_shrinks() {
    let mut cluster = started("--cache-acks replica");
    write_round(&cluster, 1);
    functions::load(&cluster);
    let (token, join) = cluster.create_token(0);
    cluster.start_with_token(&token, &join);
    let counts = |cluster: &Cluster| {
        let len = |range: &Value| range[1].as_u64().unwrap() - range[0].as_u64().unwrap() + 1;
        let count = |shard: &Value| shard["slots"].as_array().unwrap().iter().map(len).sum();
        json(cluster, 0, "cache shards")["shards"]
            .as_array()
            .unwrap()
            .iter()
            .map(count)
            .collect::<Vec<u64>>()
    };
    wait_until("the new shard has its share", || counts(&cluster) == [4096; 4]);
    write_round(&cluster, 2);
    json(&cluster, 0, "cache move 0-9999 --to 3");
    assert!(counts(&cluster)[3] >= 10_000);
    functions::call_everywhere(&cluster);
    write_round(&cluster, 3);
    let name = json(&cluster, 3, "status")["node"].as_str().expect("a name").to_owned();
    json(&cluster, 0, &format!("cache drain {name}"));
    assert_eq!(counts(&cluster).len(), 3);
    cluster.kill(3);
    write_round(&cluster, 4);
}

#[test]
fn slots_move_between_the_stores_of_one_node() {
    let mut cluster = Cluster::on_loopback(1).with_cache("").started();
    await_sync(&mut cluster);
    write_round(&cluster, 1);
    json(&cluster, 0, "cache move 0-8191 --to 1");
    let (_, explanation, _) = run(&cluster, 0, "explain slot 0");
    assert!(explanation.contains("moved it from shard 0, because an operator"), "{explanation}");
    let mut store = Connection::open(cluster.stores()[0]);
    store.send("cluster shards\r\nping").expect("it is open");
    let lines = Vec::from_iter(std::iter::from_fn(|| store.receive().filter(|it| it != "+PONG")));
    assert!(lines.windows(2).any(|it| it[0] == "replication-offset" && it[1] != ":0"), "{lines:?}");
    write_round(&cluster, 2);
}

#[test]
fn migrateslots_moves_all_its_ranges() {
    let mut cluster = Cluster::on_loopback(1).with_cache("--cache-balance off").started();
    await_sync(&mut cluster);
    write_round(&cluster, 1);
    let mut stores: Vec<_> = cluster.stores().into_iter().map(Connection::open).collect();
    // `b` has the slot 3300.
    if stores[0].ask("exists b").expect("a reply").starts_with("-MOVED") {
        stores.reverse();
    }
    let ids =
        stores.iter_mut().map(|store| store.ask("cluster myid").and_then(|_| store.receive()));
    let [own, other] = &ids.map(|id| id.expect("an id")).collect::<Vec<_>>()[..] else {
        panic!("two stores")
    };
    let source = &mut stores[0];
    for (arguments, expected) in [
        (format!("0 1 node {own}"), "is not the primary of another shard"),
        (format!("8000 9000 node {other}"), "not served by this node"),
        (format!("0 1 2 node {other}"), "syntax error"),
        (format!("0 5 5 6 node {other}"), "specified multiple times"),
        (format!("0 1 node {other} slotsrange 2 3 node {other}"), "to one NODE"),
        (format!("0 3999 5000 5000 node {other}"), "+OK"),
    ] {
        let reply =
            source.ask(&format!("cluster migrateslots slotsrange {arguments}")).expect("a reply");
        assert!(reply.contains(expected), "{arguments}: {reply}");
    }
    wait_until("the five moves have ended", || {
        source.send("cluster getslotmigrations\r\nping").expect("it is open");
        let lines: Vec<String> =
            std::iter::from_fn(|| source.receive().filter(|it| it != "+PONG")).collect();
        assert!(lines.contains(other) && !lines.contains(&"failed".to_owned()), "{lines:?}");
        lines[0] == "*5" && lines.iter().filter(|line| *line == "success").count() == 5
    });
    let slots = json(&cluster, 0, "cache shards")["shards"][0]["slots"].to_string();
    assert_eq!(slots, "[[4000,4999],[5001,8191]]");
    write_round(&cluster, 2);
}

#[test]
fn shard_with_an_empty_store_waits_for_the_operator() {
    let mut cluster = started("--cache-persist never");
    let shard = json(&cluster, 0, "cache shards")["shards"][0].clone();
    let (primary, name) = node_of(&cluster, &shard["primary"]["store"]);
    let (replica, _) = node_of(&cluster, &shard["replicas"][0]["store"]);
    cluster.kill(replica);
    cluster.kill(primary);
    cluster.start(replica);
    let remedy = "trine cache promote 0 --accept-loss";
    let third = 3 - primary - replica;
    wait_until("a warning names the remedy", || {
        run(&cluster, third, "cluster warnings").1.contains(remedy)
    });
    let (code, _, errors) = run(&cluster, third, &format!("cluster remove {name}"));
    assert!(code == 5 && errors.contains("the only copy of its keys"), "{errors}");
    assert_eq!(json(&cluster, third, "cache promote 0 --accept-loss")["primary"]["cause"], "loss");
}
