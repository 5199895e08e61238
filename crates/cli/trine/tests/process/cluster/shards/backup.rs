//! `trine backup` with the keys of the cache.

use super::{Cluster, ask_at, await_sync, json, node_of, started};
use crate::harness::{Home, Process, Server, redis::Connection, wait_until};
use std::{io::Read, net::SocketAddr, thread};

/// Number of small keys.
const SMALL: usize = 100;
/// Scripts that create large values. `{b}` is in the first of three shards, `{c}` in the second,
/// and `{a}` in the third.
const LARGE: [(&str, &str); 8] = [
    ("{b}text", "redis.call('setrange',k,3000000,'\\255') redis.call('pexpire',k,9000000)"),
    ("{b}element", "redis.call('rpush',k,'',string.rep('x',1500000),'last')"),
    ("{c}list", "for n=1,30000 do redis.call('rpush',k,n) end redis.call('pexpire',k,8000000)"),
    (
        "{c}stream",
        "for n=1,5000 do redis.call('xadd',k,n,'f',n) end redis.call('xgroup','create',k,'g',0) \
         redis.call('xreadgroup','group','g','c','count',2000,'streams',k,'>') redis.call('xdel',k,7)",
    ),
    ("{c}set", "for n=1,30000 do redis.call('sadd',k,n) end"),
    ("{a}zset", "for n=1,20000 do redis.call('zadd',k,n/7,n) end redis.call('zadd',k,'-inf','x')"),
    (
        "{a}hash",
        "for n=1,20000 do redis.call('hset',k,n,n) end redis.call('hpexpire',k,7000000,'fields',1,7)",
    ),
    ("{a}fields", "redis.call('hset',k,7,'a',8,'b') redis.call('hpexpire',k,6000000,'fields',1,7)"),
];
/// Returns type, expiry and a hash of the content of a key.
const DIGEST: &str = "local t,v=redis.call('type',k).ok,{} \
    if t=='string' then v={redis.call('get',k)} elseif t=='list' then v=redis.call('lrange',k,0,-1) \
    elseif t=='zset' then v=redis.call('zrange',k,0,-1,'withscores') \
    elseif t=='stream' then v={cjson.encode({redis.call('xrange',k,'-','+'),redis.call('xpending',k,'g')})} \
    elseif t=='set' then v=redis.call('smembers',k) table.sort(v) \
    elseif t=='hash' then local h=redis.call('hgetall',k) for n=1,#h,2 do \
    v[#v+1]=h[n]..'='..h[n+1]..'@'..redis.call('hpexpiretime',k,'fields',1,h[n])[1] end table.sort(v) end \
    return {ok=t..' '..redis.call('pexpiretime',k)..' '..redis.sha1hex(table.concat(v,','))}";

fn eval(store: SocketAddr, key: &str, script: &str) -> String {
    ask_at(store, &format!("eval \"local k=KEYS[1] {script}\" 1 {key}"))
}

fn fill(store: SocketAddr) {
    for (key, script) in LARGE {
        eval(store, key, &format!("{script} return 1"));
    }
    for number in 0..SMALL {
        ask_at(store, &format!("set key{number} {number}"));
    }
}

fn digests(store: SocketAddr) -> Vec<String> {
    let keys = LARGE
        .iter()
        .map(|(key, _)| (*key).to_owned())
        .chain((0..SMALL).map(|it| format!("key{it}")));
    let digests: Vec<String> =
        keys.map(|key| format!("{key} {}", eval(store, &key, DIGEST))).collect();
    assert!(!digests.iter().any(|digest| digest.contains("+none")), "{digests:?}");
    digests
}

/// Runs `work` while a client appends 1, 2, 3 … to the list `{a}log`.
fn while_writing(store: SocketAddr, work: impl FnOnce() + Send) {
    thread::scope(|scope| {
        let worker = scope.spawn(work);
        while !worker.is_finished() {
            eval(store, "{a}log", "return redis.call('rpush',k,redis.call('llen',k)+1)");
        }
    });
}

fn single(home: &Home) -> Server {
    let line = "server --listen-api 127.0.0.1:0 --auth off --data data \
                --listen-redis 127.0.0.1:0 --cache-cluster single --cache-persist never";
    let server = Server::start(home, line);
    ask_at(server.address("redis"), "dbsize");
    server
}

