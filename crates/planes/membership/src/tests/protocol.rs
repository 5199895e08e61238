//! Members that read different protocol versions.

use super::world::{World, address};
use crate::{Cluster, Identity, Input, LinkRefusal, Output, PROTOCOLS, Settings, Stranger};
use base::{HybridTime, NodeId, Now, Rng};
use testkit::run;

/// Restarts machine `c` with a build that reads protocol versions up to `reads`.
fn restart(world: &mut World, reads: u16) {
    run(world, "kill c");
    world.machines.get_mut("c").expect("a machine").reads = reads;
    run(world, "start c");
    run(world, "+1s");
}

fn start() -> Cluster {
    let settings = Settings::alone(Identity::fresh(NodeId(1)), address("a"));
    Cluster::new(settings, Now::START, HybridTime(1), Rng::from_seed([1; 32])).expect("settings")
}

fn plane<'a>(world: &'a World, name: &str) -> &'a Cluster {
    world.machines[name].cluster.as_ref().expect("it runs")
}

#[test]
fn version_of_an_absent_member_survives_a_restart() {
    let mut world = World::new();
    run(&mut world, "cluster a,b,c");
    assert_eq!(plane(&world, "a").outdated_nodes(), []);
    restart(&mut world, PROTOCOLS.max - 1);
    for step in ["kill a", "kill b", "kill c", "start a", "start b", "+5s", "members a,b,c"] {
        run(&mut world, step);
    }
    assert_eq!(plane(&world, "a").outdated_nodes(), [world.node("c")]);
}

#[test]
fn protocol_stays_in_use_while_a_snapshot_is_read() {
    let mut cluster = start();
    let newer = PROTOCOLS.min + 1;
    assert!(cluster.may_write(PROTOCOLS.min) && !cluster.may_write(newer));
    cluster.use_protocol(newer);
    cluster.step(Now::START, Input::Reset);
    assert!(cluster.may_write(newer));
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
}

#[test]
fn build_without_protocol_in_use_halts_at_its_data() {
    let newer = PROTOCOLS.max + 1;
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

#[test]
fn non_voter_does_not_join_a_member_of_an_older_release() {
    let mut world = World::new();
    run(&mut world, "cluster a,b,c");
    restart(&mut world, 6);
    for step in ["machine x join c", "voter x false", "start x", "+2s"] {
        run(&mut world, step);
    }
    let view = plane(&world, "x").view();
    assert_eq!(view.me.cluster, None);
    assert_eq!(Vec::from_iter(view.strangers.values()), [&Stranger::NotFinalized]);
}

/// A restored or recovered node is the founder of its cluster, too.
#[test]
fn non_voter_is_neither_alone_nor_a_founder() {
    let check = |identity, seed| {
        let alone = Settings::alone(identity, address("a"));
        Settings { never_votes: true, seeds: vec![address(seed)], ..alone }.check()
    };
    let fresh = Identity::fresh(NodeId(1));
    assert_eq!(check(fresh.alone_in(crate::ClusterId(2)), "b"), Err(crate::Error::Voter));
    assert!(matches!(check(fresh.clone(), "a"), Err(crate::Error::Settings(_))));
    assert_eq!(check(fresh, "b"), Ok(()));
}
