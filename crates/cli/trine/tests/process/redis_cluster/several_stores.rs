//! Nodes with several stores, and the commands of `trine` in a Redis Cluster.

use super::{
    KEYS, check_keys, create, manage, replicate, settle,
    store::{Store, server_line},
    write_keys,
};
use crate::harness::{Home, Server, redis::reserve_ports, wait_until};
use std::io::Write;

/// Runs a command of `trine`. Returns its output and its messages.
fn printed(node: &Server, command: &str) -> String {
    let (_, output, errors) = node.run_with(command, "");
    output + &errors
}

/// Repeats a command of `trine` until its output contains all these texts.
fn expect(node: &Server, command: &str, texts: &[&str]) {
    let mut last = String::new();
    wait_until(&format!("`trine {command}` prints {texts:?}"), || {
        let output = printed(node, command);
        if std::mem::replace(&mut last, output) != last {
            println!("$ trine {command}\n{last}");
        }
        texts.iter().all(|text| last.contains(text))
    });
}

fn stores_of(node: &Server) -> Vec<Store> {
    node.addresses("redis").iter().map(|address| Store::at(address.port())).collect()
}

#[test]
fn node_with_three_stores_serves_all_slots() {
    let (home, port) = (Home::new(), reserve_ports(3));
    let line = server_line(port, "--file trine.toml");
    let configure = |stores, memory| {
        let settings = format!("[cache]\nstores = {stores}\nmax_memory = \"{memory}MiB\"\n");
        home.write("trine.toml", settings);
    };
    configure(3, 30);
    let node = Server::start(&home, &line);
    let ports: Vec<u16> = node.addresses("redis").iter().map(|address| address.port()).collect();
    assert_eq!(ports, [port, port + 1, port + 2]);
    expect(&node, "explain slot 7", &["slot 7 has no owner"]);
    let stores = stores_of(&node);
    let stores: Vec<&Store> = stores.iter().collect();
    create(&stores);
    write_keys(stores[0]);
    assert_eq!(node.metric("trine_cache_slots"), [5461.0, 5462.0, 5461.0]);
    wait_until("all keys are counted", || {
        node.metric("trine_cache_keys").iter().sum::<f64>() == KEYS as f64
    });

    configure(3, 60);
    expect(&node, "reload", &["cache.max_memory"]);
    wait_until("each store has a third", || {
        node.metric("trine_cache_memory_limit_bytes") == [f64::from(20 << 20); 3]
    });
    assert_eq!(stores[2].ask(&["config", "set", "maxmemory", "1"]), "OK");
    expect(
        &node,
        "explain key a",
        &["slot 15495", "/3 at", "when it was assigned", "finds no key to evict"],
    );

    let ids = || stores.iter().map(|store| store.ask(&["cluster", "myid"])).collect::<Vec<_>>();
    let before = ids();
    drop(node);
    configure(2, 60);
    assert!(home.run(&line).2.contains("has the files of store 3"));
    configure(3, 60);
    let _node = Server::start(&home, &line);
    settle(&stores);
    assert_eq!(ids(), before);
    check_keys(stores[1]);
}

/// The first node runs two primaries. The second node runs one primary and one replica.
#[test]
fn commands_cover_stores_of_all_nodes() {
    let start = |name: &str, options: &str| {
        let home = Home::new();
        home.write("secret", "a secret of this test, with enough letters");
        let options =
            format!("--name {name} --cache-stores 2 --cluster-secret-file secret {options}");
        Server::start(&home, &server_line(0, &options))
    };
    let first = start("first", "--expect 1");
    let second = start("second", &format!("--join {}", first.address("peers")));
    let stores: Vec<Store> = [&first, &second].into_iter().flat_map(stores_of).collect();
    let all: Vec<&Store> = stores.iter().collect();
    create(&all[..3]);
    manage(&["add-node", &all[3].address(), &all[0].address()]);
    settle(&all);
    write_keys(all[0]);
    replicate(all[3], all[0], &all);

    expect(&second, "cache info", &[&format!("keys\t{KEYS}\n"), "replica of first/1"]);
    expect(
        &second,
        "cache slots",
        &["0-5460\tfirst/1", "5461-10922\tfirst/2", "10923-16383\tsecond/1"],
    );
    expect(&second, "cluster warnings", &["the loss of first takes the whole cache down"]);
    expect(&first, "cluster remove second", &["error[conflict]", "second owns 5461 slots"]);
    wait_until("the scan finds each key once", || {
        printed(&second, "cache scan").matches("key:").count() == KEYS
    });
    // The key `a` is in slot 15495, which the second node owns. `b` is in slot 3300, on the first
    // node.
    wait_until("the owner stores the key", || {
        !printed(&first, "cache set a red").contains("error")
    });
    expect(&first, "cache get a", &["value\tred"]);
    expect(&first, "cache get b", &["there is no key b"]);
    expect(&first, "cache expire a 2h", &["expiry set"]);
    expect(&first, "cache scan --long a", &["a\tstring\t", "\tin "]);
    expect(&first, "cache persist a", &["expiry removed"]);
    expect(&first, "cache persist a", &["has no expiry"]);
    expect(&second, "cache expire b 2h", &["there is no key b"]);
    expect(&second, "cache set b blue", &["stored"]);
    expect(&second, "cache delete b", &["deleted"]);
    expect(&second, "cache delete b", &["nothing was deleted"]);

    assert_eq!(all[3].ask(&["cluster", "failover", "takeover"]), "OK");
    let failover =
        format!("replaced its primary {} because of `CLUSTER FAILOVER`", all[0].address());
    expect(&first, "explain key b", &[&format!("/2 at {}", all[3].address()), &failover]);
    wait_until("the old primary is a replica", || {
        first.metric("trine_cache_replica") == [1.0, 0.0]
    });

    drop(second);
    expect(&first, "cluster verify", &["error[silent]", "second did not answer"]);
    expect(&first, "explain slot 6000", &["the cluster is down", "has no lease"]);
    wait_until("the lease has ended", || first.metric("trine_cache_lease_missing") == [0.0, 1.0]);
    assert_eq!(first.metric("trine_cache_primary_link_down"), [1.0, 0.0]);
    expect(&first, "explain key a", &["does not answer", "according to"]);
}

#[test]
fn command_restarts_stuck_store() {
    let port = reserve_ports(1);
    let node = Server::start(&Home::new(), &server_line(port, "--cache-script-time-limit 0"));
    let store = Store::at(port);
    assert_eq!(store.ask(&["cluster", "addslotsrange", "0", "16383"]), "OK");
    settle(&[&store]);
    assert_eq!(store.ask(&["set", "a", "1"]), "OK");
    assert_eq!(store.ask(&["config", "set", "busy-reply-threshold", "1"]), "OK");
    let mut client = std::net::TcpStream::connect(store.address()).expect("the port is open");
    let script = b"eval \"redis.call('incr', 'a') while true do end\" 0\r\n";
    client.write_all(script).expect("sent");
    wait_until("the script runs", || store.ask(&["get", "a"]).starts_with("BUSY"));
    assert!(printed(&node, "cache restart 2").contains("has no store"));
    assert!(printed(&node, "cache restart 1").contains("restarted"));
    wait_until("the new store has the keys from before the script", || {
        store.ask(&["get", "a"]) == "1"
    });
}