/// The backup stalls in the snapshot of the first shard, because nobody reads its output.
/// Meanwhile, slots leave and enter that shard, and then its primary dies.
fn backup_through_moves_and_failover(cluster: &mut Cluster) -> Vec<u8> {
    let primary = json(cluster, 0, "cache shards")["shards"][0]["primary"]["store"].clone();
    let (victim, _) = node_of(cluster, &primary);
    let (other, store) = ((victim + 1) % 3, cluster.stores()[0]);
    let line = format!("backup create - --server {}", cluster.api(other));
    let mut backup = Process::spawn(&mut cluster.home.command(&line));
    let (mut output, mut file) = (backup.0.stdout.take().expect("a pipe"), vec![0; 500_000]);
    output.read_exact(&mut file).expect("the first keys");
    let (home, api) = (cluster.home.clone(), cluster.api(other));
    while_writing(store, || {
        for change in ["3000-3999 --to 1", "15000-15999 --to 0"] {
            assert_eq!(home.run(&format!("cache move {change} --server {api}")).0, 0);
        }
    });
    cluster.kill(victim);
    output.read_to_end(&mut file).expect("the rest");
    assert!(backup.0.wait().expect("it ends").success());
    file
}

#[test]
fn keys_are_restored_into_two_shards_and_into_single() {
    let mut source = started("--cache-acks replica");
    fill(source.stores()[0]);
    let expected = digests(source.stores()[0]);
    let file = backup_through_moves_and_failover(&mut source);
    // The slot of this key was saved after the writes had ended.
    let log = eval(source.stores()[0], "{a}log", DIGEST);
    drop(source);
    let keys = LARGE.len() + SMALL + 1;

    let mut target = Cluster::on_loopback(1).with_cache("").started();
    await_sync(&mut target);
    target.home.write("backup", &file);
    let (code, report, _) = target.home.run("backup verify backup -o json");
    assert!(code == 0 && report.contains(&format!("\"default\": {keys}")), "{report}");
    let line = format!("cache move 0-8191 --to 1 --server {}", target.api(0));
    let moves = Process::spawn(&mut target.home.command(&line));
    assert_eq!(json(&target, 0, "backup restore-keys backup --replace")["keys"], keys);
    assert_eq!(moves.finish().0, 0);
    assert_eq!(digests(target.stores()[0]), expected);
    assert_eq!(eval(target.stores()[0], "{a}log", DIGEST), log);
    assert_eq!(json(&target, 0, "cache info")["keys"], keys);

    let server = single(&target.home);
    server.run("backup restore-keys backup");
    assert_eq!(digests(server.address("redis")), expected);
    assert_eq!(ask_at(server.address("redis"), "dbsize"), format!(":{keys}"));
}

/// Starts a restore, and pauses the writes of a store as soon as it has the key `{b}element`.
fn stalled_restore(store: SocketAddr, start: impl FnOnce() -> Process) -> Process {
    let mut waiter = Connection::open(store);
    waiter.send("blpop {b}element 0\r\nclient pause 60000 write").expect("it is open");
    let blocked = "return {ok=redis.call('info','clients'):match('blocked_clients:%d')}";
    wait_until("the client waits", || eval(store, "b", blocked).ends_with('1'));
    let restore = start();
    while waiter.receive().expect("a reply") != "+OK" {}
    restore
}

#[test]
fn restore_of_keys_begins_again_after_a_failover() {
    let mut cluster = started("");
    fill(cluster.stores()[0]);
    let expected = digests(cluster.stores()[0]);
    json(&cluster, 0, "backup create backup");
    for key in ["a", "b", "c"] {
        eval(cluster.stores()[0], key, "return redis.call('flushall')");
    }
    let is_owner =
        |store: &SocketAddr| Connection::open(*store).ask("exists b").is_some_and(|it| it == ":0");
    let owner = cluster.stores().iter().position(is_owner).expect("an owner");
    let victim = owner / 2;
    let line = format!("backup restore-keys backup --server {}", cluster.api((victim + 1) % 3));
    let restore = stalled_restore(cluster.stores()[owner], || {
        Process::spawn(&mut cluster.home.command(&line))
    });
    cluster.kill(victim);
    let (code, _, errors) = restore.finish();
    assert!(code == 0 && errors.contains("begins again"), "{errors}");
    assert_eq!(digests(cluster.stores()[0]), expected);
}

