//! The move of a large and busy slot into a target that must evict.

use crate::auto::{finish, layout, seconds, start};
use base::Duration;
use shards::{Acks, Request};
use sim::{CacheLayout, Tapped, TappedMessage, World, key_slot};
use std::collections::BTreeMap;

/// A store sends at most this much at once. A piece of a snapshot has 16 parts, and a part at most
/// two commands of about 64 KiB.
const TURN_BYTES_MAX: usize = 16 * (140 << 10);
const MEMBER_BYTES: usize = 1000;
const FILLER_BYTES: usize = 100_000;
const FIELDS: usize = 400;
const STEP: Duration = Duration::from_millis(2);

/// Changes three keys of the slot at once.
const WRITE: &str = "EVAL \"local n = redis.call('INCR', KEYS[1]); redis.call('ZADD', KEYS[2], -n, n); \
                     redis.call('RPUSH', KEYS[3], n); return n\" 3 {key0}count {key0}set {key0}list";

/// A client that follows `MOVED`, and watches the traffic between the stores.
struct Client {
    world: World,
    layout: CacheLayout,
    commands: Vec<String>,
    /// By the number of the command.
    replies: BTreeMap<usize, String>,
    largest_packet: usize,
}

impl Client {
    fn send(&mut self, store: usize, command: &str) -> usize {
        self.world.call_store(0, store, self.commands.len() as u64, command);
        self.commands.push(command.to_owned());
        self.commands.len() - 1
    }

    fn run(&mut self) {
        self.world.run(STEP);
        for event in self.world.take_tapped() {
            match event {
                Tapped::Sent { message: TappedMessage::Replication { bytes, .. }, .. } => {
                    self.largest_packet = self.largest_packet.max(bytes.len());
                }
                Tapped::StoreReplied { call, reply } => {
                    let reply = String::from_utf8(reply.expect("a reply")).expect("text");
                    self.receive(call as usize, reply.trim_end());
                }
                _ => {}
            }
        }
    }

    fn receive(&mut self, call: usize, reply: &str) {
        if let Some((_, address)) = reply.rsplit_once(' ').filter(|_| reply.starts_with("-MOVED")) {
            let owner = self.layout.store_at(address.parse().expect("an address"));
            return self.world.call_store(0, owner, call as u64, &self.commands[call]);
        }
        assert!(!reply.starts_with('-'), "{}: {reply}", self.commands[call]);
        self.replies.insert(call, reply.to_owned());
    }

    #[track_caller]
    fn run_until(&mut self, is_done: impl Fn(&Self) -> bool) {
        let limit = self.world.now().after(seconds(30));
        while !is_done(self) {
            assert!(self.world.now() < limit, "it has not happened");
            self.run();
        }
    }

    #[track_caller]
    fn ask(&mut self, store: usize, command: &str) -> String {
        let call = self.send(store, command);
        self.run_until(|this| this.replies.contains_key(&call));
        self.replies[&call].clone()
    }

    /// Runs a statement of Lua for each `i` from 1 to `count`, `batch` of them in one script.
    fn fill(&mut self, store: usize, key: &str, (count, batch): (usize, usize), statement: &str) {
        for first in (1..=count).step_by(batch) {
            let last = count.min(first + batch - 1);
            self.ask(
                store,
                &format!("EVAL \"for i = {first}, {last} do {statement} end\" 1 {key}"),
            );
        }
    }

    fn info(&mut self, store: usize, field: &str) -> usize {
        let info = self.ask(store, "INFO");
        let value = info.lines().find_map(|line| line.strip_prefix(field)?.strip_prefix(':'));
        value.and_then(|value| value.parse().ok()).expect("a number")
    }

    /// The number of the shard that has a key, its primary and its replica.
    fn owner(&self, key: usize) -> (u16, usize, usize) {
        let map = self.world.shards().expect("a node runs").map.clone();
        let (id, shard) = map.owner("default", key_slot(key)).expect("all slots have one");
        let store =
            |name: Option<_>| self.world.store_named(name.expect("a store")).expect("it runs");
        (id, store(shard.primary.map(|it| it.store)), store(shard.replicas().next()))
    }

    fn fill_source(&mut self, source: usize, members: usize, keys: usize) {
        let member = format!("string.rep('m', {MEMBER_BYTES}) .. i");
        let add = format!("redis.call('ZADD', KEYS[1], i, {member})");
        self.fill(source, "{key0}set", (members, 200), &add);
        self.fill(source, "{key0}", (keys, 2000), "redis.call('SET', KEYS[1] .. i, i)");
        self.fill(source, "{key0}hash", (FIELDS, FIELDS), "redis.call('HSET', KEYS[1], i, i)");
    }

    /// Gives the target a limit that has room for `bytes` only if it evicts.
    fn fill_target(&mut self, target: usize, key: usize, bytes: usize) {
        let filler = format!("redis.call('SETRANGE', KEYS[1] .. i, {FILLER_BYTES}, 'x')");
        self.fill(target, &format!("{{key{key}}}"), (bytes * 3 / 2 / FILLER_BYTES, 4), &filler);
        let limit = bytes * 21 / 10;
        self.ask(target, &format!("CONFIG SET maxmemory {limit} maxmemory-policy allkeys-lru"));
        // The fillers become older than the lists of the other clients.
        let later = self.world.now().after(seconds(2));
        self.run_until(|this| this.world.now() > later);
    }

