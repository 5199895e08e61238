//! Health checks of persistent instances by three nodes.

use super::{
    net::{Net, id, service},
    scripts::instance,
};
use crate::*;
use base::{Duration, HybridClock};

fn settings() -> Settings {
    Settings { checks_at_once_max: CHECKS_AT_ONCE_MAX, ..Settings::default() }
}

fn three() -> Net {
    Net::new(3, &settings())
}

fn put(net: &mut Net, ip: &str) {
    let instance = instance(&[&format!("{ip}:80"), "persistent"]);
    net.apply(&Command::Register { service: service(), instance });
}

fn drop_it(net: &mut Net, ip: &str) {
    net.apply(&Command::Deregister { service: service(), ip: ip.into(), port: 80 });
}

fn check_as(net: &mut Net, checker: Checker) {
    let settings = ClusterSettings { checker, check_port: 99, ..ClusterSettings::default() };
    let cluster_name = "DEFAULT".into();
    net.apply(&Command::UpdateCluster { service: service(), cluster_name, settings });
}

/// The list of instances, which must be equal on all nodes.
fn shown(net: &Net) -> Vec<String> {
    let all: Vec<Vec<String>> = (0..net.nodes.len()).map(|index| net.shown(index)).collect();
    assert!(all.iter().all(|one| *one == all[0]), "{all:?}");
    all[0].clone()
}

fn secs(secs: u64) -> Duration {
    Duration::from_secs(secs)
}

/// Nodes that have started checks since the last call.
fn checkers(net: &mut Net) -> Vec<usize> {
    let counts = std::mem::replace(&mut net.checked, vec![0; net.nodes.len()]);
    (0..counts.len()).filter(|index| counts[*index] > 0).collect()
}

#[test]
fn health_check_by_one_node_updates_all_nodes() {
    let mut net = three();
    net.unhealthy = Some(vec!["10.0.0.1"]);
    put(&mut net, "10.0.0.1");
    put(&mut net, "10.0.0.2");
    assert_eq!(shown(&net), ["1", "2"], "as they were registered");
    net.wait(secs(30));
    assert_eq!(shown(&net), ["1!", "2"]);
    net.unhealthy = Some(vec![]);
    net.wait(secs(20));
    assert_eq!(shown(&net), ["1", "2"]);
    checkers(&mut net);
    drop_it(&mut net, "10.0.0.2");
    net.wait(secs(20));
    assert_eq!(checkers(&mut net).len(), 1, "each instance is checked by one node");
    drop_it(&mut net, "10.0.0.1");
    net.wait(secs(20));
    assert_eq!(checkers(&mut net), Vec::<usize>::new());
    assert!(
        net.nodes.iter().all(|node| node.health_checks.statuses().is_empty()),
        "verdicts end with the instance"
    );
}

#[test]
fn health_status_changes_after_three_equal_checks() {
    let mut net = Net::new(1, &settings());
    put(&mut net, "10.0.0.1");
    for (healthy, expected) in [
        (false, "1"),
        (false, "1"),
        (true, "1"),
        (false, "1"),
        (false, "1"),
        (false, "1!"),
        (true, "1!"),
        (true, "1!"),
        (false, "1!"),
        (true, "1!"),
        (true, "1!"),
        (true, "1"),
    ] {
        while net.checks.is_empty() {
            net.wait(Duration::from_millis(100));
        }
        let (index, check) = net.checks.remove(0);
        net.step(index, Input::Checked { id: check.id, healthy });
        assert_eq!(shown(&net), [expected]);
        // A repeated result has no effect.
        net.step(index, Input::Checked { id: check.id, healthy });
    }
}

#[test]
fn health_check_uses_settings_of_cluster_name() {
    let mut net = Net::new(1, &settings());
    put(&mut net, "10.0.0.1");
    net.wait(secs(8));
    let of = |net: &mut Net| net.checks.pop().map(|(_, check)| (check.port, check.checker));
    assert_eq!(of(&mut net), Some((80, Checker::Tcp)));
    net.checks.clear();
    let http = Checker::Http { path: "/live".into(), headers: "a:b".into(), expected_code: 204 };
    let cluster_name = "DEFAULT".into();
    let settings = ClusterSettings {
        checker: http.clone(),
        check_port: 99,
        checks_instance_port: false,
        ..ClusterSettings::default()
    };
    net.apply(&Command::UpdateCluster { service: service(), cluster_name, settings });
    net.wait(secs(20));
    assert_eq!(of(&mut net), Some((99, http)));
}

#[test]
fn unchecked_instance_shows_registered_health() {
    let mut net = three();
    net.unhealthy = Some(vec!["10.0.0.1"]);
    put(&mut net, "10.0.0.1");
    net.wait(secs(30));
    assert_eq!(shown(&net), ["1!"]);
    check_as(&mut net, Checker::None);
    assert_eq!(shown(&net), ["1"]);
    checkers(&mut net);
    net.wait(secs(20));
    assert_eq!(checkers(&mut net), Vec::<usize>::new());
    check_as(&mut net, Checker::Tcp);
    net.apply(&Command::Switch(Switch::HealthCheck(false)));
    net.wait(secs(20));
    assert_eq!((shown(&net), checkers(&mut net)), (vec!["1".to_owned()], Vec::new()));
}

/// Adds an instance that becomes unhealthy. Returns the node that is responsible for it.
fn fail_instance(net: &mut Net) -> usize {
    net.unhealthy = Some(vec![]);
    put(net, "10.0.0.1");
    net.wait(secs(10));
    // The other nodes join in once a check has failed.
    let responsible = checkers(net)[0];
    net.unhealthy = Some(vec!["10.0.0.1"]);
    net.wait(secs(30));
    checkers(net);
    responsible
}

