//! Webhooks of a cluster. The tests play the receiver.

use crate::{
    outdated_permissions::{User, users, with_login},
    three_nodes::{cluster, leader_first, secs},
};
use base::{Duration, Engine};
use sim::{Fault, World, WorldSettings};
use std::sync::Arc;
use webhook::{Event, Filter};

/// A cluster with a webhook for `prod`, and the administrator at a follower.
fn start(seed: u64, engine: Engine) -> (World, User) {
    let filter = Filter { namespaces: vec!["prod".to_owned()], ..Filter::default() };
    let webhooks = [("chat".into(), filter)].into();
    let mut world = cluster(seed, WorldSettings { engine, webhooks, ..with_login() });
    let [_, follower, _] = leader_first(&world);
    let admin = User::log_in(&mut world, follower, "nacos", "simulated");
    (world, admin)
}

/// Accepts all events for some seconds.
fn receive(world: &mut World, seconds: u64) -> Vec<Arc<Event>> {
    let mut received = Vec::new();
    for _ in 0..seconds * 10 {
        world.run(Duration::from_millis(100));
        for machine in 0..3 {
            let Some(host) = world.host(machine) else { continue };
            for delivery in host.deliveries.take() {
                host.delivered(world.clocks(machine), delivery.webhook, Ok(()));
                received.push(delivery.event);
            }
        }
    }
    assert!(world.violations().is_empty(), "{:?}", world.violations());
    received
}

fn lines(events: &[Arc<Event>]) -> Vec<String> {
    let line = |it: &Arc<Event>| format!("{} {} {} {}", it.actor, it.kind, it.resource, it.detail);
    events.iter().map(|event| line(event).trim().to_owned()).collect()
}

fn publish(world: &mut World, user: &User, name: &str) -> String {
    user.succeed(world, &format!("PUT /v1/configs/{name}?namespace=prod&group=G secret"));
    format!("nacos config.publish prod/G/{name}")
}

#[test]
fn pending_events_survive_failover_and_full_restart() {
    for (seed, engine) in (1..).zip(Engine::ALL) {
        let (mut world, admin) = start(seed, engine);
        let first = publish(&mut world, &admin, "a");
        assert_eq!(lines(&receive(&mut world, 3)), [first]);

        // The receiver hangs, and the leader dies with an event in flight.
        let before = world.now();
        let pending = ["b", "c"].map(|name| publish(&mut world, &admin, name));
        assert!(world.now().since(before) < Duration::from_millis(200));
        let [leader, ..] = leader_first(&world);
        let in_flight = world.host(leader).expect("it runs").deliveries.take();
        world.stay_down(leader);
        world.plan_on(leader, world.now(), Fault::Kill);
        let received = receive(&mut world, 8);
        assert_eq!(lines(&received), pending);
        assert_eq!(received[0].id(), in_flight[0].event.id());

        let last = publish(&mut world, &admin, "d");
        for machine in (0..3).filter(|machine| *machine != leader) {
            world.plan_on(machine, world.now(), Fault::Kill);
        }
        assert_eq!(lines(&receive(&mut world, 15)), [last]);
    }
}

