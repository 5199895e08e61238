//! Streams survive the log, payloads, files and slot moves. `tests/conformance/cache` compares
//! their replies with Redis.

use crate::common::run;
use base::{Duration, Now, Rng};
use keyspace::{
    Caller, ClientId, Dialect, EvictionPolicy, Keyspace, Loader, LogReader, OwnedArguments, Rights,
    Selector, Use, command,
};
use slots::SlotSet;
use std::sync::Arc;

/// `G` is a group, `C` a consumer, `I` a recent id, `N` a small number and `V` a value.
const WRITES: &str = "xadd s I f V|xadd s I f V|xadd s I V V V V|xadd s I f V|xadd s maxlen ~ 20 I f V|xadd s minid I I f V|
xtrim s minid ~ I limit N|xdel s I I|xsetid s I|xgroup create s G I mkstream|xgroup create s G $|xgroup destroy s g0|
xgroup setid s G I entriesread N|xgroup createconsumer s G C|xgroup delconsumer s G C|xack s G I I|
xreadgroup group G C count N streams s >|xreadgroup group G C noack count 1 streams s >|xreadgroup group G C streams s I|
xclaim s G C N I I|xclaim s G C 0 I I force idle N|xclaim s G C N I force justid lastid I|xclaim s G C 0 I retrycount N|
xautoclaim s G C N I count N|xautoclaim s G C N I justid";

fn store() -> Keyspace {
    Keyspace::new(Now::START.after(Duration::from_secs(1_700_000_000)), Rng::from_seed([1; 32]))
}

/// The words of a reply, without lengths.
fn words(reply: &[u8]) -> String {
    let text = String::from_utf8_lossy(reply);
    text.lines().filter(|line| !line.starts_with(['*', '$'])).collect::<Vec<_>>().join(" ")
}

fn send(keyspace: &mut Keyspace, line: &str) -> String {
    let reply = run(keyspace, line.split(' ').map(str::as_bytes));
    keyspace.serve_waiting();
    words(&reply)
}

fn send_as(keyspace: &mut Keyspace, caller: &Caller, line: &str) -> String {
    let args: OwnedArguments = line.split(' ').map(str::as_bytes).collect();
    let command = command::find_for(args.borrow()).expect("a command");
    let (at, mut reply) = (keyspace.locate_first(command, args.borrow()), Vec::new());
    keyspace.run(command, args.borrow(), at, caller, &mut reply);
    words(&reply)
}

/// Everything except the layout and the times of consumers.
fn content(keyspace: &mut Keyspace) -> String {
    let info = send(keyspace, "xinfo stream s full count 0");
    let pairs = info.split(' ').zip(info.split(' ').skip(1));
    let kept = pairs.filter(|(name, _)| !name.starts_with("radix") && !name.ends_with("-time"));
    kept.map(|(_, word)| word).collect::<Vec<_>>().join(" ")
}

fn dump(keyspace: &mut Keyspace) -> Vec<u8> {
    let reply = run(keyspace, [&b"dump"[..], b"s"]);
    reply[reply.iter().position(|byte| *byte == b'\n').expect("a string") + 1..reply.len() - 2]
        .to_vec()
}

fn restore(keyspace: &mut Keyspace, payload: &[u8]) -> String {
    words(&run(keyspace, [&b"restore"[..], b"s", b"0", payload, b"replace"]))
}

fn check_payload_and_move(source: &mut Keyspace, target: &mut Keyspace) {
    let expected = content(source);
    assert_eq!(restore(target, &dump(source)), "+OK");
    assert_eq!(content(target), expected);
    send(target, "del s");
    for part in source.copy_slots(&SlotSet::from_iter([slots::slot(b"s")])) {
        assert!(part.len() < 100_000);
        assert_eq!(LogReader::default().apply(target, &part), Ok(part.len()));
    }
    assert_eq!(content(target), expected);
}

