//! Tests of liveness, membership, removal and leadership.

use super::world::World;
use crate::{Command, Fitness, Input, LinkRefusal, Request, TokenId};
use base::{Duration, Lane, LogIndex, NodeId};

/// Runs the script steps that concern membership. These steps stand in for the Raft engine.
pub(super) fn command(world: &mut World, words: &[&str]) {
    match words {
        ["lead", name] => {
            let leader = world.node(name);
            let names: Vec<String> = world.machines.keys().cloned().collect();
            for other in names {
                let is_self = other == *name;
                world.step(&other, Input::Leader { leader: Some(leader), is_self });
            }
        }
        ["members", voters, learners @ ..] => {
            let nodes = |list: &str| list.split(',').map(|name| id(world, name)).collect();
            let voters: Vec<_> = nodes(voters);
            let learners: Vec<_> = learners.first().map(|list| nodes(list)).unwrap_or_default();
            let names: Vec<String> = world.machines.keys().cloned().collect();
            for name in names {
                let (voters, learners) = (voters.clone(), learners.clone());
                world.step(&name, Input::Members { voters, learners, is_joint: false });
            }
        }
        ["remove", asked, name] => {
            let node = world.node(name);
            world.ask(asked, Request::Remove { node, forced: false });
        }
        ["force-remove", asked, name] => {
            let node = world.node(name);
            world.ask(asked, Request::Remove { node, forced: true });
        }
        ["removed", name] => {
            let command = Command::Remove(id(world, name));
            let names: Vec<String> = world.machines.keys().cloned().collect();
            for other in names {
                if let Some(cluster) =
                    world.machines.get_mut(&other).and_then(|machine| machine.cluster.as_mut())
                {
                    cluster.apply(LogIndex(9), &command);
                }
                world.step(&other, Input::Applied(LogIndex(9)));
            }
        }
        ["transfer", asked, name] => {
            let node = world.node(name);
            world.ask(asked, Request::TransferLeader(node));
        }
        ["token", asked, seconds] => {
            let ttl = Duration::from_secs(seconds.parse().expect("seconds"));
            world.ask(asked, Request::MakeToken { ttl, reusable: false });
        }
        ["end", asked] => world.ask(asked, Request::EndToken(TokenId(1))),
        ["applied", index] => {
            let index = LogIndex(index.parse().expect("an index"));
            let names: Vec<String> = world.machines.keys().cloned().collect();
            for name in names {
                world.step(&name, Input::Applied(index));
            }
        }
        ["serving", name, peers] => {
            let peers = peers.split(',').map(|peer| world.node(peer)).collect();
            world.step(name, Input::ServingPeers(peers));
        }
        ["fitness", name, state] => {
            let fitness = Fitness {
                is_serving: *state != "lagging",
                fault: matches!(*state, "slow" | "lagging").then_some("its disk is bad"),
                is_drained: *state == "drained",
            };
            world.step(name, Input::Fitness(fitness));
        }
        ["prefer", name] => {
            let machine = world.machines.get_mut(*name).expect("a machine");
            machine.cluster.as_mut().expect("it runs").settings.is_preferred = true;
        }
        ["refused", name] => {
            let address = super::world::address("x");
            world.step(name, Input::PeerRefused { address, why: LinkRefusal::Removed });
        }
        _ => testkit::unknown(words),
    }
}

/// Resolves the name of a machine, or an id such as `n3`.
fn id(world: &World, name: &str) -> NodeId {
    match name.strip_prefix('n').map(str::parse) {
        Some(Ok(number)) => NodeId(number),
        Some(Err(_)) | None => world.node(name),
    }
}

#[test]
fn only_dead_node_is_gone_within_six_seconds() {
    let mut latest = 0;
    for phase in 0..40 {
        let mut world = World::new();
        testkit::run(&mut world, "cluster a,b,c");
        world.wait(Duration::from_millis(60_000 + phase * 37));
        assert!(!world.transcript.contains("gone"), "{}", world.transcript);
        testkit::run(&mut world, "kill c");
        let mut waited = 0;
        let c = world.node("c");
        while ["a", "b"].iter().any(|name| world.machines[*name].alive[&c]) {
            world.wait(Duration::from_millis(50));
            waited += 50;
            assert!(waited <= 6000, "{}", world.transcript);
        }
        latest = latest.max(waited);
        assert!(!world.transcript.contains(": a is gone") && !world.transcript.contains(": b is"));
    }
    assert!(latest >= 3000, "a pause of 3 s must not count as a failure: {latest} ms");
}

#[test]
fn removal_needs_the_links_between_remaining_voters() {
    for (removed, expected) in [("a", "Refused(BrokenLink("), ("c", "propose q1 Remove(")] {
        let mut world = World::new();
        testkit::run(&mut world, "cluster a,b,c");
        testkit::run(&mut world, "cut b c");
        world.wait(Duration::from_secs(4));
        command(&mut world, &["remove", "a", removed]);
        world.wait(Duration::from_secs(4));
        assert!(world.transcript.contains(expected), "{}", world.transcript);
    }
}

#[test]
fn crash_after_an_idle_bulk_lane_moves_no_leadership() {
    for phase in 0..20 {
        let mut world = World::new();
        testkit::run(&mut world, "cluster a,b,c");
        world.wait(Duration::from_millis(phase * 137));
        testkit::run(&mut world, "serving a b,c");
        let [a, c] = ["a", "c"].map(|name| world.node(name));
        // In this world, only a cut keeps the bulk lane idle.
        testkit::run(&mut world, "cut a c");
        world.step("a", Input::Activity { node: c, lane: Lane::Bulk });
        world.step("c", Input::Activity { node: a, lane: Lane::Bulk });
        world.wait(Duration::from_secs(2));
        world.step("a", Input::Activity { node: c, lane: Lane::Urgent });
        testkit::run(&mut world, "kill c");
        world.wait(Duration::from_secs(6));
        assert!(!world.transcript.contains("transfers"), "phase {phase}: {}", world.transcript);
    }
}
