//! Short requests that would cause much output, memory or work.

use crate::{Facts, Store};
use base::{Budget, Duration, Instant, Now, Rng};
use edge::{CacheReply, CacheRequest};
use keyspace::{ClientId, Protocol, ReplyWriter};
use std::{cell::Cell, collections::BTreeMap};

const MIB: usize = 1 << 20;
const NO_ROOM: &str = "-ERR no room for the reply within push_size_all";
const TOO_LONG: &str = "-ERR the reply is longer than 4194304 bytes";

struct Keyspace {
    clients: Store,
    budget: Budget,
}

impl Keyspace {
    /// Creates a store with an output budget of 8 MiB.
    fn new(login: bool) -> Self {
        let facts = Facts { login, ..Facts::default() };
        let mut clients = Store::new(Now::START, Rng::from_seed([1; 32]), facts);
        let budget = Budget::new(8 * MIB);
        clients.state.clients.limit_output(budget.clone());
        clients.state.keyspace.key_bytes_max = usize::MAX;
        Self { clients, budget }
    }

    fn connect(&mut self) -> ClientId {
        self.clients.connect("10.0.0.9:1", "10.0.0.1:6379")
    }

    /// Runs a command, whose words are separated by spaces, and leaves its reply in the output.
    fn send(&mut self, client: ClientId, command: &str) {
        let mut bytes = Vec::new();
        let mut request = ReplyWriter::new(&mut bytes, Protocol::V2);
        request.array(command.split(' ').count());
        command.split(' ').for_each(|word| request.bulk(word.as_bytes()));
        self.clients.resume(client);
        self.clients.receive(client, &bytes);
    }

    /// Ends the turn. Returns the output of each client, with `<closed>` for the end of its
    /// connection.
    fn outputs(&mut self) -> BTreeMap<ClientId, String> {
        let mut outputs = BTreeMap::<_, String>::new();
        while let Some((client, output)) = self.clients.take_output() {
            let text =
                if output.is_empty() { "<closed>".into() } else { String::from_utf8_lossy(output) };
            outputs.entry(client).or_default().push_str(&text);
        }
        self.clients.output.clear();
        outputs
    }

    fn ask(&mut self, client: ClientId, command: &str) -> String {
        self.send(client, command);
        self.outputs().remove(&client).unwrap_or_default()
    }

    #[track_caller]
    fn expect(&mut self, client: ClientId, command: &str, start: &str) {
        let reply = self.ask(client, command);
        assert!(reply.starts_with(start), "{command:.40}: {reply:.120}");
    }
}

/// `count` words, each of which is `pattern` with its number in place of `#`.
fn words(pattern: &str, count: usize) -> String {
    let word = |number: usize| pattern.replace('#', &format!("{number:06}"));
    (0..count).map(word).collect::<Vec<_>>().join(" ")
}

#[test]
fn reply_that_repeats_a_value_is_limited() {
    let (mut keyspace, value) = (Keyspace::new(false), "x".repeat(MIB));
    let client = keyspace.connect();
    for setup in ["set k V", "hset h f V", "sadd s V", "zadd z 1 V", "rpush l k k k k k k"] {
        keyspace.ask(client, &setup.replace('V', &value));
    }
    for command in [
        "mget k k k k k k",
        "hmget h f f f f f f",
        "hgetex h fields 6 f f f f f f",
        "hrandfield h -6 withvalues",
        "srandmember s -6",
        "zrandmember z -6",
        "sort l by nosort get *",
        "sort l by * alpha",
        "sort l by nosort get * store copy",
        &format!("command info {}", words("client", 2000)),
    ] {
        keyspace.expect(client, command, TOO_LONG);
        assert_eq!(keyspace.clients.state.take_rejection(), Some(edge::limits::OUTPUT));
        assert_eq!(keyspace.clients.state.take_rejection(), None);
    }
    keyspace.expect(client, "mget k k k", "*3\r\n$1048576");
    assert_eq!(keyspace.budget.used(), 0);
}

