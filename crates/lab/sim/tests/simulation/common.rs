//! Common code for tests that run many worlds: a disk with an initialized node, and a client that
//! only publishes.

use base::{Duration, Instant};
use sim::{
    ClientEvent, ConfigWorkload, Drill, Event, Outcome, PlantedBug, Report, RunSettings, World,
    WorldSettings, seeded,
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

/// Asserts that the runs of these seeds pass, and that each checker has required something.
pub fn assert_sweep_passes(settings: RunSettings, seeds: impl Iterator<Item = u64>) {
    let assert_passed =
        |report: &Report| assert!(report.passed(), "{report}\n{}", report.timeline.join("\n"));
    println!("{}", settings.sweep(seeds, false, assert_passed).expect("no checker is idle"));
}

/// A planted bug must be found by one of the seeds from 1 to this one.
pub const PLANTED_SEEDS_MAX: u64 = 100;

/// Runs the seeds from 1 on until `checker` finds the planted bug. That seed must pass without the
/// bug.
pub fn assert_found(name: &str, checker: &str, settings: RunSettings) {
    let bug = Some(PlantedBug::named(name).expect("a known bug"));
    for seed in 1..=PLANTED_SEEDS_MAX {
        let report = RunSettings { seed, bug, ..settings }.run(false);
        let stuck = report.stuck.map(|reason| format!("stuck: {reason}"));
        let mut findings = report.violations.into_iter().chain(stuck);
        if let Some(finding) = findings.find(|finding| finding.starts_with(checker)) {
            println!("{name}: found by seed {seed}: {finding}");
            let without = RunSettings { seed, ..settings }.run(false);
            assert!(without.passed(), "seed {seed} fails without the bug, too: {without}");
            return;
        }
    }
    panic!("{name} was not found by {checker} in {PLANTED_SEEDS_MAX} seeds");
}

/// A run of three nodes with this drill.
pub fn drill(drill: Drill) -> RunSettings {
    RunSettings { drill: Some(drill), ..RunSettings::new(0, 3) }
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