#[test]
fn health_status_survives_death_of_checking_node() {
    let mut net = three();
    let first = fail_instance(&mut net);
    let others: Vec<usize> = (0..3).filter(|index| *index != first).collect();
    let last_seen = net.now.instant;
    for other in &others {
        net.cut(first, *other);
        net.step(*other, Input::NodeGone { node: id(first), last_seen });
    }
    // The failed node is replaced by an empty one without links.
    net.nodes.swap_remove(first);
    net.nodes.insert(
        first,
        Naming::new(Settings::default(), net.now, id(first), HybridClock::default()),
    );
    for _ in 0..600 {
        net.wait(secs(2));
        assert!(others.iter().all(|index| net.shown(*index) == ["1!"]), "it was forgotten");
    }
    assert_eq!(checkers(&mut net), others, "one checks, and the other confirms");
    net.unhealthy = Some(vec![]);
    net.wait(secs(20));
    assert!(others.iter().all(|index| net.shown(*index) == ["1"]));
}

#[test]
fn health_status_after_partition_is_the_latest() {
    let mut net = three();
    let first = fail_instance(&mut net);
    let others: Vec<usize> = (0..3).filter(|index| *index != first).collect();
    for other in &others {
        net.cut(first, *other);
    }
    net.unhealthy = Some(vec![]);
    net.wait(secs(20));
    assert_eq!((net.shown(first), net.shown(others[0])), (vec!["1".into()], vec!["1!".into()]));
    net.link_all();
    net.wait(secs(1));
    assert_eq!(shown(&net), ["1"]);
}

#[test]
fn health_checks_over_limit_wait_for_running_ones() {
    let settings = Settings { checks_at_once_max: 3, ..Settings::default() };
    let mut net = Net::new(1, &settings);
    for number in 1..=9 {
        put(&mut net, &format!("10.0.0.{number}"));
    }
    while net.checks.len() < 3 {
        net.wait(Duration::from_millis(100));
    }
    let lost = net.checks[0].1.id;
    net.wait(secs(1));
    assert_eq!(net.checks.len(), 3, "the others wait");
    net.wait(secs(10));
    assert!(net.checks.len() >= 6, "the first three were lost");
    net.step(0, Input::Checked { id: lost, healthy: false });
    net.unhealthy = Some(vec![]);
    net.wait(secs(60));
    let all: Vec<String> = (1..=9).map(|number| number.to_string()).collect();
    assert_eq!(shown(&net), all);
}

#[test]
fn recovered_instance_gets_new_view() {
    let mut net = three();
    net.unhealthy = Some(vec!["10.0.0.1"]);
    put(&mut net, "10.0.0.1");
    net.wait(secs(30));
    let before = net.views[0][&service()].version;
    net.unhealthy = Some(vec![]);
    net.wait(secs(20));
    assert!(net.views[0][&service()].version > before);
    let settings = settings();
    for index in 0..3 {
        net.restart(index, &settings);
        net.link_all();
        net.wait(secs(3));
    }
    assert!(net.nodes.iter().all(|node| node.caught_up() == CatchUp::Complete));
}

/// Lets time pass, in which each check takes its whole timeout and only those of these nodes
/// succeed.
fn reach_from(net: &mut Net, nodes: &[usize], seconds: u64) {
    let end = net.now.instant.after(secs(seconds));
    while net.now.instant < end {
        net.wait(CHECK_TIMEOUT);
        assert!(net.checks.len() <= net.nodes.len() * CHECKS_AT_ONCE_MAX);
        for (index, check) in std::mem::take(&mut net.checks) {
            net.step(index, Input::Checked { id: check.id, healthy: nodes.contains(&index) });
        }
    }
}

#[test]
fn instance_that_one_voter_reaches_stays_healthy() {
    let mut net = Net::new(3, &settings());
    put(&mut net, "10.0.0.1");
    reach_from(&mut net, &[0, 1, 2], 20);
    let [checker] = checkers(&mut net)[..] else { panic!("a success needs no second opinion") };
    reach_from(&mut net, &[(checker + 1) % 3], 60);
    assert_eq!(shown(&net), ["1"]);
    for (index, node) in net.nodes.iter().enumerate() {
        assert_eq!(node.unreachable_instances(), usize::from(index == checker));
    }
    drop_it(&mut net, "10.0.0.1");
    assert_eq!(net.nodes[checker].unreachable_instances(), 0);
}

#[test]
fn lost_opinions_confirm_no_failure() {
    let mut net = Net::new(3, &settings());
    put(&mut net, "10.0.0.1");
    reach_from(&mut net, &[0, 1, 2], 20);
    let checker = checkers(&mut net)[0];
    net.lossy_links = vec![((checker + 1) % 3, checker), ((checker + 2) % 3, checker)];
    reach_from(&mut net, &[], 60);
    assert_eq!(shown(&net), ["1"]);
    net.lossy_links.pop();
    reach_from(&mut net, &[], 15);
    assert_eq!(shown(&net), ["1!"]);
}

#[test]
#[ignore = "slow without optimisation"]
fn mass_failure_is_confirmed_within_the_limit_of_running_checks() {
    let mut net = Net::new(5, &settings());
    for number in 0..3_000 {
        put(&mut net, &format!("10.0.{}.{}", number / 250, number % 250));
    }
    reach_from(&mut net, &[], 35);
    assert!(shown(&net).iter().all(|instance| instance.ends_with('!')));
}