#[test]
fn replies_of_all_clients_share_one_budget() {
    let mut keyspace = Keyspace::new(false);
    let clients: Vec<ClientId> = (0..50).map(|_| keyspace.connect()).collect();
    keyspace.ask(clients[0], &format!("rpush l {}", "x".repeat(MIB)));
    clients.iter().for_each(|client| keyspace.send(*client, "lindex l 0"));
    assert!(keyspace.budget.used() <= 8 * MIB);
    let outputs = keyspace.outputs();
    assert_eq!(outputs.values().filter(|reply| reply.starts_with(NO_ROOM)).count(), 43);

    let _other_ports = keyspace.budget.count(8 * MIB);
    keyspace.expect(clients[0], "llen l", ":1");
    keyspace.expect(clients[0], "lrange l 0 0", NO_ROOM);
    keyspace.expect(clients[0], "lpop l", "$1048576");
}

#[test]
fn replies_of_a_transaction_are_limited() {
    let mut keyspace = Keyspace::new(false);
    let client = keyspace.connect();
    keyspace.ask(client, &format!("set k {}", "x".repeat(MIB)));
    keyspace.ask(client, "multi");
    (0..100).for_each(|_| keyspace.expect(client, "get k", "+QUEUED"));
    keyspace.ask(client, "incr n");
    let replies = keyspace.ask(client, "exec");
    assert!(
        replies.len() < 9 * MIB
            && replies.ends_with("push_size_all: ask for less, or try again in a moment\r\n:1\r\n")
    );
}

#[test]
fn subscribers_share_the_bytes_of_a_message() {
    let mut keyspace = Keyspace::new(false);
    let [publisher, first, second] = [(); 3].map(|()| keyspace.connect());
    keyspace.ask(first, &format!("psubscribe {}", words("[a#]", 4000)));
    keyspace.ask(second, "subscribe a");
    let message = "x".repeat(4096);
    keyspace.send(publisher, &format!("publish a {message}"));
    assert!(keyspace.clients.output.len() < MIB / 4);
    let outputs = keyspace.outputs();
    assert_eq!(outputs[&publisher], ":4001\r\n");
    assert_eq!(
        outputs[&second],
        format!("*3\r\n$7\r\nmessage\r\n$1\r\na\r\n$4096\r\n{message}\r\n")
    );
    assert_eq!(outputs[&first].matches("\r\n$1\r\na\r\n$4096\r\n").count(), 4000);
}

#[test]
fn subscriber_that_misses_a_message_is_disconnected() {
    let mut keyspace = Keyspace::new(false);
    let [publisher, costly, greedy, usual] = [(); 4].map(|()| keyspace.connect());
    keyspace.ask(costly, &format!("psubscribe *{}b", "a".repeat(1000)));
    keyspace.ask(greedy, &format!("psubscribe {}", words("[b#]", 20_000)));
    keyspace.ask(usual, "psubscribe [ab]*");
    keyspace.send(publisher, &format!("publish {} x", "a".repeat(10_000)));
    assert_eq!(keyspace.outputs()[&costly], "<closed>");
    keyspace.send(publisher, &format!("publish b {}", "x".repeat(1000)));
    let outputs = keyspace.outputs();
    assert!(outputs[&greedy].ends_with("<closed>") && outputs[&greedy].len() < 9 * MIB);
    assert!(outputs[&usual].ends_with("x\r\n"));
}

#[test]
fn names_of_a_connection_are_limited() {
    let mut keyspace = Keyspace::new(false);
    let [client, subscriber] = [(); 2].map(|()| keyspace.connect());
    let replies = keyspace.ask(subscriber, &format!("subscribe {}", words("#", 40_000)));
    assert!(replies.ends_with("039999\r\n:40000\r\n"));
    let (long, huge) = ("x".repeat(1025), "x".repeat(33 * MIB));
    for (command, start) in [
        (format!("subscribe {huge}"), "-ERR the subscriptions of this connection"),
        (format!("watch {huge}"), "-ERR the watched keys of this connection"),
        (format!("psubscribe {long}"), "-ERR the pattern is longer"),
        (format!("pubsub channels {long}"), "-ERR the pattern is longer"),
        (format!("replconf ip-address {long}"), "-ERR REPLCONF ip-address is longer"),
        (format!("client setname {long}"), "-ERR the name is longer"),
        (format!("client setinfo lib-name {long}"), "-ERR the name is longer"),
        (format!("client tracking on bcast prefix {long}"), "-ERR a client can track 1000"),
        (format!("client tracking on bcast {}", words("prefix #", 1001)), "-ERR a client can"),
        (format!("client tracking on bcast {}", words("prefix #", 1000)), "+OK"),
        ("client tracking on bcast prefix 0005".into(), "-ERR Prefix '0005' overlaps"),
        ("client tracking on bcast prefix other".into(), "-ERR a client can track 1000"),
    ] {
        keyspace.expect(client, &command, start);
    }
}

