//! A primary and a replica, connected in memory.

use crate::{Facts, LinkRequest, ReplicationEvent, Store, replication::FullSync};
use base::{Duration, Now, Rng};
use edge::{CacheReply, CacheRequest};
use keyspace::{ClientId, SnapshotWriter};

/// Maximum number of turns that a test waits for the replica to catch up with the primary.
const TURNS_MAX: usize = 1000;

struct TestStore {
    clients: Store,
    user: ClientId,
}

impl TestStore {
    fn new(seed: u64) -> Self {
        let mut clients =
            Store::new(Now::START, Rng::from_seed(testkit::seed_bytes(seed)), Facts::default());
        let user = clients.connect("10.0.0.9:1", "10.0.0.1:6379");
        Self { clients, user }
    }

    /// Sends a command, and returns its reply.
    fn ask(&mut self, command: &str) -> String {
        self.clients.receive(self.user, format!("{command}\r\n").as_bytes());
        let mut reply = Vec::new();
        while let Some((client, output)) = self.clients.take_output() {
            assert!(client == self.user || output.is_empty(), "the turn has ended");
            reply.extend_from_slice(output);
        }
        String::from_utf8_lossy(&reply).into_owned()
    }

    fn info(&mut self, field: &str) -> String {
        let info = self.ask("info everything");
        let value = info.lines().find_map(|line| line.strip_prefix(field)?.strip_prefix(':'));
        value.expect("a field").to_owned()
    }

    /// All keys with their values and expiry times.
    fn content(&mut self) -> Vec<Vec<String>> {
        (0..3).rev().map(|database| self.content_of(database)).collect()
    }

    fn content_of(&mut self, database: u8) -> Vec<String> {
        self.ask(&format!("select {database}"));
        let keys = self.ask("keys *");
        let keys = keys.lines().skip(1).filter(|line| !line.starts_with('$'));
        let mut content: Vec<String> = keys.map(|key| self.value(key)).collect();
        content.sort_unstable();
        content
    }

    fn value(&mut self, key: &str) -> String {
        let (kind, expiry) =
            (self.ask(&format!("type {key}")), self.ask(&format!("pexpiretime {key}")));
        let value = match kind.trim() {
            "+string" => self.ask(&format!("get {key}")),
            "+list" => self.ask(&format!("lrange {key} 0 -1")),
            "+zset" => self.ask(&format!("zrange {key} 0 -1 withscores")),
            other => {
                let command = if other == "+set" { "smembers" } else { "hgetall" };
                let reply = self.ask(&format!("{command} {key}"));
                let mut lines: Vec<&str> = reply.lines().collect();
                // Sorts the lines, because the order of set members and hash fields depends on the
                // seed of the store.
                lines.sort_unstable();
                lines.join(" ")
            }
        };
        format!("{key} {expiry} {value}")
    }
}

/// Two stores. The second one can follow the first one.
struct Pair {
    now: Now,
    rng: Rng,
    primary: TestStore,
    replica: TestStore,
    /// Connection of the replica to the primary.
    link: Option<ClientId>,
    /// Bytes that the primary has sent and the replica has not received yet.
    pipe: Vec<u8>,
    file: Option<(SnapshotWriter, String)>,
}

impl Pair {
    fn new(seed: u64) -> Self {
        let rng = Rng::from_seed(testkit::seed_bytes(seed));
        let (primary, replica) = (TestStore::new(seed), TestStore::new(seed.wrapping_add(100)));
        Self { now: Now::START, rng, primary, replica, link: None, pipe: Vec::new(), file: None }
    }

    /// Lets both stores run for one turn.
    fn turn(&mut self, commands: &[String]) {
        self.now = self.now.after(Duration::from_millis(self.rng.below(200)));
        self.primary.clients.begin_turn(self.now);
        for command in commands {
            self.primary.ask(command);
        }
        self.replica.clients.begin_turn(self.now);
        while let Some(request) = self.replica.clients.state.replication.take_link_request() {
            self.cut();
            if let LinkRequest::Connect(..) = request {
                self.link = Some(self.primary.clients.connect("10.0.0.2:9", "10.0.0.1:6379"));
                self.replica.clients.open_link();
            }
        }
        let requests = self.replica.clients.take_link_output().unwrap_or_default();
        if let Some(link) = self.link {
            self.primary.clients.receive(link, &requests);
        }
        self.primary.clients.take_log(&mut Vec::new());
        if let Some(FullSync { snapshot, mark, .. }) = self.primary.clients.begin_full_sync() {
            self.file = Some((snapshot, mark));
        }
        while let Some((client, output)) = self.primary.clients.take_output() {
            assert!(Some(client) == self.link || output.is_empty());
            self.pipe.extend_from_slice(output);
        }
        self.send_file();
        let length = self.rng.below(self.pipe.len() as u64 + 1) as usize;
        let bytes: Vec<u8> = self.pipe.drain(..length).collect();
        self.replica.clients.receive_from_primary(&bytes);
        self.replica.clients.take_log(&mut Vec::new());
        while self.replica.clients.take_output().is_some() {}
    }

