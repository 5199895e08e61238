//! A rolling upgrade from the previous build, and back to it. `tests/upgrade/check` builds the
//! previous version and runs this test.

use super::{
    BETWEEN,
    load::{History, Load, read_everything},
    nodes::Cluster,
    registry::RegistryClients,
    status::{status, wait_leader},
};
use crate::harness::{PATIENCE, PROGRAM, http::exchange};
use base::Row;
use std::{
    fs,
    net::SocketAddr,
    ops::Range,
    path::PathBuf,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    thread::JoinHandle,
    time::{Duration, Instant},
};
use storage::{BackupDecoder, BackupPart};

/// Maximum time without an acknowledged write.
const GAP_MAX: Duration = Duration::from_secs(3);
const LEASE: Duration = Duration::from_secs(10);
/// The state tables of the audit log, which is plane 7.
const AUDIT_TABLES: Range<u8> = 7 * 16..8 * 16;

/// Every acknowledged write remains, every node that is ready lists all instances, and the lock
/// keeps its holder, while nodes of both builds lead and follow.
#[test]
#[ignore = "needs the previous build: tests/upgrade/check"]
fn rolling_upgrade_and_return_lose_nothing() {
    let previous =
        std::env::var_os("TRINE_PREVIOUS").expect("tests/upgrade/check sets TRINE_PREVIOUS");
    let (previous, current) = (PathBuf::from(previous), PathBuf::from(PROGRAM));
    let mut cluster = Cluster::on_loopback(3).with_engine(base::Engine::Raft);
    cluster.nodes.iter_mut().for_each(|node| node.program.clone_from(&previous));
    let mut cluster = cluster.started();
    let history = History::new();
    let registered = RegistryClients::start(&cluster.apis(), true);
    let lock = Lock::hold(&cluster.apis());
    let load = Load::start(&history, &cluster.apis(), 3);
    for program in [&current, &previous] {
        for node in 0..3 {
            load.wait_for(BETWEEN);
            cluster.terminate(node);
            load.wait_for(BETWEEN);
            cluster.nodes[node].program.clone_from(program);
            cluster.start(node);
            cluster.wait_ready(node);
            if node < 2 {
                // Each of the two builds leads the mixed cluster in turn.
                for leader in [node, node + 1] {
                    transfer_leadership(&cluster.apis(), leader);
                    load.wait_for(BETWEEN);
                }
            }
        }
    }
    let ended = load.stop();
    println!("longest time without an acknowledged write: {:?}", ended.gap);
    assert!(ended.gap <= GAP_MAX, "no write was acknowledged for {:?}", ended.gap);
    assert!(ended.attempts_max <= 2, "a publish took {} attempts", ended.attempts_max);
    lock.release();
    registered.verify();
    read_everything(&history, &cluster.apis());
    history.verify();
    cluster.terminate(0);
    cluster.nodes[0].program = current;
    cluster.start(0);
    cluster.wait_ready(0);
    wait_for_equal_states(&cluster);
}

fn transfer_leadership(nodes: &[SocketAddr], to: usize) {
    let name = status(nodes[to]).expect("the node runs")["node"].clone();
    let began = Instant::now();
    while wait_leader(nodes) != to {
        assert!(began.elapsed() < PATIENCE, "{name} does not become leader");
        exchange(nodes[to], "PUT", "/v1/cluster/leader", &format!(r#"{{"node":{name}}}"#));
    }
}

/// Waits until all nodes have the same replicated state. The nodes have applied the same entries
/// with different builds, so a lasting difference can mean that the builds execute a command
/// differently.
fn wait_for_equal_states(cluster: &Cluster) {
    let began = Instant::now();
    let states = || -> Vec<Vec<Row>> {
        cluster.apis().into_iter().map(|node| state(cluster, node)).collect()
    };
    loop {
        let states = states();
        if states.iter().all(|state| *state == states[0]) {
            return;
        }
        let is_disputed = |row: &&Row| !states.iter().all(|state| state.contains(row));
        let differing: Vec<Vec<&Row>> =
            states.iter().map(|state| state.iter().filter(is_disputed).take(5).collect()).collect();
        assert!(began.elapsed() < PATIENCE, "the states of the nodes differ: {differing:?}");
    }
}

/// Rows of the state tables of a node, from a backup.
fn state(cluster: &Cluster, node: SocketAddr) -> Vec<Row> {
    let (code, _, errors) =
        cluster.home.run(&format!("backup create backup --server http://{node}"));
    assert_eq!(code, 0, "{errors}");
    let mut backup = BackupDecoder::default();
    backup.push(&fs::read(cluster.home.path("backup")).expect("it was created"));
    let mut rows = Vec::new();
    while let Some(part) = backup.next_part().expect("it is undamaged") {
        if let BackupPart::Rows(more) = part {
            rows.extend(more);
        }
    }
    // Each backup adds an audit record, and encrypts the token keys with a new salt.
    rows.retain(|row| {
        !AUDIT_TABLES.contains(&row.table) && node::token_key_row(row.table, &row.key).is_none()
    });
    assert!(!rows.is_empty(), "there is nothing to compare");
    rows
}

/// A client that holds a lock, and renews it at all nodes in turn.
struct Lock {
    stop: Arc<AtomicBool>,
    renewals: JoinHandle<usize>,
}

impl Lock {
    fn hold(nodes: &[SocketAddr]) -> Self {
        let body = format!(r#"{{"owner":"upgrade","ttl_ms":{}}}"#, LEASE.as_millis());
        let answer = exchange(nodes[0], "PUT", "/v1/locks/upgrade", &body).expect("an answer");
        let grant: serde_json::Value = serde_json::from_str(&answer.body).expect("JSON");
        let renewal = format!(r#"{{"token":{}}}"#, grant["token"].as_u64().expect(&answer.body));
        let (stop, nodes) = (Arc::new(AtomicBool::new(false)), nodes.to_vec());
        let stopped = stop.clone();
        let renew = move || {
            let mut renewed = 0;
            for node in nodes.iter().cycle() {
                if stopped.load(Ordering::Relaxed) {
                    break;
                }
                // A restarting node does not answer. The next node then gets the renewal.
                if let Some(answer) = exchange(*node, "POST", "/v1/locks/upgrade", &renewal) {
                    assert_ne!(answer.status, 409, "the lock was lost: {}", answer.body);
                    renewed += usize::from(answer.status == 200);
                }
                std::thread::park_timeout(Duration::from_millis(200));
            }
            renewed
        };
        Self { stop, renewals: std::thread::spawn(renew) }
    }

    fn release(self) {
        self.stop.store(true, Ordering::Relaxed);
        let renewed = self.renewals.join().expect("the lock was never lost");
        assert!(renewed > 10, "only {renewed} renewals");
    }
}
