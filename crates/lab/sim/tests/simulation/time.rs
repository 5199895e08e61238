//! Things that expire do so in time, and never because of one wrong clock.

use crate::{
    outdated_permissions::{User, with_login},
    three_nodes::{call, cluster, leader_first, secs},
};
use edge::{Certificate, CertificateUse};
use http::{Method, StatusCode};
use sim::{Fault, World, WorldSettings};

const DAY_MS: i64 = 24 * 3_600_000;
const YEAR_MS: i64 = 365 * DAY_MS;

fn jump(world: &mut World, machine: usize, by_ms: i64) {
    world.plan_on(machine, world.now(), Fault::ClockJump(by_ms));
    world.run(secs(1) / 1000);
}

fn pass_days(world: &mut World, days: i64) {
    for machine in 0..3 {
        jump(world, machine, days * DAY_MS);
    }
    world.run(secs(5));
}

fn publish(world: &mut World, machine: usize, key: &str, versions: std::ops::Range<u32>) {
    for version in versions {
        let path =
            format!("/nacos/v1/cs/configs?group=DEFAULT_GROUP&dataId={key}&content={version}");
        call(world, machine, Method::POST, &path, "");
    }
}

fn history_len(world: &mut World, key: &str) -> u64 {
    world.run(secs(3));
    let path = format!("/nacos/v1/cs/history?search=accurate&group=DEFAULT_GROUP&dataId={key}");
    call(world, 0, Method::GET, &path, "")["totalCount"].as_u64().expect("a count")
}

#[test]
fn history_expires_30_days_after_replacement() {
    let mut world = cluster(1, WorldSettings::default());
    publish(&mut world, 0, "kept", 0..1);
    publish(&mut world, 0, "removed", 0..2);
    pass_days(&mut world, 31);
    publish(&mut world, 1, "kept", 1..15);
    call(&mut world, 1, Method::DELETE, "/v1/configs/removed", "");
    pass_days(&mut world, 29);
    assert_eq!(["kept", "removed"].map(|key| history_len(&mut world, key)), [15, 3]);
    pass_days(&mut world, 2);
    assert_eq!(["kept", "removed"].map(|key| history_len(&mut world, key)), [10, 0]);
}

#[test]
fn one_wrong_clock_deletes_nothing() {
    for (rank, by_ms) in [(1, YEAR_MS), (0, YEAR_MS), (1, -YEAR_MS), (0, -YEAR_MS)] {
        let mut world = cluster(2, WorldSettings::default());
        let wrong = leader_first(&world)[rank];
        let right = leader_first(&world)[2];
        let client = world.add_manual_client(vec![right], &["web"]);
        world.register(client, "web");
        call(&mut world, right, Method::POST, "/v1/cluster/join-token", "{}");
        publish(&mut world, right, "unrelated", 0..12);
        jump(&mut world, wrong, by_ms);
        publish(&mut world, wrong, "removed", 0..12);
        call(&mut world, wrong, Method::DELETE, "/v1/configs/removed", "");
        world.run(secs(20));
        publish(&mut world, right, "unrelated", 12..13);

        let case = format!("node {rank}, {by_ms} ms");
        let lengths = ["unrelated", "removed"].map(|key| history_len(&mut world, key));
        assert_eq!(lengths, [13, 13], "{case}");
        for machine in 0..3 {
            assert_eq!(world.listed(machine, "web").expect("a list").len(), 1, "{case}");
        }
        let members = call(&mut world, right, Method::GET, "/v1/cluster/members", "");
        assert_eq!(members["tokens"].as_array().map(Vec::len), Some(1), "{case}");
    }
}

#[test]
fn clock_jump_of_single_node_deletes_nothing() {
    let mut world = World::new(3, WorldSettings::default(), false);
    assert!(world.run_until(secs(10), World::is_ready));
    publish(&mut world, 0, "key", 0..12);
    jump(&mut world, 0, YEAR_MS);
    publish(&mut world, 0, "key", 12..13);
    assert_eq!(history_len(&mut world, "key"), 13);
}

