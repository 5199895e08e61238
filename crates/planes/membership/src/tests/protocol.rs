//! Members that read different protocol versions.

use super::world::{World, address};
use crate::{Cluster, Identity, Input, LinkRefusal, Output, Settings};
use base::{HybridTime, NodeId, Now, Rng};
use testkit::run;

/// Restarts machine `c` with a build that reads protocol versions up to `reads`.
fn restart(world: &mut World, reads: u16) {
    run(world, "kill c");
    world.machines.get_mut("c").expect("a machine").reads = reads;
    run(world, "start c");
    run(world, "+1s");
}

fn plane<'a>(world: &'a World, name: &str) -> &'a Cluster {
    world.machines[name].cluster.as_ref().expect("it runs")
}

#[test]
fn new_protocol_waits_for_oldest_member() {
    let mut world = World::new();
    run(&mut world, "cluster a,b,c");
    let c = world.node("c");
    let prevents = |world: &World| plane(world, "a").outdated_member(2);
    assert_eq!(prevents(&world), None);
    restart(&mut world, 1);
    assert_eq!(prevents(&world), Some((c, 1)));
    run(&mut world, "kill c");
    run(&mut world, "+60s");
    assert_eq!(prevents(&world), Some((c, 1)), "a member that is down may return");
    restart(&mut world, 2);
    assert_eq!(prevents(&world), None);
}

#[test]
fn version_of_an_absent_member_survives_a_restart() {
    let mut world = World::new();
    for step in ["cluster a,b,c", "+1s", "kill a", "kill b", "kill c", "start a", "start b", "+5s"]
    {
        run(&mut world, step);
    }
    assert_eq!(plane(&world, "a").outdated_member(2), None);
}

#[test]
fn node_without_protocol_in_use_is_refused() {
    let mut world = World::new();
    run(&mut world, "cluster a,b,c");
    for name in ["a", "b", "c"] {
        let machine = world.machines.get_mut(name).expect("a machine");
        assert_eq!(machine.cluster.as_mut().expect("it runs").use_protocol(2).len(), 1);
    }
    restart(&mut world, 1);
    let (node, reads, needs) = (world.node("c"), 1, 2);
    let answer = plane(&world, "a").view().admits(plane(&world, "c").introduction());
    assert_eq!(answer, Err(LinkRefusal::Outdated { node, reads, needs }));
    assert_eq!(plane(&world, "a").outdated_member(2), None, "the other members go on");
}

#[test]
fn build_without_protocol_in_use_halts_at_its_data() {
    let start = || {
        let settings = Settings::alone(Identity::fresh(NodeId(1)), address("a"));
        Cluster::new(settings, Now::START, HybridTime(1), Rng::from_seed([1; 32]))
            .expect("settings")
    };
    let newer = crate::PROTOCOLS.max + 1;
    let rows = start().use_protocol(newer);
    let mut older = start();
    older.step(Now::START, Input::Restore(rows));
    let halt = std::iter::from_fn(|| older.poll()).find_map(|output| match output {
        Output::Halt(why) => Some(why),
        _ => None,
    });
    let halt = halt.expect("it halts");
    assert!(halt.contains(&format!("uses protocol version {newer}")), "{halt}");
}
