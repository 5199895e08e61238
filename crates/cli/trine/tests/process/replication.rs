//! Replication between real processes, in both directions: the cache as a replica of Redis, and
//! Redis as a replica of the cache.

use crate::{
    harness::{
        Home, PATIENCE,
        redis::{self, Connection},
        wait_until,
    },
    kill::cache::start,
};
use std::{
    net::SocketAddr,
    sync::atomic::{AtomicBool, Ordering},
    thread,
};

/// Number of keys before the replication begins. It is large enough that clients write while the
/// RDB file is transferred.
const KEYS: usize = 50_000;
const WRITERS: usize = 3;

/// Sends a command on a new connection, and returns the first line of the reply.
fn ask(address: SocketAddr, command: &str) -> String {
    Connection::open(address).ask(command).expect("it answers")
}

/// Waits until the replica has applied all earlier writes of all clients.
///
/// In Redis, `WAIT` covers only the writes of its own connection, and returns at once on a new one.
/// So this function sends a write before `WAIT`.
fn wait_for_replica(primary: SocketAddr) {
    let mut client = Connection::open(primary);
    assert_eq!(client.ask("set key1 1").as_deref(), Some("+OK"));
    assert_eq!(client.ask(&format!("wait 1 {}", PATIENCE.as_millis())).as_deref(), Some(":1"));
}

/// Makes `replica` replicate `primary` while clients increment counters, and checks that no
/// increment is lost or doubled.
fn follow_during_writes(primary: SocketAddr, replica: SocketAddr) {
    let fill =
        format!("eval \"for i = 1, {KEYS} do redis.call('set', 'key' .. i, i) end return 1\" 0");
    assert_eq!(ask(primary, &fill), ":1");
    let stops = AtomicBool::new(false);
    let increments: Vec<usize> = thread::scope(|scope| {
        let count = |writer: usize| {
            let mut count = 0;
            while !stops.load(Ordering::Relaxed) {
                count += 1;
                assert_eq!(ask(primary, &format!("incr counter{writer}")), format!(":{count}"));
            }
            count
        };
        let writers: Vec<_> =
            (0..WRITERS).map(|writer| scope.spawn(move || count(writer))).collect();
        let SocketAddr::V4(address) = primary else { panic!("{primary}") };
        let command = format!("replicaof {} {}", address.ip(), address.port());
        assert_eq!(ask(replica, &command), "+OK");
        wait_until("replica", || ask(primary, "wait 1 100") == ":1");
        stops.store(true, Ordering::Relaxed);
        writers.into_iter().map(|writer| writer.join().expect("no panic")).collect()
    });
    wait_for_replica(primary);
    assert!(ask(replica, "incr counter0").starts_with("-READONLY"));
    assert_eq!(ask(replica, "replicaof no one"), "+OK");
    assert_eq!(ask(replica, "dbsize"), format!(":{}", KEYS + WRITERS));
    for (writer, count) in increments.into_iter().enumerate() {
        assert_eq!(ask(replica, &format!("incrby counter{writer} 0")), format!(":{count}"));
    }
}

#[test]
fn live_redis_moves_to_the_cache_and_back() {
    let home = Home::new();
    let (_redis, redis) = redis::start(&home, "");
    let (mut trine, _) = start(&home, "always");
    let cache = trine.address("redis");
    assert_eq!(ask(cache, "set old 1"), "+OK");
    follow_during_writes(redis, cache);
    // Writes once more before the kill, to make the replicated keys durable: Trine acknowledges
    // this write only after those keys are on its disk too.
    assert_eq!(ask(cache, "set late 1"), "+OK");
    trine.process.kill();
    let (trine, _) = start(&home, "always");
    let cache = trine.address("redis");
    assert_eq!(ask(cache, "exists old late"), ":1");
    assert_eq!(ask(cache, "dbsize"), format!(":{}", KEYS + WRITERS + 1));
    assert_eq!(ask(cache, "flushall"), "+OK");
    follow_during_writes(cache, redis);
}
