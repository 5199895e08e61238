//! Requests of operators about keys, and the audit records of flushes.

use crate::{Audited, Facts, Store};
use base::{Now, Rng};
use edge::{CacheReply, CacheRequest, KeyCondition, KeyWrite, KeyWritten, MissingKey};
use keyspace::{ClientId, Database, KeyView, MemoryUsage, Rights, Selector, Use, ValuePart};
use std::sync::Arc;

struct Operator {
    store: Store,
    client: ClientId,
}

fn database(number: i64) -> Database {
    Database::new(number).expect("a database")
}

fn only(pattern: &str) -> Arc<Rights> {
    Arc::new(Selector::for_patterns([(pattern, Use::READ)]).into())
}

fn set(value: &'static str, condition: Option<KeyCondition>) -> KeyWrite {
    KeyWrite::Set { value: value.into(), ttl_ms: None, condition }
}

impl Operator {
    fn new() -> Self {
        let mut store = Store::new(Now::START, Rng::from_seed([1; 32]), Facts::default());
        store.begin_turn(Now::START);
        let client = store.connect("10.0.0.9:1", "10.0.0.1:6379");
        Self { store, client }
    }

    /// Runs inline commands as a client. A semicolon separates them.
    fn run(&mut self, commands: &str) {
        self.store.receive(self.client, (commands.replace("; ", "\r\n") + "\r\n").as_bytes());
    }

    fn read(&mut self, number: i64, key: &[u8], part: ValuePart) -> Result<KeyView, MissingKey> {
        let (database, key) = (database(number), key.to_vec().into());
        match self.store.answer(CacheRequest::Key { database, key, part }) {
            CacheReply::Key(found) => found.map(|view| *view),
            other => panic!("{other:?}"),
        }
    }

    fn write(&mut self, number: i64, key: &[u8], write: KeyWrite) -> Result<KeyWritten, String> {
        let (database, key) = (database(number), key.to_vec().into());
        match self.store.answer(CacheRequest::Write { database, key, write }) {
            CacheReply::Write(result) => result,
            other => panic!("{other:?}"),
        }
    }

    /// The parts of a string, or of an element in the first page.
    fn parts(&mut self, key: &str, element: Option<usize>) -> Vec<Vec<u8>> {
        let (mut parts, mut rest) = (Vec::new(), Some(0));
        while let Some(start) = rest {
            let view = self.read(0, key.as_bytes(), ValuePart { cursor: 0, element, start });
            let value = view.expect("the key").value.expect("the element");
            rest = value.rest;
            parts.push(value.bytes);
        }
        parts
    }

    fn memory(&mut self, prefix: &'static str, rights: &Arc<Rights>) -> Vec<MemoryUsage> {
        let (mut parts, mut next) = (Vec::new(), Some(0));
        while let Some(cursor) = next {
            let (prefix, rights) = (prefix.into(), Arc::clone(rights));
            let request = CacheRequest::Memory { store: 1, prefix, cursor, limit: 100, rights };
            let CacheReply::Memory(part) = self.store.answer(request) else { panic!("no usage") };
            next = part.next;
            parts.push(part);
        }
        parts
    }

    fn audited(&mut self) -> Vec<String> {
        let lines = std::iter::from_fn(|| self.store.state.audit.pop()).map(|it| match it {
            Audited::Change(event, _) => format!("{} {}", event.action, event.detail),
            Audited::Repeatable { event, count, .. } => {
                format!("{} {} x{count}", event.action, event.detail)
            }
            Audited::Denied(request) => panic!("{request:?}"),
        });
        lines.collect()
    }
}

#[test]
fn pages_show_each_element_of_a_collection_once() {
    let mut operator = Operator::new();
    for n in 0..1000 {
        operator.run(&format!("hset h m{n} {n}; rpush l m{n}; sadd s m{n}; zadd z {n}.5 m{n}"));
    }
    for (key, form) in [("h", "m# #"), ("l", "# m#"), ("s", "m# "), ("z", "m# #.5")] {
        let (mut all, mut next) = (Vec::new(), Some(0));
        while let Some(cursor) = next {
            let part = ValuePart { cursor, ..ValuePart::default() };
            let page = operator.read(0, key.as_bytes(), part).expect("the key");
            assert!(page.elements.len() < 200, "{key}: {}", page.elements.len());
            for element in page.elements {
                let text = [element.name.bytes, element.value.unwrap_or_default().bytes];
                all.push(String::from_utf8(text.join(&b' ')).expect("text"));
            }
            next = page.next;
        }
        all.sort_unstable();
        let mut expected = Vec::from_iter((0..1000).map(|n| form.replace('#', &n.to_string())));
        expected.sort_unstable();
        assert_eq!(all, expected);
    }
}

