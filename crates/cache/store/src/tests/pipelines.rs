//! Checks that the replies to a long pipeline use only a limited amount of memory.

use crate::{Facts, Store};
use base::{Now, Rng};
use keyspace::ClientId;

const VALUE_BYTES: usize = 100_000;

/// Creates a store, connects a client, and stores a value of `VALUE_BYTES` bytes under the key `a`.
fn connected() -> (Store, ClientId) {
    let facts = Facts::default();
    let mut clients = Store::new(Now::START, Rng::from_seed([1; 32]), facts);
    clients.begin_turn(Now::START);
    let client = clients.connect("127.0.0.1:50000", "127.0.0.1:7010");
    clients.receive(client, format!("SETRANGE a {} x\r\n", VALUE_BYTES - 1).as_bytes());
    assert_eq!(output_bytes(&mut clients), ":100000\r\n".len());
    clients.begin_turn(Now::START);
    (clients, client)
}

fn output_bytes(clients: &mut Store) -> usize {
    let mut bytes = 0;
    while let Some((_, output)) = clients.take_output() {
        assert!(!output.is_empty(), "the connection stays open");
        bytes += output.len();
    }
    bytes
}

#[test]
fn pipeline_waits_for_the_long_reply_of_a_slow_script() {
    let (mut clients, client) = connected();
    let script = "for i = 1, 1000 do redis.call('ping') end return redis.call('get', 'a'):rep(20)";
    clients.receive(client, format!("EVAL \"{script}\" 0\r\nPING\r\n").as_bytes());
    assert!(clients.is_running_script());
    while clients.is_running_script() {
        clients.begin_turn(Now::START);
    }
    assert_eq!(output_bytes(&mut clients), "$2000000\r\n\r\n".len() + 20 * VALUE_BYTES);
    clients.begin_turn(Now::START);
    clients.resume(client);
    assert_eq!(output_bytes(&mut clients), "+PONG\r\n".len());
}

#[test]
fn pipeline_continues_when_replies_are_sent() {
    let (mut clients, client) = connected();
    clients.receive(client, &b"GET a\r\n".repeat(1000));
    let (mut turns, mut received) = (1, output_bytes(&mut clients));
    while clients.paused().next() == Some(client) {
        clients.begin_turn(Now::START);
        clients.resume(client);
        let bytes = output_bytes(&mut clients);
        assert!(bytes < 2_000_000, "{bytes} bytes in one turn");
        received += bytes;
        turns += 1;
    }
    assert_eq!(received, 1000 * (VALUE_BYTES + "$100000\r\n\r\n".len()));
    assert!(turns > 50, "{turns} turns");
}

#[test]
fn paused_client_runs_no_commands() {
    let (mut clients, client) = connected();
    clients.pause(client);
    clients.receive(client, b"SET b 1\r\nGET b\r\nGE");
    assert_eq!(output_bytes(&mut clients), 0);
    clients.resume(client);
    clients.receive(client, b"T b\r\n");
    assert_eq!(output_bytes(&mut clients), "+OK\r\n$1\r\n1\r\n$1\r\n1\r\n".len());
    assert!(clients.paused().next().is_none());
}

/// A short command such as `MGET a a a` can request the same value many times, so the size of its
/// reply must be limited.
#[test]
fn reply_with_repeated_value_is_limited() {
    let (mut clients, client) = connected();
    let keys = " a".repeat(512 * 1024 * 1024 / VALUE_BYTES + 1);
    clients.receive(client, format!("MGET{keys}\r\n").as_bytes());
    let (_, output) = clients.take_output().expect("a reply");
    assert!(output.starts_with(b"-ERR") && output.len() < 200, "{} bytes", output.len());
}

#[test]
fn overlong_pipeline_ends_with_an_error() {
    let (mut clients, client) = connected();
    clients.pause(client);
    clients.receive(client, &b"DEL a\r\n".repeat(10 << 20));
    let (_, output) = clients.take_output().expect("an error");
    assert!(output.starts_with(b"-ERR more than 64 MiB"), "{}", output.escape_ascii());
    assert!(clients.take_output().is_some_and(|(_, end)| end.is_empty()), "it is closed");
    clients.resume(client);
    assert_eq!(clients.status().keys, 1);
}
