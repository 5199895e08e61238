//! Self-preservation: the lists during and after a partition, with the default hold time and
//! silence limit.

mod apps;
mod lost_clients;
mod minority;

use crate::three_nodes::{call, secs};
use apps::Apps;
use base::Duration;
use http::Method;
use sim::{Fault, PlantedBug};
use storage::Survivors;

const POWER_LOSS: Fault = Fault::PowerLoss(Survivors::None);
const TWO_PLUS_ONE: &[&[usize]] = &[&[0, 1], &[2]];
const PARTITIONS: [&[&[usize]]; 3] = [TWO_PLUS_ONE, &[&[0, 1, 3], &[2, 4]], &[&[0], &[1], &[2]]];
/// Only the clocks order two requests on different sides of a partition. Without skew, this gap is
/// enough.
const ORDERED_GAP: Duration = Duration::from_millis(250);

/// Runs a scenario with each partition. It must fail without self-preservation.
fn assert_needs_preservation(scenario: fn(&mut Apps, &[&[usize]]) -> bool) {
    for seed in testkit::seeds([1]) {
        for sides in PARTITIONS {
            let passes =
                |planted| scenario(&mut Apps::new(seed, sides.concat().len(), planted), sides);
            assert!(!passes(Some(PlantedBug::SilenceTakenForDeath)), "{sides:?}");
            assert!(passes(None), "{sides:?}");
        }
    }
}

/// Whether a condition holds beyond the hold time, and while the partition heals.
fn outlasts_partition(apps: &mut Apps, condition: impl Fn(&mut Apps) -> bool) -> bool {
    let during = apps.holds_for(240, &condition);
    apps.world.heal_network();
    during && apps.holds_for(60, &condition)
}

fn all_list(count: usize) -> impl Fn(&mut Apps) -> bool {
    move |apps| apps.counts().iter().all(|listed| *listed == count)
}

#[test]
fn subscriber_keeps_the_provider_of_the_other_side() {
    assert_needs_preservation(|apps, sides| {
        let subscriber = apps.world.add_manual_client(vec![0], &["orders"]);
        apps.world.subscribe(subscriber, "orders");
        apps.connect(2);
        apps.world.split(sides);
        outlasts_partition(apps, |apps| apps.world.received_list(subscriber, "orders").len() == 1)
            && sim::violations(apps.world.history()).is_empty()
    });
}

#[test]
fn heartbeats_to_random_nodes_keep_instances_everywhere() {
    assert_needs_preservation(|apps, sides| {
        apps.start_beating(12, &[0, 1, 2]);
        // Without a majority, R5 has no exception.
        apps.minority = (sides.len() == 2).then_some(2);
        apps.world.split(sides);
        outlasts_partition(apps, all_list(12))
    });
}

#[test]
fn side_without_heartbeats_keeps_healthy_instances() {
    assert_needs_preservation(|apps, sides| {
        apps.start_beating(12, &[0, 1]);
        apps.world.split(sides);
        apps.holds_for(170, all_list(12))
            && outlasts_partition(apps, |apps| {
                apps.counts()[..2] == [12; 2] && !apps.counts().contains(&0)
            })
            && all_list(12)(apps)
    });
}

/// Node 0 hears the first instance while it is alone, which does not show that the instance can
/// reach the later majority. The second instance would displace a fallback.
#[test]
fn heartbeat_from_before_the_majority_does_not_shorten_the_hold() {
    let mut apps = Apps::new(1, 3, None);
    apps.start_beating(2, &[0]);
    apps.world.split(&[&[0], &[1], &[2]]);
    apps.pass(30);
    apps.beating.insert(1, vec![2]);
    apps.world.heal_network();
    apps.world.split(TWO_PLUS_ONE);
    assert!(apps.keeps(100, &[2; 3]));
    apps.beating.remove(&1);
    apps.http(0, Method::PUT, "instance/beat", 1);
    apps.pass(32);
    assert_eq!(apps.counts(), [1, 1, 2], "a heartbeat to the majority does");
}

#[test]
fn node_that_restarts_in_a_partition_keeps_its_lists() {
    assert_needs_preservation(|apps, sides| {
        apps.connect(0);
        apps.world.split(sides);
        // Once during the hold time, and once after it.
        (0..2).all(|_| {
            apps.restart(2);
            apps.holds_for(200, all_list(1))
        }) && outlasts_partition(apps, all_list(1))
    });
}

