//! Clients of the primary endpoint see a primary, or a closed connection.

use super::{FIRST, Machine, Mode, SECOND, SLOW, view};
use crate::{Input, Settings, Setup, tests::first_epoch};
use base::LogIndex;
use keyspace::ClientId;
use shards::{Acks, AssignedRole, Leading};

impl Machine {
    fn relay(&mut self) -> Option<ClientId> {
        self.host.connect_relayed(self.now, "10.0.0.9:1", "10.0.0.2:6380")
    }

    fn begin_relayed(&mut self, commands: &str) -> ClientId {
        let client = self.relay().expect("it serves");
        self.ask(client, commands);
        client
    }

    #[track_caller]
    fn assert_closed_silently(&mut self, client: ClientId) {
        let output = self.take(client);
        assert!(!output.is_empty() && output.replace("closed", "").is_empty(), "{output:?}");
    }
}

#[test]
fn only_a_serving_standalone_primary_accepts() {
    assert_eq!(Machine::member(Mode::Single, SECOND).relay(), None);
    assert_eq!(Machine::member(Mode::Auto, FIRST).relay(), None);
    let mut machine = Machine::member(Mode::Single, FIRST);
    machine.begin_relayed("ping");
    machine.idle(3000);
    assert_eq!(machine.relay(), None, "the lease has ended");
}

#[test]
fn end_of_role_or_mode_closes_clients_without_an_error() {
    let script = format!("eval \"{SLOW} redis.call('incr','b')\" 0");
    for commands in ["ping", "blpop b 0", "multi\r\nincr b", "subscribe +switch-master", &script] {
        for (mode, role) in
            [(Mode::Single, AssignedRole::Wait), (Mode::Auto, AssignedRole::Lead(first_epoch()))]
        {
            let mut machine = Machine::member(Mode::Single, FIRST);
            let client = machine.begin_relayed(commands);
            machine.order(view(mode, FIRST), role);
            machine.idle(100);
            machine.step(Input::Received(client, b"incr a\r\n"));
            machine.assert_closed_silently(client);
        }
    }
}

#[test]
fn handover_neither_runs_nor_answers_waiting_commands() {
    let mut machine = Machine::member(Mode::Single, FIRST);
    let blocked = machine.begin_relayed("blpop list 0");
    let writer = machine.begin_relayed("incr b");
    let holding = Leading { holds_writes: true, ..first_epoch() };
    machine.order(view(Mode::Single, FIRST), AssignedRole::Lead(holding));
    assert_eq!(machine.relay(), None);
    assert_eq!(machine.ask(writer, "incr b"), "");
    machine.order(view(Mode::Single, SECOND), AssignedRole::Follow(SECOND, LogIndex(3)));
    machine.assert_closed_silently(blocked);
    machine.assert_closed_silently(writer);
    machine.promote(Mode::Single, FIRST);
    assert_eq!(machine.query("get b"), "$1 1");
}

#[test]
fn lost_lease_closes_clients_after_the_wait() {
    let mut machine = Machine::member(Mode::Single, FIRST);
    let blocked = machine.begin_relayed("blpop list 0");
    let writer = machine.begin_relayed("ping");
    machine.idle(3500);
    assert_eq!(machine.ask(writer, "incr b"), "");
    machine.idle(500);
    machine.assert_closed_silently(blocked);
    machine.assert_closed_silently(writer);
}

#[test]
fn closed_client_cannot_complete_a_request() {
    let mut machine = Machine::member(Mode::Single, FIRST);
    let client = machine.begin_relayed("*2\r\n$4\r\nincr\r\n$1");
    machine.order(view(Mode::Auto, FIRST), AssignedRole::Lead(first_epoch()));
    machine.ask(client, "b");
    assert_eq!(machine.query("exists b"), ":0");
}

#[test]
fn draining_client_takes_no_element_after_its_close() {
    let mut machine = Machine::member(Mode::Single, FIRST);
    let client = machine.begin_relayed("blpop list 0");
    machine.step(Input::Sent { client, is_all: false });
    machine.step(Input::Ended(client));
    machine.assert_closed_silently(client);
    assert_eq!(machine.query("rpush list job\r\nllen list"), ":1 :1");
}

#[test]
fn write_without_a_replica_is_answered_with_loading() {
    let mut machine = Machine::member(Mode::Single, FIRST);
    let alone = Leading { acks: Acks::Replica, has_replica: false, ..first_epoch() };
    machine.order(view(Mode::Single, FIRST), AssignedRole::Lead(alone));
    let client = machine.begin_relayed("ping");
    for commands in ["brpop list 1", "eval \"redis.call('incr','b')\" 0", "multi\r\nincr b"] {
        assert!(machine.ask(client, commands).contains("-LOADING"), "{commands}");
        assert!(machine.query(commands).contains("-NOREPLICAS"), "{commands}");
    }
}

#[test]
fn replies_before_a_login_fit_into_a_socket_buffer() {
    let mut machine = Machine::member(Mode::Single, FIRST);
    machine.step(Input::Settings(Settings { login: true, ..Setup::default().settings }));
    let long = "x".repeat(2_000);
    for command in ["reset", "get a", &format!("hello 3 {long}"), &format!("{long} {long}")] {
        let client = machine.relay().expect("it serves");
        let replies = [command; 20].map(|it| machine.ask(client, it)).concat();
        assert!(replies.contains("send AUTH first closed") && replies.len() < 8_192, "{replies}");
    }
}

#[test]
fn unexpected_proxy_header_closes_the_connection() {
    let mut machine = Machine::member(Mode::Single, FIRST);
    for header in ["PROXY TCP4 10.0.0.7 10.0.0.1 7 8\r\n", "\r\n\r\n\0\r\nQUIT\n \0\0\0"] {
        let client = machine.relay().expect("it serves");
        let reply = machine.ask(client, &format!("{header}incr a"));
        assert!(reply.ends_with("cache.proxy_protocol_from closed"), "{reply}");
    }
    assert_eq!(machine.query("exists a"), ":0");
}
