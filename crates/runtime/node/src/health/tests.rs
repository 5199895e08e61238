//! Each test describes a node and its one peer for every second, and compares the changes of
//! health.

use super::*;
use base::Duration;

const PEER: NodeId = NodeId(2);

/// A healthy follower of `PEER`, which a test then changes.
struct Scene {
    node: Observation,
    disk_pending_since: Option<u64>,
    peer: Option<(HealthState, Option<NodeId>)>,
}

impl Scene {
    fn at(second: u64) -> Self {
        let startup = Startup {
            is_certificate_expired: false,
            is_member: true,
            obstacle: None,
            is_secret_rejected: false,
            serves_registry: true,
            awaits_registry: false,
            has_log: true,
            has_vote: true,
            has_links: true,
            has_stores: true,
        };
        let applied = LogIndex(second);
        let node = Observation { startup, leader: Some(PEER), applied, ..Observation::default() };
        Self { node, disk_pending_since: None, peer: Some((HealthState::Serving, Some(PEER))) }
    }
}

/// Plays 100 seconds, in each of which the peer commits one entry.
fn changes(change: impl Fn(u64, &mut Scene)) -> String {
    let at = |second| Instant::START.after(Duration::from_secs(second));
    let mut monitor = Monitor::new(NodeId(1), HybridTime(1), at(0));
    let mut seen = Vec::new();
    for second in 0..100 {
        let mut scene = Scene::at(second);
        change(second, &mut scene);
        if let Some((state, leader)) = scene.peer {
            let sequence = (HybridTime(1), second);
            let commit = LogIndex(second);
            let report = HealthReport {
                awaits_providers: false,
                sequence,
                state,
                serves_registry: true,
                leader,
                commit,
                disk_capacity: None,
                is_disk_low: false,
            };
            monitor.receive(at(second), PEER, report);
        }
        monitor.set_disk_pending(scene.disk_pending_since.map(at));
        monitor.review(at(second), &scene.node);
        let health = monitor.current();
        seen.push((second, health.state.name(), if health.is_ready { 200 } else { 503 }));
    }
    seen.dedup_by_key(|(_, state, status)| (*state, *status));
    let lines = seen.iter().map(|(second, state, status)| format!("{second}s {state} {status}"));
    lines.collect::<Vec<_>>().join(", ")
}

#[test]
fn each_trouble_lags_after_ten_seconds_and_recovers() {
    let troubles: [fn(&mut Scene); 4] = [
        |scene| scene.node.is_disk_full = true,
        |scene| scene.disk_pending_since = Some(20),
        |scene| scene.node.leader = None,
        |scene| scene.node.applied = LogIndex(19),
    ];
    for trouble in troubles {
        let found = changes(|second, scene| {
            if (20..=40).contains(&second) {
                trouble(scene);
            }
        });
        assert_eq!(found, "0s serving 200, 30s lagging 503, 45s serving 200");
    }
}

#[test]
fn node_with_damaged_tables_keeps_lagging() {
    let found = changes(|second, scene| scene.node.has_damaged_tables = second >= 20);
    assert_eq!(found, "0s serving 200, 30s lagging 503");
}

#[test]
fn steady_distance_to_the_leader_counts_by_its_age() {
    let behind = |by| changes(|second, it| it.node.applied = LogIndex(second.saturating_sub(by)));
    assert_eq!(behind(8), "0s serving 200");
    assert_eq!(behind(30), "0s serving 200, 11s lagging 503");
}

#[test]
fn very_slow_disk_does_not_flap() {
    let found = changes(|second, scene| scene.disk_pending_since = Some(second / 12 * 12));
    assert_eq!(found, "0s serving 200, 10s lagging 503");
}

#[test]
fn lagging_node_fails_open_without_a_serving_peer() {
    let found = changes(|second, scene| {
        scene.node.is_disk_full = true;
        scene.peer.take_if(|_| second > 20);
    });
    assert_eq!(found, "0s serving 200, 10s lagging 503, 25s lagging 200");
}

#[test]
fn start_on_a_full_disk_fails_open_without_a_serving_peer() {
    for (peer, expected) in
        [(HealthState::Starting, ", 60s lagging 200"), (HealthState::Serving, "")]
    {
        let found = changes(|_, scene| {
            scene.node.is_disk_full = true;
            scene.node.startup.has_stores = false;
            scene.peer = Some((peer, Some(PEER)));
        });
        assert_eq!(found, format!("0s starting 503{expected}"));
    }
}

#[test]
fn silent_leader_is_no_evidence() {
    let found = changes(|second, scene| scene.peer = scene.peer.filter(|_| second <= 20));
    assert_eq!(found, "0s serving 200, 25s no-quorum 200");
}

#[test]
fn each_startup_check_holds_the_node_back() {
    let checks: [fn(&mut Startup) -> &mut bool; 5] = [
        |it| &mut it.serves_registry,
        |it| &mut it.has_log,
        |it| &mut it.has_vote,
        |it| &mut it.has_links,
        |it| &mut it.has_stores,
    ];
    for check in checks {
        let found = changes(|second, scene| *check(&mut scene.node.startup) = second >= 90);
        assert_eq!(found, "0s starting 503, 90s serving 200");
    }
}

#[test]
fn late_links_leave_limited_time_to_match_the_registry() {
    for (matched_at, ready_at) in [(20, 20), (100, 68)] {
        let found = changes(|second, scene| {
            scene.peer.take_if(|_| second < 8);
            scene.node.startup.awaits_registry = (8..matched_at).contains(&second);
        });
        assert_eq!(found, format!("0s starting 503, {ready_at}s serving 200"));
    }
}

#[test]
fn isolation_does_not_count_as_time_for_an_election() {
    let found = changes(|second, scene| {
        scene.node.startup.has_log = false;
        scene.node.leader = None;
        scene.peer = (second >= 30).then_some((HealthState::NoQuorum, None));
    });
    assert_eq!(found, "0s starting 503, 40s no-quorum 200");
}

#[test]
fn start_without_log_ends_only_if_waiting_is_futile() {
    for (has_data, peer, expected) in [
        (true, Some((HealthState::NoQuorum, None)), ", 10s no-quorum 200"),
        (true, None, ", 60s no-quorum 200"),
        (true, Some((HealthState::Starting, Some(PEER))), ", 60s lagging 200"),
        (true, Some((HealthState::Serving, Some(PEER))), ""),
        (false, None, ""),
    ] {
        let found = changes(|_, scene| {
            scene.node.startup.has_log = false;
            scene.node.startup.serves_registry = has_data;
            scene.node.leader = None;
            scene.peer = peer;
        });
        assert_eq!(found, format!("0s starting 503{expected}"), "{peer:?}");
    }
}

#[test]
fn rejected_secret_holds_back_only_a_starting_node() {
    for (rejected, ready_at) in [(0..80, 80), (70..100, 60)] {
        let found = changes(|second, scene| {
            scene.node.startup.is_secret_rejected = rejected.contains(&second);
            scene.node.leader = None;
            scene.peer = None;
        });
        assert_eq!(found, format!("0s starting 503, {ready_at}s no-quorum 200"));
    }
}