fn random_write(rng: &mut Rng, step: u64) -> String {
    let writes: Vec<&str> = WRITES.split('|').map(str::trim).collect();
    let words = writes[rng.below(writes.len() as u64) as usize].split(' ').map(|word| match word {
        "G" | "C" => format!("{}{}", word.to_lowercase(), rng.below(3)),
        "I" => format!("{}-{}", step / 16 + rng.below(4), rng.below(3) * 100),
        "N" => rng.below(6).to_string(),
        "V" if rng.below(2) == 0 => (rng.next_u64() as i64 >> rng.below(64)).to_string(),
        "V" => "x".repeat((1 << rng.below(15)) - 1),
        _ => word.to_owned(),
    });
    words.collect::<Vec<_>>().join(" ")
}

#[test]
fn log_payload_and_move_give_the_same_stream() {
    let (mut primary, mut replica, mut target) = (store(), store(), store());
    let mut rng = Rng::from_seed([7; 32]);
    primary.record_log(true);
    primary.stream_node_entries = 3;
    send(&mut primary, "xgroup create s g0 0 mkstream");
    for step in 0..4000 {
        let (line, mut log) = (random_write(&mut rng, step), Vec::new());
        primary.begin_turn(primary.now().after(Duration::from_millis(rng.below(2))));
        send(&mut primary, &line);
        primary.take_log(&mut log);
        assert_eq!(LogReader::default().apply(&mut replica, &log), Ok(log.len()), "{line}");
        if step % 10 == 0 {
            assert_eq!(content(&mut replica), content(&mut primary));
            check_payload_and_move(&mut primary, &mut target);
        }
    }
}

fn filled(entries: usize) -> Keyspace {
    let mut keyspace = store();
    (1..=entries).for_each(|it| drop(send(&mut keyspace, &format!("xadd s {it} field abc"))));
    for line in
        ["xgroup create s g 0", "xreadgroup group g c streams s >", "xdel s 2", "xadd s * a 1"]
    {
        send(&mut keyspace, line);
    }
    keyspace
}

#[test]
#[ignore = "slow without optimisation"]
fn large_stream_is_saved_moved_and_freed_in_parts() {
    let (mut source, mut target, mut loader) = (filled(8000), store(), Loader::default());
    check_payload_and_move(&mut source, &mut store());
    let (expected, mut snapshot) = (content(&mut source), source.snapshot(Dialect::Redis, &[]));
    send(&mut source, "xgroup delconsumer s g c");
    assert!(source.key_size(b"s") < Some(8000 * 10), "{:?}", source.key_size(b"s"));
    send(&mut source, "xtrim s maxlen 7");
    while let Some(part) = snapshot.next_part() {
        assert!(part.len() < 100_000);
        assert!(part.chunks(7).all(|piece| loader.receive(&mut target, piece).is_ok()));
    }
    assert_eq!(content(&mut target), expected);
    let view = target.view_key(b"s", 1).expect("it exists");
    assert_eq!((view.kind, view.len, view.next), ("stream", 8000, Some(2)));
    assert_eq!(view.elements[0].name.bytes, b"101-0");
    assert_eq!(view.elements[0].value.as_ref().expect("fields").bytes, b"field=abc");
    send(&mut target, "del s");
    target.begin_turn(target.now());
    assert_eq!((target.heap_size(), target.deadline().is_some()), (store().heap_size(), true));
}

#[test]
fn damaged_payload_is_refused_or_consistent() {
    let (mut keyspace, mut target) = (filled(3), store());
    let payload = dump(&mut keyspace);
    let value = &payload[..payload.len() - 10];
    let sealed = |mut value: Vec<u8>| {
        rdb::end_payload(&mut value, 0, rdb::Form::Plain(rdb::Kind::Stream));
        value
    };
    for at in 1..value.len() {
        assert_eq!(restore(&mut keyspace, &sealed(value[..at].to_vec())), "-ERR Bad data format");
        for bits in [1, 2, 3, 0x40, 0x80, 0xff] {
            let mut damaged = value.to_vec();
            damaged[at] ^= bits;
            if restore(&mut keyspace, &sealed(damaged)) == "+OK" {
                check_payload_and_move(&mut keyspace, &mut target);
            }
        }
    }
}

