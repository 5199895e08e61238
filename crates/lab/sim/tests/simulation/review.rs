//! Change requests while leaders fail, and at a node that lags behind.

use crate::{
    outdated_permissions::{User, slow_down_disk, users, with_login},
    three_nodes::{cluster, leader_first, secs},
};
use base::Duration;
use http::StatusCode;
use serde_json::{Value, json};
use sim::{Fault, World};

const PROTECT: &str = "PUT /v1/namespaces/public/protection";
const ROUNDS: u64 = 6;

fn read(world: &mut World, user: &User, path: &str) -> Value {
    serde_json::from_str(&user.succeed(world, &format!("GET /v1/{path}"))).expect("JSON")
}

fn submit(world: &mut World, author: &User, content: u64) {
    let changes = ["a", "b"].map(|id| json!({"data_id": id, "content": content.to_string()}));
    let reply = author
        .send(world, &format!("POST /v1/configs?request=why {}", json!(changes)))
        .expect("a reply");
    assert_eq!(reply.status, StatusCode::ACCEPTED, "{}", reply.text);
}

fn recover(world: &mut World) {
    world.run(secs(5));
    assert!(world.run_until(secs(60), |world| world.is_ready() && world.leader().is_some()));
}

/// In each round, the leader dies at another moment of the approval, and the reviewer then repeats
/// it.
#[test]
fn approval_applies_exactly_once_across_leader_changes() {
    for seed in testkit::seeds(1..4) {
        let mut world = cluster(seed, with_login());
        let (mut reviewer, author) = users(&mut world, "ROLE_ADMIN");
        reviewer.succeed(&mut world, PROTECT);
        for id in 1..=ROUNDS {
            submit(&mut world, &author, id);
            let machines = leader_first(&world);
            let term = world.term_of(machines[0]);
            reviewer.machine = machines[usize::from((id + seed) % 2 == 0)];
            let delay = Duration::from_micros((id - 1) * 1500 + seed % 3 * 500);
            world.plan_on(machines[0], world.now().after(delay), Fault::Kill);
            let approve = format!("POST /v1/change-requests/{id}/approve");
            let first = reviewer.send(&mut world, &approve).map(|reply| reply.status);
            assert!(!first.is_some_and(|status| status.is_client_error()), "{first:?}");
            recover(&mut world);
            assert!(world.term_of(machines[1]) > term);
            let second = reviewer.send(&mut world, &approve).expect("a reply");
            println!("seed {seed}, request {id}: {first:?}, then {}", second.status);
            let is_first_success = first != Some(StatusCode::OK) && second.status == StatusCode::OK;
            assert!(
                is_first_success || second.text.contains("request-closed"),
                "{first:?}, {second:?}"
            );
        }
        for machine in 0..3 {
            reviewer.machine = machine;
            assert_one_revision_per_request(&mut world, &reviewer);
        }
        assert_eq!(world.violations(), [] as [String; 0]);
    }
}

fn assert_one_revision_per_request(world: &mut World, user: &User) {
    let column = |list: &Value, pointer: &str| -> Vec<Value> {
        let items = list.as_array().expect("a list").iter();
        items.map(|item| item.pointer(pointer).expect(pointer).clone()).collect()
    };
    let approvals = column(&read(world, user, "change-requests")["items"], "/decision/revision");
    assert_eq!(approvals.len() as u64, ROUNDS);
    for data_id in ["a", "b"] {
        let history = read(world, user, &format!("configs/{data_id}/history"));
        assert_eq!(column(&history["changes"], "/revision"), approvals);
    }
    let records = read(world, user, "audit?event=config.request.approve&result=ok");
    assert_eq!(column(&records["items"], "/actor").len(), approvals.len());
}

#[test]
fn node_that_has_missed_the_protection_is_no_way_around_it() {
    let mut world = cluster(1, with_login());
    let (admin, eve) = users(&mut world, "ROLE_ADMIN");
    slow_down_disk(&mut world, eve.machine, 1);
    admin.succeed(&mut world, PROTECT);
    assert_eq!(
        read(&mut world, &eve, "namespaces/public?consistency=stale")["protected"],
        Value::Null
    );
    let reply = eve.send(&mut world, "PUT /v1/configs/a evil").expect("a reply");
    assert!(reply.text.contains("review-required"), "{}", reply.text);
    assert_eq!(read(&mut world, &admin, "configs")["count"], 0);
}
