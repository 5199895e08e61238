//! The versions in the member list, during a rolling upgrade.

use super::{nodes::Cluster, status::status};
use crate::harness::{PROGRAM, http::exchange, wait_until};
use serde_json::Value;

/// Whether the first node lists this one with the version that it reports itself.
fn lists_version(cluster: &Cluster, node: usize) -> bool {
    let own = status(cluster.api(node)).expect("the node runs");
    let answer = exchange(cluster.api(0), "GET", "/v1/cluster/members", "").expect("an answer");
    let list: Value = serde_json::from_str(&answer.body).expect("JSON");
    let version = own["version"].as_str().expect("a version");
    let mut members = list["members"].as_array().into_iter().flatten();
    members.any(|member| member["node"] == own["node"] && member["version"] == version)
}

#[test]
#[ignore = "needs the previous build: tests/upgrade/check"]
fn members_of_both_releases_show_their_versions() {
    let previous = std::env::var("TRINE_PREVIOUS").expect("tests/upgrade/check sets it");
    let mut cluster = Cluster::on_loopback(3).with_engine(base::Engine::Raft);
    cluster.nodes[1].program = previous.clone().into();
    let mut cluster = cluster.started();
    for program in [&previous, PROGRAM] {
        cluster.terminate(2);
        cluster.nodes[2].program = program.into();
        cluster.start(2);
        cluster.wait_ready(2);
        wait_until("all versions are listed", || (0..3).all(|node| lists_version(&cluster, node)));
    }
}