#[test]
fn long_values_are_read_whole_in_parts_of_whole_characters() {
    let mut operator = Operator::new();
    let text = "键".repeat(100_000);
    for (command, key, element, opening) in [
        (&["set", "k"][..], "k", None, ""),
        (&["rpush", "l", "short"], "l", Some(1), ""),
        (&["hset", "h", "f"], "h", Some(0), ""),
        (&["zadd", "z", "1"], "z", Some(0), ""),
        (&["sadd", "s"], "s", Some(0), ""),
        (&["xadd", "x", "*", "f"], "x", Some(0), "f="),
    ] {
        let words = command.iter().copied().chain([text.as_str()]);
        let words: Vec<_> = words.map(|it| format!("${}\r\n{it}\r\n", it.len())).collect();
        let request = format!("*{}\r\n{}", words.len(), words.concat());
        operator.store.receive(operator.client, request.as_bytes());
        let parts = operator.parts(key, element);
        assert_eq!(parts.len(), 3, "{key}");
        assert!(parts.iter().all(|part| str::from_utf8(part).is_ok()), "{key}");
        assert!(parts.concat() == format!("{opening}{text}").as_bytes(), "{key}");
    }
    let page = operator.read(0, b"l", ValuePart::default()).expect("the key");
    let rests: Vec<_> = page.elements.iter().map(|it| it.value.as_ref()?.rest).collect();
    assert_eq!(rests, [None, Some(255)]);
}

#[test]
fn digest_reveals_that_another_element_has_taken_the_position() {
    let mut operator = Operator::new();
    let opening = "x".repeat(300);
    operator.run(&format!("rpush l {opening}a {opening}b"));
    let part = |start| ValuePart { cursor: 0, element: Some(0), start };
    let first = operator.read(0, b"l", part(0)).expect("the key");
    assert_eq!(operator.read(0, b"l", part(9)).expect("the key").digest, first.digest);
    operator.run("lmove l l left right");
    let other = operator.read(0, b"l", part(9)).expect("the key");
    assert_eq!(other.elements, first.elements);
    assert_ne!(other.digest, first.digest);
}

