//! Tests of explanations. Each case gives journal events and a current state, and checks the
//! resulting sentence.

use super::fake::{event, events, subject};
use crate::{
    event_data,
    explanation::{InstanceFacts, Timeline, explain_config, explain_instance, explain_lock},
};
use base::NodeId;
use journal::{Cause, Event, EventId, Kind, Subject};
use naming::Instance;
use std::collections::BTreeMap;

const NOW_MS: u64 = 1_795_232_695_824;
const BY: Cause = Cause::Connection(super::fake::CONNECTION);

fn explain(events: &[Event], dropped: u64, listed: Option<&Instance>) -> String {
    let facts = InstanceFacts { listed: listed.map(Into::into), ..InstanceFacts::default() };
    let subject = subject();
    let timeline = Timeline {
        node: NodeId(1),
        now_ms: NOW_MS,
        subject: &subject,
        events,
        dropped,
        silent: &[],
        names: &membership::Names::default(),
    };
    explain_instance(&timeline, "10.0.0.1:8080", &facts).sentence(NOW_MS, NOW_MS)
}

fn instance() -> Instance {
    Instance {
        ip: "10.0.0.1".into(),
        port: 8080,
        cluster_name: "DEFAULT".into(),
        weight: 1.0,
        healthy: true,
        enabled: true,
        ephemeral: true,
        metadata: BTreeMap::new().into(),
        instance_id: None,
    }
}

#[test]
fn listed_instance_is_explained() {
    let registered = event(30, BY, Kind::Registered, subject());
    let anew = event(10, BY, Kind::Registered, subject());
    assert_eq!(
        explain(&[registered.clone(), anew], 0, Some(&instance())),
        "n1 lists 10.0.0.1:8080 since 03:44:25 UTC (30 s ago); \
         registered by connection 1-b007-7."
    );
    let silent = event(5, Cause::Timer, Kind::BecameUnhealthy, subject());
    let ill = Instance { healthy: false, enabled: false, weight: 0.0, ..instance() };
    assert_eq!(
        explain(&[registered.clone(), silent], 0, Some(&ill)),
        "n1 lists 10.0.0.1:8080 since 03:44:25 UTC (30 s ago); registered by connection 1-b007-7. \
         It is unhealthy since 03:44:50 UTC (5 s ago): no beat came; it will be removed unless one \
         comes. It is disabled: callers do not see it. Its weight is 0: it gets no traffic."
    );
    for (cause, client) in [(Cause::Peer(NodeId(2)), "a client of n2"), (Cause::Timer, "a client")]
    {
        let forwarded = event(30, cause, Kind::Registered, subject());
        let text = explain(&[forwarded], 0, Some(&instance()));
        assert!(text.ends_with(&format!("; registered by {client}.")), "{text}");
    }
    let persistent = Instance { healthy: false, ephemeral: false, ..instance() };
    let failed = event(5, Cause::Timer, Kind::BecameUnhealthy, subject());
    let text = explain(&[registered.clone(), failed], 0, Some(&persistent));
    assert!(
        text.ends_with(" It is unhealthy since 03:44:50 UTC (5 s ago): its health checks failed."),
        "{text}"
    );
    let set = event(5, Cause::Log(base::LogIndex(7)), Kind::BecameUnhealthy, subject());
    let text = explain(&[registered.clone(), set], 0, Some(&persistent));
    assert!(text.contains(" It is unhealthy: it was registered or set so, "), "{text}");
    let orphaned = event(2, Cause::Timer, Kind::Orphaned, subject());
    let text = explain(&[registered, orphaned], 0, Some(&instance()));
    assert_eq!(
        text,
        "n1 lists 10.0.0.1:8080 since 03:44:25 UTC (30 s ago); registered by connection 1-b007-7. \
         Its owner was unreachable at 03:44:53 UTC (2 s ago): it will be hidden unless its owner or \
         its client returns."
    );
    assert_eq!(
        explain(&[], 12, Some(&instance())),
        "n1 lists 10.0.0.1:8080; its registration is unknown: the journals have dropped 12 older \
         events."
    );
}

/// The event as recorded by another node.
fn of_node(node: u64, event: Event) -> Event {
    Event { id: EventId { node: NodeId(node), ..event.id }, ..event }
}

