//! Tests the series of `trine_warnings`. `fake_shards::view` explains the layouts.

use super::{fake, fake::Fake, fake_shards, scripts::status};
use crate::Scrape;
use base::{Duration, NodeId, Now};
use edge::{CacheStatus, NodePhase};
use std::{collections::BTreeMap, sync::Arc};

/// The series of node 1 for these kinds, each as the values of its labels up to the severity.
fn series(views: &Fake, status: &edge::Status, store: CacheStatus, kinds: &str) -> Vec<String> {
    let scrape = Scrape {
        now: Now::START.after(Duration::from_secs(301)),
        status,
        views,
        cache: "default",
        stores: &[(1, store)],
        count_subscribers: &|services| vec![0; services.len()],
    };
    let mut found = Vec::new();
    for series in scrape.count_warnings().keys() {
        let labels = series.labels().into_iter().take_while(|(name, _)| *name != "severity");
        let values: Vec<String> = labels.map(|(_, value)| value).collect();
        if kinds.split(' ').any(|kind| kind == values[0]) {
            found.push(values.join(" "));
        }
    }
    found
}

fn with_shards(layout: &str) -> Fake {
    let mut views = Fake::new();
    views.shards = fake_shards::view(&layout.split(' ').collect::<Vec<_>>()).into();
    views
}

fn status_with_shards() -> edge::Status {
    let cluster = membership::View { cache: None, ..fake::three_nodes() };
    edge::Status { cluster: cluster.into(), ..status() }
}

#[test]
fn full_cache_does_not_interrupt_the_filling_limit() {
    let found = |memory_bytes, is_link_up| {
        let store = CacheStatus {
            memory_bytes,
            memory_bytes_max: 100,
            eviction: "noeviction",
            is_link_up,
            ..CacheStatus::default()
        };
        series(&Fake::new(), &status(), store, "cache-full limit-filling")
    };
    assert_eq!(found(79, None), [""; 0]);
    assert_eq!(found(90, None), ["limit-filling cache_memory"]);
    assert_eq!(found(99, None), ["cache-full", "limit-filling cache_memory"]);
    assert_eq!(found(99, Some(true)), ["limit-filling cache_memory"], "a replica rejects nothing");
}

#[test]
fn only_a_node_in_contact_reports_a_shard_as_down() {
    const KINDS: &str = "shard-down cache-down";
    let store = CacheStatus { is_cluster_down: true, ..CacheStatus::default() };
    let mut views = with_shards("1/1,2/2 2/1,1/2 down=2 reported=1");
    assert_eq!(series(&views, &status_with_shards(), store, KINDS), ["shard-down"]);
    views.state = NodePhase::Starting;
    let alone = edge::Status { leader: None, ..status_with_shards() };
    assert_eq!(series(&views, &alone, store, KINDS), ["cache-down"]);
}

#[test]
fn lost_replica_is_reported_once_and_names_its_node() {
    const KINDS: &str = "replicas-lacking replica-link-down";
    let store = CacheStatus { is_link_up: Some(false), ..CacheStatus::default() };
    let views = with_shards("1/1,2/2 2/1,3/2 3/1,1/2?");
    assert_eq!(series(&views, &status_with_shards(), store, KINDS), ["replicas-lacking n1"]);
    assert_eq!(series(&Fake::new(), &status(), store, KINDS), ["replica-link-down n1"]);
}

#[test]
fn registry_of_a_node_that_is_down_may_differ() {
    let found = |state| {
        let mut cluster = fake::three_nodes();
        cluster.members[1].state = state;
        cluster.members[1].is_linked = true;
        let lags = vec![(NodeId(2), Duration::from_secs(60))];
        let status = edge::Status { cluster: cluster.into(), lags, ..status() };
        series(&Fake::new(), &status, CacheStatus::default(), "registry-differs")
    };
    assert_eq!(found(membership::State::Alive), ["registry-differs n1, n2"]);
    assert_eq!(found(membership::State::Down), [""; 0]);
}