#[test]
fn binary_key_is_found_only_in_its_database() {
    let mut operator = Operator::new();
    operator.run(r#"select 5; set "\xac\xed" "\xff""#);
    let missing = MissingKey { elsewhere: vec![database(5)] };
    assert_eq!(operator.read(0, b"\xac\xed", ValuePart::default()), Err(missing.clone()));
    for write in [KeyWrite::Delete, KeyWrite::Persist, KeyWrite::Expire(9)] {
        assert_eq!(operator.write(0, b"\xac\xed", write), Ok(KeyWritten::Missing(missing.clone())));
    }
    let found = operator.read(5, b"\xac\xed", ValuePart::default()).expect("the key");
    assert_eq!(found.value.expect("a string").bytes, b"\xff");
    assert_eq!(operator.write(5, b"\xac\xed", KeyWrite::Persist), Ok(KeyWritten::Unchanged));
    assert_eq!(operator.write(5, b"\xac\xed", KeyWrite::Delete), Ok(KeyWritten::Changed));
    assert_eq!(operator.read(5, b"\xac\xed", ValuePart::default()), Err(MissingKey::default()));
}

#[test]
fn edit_needs_the_unchanged_string_and_keeps_its_expiry() {
    let mut operator = Operator::new();
    operator.run("set k old ex 100; rpush list old");
    let before = operator.read(0, b"k", ValuePart::default()).expect("the key");
    let edit = || set("new", before.digest.as_deref().map(|it| KeyCondition::Digest(it.into())));
    assert_eq!(operator.write(0, b"k", edit()), Ok(KeyWritten::Changed));
    let after = operator.read(0, b"k", ValuePart::default()).expect("the key");
    assert_eq!(after.value.expect("a string").bytes, b"new");
    assert_eq!(after.expiry.map(|it| it.ttl_ms), Some(100_000));
    for key in ["k", "list", "absent"] {
        assert_eq!(operator.write(0, key.as_bytes(), edit()), Ok(KeyWritten::Unmet), "{key}");
    }
    let create = || set("first", Some(KeyCondition::Absent));
    assert_eq!(operator.write(0, b"absent", create()), Ok(KeyWritten::Changed));
    assert_eq!(operator.write(0, b"absent", create()), Ok(KeyWritten::Unmet));
}

/// `MIGRATE` copies a key and then deletes it, so a write in between would be lost. It therefore
/// pauses all writes, including those of operators.
#[test]
fn operator_cannot_write_during_pause() {
    let mut operator = Operator::new();
    operator.run("client pause 1000 write");
    assert!(operator.write(0, b"a", set("1", None)).is_err());
    operator.run("client unpause");
    assert!(operator.write(0, b"a", set("1", None)).is_ok());
}

#[test]
fn lists_show_only_keys_that_the_user_may_read() {
    let mut operator = Operator::new();
    operator.run("select 5; set pay:1 a; set session:1 b");
    operator.run(&["get pay:1; get session:1"; 1000].join("; "));
    let (database, pattern, rights) = (database(5), "*".into(), only("pay:*"));
    let scan = CacheRequest::Keys { store: 1, database, pattern, cursor: 0, limit: 9, rights };
    let CacheReply::Keys(keys, None) = operator.store.answer(scan) else { panic!("no keys") };
    assert_eq!(Vec::from_iter(keys.into_iter().map(|it| it.name.bytes)), [b"pay:1"]);
    let hot = operator.store.answer(CacheRequest::HotKeys { limit: 9, rights: only("pay:*") });
    let CacheReply::HotKeys(samples, keys) = hot else { panic!("{hot:?}") };
    assert_eq!(keys, [keyspace::HotKey { database, key: b"pay:1"[..].into(), samples }]);
    let usage = operator.memory("", &only("pay:*")).remove(0);
    assert_eq!((usage.keys, usage.largest.len(), usage.prefixes.len()), (1, 1, 1));
    assert_eq!(usage.prefixes[0].prefix, b"pay:");
}

#[test]
fn memory_scan_counts_each_key_once_in_bounded_parts() {
    let mut operator = Operator::new();
    for n in 0..500 {
        operator.run(&format!("select 3; set a:b:{n} x; select 15; set a:{n} x; set n{n} x"));
    }
    operator.run("select 7; setrange big 99999 x");
    let keys_of = |parts: &[MemoryUsage], number, prefix: &str| -> u64 {
        let all = parts.iter().flat_map(|part| &part.prefixes);
        let same = all.filter(|it| it.database == database(number));
        same.filter(|it| it.prefix == prefix.as_bytes()).map(|it| it.keys).sum()
    };
    let all = operator.memory("", &Rights::all());
    assert!(all.iter().all(|part| part.keys < 120));
    assert_eq!(all.iter().map(|part| part.keys).sum::<u64>(), 1501);
    assert_eq!([(3, "a:"), (15, "a:"), (15, "")].map(|it| keys_of(&all, it.0, it.1)), [500; 3]);
    let largest = all.iter().map(|part| &part.largest[0]).max_by_key(|it| it.bytes).expect("one");
    assert_eq!((largest.database, &*largest.name.bytes), (database(7), &b"big"[..]));
    let below = operator.memory("a:", &Rights::all());
    let prefixes = [(3, "a:b:"), (15, "a:"), (15, "")];
    assert_eq!(prefixes.map(|it| keys_of(&below, it.0, it.1)), [500, 500, 0]);
}

#[test]
fn flushes_are_audited_and_a_flood_is_counted() {
    let mut operator = Operator::new();
    operator.run("set a 1; select 5; mset a 1 b 2; flushdb; flushdb wrong; multi; flushall; exec");
    assert_eq!(
        operator.audited(),
        ["redis.flushdb database 5, keys: 2", "redis.flushall all databases, keys: 1"]
    );
    operator.run(&["flushdb"; 5000].join("; "));
    let flood = operator.audited();
    assert_eq!((flood.len(), &*flood[14]), (15, "redis.flushdb database 5 x4986"));
}
