//! The warning about paths that carry small packets, but lose large ones.

use base::Duration;
use http::Method;
use sim::{World, WorldSettings, seeded};

const FIVE: Duration = Duration::from_secs(5);
const WARNING: &str = "large-packets-lost";

/// Starts a cluster of three and waits until it is ready. Also returns a follower and the leader.
fn three(seed: u64) -> (World, usize, usize) {
    let mut world = World::cluster(seeded(seed), 3, WorldSettings::default(), false);
    assert!(world.run_until(Duration::from_secs(20), World::is_ready), "{:?}", world.unrecovered());
    let leader = world.leader().expect("a leader");
    (world, (leader + 1) % 3, leader)
}

/// Number of nodes that warn of lost large packets.
fn warning_nodes(world: &mut World) -> usize {
    let warns = |machine: &usize| {
        let reply = world.request(*machine, Method::GET, "/v1/warnings", FIVE);
        reply.expect("a reply").text.contains(WARNING)
    };
    (0..3).filter(warns).count()
}

#[test]
fn wrong_mtu_is_reported_by_all_nodes_until_it_is_repaired() {
    let (mut world, _, leader) = three(1);
    for from in 0..3 {
        world.block_long_messages(from, (from + 1) % 3, 1_400);
        world.block_long_messages(from, (from + 2) % 3, 1_400);
    }
    let reply = world.publish(leader, "long", &"x".repeat(5_000), FIVE);
    assert_eq!(reply.expect("a reply").status, 503);
    world.run(FIVE);
    for _ in 0..5 {
        assert_eq!(warning_nodes(&mut world), 3);
        world.run(FIVE);
    }
    world.heal_network();
    world.run(Duration::from_secs(45));
    assert_eq!(warning_nodes(&mut world), 0);
}

#[test]
fn cut_link_is_not_taken_for_a_wrong_mtu() {
    for seconds in [6, 9, 20] {
        let (mut world, follower, leader) = three(seconds);
        world.cut(leader, follower);
        world.run(Duration::from_secs(seconds));
        world.heal_network();
        world.run(2 * FIVE);
        assert_eq!(warning_nodes(&mut world), 0, "after {seconds} s");
    }
}
