//! Conditional writes that race with each other, before and after an upgrade is finalized.

use super::Cluster;
use crate::tests::{config_key, service};
use access::{Change, Namespace};
use base::{Duration, NodeId};
use config::{Action, Author, Details, DetailsPatch, GrayName, GrayRule};
use edge::{Condition, Object, Reply, Request, Version};
use testkit::Subject;

const HASH: &str = "$2a$10$EuWPZHzz32dJN7jexM34MOeYirDdFAZm2kuWj7VEOJhhZkDrxfvUu";

fn write(action: Action) -> Request {
    Request::Config(config::Request::write(action, Author::default()))
}

fn publish(content: &str) -> Request {
    write(Action::publish(config_key("k"), content.into(), None, DetailsPatch::default()))
}

fn publish_gray(content: &str) -> Request {
    let rule = GrayRule::Beta("10.0.0.1".into());
    write(Action::publish_gray(config_key("k"), rule, content.into(), None, Details::default()))
}

fn change(change: Change) -> Request {
    Request::Access(access::Request::Change(change))
}

fn create_user() -> Request {
    change(Change::CreateUser { name: "bob".into(), password_hash: HASH.into() })
}

fn grant(role: &str) -> Request {
    change(Change::Grant { user: "bob".into(), role: role.into() })
}

fn set_threshold(share: f64) -> Request {
    let (service, protect_threshold) = (service(), Some(share));
    Request::Naming(naming::Request::PatchService { service, protect_threshold, metadata: None })
}

fn acquire(owner: &str) -> Request {
    let (key, owner, ttl) = ("job".into(), owner.into(), Duration::from_secs(60));
    Request::Lock(lock::Request::Acquire { key, owner, ttl, wait: Duration::from_secs(30) })
}

fn conditional(object: &Object, version: Version, write: Request) -> Request {
    let conditions = vec![Condition { object: object.clone(), version }];
    Request::Conditional { conditions, write: Box::new(write) }
}

impl Cluster {
    /// Sends all requests at the same instant, each to another node.
    fn race(&mut self, requests: Vec<Request>) -> Vec<Reply> {
        self.replies.clear();
        for (node, request) in (1..).zip(requests) {
            self.ask(NodeId(node), request);
        }
        self.wait(Duration::from_millis(500));
        self.replies.drain(..).map(|(_, reply)| reply).collect()
    }

    /// The version on which all nodes agree.
    fn agreed_version(&self, object: &Object) -> Version {
        let mut versions = self.nodes.values().map(|node| node.planes.version_of(object));
        let first = versions.next().expect("a node");
        assert!(versions.all(|other| other == first), "{object}");
        first
    }
}

fn started(nodes: &[&str]) -> Cluster {
    let mut cluster = Cluster::new(1, false);
    cluster.run_step(nodes);
    cluster.wait(Duration::from_secs(6));
    cluster
}

fn unmet(replies: &[Reply]) -> Vec<Version> {
    let current =
        |reply: &Reply| if let Reply::Unmet(it) = reply { Some(it.current) } else { None };
    replies.iter().filter_map(current).collect()
}

#[test]
fn of_two_writes_for_one_version_only_one_is_applied() {
    let describe = |text: &str| {
        let (id, description) = ("team".into(), Some(text.into()));
        change(Change::PatchNamespace { id, name: None, description })
    };
    let namespace = Namespace { name: "Team".into(), description: "".into() };
    let create_namespace = change(Change::CreateNamespace { id: "team".into(), namespace });
    let release = || Request::Lock(lock::Request::Release { key: "job".into(), token: None });
    let beta = Object::Gray(config_key("k"), GrayName::Beta);
    for (object, before, writes) in [
        (Object::Config(config_key("k")), vec![], [publish("a"), publish("b")]),
        (Object::Config(config_key("k")), vec![publish("a")], [publish("b"), publish("c")]),
        (beta, vec![publish_gray("a")], [publish_gray("b"), publish_gray("c")]),
        (Object::Grays(config_key("k")), vec![], [publish_gray("a"), publish_gray("b")]),
        (Object::User("bob".into()), vec![], [create_user(), create_user()]),
        (Object::User("bob".into()), vec![create_user()], [grant("a"), grant("b")]),
        (Object::Role("a".into()), vec![create_user()], [grant("a"), grant("a")]),
        (Object::Namespace("team".into()), vec![create_namespace], [describe("a"), describe("b")]),
        (Object::Service(service()), vec![], [set_threshold(0.1), set_threshold(0.2)]),
        // The first release passes the lock to the waiter, who must keep it.
        (Object::Lock("job".into()), vec![acquire("a"), acquire("b")], [release(), release()]),
    ] {
        let mut cluster = started(&["nodes", "3"]);
        for request in before {
            cluster.race(vec![request]);
        }
        let seen = cluster.agreed_version(&object);
        let replies = cluster.race(writes.map(|it| conditional(&object, seen, it)).into());
        let current = cluster.agreed_version(&object);
        assert!(current != seen && current != Version::ABSENT, "{object}: {replies:?}");
        assert_eq!(unmet(&replies), [current], "{object}: {replies:?}");
    }
}

#[test]
fn node_that_lags_cannot_promote_a_replaced_gray_version() {
    let mut cluster = started(&["nodes", "3"]);
    cluster.race(vec![publish("5"), publish_gray("10")]);
    let beta = Object::Gray(config_key("k"), GrayName::Beta);
    let seen = cluster.agreed_version(&beta);
    let promote = Action::PromoteGray { key: config_key("k"), name: GrayName::Beta, cas_md5: None };
    let (leader, follower) = (cluster.named("leader"), cluster.named("a"));
    cluster.ask(leader, publish_gray("90"));
    cluster.ask(follower, conditional(&beta, seen, write(promote)));
    cluster.wait(Duration::from_millis(500));
    assert_eq!(cluster.replies.iter().filter(|it| matches!(it.1, Reply::Unmet(_))).count(), 1);
    assert!(cluster.seen.values().all(|seen| seen.configs["k"] == "5"));
}

#[test]
fn before_finalization_the_receiving_node_checks() {
    let mut cluster = started(&["nodes", "3", "mixed"]);
    let config = Object::Config(config_key("k"));
    let created = cluster.race(vec![conditional(&config, Version::ABSENT, publish("a"))]);
    assert_eq!((created.len(), unmet(&created)), (1, vec![]));
    let again = cluster.race(vec![conditional(&config, Version::ABSENT, publish("b"))]);
    assert_eq!(unmet(&again), [cluster.agreed_version(&config)]);
    assert!(cluster.seen.values().all(|seen| seen.configs["k"] == "a"));
    // An entry with a condition would have put protocol 7 in use, and ruled out a rollback.
    assert!(cluster.nodes.values().all(|node| node.planes.membership.protocol_in_use() == 6));
}
