//! Tests of the log lines that operators read, with three real nodes.

use super::nodes::Cluster;
use crate::harness::{wait_for, wait_until};
use serde_json::Value;

fn lines(cluster: &Cluster, node: usize, message: &str) -> Vec<Value> {
    cluster.home.logged(&format!("node-{node}"), message)
}

/// Waits for a log line that meets a condition.
fn wait_line(
    cluster: &Cluster,
    node: usize,
    message: &str,
    matches: impl Fn(&Value) -> bool,
) -> Value {
    let expected = format!("`{message}` in the log of node {node}");
    wait_for(&expected, || lines(cluster, node, message).into_iter().find(&matches))
}

/// Restarts each node once. Returns the log lines that the nodes have written since.
fn restart_all(cluster: &mut Cluster, ids: &[Value], start: fn(&mut Cluster, usize)) -> String {
    let nodes = 0..ids.len();
    let before: Vec<usize> = nodes.clone().map(|node| cluster.log(node).len()).collect();
    for (node, id) in ids.iter().enumerate() {
        let other = (node + 1) % ids.len();
        let count = |cluster: &Cluster, message| {
            lines(cluster, other, message).iter().filter(|line| line["member_id"] == *id).count()
        };
        let (left, alive) = (count(cluster, "member left"), count(cluster, "member alive"));
        cluster.terminate(node);
        wait_until("the member has left", || count(cluster, "member left") > left);
        start(cluster, node);
        cluster.wait_ready(node);
        wait_until("the member is back", || count(cluster, "member alive") > alive);
    }
    nodes.map(|node| cluster.log(node)[before[node]..].to_owned()).collect()
}

fn assert_no_warning(log: &str) {
    let warnings: Vec<&str> =
        log.lines().filter(|line| line.contains("\"level\":\"warn\"")).collect();
    assert!(warnings.is_empty(), "{warnings:#?}");
}

fn ids(cluster: &Cluster, nodes: usize) -> Vec<Value> {
    (0..nodes)
        .map(|node| wait_line(cluster, node, "node ready", |_| true)["node_id"].clone())
        .collect()
}

#[test]
fn rolling_restart_logs_no_warning_but_crash_is_logged() {
    let mut cluster = Cluster::on_loopback(3).started();
    let ids = ids(&cluster, 3);
    let log = restart_all(&mut cluster, &ids, Cluster::start);
    assert_no_warning(&log);
    for node in 0..3 {
        let elected = lines(&cluster, node, "leader changed");
        assert!(elected.iter().all(|line| ids.contains(&line["leader_id"])), "{elected:?}");
    }
    cluster.kill(2);
    wait_line(&cluster, 0, "member down", |line| line["member_id"] == ids[2]);
}

/// The first node forms the cluster alone. Three other nodes join, each with its own token, and
/// keep the token flags at every restart. The last node is removed before the others restart, so
/// that the Raft log they replay also contains a removal.
#[test]
fn restarts_of_invited_members_repeat_no_old_events() {
    let mut cluster = Cluster::on_loopback(1);
    cluster.start_bare(0);
    cluster.wait_ready(0);
    for _ in 0..3 {
        let (token, join) = cluster.create_token(0);
        let joined = cluster.start_with_token(&token, &join);
        cluster.wait_ready(joined);
        let id = wait_line(&cluster, joined, "node ready", |_| true)["node_id"].clone();
        wait_line(&cluster, 0, "member became voter", |line| line["member_id"] == id);
    }
    let all = ids(&cluster, 4);
    cluster.terminate(3);
    let (removed, server) = (all[3].as_str().expect("an id"), format!("http://{}", cluster.api(0)));
    // The members have only just joined, and may still be opening their links to each other.
    let (code, _, errors) = wait_for("links between the remaining voters", || {
        let ended = cluster.home.run(&format!("cluster remove {removed} --server {server}"));
        (!ended.2.contains("no working link")).then_some(ended)
    });
    assert_eq!(code, 0, "{errors}");
    for node in 0..3 {
        wait_line(&cluster, node, "member removed for good", |line| line["member_id"] == all[3]);
    }
    let start = |cluster: &mut Cluster, node| match node {
        0 => cluster.start_bare(0),
        _ => cluster.start(node),
    };
    let log = restart_all(&mut cluster, &all[..3], start);
    assert_no_warning(&log);
    for old in ["member joined", "member became voter", "peer port closed"] {
        assert!(!log.contains(old), "{old}: {log}");
    }
    // Each of the three restarts reopens four links. The limit allows six, because a link that is
    // opened while its node is still starting may break and be opened again.
    let linked_count = log.matches("linked to member").count();
    assert!(linked_count <= 3 * 6, "{linked_count}: {log}");
}

/// The first node has no `join` setting, so it forms a new cluster after it loses its disk. The old
/// and the new cluster must both log a warning.
#[test]
fn first_node_without_its_disk_is_noticed_by_both_clusters() {
    let mut cluster = Cluster::on_loopback(1);
    cluster.start_bare(0);
    cluster.wait_ready(0);
    let (token, join) = cluster.create_token(0);
    let joined = cluster.start_with_token(&token, &join);
    cluster.wait_ready(joined);
    cluster.terminate(0);
    std::fs::remove_dir_all(&cluster.nodes[0].data).expect("a directory");
    cluster.start_bare(0);
    for (node, reason) in [(0, "expects a member of its cluster here"), (joined, "does not know")] {
        let is_reason = |text: &str| text.contains(reason) && text.contains("start it with `join`");
        wait_line(&cluster, node, "cluster warning", |line| {
            line["reason"].as_str().is_some_and(is_reason)
        });
    }
}

/// The exit code of a removed node means that a restart does not help, so that a supervisor does
/// not restart the node forever.
#[test]
fn removed_node_explains_its_stop_at_every_start() {
    let mut cluster = Cluster::on_loopback(3).started();
    let ids = ids(&cluster, 3);
    let (removed, server) = (ids[2].as_str().expect("an id"), format!("http://{}", cluster.api(0)));
    let (code, _, errors) =
        cluster.home.run(&format!("cluster remove {removed} --server {server}"));
    assert_eq!(code, 0, "{errors}");
    for start in 1..=2 {
        let (_, code, log) = cluster.wait_exit(&[2]);
        assert_eq!(code, 1, "{log}");
        let explained = "error: the node stopped, and a restart does not help\n  because   node ";
        assert_eq!(log.matches(explained).count(), start, "{log}");
        assert!(
            log.contains("an operator removed it") && !log.contains("refused: Removed"),
            "{log}"
        );
        if start == 1 {
            cluster.start(2);
        }
    }
}
