//! One disk of a cluster loses fsyncs or is damaged. No acknowledged write is lost. The host with
//! the bad disk stops, and starts again with an empty disk.

use crate::{
    common::{assert_sound, assert_sweep_passes, drill, publisher},
    three_nodes::{cluster, leader_first, secs},
};
use base::{Duration, Engine};
use sim::{ConfigWorkload, Drill, Event, Fault, World, WorldSettings};
use storage::Survivors;

const FIVE: Duration = Duration::from_secs(5);
/// A leader keeps its term if it lacks a quorum for this long.
const SHORT_CUT: Duration = Duration::from_millis(200);

/// Makes a machine lose its fsyncs for `millis` milliseconds. Then its power fails.
fn lose_fsyncs(world: &mut World, machine: usize, millis: u64) {
    let fault = Fault::LoseSyncs(Duration::from_millis(millis), Survivors::None);
    world.plan_on(machine, world.now(), fault);
    world.run(Duration::from_millis(1));
}

fn write(world: &mut World, machine: usize, text: &str) {
    let reply = world.publish(machine, "key", text, FIVE);
    assert!(reply.is_some_and(|reply| reply.status == 200), "{text}");
}

fn assert_all_have(world: &mut World, text: &str, what: &str) {
    assert!(world.run_until(secs(60), World::is_ready), "{what}: {:?}", world.unrecovered());
    for machine in 0..3 {
        let reply = world.read_config(machine, "key", FIVE).expect("a reply");
        assert!(!reply.stale && reply.text == text, "{what}, m{machine}: {reply:?}");
    }
    assert_eq!(world.violations(), [] as [String; 0], "{what}");
    assert_eq!(sim::violations(world.history()), [] as [String; 0], "{what}");
}

fn halted(world: &World, machine: usize) -> Option<&str> {
    world.history().iter().find_map(|(_, event)| match event {
        Event::Halted { machine: of, reason } if *of == machine => Some(reason.as_str()),
        _ => None,
    })
}

/// Lets a follower lose an entry that only it and the leader have. The third machine does not hear
/// the leader until `wait` returns, which is given the leader. Returns the follower.
fn lose_entry_of_follower(world: &mut World, wait: impl FnOnce(&mut World, usize)) -> usize {
    let [leader, bad, third] = leader_first(world);
    lose_fsyncs(world, bad, 200);
    world.cut(leader, third);
    write(world, leader, "kept");
    wait(world, leader);
    world.heal_network();
    world.run(secs(10));
    bad
}

#[test]
fn follower_without_acknowledged_entries_halts() {
    for seed in testkit::seeds(0..3) {
        let mut world = cluster(seed, WorldSettings::default());
        let bad = lose_entry_of_follower(&mut world, |world, _| world.run(SHORT_CUT));
        let reason = halted(&world, bad).expect("the leader detects the missing entries");
        assert!(reason.contains("had acknowledged the log"), "{reason}");
        assert_all_have(&mut world, "kept", &format!("seed {seed}"));
    }
}

/// A leader knows only the acknowledgements of its own term, so it sends the entry again.
#[test]
fn follower_without_entries_of_an_earlier_term_catches_up() {
    for seed in testkit::seeds(0..3) {
        let mut world = cluster(seed, WorldSettings::default());
        let bad = lose_entry_of_follower(&mut world, |world, leader| {
            assert!(world.run_until(secs(4), |world| !world.is_leader(leader)), "it steps down");
        });
        assert_eq!(halted(&world, bad), None);
        assert_all_have(&mut world, "kept", &format!("seed {seed}"));
    }
}

#[test]
fn leader_without_acknowledged_entries_is_replaced() {
    for seed in testkit::seeds(0..3) {
        let mut world = cluster(seed, WorldSettings::default());
        let bad = world.leader().expect("a leader");
        lose_fsyncs(&mut world, bad, 400);
        // Only the machine that loses fsyncs and one other have the entry.
        world.cut(bad, (bad + 1) % 3);
        write(&mut world, bad, "kept");
        world.run(Duration::from_millis(400));
        world.heal_network();
        world.run(secs(10));
        assert_all_have(&mut world, "kept", &format!("seed {seed}"));
    }
}

#[test]
fn quorum_with_slow_disks_confirms_reads_during_a_replacement() {
    for seed in testkit::seeds(0..6) {
        let engine = Engine::ALL[seed as usize % 3];
        let up_to = |millis| (Duration::from_micros(50), Duration::from_millis(millis));
        let latency = up_to([5, 80][seed as usize % 2]);
        let settings =
            WorldSettings { engine, disk: up_to(200), latency, ..WorldSettings::default() };
        let mut world = cluster(seed, settings);
        let [leader, follower, replaced] = leader_first(&world);
        for machine in [leader, follower] {
            let workload = ConfigWorkload { only_publishes: false, ..publisher(u64::MAX, 100) };
            world.add_config_client_of(vec![machine], workload);
        }
        world.run(FIVE);
        world.replace_disk(replaced);
        world.power_on(replaced);
        world.run(secs(20));
        assert!(world.is_ready(), "{:?}", world.unrecovered());
        assert_sound(&world, &sim::timeline(world.history(), false).join("\n"));
    }
}

#[test]
fn seeds_with_lost_fsyncs_pass() {
    assert_sweep_passes(drill(Drill::LOST_FSYNCS), testkit::seeds([7, 8]));
}

#[test]
fn seeds_with_bit_flips_pass() {
    assert_sweep_passes(drill(Drill::BIT_FLIPS), testkit::seeds([27, 29]));
}