/// The majority gets the heartbeats, but the restarted node has the newest version, as an orphan.
/// So after healing, no node owns the record. The partitions end during the hold time and after it.
#[test]
fn orphan_waits_for_a_heartbeat_after_healing() {
    for (seconds, is_alive) in [(30, true), (200, true), (30, false)] {
        let mut apps = Apps::new(1, 3, None);
        apps.start_beating(1, &[0]);
        apps.world.split(TWO_PLUS_ONE);
        apps.pass(20);
        apps.http(2, Method::POST, "instance", 1);
        apps.pass(12);
        apps.restart(2);
        apps.pass(seconds);
        // The nodes synchronize between two heartbeats.
        apps.beating.clear();
        apps.http(0, Method::PUT, "instance/beat", 1);
        apps.world.heal_network();
        assert!(apps.keeps(9, &[1; 3]), "after {seconds} s");
        if is_alive {
            apps.http(0, Method::PUT, "instance/beat", 1);
            apps.beating.insert(1, vec![0]);
            assert!(apps.keeps(20, &[1; 3]), "after {seconds} s");
        } else {
            apps.pass(190);
            assert_eq!(apps.counts(), [0; 3]);
        }
    }
}

/// The records of the other side arrive one owner at a time, and the first ones must not displace
/// the fallbacks.
#[test]
fn fallbacks_stay_listed_until_the_sides_have_synchronized() {
    // With the last seed, a peer passes on newer records of an owner that is still silent.
    for seed in testkit::seeds((0..3).chain([1_799_168_857_000])) {
        let mut apps = Apps::new(seed, 3, None);
        apps.start_beating(12, &[0, 1]);
        apps.world.split(TWO_PLUS_ONE);
        apps.pass(200);
        apps.world.heal_network();
        assert!(apps.keeps(40, &[12; 3]));
    }
}

/// The side that has lost the heartbeats was the last to adopt the instance, and then lets it
/// expire.
#[test]
fn expiry_on_the_other_side_loses_after_healing() {
    let mut apps = Apps::new(1, 3, None);
    apps.connect(0);
    apps.start_beating(6, &[0]);
    apps.world.split(TWO_PLUS_ONE);
    apps.pass(20);
    for port in 1..=6 {
        apps.http(2, Method::PUT, "instance/beat", port);
    }
    assert!(outlasts_partition(&mut apps, |apps| apps.counts()[..2] == [7; 2]));
    assert_eq!(apps.counts(), [7; 3]);
}

#[test]
fn update_wins_against_heartbeats_on_the_other_side() {
    let mut apps = Apps::new(1, 3, None);
    apps.start_beating(2, &[2]);
    apps.world.split(TWO_PLUS_ONE);
    apps.pass(20);
    let disable = "/nacos/v1/ns/instance?serviceName=orders&ip=10.9.0.1&port=1&enabled=false";
    apps.world.request(0, Method::POST, disable, secs(5));
    apps.pass(120);
    apps.world.heal_network();
    apps.pass(20);
    assert_eq!(apps.counts(), [1; 3]);
}

/// The node has seen the others stop, but cannot know that they are still down.
#[test]
fn last_node_of_a_full_stop_preserves_after_its_start() {
    let mut apps = Apps::new(1, 3, None);
    apps.start_beating(6, &[0]);
    apps.world.run(secs(2));
    (0..3).for_each(|machine| apps.stop(machine, Fault::Stop));
    apps.world.split(TWO_PLUS_ONE);
    (0..3).for_each(|machine| apps.world.power_on(machine));
    apps.pass(10);
    assert!(apps.holds_for(100, |apps| !apps.healthy(2).is_empty()));
}

#[test]
fn fallback_is_listed_only_without_another_instance() {
    let mut apps = Apps::new(1, 3, None);
    let near = apps.connect(0);
    apps.connect(2);
    apps.world.split(TWO_PLUS_ONE);
    assert!(apps.keeps(178, &[2; 3]));
    apps.pass(12);
    assert_eq!(apps.counts(), [1; 3]);
    apps.world.deregister(near);
    assert!(apps.keeps(5, &[1; 3]));
    assert_eq!(apps.healthy(1), apps.healthy(2));
    apps.world.register(near, "orders");
    assert!(apps.keeps(5, &[1; 3]));
    assert_ne!(apps.healthy(1), apps.healthy(2));
}

