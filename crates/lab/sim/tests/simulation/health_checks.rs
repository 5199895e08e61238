//! Health checks of persistent instances, with faults between the nodes and the instances.

mod fleet;

use crate::three_nodes::{call, secs};
use fleet::{DETECTION_TIME, Fleet, PORTS};
use http::Method;
use sim::{
    CheckFailure::{Refused, TimedOut},
    seeded,
};

#[test]
#[should_panic(expected = "wrong health")]
fn checker_finds_live_instances_that_are_listed_as_unhealthy() {
    let mut fleet = Fleet::new(1, 1);
    fleet.block_checks(&[0], Refused);
    fleet.assert_truthful(&[0], secs(10));
}

#[test]
fn dead_instance_turns_unhealthy_everywhere() {
    for machines in [1, 3, 5] {
        for (failure, limit) in [(Refused, 4), (TimedOut, 6)] {
            let mut fleet = Fleet::new(1, machines);
            fleet.kill(PORTS, failure);
            fleet.assert_settles(&format!("{failure:?}"), &fleet.all(), secs(limit));
            fleet.assert_truthful(&fleet.all(), secs(60));
            assert_eq!(fleet.warned_nodes(0), [""; 0]);
            fleet.revive(PORTS);
            fleet.assert_settles("recovery", &fleet.all(), secs(13));
        }
    }
}

/// With five nodes, two of them agree that all instances are dead before they notice the partition.
#[test]
fn pulled_cable_changes_nothing_on_the_other_nodes() {
    for (others, unplugged) in [(&[0, 1][..], &[2][..]), (&[0, 1, 2], &[3, 4])] {
        for failure in [Refused, TimedOut] {
            let mut fleet = Fleet::new(1, others.len() + unplugged.len());
            fleet.world.split(&[others, unplugged]);
            fleet.block_checks(unplugged, failure);
            fleet.assert_truthful(others, secs(45));
            fleet.world.heal_network();
            fleet.assert_truthful(others, secs(10));
            fleet.assert_truthful(&fleet.all(), secs(30));
        }
    }
}

#[test]
fn node_without_route_causes_only_a_warning() {
    let mut fleet = Fleet::new(1, 3);
    fleet.block_checks(&[2], TimedOut);
    fleet.assert_truthful(&fleet.all(), secs(60));
    assert_eq!(fleet.warned_nodes(0).len(), 1);
    fleet.kill(PORTS, TimedOut);
    fleet.assert_settles("death", &fleet.all(), secs(18));
    fleet.revive(PORTS);
    fleet.assert_settles("recovery", &fleet.all(), secs(18));
    fleet.world.heal_network();
    fleet.assert_truthful(&fleet.all(), secs(6));
    assert_eq!(fleet.warned_nodes(0), [""; 0]);
}

#[test]
fn nodes_without_majority_judge_for_themselves() {
    let mut fleet = Fleet::new(1, 3);
    fleet.kill(1..9, Refused);
    fleet.assert_truthful(&fleet.all(), DETECTION_TIME);
    fleet.world.split(&[&[0], &[1], &[2]]);
    fleet.revive(1..5);
    fleet.kill(9..17, TimedOut);
    fleet.assert_settles("partition", &fleet.all(), DETECTION_TIME);
    // The replicated statuses of the other nodes expire in this time.
    fleet.assert_truthful(&[0], distro::ORPHAN_KEEP_TIME);
    fleet.world.heal_network();
    fleet.world.run(secs(20));
    fleet.assert_truthful(&fleet.all(), secs(20));
}

/// The others see the node as alive, so they leave its share to it. But it cannot ask a majority.
#[test]
fn node_with_a_single_link_still_reports_dead_instances() {
    let mut fleet = Fleet::new(1, 5);
    fleet.world.split(&[&[1, 2, 3], &[4]]);
    fleet.assert_truthful(&fleet.all(), secs(30));
    fleet.kill(PORTS, Refused);
    fleet.assert_settles("death", &fleet.all(), DETECTION_TIME);
}

/// In each round, a minority loses its routes, its peers or both, and may restart, while instances
/// die and recover.
#[test]
fn majority_lists_true_health_under_mixed_faults() {
    for seed in testkit::seeds(0..12) {
        let mut rng = seeded(seed);
        let machines = 3 + 2 * rng.below(2);
        let mut fleet = Fleet::new(seed, machines as usize);
        for round in 0..4 {
            let mut all = fleet.all();
            all.rotate_left(rng.below(machines) as usize);
            let (minority, majority) = all.split_at(1 + rng.below(machines / 2) as usize);
            let failure = [Refused, TimedOut][rng.below(2) as usize];
            let mut actions = vec![0, 1, 2, 3, 4];
            while actions.len() > 1 {
                match actions.swap_remove(rng.below(actions.len() as u64) as usize) {
                    0 => fleet.block_checks(minority, failure),
                    1 => fleet.world.split(&[minority, majority]),
                    2 => fleet.restart(minority[0]),
                    3 => fleet.kill(4 * round + 5..4 * round + 9, failure),
                    _ => fleet.revive(4 * round + 1..4 * round + 5),
                }
                fleet.assert_truthful(majority, secs(rng.below(2) * rng.below(40)));
            }
            fleet.world.heal_network();
            fleet.assert_truthful(majority, secs(15));
            fleet.assert_truthful(&all, DETECTION_TIME);
            assert_eq!(fleet.warned_nodes(0), [""; 0]);
        }
    }
}

#[test]
fn service_with_stored_settings_fails_open() {
    let mut fleet = Fleet::new(1, 1);
    fleet.kill(PORTS, Refused);
    fleet.assert_settles("without settings", &[0], DETECTION_TIME);
    let world = &mut fleet.world;
    call(world, 0, Method::PUT, "/v1/services/db", r#"{"protect_threshold": 0}"#);
    let path = "/nacos/v1/ns/instance/list?serviceName=db&healthyOnly=true";
    let for_callers = call(world, 0, Method::GET, path, "");
    assert_eq!(for_callers["hosts"].as_array().map(Vec::len), Some(PORTS.len()));
    let for_operators = call(world, 0, Method::GET, "/v1/services/db", "");
    assert_eq!(for_operators["protected"], true);
    assert_eq!(for_operators["instances"][0]["healthy"], false);
    fleet.revive(1..2);
    fleet.assert_settles("with one healthy instance", &[0], DETECTION_TIME);
}
