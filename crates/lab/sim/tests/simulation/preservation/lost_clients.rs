//! Faults on the path between providers and nodes.

use super::{Apps, POWER_LOSS, TWO_PLUS_ONE, all_list, text_of};
use crate::three_nodes::{call, secs};
use base::Duration;
use http::Method;
use sim::{Fault, NetworkFault, PlantedBug, seeded};

/// Each has one provider, so the first timeout would already empty a list.
const SINGLES: [&str; 3] = ["billing", "search", "users"];

/// Starts three providers of `orders`, and one for each of `SINGLES`. They know all machines.
fn start_providers(apps: &mut Apps) -> Vec<usize> {
    let services = ["orders"; 3].into_iter().chain(SINGLES);
    let providers = services.enumerate().map(|(n, service)| apps.provide(n, service)).collect();
    apps.pass(8);
    providers
}

fn no_service_is_empty(apps: &mut Apps) -> bool {
    SINGLES.into_iter().chain(["orders"]).all(|service| !apps.counts_of(service).contains(&0))
}

fn has_warning(apps: &mut Apps) -> bool {
    text_of(apps, Method::GET, "/v1/warnings", "").contains("clients-lost")
}

fn kill(apps: &mut Apps, clients: &[usize], silent: bool) {
    for &client in clients {
        apps.world.plan_on(0, apps.world.now(), Fault::ClientDies { client, silent });
    }
}

/// Runs a scenario with one node and with three. It must fail without self-preservation.
fn assert_needs_preservation(scenario: fn(&mut Apps) -> bool) {
    for seed in testkit::seeds([1]) {
        for machines in [1, 3] {
            let passes = |planted| scenario(&mut Apps::new(seed, machines, planted));
            assert!(!passes(Some(PlantedBug::SilenceTakenForDeath)), "{machines} machines");
            assert!(passes(None), "{machines} machines");
        }
    }
}

#[test]
fn balancer_that_resets_changes_no_list() {
    assert_needs_preservation(|apps| {
        start_providers(apps);
        apps.world.inject_network(NetworkFault::ResetClients);
        let is_complete = |apps: &mut Apps| all_list(3)(apps) && no_service_is_empty(apps);
        // All providers may be back before the first regular look.
        apps.world.run(Duration::from_millis(10));
        is_complete(apps) && apps.holds_for(30, is_complete)
    });
}

#[test]
fn unreachable_providers_stay_listed_with_a_warning() {
    assert_needs_preservation(|apps| {
        let providers = start_providers(apps);
        apps.world.cut_clients(&providers);
        let during = apps.holds_for(240, no_service_is_empty) && has_warning(apps);
        apps.world.heal_network();
        during && apps.holds_for(20, all_list(3)) && !has_warning(apps)
    });
}

#[test]
fn fallback_after_a_partition_has_a_warning() {
    let mut apps = Apps::new(1, 3, None);
    let provider = apps.connect(0);
    apps.world.split(TWO_PLUS_ONE);
    apps.pass(20);
    kill(&mut apps, &[provider], false);
    apps.mend_partition();
    apps.pass(30);
    assert!(apps.holds_for(120, |apps| apps.counts()[0] == 1 && has_warning(apps)));
    apps.pass(60);
    assert!(apps.counts() == [0; 3] && !has_warning(&mut apps));
}

#[test]
fn heartbeats_that_stop_together_leave_healthy_instances() {
    assert_needs_preservation(|apps| {
        apps.start_beating(6, &[0]);
        let beating = std::mem::take(&mut apps.beating);
        let during = apps.holds_for(100, |apps| !apps.counts().contains(&0));
        apps.beating = beating;
        during && apps.holds_for(40, all_list(6)) && !has_warning(apps)
    });
}

#[test]
fn fallbacks_survive_restarts_of_all_nodes() {
    assert_needs_preservation(|apps| {
        let providers = start_providers(apps);
        apps.world.cut_clients(&providers);
        apps.pass(40);
        let machines = 0..apps.counts().len();
        machines.clone().for_each(|machine| apps.stop(machine, Fault::Kill));
        machines.for_each(|machine| apps.world.power_on(machine));
        apps.holds_for(100, all_list(3)) && has_warning(apps)
    });
}

