//! Faults in `trine dev`. Each test recovers from one fault, and then causes another.

use super::{
    cache::{wait_reply, wait_stored},
    send, start_dev,
};
use crate::harness::{Home, Server, http::exchange, wait_until};
use serde_json::{Value, json};
use std::{io::ErrorKind, net::SocketAddr, net::TcpStream};

fn assert_ports_refuse(ports: [SocketAddr; 3]) {
    for port in ports {
        let error = TcpStream::connect(port).expect_err("it is closed");
        assert_eq!(error.kind(), ErrorKind::ConnectionRefused, "{port}");
    }
}

/// A `trine dev`. Its faults go to the address of n1, as they do by default. Nodes have the
/// numbers of their names.
struct Dev(Server);

impl Dev {
    fn start(options: &str) -> Self {
        Self(start_dev(options))
    }

    fn lab(&self, line: &str) -> Value {
        self.0.json(&format!("lab {line} --server {}", self.api(1)))
    }

    fn api(&self, node: usize) -> SocketAddr {
        self.0.addresses("nacos")[node - 1]
    }

    /// Body of a successful response.
    fn call(&self, node: usize, verb: &str, target: &str, body: &str) -> Option<String> {
        let answer = exchange(self.api(node), verb, target, body)?;
        (answer.status == 200).then_some(answer.body)
    }

    fn publish(&self, node: usize, content: &str) {
        let form = format!("dataId=a&group=g&content={content}");
        let published = || self.call(node, "POST", "/nacos/v1/cs/configs", &form).is_some();
        wait_until(&format!("n{node} publishes {content}"), published);
    }

    fn content(&self, node: usize) -> Option<String> {
        let config = self.call(node, "GET", "/v1/configs/a?group=g&consistency=stale", "")?;
        Some(serde_json::from_str::<Value>(&config).ok()?["content"].as_str()?.to_owned())
    }

    fn wait_content(&self, node: usize, content: &str) {
        let has_it = || self.content(node).as_deref() == Some(content);
        wait_until(&format!("n{node} has {content}"), has_it);
    }

    /// Another member, as a node sees it.
    fn member(&self, by: usize, about: usize) -> Value {
        let status = self.call(by, "GET", "/v1/status", "").unwrap_or_default();
        let status: Value = serde_json::from_str(&status).unwrap_or_default();
        let mut members = status["cluster"]["members"].as_array().into_iter().flatten();
        members.find(|it| it["node"] == format!("n{about}")).cloned().unwrap_or_default()
    }

    fn wait_state(&self, by: usize, about: usize, state: &str) {
        let sees_it = || self.member(by, about)["state"] == state;
        wait_until(&format!("n{by} sees n{about} as {state}"), sees_it);
    }

    /// Registers an instance that needs no beats during the test.
    fn register(&self, node: usize, ip: &str) {
        let metadata = json!({
            "preserved.heart.beat.timeout": "600000",
            "preserved.ip.delete.timeout": "600000",
        });
        let body = json!({ "ip": ip, "port": 80, "metadata": metadata }).to_string();
        let registered = || self.call(node, "POST", "/v1/services/web/instances", &body).is_some();
        wait_until(&format!("n{node} registers {ip}"), registered);
    }

    fn lists(&self, node: usize, ip: &str) -> bool {
        self.call(node, "GET", "/v1/services/web", "").is_some_and(|list| list.contains(ip))
    }

    /// Addresses of a running node for HTTP, gRPC and peers.
    fn ports(&self, node: usize) -> [SocketAddr; 3] {
        let status = self.call(node, "GET", "/v1/status", "").expect("the node runs");
        let status: Value = serde_json::from_str(&status).expect("JSON");
        ["api", "grpc", "peer"]
            .map(|kind| serde_json::from_value(status["listen"][kind].clone()).expect(kind))
    }
}