#[test]
fn silent_link_is_down_and_no_registry_difference() {
    let mut cluster = fake::three_nodes();
    cluster.members[1].is_linked = true;
    cluster.members[1].unreachable = vec![NodeId(1)];
    let lags = vec![(NodeId(2), Duration::from_secs(60))];
    let status = edge::Status { cluster: cluster.into(), lags, ..status() };
    let found = series(&Fake::new(), &status, CacheStatus::default(), "link-down registry-differs");
    assert_eq!(found, ["link-down n1, n2"]);
}

#[test]
fn damaged_tables_and_an_old_backup_have_series() {
    let found = |status: edge::Status| {
        series(&Fake::new(), &status, CacheStatus::default(), "tables-damaged backup-behind")
    };
    let unsaved_since = |seconds| Some(Now::START.after(Duration::from_secs(seconds)).instant);
    assert_eq!(found(edge::Status { unsaved_since: unsaved_since(1), ..status() }), [""; 0]);
    let behind = edge::Status { unsaved_since: unsaved_since(0), ..status() };
    assert_eq!(found(behind), ["backup-behind"]);
    assert_eq!(found(edge::Status { tables_damaged: true, ..status() }), ["tables-damaged n1"]);
}

#[test]
fn many_disabled_services_hide_no_unhealthy_one() {
    let mut found = vec![fake::service(1, &["-10.0.0.1:80"]); 150];
    found.push(fake::service(1, &["!10.0.0.1:80"]));
    let (unhealthy, disabled) = crate::warnings::split_services(found);
    assert_eq!((unhealthy.len(), disabled.len()), (1, 100));
}

/// Otherwise one alert would stand for both caches, and one fault would hide the other.
#[test]
fn each_cache_has_its_own_series() {
    let views = with_shards("1/1,2/2 2/1,1/2 down=2 reported=1");
    let scrape = Scrape {
        now: Now::START,
        status: &status_with_shards(),
        views: &views,
        cache: "queue",
        stores: &[(1, CacheStatus { is_cluster_down: true, ..CacheStatus::default() })],
        count_subscribers: &|services| vec![0; services.len()],
    };
    let counts = scrape.count_warnings();
    let labels = counts.keys().map(|it| BTreeMap::from_iter(it.labels()));
    let found: Vec<_> =
        labels.filter_map(|it| Some(format!("{} {}", it["kind"], it.get("cache")?))).collect();
    for expected in ["cache-down queue", "shard-down default"] {
        assert!(found.iter().any(|it| it == expected), "{found:?}");
    }
}

#[test]
fn two_of_four_voters_on_one_host_are_reported() {
    let found = |role| {
        let mut cluster = fake::three_nodes();
        let fourth = membership::Member { node: NodeId(4), role, ..cluster.members[0].clone() };
        cluster.members.push(fourth);
        for (member, peer) in cluster.members.iter_mut().zip(["a:1", "b:1", "c:1", "a:2"]) {
            member.peer = membership::Address::new(peer).ok();
        }
        cluster.members[..3].iter_mut().for_each(|it| it.role = membership::Role::Voter);
        let status = edge::Status { cluster: cluster.into(), ..status() };
        series(&Fake::new(), &status, CacheStatus::default(), "voters-on-one-host")
    };
    assert_eq!(found(membership::Role::Voter), ["voters-on-one-host"]);
    assert_eq!(found(membership::Role::Learner), [""; 0]);
}

#[test]
fn permission_for_all_caches_is_reported_once_there_are_two() {
    let found = |resource: &str, caches: &[&str]| {
        let mut views = with_shards("1/1,2/2");
        let map = Arc::make_mut(&mut Arc::make_mut(&mut views.shards).map);
        map.caches.extend(caches.iter().map(|name| ((*name).into(), shards::Policy::default())));
        let mut access = access::View::empty();
        let permission = access::Permission { resource: resource.into(), action: "rw".into() };
        access.users.insert("app".into(), access::User::new("hash".into()));
        access.roles.insert("app".into(), ["app".into()].into());
        access.permissions.insert("app".into(), [permission].into());
        views.access = access.into();
        !series(&views, &status_with_shards(), CacheStatus::default(), "cache-shared").is_empty()
    };
    assert!(found("cache/a:*", &["queue"]) && found("cache-acl/on ~a:* +get", &["queue"]));
    assert!(!found("cache@queue/*", &["queue"]) && !found("cache-acl/off ~* +get", &["queue"]));
    assert!(!found("cache/*", &[]));
}