#[test]
fn lease_ends_on_time_although_leader_changes() {
    let mut world = cluster(4, WorldSettings::default());
    let status = |world: &mut World, machine| {
        world.request(machine, Method::GET, "/v1/locks/job", secs(5)).expect("a reply").status
    };
    let [leader, follower, _] = leader_first(&world);
    call(&mut world, follower, Method::PUT, "/v1/locks/job", r#"{"owner": "a", "ttl_ms": 20000}"#);
    world.run(secs(12));
    world.stay_down(leader);
    world.plan_on(leader, world.now(), Fault::Kill);
    world.run(secs(7));
    assert_eq!(status(&mut world, follower), StatusCode::OK);
    world.run(secs(2));
    assert_eq!(status(&mut world, follower), StatusCode::NOT_FOUND);
}

#[test]
fn tokens_stay_valid_beside_one_wrong_clock() {
    for (hours, restarts) in [(8, true), (8, false), (-8, true), (-8, false)] {
        let mut world = cluster(5, with_login());
        let mut early = User::log_in(&mut world, 0, "nacos", "simulated");
        world.run(secs(3));
        jump(&mut world, 2, hours * 3_600_000);
        if restarts {
            world.plan_on(2, world.now(), Fault::Kill);
            assert!(world.run_until(secs(1), |world| !world.serves(2)));
            assert!(world.run_until(secs(30), |world| world.serves(2)));
            // It serves its own data at once, and needs a few round trips to hear the other clocks.
            world.run(secs(1) / 10);
        }
        early.machine = 2;
        early.succeed(&mut world, "POST /nacos/v1/ns/instance?serviceName=web&ip=10.9.0.1&port=1");
        let mut late = User::log_in(&mut world, 2, "nacos", "simulated");
        late.machine = 0;
        world.run(secs(3));
        let list = late.succeed(&mut world, "GET /nacos/v1/ns/instance/list?serviceName=web");
        assert!(list.contains("10.9.0.1"), "{list}");
        let warnings = late.succeed(&mut world, "GET /v1/warnings");
        assert_eq!(warnings.matches("clock-wrong").count(), 1, "{warnings}");
        assert!(warnings.contains(if hours > 0 { "8h ahead" } else { "8h behind" }), "{warnings}");

        jump(&mut world, 2, -hours * 3_600_000);
        assert!(!early.succeed(&mut world, "GET /v1/warnings").contains("clock-wrong"));
        pass_days(&mut world, 1);
        let reply = early.send(&mut world, "GET /v1/warnings").expect("a reply");
        assert_eq!(reply.status, StatusCode::UNAUTHORIZED);
    }
}

fn install_peer_certificate(world: &mut World, machine: usize, days_left: i64) {
    let now = world.clocks(machine);
    let in_days = |days| now.unix_ms.saturating_add_signed(days * DAY_MS);
    let certificate = Certificate {
        used_by: CertificateUse::Nodes,
        renewal_ms: in_days(days_left - 14),
        end_ms: in_days(days_left),
    };
    world.host(machine).expect("it runs").set_certificates(now, vec![certificate]);
}

#[test]
fn node_that_starts_with_expired_certificate_takes_no_provider() {
    let mut world = cluster(6, WorldSettings::default());
    for (days_left, kinds) in
        [(15, &[][..]), (13, &["certificate-expiring"]), (-1, &["certificate-expired"])]
    {
        install_peer_certificate(&mut world, 2, days_left);
        world.run(secs(2));
        let warnings = call(&mut world, 0, Method::GET, "/v1/warnings", "");
        let items = warnings["items"].as_array().expect("a list");
        assert!(
            items.iter().map(|it| it["kind"].as_str().expect("text")).eq(kinds.iter().copied()),
            "{warnings}"
        );
        assert!(world.reports_ready(2), "its links stay up");
    }
    world.plan_on(2, world.now(), Fault::Kill);
    assert!(world.run_until(secs(1), |world| world.host(2).is_none()));
    world.split(&[&[0, 1], &[2]]);
    assert!(world.run_until(secs(30), |world| world.host(2).is_some()));
    install_peer_certificate(&mut world, 2, -1);
    assert!(!world.run_until(secs(120), |world| world.serves(2) || world.reports_ready(2)));
    let provider = world.add_manual_client(vec![2, 1], &["web"]);
    world.register(provider, "web");
    world.run(secs(20));
    assert_eq!(world.listed(0, "web").expect("a list").len(), 1);

    install_peer_certificate(&mut world, 2, 365);
    world.heal_network();
    assert!(world.run_until(secs(20), |world| world.serves(2)));
    assert_eq!(world.listed(2, "web").expect("a list").len(), 1);
}