#[test]
fn split_keeps_writes_from_minority_until_heal() {
    let dev = Dev::start("--nodes 5");
    dev.publish(1, "before");
    let mut old = "before";
    for (minority, majority, new) in [([1, 2], 3, "first"), ([3, 5], 1, "second")] {
        minority.iter().for_each(|&node| dev.wait_content(node, old));
        let faults = dev.lab(&format!("split n{} n{}", minority[0], minority[1]));
        assert_eq!(faults["cut"].as_array().map(Vec::len), Some(2 * 2 * 3));
        dev.publish(majority, new);
        dev.wait_state(minority[0], majority, "down");
        assert_eq!(minority.map(|node| dev.content(node)), [old, old].map(|it| Some(it.into())));
        assert_eq!(dev.lab("heal")["cut"], json!([]));
        minority.iter().for_each(|&node| dev.wait_content(node, new));
        old = new;
    }
}

/// With two nodes, no third one can pass the registrations on.
#[test]
fn cut_holds_back_one_direction_or_both() {
    let dev = Dev::start("--nodes 2");
    dev.publish(1, "linked");
    assert_eq!(dev.lab("cut n1 n2 --one-way")["cut"], json!([["n1", "n2"]]));
    dev.wait_state(2, 1, "down");
    dev.register(2, "10.0.0.2");
    dev.wait_state(1, 2, "down");
    dev.register(1, "10.0.0.1");
    wait_until("n1 lists its own instance", || dev.lists(1, "10.0.0.1"));
    assert!(!dev.lists(2, "10.0.0.1"));
    dev.lab("heal n2 n1");
    wait_until("both list both", || dev.lists(2, "10.0.0.1") && dev.lists(1, "10.0.0.2"));
    dev.wait_state(1, 2, "alive");

    assert_eq!(dev.lab("cut n2 n1")["cut"], json!([["n1", "n2"], ["n2", "n1"]]));
    dev.wait_state(1, 2, "down");
    dev.wait_state(2, 1, "down");
    dev.lab("heal");
    dev.publish(2, "healed");
    dev.wait_content(1, "healed");
}

#[test]
fn stopped_node_says_goodbye_and_returns_on_its_ports() {
    let dev = Dev::start("");
    for (node, other, content) in [(1, 2, "first"), (2, 1, "second")] {
        // Gossip ignores the goodbye of a member that a restarted node has not listed yet.
        dev.wait_state(other, node, "alive");
        wait_until("the goodbye has a link", || dev.member(node, other)["linked"] == true);
        let id = dev.member(other, node)["id"].clone();
        let ports = dev.ports(node);
        assert_eq!(dev.lab(&format!("stop n{node}"))["nodes"][node - 1]["state"], "stopped");
        assert_ports_refuse(ports);
        dev.wait_state(other, node, "left");
        dev.publish(other, content);
        assert_eq!(dev.lab(&format!("start n{node}"))["nodes"][node - 1]["state"], "running");
        dev.wait_content(node, content);
        dev.wait_state(other, node, "alive");
        assert!(id.is_string() && dev.member(other, node)["id"] == id);
    }
    dev.0.stop();
}

/// In the second fault all nodes are down, so only their disks have the config.
fn kill_and_start(options: &str) -> Dev {
    let dev = Dev::start(options);
    let ports = dev.ports(1);
    assert_eq!(dev.lab("kill n1")["nodes"][0]["state"], "killed");
    assert_ports_refuse(ports);
    dev.wait_state(2, 1, "down");
    dev.publish(2, "kept");
    let (status, body) = send(dev.0.address("lab"), "GET", "/v1/configs/a?group=g", "", "");
    assert!(status == 200 && body.contains("kept"), "the lab's port has moved on to n2: {body}");
    dev.lab("start n1");
    dev.wait_content(1, "kept");
    wait_stored(dev.0.address("redis"), "key");

    for line in ["kill n1", "kill n2", "kill n3"] {
        dev.lab(line);
    }
    assert_eq!(send(dev.0.address("lab"), "GET", "/v1/status", "", "").0, 503);
    for line in ["start n3", "start n2", "start n1"] {
        dev.lab(line);
    }
    (1..=3).for_each(|node| dev.wait_content(node, "kept"));
    dev.publish(1, "again");
    dev
}

