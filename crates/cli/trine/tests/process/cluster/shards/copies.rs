//! A restore drill: copies of all data directories start beside the running cluster.

use super::{Cluster, Connection, started};
use crate::{
    cluster::{
        backup::{publish, read},
        copy_directory,
    },
    harness::{wait_for, wait_until},
};
use std::net::SocketAddr;

macro_rules! flags {
    ($label:literal) => {
        concat!(
            "--cache-cluster single --cache-replicas 1 --cache-acks replica --cache-persist always ",
            "--listen-redis-primary {ip}:6380 ",
            $label
        )
    };
}

/// Writes a config, and adds it to a set through each node's primary endpoint. Returns the size of
/// that set.
fn write(cluster: &Cluster, value: &str) -> String {
    let ask = |api: SocketAddr, command: &str| {
        wait_for(command, || {
            let reply = Connection::open(SocketAddr::new(api.ip(), 6380)).ask(command);
            reply.filter(|reply| reply.starts_with(':'))
        })
    };
    for api in cluster.apis() {
        wait_until("a publish", || publish(api, value, value));
        ask(api, &format!("sadd values {value}"));
    }
    ask(cluster.api(0), "scard values")
}

/// Takes a snapshot of each disk, for nodes at other addresses.
fn copy_of(original: &Cluster, flags: &'static str) -> Cluster {
    let copy = Cluster::on_loopback(3).with_cache(flags);
    (0..3).for_each(|k| original.signal(k, "STOP"));
    (0..3).for_each(|k| copy_directory(&original.nodes[k].data, &copy.nodes[k].data));
    (0..3).for_each(|k| original.signal(k, "CONT"));
    copy
}

fn drill(original_flags: &'static str) {
    let original = started(original_flags);
    write(&original, "before");
    let copy = copy_of(&original, flags!("--cluster-label drill")).started();
    wait_until("the copy is refused", || original.log(0).contains("different cluster labels"));
    assert_eq!(write(&copy, "drill"), ":2");
    assert_eq!(write(&original, "after"), ":2");
    assert_ne!(read(original.api(0), "drill"), "drill");
    drop(original);
    assert_eq!(write(&copy, "alone"), ":3");
    assert_eq!(read(copy.api(0), "before"), "before");
}

#[test]
fn copy_with_another_label_is_a_cluster_of_its_own() {
    drill(flags!("--cluster-label production"));
}

#[test]
fn label_of_the_copy_protects_an_unlabelled_original() {
    drill(flags!(""));
}

#[test]
fn unlabelled_copy_replaces_a_cluster_that_is_gone() {
    let original = started(flags!(""));
    write(&original, "before");
    let copy = copy_of(&original, flags!(""));
    drop(original);
    assert_eq!(write(&copy.started(), "after"), ":2");
}