#[test]
fn waiting_readers_get_new_entries_or_an_error() {
    let mut keyspace = filled(3);
    send(&mut keyspace, "xgroup setid s g $");
    let group = "xreadgroup group g c block 0 streams s >";
    for (client, line) in (2..).zip(["xread block 9000000000000000000 streams s $", group, group]) {
        let caller = Caller { may_wait: true, ..Caller::new(ClientId(client), Rights::all()) };
        assert_eq!(send_as(&mut keyspace, &caller, line), "");
    }
    let entry = format!("s {} b 2", send(&mut keyspace, "xadd s * b 2"));
    send(&mut keyspace, "flushall");
    let replies: Vec<_> =
        std::iter::from_fn(|| keyspace.take_reply()).map(|it| words(&it.1)).collect();
    assert_eq!(replies[..2], [entry.clone(), entry]);
    assert!(replies[2].starts_with("-NOGROUP"));
}

#[test]
fn group_read_needs_the_right_to_write_its_keys() {
    let patterns = [("s", Use::READ), ("app", Use { reads: true, writes: true })];
    let caller = Caller::new(ClientId(1), Arc::new(Selector::for_patterns(patterns).into()));
    for (key, error) in [("s", "-NOPERM"), ("app", "-NOGROUP")] {
        let line = format!("xreadgroup count 1 group streams app streams {key} >");
        assert!(send_as(&mut filled(3), &caller, &line).starts_with(error));
    }
}

#[test]
fn names_and_consumers_are_limited() {
    let mut keyspace = filled(3);
    keyspace.limit_memory(Some(1), EvictionPolicy::NoEviction);
    let name = vec![b'x'; 4090];
    let mut read = |number: usize| {
        let name = [number.to_string().as_bytes(), &name].concat();
        words(&run(
            &mut keyspace,
            [&b"xreadgroup"[..], b"group", b"g", &name, b"streams", b"s", b">"],
        ))
    };
    assert!(read(1_000_000).ends_with("longer than 4096 bytes"));
    assert!((0..17_000).position(|number| read(number).starts_with("-OOM")) > Some(14_000));
}

/// The payloads are from Redis 6.2, 7.0, 7.2 and 8.8. The last one has an idempotent producer, and
/// a released entry.
#[test]
fn payloads_of_redis_are_restored() {
    let mut keyspace = store();
    for (number, owners) in [(15, "c 3"), (19, "c 3"), (21, "c 3"), (27, " 1 c 2")] {
        let payload = std::fs::read(format!("tests/files/stream-{number}.dump")).expect("a file");
        assert_eq!(restore(&mut keyspace, &payload), "+OK", "{number}");
        assert_eq!(send(&mut keyspace, "xrange s - 9"), "1-5 a 1 3-0 b -5000 c y");
        assert_eq!(send(&mut keyspace, "xpending s g"), format!(":3 1-5 3-0 {owners}"));
    }
}

#[test]
fn small_request_cannot_multiply_an_entry() {
    let mut keyspace = filled(3);
    let keys = format!("streams {}0{}", "s ".repeat(1025), " 0".repeat(1024));
    for read in ["xreadgroup group g c", "xread block 0"] {
        assert!(send(&mut keyspace, &format!("{read} {keys}")).contains("more than 1024 streams"));
    }
    let id = send(&mut keyspace, &format!("xadd s * f {}", "x".repeat(1 << 20)));
    let reply =
        send(&mut keyspace, &format!("xclaim s g c 0 {}force", format!("{id} ").repeat(600)));
    assert!(reply.starts_with("-ERR"));
    assert_eq!(send(&mut keyspace, &format!("xpending s g {id} {id} 1")), "");
}

#[test]
fn claims_need_the_right_to_read() {
    let rights = Selector::for_patterns([("*", Use { reads: false, writes: true })]).into();
    let caller = Caller::new(ClientId(1), Arc::new(rights));
    for claim in ["xclaim s g c 0 1 force", "xautoclaim s g c 0 0"] {
        assert!(send_as(&mut filled(3), &caller, claim).starts_with("-NOPERM"));
    }
}
