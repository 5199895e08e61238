//! Properties that every store has, whatever commands run.

use crate::common::run;
use base::{Duration, Now, Rng};
use keyspace::{EvictionPolicy, Keyspace, LogReader};

fn now() -> Now {
    Now::START.after(Duration::from_secs(1_700_000_000))
}

fn store(seed: u8) -> Keyspace {
    Keyspace::new(now(), Rng::from_seed([seed; 32]))
}

fn send(keyspace: &mut Keyspace, line: &str) -> String {
    run(keyspace, line.split(' ').map(str::as_bytes)).escape_ascii().to_string()
}

/// `K` is a key, `N` a small number, `T` a time in milliseconds.
const WRITES: &str = "set K N|set K N px T|set K N keepttl|set K N nx get|setex K 1 N|getset K N|getdel K|getex K px T|
getex K persist|mset K N K N|msetnx K N K N|append K N|setrange K N N|incr K|decrby K N|incrbyfloat K 0.N|del K K|
unlink K|rename K K|renamenx K K|copy K K|copy K K replace|expire K 1|pexpire K T gt|expire K -N|persist K|setbit K N 1|
bitop xor K K K|bitop not K K|bitfield K incrby u8 N N|pfadd K N N|pfcount K|pfmerge K K|delifeq K N|set K N ifeq N|
rpush K N N|lpush K N|lpop K|rpop K N|ltrim K 0 N|linsert K before N N|lmove K K left right|sadd K N N N|spop K|spop K N|
srem K N|smove K K N|sinterstore K K K|sunionstore K K K|hset K N N|hdel K N|hincrby K N N|hincrbyfloat K N 0.N|
zadd K N N N N|zincrby K N N|zpopmin K|zrem K N|zunionstore K 2 K K|sort K store K|
sort K by nosort store K|flushall";

fn random_write(rng: &mut Rng) -> String {
    let writes: Vec<&str> = WRITES.split('|').map(str::trim).collect();
    // `flushall` is the last command in the list. It is chosen rarely, so that the store gets many
    // keys.
    let last = writes.len() as u64 - u64::from(rng.below(50) > 0);
    let words = writes[rng.below(last) as usize].split(' ').map(|word| {
        let word = word.replace('K', &format!("key{}", rng.below(12)));
        word.replace('N', &rng.below(10).to_string()).replace('T', &rng.below(3000).to_string())
    });
    words.collect::<Vec<_>>().join(" ")
}

/// Returns all data that clients can read. The order of sets and hashes does not matter.
fn content(keyspace: &mut Keyspace) -> Vec<String> {
    let mut content = Vec::new();
    for key in (0..12).map(|number| format!("key{number}")) {
        let kind = send(keyspace, &format!("type {key}"));
        let read = match kind.trim_end_matches("\\r\\n") {
            "+string" => format!("get {key}"),
            "+list" => format!("lrange {key} 0 -1"),
            "+set" => format!("sort {key} alpha"),
            "+hash" => format!("hgetall {key}"),
            "+zset" => format!("zrange {key} 0 -1 withscores"),
            _ => continue,
        };
        let value = send(keyspace, &read);
        let mut parts: Vec<&str> = value.split("\\r\\n").collect();
        if read.starts_with("hgetall") {
            parts.sort_unstable();
        }
        let expiry = send(keyspace, &format!("pexpiretime {key}"));
        content.push(format!("{key} {kind} {expiry} {}", parts.join(" ")));
    }
    content
}

/// A store that applies the log gets the same keys as the primary, although it draws different
/// random numbers.
#[test]
fn log_leads_to_equal_keys() {
    let (mut rng, mut time) = (Rng::from_seed([7; 32]), now());
    let (mut primary, mut replica) = (store(1), store(2));
    let (mut log, mut reader) = (Vec::new(), LogReader::default());
    primary.record_log(true);
    for step in 0..testkit::cases(3_000, 30_000) {
        let line = random_write(&mut rng);
        if rng.below(4) == 0 {
            time = time.after(Duration::from_millis(rng.below(200)));
            primary.begin_turn(time);
        }
        send(&mut primary, &line);
        let expected = (step % 10 == 0).then(|| content(&mut primary));
        primary.serve_waiting();
        log.clear();
        primary.take_log(&mut log);
        let applied = reader.apply(&mut replica, &log);
        assert_eq!(applied, Ok(log.len()), "after {line}: {}", log.escape_ascii());
        if let Some(expected) = expected {
            assert_eq!(content(&mut replica), expected, "after {line}: {}", log.escape_ascii());
        }
    }
}

