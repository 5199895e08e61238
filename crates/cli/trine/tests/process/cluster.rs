//! Three real processes form a cluster. They are killed, paused, partitioned and copied while
//! clients write to all of them. The checkers of the simulator verify the clients' history.
//!
//! The partitions need network namespaces, which need root:
//! `cargo xtask system netns --ignored`.

mod backup;
mod damage;
mod engines;
mod floors;
mod import;
mod load;
mod member_states;
mod netns;
mod netns_addresses;
mod nodes;
mod recover;
mod registry;
mod rotation;
mod shards;
mod slow_path;
mod status;
mod timeline;
mod two_sites;
mod upgrade;
mod upgrade_versions;

use base::Engine;
use load::{Client, History, Load, read_everything};
use nodes::Cluster;
use registry::RegistryClients;
use sim::Outcome;
use status::{leader, wait_leader};
use std::{
    path::Path,
    time::{Duration, Instant},
};

/// Number of acknowledged writes between two faults.
const BETWEEN: usize = 60;
/// Length of a pause by SIGSTOP: much longer than the other nodes need to elect a leader.
const STOPPED: Duration = Duration::from_secs(15);

/// The leader and then a follower are killed and restarted. No acknowledged write is lost, and
/// every ready node keeps listing the instances of all live clients.
#[test]
fn kill_of_leader_and_follower_loses_nothing() {
    let mut cluster = Cluster::on_loopback(3).started();
    let history = History::new();
    let registered = RegistryClients::start(&cluster.apis(), false);
    let load = Load::start(&history, &cluster.apis(), 4);
    load.wait_for(BETWEEN);
    let first = wait_leader(&cluster.apis());
    cluster.kill(first);
    load.wait_for(BETWEEN);
    cluster.start(first);
    cluster.wait_ready(first);
    load.wait_for(BETWEEN);
    let second = wait_leader(&cluster.apis());
    let follower = (second + 1) % 3;
    cluster.kill(follower);
    load.wait_for(BETWEEN);
    cluster.start(follower);
    cluster.wait_ready(follower);
    load.wait_for(BETWEEN);
    println!("longest time without an acknowledged write: {:?}", load.stop().gap);
    registered.verify();
    read_everything(&history, &cluster.apis());
    history.verify();
}

#[test]
fn kill_of_all_nodes_loses_nothing() {
    let mut cluster = Cluster::on_loopback(3).started();
    let history = History::new();
    for round in 0..3 {
        let load = Load::start(&history, &cluster.apis(), 3);
        load.wait_for(BETWEEN);
        for k in 0..3 {
            cluster.kill(k);
        }
        load.stop();
        for k in 0..3 {
            // In the last round the nodes get no addresses or secrets. They must use what they have
            // stored.
            if round == 2 { cluster.start_bare(k) } else { cluster.start((k + round) % 3) }
        }
        cluster.wait_all_ready();
        read_everything(&history, &cluster.apis());
    }
    history.verify();
}

/// The nodes are stopped and restarted one after the other. No publish needs more than one
/// additional attempt. Every node that is ready lists all instances all the time, for clients over
/// HTTP and over gRPC.
#[test]
fn rolling_restart_under_load_loses_nothing() {
    let mut cluster = Cluster::on_loopback(3).started();
    let history = History::new();
    let registered = RegistryClients::start(&cluster.apis(), true);
    let load = Load::start(&history, &cluster.apis(), 3);
    for node in 0..3 {
        load.wait_for(BETWEEN);
        cluster.terminate(node);
        load.wait_for(BETWEEN);
        cluster.start(node);
        cluster.wait_ready(node);
    }
    load.wait_for(BETWEEN);
    let ended = load.stop();
    println!("longest time without an acknowledged write: {:?}", ended.gap);
    assert!(ended.attempts_max <= 2, "a publish took {} attempts", ended.attempts_max);
    registered.verify();
    read_everything(&history, &cluster.apis());
    history.verify();
}

