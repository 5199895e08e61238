//! Concurrent writes share their messages.

use crate::{Output, Purpose, tests::world::World};
use base::{Duration, Engine};
use testkit::Faults;

/// Starts a group whose disks take 2 ms for each write, and returns its leader.
fn group() -> (World, u64) {
    let mut world = World::new(Engine::Raft, 1, &[1, 2, 3]);
    world.network.faults = Faults::none(Duration::from_micros(200));
    world.slow_disks = [1, 2, 3].map(|id| (id, Duration::from_millis(2))).into();
    world.run(5000);
    world.outputs.clear();
    let leader = world.leader().unwrap();
    (world, leader)
}

fn write(world: &mut World, leader: u64, count: u64) {
    for proposal in 0..count {
        world.propose(leader, proposal, "x");
        world.run_until(world.now.instant.after(Duration::from_micros(125)));
    }
}

/// About 30 writes are pending at a time.
#[test]
fn concurrent_writes_share_messages() {
    let (mut world, leader) = group();
    write(&mut world, leader, 400);
    world.run(6);
    assert!((1..=3).all(|id| world.texts(id).len() == 400), "no node waits for a heartbeat");
    let is_counted = |output: &Output| match output {
        Output::Send { message, .. } => message.inspect().purpose != Purpose::Heartbeat,
        _ => false,
    };
    let messages = world.outputs.iter().filter(|(_, output)| is_counted(output)).count();
    println!("{messages} messages");
    assert!(messages <= 180, "{messages} messages for 400 writes");
}

#[test]
fn followers_do_not_wait_for_the_disk_of_the_leader() {
    let (mut world, leader) = group();
    world.slow_disks.insert(leader, Duration::from_secs(10));
    write(&mut world, leader, 40);
    world.run(6);
    assert_eq!(world.texts(leader % 3 + 1).len(), 40);
}