#[test]
fn override_outlasts_the_loss_of_its_client() {
    assert_needs_preservation(|apps| {
        let providers = start_providers(apps);
        let address = apps.healthy(0).pop_first().expect("listed");
        let path = format!("/v1/services/orders/instances/{address}");
        text_of(apps, Method::PATCH, &path, r#"{"enabled": false}"#);
        apps.world.cut_clients(&providers);
        apps.pass(100);
        apps.world.heal_network();
        apps.holds_for(80, all_list(2))
    });
}

#[test]
fn override_outlasts_a_fallback_that_a_live_instance_has_ended() {
    let mut apps = Apps::new(1, 1, None);
    let providers = start_providers(&mut apps);
    let address = apps.healthy(0).pop_first().expect("listed");
    let path = format!("/v1/services/orders/instances/{address}");
    text_of(&mut apps, Method::PATCH, &path, r#"{"enabled": false}"#);
    apps.provide(0, "orders");
    apps.world.cut_clients(&providers);
    apps.pass(150);
    apps.restart(0);
    apps.pass(150);
    assert_eq!(apps.counts(), [1]);
    apps.world.heal_network();
    apps.pass(30);
    assert_eq!(apps.counts(), [3]);
}

/// The provider restarts on the majority's side. The minority sees only its deregistration.
#[test]
fn minority_expires_no_override_when_the_partition_heals() {
    for seconds in [57, 60, 62] {
        let mut apps = Apps::new(1, 3, None);
        apps.start_beating(2, &[0]);
        let path = "/v1/services/orders/instances/10.9.0.1:1";
        text_of(&mut apps, Method::PATCH, path, r#"{"enabled": false}"#);
        apps.pass(1);
        apps.world.split(TWO_PLUS_ONE);
        apps.pass(10);
        apps.http(2, Method::DELETE, "instance", 1);
        apps.pass(1);
        apps.http(0, Method::POST, "instance", 1);
        apps.pass(seconds);
        apps.world.heal_network();
        assert!(apps.keeps(30, &[1; 3]), "after {seconds} s");
    }
}

#[test]
fn providers_stay_listed_if_the_nodes_reach_each_other_first() {
    let mut apps = Apps::new(1, 3, None);
    let providers = start_providers(&mut apps);
    apps.world.cut_clients(&providers);
    apps.world.split(&[&[0], &[1], &[2]]);
    assert!(apps.holds_for(60, no_service_is_empty));
    apps.mend_partition();
    assert!(apps.holds_for(170, no_service_is_empty));
}

/// The node returns with the old records, long after an ordinary tombstone would have expired.
#[test]
fn node_that_was_down_during_a_mass_loss_erases_no_fallback() {
    let mut apps = Apps::new(1, 3, None);
    let providers = start_providers(&mut apps);
    apps.stop(2, Fault::Kill);
    apps.pass(10);
    apps.world.cut_clients(&providers);
    apps.world.run(secs(900));
    apps.world.power_on(2);
    assert!(apps.holds_for(60, |apps| apps.counts()[..2] == [3; 2]));
}

#[test]
fn slow_heartbeats_are_no_mass_loss() {
    let mut apps = Apps::new(1, 1, None);
    let lone = apps.provide(0, "billing");
    for _ in 0..6 {
        (1..=6).for_each(|port| apps.http(0, Method::POST, "instance", port));
        apps.pass(10);
    }
    kill(&mut apps, &[lone], false);
    apps.pass(1);
    assert_eq!(apps.counts_of("billing"), [0]);
}

#[test]
fn lone_providers_disappear_as_usual() {
    let mut apps = Apps::new(1, 3, None);
    let providers = start_providers(&mut apps);
    kill(&mut apps, &providers[3..4], false);
    apps.pass(1);
    assert_eq!(apps.counts_of("billing"), [0; 3]);
    kill(&mut apps, &providers[4..5], true);
    apps.pass(26);
    assert_eq!(apps.counts_of("search"), [0; 3]);
    // A crash loop is no mass loss, even with a new address each time.
    for machine in 0..6 {
        let client = apps.provide(machine, "billing");
        kill(&mut apps, &[client], false);
        apps.pass(1);
        assert_eq!(apps.counts_of("billing"), [0; 3]);
    }
}

#[test]
fn deregistrations_leave_no_fallback_even_in_a_mass_loss() {
    let mut apps = Apps::new(1, 3, None);
    let providers = start_providers(&mut apps);
    kill(&mut apps, &providers[3..], false);
    providers[..3].iter().for_each(|client| apps.world.deregister(*client));
    assert!(apps.keeps(10, &[0; 3]));
    assert!(has_warning(&mut apps));
}

fn assert_fallbacks_end_soon_after(seconds: u64, silent: bool) {
    let mut apps = Apps::new(1, 3, None);
    let providers = start_providers(&mut apps);
    kill(&mut apps, &providers, silent);
    let almost_over = apps.world.now().after(secs(seconds));
    apps.pass(40);
    apps.restart(1);
    apps.provide(0, "orders");
    assert_eq!(apps.counts(), [1; 3], "a new address hides them at once");
    apps.world.run(almost_over.since(apps.world.now()));
    assert_eq!(apps.counts_of("users"), [1; 3]);
    apps.pass(15);
    assert_eq!(apps.counts_of("users"), [0; 3]);
}

#[test]
fn mass_crash_leaves_fallbacks_for_three_minutes() {
    assert_fallbacks_end_soon_after(175, false);
}

#[test]
#[ignore = "simulates an hour"]
fn mass_silence_leaves_fallbacks_for_an_hour() {
    assert_fallbacks_end_soon_after(3615, true);
}

#[test]
fn operator_sees_and_removes_a_fallback() {
    let mut apps = Apps::new(1, 3, None);
    let providers = start_providers(&mut apps);
    kill(&mut apps, &providers, false);
    apps.pass(2);
    let address = apps.healthy(0).pop_first().expect("listed");
    let path = format!("/v1/services/orders/instances/{address}");
    let explanation = text_of(&mut apps, Method::GET, &format!("{path}/explain"), "");
    assert!(explanation.contains(r#""doubt":"clients-lost""#), "{explanation}");
    let services = call(&mut apps.world, 0, Method::GET, "/v1/services?state=unhealthy", "");
    assert_eq!(services["count"], 4);
    assert_eq!(services["items"][0]["healthy"], 0);
    text_of(&mut apps, Method::DELETE, &path, "");
    assert!(apps.keeps(5, &[2; 3]));
}

/// The third node has never known the providers, but is responsible for some of their addresses.
#[test]
fn deletion_ends_fallbacks_that_the_responsible_node_lacks() {
    let mut apps = Apps::new(1, 3, None);
    apps.stop(2, Fault::Kill);
    let providers: Vec<usize> = (0..16).map(|n| apps.provide(n % 2, "orders")).collect();
    apps.pass(8);
    kill(&mut apps, &providers, false);
    apps.pass(5);
    apps.world.power_on(2);
    apps.pass(20);
    assert_eq!(apps.counts(), [16, 16, 0]);
    for address in apps.healthy(0) {
        let path = format!("/v1/services/orders/instances/{address}");
        text_of(&mut apps, Method::DELETE, &path, "");
        assert!(!apps.healthy(0).contains(&address), "{address} is still listed");
    }
    assert!(apps.keeps(5, &[0; 3]));
}

#[test]
fn reused_address_leaves_its_former_service_within_20_seconds() {
    for seconds in [0, 25, 200] {
        let mut apps = Apps::new(1, 3, None);
        apps.connect(2);
        apps.start_beating(6, &[2]);
        let addresses = apps.healthy(0);
        apps.beating.clear();
        apps.stop(2, POWER_LOSS);
        apps.pass(seconds);
        for address in addresses.iter().take(6) {
            let (ip, port) = address.split_once(':').expect("an address");
            let path = format!("/nacos/v1/ns/instance?serviceName=billing&ip={ip}&port={port}");
            apps.world.request(0, Method::POST, &path, secs(5));
        }
        apps.pass(20);
        assert!(apps.keeps(60, &[1; 2]), "after {seconds} s");
    }
}

/// A host dies with a node and a pod, and another namespace takes the pod's address.
#[test]
fn restart_in_a_hold_leaves_no_fallback_at_reused_address() {
    let mut apps = Apps::new(1, 3, None);
    apps.connect(2);
    let address = apps.healthy(0).pop_first().expect("it is registered");
    apps.stop(2, POWER_LOSS);
    apps.pass(20);
    let (ip, port) = address.split_once(':').expect("an address");
    let query = format!("namespaceId=prod&serviceName=billing&ip={ip}&port={port}");
    // Repeated registrations serve as heartbeats.
    for round in 0..36 {
        apps.world.request(0, Method::POST, &format!("/nacos/v1/ns/instance?{query}"), secs(5));
        apps.pass(5);
        if round == 6 {
            apps.restart(1);
        }
    }
    assert!(apps.keeps(10, &[0; 2]));
}

#[test]
fn http_provider_that_crashes_beside_a_dead_host_leaves_within_35_seconds() {
    let mut apps = Apps::new(1, 3, None);
    apps.start_beating(6, &[0, 1]);
    apps.stop(2, POWER_LOSS);
    apps.pass(20);
    apps.beating.remove(&1);
    apps.pass(31);
    assert!(apps.keeps(60, &[5; 2]));
}

/// A fault of the providers' path begins. At a random moment, a node restarts, the nodes are
/// partitioned for a while, or a new provider comes and goes.
#[test]
fn no_service_becomes_empty_under_combined_faults() {
    for seed in testkit::seeds(0..18) {
        let mut rng = seeded(seed);
        let mut apps = Apps::new(seed, 3, None);
        let providers = start_providers(&mut apps);
        let mut observe = |apps: &mut Apps, seconds_min: u64| {
            let seconds = seconds_min + rng.below(30);
            assert!(apps.holds_for(seconds, no_service_is_empty), "seed {seed}");
        };
        if seed % 3 != 0 {
            apps.world.inject_network(NetworkFault::ResetClients);
            apps.world.run(Duration::from_millis(100));
        }
        if seed % 3 != 1 {
            apps.world.cut_clients(&providers);
        }
        observe(&mut apps, 1);
        match seed / 3 % 3 {
            0 => apps.restart(2),
            1 => {
                apps.world.split(TWO_PLUS_ONE);
                observe(&mut apps, 5);
                apps.mend_partition();
            }
            _ => {
                let newcomer = apps.provide(0, "orders");
                // After 15 s, it would have replaced the fallbacks.
                assert!(apps.holds_for(10, no_service_is_empty), "seed {seed}");
                apps.world.deregister(newcomer);
            }
        }
        observe(&mut apps, 40);
        apps.world.heal_network();
        observe(&mut apps, 40);
        assert_eq!(apps.counts(), [3; 3], "seed {seed}");
        providers.iter().for_each(|client| apps.world.deregister(*client));
        assert!(apps.keeps(5, &[0; 3]), "seed {seed}: no fallback is left");
    }
}
