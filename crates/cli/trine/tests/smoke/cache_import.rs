//! `trine cache import` with files. `../process/cluster/shards/import.rs` has a real Redis.

use crate::harness::{Home, Server, redis::Connection, wait_until};
use serde_json::json;
use std::{
    fs::{self, File},
    time::{Duration, SystemTime},
};

const FAR: &str = "32503680000000";

fn start(home: &Home, flags: &str) -> Server {
    let line =
        "server --auth off --listen-api 127.0.0.1:0 --listen-grpc= --listen-redis 127.0.0.1:0";
    let server = Server::start(home, &format!("{line} {flags}"));
    wait_until("the node is ready", || server.request("GET", "/readyz", "").status == 200);
    server
}

/// A log of commands that are separated by semicolons.
fn log(lines: &str) -> String {
    let command = |line: &str| {
        let args = line.split(' ').map(|arg| format!("${}\r\n{arg}\r\n", arg.len()));
        format!("*{}\r\n{}", line.split(' ').count(), args.collect::<String>())
    };
    lines.split("; ").map(command).collect()
}

#[track_caller]
fn expect(server: &Server, replies: &[(&str, &str)]) {
    let mut cache = Connection::open(server.address("redis"));
    for (command, reply) in replies {
        cache.send(command).expect("an open connection");
        for line in reply.split(' ') {
            assert_eq!(cache.receive().as_deref(), Some(line), "{command}");
        }
    }
}

#[test]
fn directory_and_snapshot_arrive_with_all_types() {
    let home = Home::new();
    fs::create_dir(home.path("aof")).expect("a directory");
    home.write(
        "aof/own.aof.manifest",
        "file own.base.aof seq 1 type b\nfile own.incr.aof seq 1 type i\n",
    );
    let library = "#!lua\tname=lib\nredis.register_function('answer',function()return(42)end)";
    home.write("aof/own.base.aof", log(&format!(
        "SET text 1 PXAT {FAR}; SET expired 1 PXAT 1; RPUSH list a b; SADD set a; ZADD scores 1.5 a; \
         HSET hash a 1; HPEXPIREAT hash {FAR} FIELDS 1 a; SETRANGE large 300000 x; FUNCTION LOAD {library}"
    )));
    home.write("aof/own.incr.aof", log(
        "INCR text; XADD stream 1-0 a 1; XGROUP CREATE stream g 0; XCLAIM stream g c 0 1-0 FORCE; \
         SELECT 3; SET text three",
    ));
    let first = start(&home, "--data first --cache-cluster single");
    let report = json!({"into": "default", "keys": 8, "expired": 1, "libraries": 1, "deleted": 0, "replaced": 0});
    assert_eq!(first.json("cache import aof"), report);
    expect(&first, &[("SAVE", "+OK")]);
    fs::copy(home.path("first/cache/dump.rdb"), home.path("saved")).expect("a snapshot");

    let second = start(&home, "--memory --cache-cluster single");
    expect(&second, &[("MSET text old extra 1 more 1", "+OK")]);
    assert!(second.fails(5, "cache import saved").contains("'default' has 3 keys"));
    let report = second.json("cache import saved --overwrite");
    assert_eq!([&report["keys"], &report["deleted"], &report["replaced"]], [8, 2, 1]);
    for server in [&first, &second] {
        expect(
            server,
            &[
                ("DBSIZE", ":7"),
                ("GET text", "$1 2"),
                ("PEXPIRETIME text", &format!(":{FAR}")),
                ("LRANGE list 0 -1", "*2 $1 a $1 b"),
                ("ZSCORE scores a", "$3 1.5"),
                ("HPEXPIRETIME hash FIELDS 1 a", &format!("*1 :{FAR}")),
                ("STRLEN large", ":300001"),
                ("XACK stream g 1-0", ":1"),
                ("FCALL answer 0", ":42"),
                ("SELECT 3", "+OK"),
                ("GET text", "$5 three"),
            ],
        );
    }

    expect(&second, &[("FLUSHALL", "+OK")]);
    home.write("plain.aof", log("SET a 1"));
    assert!(second.fails(5, "cache import plain.aof").contains("has function libraries"));
    second.run("cache import plain.aof --overwrite");
    expect(&second, &[("FUNCTION LIST", "*0"), ("DBSIZE", ":1")]);
}

#[test]
fn overwrite_spares_the_last_copy_and_the_cache_itself() {
    let home = Home::new();
    let server = start(&home, "--memory --cache-cluster single");
    home.write("three", log("MSET a 1 b 2 c 3"));
    home.write("one", log("SET a 1"));
    server.run("cache import three");
    assert!(server.fails(5, "cache import one --overwrite").contains("has only 1 key,"));
    let line = format!("cache import redis://{} --overwrite", server.address("redis"));
    assert!(server.fails(5, &line).contains("of this cache"));
    expect(&server, &[("DBSIZE", ":3")]);
    // About twenty snapshots have shared the first record. Their count follows after a minute.
    let records = || server.json("audit --action cache.export")["items"].as_array().map(Vec::len);
    wait_until("the export is recorded", || records() > Some(0));
    assert!(records() <= Some(2), "{:?}", records());
}

