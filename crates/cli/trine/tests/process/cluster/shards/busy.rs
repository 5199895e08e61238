//! Busy nodes keep their leases.

use super::{Cluster, ask, await_sync, faults::delete_stores, run, started};
use crate::harness::{http, redis::Connection, wait_until};
use std::{net::SocketAddr, thread};

/// A tag for each of the three shards.
const TAGS: [&str; 3] = ["{a}", "{b}", "{c}"];
/// Number of keys of 5 KB in each shard.
const KEYS: usize = 10_000;
/// Number of configs of 5 KB.
const CONFIGS: usize = 50;
const IMPORTS_MIN: usize = 3;
const PIPELINE: usize = 100;

fn fill(cluster: &Cluster) {
    for (tag, first) in TAGS.iter().flat_map(|tag| (0..KEYS).step_by(1000).map(move |it| (tag, it)))
    {
        let script =
            format!("for n={first},{first}+999 do redis.call('setrange',KEYS[1]..n,4999,'x') end");
        ask(cluster, &format!("eval \"{script}\" 1 {tag}"));
    }
}

/// Writes `0.zip` and `1.zip`, which differ in each config.
fn export_configs(cluster: &Cluster) {
    for version in 0..2 {
        let content: String = (10_000..11_000).map(|it| (it + version).to_string()).collect();
        for config in 0..CONFIGS {
            let form = format!("dataId=c{config}&group=g&content={content}");
            let answer = http::exchange(cluster.api(0), "POST", "/nacos/v1/cs/configs", &form);
            assert_eq!(answer.expect("a reply").status, 200);
        }
        assert_eq!(run(cluster, 0, &format!("config export {version}.zip")).0, 0);
    }
}

/// Publishes messages of 10 KB as fast as the store takes them. Returns their number.
fn flood(store: SocketAddr, is_done: impl Fn() -> bool) -> usize {
    let batch = vec![format!("publish news {}", "x".repeat(10_000)); PIPELINE].join("\r\n");
    let (mut store, mut count) = (Connection::open(store), 0);
    while !is_done() {
        store.send(&batch).expect("it is open");
        (0..PIPELINE).for_each(|_| assert_eq!(store.receive().as_deref(), Some(":0")));
        count += PIPELINE;
    }
    count
}

fn has_all_keys(store: SocketAddr) -> bool {
    Connection::open(store).ask("dbsize") == Some(format!(":{KEYS}"))
}

/// Imports configs until all replicas have their keys.
fn import_during_sync(cluster: &Cluster) {
    let mut imports = 0;
    wait_until("the replicas have all keys", || {
        let line = format!("config import {}.zip --policy overwrite --timeout 100s", imports % 2);
        let (code, _, errors) = run(cluster, 0, &line);
        // On a small machine, the load can cause an election. The leases must outlast it.
        eprint!("{errors}");
        imports += usize::from(code == 0);
        imports >= IMPORTS_MIN && cluster.stores().into_iter().all(has_all_keys)
    });
}

#[test]
#[ignore = "needs all cores, so it cannot run beside other tests"]
fn full_sync_flood_and_import_cause_no_failover() {
    let mut cluster = started("");
    fill(&cluster);
    export_configs(&cluster);
    cluster.terminate(2);
    delete_stores(&cluster, 2);
    let stores = cluster.stores();
    cluster.start(2);
    cluster.wait_ready(2);
    thread::scope(|scope| {
        let worker = scope.spawn(|| import_during_sync(&cluster));
        thread::scope(|scope| {
            for store in &stores {
                scope.spawn(|| println!("{} messages", flood(*store, || worker.is_finished())));
            }
        });
    });
    await_sync(&mut cluster);
    // The logs also show a failover that a later handover has undone.
    let logs: String = (0..3).map(|node| cluster.log(node)).collect();
    assert!(logs.contains("shard handed over") && !logs.contains("shard failed over"));
}
