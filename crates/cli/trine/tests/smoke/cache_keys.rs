//! The commands that show and repair keys, against keys that a Redis client has written.

use crate::harness::{Home, Server, redis::Connection, wait_until};
use serde_json::json;

const NOT_FOUND: i32 = 3;
const CONFLICT: i32 = 5;
/// A key of Spring's default `RedisTemplate`, as `redis-cli` shows it.
const SPRING: &str = r#""\xac\xed\x00\x05t\x00\x01k""#;

fn start(home: &Home, commands: &[&str]) -> Server {
    let line = "server --auth off --memory --listen-api 127.0.0.1:0 --listen-grpc= \
                --listen-redis 127.0.0.1:0 --cache-cluster single";
    let server = Server::start(home, line);
    wait_until("the node is ready", || server.request("GET", "/readyz", "").status == 200);
    let mut cache = Connection::open(server.address("redis"));
    for command in commands {
        let reply = cache.ask(command).expect("an open connection");
        assert!(!reply.starts_with('-'), "{command}: {reply}");
    }
    server
}

#[test]
fn listed_binary_key_can_be_edited_and_deleted() {
    let home = Home::new();
    let set = format!(r#"SET {SPRING} "\xff" EX 172800"#);
    let server = start(&home, &["SELECT 5", &set, r"SET a\xac[1] literal"]);
    assert_eq!(server.json("cache scan --db 5 --contains [1]"), json!([r"a\xac[1]"]));
    assert_eq!(server.json(r"cache get a\xac[1] --db 5")["value"], "literal");
    assert_eq!(server.json("cache scan --db 5 *k"), json!([SPRING]));
    for verb in ["get", "delete", "persist"] {
        assert!(server.fails(NOT_FOUND, &format!("cache {verb} {SPRING}")).contains("--db 5"));
    }
    let key = format!("{SPRING} --db 5 --cache default");
    let before = server.json(&format!("cache get {key}"));
    assert_eq!(before["value"], r#""\xff""#);
    let edit = format!("cache set {key} new --if-match {}", before["etag"].as_str().expect("one"));
    server.run(&edit);
    server.fails(CONFLICT, &edit);
    let after = server.json(&format!("cache get {key}"));
    assert_eq!((&after["value"], &after["expires_at"]), (&json!("new"), &before["expires_at"]));
    assert_eq!(server.json(&format!("cache delete {key}"))["changed"], true);
    assert_eq!(server.json(&format!("cache delete {key}"))["changed"], false);
}

#[test]
fn largest_key_is_found_and_read_whole() {
    let home = Home::new();
    let fill = r#"EVAL "for n=1,300 do redis.call('set','user:'..n,n) end return 1" 0"#;
    let server = start(&home, &[fill, "SELECT 2", "SETRANGE report:1 300000 end"]);
    let memory = server.json("cache memory");
    assert_eq!((&memory["keys"], &memory["complete"]), (&json!(301), &json!(true)));
    assert_eq!(memory["largest"][0]["key"], "report:1");
    assert_eq!(memory["prefixes"][1]["prefix"], "user:");
    assert_eq!(memory["prefixes"][1]["keys"], 300);
    assert_eq!(server.json("cache memory --sample 10")["complete"], false);
    assert!(server.run("cache get report:1 --db 2 --raw") == "\0".repeat(300_000) + "end");
}
