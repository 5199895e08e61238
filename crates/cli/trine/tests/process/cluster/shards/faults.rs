//! Stores that lack keys, and layouts that lack nodes.

use super::{Cluster, ask, await_sync, check, json, node_of, run, started, write_round};
use crate::harness::{Process, redis::Connection, wait_until};
use serde_json::Value;

/// The slot of the tag `{b}`. It begins in shard 0.
const SLOT: u16 = 3300;

fn shard(cluster: &Cluster, node: usize, id: usize) -> Value {
    json(cluster, node, "cache shards")["shards"][id].clone()
}

/// The nodes of the primary and of the replica.
fn nodes_of(cluster: &Cluster, id: usize) -> [usize; 2] {
    let shard = shard(cluster, 0, id);
    [&shard["primary"], &shard["replicas"][0]].map(|it| node_of(cluster, &it["store"]).0)
}

pub fn delete_stores(cluster: &Cluster, node: usize) {
    for name in ["cache", "cache-2"] {
        std::fs::remove_dir_all(cluster.nodes[node].data.join(name)).expect("it has files");
    }
}

/// After the first failover, one node has two primaries.
#[test]
fn primaries_with_deleted_directories_lose_no_key() {
    let mut cluster = started("--cache-acks replica");
    write_round(&cluster, 1);
    for node in nodes_of(&cluster, 0) {
        cluster.kill(node);
        delete_stores(&cluster, node);
        cluster.start(node);
        await_sync(&mut cluster);
        check(&cluster, 1);
    }
}

#[test]
fn outdated_replica_waits_for_its_primary() {
    let mut cluster = started("--cache-persist always");
    let [primary, replica] = nodes_of(&cluster, 0);
    let third = 3 - primary - replica;
    write_round(&cluster, 1);
    cluster.terminate(replica);
    write_round(&cluster, 2);
    wait_until("the replica is out of sync", || {
        shard(&cluster, third, 0)["replicas"][0]["in_sync"] == false
    });
    cluster.kill(primary);
    cluster.start(replica);
    wait_until("the shard waits", || {
        run(&cluster, third, "cluster warnings").1.contains("promote 0 --accept-loss")
    });
    cluster.start(primary);
    await_sync(&mut cluster);
    check(&cluster, 2);
}

/// Kills the source when a third store has keys of the slot. Returns whether that has cancelled the
/// move.
fn interrupt_move(cluster: &mut Cluster, from: usize) -> bool {
    let [source, other] = nodes_of(cluster, from);
    let mut stores: Vec<_> = cluster.stores().into_iter().map(Connection::open).collect();
    let count = |store: &mut Connection| store.ask(&format!("cluster countkeysinslot {SLOT}"));
    stores.retain_mut(|store| count(store).is_some_and(|it| it == ":0"));
    let line = format!("cache move {SLOT} --to {} --server {}", 1 - from, cluster.api(other));
    let command = Process::spawn(&mut cluster.home.command(&line));
    wait_until("keys arrive", || stores.iter_mut().filter_map(count).any(|it| it != ":0"));
    cluster.kill(source);
    drop(command);
    let keys: String = (1..=100).map(|key| format!(" {{b}}{key}")).collect();
    assert_eq!(ask(cluster, &format!("exists{keys}")), ":100");
    cluster.start(source);
    await_sync(cluster);
    let slots = shard(cluster, other, from)["slots"].clone();
    let slots: Vec<(u16, u16)> = serde_json::from_value(slots).expect("ranges");
    slots.iter().any(|(first, last)| (*first..=*last).contains(&SLOT))
}

#[test]
fn source_killed_during_a_move_loses_no_key() {
    let mut cluster = started("--cache-acks replica");
    for key in 1..=100 {
        ask(&cluster, &format!("setrange {{b}}{key} 300000 x"));
    }
    // If the move ends before the kill, the next attempt moves the slot back.
    assert!((0..4).any(|attempt| interrupt_move(&mut cluster, attempt % 2)));
}

#[test]
fn wrong_layout_serves_and_warns() {
    let flags = "--cache-replicas 3 --zone east --cache-acks replica";
    for (nodes, warning) in [(2, "no-failover"), (3, "voters-in-one-zone")] {
        let mut cluster = Cluster::on_loopback(nodes).with_cache(flags).started();
        await_sync(&mut cluster);
        write_round(&cluster, 1);
        assert_eq!(shard(&cluster, 0, 0)["replicas"].as_array().map(Vec::len), Some(nodes - 1));
        wait_until("each flaw has a warning", || {
            let (_, warnings, _) = run(&cluster, 0, "cluster warnings -o json");
            [warning, "too-few-nodes", "shard-in-one-zone"].iter().all(|it| warnings.contains(it))
        });
    }
}