/// Replaces all instances during a partition, which then lasts for `seconds`. The clock of the
/// minority is `skew_ms` ahead. Returns whether the old instances stay away once the partition
/// heals.
fn deploy_survives_healing(seed: u64, seconds: u64, skew_ms: i64) -> bool {
    let mut apps = Apps::new(seed, 3, None);
    // The minority comes first: it soon asks its client to move, which cannot deregister meanwhile.
    let old_clients = [2, 0].map(|machine| (machine, apps.connect(machine)));
    apps.start_beating(8, &[0, 1, 2]);
    let old = apps.healthy(0);
    apps.world.split(TWO_PLUS_ONE);
    apps.world.plan_on(2, apps.world.now(), Fault::ClockJump(skew_ms));
    // Half of the providers reach the far side only with their last heartbeat, which takes the
    // instance over.
    let near_side = |port: u16| usize::from(port % 2) * 2;
    apps.beating.extend((1..=4).map(|port| (port, vec![near_side(port)])));
    for (machine, client) in old_clients {
        apps.connect(machine);
        apps.world.deregister(client);
    }
    for port in std::mem::take(&mut apps.beating).into_keys() {
        apps.http(2 - near_side(port), Method::PUT, "instance/beat", port);
        apps.world.run(ORDERED_GAP);
        apps.http(near_side(port), Method::DELETE, "instance", port);
    }
    apps.pass(1);
    assert_eq!(apps.counts(), [6; 3], "each side sees its own half of the changes at once");
    apps.pass(seconds);
    let before = [0, 1, 2].map(|machine| apps.healthy(machine));
    apps.world.heal_network();
    apps.holds_for(40, |apps| (0..3).all(|it| (&apps.healthy(it) & &old).is_subset(&before[it])))
        && apps.counts() == [2; 3]
}

/// The partitions end during the hold time, after it, and after the tombstones have expired.
#[test]
fn deploy_during_a_partition_brings_no_instance_back() {
    for seed in testkit::seeds(0..3) {
        let seconds = [30, 200, 700][seed as usize % 3];
        assert!(deploy_survives_healing(seed, seconds, 0), "an instance is back after healing");
    }
}

/// The control, and the documented limit of the guarantee.
#[test]
fn heartbeat_within_the_clock_skew_brings_an_instance_back() {
    assert!(!deploy_survives_healing(0, 30, 2 * ORDERED_GAP.as_millis() as i64));
}

#[test]
fn instances_of_an_ended_node_expire_as_usual() {
    for fault in [Fault::Kill, Fault::Stop] {
        let mut apps = Apps::new(1, 3, None);
        apps.connect(2);
        apps.stop(2, fault);
        apps.pass(15);
        assert_eq!(apps.counts(), [0; 2], "{fault:?}");
        // A restarted node does not take the ended one for silent.
        apps.restart(1);
        apps.start_beating(6, &[0, 1]);
        apps.pass(20);
        apps.beating.retain(|port, _| *port > 2);
        apps.pass(16);
        assert_eq!(apps.counts(), [4; 2], "{fault:?}");
    }
}

#[test]
fn restarts_do_not_renew_the_silence_of_a_dead_host() {
    let mut apps = Apps::new(1, 3, None);
    apps.connect(2);
    apps.stop(2, POWER_LOSS);
    let almost_over = apps.world.now().after(secs(3580));
    for machine in [0, 1, 0, 1] {
        apps.world.run(secs(800));
        apps.restart(machine);
        assert!(apps.keeps(30, &[1; 2]));
    }
    apps.world.run(almost_over.since(apps.world.now()));
    assert_eq!(apps.counts(), [1; 2]);
    apps.pass(30);
    assert_eq!(apps.counts(), [0; 2]);
}

#[test]
fn snapshot_is_preserved_only_within_the_silence_limit() {
    for (idle_s, down_s, count) in [(3700, 60, 1), (60, 3700, 0)] {
        let mut apps = Apps::new(1, 3, None);
        apps.connect(0);
        apps.world.run(secs(idle_s));
        apps.stop(2, Fault::Kill);
        apps.world.run(secs(down_s));
        apps.world.split(TWO_PLUS_ONE);
        apps.world.power_on(2);
        apps.pass(30);
        assert_eq!(apps.counts(), [1, 1, count]);
    }
}

