//! Replication between real processes, in both directions: the cache as a replica of Redis, and
//! Redis as a replica of the cache.

#[path = "kill/process.rs"]
mod process;

use process::{PATIENCE, Process};
use std::{
    io::{BufRead, BufReader, Write},
    net::{SocketAddr, TcpListener, TcpStream},
    path::Path,
    process::{Child, Command, Stdio},
    sync::atomic::{AtomicBool, Ordering},
    thread,
    time::Instant,
};

/// Number of keys before the replication begins. It is large enough that clients write while the RDB file is
/// transferred.
const KEYS: usize = 50_000;
const WRITERS: usize = 3;

struct Redis(Child);

impl Drop for Redis {
    fn drop(&mut self) {
        self.0.kill().expect("it runs");
        self.0.wait().expect("it ran");
    }
}

/// Starts `redis-server` on a free port. Returns `None` if it is not installed.
fn start_redis(directory: &Path) -> Option<(Redis, SocketAddr)> {
    let address = TcpListener::bind("127.0.0.1:0").and_then(|it| it.local_addr()).expect("a port");
    let server = Command::new("redis-server")
        .args(["--save", "", "--port", &address.port().to_string(), "--dir"])
        .arg(directory)
        .stdout(Stdio::null())
        .spawn();
    let server = Redis(server.ok()?);
    wait_until("redis-server", || TcpStream::connect(address).is_ok());
    Some((server, address))
}

fn start_trine(data: &Path) -> (Process, SocketAddr) {
    let cache =
        ["--listen-redis", "127.0.0.1:0", "--cache-cluster", "single", "--cache-persist", "always"];
    let process = Process::start(data, &cache);
    let address = process.address("redis");
    wait_until("cache", || ask(address, "dbsize").starts_with(':'));
    (process, address)
}

fn wait_until(what: &str, is_done: impl Fn() -> bool) {
    let began = Instant::now();
    while !is_done() {
        assert!(began.elapsed() < PATIENCE, "{what}: not within {PATIENCE:?}");
        thread::yield_now();
    }
}

/// Sends a command on a new connection, and returns the first line of the reply.
fn ask(address: SocketAddr, command: &str) -> String {
    ask_on(&connect(address), command)
}

fn connect(address: SocketAddr) -> TcpStream {
    let stream = TcpStream::connect(address).expect("it listens");
    stream.set_read_timeout(Some(PATIENCE)).expect("a socket");
    stream
}

/// Sends a command, and returns the first line of the reply. Further lines are discarded.
fn ask_on(mut stream: &TcpStream, command: &str) -> String {
    write!(stream, "{command}\r\n").expect("it reads");
    let mut line = String::new();
    BufReader::new(stream).read_line(&mut line).expect("it answers");
    line.trim_end().to_owned()
}

/// Waits until the replica has applied all earlier writes of all clients.
///
/// In Redis, `WAIT` covers only the writes of its own connection, and returns at once on a new one. So this function
/// sends a write before `WAIT`.
fn wait_for_replica(primary: SocketAddr) {
    let stream = connect(primary);
    assert_eq!(ask_on(&stream, "set key1 1"), "+OK");
    assert_eq!(ask_on(&stream, &format!("wait 1 {}", PATIENCE.as_millis())), ":1");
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
    let directory = tempfile::tempdir().expect("a directory");
    let Some((_redis, redis)) = start_redis(directory.path()) else {
        return eprintln!("skipped: redis-server is not installed");
    };
    let data = directory.path().join("data");
    let (trine, cache) = start_trine(&data);
    assert_eq!(ask(cache, "set old 1"), "+OK");
    follow_during_writes(redis, cache);
    // Writes once more before the kill, to make the replicated keys durable: Trine acknowledges
    // this write only after those keys are on its disk too.
    assert_eq!(ask(cache, "set late 1"), "+OK");
    trine.kill();
    let (trine, cache) = start_trine(&data);
    assert_eq!(ask(cache, "exists old late"), ":1");
    assert_eq!(ask(cache, "dbsize"), format!(":{}", KEYS + WRITERS + 1));
    assert_eq!(ask(cache, "flushall"), "+OK");
    follow_during_writes(cache, redis);
    trine.kill();
}