#[test]
fn command_cannot_read_one_value_again_and_again() {
    let mut keyspace = Keyspace::new(false);
    let client = keyspace.connect();
    for setup in ["sadd s a", "zadd z 1 a", "set b a", "pfadd p a"] {
        keyspace.ask(client, setup);
    }
    for (command, key) in [
        ("sunion", "s"),
        ("sinterstore d", "s"),
        ("sdiff", "s"),
        ("zunion 5000", "z"),
        ("zintercard 5000", "z"),
        ("bitop or d", "b"),
        ("pfcount", "p"),
    ] {
        let command = format!("{command} {}", words(key, 5000));
        keyspace.expect(client, &command, "-ERR the command would read more than 64 MiB");
    }
    keyspace.expect(client, "zunion 5 z z z z z withscores", "*2\r\n$1\r\na\r\n$1\r\n5");
}

#[test]
fn slow_pipeline_continues_in_a_later_turn() {
    let mut keyspace = Keyspace::new(false);
    let client = keyspace.connect();
    let seconds = Cell::new(0);
    keyspace.clients.measure_time(move || {
        seconds.set(seconds.get() + 1);
        Instant::default().after(Duration::from_secs(seconds.get()))
    });
    keyspace.clients.receive(client, "*2\r\n$4\r\nkeys\r\n$1\r\n*\r\n".repeat(3).as_bytes());
    for _ in 0..3 {
        assert_eq!(keyspace.outputs()[&client], "*0\r\n");
        keyspace.clients.resume(client);
    }
}

#[test]
fn input_before_the_login_has_a_small_budget() {
    let mut keyspace = Keyspace::new(true);
    let flood = format!("auth a b\r\n{}", "ping\r\n".repeat(MIB / 6));
    for _ in 0..20 {
        let client = keyspace.connect();
        keyspace.clients.receive(client, flood.as_bytes());
    }
    assert_eq!(keyspace.outputs().values().filter(|it| it.ends_with("<closed>")).count(), 4);
    let client = keyspace.connect();
    keyspace.expect(client, "get a", "-NOAUTH");
}

#[test]
fn unread_replies_do_not_extend_the_time_for_a_login() {
    let mut keyspace = Keyspace::new(true);
    let client = keyspace.connect();
    keyspace.clients.pause(client);
    keyspace.clients.begin_turn(Now::START.after(Duration::from_secs(5)));
    assert_eq!(keyspace.outputs()[&client], "-ERR no login within 5 s\r\n<closed>");
}

#[test]
fn blocked_commands_count_as_memory_of_connections() {
    let mut keyspace = Keyspace::new(false);
    keyspace.clients.state.clients.limit_memory(4 * MIB);
    let [first, second, third] = [(); 3].map(|()| keyspace.connect());
    let key = "k".repeat(MIB);
    assert_eq!(keyspace.ask(first, &format!("blpop {key} 0")), "");
    keyspace.expect(
        second,
        &format!("blpop {key} 0"),
        "-ERR the connections of this store use too",
    );
    keyspace.expect(
        third,
        &format!("blpop {} 0", key.repeat(22)),
        "-ERR the waiting command would",
    );
    keyspace.expect(third, &format!("rpush {key} a b"), ":2");
    keyspace.expect(third, &format!("llen {key}"), ":1");
    assert_eq!(keyspace.clients.state.clients.memory_bytes(), 0);
}

#[test]
fn commands_without_data_are_short() {
    let (mut keyspace, long) = (Keyspace::new(false), "x".repeat(MIB));
    let client = keyspace.connect();
    for name in ["hello 3", "auth a", "info", "client setinfo a", "command list filterby pattern"] {
        let reply = keyspace.ask(client, &format!("{name} {long}"));
        assert!(reply.contains("is longer than 1 MiB"), "{name}: {reply:.120}");
    }
    keyspace.expect(client, &format!("eval #!{long}\n 0"), "-ERR Invalid script shebang");
    keyspace.expect(client, &format!("echo {long}"), "$1048576");
    keyspace.expect(client, &format!("command getkeys set k {long}"), "*1");
}

