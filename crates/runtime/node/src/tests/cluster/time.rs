//! Nodes with different wall clocks: the hybrid time in messages orders effects after causes.

use super::{Cluster, client};
use crate::{Notice, tests::service};
use base::{Duration, HybridTime, NodeId};
use edge::{Reply, Request};
use journal::{Event, Kind, Subject};

const HOUR: Duration = Duration::from_secs(3600);
const DECADES: Duration = Duration::from_secs(30 * 365 * 86_400);
const MOMENT: Duration = Duration::from_millis(20);

/// Starts a cluster of three nodes. Returns the leader and the other two.
fn three() -> (Cluster, [NodeId; 3]) {
    let mut cluster = Cluster::new(3, false);
    cluster.wait(Duration::from_secs(5));
    let nodes = ["leader", "a", "b"].map(|name| cluster.named(name));
    (cluster, nodes)
}

impl Cluster {
    fn register(&mut self, name: &str, port: u16) {
        testkit::run(self, &format!("register {name} {port}"));
        self.wait(MOMENT);
    }

    fn version(&self, node: NodeId) -> u64 {
        self.seen[&node].version
    }

    /// Events about a subject from all journals, as merged by this node.
    fn story(&mut self, node: NodeId, subject: Subject) -> Vec<Event> {
        self.ask(node, Request::Explain { by: client(), subject, limit: 1000, until_ms: None });
        self.wait(MOMENT);
        match self.replies.last() {
            Some((_, Reply::Events { events, silent, .. })) if silent.is_empty() => events.clone(),
            other => panic!("no story: {other:?}"),
        }
    }
}

#[test]
fn list_version_exceeds_that_of_a_fast_clock() {
    let (mut cluster, [leader, a, b]) = three();
    cluster.register("b", 80);
    for ahead in [a, leader] {
        cluster.ahead.insert(ahead, HOUR);
        cluster.register("b", 81);
        let there = cluster.version(ahead);
        assert!(there > cluster.now.unix_ms + 3_500_000, "its own wall clock: {there}");
        // The node with the fast clock owns no registrations, but its other messages carry its
        // hybrid time to `b`.
        cluster.wait(Duration::from_secs(1));
        cluster.register("b", 82);
        assert!(cluster.version(b) > there, "{} after {there}", cluster.version(b));
        // The version does not decrease when the wall clock is set back.
        let before = cluster.version(b);
        cluster.ahead.clear();
        cluster.register("b", 80);
        assert!(cluster.version(b) > before);
    }
}

#[test]
fn merged_journal_orders_causes_before_effects() {
    let (mut cluster, [leader, a, b]) = three();
    for (ahead, behind) in [(leader, a), (a, b), (b, leader)] {
        cluster.ahead.clear();
        cluster.ahead.insert(ahead, HOUR);
        let name = cluster.names.iter().find(|(_, node)| **node == ahead).expect("named").0.clone();
        let before = cluster.now.unix_ms;
        // The cause: the node whose clock is ahead registers the instance. The effect: the other
        // nodes list it.
        cluster.register(&name, 90 + ahead.0 as u16);
        let service = service();
        let subject = Subject::Service {
            namespace: service.namespace.clone(),
            service: format!("{}@@{}", service.group, service.name).into(),
        };
        let story = cluster.story(behind, subject);
        let at = |node: NodeId, matches: fn(&Kind) -> bool| {
            let found =
                story.iter().rposition(|event| event.id.node == node && matches(&event.kind));
            found.unwrap_or_else(|| panic!("{node} filed nothing: {story:#?}"))
        };
        let cause = at(ahead, |kind| matches!(kind, Kind::Registered));
        for node in [leader, a, b].into_iter().filter(|node| *node != ahead) {
            let effect = at(node, |kind| matches!(kind, Kind::Listed { .. }));
            assert!(cause < effect, "{ahead} is ahead, {node}: {story:#?}");
            assert!(story[effect].unix_ms < before + 60_000, "people read their own clock");
        }
    }
}

