//! The cluster bus of several stores in virtual time, with faults.

mod faults;
mod fence;
mod host;
mod late_messages;
mod laws;
mod meet;
mod network;
mod planned_failover;
mod premises;
mod recovery;
mod search;
mod steps;
mod traffic;
mod trust;
mod world;

use base::Duration;
use faults::Adversary;
use host::{LONG_NODE_TIMEOUT, NODE_TIMEOUT};
use journal::FailoverObstacle;
use slots::{Command, FailoverMode, NodesFile, SLOTS, SlotChange};
use std::hash::Hasher;
use world::World;

#[test]
fn cluster_forms_after_meet() {
    let mut world = World::new(1, 6);
    world.form_cluster(3);
    let info = world.bus(5).info();
    assert_eq!((info.known_nodes, info.size, info.slots_ok), (6, 3, 16384));
}

#[test]
fn slot_map_lists_replicas_after_their_first_data() {
    let mut world = World::new(1, 6);
    world.form_cluster(3);
    for host in &world.hosts {
        let owners = &host.slot_map.as_ref().expect("a map").owners;
        assert_eq!(owners.iter().map(|owner| owner.replicas.len()).collect::<Vec<_>>(), [1; 3]);
    }
}

/// All stores learn of a new store within half a second. Redis needs seconds, because it informs
/// only random members.
#[test]
fn new_store_is_known_everywhere_at_once() {
    let mut world = World::new(16, 12);
    world.kill(11, false);
    let connected = |world: &World, count: usize| {
        (0..count).all(|host| {
            let nodes = world.bus(host).nodes();
            nodes.len() == count && nodes.iter().all(|node| node.connected)
        })
    };
    (1..11).for_each(|host| world.meet(0, host));
    world.pass_until(Duration::from_secs(1), |world| connected(world, 11));
    world.start(11);
    world.meet(7, 11);
    world.pass_until(Duration::from_millis(500), |world| connected(world, 12));
}

#[test]
fn replica_replaces_killed_primary() {
    let mut world = World::new(2, 6);
    world.form_cluster(3);
    world.kill(0, false);
    let time = world.pass_until(Duration::from_secs(10), |world| world.hosts[3].lease.is_some());
    assert!(time < Duration::from_millis(4200), "redis needs 3.0 to 4.0 s, this took {time:?}");
    world.start(0);
    world.pass_until(Duration::from_secs(10), World::is_settled);
    assert_eq!(world.hosts[0].following, Some(world.id(3)));
}

/// Host 3 is the replica of host 0, which owns slot 0. Host 2 has no replica.
#[test]
fn missing_failover_has_a_reason() {
    let obstacle = |killed: &[usize], restarted: &[usize], host: usize, slot: u16| {
        let mut world = World::new(23, 5);
        world.form_cluster(3);
        killed.iter().for_each(|host| world.kill(*host, false));
        restarted.iter().for_each(|host| world.start(*host));
        world.pass(NODE_TIMEOUT * 3);
        world.bus(host).failover_obstacle(slot)
    };
    assert_eq!(obstacle(&[0], &[], 1, 0), None);
    assert_eq!(obstacle(&[2], &[], 1, 16383), Some(FailoverObstacle::NoReplica));
    assert_eq!(obstacle(&[0, 1], &[], 2, 0), Some(FailoverObstacle::NoMajority));
    assert_eq!(obstacle(&[0, 3], &[], 1, 0), Some(FailoverObstacle::NoCandidate));
    assert_eq!(obstacle(&[0, 3], &[3], 3, 0), Some(FailoverObstacle::CandidateOutdated));
}

#[test]
fn hung_store_is_replaced() {
    let mut world = World::new(17, 6);
    world.form_cluster(3);
    world.hosts[0].store_hangs = true;
    world.pass_until(Duration::from_secs(6), |world| world.hosts[3].lease.is_some());
    world.hosts[0].store_hangs = false;
    world.pass_until(Duration::from_secs(10), World::is_settled);
    assert_eq!(world.hosts[0].following, Some(world.id(3)));
}

