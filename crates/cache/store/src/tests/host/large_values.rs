//! A very large value exists at most twice: in the keyspace, and in the log or a reply.

use super::Machine;
use crate::{Input, Output, Part, Persist, tests::scaling::encode};
use keyspace::ClientId;
use std::rc::Rc;

const VALUE_BYTES: usize = 17 << 20;

fn value() -> Vec<u8> {
    b"0123456789abcdefg".repeat(VALUE_BYTES / 17)
}

/// Runs a turn, and keeps its output like a full socket. Also returns how many blocks of the
/// value's size were in use at once, beyond those from before.
fn turn(machine: &mut Machine, inputs: &[(ClientId, &[u8])]) -> (Vec<Rc<Part>>, u64) {
    let mut kept = Vec::new();
    let allocated = allocation_counter::measure(|| {
        for (client, bytes) in inputs {
            machine.host.step(machine.now, Input::Received(*client, bytes));
        }
        while let Some(output) = machine.host.poll(machine.now.instant) {
            if let Output::Send(_, reply) = output {
                kept.push(reply.keep());
            }
        }
    });
    (kept, allocated.bytes_max / VALUE_BYTES as u64)
}

/// Sends the first bytes alone, as a socket does with a long request. Returns the rest.
fn begin(machine: &mut Machine, client: ClientId, words: &[&[u8]]) -> Vec<u8> {
    let mut request = encode(&words.iter().copied().collect());
    let rest = request.split_off(100);
    machine.step(Input::Received(client, &request));
    rest
}

#[test]
fn set_and_get_each_allocate_a_large_value_once() {
    let mut machine = Machine::new(crate::Setup::default());
    let [first, reader, last] = [(); 3].map(|()| machine.connect());
    let rest = begin(&mut machine, reader, &[b"SET", b"k", &value()]);
    assert_eq!(turn(&mut machine, &[(reader, &rest)]).1, 1);

    let inputs: [(_, &[u8]); 3] =
        [(first, b"ECHO a\r\n"), (reader, b"GET k\r\n"), (last, b"ECHO b\r\n")];
    let (replies, _) = turn(&mut machine, &inputs);
    let long = [format!("${VALUE_BYTES}\r\n").as_bytes(), &value(), b"\r\n"].concat();
    let replies: Vec<_> = replies.iter().map(|part| part.bytes()).collect();
    assert!(replies == [b"$1\r\na\r\n", &long[..], b"$1\r\nb\r\n"]);

    let (_, copies) = turn(&mut machine, &[(first, b"GET k\r\n")]);
    assert_eq!(copies, 1);
}

#[test]
fn large_value_stays_in_its_request_until_it_is_changed() {
    let directory = tempfile::tempdir().expect("a directory");
    let mut machine = Machine::on(&directory, Persist::Always);
    let client = machine.connect();
    let mut rest = begin(&mut machine, client, &[b"SET", b"k", &value(), b"EX", b"100"]);
    rest.extend(b"PING\r\n");
    let kept = allocation_counter::measure(|| {
        machine.step(Input::Received(client, &rest));
        machine.run_disk();
    });
    assert_eq!(machine.take(client), "+OK +PONG");
    assert_eq!(kept.bytes_current / VALUE_BYTES as i64, 1, "no buffer of the log stays");

    let mut restarted = Machine::on(&directory, Persist::Always);
    for machine in [&mut machine, &mut restarted] {
        let client = machine.connect();
        let expected = format!("$3 012 :{} $4 efg! :100", VALUE_BYTES + 1);
        let commands = "GETRANGE k 0 2\r\nAPPEND k !\r\nGETRANGE k -4 -1\r\nTTL k\r\n";
        machine.step(Input::Received(client, commands.as_bytes()));
        machine.run_disk();
        assert_eq!(machine.take(client), expected);
    }
}

#[test]
fn rewrite_of_the_log_does_not_copy_a_large_value() {
    let directory = tempfile::tempdir().expect("a directory");
    let mut machine = Machine::on(&directory, Persist::Always);
    let client = machine.connect();
    let rest = begin(&mut machine, client, &[b"SET", b"k", &value()]);
    machine.step(Input::Received(client, &rest));
    machine.run_disk();
    assert_eq!(machine.take(client), "+OK");

    let allocated = allocation_counter::measure(|| {
        machine.ask(client, "BGREWRITEAOF");
        machine.run_disk();
        machine.run_disk();
    });
    assert!(allocated.bytes_total >= VALUE_BYTES as u64, "the value is written");
    assert!(allocated.bytes_max < VALUE_BYTES as u64 / 8, "{} bytes at once", allocated.bytes_max);

    let mut restarted = Machine::on(&directory, Persist::Always);
    let client = restarted.connect();
    restarted.step(Input::Received(client, b"GET k\r\n"));
    restarted.run_disk();
    let long = [format!("${VALUE_BYTES}\r\n").as_bytes(), &value(), b"\r\n"].concat();
    assert!(restarted.raw[&client] == long);
}
