//! A follower receives each entry once, even if its bulk lane is slow.

use super::{connectivity::group, *};
use crate::tests::bulk_lanes::BulkLanes;
use std::ops::Range;
use testkit::Faults;

const ENTRY_BYTES: usize = 32_000;
/// 100 Mbit/s in bytes per second.
const FAST: u64 = 12_500_000;
/// 4 Mbit/s in bytes per second. A full message takes longer than an election timeout.
const SLOW: u64 = 500_000;

/// Starts a group on links that keep the order of each lane. The leader comes first.
fn group_on_lanes(engine: Engine, bytes_per_s: u64) -> (World, Vec<u64>) {
    let (mut world, ids) = group(engine, 1, 3);
    world.network.faults = Faults::none(Duration::from_millis(1));
    world.bulk_lanes = Some(BulkLanes::new(bytes_per_s));
    world.outputs.clear();
    (world, ids)
}

/// Proposes one entry in each millisecond.
fn write(world: &mut World, leader: u64, proposals: Range<u64>) {
    for proposal in proposals {
        world.propose(leader, proposal, &"x".repeat(ENTRY_BYTES));
        world.run(1);
    }
}

/// Asserts that a follower has caught up without an election, and that the leader has sent it
/// little more than the bytes of this many entries.
fn assert_sent_once(world: &World, leader: u64, follower: u64, entries: usize) {
    let mut bytes = 0;
    for (_, output) in world.outputs.iter().filter(|(id, _)| *id == leader) {
        match output {
            Output::Send { to, message } if to.0 == follower => bytes += message.encode().len(),
            Output::Leader { .. } => panic!("the leader has changed: {output:?}"),
            _ => {}
        }
    }
    let ratio = bytes as f64 / (entries * ENTRY_BYTES) as f64;
    assert!((1.0..=1.15).contains(&ratio), "n{follower} was sent {ratio:.2} times the entries");
    assert_eq!(world.nodes[&follower].applied, world.nodes[&leader].applied);
}

fn concurrent_entries_are_sent_once(engine: Engine) {
    for bytes_per_s in [FAST, SLOW] {
        let (mut world, ids) = group_on_lanes(engine, bytes_per_s);
        write(&mut world, ids[0], 100..140);
        world.run(4000);
        assert_sent_once(&world, ids[0], ids[1], 40);
        assert_sent_once(&world, ids[0], ids[2], 40);
    }
}

/// Each heartbeat finds the follower behind, while the missed entries are already on their way.
fn missed_entries_are_sent_once(engine: Engine) {
    for new_entries in [0, 8] {
        let (mut world, ids) = group_on_lanes(engine, FAST);
        world.cut(&[&ids[..2]]);
        world.step(ids[0], Input::Unreachable { peer: NodeId(ids[2]) });
        write(&mut world, ids[0], 100..170);
        world.run(300);
        world.bulk_lanes = Some(BulkLanes::new(SLOW));
        world.outputs.clear();
        world.heal();
        write(&mut world, ids[0], 200..200 + new_entries);
        world.run(8000);
        assert_sent_once(&world, ids[0], ids[2], 70 + new_entries as usize);
    }
}

for_each_engine! {
    concurrent_entries_are_sent_once
    missed_entries_are_sent_once
}
