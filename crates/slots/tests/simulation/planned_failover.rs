//! `CLUSTER FAILOVER` must not give clients `CLUSTERDOWN`, in whatever order its messages arrive.

use crate::world::World;
use base::Duration;
use journal::OwnerCause;
use slots::{Command, FailoverMode};

/// A slot of host 1, whose replica is host 4.
const SLOT: u16 = 6000;

/// Promotes a replica, and checks after every event that all stores are available. Returns when the observers know the
/// new owner.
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

/// Host 2 is a voter, host 7 the other replica of host 1. Both miss the claim of the new primary.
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

/// The messages of a demoted primary contain the epoch of its successor. This epoch must not count for the old claim.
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

/// The old primary redirects clients at once, but the new one needs a round trip for its first lease.
#[test]
fn new_primary_delays_writes_until_it_has_a_lease() {
    let mut world = World::new(22, 6);
    world.form_cluster(3);
    fail_over(&mut world, 4, &[4]);
    assert!(world.hosts[4].lease.is_none() && world.hosts[4].pause_request.is_some());
    world.pass_until(Duration::from_millis(100), |world| world.hosts[4].pause_request.is_none());
    assert!(world.hosts[4].lease.is_some());
}
