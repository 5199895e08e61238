//! The limit of open files, which bounds the number of clients.

use crate::harness::Server;

const WARNING: &str = "the limit of open files is low";

#[test]
fn low_soft_limit_does_not_limit_the_clients() {
    let server = Server::with_ulimit("-Sn 256", "");
    // With 256 files, a node would accept 64 clients.
    let mut clients: Vec<_> = (0..70).map(|_| server.connect()).collect();
    for client in &mut clients {
        assert_eq!(client.request("GET", "/v1/status", "", "").expect("an answer").status, 200);
    }
}

#[test]
fn low_hard_limit_causes_a_warning() {
    let server = Server::with_ulimit("-n 1024", "");
    server.wait_logged(WARNING);
    assert!(server.log().contains("1024 open files leave room for 320 clients"));
}
