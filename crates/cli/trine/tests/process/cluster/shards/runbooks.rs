//! Follows the pages in `docs/operate/runbooks` step by step, and counts configs, instances and
//! keys before and after.
//!
//! Each step begins at the first moment that the manual allows.

mod full_start;
mod inventory;
mod small_disk;

use super::{Cluster, await_sync, json, node_of, run};
use crate::harness::{http::exchange, wait_until};
use inventory::{KEYS, assert_complete, count_keys, fill, request, write_keys};
use small_disk::SmallDisk;
use std::fs;

const AUTO: &str = "--cache-persist always";
const SINGLE: &str = "--cache-persist always --cache-cluster single --cache-replicas 1";
const ALL: &[usize] = &[0, 1, 2];
const VALUE_BYTES: usize = 100;

fn three_nodes(flags: &'static str) -> Cluster {
    Cluster::on_loopback(3).with_cache(flags)
}

/// Starts the nodes, and gives them data that has reached all replicas.
fn filled(cluster: Cluster, value_bytes: usize) -> Cluster {
    let mut cluster = cluster.started();
    await_sync(&mut cluster);
    fill(&cluster, value_bytes);
    assert_repaired(&cluster, ALL);
    cluster
}

/// The last step of every runbook: all shards have their replicas again. Nothing may be missing, or
/// reported as lost.
fn assert_repaired(cluster: &Cluster, nodes: &[usize]) {
    wait_until("all replicas have caught up", || {
        let (_, output, _) = run(cluster, nodes[0], "cache shards -o json");
        let map: serde_json::Value = serde_json::from_str(&output).unwrap_or_default();
        let is_whole = |shard: &serde_json::Value| {
            let replica = &shard["replicas"][0];
            shard["state"] == "ok" && replica["in_sync"] == true && replica["lag_bytes"] == 0
        };
        map["shards"].as_array().is_some_and(|shards| shards.iter().all(is_whole))
    });
    assert_complete(cluster, nodes);
    for name in
        ["trine_cache_shards_down", "trine_cache_cluster_down", "trine_cache_unacknowledged_losses"]
    {
        wait_until(name, || nodes.iter().all(|node| !is_raised(cluster, *node, name)));
    }
}

/// Whether any series of a gauge is above zero.
fn is_raised(cluster: &Cluster, node: usize, name: &str) -> bool {
    let page = request(cluster.api(node), "GET", "/metrics", "");
    let series: Vec<&str> = page.lines().filter(|line| line.starts_with(name)).collect();
    assert!(!series.is_empty(), "there is no metric {name}");
    series.iter().any(|line| !line.ends_with(" 0"))
}

fn await_warning(cluster: &Cluster, node: usize, text: &str) {
    wait_until(text, || run(cluster, node, "cluster warnings -o json").1.contains(text));
}

fn start_until_ready(cluster: &mut Cluster, node: usize) {
    cluster.start(node);
    cluster.wait_ready(node);
    request(cluster.api(node), "GET", "/readyz", "");
}

fn name(cluster: &Cluster, node: usize) -> String {
    json(cluster, node, "status")["node"].as_str().expect("a name").to_owned()
}

/// The nodes of shard 0's primary and replica, and the third node.
fn roles(cluster: &Cluster) -> [usize; 3] {
    let shard = &json(cluster, 0, "cache shards")["shards"][0];
    let [primary, replica] =
        [&shard["primary"], &shard["replicas"][0]].map(|it| node_of(cluster, &it["store"]).0);
    [primary, replica, 3 - primary - replica]
}

fn wipe(cluster: &Cluster, node: usize) {
    fs::remove_dir_all(&cluster.nodes[node].data).expect("it has files");
}

fn wipe_all_but_the_cache(cluster: &Cluster, node: usize) {
    for entry in fs::read_dir(&cluster.nodes[node].data).expect("it has files") {
        let entry = entry.expect("an entry");
        if !entry.file_name().to_string_lossy().starts_with("cache") {
            let path = entry.path();
            let removed =
                if path.is_dir() { fs::remove_dir_all(path) } else { fs::remove_file(path) };
            removed.expect("it can be removed");
        }
    }
}

#[test]
#[ignore = "takes minutes"]
fn rolling_restart_with_empty_directories_loses_nothing() {
    for flags in ["", "--cache-cluster single --cache-replicas 1"] {
        let mut cluster = filled(three_nodes(flags), 150_000_000 / KEYS);
        for node in 0..3 {
            cluster.terminate(node);
            wipe(&cluster, node);
            start_until_ready(&mut cluster, node);
        }
        assert_repaired(&cluster, ALL);
    }
}

