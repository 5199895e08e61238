//! The audit log of a real server: `trine audit`, and the lines for a collector.

use crate::harness::Server;
use serde_json::Value;

#[test]
fn change_appears_in_search_and_in_log() {
    let server = Server::logged_in();
    server.run("ns put first");
    server.run("ns put second");
    let page = server.json("audit --action namespace.create --limit 1");
    assert_eq!(page["items"][0]["resource"], "second");
    let older = server.run(&format!("audit --action namespace.create --before {}", page["next"]));
    assert!(older.contains("nacos\t127.0.0.1\tnamespace.create\tfirst\tok"), "{older}");
    assert!(!older.contains("second"), "{older}");
    let export = server.run("audit --action namespace.create --export");
    let resource = |line| serde_json::from_str::<Value>(line).expect("JSON")["resource"].take();
    assert_eq!(Vec::from_iter(export.lines().map(resource)), ["second", "first"]);

    server.wait_logged(r#""action":"namespace.create""#);
    let log = server.log();
    let line = log.lines().find(|line| line.contains("namespace.create")).expect("a line");
    let line: Value = serde_json::from_str(line).expect("JSON");
    let fields = ["msg", "actor", "address", "resource", "result"].map(|name| line[name].clone());
    assert_eq!(fields, ["audit", "nacos", "127.0.0.1", "first", "ok"]);
}
