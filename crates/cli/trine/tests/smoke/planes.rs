//! The registry, the config center and the cache, each through one fault.

use crate::harness::{Home, Server, http::exchange, redis, wait_until};
use std::net::SocketAddr;

const LISTENERS: &str =
    "--listen-api 127.0.0.1:0 --listen-peer 127.0.0.1:0 --listen-redis 127.0.0.1:0";
const CONFIG: &str = "/nacos/v1/cs/configs?dataId=app&group=g";

/// Repeats a request until it succeeds with this text in its response.
#[track_caller]
fn wait_answered(node: SocketAddr, verb: &str, target: &str, text: &str) {
    wait_until(&format!("{verb} {target} returns {text}"), || {
        let answer = exchange(node, verb, target, "");
        answer.is_some_and(|answer| answer.status == 200 && answer.body.contains(text))
    });
}

#[test]
fn dev_cluster_serves_while_a_node_is_down() {
    let dev = Server::start(&Home::new(), &format!("dev {LISTENERS}"));
    let nodes = dev.addresses("nacos");
    dev.run("lab kill n3");
    wait_answered(nodes[0], "POST", &format!("{CONFIG}&content=blue"), "true");
    wait_answered(nodes[1], "GET", CONFIG, "blue");

    let _provider = dev.spawn_command("instance put web 127.0.0.1:8080");
    let list = "/nacos/v1/ns/instance/list?serviceName=web";
    wait_answered(nodes[1], "GET", list, "8080");

    dev.run("lab start n3");
    wait_answered(nodes[2], "GET", CONFIG, "blue");
    wait_answered(nodes[2], "GET", list, "8080");
    dev.stop();
}

#[test]
fn killed_server_keeps_its_configs_and_keys() {
    let home = Home::new();
    let line = format!(
        "server {LISTENERS} --data data --auth off --cache-cluster single --cache-persist always"
    );
    let mut server = Server::start(&home, &line);
    wait_answered(server.address("nacos"), "POST", &format!("{CONFIG}&content=blue"), "true");
    let mut cache = redis::Connection::open(server.address("redis"));
    wait_until("the cache serves", || cache.ask("SET key value").as_deref() == Some("+OK"));
    server.process.kill();

    let server = Server::start(&home, &line);
    wait_answered(server.address("nacos"), "GET", CONFIG, "blue");
    let mut cache = redis::Connection::open(server.address("redis"));
    wait_until("the key is back", || cache.ask("STRLEN key").as_deref() == Some(":5"));
}
