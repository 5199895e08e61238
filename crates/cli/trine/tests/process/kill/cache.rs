//! The cache keeps its keys on disk.

use crate::harness::{Home, PATIENCE, Server, redis::Connection, wait_until};
use std::{
    net::SocketAddr,
    sync::mpsc::{Sender, channel},
    time::{Duration, Instant},
};

const KILLS: u64 = 12;

/// Starts a server with one store, and waits until the store has loaded its keys.
pub fn start(home: &Home, persist: &str) -> (Server, Connection) {
    let line = format!(
        "server --listen-api 127.0.0.1:0 --auth off --data data \
         --listen-redis 127.0.0.1:0 --cache-cluster single --cache-persist {persist}"
    );
    let server = Server::start(home, &line);
    let mut client = Connection::open(server.address("redis"));
    wait_until("the keys are loaded", || {
        let reply = client.ask("dbsize").expect("it serves");
        assert!(reply.starts_with(':') || reply.starts_with("-LOADING"), "{reply}");
        reply.starts_with(':')
    });
    (server, client)
}

fn counter(client: &mut Connection) -> u64 {
    let reply = client.ask("incrby counter 0").expect("it serves");
    reply.strip_prefix(':').and_then(|value| value.parse().ok()).expect(&reply)
}

/// Increments a counter until the connection breaks. Returns the last acknowledged value.
fn increment(address: SocketAddr, replies: &Sender<()>) -> u64 {
    let mut client = Connection::open(address);
    let mut value = 0;
    while let Some(reply) = client.ask("incr counter") {
        value = reply.strip_prefix(':').expect("an integer").parse().expect("a number");
        // A send error is ignored, because the test no longer waits for replies after the kill.
        let _ = replies.send(());
    }
    value
}

/// Repeatedly kills the process during writes, and checks that acknowledged increments survive.
fn kill_repeatedly(persist: &str) {
    let home = Home::new();
    let mut expected = 0;
    for round in 0..KILLS {
        let (mut server, mut client) = start(&home, persist);
        let found = counter(&mut client);
        assert!(found >= expected, "round {round}: {found}, but {expected} was acknowledged");
        let (address, (sender, replies)) = (server.address("redis"), channel());
        let writers = [sender.clone(), sender]
            .map(|sender| std::thread::spawn(move || increment(address, &sender)));
        let until = Instant::now() + Duration::from_millis(100 + round * 317 % 1500);
        while Instant::now() < until {
            replies.recv_timeout(PATIENCE).expect("the process serves");
        }
        server.process.kill();
        let [one, other] = writers.map(|writer| writer.join().expect("a client"));
        expected = one.max(other);
    }
    let (_server, mut client) = start(&home, persist);
    assert!(counter(&mut client) >= expected);
}

#[test]
fn acknowledged_changes_survive_kills_with_always() {
    kill_repeatedly("always");
}

#[test]
fn acknowledged_changes_survive_kills_with_everysec() {
    kill_repeatedly("everysec");
}

/// Repeats a command until its reply begins with `expected`.
fn ask_until(client: &mut Connection, command: &str, expected: &str) {
    wait_until(&format!("`{command}` returns `{expected}`"), || {
        client.ask(command).expect("it serves").starts_with(expected)
    });
}

#[test]
fn cache_refuses_changes_until_disk_works_again() {
    let home = Home::new();
    let (mut server, mut client) = start(&home, "everysec");
    ask_until(&mut client, "set key before", "+OK");
    let files = home.path("data/cache/appendonlydir");
    let hidden = home.path("hidden");
    std::fs::rename(&files, &hidden).expect("it exists");
    // The rewrite fails, because it must create a file in the missing directory.
    ask_until(&mut client, "bgrewriteaof", "+Background");
    // Polls without writing: a write in the turn that learns of the error is not acknowledged, so
    // its connection closes.
    ask_until(&mut client, "ping", "-MISCONF");
    let reply = client.ask("set key refused").expect("it serves");
    assert!(reply.starts_with("-MISCONF Errors writing to the AOF file: No such file"), "{reply}");
    assert!(server.fails(5, "cache restart 1").contains("its disk fails"));
    std::fs::rename(&hidden, &files).expect("it exists");
    ask_until(&mut client, "set key after", "+OK");
    ask_until(&mut client, "save", "+OK");
    server.process.kill();
    let (_server, mut client) = start(&home, "everysec");
    ask_until(&mut client, "strlen key", ":5");
}

/// An `INCR` that is pipelined between `SAVE` and `BGREWRITEAOF` must be restored exactly once. So
/// a new base file must contain all changes before its snapshot, and none after it.
#[test]
fn commands_behind_save_are_restored_once() {
    let home = Home::new();
    let (mut server, mut client) = start(&home, "always");
    ask_until(&mut client, "set counter 0", "+OK");
    assert_eq!(client.ask("save\r\nincr counter\r\nbgrewriteaof"), Some("+OK".to_owned()));
    assert_eq!(client.ask("ping"), Some(":1".to_owned()));
    server.process.kill();
    let (_server, mut client) = start(&home, "always");
    assert_eq!(counter(&mut client), 1);
}

#[test]
fn writes_that_wait_confirms_survive_kills_with_everysec() {
    let [home, other] = [Home::new(), Home::new()];
    let (_replica, mut operator) = start(&other, "never");
    for round in 0..4 {
        let (mut server, mut client) = start(&home, "everysec");
        let follow = format!("replicaof 127.0.0.1 {}", server.address("redis").port());
        ask_until(&mut operator, &follow, "+OK");
        ask_until(&mut client, "wait 1 0", ":1");
        assert_eq!(client.ask("incr counter"), Some(format!(":{}", round + 1)));
        ask_until(&mut client, "wait 1 0", ":1");
        server.process.kill();
    }
}

#[test]
fn restart_gives_up_keys_only_with_consent() {
    let home = Home::new();
    let (server, mut client) = start(&home, "never");
    ask_until(&mut client, "set key 1", "+OK");
    assert!(server.fails(5, "cache restart 1").contains("only in memory"));
    assert_eq!(client.ask("dbsize").as_deref(), Some(":1"));
    server.run("cache restart 1 --accept-loss");
    assert_eq!(Connection::open(server.address("redis")).ask("dbsize").as_deref(), Some(":0"));
}

#[test]
fn slow_writer_is_named_and_sigterm_drops_its_effects() {
    let home = Home::new();
    let (server, mut client) = start(&home, "everysec");
    assert_eq!(counter(&mut client), 0);
    client.send("eval \"redis.call('incr', 'counter') while true do end\" 0").expect("it is open");
    server.wait_logged("drop all its effects by sending `trine cache restart 1`");
    let (_, warnings, _) = server.run_with("cluster warnings", "");
    assert!(warnings.contains("\"default\""), "{warnings}");
    server.stop();
    let (_server, mut client) = start(&home, "everysec");
    assert_eq!(counter(&mut client), 0);
}