#[test]
fn killed_node_keeps_its_disk_in_memory() {
    kill_and_start("");
}

#[test]
fn killed_node_keeps_its_data_directory() {
    let dev = kill_and_start("--data data");
    wait_reply(dev.0.address("redis"), "EXISTS key", ":1");
}

#[test]
fn only_node_with_logins_restarts_for_its_administrator() {
    let dev = Dev::start("--nodes 1 --auth on");
    let login = format!("login --also {} -o json", dev.api(1));
    let login = dev.0.run_with(&login, dev.0.password()).1;
    let login: Value = serde_json::from_str(&login).expect("JSON");
    dev.0.home.write("FILE", login["token"].as_str().expect("a token"));
    let options = format!("--server http://{} --token-file FILE", dev.0.address("lab"));
    dev.0.run("config put a --content kept");
    for fault in ["kill n1", "stop n1"] {
        dev.lab(fault);
        let start = r#"{"action": "start", "node": "n1"}"#;
        assert_eq!(send(dev.0.address("lab"), "POST", "/v1/lab/faults", "", start).0, 401);
        // The user has not named the lab's port, so it does not get the token.
        let errors = dev.0.fails(4, &format!("lab start n1 --server {}", dev.api(1)));
        assert!(errors.contains(&options), "{errors}");
        dev.0.run(&format!("lab start n1 {options}"));
        wait_until("n1 serves", || dev.0.run_with("config get a", "").1.trim() == "kept");
    }
}

#[test]
fn advice_for_nodes_that_require_tls_works() {
    let home = Home::new();
    assert_eq!(home.run("init --dir c --tls n1").0, 0);
    let [ca, certificate, key] =
        ["c/ca.crt", "c/n1/tls.crt", "c/n1/tls.key"].map(|it| home.path(it).display().to_string());
    let tls = format!("--tls-cert {certificate} --tls-key {key} --tls-plaintext refuse");
    let dev = Dev::start(&format!("--nodes 1 --auth on {tls}"));
    let login = dev.0.run_with(&format!("login --ca-file {ca} -o json"), dev.0.password()).1;
    let login: Value = serde_json::from_str(&login).expect("JSON");
    std::fs::write(dev.0.home.path("FILE"), login["token"].as_str().expect("a token"))
        .expect("a file");
    let options = format!("--server http://{} --token-file FILE", dev.0.address("lab"));
    for fault in ["kill n1", "start n1"] {
        let errors = dev.0.fails(4, &format!("lab {fault}"));
        assert!(errors.contains(&options), "{errors}");
        dev.0.run(&format!("lab {fault} {options}"));
    }
}

#[test]
fn wrong_fault_is_refused_and_changes_nothing() {
    let dev = Dev::start("");
    let before = dev.lab("faults");
    for (exit, line, reason) in [
        (3, "cut n1 n4", "name one of n1, n2, n3"),
        (3, "split n1 n4", "there is no node n4"),
        (2, "cut n1 n1", "no link to itself"),
        (2, "split n1 n2 n3", "a side of the split has no node"),
        (5, "start n2", "n2 is running"),
    ] {
        let errors = dev.0.fails(exit, &format!("lab {line}"));
        assert!(errors.contains(reason), "{errors}");
    }
    let misspelt = r#"{"action": "cut", "nodes": ["n1", "n2"], "oneway": true}"#;
    assert_eq!(send(dev.api(2), "POST", "/v1/lab/faults", "", misspelt).0, 400);
    assert_eq!(dev.lab("faults"), before);
}
