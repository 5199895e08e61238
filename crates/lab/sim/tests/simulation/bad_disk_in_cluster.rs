//! One disk of a cluster loses fsyncs or is damaged. No acknowledged write is lost. The host with the bad disk stops,
//! and starts again with an empty disk.

use crate::common::{assert_sweep_passes, drill};
use base::Duration;
use sim::{Drill, Event, Fault, World, WorldSettings, seeded};
use storage::Survivors;

const FIVE: Duration = Duration::from_secs(5);

fn secs(seconds: u64) -> Duration {
    Duration::from_secs(seconds)
}

fn cluster(seed: u64) -> World {
    let mut world = World::cluster(seeded(seed), 3, WorldSettings::default(), false);
    assert!(world.run_until(secs(20), World::is_ready), "{:?}", world.unrecovered());
    world
}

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

#[test]
fn follower_without_acknowledged_entries_halts() {
    for seed in testkit::seeds(0..3) {
        let mut world = cluster(seed);
        let leader = world.leader().expect("a leader");
        let bad = (leader + 1) % 3;
        let term = world.term_of(leader);
        lose_fsyncs(&mut world, bad, 400);
        // Only the leader and the machine that loses fsyncs have the entry.
        world.cut(leader, (leader + 2) % 3);
        write(&mut world, leader, "kept");
        world.run(secs(1));
        world.heal_network();
        world.run(secs(10));
        match halted(&world, bad) {
            Some(reason) => assert!(reason.contains("had acknowledged the log"), "{reason}"),
            // A leader knows only the acknowledgements of its own term.
            None => assert!(world.term_of(leader) > term, "the leader detects the missing entries"),
        }
        assert_all_have(&mut world, "kept", &format!("seed {seed}"));
    }
}

#[test]
fn leader_without_acknowledged_entries_is_replaced() {
    for seed in testkit::seeds(0..3) {
        let mut world = cluster(seed);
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
fn seeds_with_lost_fsyncs_pass() {
    assert_sweep_passes(drill(Drill::LOST_FSYNCS), testkit::seeds([7, 8]));
}

#[test]
fn seeds_with_bit_flips_pass() {
    assert_sweep_passes(drill(Drill::BIT_FLIPS), testkit::seeds([27, 29]));
}
