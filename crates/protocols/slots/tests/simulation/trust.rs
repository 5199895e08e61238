//! A server that can reach the bus, but has no password, claims slots.

use super::{host::Host, world::World};
use base::Duration;
use slots::{Command, FailoverMode, SlotChange};

const STRANGER: usize = 6;

/// Hosts 0 to 2 are primaries, and host 3 replicates host 0. The stranger has joined by itself.
fn world() -> World {
    let mut world = World::new(50, 6);
    world.form_cluster(3);
    world.hosts.push(Host::new(STRANGER, world.rng.fork()));
    world.hosts[STRANGER].knows_password = false;
    world.start(STRANGER);
    world.meet(STRANGER, 0);
    world.pass(Duration::from_secs(5));
    world
}

fn roles(world: &World) -> [Option<slots::StoreId>; 2] {
    [0, 3].map(|host| world.hosts[host].following)
}

#[test]
fn takeover_without_login_is_followed_once_it_is_named() {
    let mut world = world();
    let before = roles(&world);
    world.run(STRANGER, Command::Replicate(world.id(0))).unwrap();
    world.pass(Duration::from_secs(5));
    world.run(STRANGER, Command::Failover(FailoverMode::Takeover)).unwrap();
    world.pass(Duration::from_secs(5));
    assert_eq!(world.bus(0).shard_slots().len(), 0, "the claim itself counts");
    assert_eq!(roles(&world), before);
    assert!(world.hosts[0].deleted.is_empty());
    world.meet(0, STRANGER);
    world.pass(Duration::from_secs(5));
    assert_eq!(roles(&world), [Some(world.id(STRANGER)); 2]);
}

#[test]
fn claim_of_stranger_to_one_slot_deletes_no_keys() {
    let mut world = world();
    world.run(STRANGER, Command::SetSlot(0, SlotChange::Node(world.id(STRANGER)))).unwrap();
    world.run(STRANGER, Command::BumpEpoch).unwrap();
    world.pass(Duration::from_secs(5));
    assert!(!world.bus(0).shard_slots().contains(0));
    assert!(world.hosts[0].deleted.is_empty());
}

#[test]
fn replica_that_has_logged_in_is_followed_after_restarts() {
    let mut world = world();
    world.hosts[STRANGER].knows_password = true;
    world.run(STRANGER, Command::Replicate(world.id(0))).unwrap();
    world.pass(Duration::from_secs(5));
    [0, 3].into_iter().for_each(|host| world.kill(host, true));
    world.run(STRANGER, Command::Failover(FailoverMode::Takeover)).unwrap();
    [0, 3].into_iter().for_each(|host| world.start(host));
    world.pass(Duration::from_secs(5));
    assert_eq!(roles(&world), [Some(world.id(STRANGER)); 2]);
}
