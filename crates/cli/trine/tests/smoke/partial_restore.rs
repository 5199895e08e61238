//! Some keys or configs return from a backup, while everything else stays as it is.

use crate::harness::{Home, Server, redis::Connection, wait_until};
use serde_json::json;
use std::fs;

const NOT_FOUND: i32 = 3;
const CONFLICT: i32 = 5;

fn start(home: &Home) -> Server {
    let line = "server --auth off --memory --cache-cluster single --listen-api 127.0.0.1:0 \
                --listen-grpc= --listen-redis 127.0.0.1:0";
    let server = Server::start(home, line);
    wait_until("the node is ready", || server.request("GET", "/readyz", "").status == 200);
    server
}

/// Runs commands that are separated by semicolons, and have replies of one line.
fn ask(server: &Server, commands: &str) -> String {
    let mut cache = Connection::open(server.address("redis"));
    let replies = commands.split("; ").map(|command| cache.ask(command).expect("a reply"));
    replies.collect::<Vec<_>>().join(" ")
}

#[test]
fn only_matching_keys_are_restored() {
    let server = start(&Home::new());
    ask(&server, "MSET cart:1 1 cart:2 1 other 1; SETRANGE cart:large 400000 x");
    ask(&server, "SELECT 5; SET cart:1 1");
    server.run("backup create backup");
    ask(
        &server,
        "DEL cart:1 cart:large; MSET cart:2 22 cart:3 22 other 22; SELECT 5; SET cart:1 22",
    );
    let lengths = || {
        let first = "STRLEN cart:1; STRLEN cart:2; STRLEN cart:3; STRLEN cart:large; STRLEN other";
        ask(&server, &format!("{first}; SELECT 5; STRLEN cart:1"))
    };

    let preview = server.fails(CONFLICT, "backup restore-keys backup --match cart:*");
    assert!(preview.contains("backup: 4\n") && preview.contains("db 5  cart:1\n"), "{preview}");
    let restore = "backup restore-keys backup --replace";
    let errors = server.fails(NOT_FOUND, &format!("{restore} --match cart:* --match crat:*"));
    assert!(errors.contains("matches 'crat:*'"), "{errors}");
    server.fails(NOT_FOUND, &format!("{restore} --db 7"));
    let errors = server.fails(2, &format!("{restore} --from qeue"));
    assert!(errors.contains("the backup has no cache qeue"), "{errors}");
    let errors = server.fails(CONFLICT, "cache remove default --accept-loss");
    assert!(errors.contains("still has nodes"), "{errors}");
    server.fails(NOT_FOUND, "cache remove qeue --accept-loss");
    assert_eq!(lengths(), ":0 :2 :2 :0 :2 +OK :2");

    let report = server.json(&format!("{restore} --match cart:* --db 0"));
    assert_eq!(report, json!({"from": "default", "into": "default", "keys": 3, "expired": 0}));
    assert_eq!(lengths(), ":1 :1 :2 :400001 :2 +OK :2");
}

#[test]
fn expired_key_does_not_delete_its_successor() {
    let server = start(&Home::new());
    // The key must outlast the backup, however slow that is.
    wait_until("a backup has the key", || {
        ask(&server, "SET session 1 PX 500");
        server.run("backup create backup");
        ask(&server, "EXISTS session") == ":1"
    });
    wait_until("the key has expired", || ask(&server, "EXISTS session") == ":0");
    ask(&server, "SET session 22");
    let errors = server.fails(NOT_FOUND, "backup restore-keys backup --replace --match session");
    assert!(errors.contains("have expired"), "{errors}");
    assert_eq!(ask(&server, "STRLEN session"), ":2");
}

#[test]
fn deleted_config_returns_from_a_backup() {
    let server = start(&Home::new());
    server.run("ns put shop");
    for data_id in ["Orders.json", "prices.json"] {
        server.run(&format!("config put {data_id} -n shop -g G --type json --content 1"));
    }
    server.run("backup create backup");
    server.run("config delete Orders.json -n shop -g G");
    server.run("config put prices.json -n shop -g G --content 2");

    let export = "backup export-configs backup one.zip";
    assert!(server.fails(NOT_FOUND, export).contains("only in: shop"));
    server.fails(NOT_FOUND, &format!("{export} -n shop -g other"));
    assert!(!server.home.path("one.zip").exists());
    assert_eq!(server.json(&format!("{export} -n shop --contains orders"))["configs"], 1);
    server.run("config import one.zip -n shop");
    let orders = server.json("config get Orders.json -n shop -g G");
    assert_eq!([&orders["content"], &orders["type"]], ["1", "json"]);
    assert_eq!(server.json("config get prices.json -n shop -g G")["content"], "2");

    let before = fs::read(server.home.path("backup")).expect("a backup");
    assert!(
        server.fails(2, "backup export-configs backup backup -n shop").contains("not an archive")
    );
    assert_eq!(fs::read(server.home.path("backup")).expect("a backup"), before);
}

#[test]
fn backup_of_an_earlier_release_gives_configs_and_keys() {
    const BACKUP: &[u8] = include_bytes!("../../../../../tests/upgrade/backups/0.3.0-keys.backup");
    let server = start(&Home::new());
    server.home.write("backup", BACKUP);
    server.run("backup export-configs backup all.zip");
    server.run("config import all.zip");
    assert_eq!(server.run("config get app"), "a: 2\n");
    assert_eq!(server.run("config get twin"), "a: 1\n");
    server.run("backup restore-keys backup --match text");
    assert_eq!(ask(&server, "DBSIZE; STRLEN text; FUNCTION LIST"), ":1 :5 *0");
}
