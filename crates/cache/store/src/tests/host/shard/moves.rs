//! The source of a move, with a test in place of its target.

use super::{FIRST, Machine, Mode, view};
use crate::{Input, Output, cluster::CHECK, tests::first_epoch};
use base::{LogIndex, NodeId};
use keyspace::{ClientId, write_command};
use shards::{AssignedRole, Map, Move, Purpose, StoreName};
use std::{mem, sync::Arc};

const THIRD: StoreName = StoreName { node: NodeId(3), number: 1 };
const VALUE_BYTES: usize = 1_000_000;
const SLOT_BYTES: usize = 3_000_000;

fn lead(machine: &mut Machine, change: impl FnOnce(&mut Map)) {
    let mut view = view(Mode::Auto, FIRST);
    let map = Arc::make_mut(&mut view.map);
    let shard = Arc::make_mut(map.shards.get_mut(&0).unwrap());
    shard.primary.as_mut().unwrap().run = machine.report.run;
    change(map);
    machine.order(view, AssignedRole::Lead(first_epoch()));
}

/// Exports the slot of the key `b`, to which one client writes.
struct Source {
    machine: Machine,
    writer: ClientId,
    target: ClientId,
    requests: usize,
    replies: usize,
    /// Size of each output for the target.
    pieces: Vec<usize>,
    has_check: bool,
}

impl Source {
    fn new() -> Self {
        let mut machine = Machine::member(Mode::Auto, FIRST);
        machine.query(&format!("setrange b {SLOT_BYTES} x"));
        let slot = slots::slot(b"b");
        let open = Move { from: 0, to: 1, slots: vec![(slot, slot)], purpose: Purpose::Operator };
        lead(&mut machine, |map| map.moves.open = [(LogIndex(5), open)].into());
        let writer = machine.connect();
        let target = machine.host.connect_store(machine.now, THIRD, "10.0.0.3:1");
        assert!(machine.ask(target, "replconf import 5").starts_with(':'));
        let pieces = Vec::new();
        Self { machine, writer, target, requests: 0, replies: 0, pieces, has_check: false }
    }

    /// Unlike [`Machine::step`], this keeps no copy of the output.
    fn step(&mut self, input: Input<'_>) {
        let Machine { host, now, encoding, .. } = &mut self.machine;
        host.step(*now, input);
        while let Some(output) = host.poll(now.instant) {
            match output {
                Output::Send(client, piece) if client == self.target => {
                    self.pieces.push(piece.bytes().len());
                    self.has_check |= piece.bytes().ends_with(CHECK.as_bytes());
                }
                Output::Send(_, reply) => {
                    assert_eq!(reply.bytes(), b"+OK\r\n");
                    self.replies += 1;
                }
                Output::Encode(job) => *encoding = Some(job),
                Output::Abort(_) => panic!("the move is cancelled"),
                _ => {}
            }
        }
        host.check_invariants();
    }

    /// Writes 100 values, or until one has to wait.
    fn write(&mut self) {
        let value = vec![b'x'; VALUE_BYTES];
        let mut command = Vec::new();
        write_command(&mut command, [&b"SET"[..], b"{b}busy", &value].into_iter());
        let last = self.requests + 100;
        while self.replies == self.requests && self.requests < last {
            self.requests += 1;
            self.step(Input::Received(self.writer, &command));
        }
    }

    /// Lets the move take one step.
    fn advance(&mut self) {
        if let Some(encoding) = self.machine.encoding.take().and_then(|it| it.run()) {
            self.step(Input::Encoded(encoding));
        } else if mem::take(&mut self.has_check) {
            self.step(Input::Received(self.target, b"replconf imported *\r\n"));
        } else {
            let deadline = self.machine.host.deadline();
            assert!(deadline.is_some_and(|due| due <= self.machine.now.instant), "it is stuck");
            self.step(Input::Wake);
        }
    }
}

#[test]
fn move_ends_although_its_writer_outruns_the_target() {
    let mut source = Source::new();
    source.write();
    let unhindered = source.replies;
    for _ in 0..1000 {
        source.write();
        if source.machine.host.probe().pauses_slots {
            break;
        }
        source.advance();
    }
    assert!(source.machine.host.probe().pauses_slots);
    assert!(source.replies > 2 * unhindered, "writes go on during the move");
    let effects = source.pieces.iter().sum::<usize>() - SLOT_BYTES;
    assert_eq!(effects / VALUE_BYTES, source.replies);
    assert!(source.pieces.iter().all(|bytes| *bytes < 2 << 20), "{:?}", source.pieces);
}

#[test]
fn slow_target_delays_only_writes_to_its_slots() {
    let mut source = Source::new();
    source.write();
    let Source { mut machine, writer, target, .. } = source;
    assert_eq!(machine.query("exists b\r\nset c 1"), ":1 +OK");
    let script = machine.connect();
    assert_eq!(machine.ask(script, "eval \"return redis.call('del', KEYS[1])\" 1 b"), "");
    machine.step(Input::Closed { client: target, is_too_slow: false });
    machine.idle(10);
    assert_eq!([machine.take(writer), machine.take(script)], ["+OK", ":1"]);
}

#[test]
fn only_clients_that_wait_for_the_move_are_throttled() {
    let mut source = Source::new();
    let blocked = source.machine.connect();
    assert_eq!(source.machine.ask(blocked, "blpop c 0"), "");
    source.write();
    let Source { mut machine, writer, target, .. } = source;
    let congested = machine.connect();
    machine.step(Input::Sent { client: congested, is_all: false });
    assert_eq!(machine.ask(congested, "set b 1"), "");
    let throttled = [writer, blocked, congested, target].map(|it| machine.host.is_throttled(it));
    assert_eq!(throttled, [true, false, false, false]);
    machine.step(Input::Closed { client: target, is_too_slow: false });
    machine.idle(10);
    assert!(!machine.host.is_throttled(writer));
}

#[test]
fn migrateslots_to_a_retiring_shard_fails_at_once() {
    let mut machine = Machine::member(Mode::Auto, FIRST);
    lead(&mut machine, |map| map.goals.retiring = [1].into());
    let target = slots::StoreId::from_bytes(THIRD.id());
    let reply = machine.query(&format!("cluster migrateslots slotsrange 0 9 node {target}"));
    assert_eq!(reply, "-ERR shard 1 is about to be removed");
}
