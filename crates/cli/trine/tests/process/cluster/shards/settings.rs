//! A changed setting keeps the cache's keys, or the first changed node refuses to start and changes
//! nothing.

use super::{Cluster, await_sync, run, started};
use crate::harness::{Home, redis::Connection, wait_for, wait_until};
use std::{fs, net::TcpStream};

const SINGLE: &str = "--cache-cluster single";
const LINEARIZABLE: &str = "--cache-cluster single --cache-consistency linearizable";
const AUTO: &str = "--cache-cluster auto";
const ONE_STORE: &str = "--cache-cluster auto --cache-stores 1 --cache-replicas 0";

/// Changes of `single` that all nodes refuse, and further ones that the node with the keys refuses.
const REFUSED_BY_ALL: [&str; 3] = [LINEARIZABLE, AUTO, "--cache-cluster single --cache-replicas 1"];
const REFUSED_BY_OWNER: [&str; 3] = [
    "--cache-cluster off",
    "--cache-cluster single --cache-persist never",
    "--cache-cluster single --memory",
];
const REFUSED_BY_SHARDS: [(&str, &[&str]); 2] = [
    (AUTO, &[SINGLE, "--cache-name other", "--cache-stores 1", "--cache-persist never"]),
    (ONE_STORE, &[SINGLE, "--cache-cluster off"]),
];
/// The settings of the cache that do not decide which keys a node serves, or whose purpose is to
/// remove keys.
const HARMLESS: &str = "acks balance zone replace-after node-timeout max-memory eviction max-key-size events replica-of answer-as-cluster scripts \
    script-time-limit primary-user primary-password-file bus-port bus-allow announce-ip announce-hostname announce-port announce-bus-port endpoint \
    anonymous-from proxy-protocol-from default-user";

#[test]
fn each_setting_of_the_cache_is_tested_or_harmless() {
    let changes =
        [&REFUSED_BY_ALL[..], &REFUSED_BY_OWNER, REFUSED_BY_SHARDS[0].1].concat().join(" ");
    let tested = changes.split(' ').filter_map(|word| word.strip_prefix("--cache-"));
    let known: Vec<&str> = tested.chain(HARMLESS.split(' ')).collect();
    let (_, help, _) = Home::new().run("server --help");
    let flags =
        help.lines().filter_map(|line| line.trim().strip_prefix("--cache-")?.split_once(" <"));
    let mut count = 0;
    for (name, _) in flags {
        assert!(known.contains(&name), "can a change of --cache-{name} hide keys?");
        count += 1;
    }
    assert!(count > 20, "{help}");
}

/// Tries each change on one node, and then starts it with the `former` flags again.
fn assert_refused(
    mut cluster: Cluster,
    node: usize,
    former: &'static str,
    changes: &[&'static str],
) -> Cluster {
    cluster.terminate(node);
    for change in changes {
        cluster = cluster.with_cache(change);
        let earlier = cluster.log(node);
        cluster.start(node);
        let (_, code, log) = cluster.wait_exit(&[node]);
        let log = log.strip_prefix(&earlier).unwrap_or(&log);
        assert!(code != 0 && log.contains("Change the cache's mode"), "{change}: {log}");
    }
    cluster = cluster.with_cache(former);
    cluster.start(node);
    await_sync(&mut cluster);
    cluster
}

fn await_key(cluster: &Cluster, node: usize) {
    wait_until("the key is served", || run(cluster, node, "cache get a").1.contains("value\t1"));
}

#[test]
fn single_gets_replicas_only_through_a_backup() {
    let mut cluster = started(SINGLE);
    let store = wait_for("a node runs the cache", || {
        cluster.stores().into_iter().find(|it| {
            TcpStream::connect(it).is_ok()
                && Connection::open(*it).ask("set a 1").as_deref() == Some("+OK")
        })
    });
    let owner = (0..3).find(|node| cluster.api(*node).ip() == store.ip()).expect("a node");
    cluster = assert_refused(cluster, (owner + 1) % 3, SINGLE, &REFUSED_BY_ALL);
    cluster = assert_refused(cluster, owner, SINGLE, &[REFUSED_BY_ALL, REFUSED_BY_OWNER].concat());
    await_key(&cluster, owner);

    assert_eq!(run(&cluster, owner, "backup create keys.backup").0, 0);
    cluster = cluster.with_cache(LINEARIZABLE);
    for node in [0, 1, 2].map(|step| (owner + step) % 3) {
        cluster.terminate(node);
        if node == owner {
            fs::rename(cluster.nodes[node].data.join("cache"), cluster.home.path("former"))
                .expect("moved");
        }
        cluster.start(node);
        await_sync(&mut cluster);
    }
    let (code, _, errors) = run(&cluster, owner, "backup restore-keys keys.backup");
    assert_eq!(code, 0, "{errors}");
    await_key(&cluster, owner);
}

#[test]
fn sharded_cache_refuses_settings_that_hide_keys() {
    for (former, changes) in REFUSED_BY_SHARDS {
        let mut cluster = started(former);
        super::write_round(&cluster, 1);
        cluster = assert_refused(cluster, 0, former, changes);
        super::check(&cluster, 1);
    }
}
