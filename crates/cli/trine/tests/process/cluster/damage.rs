//! A bit flips in the state tables of a running node.

use super::{
    backup::succeed,
    nodes::Cluster,
    status::{leader, wait_leader},
};
use crate::harness::{http::exchange, wait_until};
use serde_json::{Value, json};
use std::{fs, os::unix::fs::FileExt, path::Path};

/// Together, the configs exceed the page cache, which would hide the damage.
const CONFIGS: usize = 3_000;
const CONFIG_BYTES: usize = 3_500;
const BATCH: usize = 100;

fn flip_page_pointers(path: &Path) {
    let bytes = fs::read(path).expect("the tables");
    let file = fs::File::options().write(true).open(path).expect("the tables");
    for (offset, bit) in testkit::page_pointer_bits(&bytes, b"app-") {
        file.write_all_at(&[bytes[offset as usize] ^ (1 << bit)], offset).expect("written");
    }
}

#[test]
fn damaged_leader_fails_its_backup_and_steps_down() {
    let cluster = Cluster::on_loopback(3).started();
    for first in (0..CONFIGS).step_by(BATCH) {
        let change =
            |n| json!({"data_id": format!("app-{n:04}"), "content": "x".repeat(CONFIG_BYTES)});
        let changes: Value = (first..first + BATCH).map(change).collect();
        wait_until("a publish", || {
            exchange(cluster.api(0), "POST", "/v1/configs", &changes.to_string())
                .is_some_and(|answer| answer.status == 200)
        });
    }
    let damaged = wait_leader(&cluster.apis());
    let api = cluster.api(damaged);
    let healthy = cluster.api((damaged + 1) % 3);
    succeed(&cluster, &format!("backup create before --server {api}"));
    flip_page_pointers(&cluster.nodes[damaged].data.join("tables.redb"));

    let (code, _, errors) = cluster.home.run(&format!("backup create bad --server {api}"));
    assert!(code != 0 && errors.contains("tables.redb is damaged"), "{code}: {errors}");
    assert!(!cluster.home.path("bad").exists());
    wait_until("another leader", || leader(&cluster.apis()).is_some_and(|k| k != damaged));
    let metrics = exchange(api, "GET", "/metrics", "").expect("the node runs");
    assert!(metrics.body.contains("trine_tables_damaged 1"));
    wait_until("it is unready", || {
        exchange(api, "GET", "/readyz", "").is_some_and(|it| it.status == 503)
    });
    let (_, warnings, _) = cluster.home.run(&format!("cluster warnings --server {healthy}"));
    assert!(warnings.contains("its state tables are damaged"), "{warnings}");

    succeed(&cluster, &format!("backup create good --server {healthy}"));
    let report = succeed(&cluster, "backup verify good");
    assert_eq!(report["configs"], CONFIGS, "{report}");
}
