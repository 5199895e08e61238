//! `trine cache remove`, after the only node of a cache has left a real cluster.

use crate::harness::{Home, Server, wait_until};
use serde_json::json;

const NOT_FOUND: i32 = 3;
const CONFLICT: i32 = 5;
const REMOVE: &str = "cache remove queue --accept-loss";

fn start(home: &Home, name: &str, flags: &str) -> Server {
    let line = format!(
        "server --auth off --name {name} --data {name} --cluster-secret-file secret \
         --listen-api 127.0.0.1:0 --listen-grpc= --listen-peer 127.0.0.1:0 {flags}"
    );
    let mut server = Server::spawn(home, name, home.command(&line));
    server.wait_ready();
    server
}

#[test]
fn cache_is_removed_after_its_last_node() {
    let home = Home::new();
    home.write("secret", "a secret of this test, long enough");
    let voter = start(&home, "n1", "--expect 1 --cache-cluster off");
    let flags = format!(
        "--join {} --voter false --listen-redis 127.0.0.1:0 --cache-name queue \
         --cache-cluster auto --cache-stores 1 --cache-replicas 0",
        voter.address("peers")
    );
    let cache_node = start(&home, "n1-queue", &flags);
    wait_until("the cache has a primary", || {
        voter.request("GET", "/v1/cache/shards", "").body.contains(r#""primary":{"#)
    });

    drop(cache_node);
    let errors = voter.fails(CONFLICT, REMOVE);
    assert!(errors.contains("still has nodes: n1-queue"), "{errors}");
    voter.run("cluster remove n1-queue --force");
    assert_eq!(voter.json("cache list")["count"], 1);
    assert_eq!(voter.json(REMOVE), json!({"cache": "queue", "removed": true}));
    assert_eq!(voter.json("cache list")["count"], 0);

    let records = voter.run("audit --action cache.remove");
    assert_eq!(records.matches("cache.remove\tqueue\tok").count(), 1, "{records}");
    voter.fails(NOT_FOUND, REMOVE);
}
