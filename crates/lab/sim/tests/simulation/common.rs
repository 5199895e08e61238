//! Common code for tests that run many worlds: a disk with an initialized node, and a client that
//! only publishes.

use base::{Duration, Instant};
use sim::{
    ClientEvent, ConfigWorkload, Coverage, Event, Outcome, RunSettings, World, WorldSettings,
    seeded,
};
use storage::SimDisk;

/// Short restart times, so that hundreds of worlds run quickly.
pub fn settings() -> WorldSettings {
    WorldSettings {
        restart: (Duration::from_millis(50), Duration::from_millis(300)),
        ..WorldSettings::default()
    }
}

/// Copy of a host's disk, taken when the host first becomes ready.
pub fn started_disk() -> SimDisk {
    let mut world = World::new(1, settings(), false);
    assert!(world.run_until(Duration::from_secs(10), World::is_ready), "the first start");
    world.disk().copy()
}

pub fn keys(count: usize) -> Vec<String> {
    (0..count).map(|number| format!("key{number}")).collect()
}

/// Behavior of a client that publishes `count` times, one config after the other.
pub fn publisher(count: u64, content_bytes_max: u64) -> ConfigWorkload {
    ConfigWorkload {
        keys: keys(3),
        pause: Duration::from_millis(5),
        content_bytes_max,
        requests_max: count,
        only_publishes: true,
    }
}

pub fn world(seed: u64, disk: &SimDisk) -> World {
    World::with_disk(seeded(seed), disk.copy(), settings(), false)
}

/// Waits until the publisher has finished, ends all faults and lets the clients read every key.
pub fn finish(world: &mut World, publisher: usize) {
    assert!(
        world.run_until(Duration::from_secs(60), |world| world.is_finished(publisher)),
        "stuck: {:?}",
        world.unrecovered()
    );
    world.heal();
    world.run(Duration::from_secs(5));
    assert_eq!(world.unrecovered(), None, "after the world was healed");
}

/// Asserts that neither the run nor a checker found a violation.
pub fn assert_sound(world: &World, what: &str) {
    assert_eq!(world.violations(), [] as [String; 0], "{what}");
    assert_eq!(sim::violations(world.history()), [] as [String; 0], "{what}");
}

/// Asserts that runs with random faults pass. In a full sweep, each checker must also have required something.
pub fn assert_sweep_passes(machines: usize, seeds: impl Iterator<Item = u64>) {
    let settings = RunSettings::new(0, machines);
    let mut sweep = Coverage::default();
    for seed in seeds {
        let report = RunSettings { seed, ..settings }.run(false);
        assert!(report.passed(), "{report}\n{}", report.timeline.join("\n"));
        sweep.merge(&report.coverage);
    }
    if testkit::sweeps_are_full() {
        let idle = settings.idle_checkers(&sweep);
        assert!(idle.is_empty(), "{idle:?} have required nothing: {sweep}");
    }
}

/// Times of acknowledged writes.
pub fn acknowledged(world: &World) -> Vec<Instant> {
    outcomes(world).filter(|(_, outcome)| *outcome == Outcome::Done).map(|(at, _)| at).collect()
}

pub fn outcomes(world: &World) -> impl Iterator<Item = (Instant, Outcome)> {
    world.history().iter().filter_map(|(at, event)| match event {
        Event::Client { event: ClientEvent::ConfigReplied { outcome, .. }, .. } => {
            Some((*at, outcome.clone()))
        }
        _ => None,
    })
}

pub fn crashes(world: &World) -> usize {
    world.history().iter().filter(|(_, event)| matches!(event, Event::Down { .. })).count()
}
