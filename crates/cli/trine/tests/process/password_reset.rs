//! Logins in a cluster, and `trine user reset`: a lost administrator password is replaced from the
//! data directory of any node.

use crate::harness::{Home, Server, wait_until};

/// Starts three nodes in one process. The password of the administrator is in the file `first`.
fn start(home: &Home) -> Server {
    home.write("first", "first-Pa55");
    let listen = "--listen-api 127.0.0.1:0 --listen-peer 127.0.0.1:0 --cache-cluster off";
    Server::start(home, &format!("dev --auth on --data data --admin-password-file first {listen}"))
}

/// Whether this password is valid on a node.
fn accepts(cluster: &Server, node: usize, password_file: &str) -> bool {
    let server = cluster.addresses("nacos")[node];
    cluster.home.run(&format!("--server {server} login --password-file {password_file}")).0 == 0
}

#[test]
fn login_counts_on_named_nodes() {
    let cluster = start(&Home::new());
    let [first, second, third] = cluster.addresses("nacos")[..] else { panic!("three nodes") };
    cluster.run(&format!("--server {first} login --password-file first --also {second}"));
    let list_users = |server| cluster.home.run(&format!("--server {server} user list")).0;
    assert_eq!([first, second, third].map(list_users), [0, 0, 4]);
}

#[test]
fn password_is_reset_through_any_node_of_cluster() {
    let home = Home::new();
    for (name, password) in [("second", "second-Pa55"), ("third", "third-Pa55"), ("short", "x")] {
        home.write(name, password);
    }
    let reset = |node, file| home.run(&format!("user reset --data {node} --password-file {file}"));
    let cluster = start(&home);
    assert!(accepts(&cluster, 0, "first"));
    assert_eq!(reset("nowhere", "second").0, 3);
    assert_eq!(reset("data/node-1", "short").0, 2);
    let (code, _, messages) = reset("data/node-3", "second");
    assert_eq!(code, 0, "{messages}");
    assert!(messages.contains("nacos is an administrator with the new password"), "{messages}");
    for node in 0..3 {
        wait_until("the password is valid", || accepts(&cluster, node, "second"));
    }
    assert!(!accepts(&cluster, 0, "first"));
    drop(cluster);
    // A stopped node carries out the reset at its next start.
    let (code, _, messages) = reset("data/node-2", "third");
    assert_eq!(code, 0, "{messages}");
    assert!(messages.contains("as soon as this node runs"), "{messages}");
    let cluster = start(&home);
    wait_until("the password is valid", || accepts(&cluster, 0, "third"));
    wait_until("the request is removed", || !home.path("data/node-2/password-reset.json").exists());
}