#[test]
fn manual_failover_swaps_roles_quickly() {
    let mut world = World::new(3, 6);
    world.form_cluster(3);
    world.run(4, Command::Failover(FailoverMode::Coordinated)).unwrap();
    let time = world.pass_until(Duration::from_secs(5), |world| world.hosts[4].following.is_none());
    assert!(time < Duration::from_secs(1), "{time:?}");
    assert!(world.hosts[1].writes_paused_until.is_some(), "the old primary still writes");
    world.pass_until(Duration::from_millis(100), |world| world.hosts[4].lease.is_some());
    world.pass_until(Duration::from_secs(5), World::is_settled);
    assert_eq!(world.hosts[1].following, Some(world.id(4)));
}

/// The primary's process is stopped before it can pause writes. It resumes at about the time at
/// which the others declare it failed. The manual failover must then respect the write lease, as an
/// automatic failover does. `Laws::check_leases` checks this after every event.
#[test]
fn planned_failover_respects_lease_of_stopped_primary() {
    for stopped in (2000..3000).step_by(100) {
        let mut world = World::new(stopped, 6);
        world.form_cluster(3);
        world.hosts[1].stopped_until = Some(world.now.after(Duration::from_millis(stopped)));
        world.pass(Duration::from_millis(500));
        world.run(4, Command::Failover(FailoverMode::Coordinated)).unwrap();
        world.pass(Duration::from_secs(4));
    }
}

#[test]
fn cluster_returns_after_power_failure() {
    let mut world = World::new(15, 6);
    world.form_cluster(3);
    let ids: Vec<_> = (0..6).map(|host| world.id(host)).collect();
    (0..6).for_each(|host| world.kill(host, true));
    world.pass(Duration::from_secs(60));
    (0..6).for_each(|host| world.start(host));
    world.pass_until(Duration::from_secs(5), |world| {
        world.is_settled() && (0..3).all(|host| world.hosts[host].lease.is_some())
    });
    assert!((0..6).all(|host| world.id(host) == ids[host]));
}

#[test]
fn same_seed_gives_same_trace() {
    let trace = || {
        let mut world = World::new(4, 6);
        world.form_cluster(3);
        world.kill(1, true);
        world.pass(Duration::from_secs(8));
        world.trace.finish()
    };
    assert_eq!(trace(), trace());
}

/// Replicas that reach no majority of the primaries are never promoted. The primaries on the other
/// side continue.
#[test]
fn replicas_without_majority_stay_replicas() {
    let mut world = World::new(5, 6);
    world.form_cluster(3);
    world.cuts.split(6, |host| host >= 3);
    world.pass(NODE_TIMEOUT * 10);
    assert!((0..3).all(|host| world.hosts[host].lease.is_some()));
    assert!((3..6).all(|host| world.hosts[host].lease.is_none()));
    world.cuts.heal();
    world.pass_until(Duration::from_secs(10), World::is_settled);
    assert!((3..6).all(|host| world.hosts[host].following.is_some()));
}

/// Two candidates request votes in the same epoch. `Laws::check_vote` checks every message.
#[test]
fn simultaneous_candidates_share_no_voter() {
    let mut world = World::new(8, 10);
    world.form_cluster(5);
    world.kill(0, false);
    world.kill(1, false);
    for host in [5, 6] {
        world.run(host, Command::Failover(FailoverMode::Force)).unwrap();
    }
    world.pass_until(Duration::from_secs(30), |world| {
        [5, 6].iter().all(|host| world.hosts[*host].lease.is_some())
    });
}