#[test]
fn partitioned_leader_announces_only_committed_changes() {
    let (mut world, admin) = start(4, Engine::Raft);
    let [leader, one, other] = leader_first(&world);
    let isolated = User::log_in(&mut world, leader, "nacos", "simulated");
    let committed = publish(&mut world, &admin, "a");
    world.split(&[&[leader], &[one, other]]);
    isolated.send(&mut world, "PUT /v1/configs/lost?namespace=prod secret");
    assert_eq!(lines(&receive(&mut world, 5)), [&*committed; 2], "once from each leader");
    world.heal_network();
    assert!(receive(&mut world, 10).is_empty());
    assert!(admin.succeed(&mut world, "GET /v1/webhooks").contains(r#""pending":0"#));
}

#[test]
fn changes_and_automatic_rollbacks_are_announced() {
    let (mut world, admin) = start(5, Engine::Raft);
    let instance = "/nacos/v1/ns/instance?namespaceId=prod&serviceName=web&ip=127.0.0.9&port=80";
    let rollout = "/v1/configs/a/rollout?namespace=prod&group=G";
    let guarded = r#"{"content":"3","steps":[100],"interval_ms":60000,"guard":{"service":"DEFAULT_GROUP@@web","max_unhealthy":0}}"#;
    for request in [
        "POST /nacos/v1/cs/configs?tenant=prod&group=G&dataId=a&content=1",
        "PUT /v1/configs/other?namespace=dev 1",
        "DELETE /nacos/v1/cs/configs?tenant=prod&group=G&dataId=absent",
        &format!(r#"POST {rollout} {{"content":"2","steps":[100],"interval_ms":1000}}"#),
        &format!("POST {instance}"),
        &format!("POST {rollout} {guarded}"),
        &format!("DELETE {instance}"),
        "GET /v1/status",
        "DELETE /v1/configs/a?namespace=prod&group=G",
    ] {
        admin.succeed(&mut world, request);
        world.run(secs(4));
    }
    let expected = [
        "nacos config.publish prod/G/a",
        "nacos config.rollout.start prod/G/a",
        "nacos config.rollout.complete prod/G/a",
        "nacos config.publish prod/G/a",
        "nacos config.rollout.start prod/G/a",
        "nacos config.rollout.rollback prod/G/a unhealthy instances: 1",
        "nacos config.remove prod/G/a",
    ];
    assert_eq!(lines(&receive(&mut world, 2)), expected);
}

#[test]
fn reviews_and_bypasses_are_announced_with_reasons() {
    let (mut world, _) = start(6, Engine::Raft);
    let (admin, eve) = users(&mut world, "ROLE_ADMIN");
    let put = |query| format!("PUT /v1/configs/a?namespace=prod&group=G&{query} secret-{query}");
    let protect = "PUT /v1/namespaces/prod/protection";
    admin.succeed(&mut world, r#"PUT /v1/namespaces/prod {"name":"prod"}"#);
    for (user, request, kind, detail) in [
        (&admin, protect, "namespace.protect", ""),
        (&eve, &put("request=one"), "config.request.create", r#"request=1 author=eve note="one""#),
        (&admin, "POST /v1/change-requests/1/approve", "config.request.approve", "request=1"),
        (&eve, &put("request=two"), "config.request.create", "request=2"),
        (
            &admin,
            r#"POST /v1/change-requests/2/reject {"comment":"no"}"#,
            "config.request.reject",
            r#""no""#,
        ),
        (&eve, &put("request=three"), "config.request.create", "request=3"),
        (&eve, "POST /v1/change-requests/3/withdraw", "config.request.withdraw", "request=3"),
        (&admin, &put("bypass=outage"), "config.bypass", "outage"),
        (
            &admin,
            "DELETE /v1/configs/a/history?namespace=prod&group=G&bypass=leak",
            "config.history.purge",
            "leak",
        ),
        (
            &admin,
            "DELETE /v1/namespaces/prod/protection?reason=trial",
            "namespace.unprotect",
            "trial",
        ),
        (&admin, "DELETE /v1/configs/a?namespace=prod&group=G", "config.remove", ""),
        (&admin, protect, "namespace.protect", ""),
        (&admin, "DELETE /v1/namespaces/prod?reason=closed", "namespace.remove", "closed"),
    ] {
        let reply = user.send(&mut world, request).expect("a reply");
        let received = lines(&receive(&mut world, 1));
        let [line, effects @ ..] = &received[..] else {
            panic!("{request}: {received:?} after {}", reply.text)
        };
        assert!(line.contains(&format!(" {kind} prod")) && line.contains(detail), "{line}");
        assert!(!line.contains("secret"), "{line}");
        let publishes = usize::from(matches!(kind, "config.request.approve" | "config.bypass"));
        assert_eq!(effects, vec!["nacos config.publish prod/G/a"; publishes], "{request}");
    }
}

#[test]
fn protected_removals_and_reverts_are_announced_by_type() {
    let (mut world, _) = start(9, Engine::Raft);
    let (admin, eve) = users(&mut world, "ROLE_ADMIN");
    admin.succeed(&mut world, r#"PUT /v1/namespaces/prod {"name":"prod"}"#);
    publish(&mut world, &admin, "a");
    admin.succeed(&mut world, "PUT /v1/namespaces/prod/protection");
    let remove = "DELETE /v1/configs/a?namespace=prod&group=G";
    eve.send(&mut world, &format!("{remove}&request=why")).expect("a reply");
    receive(&mut world, 2);
    let mut announce = |request: &str, effect: &str| {
        admin.succeed(&mut world, request);
        let events = receive(&mut world, 2);
        assert_eq!(lines(&events[1..]), [format!("nacos {effect} prod/G/a")]);
        assert_ne!(events[0].id(), events[1].id());
        events[1].index.0
    };
    let revision = announce("POST /v1/change-requests/1/approve", "config.remove");
    announce(&format!("POST /v1/config-changes/{revision}/revert?bypass=why"), "config.publish");
    announce(&format!("{remove}&bypass=why"), "config.remove");
}

#[test]
fn access_change_without_effect_is_not_reported_as_done() {
    let (mut world, admin) = start(8, Engine::Raft);
    admin.succeed(&mut world, r#"PUT /v1/namespaces/prod {"name":"prod"}"#);
    let protect = "PUT /v1/namespaces/prod/protection";
    for request in [protect, protect, "DELETE /v1/namespaces/prod"] {
        admin.send(&mut world, request).expect("a reply");
    }
    assert_eq!(lines(&receive(&mut world, 3)), ["nacos namespace.protect prod"]);
    for (result, counts) in [("ok", [1, 0]), ("unchanged", [1, 0]), ("failed", [0, 1])] {
        let search = format!("GET /v1/audit?event=namespace.&result={result}");
        let records = admin.succeed(&mut world, &search);
        let count = |action: &str| records.matches(action).count();
        assert_eq!(["namespace.protect", "namespace.remove"].map(count), counts, "{records}");
    }
}

/// Sends three batches, of which the last changes nothing. Returns the events of these types.
fn events_of_batches(types: &str) -> Vec<Arc<Event>> {
    let filter = Filter { events: vec![types.to_owned()], ..Filter::default() };
    let webhooks = [("chat".into(), filter)].into();
    let mut world = cluster(7, WorldSettings { webhooks, ..with_login() });
    let [_, follower, _] = leader_first(&world);
    let admin = User::log_in(&mut world, follower, "nacos", "simulated");
    let put = |name, content| format!(r#"{{"data_id":"{name}","content":"{content}"}}"#);
    let remove = |name| format!(r#"{{"data_id":"{name}","remove":true}}"#);
    for batch in [
        [put("a", 1), put("b", 1)].join(","),
        [remove("a"), put("b", 2), remove("absent")].join(","),
        remove("unknown"),
    ] {
        admin.succeed(&mut world, &format!("POST /v1/configs [{batch}]"));
    }
    let records = admin.succeed(&mut world, "GET /v1/audit?event=config.&result=ok");
    assert!(records.contains("/a (removed)"), "{records}");
    assert!(!records.contains("/absent") && !records.contains("/unknown"), "{records}");
    receive(&mut world, 3)
}

#[test]
fn batch_announces_exactly_its_changes_by_type() {
    let removal = "nacos config.remove public/DEFAULT_GROUP/a";
    assert_eq!(lines(&events_of_batches("config.remove")), [removal]);
    let all = events_of_batches("config.*");
    assert_eq!(lines(&all[1..]), ["nacos config.publish public/DEFAULT_GROUP/b", removal]);
    assert_eq!(all[1].index, all[2].index);
    assert_ne!(all[1].id(), all[2].id());
}
