//! In a cluster of three, the link between two nodes is broken, and both still reach the third
//! node. Every node accepts writes, all lists are complete, and the leadership is stable.

use base::Duration;
use sim::{World, WorldSettings, seeded};

const FIVE: Duration = Duration::from_secs(5);
const SECOND: Duration = Duration::from_secs(1);

/// Starts a cluster and waits until it is ready. Also returns the numbers of its machines, the
/// leader first.
fn three(seed: u64) -> (World, [usize; 3]) {
    let mut world = World::cluster(seeded(seed), 3, WorldSettings::default(), false);
    assert!(world.run_until(Duration::from_secs(20), World::is_ready), "{:?}", world.unrecovered());
    let leader = world.leader().expect("a leader");
    (world, [leader, (leader + 1) % 3, (leader + 2) % 3])
}

fn listed(world: &mut World, machine: usize) -> usize {
    world.listed(machine, "orders").map_or(0, |listed| listed.len())
}

/// Checks that all nodes accept writes and list the instances of all nodes.
fn assert_all_serve(world: &mut World, instances: usize) {
    for machine in 0..3 {
        let text = format!("from-m{machine}-{}", world.now().as_nanos());
        let reply = world.publish(machine, "key", &text, FIVE).expect("a reply");
        assert_eq!(reply.status, 200, "m{machine}: {reply:?}");
        assert_eq!(listed(world, machine), instances, "at m{machine}");
    }
}

fn assert_no_violations(world: &World) {
    assert_eq!(world.violations(), [] as [String; 0]);
    assert_eq!(sim::violations(world.history()), [] as [String; 0]);
}

fn cut_one_direction(seed: u64, from_leader: bool) {
    let (mut world, [leader, cut_off, bridge]) = three(seed);
    let (from, to) = if from_leader { (leader, cut_off) } else { (cut_off, leader) };
    world.cut(from, to);
    for machine in 0..3 {
        let client = world.add_manual_client(vec![machine], &["orders"]);
        world.register(client, "orders");
    }
    world.run(FIVE);
    assert!(world.is_leader(bridge), "m{bridge} reaches all");
    let term = world.term_of(bridge);
    for _ in 0..5 {
        assert_all_serve(&mut world, 3);
        world.run(FIVE);
    }
    assert_eq!(world.term_of(bridge), term);
    world.heal_network();
    world.run(FIVE);
    assert_all_serve(&mut world, 3);
    assert_no_violations(&world);
}

#[test]
fn cut_from_leader_to_follower_keeps_all_nodes_writable() {
    cut_one_direction(1, true);
}

#[test]
fn cut_from_follower_to_leader_keeps_all_nodes_writable() {
    cut_one_direction(2, false);
}

/// The first leader still backs off when it is the only node that reaches all.
#[test]
fn second_cut_moves_the_leadership_back_at_once() {
    let (mut world, [first, cut_off, second]) = three(1);
    for (leader, bridge) in [(first, second), (second, first)] {
        world.cut(leader, cut_off);
        world.cut(cut_off, leader);
        world.run(FIVE);
        assert!(world.is_leader(bridge), "m{bridge} reaches all");
        assert_all_serve(&mut world, 0);
        world.heal_network();
        world.run(FIVE * 2);
    }
    assert_no_violations(&world);
}

#[test]
fn flapping_link_keeps_leader_and_lists() {
    let (mut world, [leader, other, _]) = three(3);
    for machine in 0..3 {
        let client = world.add_manual_client(vec![machine], &["orders"]);
        world.register(client, "orders");
    }
    world.run(FIVE);
    let term = world.term_of(leader);
    for _ in 0..10 {
        world.cut(leader, other);
        world.cut(other, leader);
        world.run(SECOND);
        world.heal_network();
        world.run(SECOND);
        assert_all_serve(&mut world, 3);
    }
    assert!(world.is_leader(leader) && world.term_of(leader) == term);
    assert_no_violations(&world);
}

/// The link blocks only long messages, so heartbeats and probes still arrive. Only the missing
/// replies to long messages reveal the fault.
#[test]
fn link_without_long_messages_moves_leadership() {
    let (mut world, [leader, cut_off, _]) = three(4);
    world.block_long_messages(leader, cut_off, 1_000);
    world.block_long_messages(cut_off, leader, 1_000);
    for machine in 0..3 {
        let client = world.add_manual_client(vec![machine], &["orders"]);
        world.register(client, "orders");
    }
    let long = "x".repeat(3_000);
    world.publish(leader, "long", &long, FIVE).expect("a majority has it");
    world.run(FIVE);
    assert!(!world.is_leader(leader));
    for _ in 0..3 {
        world.publish(cut_off, "long", &format!("{long}{}", world.now().as_nanos()), FIVE);
        assert_all_serve(&mut world, 3);
        world.run(FIVE);
    }
    world.heal_network();
    world.run(FIVE);
    assert_all_serve(&mut world, 3);
    assert_no_violations(&world);
}

/// The seconds at which the leader changes, while long messages to and from one follower vanish
/// and a client publishes a long config every five seconds.
pub fn changes_without_long_messages(world: &mut World, victim: usize, seconds: u64) -> Vec<u64> {
    for other in (0..3).filter(|other| *other != victim) {
        world.block_long_messages(other, victim, 1_400);
        world.block_long_messages(victim, other, 1_400);
    }
    let (start, mut leader, mut changes) = (world.now(), world.leader(), Vec::new());
    for second in 0..seconds {
        if second % 5 == 0 {
            let text = format!("{}{second}", "x".repeat(3_000));
            world.publish((victim + 1) % 3, "long", &text, SECOND);
        }
        world.run(start.after(Duration::from_secs(second + 1)).since(world.now()));
        if world.leader().is_some_and(|now| leader.replace(now) != Some(now)) {
            changes.push(second);
        }
    }
    changes
}

#[test]
fn leadership_comes_to_rest_if_one_node_gets_no_long_messages() {
    for seed in testkit::seeds(0..2) {
        let (mut world, [_, victim, _]) = three(seed);
        let changes = changes_without_long_messages(&mut world, victim, 360);
        println!("seed {seed}: {changes:?}");
        assert!(changes.len() <= 4 && changes.iter().all(|at| *at < 180), "{changes:?}");
        world.heal_network();
        world.run(FIVE * 4);
        assert_all_serve(&mut world, 0);
        assert_no_violations(&world);
    }
}