    fn send_file(&mut self) {
        let Some((snapshot, mark)) = &mut self.file else { return };
        match snapshot.next_part() {
            Some(part) => self.pipe.extend_from_slice(&part),
            None => {
                self.pipe.extend_from_slice(mark.as_bytes());
                self.file = None;
                self.primary.clients.end_full_sync(self.link.expect("a connection"));
            }
        }
    }

    /// Ends the connection.
    fn cut(&mut self) {
        if let Some(link) = self.link.take() {
            self.primary.clients.disconnect(link);
        }
        self.pipe.clear();
        self.file = None;
    }

    /// Runs turns until the replica has all changes.
    fn catch_up(&mut self) {
        let is_done = |pair: &Self| {
            let [primary, replica] =
                [&pair.primary, &pair.replica].map(|it| it.clients.replication());
            replica.has_synced && replica.offset == primary.offset && pair.pipe.is_empty()
        };
        for _ in 0..TURNS_MAX {
            self.turn(&[]);
            if is_done(self) {
                return;
            }
        }
        panic!("the replica does not catch up: {:?}", self.replica.clients.replication());
    }

    fn assert_equal(&mut self) {
        let (expected, found) = (self.primary.content(), self.replica.content());
        assert_eq!(expected, found);
    }
}

fn random_command(rng: &mut Rng) -> String {
    let (key, number) = (rng.below(5), rng.below(20));
    match rng.below(19) {
        0 => format!("incr n{key}"),
        1 => format!("lpush l{key} {number} x"),
        2 => format!("zincrby z{key} 1.5 m{number}"),
        3 => format!("sadd s{key} {number} a b c d"),
        4 => format!("spop s{key} 2"),
        5 => format!("hincrby h{key} f{number} 3"),
        6 => format!("set e{number} v px {}", number * 100 + 1),
        7 => format!("expire n{key} {}", number + 1),
        8 => format!("rpop l{key}"),
        9 => format!("del n{key}"),
        10 => format!("multi\r\nincr n{key}\r\nlpush l{key} both\r\nexec"),
        11 => format!(
            "eval \"redis.call('incr','n{key}') redis.call('sadd','s{key}',math.random())\" 0"
        ),
        12 => format!("hsetex h{key} px {} fields 1 f{number} v", number * 100 + 1),
        13 => format!("select {}", number % 3),
        14 => format!("move l{key} {}", number % 3),
        15 => format!("copy z{key} z0 db {} replace", number % 3),
        16 => format!("swapdb {} {}", key % 3, number % 3),
        17 => format!("multi\r\nincr n{key}\r\nselect {}\r\nincr n{key}\r\nexec", number % 3),
        _ => format!("publish c {number}"),
    }
}

/// The primary changes keys even while it sends the RDB file, and the connection breaks at random
/// points.
#[test]
fn replica_gets_all_random_changes() {
    for seed in testkit::seeds(0..testkit::cases(2, 20)) {
        let mut pair = Pair::new(seed);
        pair.replica.ask("set old 1");
        for step in 0..600 {
            let count = pair.rng.below(6);
            let commands: Vec<String> = (0..count).map(|_| random_command(&mut pair.rng)).collect();
            pair.turn(&commands);
            if step == 50 {
                pair.replica.clients.follow(Some(("10.0.0.1".to_owned(), 6379)));
            }
            if pair.rng.below(50) == 0 {
                pair.cut();
                pair.replica.clients.end_link("cut");
            }
        }
        pair.catch_up();
        pair.assert_equal();
        assert!(pair.primary.info("sync_partial_ok") != "0", "cuts need no new file");
    }
}

/// A faulty or malicious primary can send anything.
#[test]
fn damaged_bytes_of_primary_do_not_stop_the_store() {
    for seed in testkit::seeds(0..testkit::cases(5, 50)) {
        let mut pair = Pair::new(seed);
        pair.replica.clients.follow(Some(("10.0.0.1".to_owned(), 6379)));
        for _ in 0..300 {
            let command = random_command(&mut pair.rng);
            pair.turn(&[command]);
            if !pair.pipe.is_empty() && pair.rng.below(10) == 0 {
                let position = pair.rng.below(pair.pipe.len() as u64) as usize;
                pair.pipe[position] = pair.rng.next_u64() as u8;
            }
        }
        pair.replica.clients.follow(None);
        assert_eq!(pair.replica.ask("set a 1"), "+OK\r\n");
    }
}

