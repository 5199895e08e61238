//! `trine cache import` from a real Redis.

use super::{Cluster, Connection, ask, json, node_of, run, started};
use crate::harness::{Process, redis, wait_for, wait_until};
use std::{
    fs,
    net::SocketAddr,
    sync::atomic::{AtomicBool, Ordering},
    thread,
};

const PASSWORD: &str = "password-of-the-source";
/// Number of keys of each type.
const KEYS: usize = 40;
/// Commands that change a key of each type. `#` numbers the key, and `%` the write.
const WRITES: [&str; 9] = [
    "incr text#",
    "pexpireat text# 3250368000%",
    "rpush list# %",
    "sadd set# %",
    "zadd scores# %.5 m%",
    "hset hash# f% %",
    "xadd stream# * f %",
    "xgroup create stream# g% 0",
    "set brief# % px 50",
];
/// Describes the key in `KEYS[1]` by a hash, through commands that the import does not use.
const DESCRIBE: &str = "local k = KEYS[1] local t = redis.call('type', k).ok local v = {} \
    if t == 'string' then v = redis.call('get', k) \
    elseif t == 'list' then v = redis.call('lrange', k, 0, -1) \
    elseif t == 'zset' then v = redis.call('zrange', k, 0, -1, 'withscores') \
    elseif t == 'set' then v = redis.call('smembers', k) table.sort(v) \
    elseif t == 'hash' then v = redis.call('hgetall', k) table.sort(v) \
    elseif t == 'stream' then v = {redis.call('xrange', k, '-', '+'), #redis.call('xinfo', 'groups', k), \
    redis.call('xpending', k, 'workers')} end \
    return {ok = t .. redis.sha1hex(cjson.encode(v)) .. redis.call('pexpiretime', k)}";

fn connect(address: SocketAddr) -> Connection {
    let mut connection = Connection::open(address);
    connection.ask(&format!("auth {PASSWORD}")).expect("it answers");
    connection
}

fn write(source: &mut Connection, key: usize, number: usize) {
    for line in WRITES {
        let line = line.replace('#', &key.to_string()).replace('%', &(1000 + number).to_string());
        let reply = source.ask(&line).expect("it answers");
        assert!(!reply.starts_with('-'), "{line}: {reply}");
        if reply.starts_with('$') {
            source.receive();
        }
    }
    let read = "return #redis.call('xreadgroup', 'group', 'workers', 'c', 'streams', KEYS[1], '>')";
    assert_eq!(source.ask(&format!("eval \"{read}\" 1 stream{key}")).as_deref(), Some(":1"));
}

/// Starts Redis with a password, and with keys of all types.
fn start_source(cluster: &Cluster, options: &str) -> (Process, SocketAddr) {
    let (process, address) =
        redis::start(&cluster.home, &format!("--repl-diskless-sync-delay 0 {options}"));
    let mut source = Connection::open(address);
    for key in 0..KEYS {
        source.ask(&format!("xgroup create stream{key} workers 0 mkstream"));
        write(&mut source, key, key);
    }
    assert_eq!(source.ask(&format!("config set requirepass {PASSWORD}")).as_deref(), Some("+OK"));
    cluster.home.write("source-password", PASSWORD);
    (process, address)
}

fn import_line(source: SocketAddr) -> String {
    format!("cache import redis://{source} --source-password-file source-password")
}

/// Starts to follow, and waits until the cache is in sync.
fn follow(cluster: &Cluster, source: SocketAddr) -> Process {
    let servers: Vec<String> = cluster.apis().iter().map(ToString::to_string).collect();
    let line =
        format!("{} --follow --overwrite --server {}", import_line(source), servers.join(","));
    let mut import = Process::spawn(&mut cluster.home.command(&line));
    await_message(&mut import, "in sync");
    import
}

fn await_message(import: &mut Process, text: &str) {
    loop {
        let line = import.error_line();
        eprintln!("{line}");
        assert!(!line.is_empty() && !line.contains(PASSWORD), "expected `{text}`");
        if line.contains(text) {
            return;
        }
    }
}

fn assert_equal(cluster: &Cluster, source: SocketAddr) {
    let mut source = connect(source);
    for kind in ["text", "list", "set", "scores", "hash", "stream"] {
        for key in 0..KEYS {
            let command = format!("eval \"{DESCRIBE}\" 1 {kind}{key}");
            let expected = source.ask(&command).expect("it answers");
            assert!(expected.starts_with('+'), "{expected}");
            assert_eq!(ask(cluster, &command), expected, "{kind}{key}");
        }
    }
}

/// Ends the writer even if the test fails.
struct StopOnDrop<'a>(&'a AtomicBool);

impl Drop for StopOnDrop<'_> {
    fn drop(&mut self) {
        self.0.store(true, Ordering::Relaxed);
    }
}