#[test]
#[ignore = "takes minutes"]
fn lost_nodes_are_replaced_at_their_addresses() {
    for flags in [AUTO, SINGLE] {
        let mut cluster = filled(three_nodes(flags), VALUE_BYTES);
        let [primary, replica, third] = roles(&cluster);
        for lost in [primary, replica] {
            json(&cluster, third, &format!("cluster ok-to-stop {} --wait", name(&cluster, lost)));
            cluster.kill(lost);
            assert_complete(&cluster, &[third]);
            wipe(&cluster, lost);
            cluster.start(lost);
            cluster.wait_ready(lost);
        }
        assert_repaired(&cluster, ALL);
    }
}

#[test]
fn lost_node_is_replaced_at_another_address() {
    for flags in [AUTO, SINGLE] {
        let mut cluster = filled(three_nodes(flags), VALUE_BYTES);
        let [lost, replica, third] = roles(&cluster);
        let lost_name = name(&cluster, lost);
        cluster.kill(lost);
        assert_complete(&cluster, &[third]);
        let (token, address) = cluster.create_token(third);
        let new = cluster.start_with_token(&token, &address);
        cluster.wait_ready(new);
        json(&cluster, third, &format!("cluster remove {lost_name}"));
        assert_repaired(&cluster, &[replica, third, new]);
    }
}

#[derive(Clone, Copy, Debug)]
enum Return {
    EmptyFirst,
    KeysFirst,
    Together,
}

/// The survivor has no store of shard 0. Only the node of that shard's primary keeps its cache
/// directories.
fn recover_from_quorum_loss(flags: &'static str, order: Return) {
    println!("{flags}, {order:?}");
    let mut cluster = filled(three_nodes(flags), VALUE_BYTES);
    let [with_keys, empty, survivor] = roles(&cluster);
    cluster.kill(with_keys);
    cluster.kill(empty);
    wait_until("the alert", || is_raised(&cluster, survivor, "trine_cache_shards_down"));
    cluster.terminate(survivor);
    let data = cluster.nodes[survivor].data.display();
    let (code, _, errors) = cluster.home.run(&format!("cluster recover --data {data} --yes"));
    assert_eq!(code, 0, "{errors}");
    start_until_ready(&mut cluster, survivor);
    wipe(&cluster, empty);
    wipe_all_but_the_cache(&cluster, with_keys);
    match order {
        Return::EmptyFirst => {
            start_until_ready(&mut cluster, empty);
            await_warning(&cluster, survivor, "promote 0 --accept-loss");
            cluster.start(with_keys);
        }
        Return::KeysFirst => {
            start_until_ready(&mut cluster, with_keys);
            cluster.start(empty);
        }
        Return::Together => {
            cluster.start(empty);
            cluster.start(with_keys);
        }
    }
    await_sync(&mut cluster);
    assert_complete(&cluster, ALL);
    // No shard can know whether the recovered map was current.
    let shards =
        json(&cluster, survivor, "cache shards")["shards"].as_array().expect("a list").len();
    for shard in 0..shards {
        json(&cluster, survivor, &format!("cache acknowledge-loss {shard}"));
    }
    assert_repaired(&cluster, ALL);
}

#[test]
#[ignore = "takes minutes"]
fn quorum_loss_in_auto_keeps_everything_in_any_order() {
    for order in [Return::EmptyFirst, Return::KeysFirst, Return::Together] {
        recover_from_quorum_loss(AUTO, order);
    }
}

#[test]
#[ignore = "takes minutes"]
fn quorum_loss_in_single_keeps_everything_in_any_order() {
    for order in [Return::EmptyFirst, Return::KeysFirst, Return::Together] {
        recover_from_quorum_loss(SINGLE, order);
    }
}