/// The peers have forgotten the tombstones. One provider has stayed all the time.
#[test]
fn node_that_missed_a_deploy_lists_no_old_address() {
    let mut apps = Apps::new(1, 3, None);
    apps.connect(0);
    let old = [2, 2, 1].map(|machine| apps.provide(machine, "orders"));
    apps.pass(8);
    apps.stop(2, Fault::Stop);
    apps.pass(10);
    old.into_iter().for_each(|client| apps.world.deregister(client));
    apps.world.run(secs(660));
    apps.world.power_on(2);
    assert!(apps.holds_for(30, all_list(1)));
    assert_eq!(apps.counts(), [1; 3]);
}

fn text_of(apps: &mut Apps, method: Method, path: &str, body: &str) -> String {
    call(&mut apps.world, 0, method, path, body).to_string()
}

#[test]
fn operator_sees_and_ends_preservation_without_a_quorum() {
    let mut apps = Apps::new(1, 5, None);
    apps.connect(2);
    let address = apps.healthy(0).pop_first().expect("listed");
    let explain = format!("/v1/services/orders/instances/{address}/explain");
    let node = format!(r#"{{"node": "{}"}}"#, apps.world.host(2).expect("it runs").id());
    let early =
        apps.world.request_json(0, Method::POST, "/v1/cluster/declare-dead", &node, secs(5));
    assert_eq!(early.expect("a reply").status, 409);
    apps.stop(2, POWER_LOSS);
    apps.stop(3, Fault::Kill);
    apps.stop(4, Fault::Kill);
    for (seconds, cause, warning) in
        [(20, "preserved", "held_until"), (180, "listed-as-fallback", "fallback_until")]
    {
        apps.pass(seconds);
        assert!(text_of(&mut apps, Method::GET, &explain, "").contains(cause));
        assert!(text_of(&mut apps, Method::GET, "/v1/warnings", "").contains(warning));
    }
    text_of(&mut apps, Method::POST, "/v1/cluster/declare-dead", &node);
    assert!(apps.keeps(5, &[0; 2]));
    assert!(!text_of(&mut apps, Method::GET, "/v1/warnings", "").contains("self-preservation"));
}

/// The times lie within the hold time, after it, and after Distro has dropped the record.
#[test]
fn removal_or_reuse_of_an_address_ends_its_preservation() {
    for seconds in [20, 200, 700] {
        let mut apps = Apps::new(1, 3, None);
        apps.connect(2);
        apps.connect(2);
        let addresses = Vec::from_iter(apps.healthy(0));
        apps.stop(2, POWER_LOSS);
        apps.world.run(secs(seconds));
        text_of(
            &mut apps,
            Method::DELETE,
            &format!("/v1/services/orders/instances/{}", addresses[0]),
            "",
        );
        assert!(apps.keeps(5, &[1; 2]));
        let (ip, port) = addresses[1].split_once(':').expect("an address");
        let successor = format!("/nacos/v1/ns/instance?serviceName=other&ip={ip}&port={port}");
        for method in [Method::POST, Method::DELETE] {
            apps.world.request(0, method, &successor, secs(5));
            apps.pass(90);
        }
        assert_eq!(apps.counts(), [0; 2], "after {seconds} s");
    }
}

#[test]
fn override_outlasts_the_silence_of_its_instance() {
    let mut apps = Apps::new(1, 3, None);
    apps.connect(2);
    let path =
        format!("/v1/services/orders/instances/{}", apps.healthy(0).first().expect("listed"));
    text_of(&mut apps, Method::PATCH, &path, r#"{"enabled": false}"#);
    apps.connect(0);
    apps.world.split(TWO_PLUS_ONE);
    apps.pass(100);
    assert!(outlasts_partition(&mut apps, all_list(1)));
}

#[test]
fn deregistration_survives_restarts_of_its_side() {
    let mut apps = Apps::new(1, 3, None);
    apps.start_beating(6, &[0]);
    apps.world.split(&[&[0], &[1, 2]]);
    apps.pass(20);
    for port in 2..=6 {
        apps.beating.remove(&port);
        apps.http(0, Method::DELETE, "instance", port);
    }
    for _ in 0..2 {
        apps.pass(12);
        apps.restart(0);
    }
    assert_eq!(apps.counts(), [1, 6, 6]);
    apps.world.heal_network();
    assert!(apps.holds_for(20, |apps| apps.healthy(0).len() == 1));
    assert_eq!(apps.counts(), [1; 3]);
}
