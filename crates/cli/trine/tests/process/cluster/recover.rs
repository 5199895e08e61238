//! Tests of the procedures with which an operator recovers a cluster after nodes were lost.

use super::{
    copy_directory,
    load::{Client, History, Load, read_everything},
    nodes::Cluster,
    status::wait_leader,
};
use crate::harness::{PATIENCE, http::exchange};
use sim::Outcome;
use std::{net::SocketAddr, path::Path, time::Instant};

/// Number of acknowledged writes that a test waits for in each phase, so that the recorded history
/// has enough to check.
const WRITES: usize = 60;

/// Cluster as reported by a node.
fn cluster_of(node: SocketAddr) -> serde_json::Value {
    let answer = exchange(node, "GET", "/v1/cluster/members", "").expect("it runs");
    serde_json::from_str(&answer.body).expect("JSON")
}

/// Members as listed by a node: state, role and peer address of each.
fn members(node: SocketAddr) -> Vec<[String; 3]> {
    let cluster = cluster_of(node);
    let members = cluster["members"].as_array().expect("a list");
    let text = |member: &serde_json::Value, field: &str| {
        member[field].as_str().unwrap_or_default().to_owned()
    };
    let mut members: Vec<[String; 3]> =
        members.iter().map(|m| ["state", "role", "peer"].map(|field| text(m, field))).collect();
    members.sort();
    members
}

/// Waits until a node lists `count` members, all of them alive and voters.
pub fn wait_voters(node: SocketAddr, count: usize) {
    let began = Instant::now();
    loop {
        let listed = members(node);
        let is_voter = |[state, role, _]: &[String; 3]| state == "alive" && role == "voter";
        if listed.len() == count && listed.iter().all(is_voter) {
            return;
        }
        assert!(began.elapsed() < PATIENCE, "{listed:?}");
    }
}

/// Flips one bit in every occurrence of these bytes in a file. Returns the number of occurrences.
fn flip_a_bit_of(bytes: &[u8], file: &Path) -> usize {
    let mut content = std::fs::read(file).expect("a file");
    let found = content.windows(bytes.len()).enumerate().filter(|(_, window)| *window == bytes);
    let found: Vec<usize> = found.map(|(at, _)| at).collect();
    found.iter().for_each(|at| content[*at] ^= 1);
    std::fs::write(file, content).expect("a file");
    found.len()
}

/// A node with a corrupt disk does not start, and its error tells the operator to use an empty
/// directory. With an empty directory, the node becomes a voter again. The operator changes nothing
/// on the other nodes.
#[test]
fn node_with_corrupt_disk_rejoins_with_empty_one() {
    let mut cluster = Cluster::on_loopback(3).started();
    let history = History::new();
    let load = Load::start(&history, &cluster.apis(), 2);
    load.wait_for(WRITES);
    cluster.kill(2);
    let data = cluster.nodes[2].data.clone();
    assert!(flip_a_bit_of(b"c0-", &data.join("log-4a")) > 0, "its writes are in its log");
    cluster.start(2);
    let (_, code, log) = cluster.wait_exit(&[2]);
    assert!(code == 1 && log.contains("log-4a is corrupt"), "{log}");
    assert!(
        log.contains(
            "start the node with an empty data directory (but keep `cache*`) and the same settings"
        ),
        "{log}"
    );
    load.wait_for(WRITES);
    std::fs::rename(&data, cluster.home.path("damaged")).expect("a directory");
    cluster.start(2);
    cluster.wait_ready(2);
    for node in cluster.apis() {
        wait_voters(node, 3);
    }
    load.wait_for(WRITES);
    load.stop();
    let first = wait_leader(&cluster.apis());
    let listed = &cluster_of(cluster.api(first))["members"];
    for member in listed.as_array().expect("a list") {
        assert!(member["log_behind"].is_u64(), "who leads knows how far all logs are: {listed}");
        assert_eq!(member["lag_ms"].is_u64(), member["self"] == false, "and registries: {listed}");
    }
    read_everything(&history, &cluster.apis());
    history.verify();
}