/// A restarted node considers every instance an orphan until its owner node connects. The resulting
/// orphan events must not affect the explanation of another node.
#[test]
fn restart_of_other_node_does_not_change_explanation() {
    let events = [
        event(30, BY, Kind::Registered, subject()),
        of_node(3, event(9, Cause::Start, Kind::Started, Subject::Node)),
        of_node(3, event(8, Cause::Start, Kind::Orphaned, subject())),
        of_node(3, event(1, Cause::Timer, Kind::OrphanHidden, subject())),
    ];
    assert_eq!(
        explain(&events, 0, Some(&instance())),
        "n1 lists 10.0.0.1:8080 since 03:44:25 UTC (30 s ago); registered by connection 1-b007-7."
    );
}

#[test]
fn orphan_listed_for_long_has_its_owner_back() {
    let registered = of_node(2, event(60, BY, Kind::Registered, subject()));
    let orphaned = event(16, Cause::Timer, Kind::Orphaned, subject());
    assert_eq!(
        explain(&[registered.clone(), orphaned], 0, Some(&instance())),
        "n1 lists 10.0.0.1:8080 since 03:43:55 UTC (60 s ago); registered by connection 1-b007-7."
    );
    let hidden = event(16, Cause::Timer, Kind::OrphanHidden, subject());
    assert_eq!(
        explain(&[registered, hidden], 0, Some(&instance())),
        "n1 lists 10.0.0.1:8080; last registered at 03:43:55 UTC (60 s ago) by connection 1-b007-7."
    );
}

/// The node that recorded the removal has restarted since.
#[test]
fn lost_removal_is_explained_by_restart_and_list() {
    let service =
        Subject::Service { namespace: "public".into(), service: "DEFAULT_GROUP@@web".into() };
    let listed = |seconds_ago, instances| {
        let list = Kind::Listed { version: 7, instances };
        event(seconds_ago, Cause::Peer(NodeId(3)), list, service.clone())
    };
    let restarted = of_node(3, event(20, Cause::Start, Kind::Started, Subject::Node));
    let events = [
        event(50, BY, Kind::Registered, subject()),
        listed(50, 2),
        of_node(2, listed(45, 9)),
        listed(40, 1),
        restarted,
        listed(10, 3),
    ];
    assert_eq!(
        explain(&events[1..], 0, None),
        "n1 does not list 10.0.0.1:8080: no event since n3 started at 03:44:35 UTC (20 s ago), and \
         a restart clears the journal. The list of n1 last shrank at 03:44:15 UTC (40 s ago), from 2 to 1."
    );
    assert_eq!(
        explain(&events, 0, None),
        "n1 does not list 10.0.0.1:8080: it was registered at 03:44:05 UTC (50 s ago) by connection \
         1-b007-7, and a later event may be lost: n3 started at 03:44:35 UTC (20 s ago), and a \
         restart clears the journal. The list of n1 last shrank at 03:44:15 UTC (40 s ago), from 2 to 1."
    );
}

#[test]
fn push_is_traced_to_registration_on_other_node() {
    let service =
        Subject::Service { namespace: "public".into(), service: "DEFAULT_GROUP@@web".into() };
    let (listed, pushed) = (
        Kind::Listed { version: 7, instances: 1 },
        Kind::Pushed { to: super::fake::CONNECTION, version: 7 },
    );
    let events = [
        of_node(2, event(5, BY, Kind::Registered, subject())),
        event(4, Cause::Peer(NodeId(2)), listed, service.clone()),
        event(3, Cause::Timer, pushed, service),
    ];
    let events =
        event_data::events(&events.iter().collect::<Vec<_>>(), &membership::Names::default());
    let cause = |index: usize| events[index].caused_by.clone().map(|cause| (cause.node, cause.id));
    assert_eq!(cause(0), None);
    assert_eq!(cause(1), Some(("n2".to_owned(), events[0].id.clone())));
    assert_eq!(cause(2), Some(("n1".to_owned(), events[1].id.clone())));
}

#[test]
fn refused_registration_is_explained() {
    let refused = event(3, BY, Kind::Refused("the token has expired".into()), subject());
    assert_eq!(
        explain(&[refused], 0, None),
        "n1 does not list 10.0.0.1:8080: its registration was refused at 03:44:52 UTC (3 s ago): the \
         token has expired."
    );
}

