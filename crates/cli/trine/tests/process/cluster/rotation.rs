//! Rotation of the token key and the cluster secret, while logged-in clients write, and the
//! revocation of a password.

use super::nodes::Cluster;
use crate::harness::{http::exchange, wait_for, wait_until};
use std::{
    net::SocketAddr,
    sync::mpsc::{self, Receiver},
    thread::{self, JoinHandle},
};

const PASSWORD: &str = "a-long-password";

fn log_in(node: SocketAddr) -> String {
    let form = format!("username=nacos&password={PASSWORD}");
    wait_for("a login", || {
        let answer = exchange(node, "POST", "/nacos/v1/auth/login", &form)?;
        let login: serde_json::Value = serde_json::from_str(&answer.body).ok()?;
        Some(login["accessToken"].as_str()?.to_owned())
    })
}

/// Publishes increasing numbers at one node, always with the same token. A write may fail during a
/// restart, but is never denied.
struct Writer {
    node: SocketAddr,
    target: String,
    acknowledged: Receiver<u64>,
    thread: JoinHandle<u64>,
}

impl Writer {
    fn start(node: SocketAddr, data_id: &str, token: &str) -> Self {
        let target = format!("/nacos/v1/cs/configs?group=g&dataId={data_id}&accessToken={token}");
        let (sender, acknowledged) = mpsc::channel();
        let path = target.clone();
        let thread = thread::spawn(move || {
            let mut number = 0;
            loop {
                number += 1;
                wait_until("a write is accepted", || {
                    let answer = exchange(node, "POST", &path, &format!("content={number}"));
                    let Some(answer) = answer else { return false };
                    assert!(answer.status == 200 || answer.status >= 500, "{}", answer.body);
                    answer.status == 200
                });
                if sender.send(number).is_err() {
                    return number;
                }
            }
        });
        Self { node, target, acknowledged, thread }
    }

    /// Waits for two writes, because the first one may have begun earlier.
    fn wait_progress(&self) {
        self.acknowledged.try_iter().for_each(drop);
        self.acknowledged.iter().nth(1).expect("the writer has not failed");
    }

    fn stop_and_check(self) {
        drop(self.acknowledged);
        let last = self.thread.join().expect("the writer has not failed");
        let answer = exchange(self.node, "GET", &self.target, "").expect("an answer");
        assert_eq!(answer.body, last.to_string());
    }
}

/// In the first round, the nodes know the old secret only from their disks, like nodes that have
/// joined with a token.
#[test]
fn no_client_is_denied_during_both_rotations() {
    let mut cluster = Cluster::on_loopback(3).with_login(PASSWORD).started();
    cluster.home.write("next", "the next secret of this test, long enough");
    let rotate = format!("cluster rotate-token-key --token-file token --server {}", cluster.api(0));
    let mut writers: Vec<Writer> = Vec::new();
    for flags in ["--next-cluster-secret-file next", "--cluster-secret-file next"] {
        let token = log_in(cluster.api(0));
        for node in cluster.apis() {
            writers.push(Writer::start(node, &format!("w{}", writers.len()), &token));
        }
        writers.iter().for_each(Writer::wait_progress);
        cluster.home.write("token", &token);
        // With this grace period, the writers of the next round get a token of the new key.
        let (code, _, errors) = cluster.home.run(&format!("{rotate} --grace 1h"));
        assert_eq!(code, 0, "{errors}");
        for k in 0..3 {
            cluster.kill(k);
            cluster.start_with(k, flags);
            cluster.wait_ready(k);
            writers.iter().for_each(Writer::wait_progress);
        }
    }
    writers.into_iter().for_each(Writer::stop_and_check);

    cluster.kill(0);
    let before = cluster.log(0).len();
    cluster.start_with(0, "--cluster-secret-file secret");
    wait_until("the old secret is refused", || {
        cluster.log(0)[before..].contains("refused the secret")
    });
}

#[test]
fn revocation_asks_first_and_names_unconfirmed_nodes() {
    let mut cluster = Cluster::on_loopback(3).with_login(PASSWORD).started();
    let token = log_in(cluster.api(0));
    cluster.home.write("token", &token);
    cluster.home.write("next", "another-long-password");
    let client = format!("--token-file token -o json --server {}", cluster.api(0));
    let form = format!("serviceName=orders&ip=127.0.0.9&port=80&accessToken={token}");
    wait_until("another node knows the user of the instance", || {
        exchange(cluster.api(1), "POST", "/nacos/v1/ns/instance", &form);
        cluster.home.run(&format!("user instances nacos {client}")).1.contains("127.0.0.9")
    });
    let reset = format!("user put nacos --password-file next {client}");
    let (code, _, errors) = cluster.home.run(&reset);
    assert!(code != 0 && errors.contains("1 instance(s)"), "{errors}");

    cluster.terminate(2);
    let (code, output, errors) = cluster.home.run(&format!("{reset} --yes"));
    assert!(code == 0 && errors.contains("not confirmed by"), "{errors}");
    let result: serde_json::Value = serde_json::from_str(&output).expect("JSON");
    assert_eq!(result["unconfirmed"].as_array().map(Vec::len), Some(1), "{result}");
}