#[test]
fn old_primary_continues_behind_promoted_replica() {
    let mut pair = Pair::new(1);
    pair.replica.clients.follow(Some(("10.0.0.1".to_owned(), 6379)));
    pair.turn(&["set a 1".to_owned()]);
    pair.catch_up();
    assert!(pair.replica.ask("set b 1").starts_with("-READONLY "));
    let by_operator = CacheRequest::Write {
        database: keyspace::Database::FIRST,
        key: "b".into(),
        write: edge::KeyWrite::Set { value: "1".into(), ttl_ms: None, condition: None },
    };
    let refused = pair.replica.clients.answer(by_operator);
    assert!(matches!(refused, CacheReply::Write(Err(error)) if error.starts_with("READONLY ")));
    pair.replica.clients.follow(None);
    assert_eq!(pair.replica.ask("set b 1"), "+OK\r\n");
    pair.cut();
    std::mem::swap(&mut pair.primary, &mut pair.replica);
    pair.replica.clients.follow(Some(("10.0.0.2".to_owned(), 6379)));
    pair.catch_up();
    pair.assert_equal();
    assert_eq!(pair.replica.ask("get b"), "$1\r\n1\r\n");
    assert_eq!([pair.primary.info("sync_full"), pair.primary.info("sync_partial_ok")], ["0", "1"]);
}

/// A replica hides a key that has expired by its own clock, but must not remove it. The primary may
/// still extend the key's TTL.
#[test]
fn expired_key_stays_hidden_until_primary_removes_it() {
    let mut pair = Pair::new(1);
    pair.replica.clients.follow(Some(("10.0.0.1".to_owned(), 6379)));
    pair.turn(&["set a 1 px 60000".to_owned()]);
    pair.catch_up();
    let later = pair.now.after(Duration::from_secs(59));
    pair.replica.clients.begin_turn(later);
    assert_eq!(pair.replica.ask("get a"), "$1\r\n1\r\n");
    pair.replica.clients.begin_turn(later.after(Duration::from_secs(1)));
    assert_eq!(pair.replica.ask("get a"), "$-1\r\n");
    assert_eq!(pair.replica.ask("exists a"), ":0\r\n");
    assert_eq!(pair.replica.ask("dbsize"), ":1\r\n");
    pair.turn(&["persist a".to_owned()]);
    pair.catch_up();
    assert_eq!(pair.replica.ask("get a"), "$1\r\n1\r\n");
}

#[test]
fn wait_returns_when_replica_has_the_change() {
    let mut pair = Pair::new(1);
    pair.replica.clients.follow(Some(("10.0.0.1".to_owned(), 6379)));
    pair.catch_up();
    assert_eq!(pair.primary.ask("set a 1"), "+OK\r\n");
    assert_eq!(pair.primary.ask("wait 1 0"), "");
    let mut reply = Vec::new();
    for _ in 0..TURNS_MAX {
        pair.now = pair.now.after(Duration::from_millis(1));
        pair.primary.clients.begin_turn(pair.now);
        pair.replica.clients.begin_turn(pair.now);
        let offsets = pair.replica.clients.take_link_output().unwrap_or_default();
        pair.primary.clients.receive(pair.link.expect("a connection"), &offsets);
        pair.primary.clients.take_log(&mut Vec::new());
        while let Some((client, output)) = pair.primary.clients.take_output() {
            if client == pair.primary.user {
                reply.extend_from_slice(output);
            } else {
                pair.replica.clients.receive_from_primary(output);
            }
        }
        if !reply.is_empty() {
            assert_eq!(
                (&reply[..], pair.replica.ask("get a")),
                (&b":1\r\n"[..], "$1\r\n1\r\n".to_owned())
            );
            return;
        }
    }
    panic!("no reply");
}

