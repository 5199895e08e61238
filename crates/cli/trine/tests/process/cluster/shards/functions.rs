//! Function libraries reach every store that serves keys.

use super::{Cluster, ask, ask_at, await_sync, json};
use crate::harness::{redis::Connection, wait_for};

/// Keys in the first, second and last third of the slots.
const KEYS: [&str; 3] = ["b", "c", "a"];
const LOAD: &str = r##"function load replace "#!lua name=l\nredis.register_function('f', function() return 7 end)""##;

/// Loads the library as a cluster client does: on each primary.
pub(super) fn load(cluster: &Cluster) {
    for key in KEYS {
        let is_owner = |store: &_| {
            Connection::open(*store).ask(&format!("del {key}")).is_some_and(|it| it == ":0")
        };
        ask_at(wait_for("an owner", || cluster.stores().into_iter().find(is_owner)), LOAD);
    }
}

pub(super) fn call_everywhere(cluster: &Cluster) {
    for key in KEYS {
        assert_eq!(ask(cluster, &format!("fcall f 1 {key}")), ":7");
    }
}

#[test]
fn library_survives_restart_backup_and_failover() {
    let mut source = Cluster::on_loopback(1).with_cache("--cache-persist always").started();
    await_sync(&mut source);
    load(&source);
    source.kill(0);
    source = source.started();
    call_everywhere(&source);
    json(&source, 0, "backup create backup");

    let mut target = super::started("--cache-acks replica");
    let restore = format!("backup restore-keys backup --server {}", target.api(0));
    assert_eq!(source.home.run(&restore).0, 0);
    // These replies wait for the replicas, which then also have the library.
    for key in KEYS {
        ask(&target, &format!("set {key} 1"));
    }
    target.kill(1);
    call_everywhere(&target);
}

#[test]
fn taken_function_name_fails_only_the_restore_of_its_library() {
    let mut cluster = Cluster::on_loopback(1).with_cache("--cache-stores 1").started();
    await_sync(&mut cluster);
    let other = LOAD.replace("name=l", "name=m").replace("'f'", "'g'");
    for line in ["set a 1", LOAD, &other] {
        ask(&cluster, line);
    }
    json(&cluster, 0, "backup create backup");
    for line in ["del a", "function flush", &LOAD.replace("name=l", "name=renamed")] {
        ask(&cluster, line);
    }

    let restore = format!("backup restore-keys backup --server {}", cluster.api(0));
    let outcome = cluster.home.run(&restore);
    assert_ne!(outcome.0, 0);
    assert!(format!("{outcome:?}").contains("renamed"), "{outcome:?}");
    let replies = ["exists a", "fcall f 0", "fcall g 0"].map(|line| ask(&cluster, line));
    assert_eq!(replies, [":1", ":7", ":7"]);

    // The name is free once a later library of the backup has been restored.
    for line in ["function flush", &LOAD.replace("name=l", "name=m")] {
        ask(&cluster, line);
    }
    assert_eq!(cluster.home.run(&format!("{restore} --replace")).0, 0);
    assert_eq!(["fcall f 0", "fcall g 0"].map(|line| ask(&cluster, line)), [":7", ":7"]);
}
