//! Damaged messages, entries, announcements and rows. They may do anything to the leases, but must
//! not stop the node.

use super::{N1, N2, ms, rng, secs, store_of, world::World};
use crate::{
    Command, Input, Map, Message, Move, MoveReport, Output, Policy, Purpose, Request, Settings,
    ShardChange, Shards, announcement::Announcement, message::Body,
};
use base::{LogIndex, NodeId, Now, Rng, Row};
use serde::{Serialize, de::DeserializeOwned};
use testkit::{samples, seeds};

/// Replaces a few bytes, mostly by small or by huge numbers.
fn damage_bytes(rng: &mut Rng, mut bytes: Vec<u8>) -> Vec<u8> {
    for _ in 0..=rng.below(3) {
        let at = rng.below(bytes.len() as u64) as usize;
        let new = match rng.below(8) {
            0 => vec![0xff, 0xff, 0x03],
            1 => [&[0xff; 9][..], &[0x01]].concat(),
            2 => vec![rng.next_u64() as u8],
            _ => vec![rng.below(4) as u8],
        };
        bytes.splice(at..=at, new);
    }
    bytes
}

/// A damaged copy of one of the values that can still be decoded.
fn damage<T: Serialize + DeserializeOwned>(rng: &mut Rng, values: &[T]) -> T {
    let value = &values[rng.below(values.len() as u64) as usize];
    let bytes = postcard::to_extend(value, Vec::new()).unwrap();
    loop {
        if let Ok(damaged) = postcard::from_bytes(&damage_bytes(rng, bytes.clone())) {
            return damaged;
        }
    }
}

/// Entries that fit the map.
fn next_commands(map: &Map) -> Vec<Command> {
    let mut commands =
        vec![Command::SetVoters { expected: map.voters.version, voters: [N2].into() }];
    for (id, shard) in &map.shards {
        let changes = [
            ShardChange::Place(shard.stores.clone()),
            ShardChange::SetInSync(shard.in_sync.clone()),
        ];
        let moved = Move { from: *id, to: 0, slots: vec![(9000, 9001)], purpose: Purpose::Fill };
        commands.push(Command::BeginMove { expected: shard.version, moved });
        let open = map.moves.open.keys().zip(shard.floor);
        let reports = open.map(|(id, position)| MoveReport { id: *id, result: Ok(position) });
        commands.extend(reports.map(|report| Command::EndMove { report, unix_ms: 0 }));
        let changes = changes.into_iter().chain(shard.primary.map(ShardChange::Promote));
        commands.extend(changes.map(|change| Command::Change {
            shard: *id,
            expected: shard.version,
            change,
        }));
    }
    commands
}

#[test]
fn damaged_input_causes_no_panic() {
    let (messages, commands) = (samples::<Message>(), samples::<Command>());
    for seed in seeds(0..testkit::cases(2, 20)) {
        let mut world = World::new(seed, &[2, 2, 2], Policy::default(), 0);
        world.settle();
        let (mut plane, rng) = (world.node(N1).plane.take().unwrap(), &mut rng(seed));
        for (round, index) in (world.log.len() as u64 + 1..).take(200).enumerate() {
            let (map, from) = (Map::clone(&plane.map), NodeId(1 + rng.below(4)));
            let input = match rng.below(8) {
                _ if round == 190 => Input::Leave,
                0 | 1 => Input::Peer(from, damage(rng, &messages)),
                2 => {
                    let map = damage(rng, &[Map { version: LogIndex(index), ..map }]);
                    let (version, since) = (map.version, LogIndex(0));
                    let body =
                        Body::Changes { since, map: Box::new(map), unchanged: (0..2).collect() };
                    Input::Peer(from, Message { version, body })
                }
                3 | 4 => {
                    let choices = [&commands[..], &world.log, &next_commands(&map)].concat();
                    plane.apply(LogIndex(index), damage(rng, &choices));
                    Input::Applied
                }
                5 => {
                    let mut members = plane.members.clone();
                    let stores = plane.settings.stores.clone();
                    let announcement = Announcement { stores, ..Announcement::default() };
                    members.nodes.entry(from).or_default().announcement =
                        damage(rng, &[announcement]).encode();
                    Input::Members(members)
                }
                6 => {
                    plane.answer(Request::AcceptLoss(rng.below(5) as u16));
                    let slots = (rng.next_u64() as u16, rng.next_u64() as u16);
                    plane.answer(Request::Move { slots, to: rng.below(5) as u16 });
                    plane.answer(Request::HandOver {
                        shard: rng.below(5) as u16,
                        to: Some(store_of(from)),
                    });
                    Input::Wake
                }
                _ => Input::Wake,
            };
            let now = plane.now.after(ms(rng.below(100)));
            plane.step(now, input);
            plane.step(now, Input::Wake);
            assert!(plane.deadline() > Some(now.instant), "a deadline stays in the past");
            assert!(plane.map.is_valid(), "a malformed shard is in the map");
            while plane.poll().is_some() {}
        }
    }
}

#[test]
fn unreadable_row_halts_the_node() {
    for (table, value) in [(0, vec![2, 0, 0]), (1, vec![1, 0]), (2, vec![1])] {
        let mut plane = Shards::new(N1, Settings::default(), Now::START, rng(0));
        let row = Row { table, key: Vec::new(), value: Some(value) };
        plane.step(Now::START.after(secs(1)), Input::Restore(vec![row]));
        assert!(matches!(plane.poll(), Some(Output::Halt(_))), "table {table}");
    }
}