#[test]
#[ignore = "slow without optimisation"]
fn transaction_ends_at_its_limit_for_the_log() {
    let mut keyspace = Keyspace::new(false);
    let client = keyspace.connect();
    keyspace.ask(client, &format!("rpush l {}", "x".repeat(16 * MIB)));
    keyspace.clients.state.keyspace.record_log(true);
    keyspace.ask(client, "multi");
    (0..20).for_each(|_| keyspace.expect(client, "sort l by nosort store d", "+QUEUED"));
    let replies = keyspace.ask(client, "exec");
    assert_eq!(replies.matches("-ERR not run: the transaction has written").count(), 3);
}

#[test]
fn transaction_ends_at_the_time_limit() {
    let mut keyspace = Keyspace::new(false);
    let client = keyspace.connect();
    keyspace.ask(client, "multi");
    (0..400).for_each(|_| keyspace.expect(client, "incr n", "+QUEUED"));
    let seconds = Cell::new(0);
    keyspace.clients.measure_time(move || {
        seconds.set(seconds.get() + 1);
        Instant::default().after(Duration::from_secs(seconds.get()))
    });
    let replies = keyspace.ask(client, "exec");
    assert!(replies.starts_with("*400\r\n:1\r\n") && replies.contains(":50\r\n"), "{replies}");
    assert!(replies.ends_with("reached cache.script_time_limit: split it\r\n"), "{replies}");
    assert_eq!(keyspace.clients.state.errors.take_rejection(), Some(crate::limits::SCRIPT_TIME));
    assert_eq!(keyspace.clients.state.errors.take_rejection(), None);
}

#[test]
#[ignore = "slow without optimisation"]
fn search_with_a_pattern_takes_linear_work() {
    let (mut keyspace, name) = (Keyspace::new(false), "a".repeat(100_000));
    let [client, subscriber] = [(); 2].map(|()| keyspace.connect());
    keyspace.ask(subscriber, &format!("subscribe {name}"));
    for setup in ["set N 1", "hset h N 1", "sadd s N", "zadd z 1 N"] {
        keyspace.ask(client, &setup.replace('N', &name));
    }
    let slow = format!("*[{}]", "b-c".repeat(300));
    for search in [
        "pubsub channels",
        "keys",
        "scan 0 match",
        "hscan h 0 match",
        "sscan s 0 match",
        "zscan z 0 match",
    ] {
        keyspace.expect(client, &format!("{search} {slow}"), "-ERR the pattern takes too long");
        keyspace.expect(client, &format!("{search} *[a-z]a"), "*");
    }
}

#[test]
fn operators_see_only_the_start_of_a_long_key() {
    let mut keyspace = Keyspace::new(false);
    let client = keyspace.connect();
    keyspace.ask(client, &format!("set {} 1", "a".repeat(100_000)));
    let mut list = |pattern: String| {
        keyspace.clients.answer(CacheRequest::Keys {
            pattern: pattern.into(),
            cursor: 0,
            limit: 1000,
            store: 1,
            database: keyspace::Database::FIRST,
            rights: keyspace::Rights::all(),
        })
    };
    let shown = keyspace::Excerpt { bytes: vec![b'a'; 1024], rest: Some(1024) };
    assert!(
        matches!(list("*".into()), CacheReply::Keys(keys, _) if keys.len() == 1 && keys[0].name == shown)
    );
    assert!(matches!(list(format!("*[{}]", "b-c".repeat(300))), CacheReply::SlowPattern));
}

#[test]
fn patterns_of_a_store_are_limited() {
    let mut keyspace = Keyspace::new(false);
    let [greedy, usual] = [(); 2].map(|()| keyspace.connect());
    keyspace.expect(greedy, &format!("psubscribe {}", words("#*", 32_768)), "*3");
    keyspace.expect(greedy, "psubscribe a*", "-ERR this store would have more than 32768 patterns");
    keyspace.expect(usual, "psubscribe a*", "*3");
}
