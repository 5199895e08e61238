//! State of a node that hangs, as shown to Nacos clients, to Nacos consoles and by the command
//! line.

use super::nodes::Cluster;
use crate::harness::{PATIENCE, http::exchange};
use serde_json::Value;
use std::{
    net::SocketAddr,
    time::{Duration, Instant},
};

/// Returns the address and the state of each member, as a node lists them.
fn listed(at: SocketAddr, path: &str, list: &str) -> Vec<(String, String)> {
    let answer = exchange(at, "GET", path, "").expect("it serves");
    let answer: Value = serde_json::from_str(&answer.body).expect("JSON");
    let nodes = answer[list].as_array().expect("a list");
    let text = |node: &Value, field: &str| node[field].as_str().unwrap_or_default().to_owned();
    nodes.iter().map(|node| (text(node, "address"), text(node, "state"))).collect()
}

fn body(at: SocketAddr, path: &str) -> String {
    exchange(at, "GET", path, "").expect("it serves").body
}

/// Waits until all four Nacos APIs that list members show the state `expected` for the node
/// `third`.
fn wait_state(at: SocketAddr, third: SocketAddr, expected: &str) {
    let began = Instant::now();
    loop {
        let matches = [
            ("/nacos/v1/core/cluster/nodes", "data"),
            ("/nacos/v2/core/cluster/node/list", "data"),
            ("/nacos/v3/admin/core/cluster/node/list", "data"),
            ("/nacos/v1/ns/operator/servers", "servers"),
        ]
        .map(|(path, list)| {
            let nodes = listed(at, path, list);
            assert_eq!(nodes.len(), 3, "{path}: {nodes:?}");
            nodes.contains(&(third.to_string(), expected.to_owned()))
        });
        if matches == [true; 4] {
            return;
        }
        assert!(began.elapsed() < PATIENCE, "it is never {expected}");
    }
}

#[test]
fn hanging_node_is_listed_as_down_until_it_resumes() {
    let cluster = Cluster::on_loopback(3).started();
    let (at, third) = (cluster.api(0), cluster.api(2));
    wait_state(at, third, "UP");
    assert_eq!(body(at, "/nacos/v2/core/loader/smartReloadCluster"), "Ok");
    let servers = body(at, "/nacos/serverlist");
    assert!(servers.contains(&format!("{third}\n")), "{servers}");

    cluster.signal(2, "STOP");
    // A request that queries all nodes must answer soon, even before the hanging node is marked as
    // down.
    let requested_at = Instant::now();
    let answer = body(at, "/nacos/v2/core/loader/smartReloadCluster");
    assert!(answer.starts_with(&format!("Fail: {third} did not answer")), "{answer}");
    assert!(requested_at.elapsed() < Duration::from_secs(4), "{:?}", requested_at.elapsed());
    let report: Value =
        serde_json::from_str(&body(at, "/nacos/v2/core/loader/cluster")).expect("JSON");
    assert_eq!(
        (&report["completed"], &report["metricsCount"]),
        (&false.into(), &2.into()),
        "{report}"
    );

    wait_state(at, third, "DOWN");
    let servers = body(at, "/nacos/serverlist");
    assert!(!servers.contains(&format!("{third}\n")) && servers.lines().count() == 2, "{servers}");
    let server = format!("http://{at}");
    let (code, table, errors) =
        cluster.home.run(&format!("--server {server} cluster rebalance --dry-run"));
    assert_eq!((code, table.lines().count()), (6, 3), "{table}{errors}");
    assert!(errors.contains("did not answer"), "{errors}");
    let (code, table, _) = cluster.home.run(&format!("--server {server} cluster members"));
    let clients: Vec<&str> = table.lines().filter_map(|line| line.split('\t').nth(6)).collect();
    assert_eq!(code, 0);
    assert_eq!(clients.iter().filter(|count| **count == "-").count(), 1, "{table}");
    assert_eq!(clients.iter().filter(|count| **count == "0").count(), 2, "{table}");

    cluster.signal(2, "CONT");
    wait_state(at, third, "UP");
    let began = Instant::now();
    while body(at, "/nacos/v2/core/loader/smartReloadCluster") != "Ok" {
        assert!(began.elapsed() < PATIENCE, "it does not answer");
    }
}