#[test]
fn missing_instance_is_explained() {
    assert_eq!(
        explain(&events(), 0, None),
        "n1 does not list 10.0.0.1:8080: its connection closed at 03:44:52 UTC (3 s ago) (reset by \
         peer)."
    );
    let table = [
        (
            Kind::Deregistered,
            "it was deregistered at 03:44:52 UTC (3 s ago) by connection 1-b007-7.",
        ),
        (Kind::Expired, "no beat came, so it was removed at 03:44:52 UTC (3 s ago)."),
        (
            Kind::OrphanHidden,
            "its owner was gone and its client did not reconnect, so it was hidden at \
             03:44:52 UTC (3 s ago).",
        ),
    ];
    for (kind, ending) in table {
        let text = explain(&[event(3, BY, kind, subject())], 0, None);
        assert_eq!(text, format!("n1 does not list 10.0.0.1:8080: {ending}"));
    }
    let started = event(60, Cause::Start, Kind::Started, Subject::Node);
    assert_eq!(
        explain(&[started], 0, None),
        "n1 does not list 10.0.0.1:8080: no event since n1 started at \
         03:43:55 UTC (60 s ago), and a restart clears the journal."
    );
}

#[test]
fn removed_config_explains_refused_write() {
    let key = super::fake::key();
    let subject = Subject::Config {
        namespace: "public".into(),
        group: "DEFAULT_GROUP".into(),
        data_id: "app".into(),
    };
    let log = Cause::Log(base::LogIndex(12));
    let removed = event(9, log, Kind::Removed { revision: 12 }, subject.clone());
    let refused = event(4, log, Kind::Refused("its md5 is another".into()), subject.clone());
    // A restarted node replays the log entries and records them a second time.
    let replayed = of_node(3, event(2, log, removed.kind.clone(), subject.clone()));
    let refused_again = of_node(3, event(1, log, refused.kind.clone(), subject.clone()));
    // Removing a gray version does not remove the config.
    let gray = Kind::GrayRemoved { version: "beta".into(), revision: 13 };
    let gray_removed = event(0, log, gray, subject.clone());
    let events = [removed, refused, replayed, refused_again, gray_removed];
    let timeline = Timeline {
        node: NodeId(1),
        now_ms: NOW_MS,
        subject: &subject,
        events: &events,
        dropped: 0,
        silent: &[],
        names: &membership::Names::default(),
    };
    assert_eq!(
        explain_config(&timeline, &key, None).sentence(NOW_MS, NOW_MS),
        "n1 does not have public/DEFAULT_GROUP/app: it was removed at 03:44:46 UTC (9 s ago) \
         (revision 12). A later write was refused at 03:44:51 UTC (4 s ago): its md5 is another."
    );
}

#[test]
fn held_and_free_locks_are_explained() {
    let subject = Subject::Lock("job".into());
    let log = Cause::Log(base::LogIndex(41));
    let granted = Kind::Granted { owner: "alice".into(), token: 41 };
    let granted = event(9, log, granted, subject.clone());
    let explain = |events: &[Event], view: Option<&lock::View>| {
        let timeline = Timeline {
            node: NodeId(1),
            now_ms: NOW_MS,
            subject: &subject,
            events,
            dropped: 0,
            silent: &[],
            names: &membership::Names::default(),
        };
        explain_lock(&timeline, "job", view).sentence(NOW_MS, NOW_MS)
    };
    let mut fake = super::fake::Fake::new();
    fake.put_lock();
    assert_eq!(
        explain(std::slice::from_ref(&granted), fake.lock.as_deref()),
        "n1 has the lock job held by alice with token 41 since 03:44:50 UTC (5 s ago); the lease is of 10000 ms, \
         renewed at 03:44:51 UTC (4 s ago). 2 wait for it."
    );
    let table = [
        (Kind::LeaseEnded { token: 41 }, "expired at"),
        (
            Kind::LeaseAbandoned { token: 41, why: journal::Abandonment::ConnectionClosed },
            "ended with its connection at",
        ),
        (Kind::Released { token: 41 }, "was released at"),
    ];
    for (kind, why) in table {
        let ended = event(4, log, kind, subject.clone());
        assert_eq!(
            explain(&[granted.clone(), ended], None),
            format!(
                "n1 reports the lock job as free: the lease of alice with token 41 {why} 03:44:51 UTC (4 s ago)."
            )
        );
    }
    assert_eq!(explain(&[], None), "n1 reports the lock job as free: no event since n1 started.");
}