    /// Writes until the move has ended. Returns the calls.
    fn write_during_move(&mut self, source: usize, target: usize) -> Vec<usize> {
        let (mut writes, mut is_limited) = (Vec::new(), true);
        while self.world.shards().expect("a node runs").map.moves.ended.is_empty() {
            writes.push(self.send(source, WRITE));
            self.run();
            // Once the target owns the keys, it may evict them like any others.
            if is_limited && self.world.probe_store(source).expect("it runs").pauses_slots {
                self.world.command_store(target, "CONFIG SET maxmemory 0");
                is_limited = false;
            }
        }
        writes
    }

    fn check_keys(&mut self, store: usize, (members, keys): (usize, usize), writes: usize) {
        let last = format!("{}{members}", "m".repeat(MEMBER_BYTES));
        for (command, expected) in [
            (format!("CLUSTER COUNTKEYSINSLOT {}", key_slot(0)), keys + 5),
            ("ZCARD {key0}set".to_owned(), members + writes),
            (format!("ZRANK {{key0}}set {last}"), members + writes - 1),
            ("LLEN {key0}list".to_owned(), writes),
            ("INCRBY {key0}count 0".to_owned(), writes),
            (format!("INCRBY {{key0}}{keys} 0"), keys),
            ("HLEN {key0}hash".to_owned(), FIELDS / 2),
        ] {
            assert_eq!(self.ask(store, &command), format!(":{expected}"), "{command}");
        }
        let left = self.ask(store, "HTTL {key0}hash FIELDS 1 2");
        let left = left.rsplit(':').next().and_then(|seconds| seconds.parse::<i64>().ok());
        assert!(left.is_some_and(|seconds| (3000..=3600).contains(&seconds)), "{left:?}");
    }
}

/// Moves a slot with a sorted set of `members` of 1 KB, and with `keys` small keys.
fn move_slot(members: usize, keys: usize, has_files: bool) {
    let layout = CacheLayout { has_files, clients: 12, ..layout(Acks::Replica) };
    let (commands, replies) = Default::default();
    let mut client =
        Client { world: start(40, layout), layout, commands, replies, largest_packet: 0 };
    client.run();
    let (from, source, _) = client.owner(0);
    let other = (1..16).find(|key| client.owner(*key).0 != from).expect("a key of another shard");
    let (to, target, replica) = client.owner(other);
    client.fill_source(source, members, keys);
    let bytes = client.info(source, "used_memory");
    client.fill_target(target, other, bytes);

    // The odd fields expire before, during and after the move.
    let expire = "redis.call('HPEXPIRE', KEYS[1], i % 2 == 1 and 3 * i or 3600000, 'FIELDS', 1, i)";
    client.fill(source, "{key0}hash", (FIELDS, FIELDS), expire);
    let blocked = client.send(source, "BLPOP {key0}queue 0");
    let (errors, began) = (client.world.cache_errors(), client.world.now());
    client.largest_packet = 0;
    client.world.request_shards(0, Request::Move { slots: (key_slot(0), key_slot(0)), to });
    let writes = client.write_during_move(source, target);
    assert_eq!(client.world.shards().expect("a node runs").map.moves.ended[0].obstacle, None);
    let (time, evicted) = (client.world.now().since(began), client.info(target, "evicted_keys"));

    let expired = began.after(seconds(2));
    client.run_until(|it| it.world.now() > expired && it.replies.len() + 1 == it.commands.len());
    let (count, largest) = (writes.len(), client.largest_packet);
    println!(
        "{bytes} B in {time:?}: {count} scripts, {evicted} evicted, at most {largest} B at once"
    );
    assert!(evicted > 0 && largest <= TURN_BYTES_MAX && bytes > 2 * TURN_BYTES_MAX);
    assert_eq!(client.world.cache_errors(), errors);
    client.ask(target, "RPUSH {key0}queue job");
    client.run_until(|this| this.replies.get(&blocked).is_some_and(|it| it.ends_with("job")));
    assert_eq!(client.ask(source, &format!("CLUSTER COUNTKEYSINSLOT {}", key_slot(0))), ":0");
    client.check_keys(target, (members, keys), count);

    client.ask(replica, "CLUSTER FAILOVER");
    client.run_until(|this| this.owner(0).1 == replica && this.world.is_cache_settled());
    client.check_keys(replica, (members, keys), count);
    assert_eq!(finish(client.world).lost, 0);
}

#[test]
fn large_busy_slot_moves_into_a_target_that_evicts() {
    move_slot(4000, 20_000, true);
}

/// Without files, which the simulator would keep in memory too.
#[test]
#[ignore = "takes minutes, and several GB of memory"]
fn slot_with_500_mb_and_a_million_keys_moves() {
    move_slot(500_000, 1_000_000, false);
}
