//! Values and files in the format of Redis. The first byte chooses: the payload of `RESTORE` with
//! the version of Redis 7.0, 7.4 or Valkey 9, or a file that arrives in pieces.
#![no_main]
#![forbid(unsafe_code)]

use base::{Now, Rng};
use keyspace::{Caller, ClientId, Keyspace, Loader, OwnedArguments, Rights, command};
use rdb::{Form, Kind};
use std::cell::RefCell;

libfuzzer_sys::fuzz_target!(|data: &[u8]| {
    let Some((choice, bytes)) = data.split_first() else { return };
    let form = match choice % 4 {
        0 => Form::Plain(Kind::String),
        1 => Form::ExpiringSince(0),
        2 => Form::Expiring,
        _ => return load(bytes, usize::from(choice / 4) + 1),
    };
    let mut payload = bytes.to_vec();
    rdb::end_payload(&mut payload, 0, form);
    restore(&payload);
});

fn store() -> Keyspace {
    let mut keyspace = Keyspace::new(Now::START, Rng::from_seed([1; 32]));
    keyspace.limit_memory(Some(64 << 20), keyspace::EvictionPolicy::NoEviction);
    keyspace
}

fn run<'a>(keyspace: &mut Keyspace, args: impl IntoIterator<Item = &'a [u8]>) -> Vec<u8> {
    let args: OwnedArguments = args.into_iter().collect();
    let args = args.borrow();
    let command = command::find(&args[0]).expect("a known command");
    let caller = Caller::new(ClientId(1), Rights::all());
    let mut output = Vec::new();
    keyspace.run(command, args, keyspace.locate(&args[1]), &caller, &mut output);
    output
}

thread_local! {
    /// A new store takes longer than most inputs.
    static STORE: RefCell<Keyspace> = RefCell::new(store());
}

/// Restores a value. What was accepted is dumped, and can be restored under another name.
fn restore(payload: &[u8]) {
    STORE.with_borrow_mut(|keyspace| {
        let empty = keyspace.heap_size();
        let reply = run(keyspace, [&b"restore"[..], b"key", b"0", payload]);
        if reply.starts_with(b"+OK") {
            let dump = run(keyspace, [&b"dump"[..], b"key"]);
            let start = dump.iter().position(|byte| *byte == b'\n').expect("a string") + 1;
            // All fields of a hash can have expired.
            if dump != b"$-1\r\n" {
                let payload = &dump[start..dump.len() - 2];
                let reply = run(keyspace, [&b"restore"[..], b"copy", b"0", payload]);
                assert!(reply.starts_with(b"+OK"), "{}", reply.escape_ascii());
            }
            run(keyspace, [&b"del"[..], b"key", b"copy"]);
        }
        assert_eq!(keyspace.heap_size(), empty, "nothing is left");
    });
}

/// Reads a file as a whole and in pieces. The result is the same.
fn load(file: &[u8], piece: usize) {
    let read = |piece: usize| {
        let (mut keyspace, mut loader) = (store(), Loader::default());
        let mut pieces = file.chunks(piece);
        let received = pieces.try_for_each(|bytes| loader.receive(&mut keyspace, bytes).map(drop));
        (received.and_then(|()| loader.end()), keyspace.len())
    };
    assert_eq!(read(file.len().max(1)), read(piece));
}
