//! `CLUSTER FAILOVER` must not give clients `CLUSTERDOWN`, in whatever order its messages arrive.

use super::world::World;
use base::Duration;
use journal::OwnerCause;
use slots::{Command, FailoverMode, SlotChange};

/// A slot of host 1, whose replica is host 4.
const SLOT: u16 = 6000;

/// Promotes a replica, and checks after every event that all stores are available. Returns when the
/// observers know the new owner.
fn fail_over(world: &mut World, replica: usize, observers: &[usize]) {
    world.run(replica, Command::Failover(FailoverMode::Coordinated)).unwrap();
    world.pass_until(Duration::from_millis(1500), |world| {
        for host in 0..world.hosts.len() {
            assert!(world.bus(host).info().cluster_ok, "host {host} is down");
        }
        observers.iter().all(|host| owns(world, *host, replica))
    });
}

/// Whether `owner` owns `SLOT` in the view of `host`.
fn owns(world: &World, host: usize, owner: usize) -> bool {
    world.bus(host).nodes().iter().any(|it| it.id == world.id(owner) && it.slots.contains(SLOT))
}

/// Host 4 replaces host 1. Host 2 (a voter) and host 7 (another replica of host 1) miss the claim
/// of host 4. They must learn the new owner from the messages of host 1.
#[test]
fn demotion_before_claim_moves_slots_to_successor() {
    let mut world = World::new(20, 8);
    world.form_cluster(3);
    world.cuts.cut(4, [2, 7]);
    fail_over(&mut world, 4, &[2, 7]);
    let change = world.bus(2).owner_change(SLOT).unwrap();
    assert_eq!((change.cause, change.previous), (OwnerCause::Failover, Some(world.id(1))));
    assert_eq!(world.hosts[7].following, Some(world.id(4)));
    world.cuts.heal();
    world.pass_until(Duration::from_secs(5), World::is_settled);
}

/// The messages of a demoted primary contain the epoch of its successor. Other stores must not
/// apply this epoch to the demoted primary's old claim.
#[test]
fn demoted_primary_does_not_defend_its_slots() {
    let mut world = World::new(21, 6);
    world.form_cluster(3);
    fail_over(&mut world, 4, &[0, 1, 2]);
    world.pass(Duration::from_millis(1200));
    world.cuts.cut(1, [2]);
    fail_over(&mut world, 1, &[4]);
    world.publish(4, false);
    world.pass(Duration::from_millis(10));
    world.cuts.heal();
    world.pass_until(Duration::from_millis(500), |world| owns(world, 2, 1));
}

/// The old primary redirects clients at once, but the new one needs a round trip for its first
/// lease.
#[test]
fn new_primary_delays_writes_until_it_has_a_lease() {
    let mut world = World::new(22, 6);
    world.form_cluster(3);
    fail_over(&mut world, 4, &[4]);
    assert!(world.hosts[4].lease.is_none() && world.hosts[4].pause_request.is_some());
    world.pass_until(Duration::from_millis(100), |world| world.hosts[4].pause_request.is_none());
    assert!(world.hosts[4].lease.is_some());
}

/// Host 1 gives `SLOT` to host 3, and then receives the last slot of host 0. Host 2 learns only of
/// the second change, from host 0, so it still lists `SLOT` under host 1. It must not announce this
/// outdated owner with the new epoch of host 1, or host 3 would delete the keys of `SLOT`.
#[test]
fn successor_does_not_regain_a_slot_that_it_gave_away() {
    let mut world = World::new(23, 4);
    world.form_cluster(4);
    // Host 0 keeps only slot 0.
    (0..4)
        .for_each(|host| assert!(world.run(host, Command::DelSlots((1..4096).collect())).is_ok()));
    world.run(2, Command::AddSlots((1..4096).collect())).unwrap();
    world.pass_until(Duration::from_secs(5), World::is_settled);
    world.cuts.cut(2, [0, 1, 3]);
    let migrate = |world: &mut World, slot, from, to| {
        let (source, target) = (world.id(from), world.id(to));
        world.run(to, Command::SetSlot(slot, SlotChange::Importing(source))).unwrap();
        world.run(from, Command::SetSlot(slot, SlotChange::Migrating(target))).unwrap();
        world.run(to, Command::SetSlot(slot, SlotChange::Node(target))).unwrap();
    };
    migrate(&mut world, SLOT, 1, 3);
    world.pass_until(Duration::from_secs(1), |world| owns(world, 0, 3) && owns(world, 1, 3));
    world.cuts.cut(3, [0, 1]);
    migrate(&mut world, 0, 0, 1);
    world.pass_until(Duration::from_secs(5), |world| world.hosts[0].following.is_some());
    world.cuts.split(4, |host| host == 1 || host == 3);
    world.cuts.cut(1, [3]);
    world.pass(Duration::from_secs(2));
    world.cuts.split(4, |host| host < 2);
    world.pass_until(Duration::from_secs(5), |world| owns(world, 2, 3));
    assert!(owns(&world, 3, 3));
}

#[test]
fn primary_can_forget_replica_for_which_it_pauses() {
    let mut world = World::new(24, 6);
    world.form_cluster(3);
    world.run(4, Command::Failover(FailoverMode::Coordinated)).unwrap();
    world.pass_until(Duration::from_secs(1), |world| world.hosts[1].pause_request.is_some());
    world.run(1, Command::Forget(world.id(4))).unwrap();
    world.pass(Duration::from_secs(7));
    assert!(world.hosts[1].writable_slots(world.now).is_some());
}