#[test]
fn snapshot_beside_a_newer_log_is_refused() {
    let home = Home::new();
    let server = start(&home, "--memory --cache-cluster single");
    fs::create_dir_all(home.path("redis/appendonlydir")).expect("a directory");
    home.write("redis/dump.rdb", log("SET a old"));
    home.write("redis/appendonlydir/a.manifest", "file a.incr.aof seq 1 type i\n");
    home.write("redis/appendonlydir/a.incr.aof", log("MSET a new b 1"));
    let date_dump = |time| {
        let dump = File::options().write(true).open(home.path("redis/dump.rdb")).expect("a file");
        dump.set_modified(time).expect("a time");
    };
    date_dump(SystemTime::UNIX_EPOCH);
    let errors = server.fails(5, "cache import redis/dump.rdb");
    assert!(
        errors.contains("import redis/appendonlydir;") && errors.contains("copy it"),
        "{errors}"
    );
    let errors = server.fails(2, "cache import redis");
    assert!(
        errors.contains("redis/appendonlydir if") && errors.contains("redis/dump.rdb"),
        "{errors}"
    );
    expect(&server, &[("DBSIZE", ":0")]);
    server.run("cache import redis/appendonlydir");

    date_dump(SystemTime::UNIX_EPOCH + Duration::from_secs(4_000_000_000));
    let (code, _, text) = server.run_with("cache import redis/dump.rdb --overwrite", "");
    let result = "the cache 'default' is equal to redis/dump.rdb: 1 key and 0 function libraries \
                  were compared; --overwrite deleted 1 key of the cache, and replaced 1";
    assert!(code == 0 && text.contains(result), "{text}");
    assert!(text.contains("loaded 1 key; copying and comparing"), "{text}");
}

#[test]
fn unusable_files_are_refused_before_any_write() {
    let home = Home::new();
    let flags = "--memory --cache-cluster auto --cache-stores 1 --cache-max-memory 16MiB";
    let server = start(&home, flags);
    let cut = log("SET a 1") + "*3\r\n$3\r\nSET";
    for (name, content, exit, reason) in [
        ("other", log("SET a 1; SELECT 2; SET a 1"), 5, "keys in database 2"),
        ("large", log("SET a 1; SETRANGE b 20000000 x"), 5, "has no room"),
        ("module", log("SET a 1; JSON.SET doc $ 1"), 1, "'JSON.SET doc'"),
        ("cut", cut, 1, "incomplete command"),
        ("empty", String::new(), 1, "is empty"),
        ("packed", "\u{1f}\u{8b}\u{8} and so on\r\n".to_owned(), 1, "probably compressed"),
        ("short", "REDIS0011".to_owned(), 1, "error[damaged]"),
        ("appendonly.aof.1.incr.aof", log("SET a 1"), 2, "only a part"),
    ] {
        home.write(name, &content);
        let errors = server.fails(exit, &format!("cache import {name}"));
        assert!(errors.contains("no key was imported") && errors.contains(reason), "{errors}");
        assert_eq!(fs::read_to_string(home.path(name)).expect("a file"), content);
    }
    assert!(server.fails(2, "cache import .").contains("0 manifests"));
    assert!(server.fails(2, "cache import other --follow").contains("needs a running server"));
    let line =
        format!("cache import redis://{} --source-password-file none", server.address("redis"));
    assert!(server.fails(2, &line).contains("path and permissions"));
    assert!(!server.fails(2, "cache import redis://:secret@127.0.0.1").contains("secret"));
    expect(&server, &[("DBSIZE", ":0")]);
}

#[test]
fn cache_that_evicts_imported_keys_is_no_success() {
    let home = Home::new();
    let server = start(&home, "--memory --cache-cluster single");
    expect(&server, &[("CONFIG SET maxmemory 2mb maxmemory-policy allkeys-lru", "+OK")]);
    let lines: Vec<_> = (0..60).map(|key| format!("SETRANGE {key} 50000 x")).collect();
    home.write("keys", log(&lines.join("; ")));
    assert!(server.fails(5, "cache import keys").contains("has no room"));
    let errors = server.fails(5, "cache import keys --skip-size-check");
    assert!(errors.contains("incomplete") && errors.contains("has evicted keys"), "{errors}");
}

#[test]
fn full_cache_gets_the_advice_of_an_import() {
    let home = Home::new();
    let server = start(&home, "--memory --cache-cluster single");
    expect(&server, &[("CONFIG SET maxmemory 2mb maxmemory-policy noeviction", "+OK")]);
    let lines: Vec<_> = (0..60).map(|key| format!("SETRANGE {key} 50000 x")).collect();
    home.write("keys", log(&lines.join("; ")));
    let errors = server.fails(5, "cache import keys --skip-size-check");
    assert!(errors.contains("error[cache-full]") && errors.contains("--overwrite"), "{errors}");
    assert!(!errors.contains("--replace"), "{errors}");
}