/// Replication stops at an unsupported command, and the replica keeps its keys. Skipping the
/// command would make the replica differ from the primary. A full synchronisation would fail too,
/// because the RDB file would contain the unsupported data.
#[test]
fn unsupported_command_stops_replication() {
    let mut pair = Pair::new(1);
    let primary = Some(("10.0.0.1".to_owned(), 6379));
    pair.replica.clients.follow(primary.clone());
    pair.turn(&["set a 1".to_owned()]);
    pair.catch_up();
    while pair.replica.clients.state.replication.take_event().is_some() {}
    pair.replica
        .clients
        .receive_from_primary(b"*5\r\n$4\r\nVADD\r\n$1\r\ns\r\n$1\r\n*\r\n$1\r\na\r\n$1\r\nb\r\n");
    let event = pair.replica.clients.state.replication.take_event();
    let Some(ReplicationEvent::Stopped { reason, .. }) = event else { panic!("{event:?}") };
    assert_eq!(reason, "'VADD s' failed: the cache does not support this command");
    let clients = &mut pair.replica.clients;
    assert_eq!(clients.state.replication.take_link_request(), Some(LinkRequest::Close));
    pair.now = pair.now.after(Duration::from_secs(3600));
    clients.begin_turn(pair.now);
    assert_eq!(clients.state.replication.take_link_request(), None);
    assert_eq!(pair.replica.ask("get a"), "$1\r\n1\r\n");
    assert_eq!(pair.replica.info("master_link_down_reason"), reason);
    pair.replica.clients.follow(primary);
    pair.catch_up();
    assert!(!pair.replica.ask("info replication").contains("reason"));
    assert_eq!(pair.primary.info("sync_full"), "2");
}

/// The replica refuses an RDB file, because its second key has an unsupported type. Clients must
/// not see the first key either.
#[test]
fn keys_of_refused_file_are_never_served() {
    let mut store = TestStore::new(1);
    store.clients.follow(Some(("10.0.0.1".to_owned(), 6379)));
    store.clients.open_link();
    let greeting = format!("+PONG\r\n+OK\r\n+OK\r\n+OK\r\n+FULLRESYNC {} 0\r\n", "a".repeat(40));
    store.clients.receive_from_primary(greeting.as_bytes());
    store.clients.receive_from_primary(b"$100\r\nREDIS0010\x00\x01a\x011\x07\x06events\x00");
    let event = store.clients.state.replication.take_event();
    let Some(ReplicationEvent::Lost { reason, .. }) = event else { panic!("{event:?}") };
    assert!(reason.contains("events"), "{reason}");
    assert_eq!(
        store.info("master_link_down_reason"),
        "Redis RDB type 7 (a module's value) is not supported; at byte 14; key 'events'"
    );
    assert_eq!(store.clients.status().keys, 0);
    for command in ["get a", "dbsize", "save"] {
        assert!(store.ask(command).starts_with("-LOADING "), "{command}");
    }
    assert_eq!(store.clients.replication().primary_contact, None, "it starts no election");
    store.clients.follow(Some(("10.0.0.2".to_owned(), 6379)));
    assert!(store.ask("get a").starts_with("-LOADING "));
    store.clients.follow(None);
    assert_eq!(store.ask("dbsize"), ":0\r\n");
}

#[test]
fn masterauth_names_the_settings_of_trine() {
    for name in ["masterauth", "masteruser", "primaryauth", "primaryuser"] {
        let mut store = TestStore::new(1);
        store.clients.measure_time(|| Now::START.instant);
        store.ask("config set slowlog-log-slower-than 0");
        let reply = store.ask(&format!("config set {name} secret"));
        assert!(reply.starts_with("-ERR ") && reply.contains("primary_password_file"), "{reply}");
        let log = store.ask("slowlog get");
        assert_eq!(log.contains("secret"), name.ends_with("user"), "{log}");
    }
}

#[test]
fn new_keys_disconnect_replicas_of_replica() {
    let mut pair = Pair::new(1);
    pair.replica.clients.follow(Some(("10.0.0.1".to_owned(), 6379)));
    pair.turn(&["set a 1".to_owned()]);
    pair.catch_up();
    let next = pair.replica.clients.connect("10.0.0.3:9", "10.0.0.2:6379");
    pair.replica.clients.receive(next, b"replconf capa eof\r\npsync ? -1\r\n");
    while pair.replica.clients.take_output().is_some() {}
    assert_eq!(pair.replica.info("connected_slaves"), "1");
    // The primary restarts without its keys.
    pair.cut();
    pair.primary = TestStore::new(2);
    pair.replica.clients.end_link("cut");
    pair.catch_up();
    assert_eq!(pair.replica.info("connected_slaves"), "0");
}

#[test]
fn late_bytes_of_old_primary_are_ignored() {
    let mut store = TestStore::new(1);
    store.clients.follow(Some(("10.0.0.1".to_owned(), 6379)));
    store.clients.receive_from_primary(b"-ERR late\r\n");
    store.clients.open_link();
    store.clients.receive_from_primary(b"+PONG\r\n+OK\r\n+OK\r\n+OK\r\n");
    let output = store.clients.take_link_output().unwrap_or_default();
    assert!(output.ends_with(b"PSYNC\r\n$1\r\n?\r\n$2\r\n-1\r\n"));
}

