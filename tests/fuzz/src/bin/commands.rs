//! Commands of the cache with arbitrary arguments: a line for each, with blanks between the words.
//! A line `+N` lets N milliseconds pass.
//!
//! Each reply is well-formed. A copy that applies the log gets the same keys. Nothing is left in
//! memory after all keys are removed.
#![no_main]
#![forbid(unsafe_code)]

use base::{Duration, Now, Rng};
use fuzz::{parts, replies};
use keyspace::{
    Arguments, Caller, ClientId, EvictionPolicy, Keyspace, LogReader, OwnedArguments, Protocol,
    Rights, command,
};

/// Memory of keys and values beyond that of an empty store. A reply can repeat a value for each
/// argument.
const MEMORY_BYTES: usize = 64 * 1024;

libfuzzer_sys::fuzz_target!(|data: &[u8]| {
    let mut now = Now::START.after(Duration::from_secs(1_700_000_000));
    let mut keyspace = Keyspace::new(now, Rng::from_seed([1; 32]));
    let mut copy = Keyspace::new(now, Rng::from_seed([2; 32]));
    let empty = keyspace.heap_size();
    keyspace.limit_memory(Some(empty + MEMORY_BYTES), EvictionPolicy::default());
    keyspace.record_log(true);
    let (mut log, mut reader) = (Vec::new(), LogReader::default());
    for line in parts(data, b"\n") {
        if let Some(ms) = line.strip_prefix(b"+") {
            now = now.after(Duration::from_millis(number(ms)));
        }
        keyspace.begin_turn(now);
        run_line(&mut keyspace, line, Protocol::V3);
        keyspace.serve_waiting();
        keyspace.take_log(&mut log);
        assert_eq!(reader.apply(&mut copy, &log), Ok(log.len()), "{}", log.escape_ascii());
        log.clear();
    }
    copy.begin_turn(now);
    assert_eq!(content(&mut copy), content(&mut keyspace));
    run_line(&mut keyspace, b"flushall", Protocol::V2);
    // The store may still wake up for the expiry of a key that was deleted. That can be later than
    // the end of the monotonic clock.
    while let Some(deadline) = keyspace.deadline().filter(|at| at.as_nanos() < u64::MAX) {
        now = now.after(deadline.since(now.instant));
        keyspace.begin_turn(now);
    }
    assert_eq!(keyspace.heap_size(), empty);
});

fn number(digits: &[u8]) -> u64 {
    std::str::from_utf8(digits).ok().and_then(|text| text.parse::<u32>().ok()).map_or(1, u64::from)
}

fn run_line(keyspace: &mut Keyspace, line: &[u8], protocol: Protocol) -> Vec<u8> {
    run(keyspace, line.split(|byte| *byte == b' ').collect::<OwnedArguments>().borrow(), protocol)
}

/// Runs a command of the store, and returns its reply. Nothing waits.
fn run(keyspace: &mut Keyspace, args: Arguments<'_>, protocol: Protocol) -> Vec<u8> {
    let command = command::find_for(args).filter(|command| command.is_built());
    let Some(command) = command else { return Vec::new() };
    let at = args.get(command.keys.first).map(|key| keyspace.locate(key)).unwrap_or_default();
    let caller = Caller { protocol, ..Caller::new(ClientId(1), Rights::all()) };
    let mut output = Vec::new();
    keyspace.run(command, args, at, &caller, &mut output);
    assert_eq!(replies(&output).len(), 1);
    output
}

/// Everything that clients can see of all keys, in a fixed order.
fn content(keyspace: &mut Keyspace) -> Vec<String> {
    let mut content = Vec::new();
    for key in elements(keyspace, &[b"keys", b"*"]) {
        let mut shown = vec![key.escape_ascii().to_string()];
        for command in ["type", "pexpiretime", "get", "hgetall", "smembers"] {
            let mut found = elements(keyspace, &[command.as_bytes(), &key]);
            found.sort();
            shown.extend(found.iter().map(|element| element.escape_ascii().to_string()));
        }
        for command in ["lrange", "zrange"] {
            let found = elements(keyspace, &[command.as_bytes(), &key, b"0", b"-1"]);
            shown.extend(found.iter().map(|element| element.escape_ascii().to_string()));
        }
        for words in [&[&b"xrange"[..], &key, b"-", b"+"][..], &[b"xinfo", b"groups", &key]] {
            shown.extend(elements(keyspace, words).iter().map(|it| it.escape_ascii().to_string()));
        }
        content.push(shown.join(" "));
    }
    content.sort();
    content
}

/// The parts of a reply that is an array, or the reply. Nothing for an error, such as a wrong type.
fn elements(keyspace: &mut Keyspace, words: &[&[u8]]) -> Vec<Vec<u8>> {
    let reply =
        run(keyspace, words.iter().copied().collect::<OwnedArguments>().borrow(), Protocol::V2);
    let head = reply.iter().position(|byte| *byte == b'\n').map_or(0, |at| at + 1);
    match reply.first() {
        Some(b'-') | None => Vec::new(),
        Some(b'*') => replies(&reply[head..]).into_iter().map(bulk).collect(),
        Some(_) => vec![reply],
    }
}

/// Content of a string.
fn bulk(reply: &[u8]) -> Vec<u8> {
    let head = reply.iter().position(|byte| *byte == b'\n').map_or(0, |at| at + 1);
    reply[head..reply.len() - 2].to_vec()
}