#[test]
fn eviction_keeps_memory_below_limit() {
    const POLICIES: [&str; 8] = [
        "allkeys-lru",
        "allkeys-lfu",
        "allkeys-random",
        "volatile-lru",
        "volatile-lfu",
        "volatile-random",
        "volatile-ttl",
        "noeviction",
    ];
    for name in testkit::thinned(POLICIES) {
        let (mut keyspace, mut rng) = (store(3), Rng::from_seed([4; 32]));
        let limit = keyspace.heap_size() + 1_000_000;
        keyspace.limit_memory(Some(limit), EvictionPolicy::parse(name).expect("a policy"));
        send(&mut keyspace, "set kept 1");
        let mut refused = 0;
        for number in 0..20_000 {
            let value =
                "x".repeat(rng.below(if number % 100 == 0 { 20_000 } else { 100 }) as usize);
            let reply = send(&mut keyspace, &format!("set key{number} {value}. ex 100"));
            refused += usize::from(reply.starts_with("-OOM"));
            // Adding a key can split a segment, which needs more memory than the key itself.
            assert!(keyspace.heap_size() < limit + 100_000, "{name}");
        }
        assert_eq!(refused > 0, name == "noeviction", "{name}: {refused} refused");
        assert_eq!(keyspace.evicted_keys > 0, name != "noeviction", "{name}");
        if name.starts_with("volatile") {
            assert_eq!(send(&mut keyspace, "get kept"), "$1\\r\\n1\\r\\n", "{name}");
        }
    }
}

/// Under LRU and LFU policies, keys that are read often stay in the store, while unread keys are
/// evicted.
#[test]
#[ignore = "slow without optimisation"]
fn unused_keys_are_evicted_first() {
    for name in ["allkeys-lru", "allkeys-lfu"] {
        let (mut keyspace, mut time) = (store(5), now());
        let limit = keyspace.heap_size() + 1_000_000;
        keyspace.limit_memory(Some(limit), EvictionPolicy::parse(name).expect("a policy"));
        for number in 0..20_000 {
            if number % 100 == 0 {
                time = time.after(Duration::from_secs(1));
                keyspace.begin_turn(time);
                (0..100).for_each(|hot| drop(send(&mut keyspace, &format!("get hot{hot}"))));
            }
            let key = if number < 100 { "hot" } else { "cold" };
            send(&mut keyspace, &format!("set {key}{number} {}", "x".repeat(100)));
        }
        let hot =
            (0..100).filter(|hot| send(&mut keyspace, &format!("exists hot{hot}")) == ":1\\r\\n");
        let hot = hot.count();
        assert!(hot > 90, "{name}: {hot}");
    }
}

/// No client reads the keys. The test begins a turn only when `Keyspace::deadline` requests one.
#[test]
fn expired_keys_disappear_within_a_second() {
    let (mut keyspace, mut time) = (store(6), now());
    for number in 0..50_000 {
        send(&mut keyspace, &format!("set {{tag}}{number} 1 px {}", 1 + number % 5000));
    }
    let mut turns = 0;
    while let Some(deadline) = keyspace.deadline() {
        time = time.after(deadline.since(time.instant).max(Duration::from_millis(1)));
        keyspace.begin_turn(time);
        turns += 1;
        let age = time.instant.since(now().instant).as_millis() as usize;
        let expected = 50_000 - 10 * age.saturating_sub(1000).min(5000);
        assert!(keyspace.len() <= expected, "{} keys after {age} ms", keyspace.len());
    }
    assert!(keyspace.is_empty() && turns < 5000, "{} keys after {turns} turns", keyspace.len());
}

#[test]
fn sweep_rests_while_the_clock_is_set_back() {
    let mut keyspace = store(6);
    for number in 0..5000 {
        send(&mut keyspace, &format!("set {number} 1 px 60000"));
    }
    keyspace.begin_turn(now());
    let mut time = now().after(Duration::from_secs(60));
    keyspace.begin_turn(time);
    assert!((1..5000).contains(&keyspace.len()), "the sweep is not under way");
    time.unix_ms -= 30_000;
    let mut turns = 0;
    while let Some(deadline) = keyspace.deadline() {
        time = time.after(deadline.since(time.instant));
        keyspace.begin_turn(time);
        turns += 1;
        assert!(turns < 1000, "the store spins");
    }
    assert!(keyspace.is_empty());
}