/// If the replica has not sent `REPLCONF capa eof`, the primary announces the length of the RDB
/// file. The stream then follows the file at once, without waiting for `REPLCONF ACK`.
#[test]
fn sync_without_mark_announces_length() {
    let mut store = TestStore::new(1);
    store.ask("set before 1");
    let tool = store.clients.connect("10.0.0.2:9", "10.0.0.1:6379");
    store.clients.receive(tool, b"sync\r\n");
    let FullSync { mut snapshot, mark, .. } = store.clients.begin_full_sync().expect("a file");
    store.ask("set after 2");
    store.clients.take_log(&mut Vec::new());
    let parts: Vec<Vec<u8>> = std::iter::from_fn(|| snapshot.next_part()).collect();
    assert_eq!(parts[0], format!("${}\r\n", parts[1..].concat().len()).as_bytes());
    assert_eq!(mark, "");
    store.clients.end_full_sync(tool);
    assert_eq!(store.clients.deadline(), Some(Now::START.instant));
    store.clients.begin_turn(Now::START);
    store.clients.take_log(&mut Vec::new());
    let stream = String::from_utf8_lossy(store.clients.take_output().expect("the stream").1);
    let words = stream.lines().filter(|line| !line.starts_with(['*', '$'])).take(5);
    assert_eq!(words.collect::<Vec<_>>(), ["select", "0", "set", "after", "2"]);
}

#[test]
fn primary_refuses_writes_without_enough_replicas() {
    let mut pair = Pair::new(1);
    pair.primary.ask("config set min-replicas-to-write 1");
    assert!(pair.primary.ask("set a 1").starts_with("-NOREPLICAS"));
    assert_eq!(pair.primary.ask("get a"), "$-1\r\n");
    pair.replica.ask("replicaof 10.0.0.1 6379");
    (0..100).for_each(|_| pair.turn(&[]));
    assert_eq!(pair.primary.ask("set a 1"), "+OK\r\n");
    pair.primary.clients.begin_turn(pair.now.after(Duration::from_secs(11)));
    while pair.primary.clients.take_output().is_some() {}
    assert!(pair.primary.ask("set a 2").starts_with("-NOREPLICAS"), "the replica lags");
}

/// The store's clock does not advance during a script. A `REPLCONF ACK` that arrives meanwhile must
/// not be dated by that clock, or the replica would seem to lag.
#[test]
fn offset_report_during_script_keeps_writes_allowed() {
    let mut pair = Pair::new(1);
    pair.primary.ask("config set min-replicas-to-write 1");
    pair.replica.ask("replicaof 10.0.0.1 6379");
    (0..100).for_each(|_| pair.turn(&[]));
    let script = "local t = redis.call('time')[1] while redis.call('time')[1] - t < 20 do end";
    pair.primary.ask(&format!("eval \"{script}\" 0"));
    let primary = &mut pair.primary.clients;
    primary.begin_turn(pair.now.after(Duration::from_secs(15)));
    primary.receive(pair.link.expect("connected"), b"replconf ack 0\r\n");
    primary.begin_turn(pair.now.after(Duration::from_secs(21)));
    while primary.take_output().is_some() {}
    assert_eq!(pair.primary.ask("set a 1"), "+OK\r\n");
}

#[test]
fn replica_without_progress_is_disconnected() {
    let mut store = TestStore::new(1);
    let replica = store.clients.connect("10.0.0.2:9", "10.0.0.1:6379");
    store.clients.receive(replica, b"replconf capa eof\r\npsync ? -1\r\n");
    store.clients.take_log(&mut Vec::new());
    assert!(store.clients.begin_full_sync().is_some());
    let mut now = Now::START;
    let mut is_dropped_after_40_s = |clients: &mut Store| {
        now = now.after(Duration::from_secs(40));
        clients.begin_turn(now);
        clients.state.replication.take_dropped_replica() == Some(replica)
    };
    assert!(!is_dropped_after_40_s(&mut store.clients));
    store.clients.continue_full_sync(replica);
    assert!(!is_dropped_after_40_s(&mut store.clients));
    store.clients.end_full_sync(replica);
    assert!(!is_dropped_after_40_s(&mut store.clients));
    store.clients.receive(replica, b"\n");
    assert!(!is_dropped_after_40_s(&mut store.clients));
    assert!(is_dropped_after_40_s(&mut store.clients));
}