/// Replacing eight primaries takes hardly longer than replacing one. Redis needs about 9 s more for
/// several shards, because their candidates split the votes.
#[test]
fn many_lost_primaries_are_replaced_in_order() {
    for seed in testkit::seeds(0..2) {
        let time = |lost: usize| {
            let mut world = World::new(seed, 36);
            world.form_cluster(18);
            (0..lost).for_each(|host| world.kill(host, false));
            world.pass_until(Duration::from_secs(20), |world| {
                (0..lost).all(|host| world.hosts[18 + host].lease.is_some())
            })
        };
        // Each candidate needs the votes of all ten remaining primaries.
        let (one, eight) = (time(1), time(8));
        println!("seed {seed}: one: {one:?}, eight: {eight:?}");
        assert!(eight < one + Duration::from_secs(1));
    }
}

#[test]
fn primary_that_returns_without_its_disk_is_replaced() {
    let mut world = World::new(19, 6);
    world.form_cluster(3);
    world.kill(0, false);
    world.hosts[0].lose_disk();
    world.start(0);
    world.pass_until(Duration::from_secs(4), |world| world.hosts[3].lease.is_some());
}

#[test]
fn sharded_message_reaches_only_its_shard() {
    let mut world = World::new(18, 6);
    world.form_cluster(3);
    let published =
        |world: &World| -> Vec<usize> { world.hosts.iter().map(|host| host.published).collect() };
    world.publish(4, true);
    world.pass(Duration::from_millis(10));
    assert_eq!(published(&world), [0, 1, 0, 0, 0, 0]);
    world.publish(4, false);
    world.pass(Duration::from_millis(10));
    assert_eq!(published(&world), [1, 2, 1, 1, 0, 1]);
}

#[test]
fn moved_slot_gets_owner_everywhere() {
    let mut world = World::new(10, 6);
    world.form_cluster(3);
    world.move_slot(7, 0, 1).unwrap();
    world.pass_until(Duration::from_secs(1), World::is_settled);
    let map = world.bus(5).slot_map();
    assert_eq!(map.owner(7).unwrap().primary.id, world.id(1));
    assert!(world.bus(0).slot_map().migrating.is_empty());
    assert!(world.bus(1).slot_map().importing.is_empty());
}

#[test]
fn imported_slot_follows_failover_of_its_source() {
    let mut world = World::new(10, 6);
    world.form_cluster(3);
    world.run(1, Command::SetSlot(7, SlotChange::Importing(world.id(0)))).unwrap();
    world.run(3, Command::Failover(FailoverMode::Coordinated)).unwrap();
    world.pass_until(Duration::from_secs(5), |world| world.hosts[0].following.is_some());
    world.pass_until(Duration::from_secs(5), World::is_settled);
    let map = world.bus(1).slot_map();
    assert_eq!(map.owner(7).unwrap().primary.id, world.id(3));
    assert!(map.importing.contains(7), "the keys that have moved are still served");
}

/// A primary that loses its last slot becomes a replica of the new owner, together with its
/// replica.
#[test]
fn primary_without_slots_follows_new_owner() {
    let mut world = World::new(11, 6);
    world.form_cluster(3);
    let (source, target) = (world.id(2), world.id(1));
    let mut slots = world.bus(2).shard_slots().clone();
    slots.remove(16383);
    world.run(2, Command::DelSlots(slots.clone())).unwrap();
    world.run(1, Command::DelSlots(slots.clone())).unwrap();
    world.run(1, Command::AddSlots(slots)).unwrap();
    world.run(1, Command::SetSlot(16383, SlotChange::Importing(source))).unwrap();
    world.run(2, Command::SetSlot(16383, SlotChange::Migrating(target))).unwrap();
    world.run(1, Command::SetSlot(16383, SlotChange::Node(target))).unwrap();
    world.pass_until(Duration::from_secs(5), World::is_settled);
    assert!([2, 4, 5].iter().all(|host| world.hosts[*host].following == Some(target)));
}

