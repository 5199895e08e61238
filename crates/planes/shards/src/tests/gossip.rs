//! Gossip carries the map and the failure reports. The leases need no log.

use super::{N1, N2, N3, ms, secs, store_of, world::World};
use crate::{Acks, Policy, Request};

#[test]
fn node_without_the_log_learns_each_map() {
    let mut world = World::new(0, &[2, 2, 2, 0], Policy::default(), 0);
    // The last node neither votes nor has stores, so it receives no message about a lease.
    let bystander = world.voters.pop_last().unwrap();
    world.settle();
    world.run(secs(4));
    let applied = [N2, bystander].map(|id| {
        world.node(id).is_log_blocked = true;
        world.node(id).rows.len()
    });
    for shard in [0, 1, 2, 0, 1, 2] {
        let epoch = world.shard(shard).epoch;
        world.request(N1, Request::HandOver { shard, to: None });
        world.run(secs(3));
        assert!(world.shard(shard).epoch > epoch);
        world.settle();
        for node in world.nodes.values() {
            assert_eq!(*node.plane.as_ref().unwrap().view.map, world.laws.map);
        }
    }
    assert_eq!([N2, bystander].map(|id| world.node(id).rows.len()), applied);
}

/// The disks stall, or the nodes know that there is no leader.
#[test]
fn writes_go_on_for_a_minute_without_consensus() {
    for leader in [Some(N3), None] {
        let mut world = World::with_one_shard(3, 2, Acks::Replica);
        world.leader = leader;
        world.proposal_faults.lost_per_mille = 1000;
        for _ in 0..60 {
            let before = world.laws.epochs.clone();
            for _ in 0..100 {
                world.run(ms(10));
                assert_eq!(world.lease_holder(0), Some(store_of(N1)));
            }
            assert_ne!(world.laws.epochs, before, "no write was acknowledged");
        }
    }
}

#[test]
fn failover_needs_failure_reports() {
    for drops_failure_reports in [true, false] {
        let mut world = World::with_one_shard(3, 2, Acks::Primary);
        world.drops_failure_reports = drops_failure_reports;
        world.crash(N1, 0);
        world.run(secs(60));
        assert_eq!(world.shard(0).is_primary(store_of(N1)), drops_failure_reports);
    }
}

#[test]
fn report_of_a_minority_causes_no_failover() {
    let mut world = World::with_one_shard(3, 2, Acks::Primary);
    world.cuts.insert((N1, N3));
    world.run(secs(20));
    assert_eq!(world.nodes[&N2].plane.as_ref().unwrap().view.reports[&0], [N3].into());
    assert_eq!(world.laws.primaries.len(), 1);
}