#[test]
#[ignore = "needs root and mount namespaces"]
fn full_disk_is_freed_without_a_restart() {
    for flags in [AUTO, SINGLE] {
        let mut cluster = three_nodes(flags);
        let disks = [0, 1, 2].map(|node| SmallDisk::mount(&cluster.nodes[node].data));
        for (node, disk) in cluster.nodes.iter_mut().zip(&disks) {
            node.data = disk.path.join("data");
        }
        let mut cluster = filled(cluster, VALUE_BYTES);
        let [full, _, third] = roles(&cluster);
        disks[full].fill();
        // The primary must hand over whether a write or a measurement finds the disk full.
        if flags == SINGLE {
            wait_until("the measurement", || is_raised(&cluster, full, "trine_cache_disk_failing"));
        }
        write_keys(&cluster, "second", VALUE_BYTES);
        assert!(is_raised(&cluster, full, "trine_cache_disk_failing"));
        // The consensus log first uses up the space that it has reserved.
        let mut version = 0;
        wait_until("the alert", || {
            disks[full].fill();
            version += 1;
            let form = format!("dataId=large&group=g&content={version}{}", "x".repeat(500_000));
            exchange(cluster.api(third), "POST", "/nacos/v1/cs/configs", &form);
            is_raised(&cluster, full, "trine_disk_full")
        });
        await_warning(&cluster, third, "disk-full");
        disks[full].free();
        for name in ["trine_disk_full", "trine_cache_disk_failing"] {
            wait_until(name, || !is_raised(&cluster, full, name));
        }
        assert_repaired(&cluster, ALL);
        // Everything must be on the disks again, not only in memory.
        (0..3).for_each(|node| cluster.kill(node));
        cluster = cluster.started();
        assert_eq!(["first", "second"].map(|name| count_keys(&cluster, name)), [KEYS; 2]);
    }
}

/// Leaves shard 0 with only a replica that lacks the keys named `second`. Returns the dead
/// primary's node, and the replica's.
fn take_shard_down(cluster: &mut Cluster) -> [usize; 2] {
    let [primary, replica, third] = roles(cluster);
    cluster.terminate(replica);
    write_keys(cluster, "second", VALUE_BYTES);
    wait_until("the replica is out of sync", || {
        json(cluster, third, "cache shards")["shards"][0]["replicas"][0]["in_sync"] == false
    });
    cluster.kill(primary);
    start_until_ready(cluster, replica);
    await_warning(cluster, third, "promote 0 --accept-loss");
    wait_until("the alerts", || {
        is_raised(cluster, third, "trine_cache_shards_down")
            && is_raised(cluster, replica, "trine_cache_cluster_down")
    });
    [primary, replica]
}

#[test]
fn shard_that_is_down_returns_with_its_primary() {
    for flags in [AUTO, SINGLE] {
        let mut cluster = filled(three_nodes(flags), VALUE_BYTES);
        let [primary, _] = take_shard_down(&mut cluster);
        start_until_ready(&mut cluster, primary);
        assert_repaired(&cluster, ALL);
        assert_eq!(count_keys(&cluster, "second"), KEYS);
    }
}

#[test]
fn accepted_loss_is_reported_and_its_keys_are_kept() {
    for flags in [AUTO, SINGLE] {
        let mut cluster = filled(three_nodes(flags), VALUE_BYTES);
        let [primary, replica] = take_shard_down(&mut cluster);
        json(&cluster, replica, "cache promote 0 --accept-loss");
        assert!(count_keys(&cluster, "second") < KEYS);
        start_until_ready(&mut cluster, primary);
        await_warning(&cluster, replica, "acknowledge-loss 0");
        assert!(is_raised(&cluster, replica, "trine_cache_unacknowledged_losses"));
        let copies =
            ["cache", "cache-2"].map(|it| cluster.nodes[primary].data.join(it).join("lost+found"));
        assert!(copies.iter().any(|copy| copy.exists()));
        json(&cluster, replica, "cache acknowledge-loss 0");
        assert_repaired(&cluster, ALL);
    }
}

#[test]
#[ignore = "needs root and mount namespaces"]
fn cache_leaves_room_for_configs_and_can_be_emptied() {
    let mut cluster = Cluster::on_loopback(1).with_cache("--cache-cluster single");
    let disk = SmallDisk::mount(&cluster.nodes[0].data);
    cluster.nodes[0].data = disk.path.join("data");
    let cluster = cluster.started();
    let mut client = crate::harness::redis::Connection::open(cluster.stores()[0]);
    let value = "x".repeat(50_000);
    let mut replies =
        (0..10_000).map(|key| client.ask(&format!("set {key} {value}")).expect("a reply"));
    let error = replies.find(|reply| reply != "+OK").expect("the disk is smaller");
    assert!(error.contains("no room to rewrite"), "{error}");
    assert!(cluster.log(0).contains("the disk is too small for the cache"));
    await_warning(&cluster, 0, "cache-disk-failing");
    assert_eq!(
        request(cluster.api(0), "POST", "/nacos/v1/cs/configs", "dataId=a&group=g&content=1"),
        "true"
    );
    assert_eq!(client.ask("del 0").as_deref(), Some(":1"));
    assert_eq!(client.ask("flushall").as_deref(), Some("+OK"));
    assert_eq!(client.ask("set a 1").as_deref(), Some("+OK"));
}