/// Every node records an event for a config change. The merged journal lists the leader's event
/// first, although the leader's clock is an hour ahead. A config change carries no hybrid time, so
/// this order depends on the time in peer messages.
#[test]
fn merged_journal_lists_leader_before_followers() {
    let (mut cluster, [leader, a, b]) = three();
    cluster.ahead.insert(leader, HOUR);
    for (number, by) in ["leader", "a", "b"].into_iter().enumerate() {
        testkit::run(&mut cluster, &format!("publish {by} k {number}"));
        cluster.wait(Duration::from_secs(1));
    }
    let subject =
        Subject::Config { namespace: "public".into(), group: "g".into(), data_id: "k".into() };
    let story = cluster.story(b, subject);
    let published: Vec<NodeId> = story
        .iter()
        .filter(|event| matches!(event.kind, Kind::Published { .. }))
        .map(|event| event.id.node)
        .collect();
    assert_eq!(published.len(), 9, "{story:#?}");
    for write in published.chunks(3) {
        assert_eq!(write[0], leader, "{published:?}");
    }
    let _ = a;
}

#[test]
fn clock_decades_ahead_is_not_followed() {
    let (mut cluster, [leader, a, b]) = three();
    cluster.register("b", 80);
    cluster.ahead.insert(a, DECADES);
    cluster.register("a", 81);
    cluster.wait(Duration::from_secs(5));
    let now = cluster.now.unix_ms;
    for node in [leader, b] {
        let high = cluster.nodes.get_mut(&node).expect("it runs").clock_high_water();
        assert!(high.unix_ms() < now + 60_000, "{node} followed to {high}");
        assert_eq!(cluster.seen[&node].hosts, 2, "its client is listed all the same");
        let counters = cluster.nodes[&node].status().counters;
        assert!(counters.clock_skew_rejected > 10, "{}", counters.clock_skew_rejected);
        let events = cluster.story(node, Subject::Node);
        let events = events.iter().filter(|event| {
            event.id.node == node
                && matches!(&event.kind, Kind::Refused(why) if why.contains("days ahead"))
        });
        assert_eq!(events.count(), 1);
    }
    // Versions still grow on the nodes with the right clock.
    let before = cluster.version(b);
    cluster.register("leader", 82);
    assert!(cluster.version(b) > before);
    assert!(cluster.version(b) < now + 60_000);
}

#[test]
fn member_list_shows_wall_time_of_start() {
    let (mut cluster, [leader, a, b]) = three();
    cluster.kill(a);
    let started = cluster.now.unix_ms;
    cluster.high_water = HybridTime::from_unix_ms(started + 60_000);
    cluster.start(a);
    cluster.wait(Duration::from_secs(5));
    for node in [leader, a, b] {
        let view = cluster.seen[&node].view.clone().expect("it was published");
        let member = view.members.iter().find(|member| member.node == a).expect("a member");
        assert!(
            member.generation.is_some_and(|it| it.unix_ms() >= started + 60_000),
            "as {node} has it"
        );
        assert_eq!(member.started_ms, Some(started), "as {node} has it");
    }
}

/// The check must compare wall clocks. Hybrid times would show no difference, because all nodes
/// follow the fastest clock.
#[test]
#[ignore = "slow without optimisation"]
fn clock_difference_is_reported_by_all_nodes() {
    let (mut cluster, [leader, a, b]) = three();
    let reports = |cluster: &mut Cluster| {
        cluster.notices.clear();
        cluster.wait(Duration::from_secs(60));
        let notices = std::mem::take(&mut cluster.notices).into_iter();
        let mut reports: Vec<(NodeId, NodeId, i64)> = notices
            .filter_map(|(by, notice)| match notice {
                Notice::ClockDiffers { member, ahead_s } => Some((by, member, ahead_s)),
                Notice::ClockAgrees { member } => Some((by, member, 0)),
                _ => None,
            })
            .collect();
        reports.sort_unstable();
        reports
    };
    let sorted = |mut reports: Vec<(NodeId, NodeId, i64)>| {
        reports.sort_unstable();
        reports
    };
    cluster.ahead.insert(a, HOUR);
    let wrong = vec![(leader, a, 3_600), (b, a, 3_600), (a, leader, -3_600), (a, b, -3_600)];
    assert_eq!(reports(&mut cluster), sorted(wrong));
    assert_eq!(reports(&mut cluster), [], "once");
    cluster.ahead.clear();
    let right = vec![(leader, a, 0), (b, a, 0), (a, leader, 0), (a, b, 0)];
    assert_eq!(reports(&mut cluster), sorted(right));
}
