//! Configs, instances and keys that a procedure must not lose.

use super::Cluster;
use crate::harness::{http::exchange, redis::Connection, wait_for};
use serde_json::Value;
use std::net::SocketAddr;

const CONFIGS: usize = 20;
/// Number of persistent instances, and also of ephemeral ones.
const INSTANCES: usize = 10;
/// Enough hash tags to reach every shard.
const TAGS: usize = 30;
const KEYS_PER_TAG: usize = 70;
pub const KEYS: usize = TAGS * KEYS_PER_TAG;
/// Metadata with which an ephemeral instance needs no heartbeat for ten minutes.
const LONG_LIVED: &str =
    r#"{"preserved.heart.beat.timeout":"600000","preserved.ip.delete.timeout":"900000"}"#;

/// Writes configs, instances, and the keys named `first`.
pub fn fill(cluster: &Cluster, value_bytes: usize) {
    let post = |path: &str, form: String| request(cluster.api(0), "POST", path, &form);
    for number in 0..CONFIGS {
        post("/nacos/v1/cs/configs", format!("dataId=c{number}&group=g&content=v{number}"));
    }
    for port in 1..=INSTANCES {
        let (path, address) = ("/nacos/v1/ns/instance", format!("ip=127.0.0.9&port={port}"));
        post(path, format!("serviceName=persistent&{address}&ephemeral=false"));
        post(path, format!("serviceName=ephemeral&{address}&metadata={LONG_LIVED}"));
    }
    write_keys(cluster, "first", value_bytes);
}

/// Checks that each of these nodes has everything that [`fill`] has written, and that the cache
/// has, too.
pub fn assert_complete(cluster: &Cluster, nodes: &[usize]) {
    for node in nodes {
        let api = cluster.api(*node);
        // Followers learn of a write a moment after its acknowledgement.
        let mut last = None;
        wait_for("all configs and instances", || {
            send_heartbeats(api);
            let counts = [
                count_configs(api),
                count_instances(api, "persistent"),
                count_instances(api, "ephemeral"),
            ];
            if last.replace(counts) != Some(counts) {
                println!("node {node} has {counts:?} configs, persistent and ephemeral instances");
            }
            (counts == [CONFIGS, INSTANCES, INSTANCES]).then_some(())
        });
    }
    assert_eq!(count_keys(cluster, "first"), KEYS);
}

/// Repeats a request until it succeeds. Returns the response body.
pub fn request(api: SocketAddr, verb: &str, target: &str, form: &str) -> String {
    wait_for(target, || exchange(api, verb, target, form).filter(|it| it.status == 200)).body
}

/// The instances of a lost node stay only if their clients turn to another node.
fn send_heartbeats(api: SocketAddr) {
    for port in 1..=INSTANCES {
        let beat = format!(r#"{{"ip":"127.0.0.9","port":{port},"metadata":{LONG_LIVED}}}"#);
        exchange(
            api,
            "PUT",
            "/nacos/v1/ns/instance/beat",
            &format!("serviceName=ephemeral&beat={beat}"),
        );
    }
}

fn count_configs(api: SocketAddr) -> usize {
    let has = |number: &usize| {
        let target = format!("/nacos/v1/cs/configs?dataId=c{number}&group=g");
        exchange(api, "GET", &target, "").is_some_and(|it| it.body == format!("v{number}"))
    };
    (0..CONFIGS).filter(has).count()
}

fn count_instances(api: SocketAddr, service: &str) -> usize {
    let body =
        request(api, "GET", &format!("/nacos/v1/ns/instance/list?serviceName={service}"), "");
    let list: Value = serde_json::from_str(&body).expect("JSON");
    list["hosts"].as_array().expect("a list").len()
}

/// Writes [`KEYS`] keys with this name.
pub fn write_keys(cluster: &Cluster, name: &str, value_bytes: usize) {
    let write = format!("redis.call('setrange', key, {}, 'x')", value_bytes - 1);
    assert_eq!(sum_over_keys(cluster, name, &write), KEYS * value_bytes);
}

/// Counts with a write that changes nothing, so that only a primary that accepts writes answers.
pub fn count_keys(cluster: &Cluster, name: &str) -> usize {
    sum_over_keys(cluster, name, "redis.call('persist', key) + redis.call('exists', key)")
}

/// Adds up a Lua expression over all keys. Tries every store, which works in both `auto` and
/// `single` mode.
fn sum_over_keys(cluster: &Cluster, name: &str, expression: &str) -> usize {
    let script = format!(
        "local sum = 0 for n = 1, {KEYS_PER_TAG} do local key = KEYS[1]..n sum = sum + {expression} end return sum"
    );
    let sum_of_tag = |tag| {
        let command = format!("eval \"{script}\" 1 {{{tag}}}{name}");
        let ask =
            |store| Connection::open(store).ask(&command)?.strip_prefix(':')?.parse::<usize>().ok();
        wait_for(&command, || cluster.stores().into_iter().find_map(ask))
    };
    (0..TAGS).map(sum_of_tag).sum()
}