/// Two of three nodes are lost. The operator forms a new cluster from the third one, which has all
/// data, and other nodes join it. A lost node that is started again with its old disk is rejected
/// and stops.
#[test]
fn last_node_of_three_recovers_as_new_cluster() {
    let mut cluster = Cluster::on_loopback(3).started();
    let history = History::new();
    let load = Load::start(&history, &cluster.apis(), 2);
    load.wait_for(WRITES);
    load.stop();
    read_everything(&history, &cluster.apis());
    let old = cluster.home.path("old");
    for lost in [0, 1] {
        cluster.kill(lost);
        if lost == 0 {
            copy_directory(&cluster.nodes[0].data, &old);
        }
        std::fs::remove_dir_all(&cluster.nodes[lost].data).expect("a directory");
    }
    let left = cluster.api(2);
    let refused = Client::new(&history).publish(left, 0);
    assert_ne!(refused, Outcome::Done, "one of three decides nothing");

    let data = cluster.nodes[2].data.display().to_string();
    let home = cluster.home.clone();
    let recover = |more: &str| home.run(&format!("cluster recover --data {data} -o json {more}"));
    let (code, _, errors) = recover("--yes");
    assert!(code == 5 && errors.contains("in use"), "the server runs: {errors}");
    cluster.kill(2);
    let (code, _, errors) = recover("");
    assert!(code == 2 && errors.contains("--yes"), "nobody can be asked: {errors}");
    let (code, output, errors) = recover("--dry-run");
    assert!(code == 0 && output.contains("\"done\": false"), "{errors}");
    let (code, output, errors) = recover("--yes");
    assert!(code == 0 && output.contains("\"done\": true"), "{errors}");
    assert_eq!(output.matches("\"voter\": true").count(), 2, "two are forgotten: {output}");
    let (code, _, errors) = recover("--yes");
    assert!(code == 5 && errors.contains("the only voter"), "a second time: {errors}");

    cluster.start(2);
    cluster.wait_ready(2);
    read_everything(&history, &[left]);
    let load = Load::start(&history, &[left], 2);
    load.wait_for(WRITES);
    load.stop();

    // One lost machine returns with an empty disk, and a new node joins.
    cluster.start(1);
    let (token, join) = cluster.create_token(2);
    let joined = cluster.start_with_token(&token, &join);
    cluster.wait_ready(1);
    cluster.wait_ready(joined);
    wait_voters(left, 3);

    // The other lost machine returns with its old disk.
    cluster.start_from(0, &old);
    let (_, code, log) = cluster.wait_exit(&[0]);
    assert!(code == 1 && log.contains("was removed from the cluster for good"), "{log}");
    wait_voters(left, 3);
    let all = [cluster.api(1), left, cluster.api(joined)];
    let load = Load::start(&history, &all, 2);
    load.wait_for(WRITES);
    load.stop();
    read_everything(&history, &all);
    history.verify();
}

/// Acquires a free lock, and returns its fencing token.
fn acquire(node: SocketAddr, lock: &str) -> u64 {
    let path = format!("/v1/locks/{lock}");
    let answer = exchange(node, "PUT", &path, r#"{"owner": "a"}"#).expect("it runs");
    let grant: serde_json::Value = serde_json::from_str(&answer.body).expect("JSON");
    grant["token"].as_u64().expect(&answer.body)
}

#[test]
fn fencing_tokens_increase_across_recoveries() {
    let mut cluster = Cluster::on_loopback(3).started();
    let leader = wait_leader(&cluster.apis());
    let [behind, other] = [(leader + 1) % 3, (leader + 2) % 3];
    cluster.kill(behind);
    let tokens = (0..20).map(|number| acquire(cluster.api(leader), &format!("missed-{number}")));
    let mut highest = tokens.max().expect("20 tokens");
    cluster.kill(leader);
    cluster.kill(other);
    // The second survivor knows nothing of the first recovery.
    for survivor in [behind, other] {
        let data = cluster.nodes[survivor].data.display();
        let (code, _, errors) = cluster.home.run(&format!("cluster recover --data {data} --yes"));
        assert_eq!(code, 0, "{errors}");
        assert!(errors.contains("`trine server --file SETTINGS --data "), "{errors}");
        cluster.start(survivor);
        cluster.wait_ready(survivor);
        let token = acquire(cluster.api(survivor), "next");
        assert!(token > highest, "{token} follows {highest}");
        highest = token;
        cluster.kill(survivor);
    }
}

#[test]
fn replacement_gets_the_name_of_its_predecessor() {
    // Nodes with a cache have distinct names.
    let mut cluster = Cluster::on_loopback(3).with_cache("").started();
    let name = |node| {
        let listed = cluster_of(node);
        let mut members = listed["members"].as_array().expect("a list").iter();
        members.find(|member| member["self"] == true).expect("itself")["node"].clone()
    };
    let former = name(cluster.api(1));
    cluster.terminate(1);
    std::fs::remove_dir_all(&cluster.nodes[1].data).expect("a directory");
    cluster.start(1);
    cluster.wait_ready(1);
    crate::harness::wait_until("it has its name", || name(cluster.api(1)) == former);
}