#[test]
fn import_follows_writers_through_a_failover() {
    let mut cluster = started("");
    let (_redis, source) = start_source(&cluster, "");
    let stops = AtomicBool::new(false);
    let import = thread::scope(|scope| {
        let _stop = StopOnDrop(&stops);
        scope.spawn(|| {
            let mut source = connect(source);
            for number in (KEYS..).take_while(|_| !stops.load(Ordering::Relaxed)) {
                // Keys that kept growing would make each round longer than the last.
                if number < 3 * KEYS {
                    write(&mut source, number % KEYS, number);
                } else {
                    source.ask(&format!("incr text{}", number % KEYS)).expect("it answers");
                }
                thread::park_timeout(std::time::Duration::from_millis(50));
            }
        });
        let mut import = follow(&cluster, source);
        let primary = json(&cluster, 0, "cache shards")["shards"][0]["primary"]["store"].clone();
        let (node, _) = node_of(&cluster, &primary);
        cluster.kill(node);
        await_message(&mut import, "comparing its keys again");
        await_message(&mut import, "in sync");
        import.signal("INT");
        await_message(&mut import, "not finished");
        import
    });
    let mut last = connect(source);
    let library = "#!lua name=lib\\nredis.register_function('answer', function() return 42 end)";
    for line in ["del list1", "rename set1 list1", &format!("function load \"{library}\"")] {
        assert!(last.ask(line).is_some_and(|reply| !reply.starts_with('-')), "{line}");
    }
    import.signal("INT");
    let (code, _, errors) = import.finish();
    assert!(code == 0 && errors.contains("239 keys and 1 function library"), "{errors}");
    assert_equal(&cluster, source);
    assert_eq!(ask(&cluster, "fcall answer 1 text1"), ":42");
}

#[test]
fn import_survives_flushes_and_stops_at_a_client() {
    let cluster = started("--cache-cluster single --cache-replicas 1");
    let (mut redis, source) = start_source(&cluster, "--appendonly yes --appendfsync no");
    let is_answered = |line: &str, start: &str| {
        let replies = cluster.stores().into_iter().map(|it| Connection::open(it).ask(line));
        replies.flatten().any(|reply| reply.starts_with(start))
    };
    let write_after_lease = |import: &Process, line: &str| {
        import.signal("STOP");
        wait_until(line, || is_answered(line, "+OK"));
        import.signal("CONT");
    };
    // The command fails if any node is slow to answer.
    let keys = || {
        let info = wait_for("all nodes answer", || {
            let (code, output, _) = run(&cluster, 0, "cache info -o json");
            (code == 0).then_some(output)
        });
        serde_json::from_str::<serde_json::Value>(&info).expect("JSON")["keys"].clone()
    };
    let last_brief = format!("exists brief{}", KEYS - 1);
    wait_until("the brief keys expire", || {
        connect(source).ask(&last_brief).as_deref() == Some(":0")
    });
    assert_eq!(connect(source).ask("save").as_deref(), Some("+OK"));
    assert_eq!(json(&cluster, 0, "cache import appendonlydir")["keys"], 6 * KEYS);
    // Keys that expire after the snapshot make the log beside it newer.
    fs::copy(cluster.home.path("dump.rdb"), cluster.home.path("saved")).expect("a snapshot");
    assert_eq!(json(&cluster, 0, "cache import saved --overwrite")["keys"], 6 * KEYS);
    assert_eq!(
        json(&cluster, 0, &format!("{} --overwrite", import_line(source)))["keys"],
        6 * KEYS
    );

    let import = follow(&cluster, source);
    assert!(is_answered("set early 1", "-LOADING"));
    let (code, _, errors) = run(&cluster, 0, "cache import saved --overwrite");
    assert!(code == 5 && errors.contains("another import is running"), "{errors}");
    write_after_lease(&import, "set early 1");
    let (code, _, errors) = import.finish();
    assert!(code == 5 && errors.contains("a client has written"), "{errors}");
    assert_eq!(keys(), 6 * KEYS + 1);

    let import = follow(&cluster, source);
    import.signal("TERM");
    assert_eq!(import.finish().0, 1);
    assert!(is_answered("del absent", ":0"), "an import ends its leases");

    let mut import = follow(&cluster, source);
    write_after_lease(&import, "flushall");
    await_message(&mut import, "in sync");
    assert_eq!(keys(), 6 * KEYS);
    let mut writer = connect(source);
    for line in ["flushall", "select 3", "mset a 1 b 2", "swapdb 3 0"] {
        assert_eq!(writer.ask(line).as_deref(), Some("+OK"));
    }
    wait_until("the cache follows", || keys() == 2);
    redis.kill();
    await_message(&mut import, "waiting for the source");
    import.signal("INT");
    let (code, _, errors) = import.finish();
    assert!(code == 6 && errors.contains("the source is lost"), "{errors}");
}

#[test]
fn import_names_the_sources_that_it_cannot_follow() {
    let cluster = started("");
    let refusal = |source: SocketAddr, flags: &str| {
        let (code, _, errors) = run(&cluster, 0, &format!("cache import redis://{source} {flags}"));
        assert!(code != 0 && errors.contains("no key was imported"), "{errors}");
        assert!(!errors.contains(PASSWORD), "{errors}");
        errors
    };
    for (options, reason) in [
        ("--cluster-enabled yes", "`manual` mode"),
        ("--rename-command PSYNC hidden", "export a dump.rdb"),
    ] {
        let (_redis, source) = redis::start(&cluster.home, options);
        assert!(refusal(source, "").contains(reason), "{options}");
    }
    let (_redis, source) = redis::start(&cluster.home, "--rename-command PSYNC hidden");
    let mut writer = Connection::open(source);
    for line in ["select 2", "set a 1"] {
        assert_eq!(writer.ask(line).as_deref(), Some("+OK"));
    }
    assert!(refusal(source, "").contains("keys in database 2"), "before the full sync");
    let (_redis, source) = start_source(&cluster, "--rename-command AUTH hidden");
    assert!(refusal(source, "").contains("NOAUTH"));
    assert!(
        refusal(source, "--source-password-file source-password").contains("rejects the login")
    );
}
