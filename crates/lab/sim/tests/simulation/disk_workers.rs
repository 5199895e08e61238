//! The log and the tables have a worker each, and both return their disk space.

use crate::{
    common::{acknowledged, assert_sound, crashes, finish, publisher, settings, started_disk},
    three_nodes::{call, cluster, secs},
};
use base::{Duration, Engine};
use http::Method;
use sim::{Fault, PlantedBug, World, WorldSettings, seeded};
use storage::{LOG_FILES, SimDisk, Survivors};

/// The planted bug that the crash sweep must find. It would be harmless if one worker ran all jobs
/// in order.
pub const BUG: &str = "checkpoint-acked-early";
const PUBLISHES: u64 = 100;
const CHECKPOINT_TIME: Duration = Duration::from_secs(1);

/// A world with slow checkpoints, and a client that publishes enough to cause one.
fn slow_tables(disk: &SimDisk, planted: Option<PlantedBug>) -> (World, usize) {
    let checkpoint = (CHECKPOINT_TIME, CHECKPOINT_TIME);
    let settings = WorldSettings { checkpoint, planted, ..settings() };
    let mut world = World::with_disk(seeded(7), disk.copy(), settings, false);
    let client = world.add_config_client(publisher(PUBLISHES, 8_000));
    (world, client)
}

#[test]
fn writes_pass_a_slow_checkpoint_until_the_lead_is_used_up() {
    let checkpoint = (secs(3), secs(3));
    let mut world = World::new(1, WorldSettings { checkpoint, ..settings() }, false);
    assert!(world.run_until(secs(10), World::is_ready));
    // A new namespace causes a checkpoint.
    let namespace = "/nacos/v1/console/namespaces?customNamespaceId=a&namespaceName=a";
    call(&mut world, 0, Method::POST, namespace, "");
    let client = world.add_config_client(publisher(40, 8_000));
    world.run(secs(2));
    let passed = acknowledged(&world).len();
    assert!((3..30).contains(&passed), "{passed} writes have passed the checkpoint");
    finish(&mut world, client);
    assert_eq!(acknowledged(&world).len(), 40, "writes are delayed, not rejected");
    assert_sound(&world, "slow checkpoint");
}

/// Cuts the power at every `step`-th disk operation. Returns the first violation.
fn sweep(planted: Option<PlantedBug>, step: usize) -> Option<String> {
    let disk = started_disk();
    let (mut whole, client) = slow_tables(&disk, planted);
    finish(&mut whole, client);
    assert!(!whole.disk().is_empty(LOG_FILES[1]), "the log was never compacted");
    let fates = [Survivors::None, Survivors::TornLast, Survivors::Random].into_iter().cycle();
    (0..whole.disk().operations()).step_by(step).zip(fates).find_map(|(after, survivors)| {
        let (mut world, client) = slow_tables(&disk, planted);
        world.arm_power_loss(after, survivors);
        world.run_until(secs(60), |world| {
            world.is_finished(client) || !world.violations().is_empty()
        });
        let when = format!("power loss after {after} operations, {survivors:?}");
        if let Some(violation) = world.violations().first() {
            return Some(format!("{when}: {violation}"));
        }
        assert_eq!(crashes(&world), 1, "{when}");
        finish(&mut world, client);
        assert_sound(&world, &when);
        None
    })
}

#[test]
fn power_loss_at_each_operation_of_both_workers_is_safe() {
    assert_eq!(sweep(None, 1), None);
}

#[test]
fn sweep_finds_a_compaction_that_overtakes_its_checkpoint() {
    let violation = sweep(PlantedBug::named(BUG), 23).expect("the bug is found");
    assert!(violation.contains("compacted beyond the state tables"), "{violation}");
}

fn path(content: &str) -> String {
    format!("/nacos/v1/cs/configs?group=DEFAULT_GROUP&dataId=a&content={content}")
}

fn is_logged(world: &World) -> bool {
    LOG_FILES.iter().any(|name| world.disk().contains(name, b"leak"))
}

#[test]
fn full_disk_empties_its_log_within_seconds() {
    let mut world = World::new(1, settings(), false);
    assert!(world.run_until(secs(10), World::is_ready));
    world.disk().fill();
    call(&mut world, 0, Method::POST, &path("leak-leak"), "");
    assert!(is_logged(&world));
    world.run(secs(10));
    assert!(!is_logged(&world));
}

#[test]
fn idle_cluster_empties_its_log_within_ten_minutes() {
    for engine in [Engine::Raft, Engine::Paxos, Engine::Zab] {
        let mut world = cluster(1, WorldSettings { engine, ..settings() });
        world.stay_down(2);
        world.plan_on(2, world.now(), Fault::Kill);
        world.run(secs(10));
        call(&mut world, 0, Method::POST, &path("leak-leak"), "");
        world.run(secs(4 * 60));
        assert!(is_logged(&world), "{engine:?} keeps entries for a follower that is away");
        world.run(secs(4 * 60));
        assert!(!is_logged(&world), "{engine:?}");
        // Nodes with empty logs restart, elect a leader, and bring the third one up to date.
        world.plan_on(0, world.now(), Fault::Kill);
        world.plan_on(1, world.now(), Fault::Kill);
        world.power_on(2);
        world.run(secs(30));
        assert!(world.is_ready(), "{engine:?}");
        let config = call(&mut world, 2, Method::GET, "/v1/configs/a", "");
        assert!(config.to_string().contains("leak-leak"), "{config}");
        call(&mut world, 2, Method::POST, &path("next"), "");
        assert_eq!(world.violations(), [] as [String; 0], "{engine:?}");
    }
}
