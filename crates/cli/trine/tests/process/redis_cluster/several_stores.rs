//! Nodes with several stores, and the commands of `trine` in a Redis Cluster.

use super::{
    KEYS, check_keys, create, manage,
    node::{Node, server},
    replicate, settle,
    store::{self, Store, free_ports},
    wait, write_keys,
};
use std::{cell::RefCell, io::Write};

/// Repeats a command of `trine` until its output contains all these texts.
fn expect(node: &Node, command: &str, texts: &[&str]) {
    let last = RefCell::new(String::new());
    wait(&format!("`trine {command}` prints {texts:?}"), || {
        let output = node.run(command);
        if last.replace(output.clone()) != output {
            println!("$ trine {command}\n{output}");
        }
        texts.iter().all(|text| output.contains(text))
    });
}

fn stores_of(node: &Node) -> Vec<Store> {
    node.addresses("redis").iter().map(|address| Store::at(address.port())).collect()
}

#[test]
fn node_with_three_stores_serves_all_slots() {
    if !store::has_redis() {
        return eprintln!("skipped: redis-server and redis-cli are not installed");
    }
    let (directory, port) = (tempfile::tempdir().expect("a directory"), free_ports(3));
    let (data, file) = (directory.path().join("data"), directory.path().join("trine.toml"));
    let configure = |stores, memory| {
        let settings = format!("[cache]\nstores = {stores}\nmax_memory = \"{memory}MiB\"\n");
        std::fs::write(&file, settings).expect("written");
    };
    configure(3, 30);
    let node = Node::start(server(&data, port).arg("--file").arg(&file));
    let ports: Vec<u16> = node.addresses("redis").iter().map(|address| address.port()).collect();
    assert_eq!(ports, [port, port + 1, port + 2]);
    expect(&node, "explain slot 7", &["slot 7 has no owner"]);
    let stores = stores_of(&node);
    let stores: Vec<&Store> = stores.iter().collect();
    create(&stores);
    write_keys(stores[0]);
    assert_eq!(node.metric("trine_cache_slots"), [5461, 5462, 5461]);
    wait("all keys are counted", || {
        node.metric("trine_cache_keys").iter().sum::<u64>() == KEYS as u64
    });

    configure(3, 60);
    expect(&node, "reload", &["cache.max_memory"]);
    wait("each store has a third", || {
        node.metric("trine_cache_memory_limit_bytes") == [20 << 20; 3]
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
    let lowered = server(&data, port).arg("--file").arg(&file).output().expect("it runs");
    assert!(String::from_utf8_lossy(&lowered.stderr).contains("has the files of store 3"));
    configure(3, 60);
    let _node = Node::start(server(&data, port).arg("--file").arg(&file));
    settle(&stores);
    assert_eq!(ids(), before);
    check_keys(stores[1]);
}

/// The first node runs two primaries. The second node runs one primary and one replica.
#[test]
fn commands_cover_stores_of_all_nodes() {
    if !store::has_redis() {
        return eprintln!("skipped: redis-server and redis-cli are not installed");
    }
    let directory = tempfile::tempdir().expect("a directory");
    let secret = directory.path().join("secret");
    std::fs::write(&secret, "a secret of this test, with enough letters").expect("written");
    let start = |name: &str, options: [&str; 2]| {
        let mut server = server(&directory.path().join(name), 0);
        Node::start(
            server
                .args(["--name", name, "--cache-stores", "2", "--cluster-secret-file"])
                .arg(&secret)
                .args(options),
        )
    };
    let first = start("first", ["--expect", "1"]);
    let second = start("second", ["--join", &first.addresses("peers")[0].to_string()]);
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
    wait("the scan finds each key once", || {
        second.run("cache scan").matches("key:").count() == KEYS
    });
    // The key `a` is in slot 15495, which the second node owns. `b` is in slot 3300, on the first
    // node.
    expect(&first, "cache set a red", &["owns slot 15495", "send the request to"]);
    wait("the owner stores the key", || !second.run("cache set a red").contains("error"));
    expect(&first, "cache get a", &["value\tred"]);
    expect(&first, "cache get b", &["there is no key b"]);

    assert_eq!(all[3].ask(&["cluster", "failover", "takeover"]), "OK");
    let failover =
        format!("replaced its primary {} because of `CLUSTER FAILOVER`", all[0].address());
    expect(&first, "explain key b", &[&format!("/2 at {}", all[3].address()), &failover]);
    wait("the old primary is a replica", || first.metric("trine_cache_replica") == [1, 0]);

    drop(second);
    expect(&first, "cluster verify", &["error[silent]", "second did not answer"]);
    expect(&first, "explain slot 6000", &["the cluster is down", "has no lease"]);
    wait("the lease has ended", || first.metric("trine_cache_lease_missing") == [0, 1]);
    assert_eq!(first.metric("trine_cache_primary_link_down"), [1, 0]);
    expect(&first, "explain key a", &["does not answer", "according to"]);
}

#[test]
fn command_restarts_stuck_store() {
    if !store::has_redis() {
        return eprintln!("skipped: redis-server and redis-cli are not installed");
    }
    let (data, port) = (tempfile::tempdir().expect("a directory"), free_ports(1));
    let node = Node::start(server(data.path(), port).args(["--cache-script-time-limit", "0"]));
    let store = Store::at(port);
    assert_eq!(store.ask(&["cluster", "addslotsrange", "0", "16383"]), "OK");
    settle(&[&store]);
    assert_eq!(store.ask(&["set", "a", "1"]), "OK");
    assert_eq!(store.ask(&["config", "set", "busy-reply-threshold", "1"]), "OK");
    let mut client = std::net::TcpStream::connect(store.address()).expect("the port is open");
    let script = b"eval \"redis.call('incr', 'a') while true do end\" 0\r\n";
    client.write_all(script).expect("sent");
    wait("the script runs", || store.ask(&["get", "a"]).starts_with("BUSY"));
    assert!(node.run("cache restart 2").contains("has no store"));
    assert!(node.run("cache restart 1").contains("restarted"));
    wait("the new store has the keys from before the script", || store.ask(&["get", "a"]) == "1");
}