#[test]
fn spare_replica_migrates_to_primary_without_one() {
    let mut world = World::new(12, 7);
    world.form_cluster(3);
    // Hosts 3 and 6 replicate host 0. Host 4 is the only replica of host 1.
    [3, 6].into_iter().for_each(|host| world.meet(host, 1));
    world.kill(4, false);
    world.pass_until(Duration::from_secs(20), |world| {
        [3, 6].iter().any(|host| world.hosts[*host].following == Some(world.id(1)))
    });
}

/// A replica pings few of the primaries itself, because it adopts the times of pongs from gossip.
#[test]
fn spare_replica_migrates_in_a_large_cluster() {
    let mut world = World::with_node_timeout(1, 23, LONG_NODE_TIMEOUT);
    world.form_cluster(20);
    world.run(22, Command::Replicate(world.id(0))).unwrap();
    [20, 22].into_iter().for_each(|host| world.meet(host, 1));
    world.pass(LONG_NODE_TIMEOUT * 2);
    world.kill(21, false);
    world.pass_until(LONG_NODE_TIMEOUT * 4, |world| {
        [20, 22].iter().any(|host| world.hosts[*host].following == Some(world.id(1)))
    });
}

#[test]
fn forgotten_store_is_not_added_by_gossip() {
    let mut world = World::new(13, 6);
    world.form_cluster(3);
    let id = world.id(5);
    world.kill(5, false);
    for host in 0..5 {
        world.run(host, Command::Forget(id)).unwrap();
        world.pass(Duration::from_secs(1));
    }
    world.pass(Duration::from_secs(30));
    assert!((0..5).all(|host| world.bus(host).nodes().len() == 5));
}

/// Some messages are changed at random on their way. No store may panic, and none may list two
/// owners for a slot.
#[test]
fn forged_messages_leave_consistent_views() {
    for seed in testkit::seeds(0..3) {
        let mut world = World::new(seed, 6);
        world.form_cluster(3);
        world.forge = true;
        world.pass(Duration::from_secs(30));
        for host in 0..6 {
            let nodes = world.bus(host).nodes();
            let text: String = nodes.iter().map(|node| format!("{node}\n")).collect();
            NodesFile::parse(text.as_bytes()).unwrap_or_else(|error| panic!("{error}\n{text}"));
        }
    }
}

#[test]
fn cluster_survives_random_faults() {
    for seed in testkit::seeds(0..30) {
        let (primaries, hosts) = [(3, 6), (3, 6), (3, 6), (3, 7), (5, 10)][seed as usize % 5];
        let node_timeout = [NODE_TIMEOUT, LONG_NODE_TIMEOUT][seed as usize % 2];
        let mut world = World::with_node_timeout(seed, hosts, node_timeout);
        world.form_cluster(primaries);
        let before = world.bus(0).info().current_epoch;
        let mut adversary = Adversary::new(&mut world);
        let faults: u64 = (0..8).map(|_| adversary.play_round()).sum();
        let epochs = world.bus(0).info().current_epoch - before;
        // A candidate tries again whenever it sees one of another shard.
        let competitors = primaries as u64 - 1;
        assert!(epochs <= 2 * competitors * faults, "{epochs} epochs for {faults} faults");
    }
}

/// All primaries but one have two slots, so that moves soon empty them and change the voters.
#[test]
fn cluster_survives_random_faults_with_slot_moves() {
    for seed in testkit::seeds(0..20) {
        let primaries = 3 + seed as usize % 3;
        let node_timeout = [NODE_TIMEOUT, LONG_NODE_TIMEOUT][seed as usize % 2];
        let mut world = World::with_node_timeout(seed, 2 * primaries, node_timeout);
        let mut shares = vec![2; primaries];
        shares[0] = SLOTS - 2 * (primaries - 1);
        world.form_cluster_with(&shares);
        let mut adversary = Adversary::new(&mut world).with_slot_moves();
        for _ in 0..6 {
            adversary.play_round();
        }
    }
}