#[test]
fn restore_of_keys_can_be_repeated_after_each_failure() {
    let home = Home::new();
    let server = single(&home);
    let store = server.address("redis");
    fill(store);
    let expected = digests(store);
    server.run("backup create backup");
    server.run("backup create --no-keys state");
    assert!(server.fails(2, "backup restore-keys state").contains("has no keys"));
    assert!(server.fails(5, "backup restore-keys backup").contains("--replace"));

    ask_at(store, "flushall");
    let file = std::fs::read(home.path("backup")).expect("a backup");
    home.write("cut", &file[..file.len() - 1]);
    assert!(server.fails(1, "backup restore-keys cut").contains("before its last part"));
    assert_eq!(ask_at(store, "dbsize"), ":0");

    ask_at(store, "config set maxmemory 3mb maxmemory-policy noeviction");
    let errors = server.fails(5, "backup restore-keys backup --skip-size-check");
    assert!(errors.contains("its memory is full"), "{errors}");
    ask_at(store, "config set maxmemory 0");

    ask_at(store, "flushall");
    let restore = stalled_restore(store, || server.spawn_command("backup restore-keys backup"));
    server.run("cache restart 1 --accept-loss");
    let (code, _, errors) = restore.finish();
    assert!(code == 0 && errors.contains("begins again"), "{errors}");
    assert_eq!(digests(store), expected);

    ask_at(store, "mset {c}list other key1 other added 1");
    ask_at(store, "expire key2 100");
    let mut piped = server.spawn_command("backup restore-keys - --replace");
    std::io::copy(&mut file.as_slice(), piped.0.stdin.as_mut().expect("piped")).expect("it reads");
    let (code, _, errors) = piped.finish();
    assert_eq!(code, 0, "{errors}");
    assert_eq!(digests(store), expected);
    assert_eq!(ask_at(store, "dbsize"), format!(":{}", LARGE.len() + SMALL + 1));
}

#[test]
fn named_caches_are_restored_together_or_singly() {
    let mut cluster = Cluster::on_loopback(1).with_cache("--file cache.toml");
    cluster.home.write("cache.toml", "[cache]\nname = 'red'");
    cluster = cluster.started();
    cluster.home.write("cache.toml", "[cache]\nname = 'blue'");
    let (token, join) = cluster.create_token(0);
    let second = cluster.start_with_token(&token, &join);
    cluster.wait_ready(second);
    let (red, blue) = (cluster.stores()[0], cluster.stores()[2]);
    for (store, command) in [(red, "set a red"), (red, "set b red"), (blue, "set a blue")] {
        ask_at(store, command);
    }
    let saved = json(&cluster, 0, "backup create backup")["keys"].to_string();
    assert_eq!(saved, r#"{"blue":1,"red":2}"#);
    let saved = json(&cluster, 0, "backup create only-red --cache red")["keys"].to_string();
    assert_eq!(saved, r#"{"red":2}"#);
    let (code, _, errors) = super::run(&cluster, 0, "backup create typo --cache rde");
    assert!(code == 2 && errors.contains("blue, red"), "{errors}");
    let restore = "backup restore-keys backup --replace";
    let (code, _, errors) = super::run(&cluster, 0, &format!("{restore} --match a"));
    assert!(code == 2 && errors.contains("blue, red"), "{errors}");
    let values = || [red, blue].map(|store| eval(store, "a", "return {ok=redis.call('get',k)}"));
    json(&cluster, 0, "backup restore-keys backup --replace --from red --into blue");
    assert_eq!(values(), ["+red", "+red"]);
    json(&cluster, 0, "backup restore-keys backup --replace --from blue");
    assert_eq!(values(), ["+red", "+blue"]);

    // `blue` is empty, and comes first.
    ask_at(blue, "del a");
    ask_at(blue, "del b");
    ask_at(red, "set a changed");
    let (code, _, errors) = super::run(&cluster, 0, "backup restore-keys backup");
    assert!(code == 5 && errors.contains("the cache red has 2 keys"), "{errors}");
    assert_eq!(ask_at(blue, "exists a"), ":0");
    assert_eq!(super::run(&cluster, 0, restore).0, 0);
    assert_eq!(values(), ["+red", "+blue"]);
}

#[test]
fn restore_that_cannot_succeed_writes_no_key() {
    let home = Home::new();
    let server = single(&home);
    let store = server.address("redis");
    eval(store, "k", "for n=1,100 do redis.call('setrange',n,50000,'x') end return 1");
    ask_at(store, "move 1 3");
    server.run("backup create backup");

    ask_at(store, "flushall");
    ask_at(store, "config set maxmemory 3mb");
    let errors = server.fails(5, "backup restore-keys backup");
    assert_eq!(ask_at(store, "dbsize"), ":0");
    assert!(errors.contains("MiB of memory"), "{errors}");
    assert!(errors.contains("the stores of a node share"), "{errors}");

    let mut sharded = Cluster::on_loopback(1).with_cache("").started();
    await_sync(&mut sharded);
    let file = std::fs::read(home.path("backup")).expect("a backup");
    sharded.home.write("backup", &file);
    let (code, _, errors) = super::run(&sharded, 0, "backup restore-keys backup");
    assert!(code == 5 && errors.contains("database 0"), "{errors}");
    assert_eq!(json(&sharded, 0, "cache info")["keys"], 0);
}
