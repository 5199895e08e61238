//! The consensus engine is fixed when a cluster forms. Only a backup and a restore change it.

use super::{
    backup::{acquire, publish, read, succeed},
    nodes::Cluster,
    recover::wait_voters,
    status::status,
};
use crate::harness::{http::exchange, wait_until};
use base::Engine;

/// Checks that banner and status of a node name this engine.
fn assert_runs(cluster: &Cluster, k: usize, engine: Engine) {
    let banner = cluster.banner(k);
    assert!(banner.contains(&format!("consensus {engine}")), "{banner}");
    let has_warning = banner.contains("only Raft has a promise about upgrades");
    assert_eq!(has_warning, engine != Engine::Raft, "{banner}");
    assert_eq!(status(cluster.api(k)).expect("it runs")["cluster"]["consensus"], engine.name());
}

/// Waits until a node has logged that it runs `own` and another node `other`.
fn wait_refusal(cluster: &Cluster, k: usize, own: Engine, other: Engine) {
    let (own, other) = (format!("runs the consensus engine {own}, but"), format!("runs {other}:"));
    wait_until("both engines are logged", || {
        cluster.log(k).lines().any(|line| line.contains(&own) && line.contains(&other))
    });
}

#[test]
fn data_directory_keeps_its_engine() {
    let mut cluster = Cluster::on_loopback(1).with_engine(Engine::Paxos).started();
    assert!(publish(cluster.api(0), "key", "kept"));
    cluster.kill(0);
    cluster.nodes[0].engine = Some(Engine::Raft);
    cluster.start(0);
    let (_, code, log) = cluster.wait_exit(&[0]);
    assert!(code == 1 && log.contains("engine paxos, but the settings name raft"), "{log}");
    assert!(log.contains("start with --consensus paxos"), "{log}");
    cluster.nodes[0].engine = None;
    cluster.start(0);
    cluster.wait_ready(0);
    assert_runs(&cluster, 0, Engine::Paxos);
    assert_eq!(read(cluster.api(0), "key"), "kept");
}

/// The cluster forms once the operator has corrected the setting, without emptying a directory.
#[test]
fn founders_with_different_engines_form_no_cluster() {
    let mut cluster = Cluster::on_loopback(2).with_engine(Engine::Zab);
    cluster.nodes[1].engine = Some(Engine::Paxos);
    cluster.start(0);
    cluster.start(1);
    wait_refusal(&cluster, 0, Engine::Zab, Engine::Paxos);
    wait_refusal(&cluster, 1, Engine::Paxos, Engine::Zab);
    for node in cluster.apis() {
        let answer = exchange(node, "GET", "/readyz?verbose", "").expect("it runs");
        assert_eq!(answer.status, 503);
        assert!(answer.body.contains("another consensus engine"), "{}", answer.body);
        let status = exchange(node, "GET", "/v1/status", "").expect("it runs").body;
        assert!(status.contains("another consensus engine"), "{status}");
    }
    cluster.kill(1);
    cluster.nodes[1].engine = Some(Engine::Zab);
    cluster.start(1);
    cluster.wait_all_ready();
    assert_runs(&cluster, 1, Engine::Zab);
}

/// The refused node does not use up its join token.
#[test]
fn node_with_other_engine_cannot_join() {
    let mut cluster = Cluster::on_loopback(1).with_engine(Engine::Paxos).started();
    let (_, command, _) =
        cluster.home.run(&format!("cluster join-token --server http://{}", cluster.api(0)));
    assert!(command.contains("trine server --consensus paxos --join"), "{command}");
    let (token, join) = cluster.create_token(0);
    cluster.nodes[0].engine = None;
    let new = cluster.start_with_token(&token, &join);
    wait_refusal(&cluster, 0, Engine::Paxos, Engine::Raft);
    wait_refusal(&cluster, new, Engine::Raft, Engine::Paxos);
    let warnings = exchange(cluster.api(0), "GET", "/v1/warnings", "").expect("it runs").body;
    assert!(warnings.contains("other-engine"), "{warnings}");
    wait_voters(cluster.api(0), 1);
    cluster.kill(new);
    cluster.nodes[new].engine = Some(Engine::Paxos);
    cluster.start(new);
    wait_voters(cluster.api(0), 2);
}

/// Each cluster has the configs of all earlier ones, their held lock, and greater fencing tokens.
#[test]
fn backup_and_restore_change_the_engine() {
    let mut cluster = Cluster::on_loopback(1).with_engine(Engine::Raft).started();
    let held = acquire(cluster.api(0), "held", "one")["token"].as_u64().expect("a token");
    let mut last_token = held;
    for (round, engine) in [Engine::Paxos, Engine::Zab, Engine::Raft].into_iter().enumerate() {
        assert!(publish(cluster.api(0), &format!("key{round}"), &format!("value{round}")));
        succeed(&cluster, &format!("backup create backup --server http://{}", cluster.api(0)));
        cluster.kill(0);
        let data = cluster.home.path(&format!("restored-{engine}"));
        let restore =
            format!("backup restore backup --consensus {engine} --data {}", data.display());
        assert_eq!(succeed(&cluster, &restore)["restored"]["consensus"], engine.name());
        cluster.nodes[0].data = data;
        cluster.nodes[0].engine = None;
        cluster.start_bare(0);
        cluster.wait_ready(0);
        assert_runs(&cluster, 0, engine);
        for earlier in 0..=round {
            assert_eq!(read(cluster.api(0), &format!("key{earlier}")), format!("value{earlier}"));
        }
        let lock = exchange(cluster.api(0), "GET", "/v1/locks/held", "").expect("a reply").body;
        assert!(lock.contains(&format!("\"token\":{held}")), "it is still held: {lock}");
        let token =
            acquire(cluster.api(0), engine.name(), "two")["token"].as_u64().expect("a token");
        assert!(token > last_token, "{token} after {last_token}");
        last_token = token;
    }
}