/// An instance that is registered just before the only node stops is listed again after the
/// restart. There are no peers, so it must come from the warm-start snapshot.
#[test]
fn stopped_node_lists_its_instances_after_restart() {
    let mut cluster = Cluster::on_loopback(1).started();
    registry::register_slow(&cluster.apis());
    cluster.terminate(0);
    cluster.start(0);
    cluster.wait_ready(0);
    assert!(registry::lists_slow(cluster.api(0)));
}

/// Clients write to a leader while it is paused, and after it continues. No write that the leader
/// acknowledges is lost.
#[test]
fn leader_paused_for_15_s_acknowledges_no_lost_write() {
    let cluster = Cluster::on_loopback(3).started();
    let history = History::new();
    let load = Load::start(&history, &cluster.apis(), 3);
    load.wait_for(BETWEEN);
    let stopped = wait_leader(&cluster.apis());
    let others: Vec<_> =
        cluster.apis().into_iter().filter(|api| *api != cluster.api(stopped)).collect();
    cluster.signal(stopped, "STOP");
    let began = Instant::now();
    // These writes wait in the sockets of the paused leader.
    let late = |n: usize| {
        let (history, to) = (history.clone(), cluster.api(stopped));
        std::thread::spawn(move || {
            let mut client = Client::new(&history);
            while began.elapsed() < STOPPED {
                client.publish(to, n % 3);
            }
            (0..10).filter(|_| client.publish(to, n % 3) == Outcome::Done).count()
        })
    };
    let late: Vec<_> = (0..4).map(late).collect();
    while began.elapsed() < STOPPED {
        load.wait_for(1);
    }
    assert_ne!(leader(&others), None, "two of three go on");
    cluster.signal(stopped, "CONT");
    let after: usize = late.into_iter().map(|client| client.join().expect("a client")).sum();
    load.wait_for(BETWEEN);
    let gap = load.stop().gap;
    println!("longest time without an acknowledged write: {gap:?}; {after} on the one that woke");
    read_everything(&history, &cluster.apis());
    history.verify();
}

/// A node is restarted on an older copy of its data directory. It catches up, and no acknowledged
/// write is lost. Only Raft protects against copies.
#[test]
fn node_on_older_copy_of_its_data_loses_nothing() {
    let mut cluster = Cluster::on_loopback(3).with_engine(Engine::Raft).started();
    let history = History::new();
    let load = Load::start(&history, &cluster.apis(), 2);
    load.wait_for(BETWEEN);
    cluster.kill(2);
    let copy = cluster.home.path("copy");
    copy_directory(&cluster.nodes[2].data, &copy);
    load.wait_for(BETWEEN);
    cluster.start_from(2, &copy);
    cluster.wait_ready(2);
    load.wait_for(BETWEEN);
    load.stop();
    read_everything(&history, &cluster.apis());
    history.verify();
}

fn copy_directory(from: &Path, to: &Path) {
    std::fs::create_dir(to).expect("a directory");
    for entry in std::fs::read_dir(from).expect("a directory") {
        let entry = entry.expect("an entry");
        if entry.file_type().expect("a type").is_dir() {
            copy_directory(&entry.path(), &to.join(entry.file_name()));
        } else {
            std::fs::copy(entry.path(), to.join(entry.file_name())).expect("a file");
        }
    }
}

/// Two processes run with the same node id, one of them on a copy of the other's data directory.
/// The copy stops and reports the reason, and no write is lost.
#[test]
fn duplicate_node_stops_and_reports_reason() {
    let mut cluster = Cluster::on_loopback(3).with_engine(Engine::Raft).started();
    let history = History::new();
    let load = Load::start(&history, &cluster.apis(), 2);
    load.wait_for(BETWEEN);
    let copy = cluster.home.path("copy");
    cluster.kill(2);
    copy_directory(&cluster.nodes[2].data, &copy);
    cluster.start(2);
    cluster.wait_ready(2);
    let duplicate = cluster.start_duplicate(&copy);
    let (stopped, code, log) = cluster.wait_exit(&[2, duplicate]);
    assert_eq!(code, 1, "{log}");
    assert_eq!(stopped, duplicate, "{log}");
    assert!(log.contains("is a copy of the other"), "{log}");
    load.wait_for(BETWEEN);
    load.stop();
    read_everything(&history, &cluster.apis()[..3]);
    history.verify();
}
