//! Takes each protocol through one fault. The other simulations are in `simulation/`, which
//! `cargo xtask sim` runs.

use base::{Duration, Engine};
use shards::{Acks, Policy};
use sim::{CacheLayout, Fault, World, WorldSettings, seeded};
use storage::Survivors;

const POWER_LOSS: Fault = Fault::PowerLoss(Survivors::None);
const STEP: Duration = Duration::from_secs(5);
const PATIENCE: Duration = Duration::from_secs(30);

fn cluster(engine: Engine) -> World {
    let settings = WorldSettings { engine, ..WorldSettings::default() };
    let mut world = World::cluster(seeded(1), 3, settings, false);
    assert!(world.run_until(PATIENCE, World::is_ready), "{:?}", world.unrecovered());
    world
}

fn power_off(world: &mut World, machine: usize) {
    world.stay_down(machine);
    world.plan_on(machine, world.now(), POWER_LOSS);
    world.run(STEP);
}

fn assert_sound(world: &World) {
    assert_eq!(world.violations(), [""; 0]);
    assert_eq!(sim::violations(world.history()), [""; 0]);
}

#[test]
fn each_engine_keeps_a_write_when_its_leader_dies() {
    for engine in Engine::ALL {
        let mut world = cluster(engine);
        let leader = world.leader().expect("a leader");
        assert_eq!(world.publish(leader, "key", "kept", STEP).expect("a reply").status, 200);
        power_off(&mut world, leader);
        let read = world.read_config((leader + 1) % 3, "key", STEP).expect("a reply");
        assert!(read.text == "kept" && !read.stale, "{engine}: {read:?}");
        assert_sound(&world);
    }
}

/// With a fourth vote, the loss of a machine with two processes would end the quorum.
#[test]
fn each_engine_commits_without_a_voter_and_a_non_voter() {
    for engine in Engine::ALL {
        let mut world = cluster(engine);
        world.add_machine(3);
        world.set_voter(3, false);
        world.power_on(3);
        assert!(world.run_until(PATIENCE, |it| it.serves(3)), "{engine}");
        world.run(STEP);
        assert_eq!(world.publish(3, "key", "first", STEP).expect("a reply").status, 200);
        assert_eq!(world.voters_of(3), 3, "{engine}");
        let leader = world.leader().expect("a leader");
        power_off(&mut world, 3);
        power_off(&mut world, leader);
        let reply = world.publish((leader + 1) % 3, "key", "second", STEP).expect("a reply");
        assert_eq!(reply.status, 200, "{engine}");
        assert_sound(&world);
    }
}

#[test]
fn distro_merges_both_sides_of_a_partition() {
    let mut world = cluster(Engine::Raft);
    world.split(&[&[0, 1], &[2]]);
    for machine in [0, 2] {
        let client = world.add_manual_client(vec![machine], &["orders"]);
        world.register(client, "orders");
    }
    let counts = |world: &mut World| {
        world.run(STEP * 2);
        [0, 1, 2].map(|machine| world.listed(machine, "orders").expect("a list").len())
    };
    assert_eq!(counts(&mut world), [1; 3]);
    world.heal_network();
    assert_eq!(counts(&mut world), [2; 3]);
    assert_sound(&world);
}

#[test]
fn gossip_reports_a_death_and_a_return() {
    let mut world = cluster(Engine::Raft);
    power_off(&mut world, 2);
    assert!(world.run_until(PATIENCE, |world| world.alive_members(0) == [0, 1].into()));
    world.power_on(2);
    assert!(world.run_until(PATIENCE, |world| world.alive_members(0) == [0, 1, 2].into()));
    assert_sound(&world);
}

/// Cuts the power of a cache primary, and waits for its successor. Returns the number of lost
/// writes.
fn fail_over(auto: Option<Policy>) -> usize {
    let layout = CacheLayout { machines: 3, stores_per_machine: 2, auto, ..CacheLayout::default() };
    let mut world = World::with_cache(1, layout, false);
    world.heal_cache();
    world.run(STEP);
    let since = world.now();
    world.stop_machine(0, POWER_LOSS);
    world.await_cache("a promotion", |world| !world.promoted_since(since).is_empty());
    world.heal_cache();
    let totals = world.finish_cache();
    assert_eq!(world.violations(), [""; 0]);
    totals.lost
}

#[test]
fn cluster_bus_replaces_a_dead_primary() {
    fail_over(None);
}

#[test]
fn auto_mode_replaces_a_dead_primary_without_loss() {
    assert_eq!(fail_over(Some(Policy { acks: Acks::Replica, ..Policy::default() })), 0);
}
