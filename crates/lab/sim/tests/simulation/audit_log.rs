//! The audit log of a cluster, through the APIs that clients use.

use crate::{
    auto,
    outdated_permissions::{PASSWORD, User, ask_as_store, slow_down_disk, users, with_login},
    three_nodes::{call, cluster, leader_first, secs},
};
use host::{Arrival, StoreMail};
use http::{Method, StatusCode};
use serde_json::Value;
use shards::Acks;
use sim::{Fault, World};
use store::{AccountOperation, AccountRequest};

const PUBLISH: &str = "POST /nacos/v1/cs/configs?group=G&dataId=app&content=secret";

/// The records that match a query, oldest first.
fn records(world: &mut World, reader: &User, query: &str) -> Vec<Value> {
    let page = reader.succeed(world, &format!("GET /v1/audit?limit=1000&{query}"));
    assert!(["secret", PASSWORD, "$2b$"].iter().all(|it| !page.contains(it)), "{page}");
    let page: Value = serde_json::from_str(&page).expect("JSON");
    page["items"].as_array().expect("a list").iter().rev().cloned().collect()
}

fn lines(world: &mut World, reader: &User, query: &str) -> Vec<String> {
    let line = |record: &Value| {
        assert_ne!(record["address"], "", "{record}");
        let fields = ["action", "resource", "result", "detail"];
        fields.map(|name| record[name].as_str().expect("a text")).join(" ").trim().to_owned()
    };
    records(world, reader, query).iter().map(line).collect()
}

#[test]
fn deleted_administrator_is_traced_after_losing_the_node() {
    let mut world = cluster(1, with_login());
    let (admin, eve) = users(&mut world, "ROLE_ADMIN");
    let instance = "/nacos/v1/ns/instance?serviceName=web&ip=127.0.0.9&port=80";
    for request in [
        PUBLISH,
        "GET /v1/backup",
        "GET /nacos/v1/cs/configs?exportV2=true&group=G",
        &format!("POST {instance}"),
        "PUT /nacos/v1/ns/instance/beat?serviceName=web&ip=127.0.0.9&port=80",
        &format!("PUT {instance}&enabled=false"),
        "DELETE /v1/users/eve",
    ] {
        world.run(secs(1));
        eve.send(&mut world, request);
    }
    let logged = world.host(eve.machine).expect("it runs").auditor.take_lines().records;
    world.stay_down(eve.machine);
    world.plan_on(eve.machine, world.now(), Fault::Kill);
    world.run(secs(3));
    let expected = [
        "login /nacos/v1/auth/login ok",
        "config.publish public/G/app ok",
        "backup.save cluster begun",
        "config.export public/G/* ok G/app, .metadata.yml",
        "instance.override public/DEFAULT_GROUP@@web ok 127.0.0.9:80 enabled=false, weight=1, metadata",
        "user.remove eve ok",
    ];
    assert_eq!(lines(&mut world, &admin, "actor=eve"), expected);
    assert_eq!(logged.iter().filter(|it| &*it.event.actor == "eve").count(), expected.len());
    let created = ["user.create eve ok", "role.grant ROLE_ADMIN ok eve"];
    assert_eq!(lines(&mut world, &admin, "actor=nacos&contains=eve"), created);
}

#[test]
fn denials_name_the_user_and_the_resource() {
    let mut world = cluster(2, with_login());
    let (admin, eve) = users(&mut world, "team");
    for request in [PUBLISH, "GET /v1/audit"] {
        assert_eq!(eve.send(&mut world, request).expect("a reply").status, StatusCode::FORBIDDEN);
    }
    eve.send(&mut world, r#"POST /v1/login {"username":"eve","password":"secret"}"#);
    world.run(secs(1));
    let expected = [
        "request /nacos/v1/cs/configs denied no_right: write public/G/app",
        "request /v1/audit denied no_right: read accounts",
        "login /v1/login denied wrong_password",
    ];
    assert_eq!(lines(&mut world, &admin, "actor=eve&result=denied"), expected);
}

#[test]
fn failed_logins_are_counted_in_few_records() {
    let mut world = cluster(3, with_login());
    let (admin, eve) = users(&mut world, "team");
    for number in 0..50 {
        let path = format!("/nacos/v1/auth/login?username=secret{number}&password=secret");
        world.request(eve.machine, Method::POST, &path, secs(6)).expect("a reply");
    }
    world.run(secs(61));
    let failed = records(&mut world, &admin, "event=login&result=denied");
    assert!(failed.len() < 10, "{failed:?}");
    assert_eq!(failed.iter().filter_map(|it| it["count"].as_u64()).sum::<u64>(), 50);
}

#[test]
fn login_without_a_quorum_is_recorded_once_afterwards() {
    let mut world = cluster(4, with_login());
    let (admin, eve) = users(&mut world, "team");
    let others: Vec<usize> = (0..3).filter(|machine| *machine != eve.machine).collect();
    world.split(&[&[eve.machine], &others]);
    let login = format!(r#"POST /v1/login {{"username":"eve","password":"{PASSWORD}"}}"#);
    eve.succeed(&mut world, &login);
    world.run(secs(12));
    world.heal_network();
    world.run(secs(30));
    let found = lines(&mut world, &admin, "actor=eve&contains=/v1/login");
    assert_eq!(found, ["login /v1/login ok"]);
}

#[test]
fn write_with_a_revoked_permission_is_recorded_as_denied() {
    let mut world = cluster(5, with_login());
    let (admin, eve) = users(&mut world, "ROLE_ADMIN");
    slow_down_disk(&mut world, eve.machine, 1);
    admin.succeed(&mut world, "DELETE /v1/roles/ROLE_ADMIN/users/eve");
    eve.send(&mut world, PUBLISH);
    assert_eq!(lines(&mut world, &admin, "event=config."), ["config.publish public/G/app denied"]);
}

#[test]
fn config_write_and_its_record_are_one_log_entry() {
    let mut world = cluster(6, with_login());
    let (admin, _) = users(&mut world, "team");
    let mut publish = |content: &str| {
        world.run(secs(1));
        let result = admin.succeed(&mut world, &format!("PUT /v1/configs/app {content}"));
        let result: Value = serde_json::from_str(&result).expect("JSON");
        result["revision"].as_u64().expect("a log index")
    };
    assert_eq!(publish("one") + 1, publish("two"));
    assert_eq!(lines(&mut world, &admin, "event=config.publish").len(), 2);
}

#[test]
fn acl_command_is_recorded_with_its_client() {
    let mut world = cluster(7, with_login());
    let (admin, eve) = users(&mut world, "ROLE_ADMIN");
    let StoreMail::Access(view) = ask_as_store(&mut world, eve.machine, Arrival::WatchAccess)
    else {
        panic!("no users");
    };
    let password = Some(edge::Password(PASSWORD.to_owned()));
    let request = AccountRequest {
        client: keyspace::ClientId(1),
        address: "127.0.0.7:50000".into(),
        operation: AccountOperation::SetUser { name: "app".into(), rules: Vec::new(), password },
        authorization: Some(view.authorization("eve".into())),
    };
    ask_as_store(&mut world, eve.machine, Arrival::CacheAccount(request));
    let found = lines(&mut world, &admin, "actor=eve&address=127.0.0.7");
    assert!(found[0].starts_with("user.set_acl app ok password changed"), "{found:?}");
}

fn node_names(members: &Value) -> Vec<&str> {
    let members = members["members"].as_array().expect("a list").iter();
    members.map(|member| member["node"].as_str().expect("a name")).collect()
}

#[test]
fn topology_change_does_not_begin_without_its_record() {
    let mut world = auto::start(8, auto::layout(Acks::Primary));
    let [leader, follower, other] = leader_first(&world);
    world.split(&[&[follower], &[leader, other]]);
    let path = "/v1/cache/shards/0/failover";
    let reply = world.request_json(follower, Method::POST, path, "{}", secs(6));
    assert!(reply.iter().all(|it| it.status.is_server_error()), "{reply:?}");
}

#[test]
fn polled_drain_has_one_record_that_outlives_its_node() {
    let mut world = auto::start(9, auto::layout(Acks::Primary));
    let [leader, follower, _] = leader_first(&world);
    let members = call(&mut world, leader, Method::GET, "/v1/cluster/members", "");
    let path = format!("/v1/cache/drains/{}", node_names(&members)[0]);
    world.request_json(follower, Method::POST, "/v1/cache/shards/99/failover", "{}", secs(6));
    for method in [Method::PUT, Method::PUT, Method::PUT, Method::DELETE] {
        world.run(secs(1));
        call(&mut world, follower, method, &path, "");
    }
    world.stay_down(follower);
    world.plan_on(follower, world.now(), Fault::Kill);
    let page = call(&mut world, leader, Method::GET, "/v1/audit?event=cache.", "");
    let items = page["items"].as_array().expect("a list").iter().rev();
    let found = items.map(|it| ["action", "result"].map(|name| it[name].as_str().expect("a text")));
    let expected =
        [["cache.failover", "failed"], ["cache.drain", "begun"], ["cache.undrain", "begun"]];
    assert_eq!(found.collect::<Vec<_>>(), expected);
}

#[test]
fn changes_of_members_are_recorded_without_the_join_token() {
    let mut world = cluster(10, with_login());
    let (admin, eve) = users(&mut world, "ROLE_ADMIN");
    eve.succeed(&mut world, r#"POST /v1/cluster/join-token {"ttl_s": 60}"#);
    let created = ["join_token.create cluster ok ttl=60s reusable=false"];
    assert_eq!(lines(&mut world, &admin, "actor=eve&event=join_token."), created);

    let node = records(&mut world, &admin, "actor=eve")[0]["node"].clone();
    let node = node.as_str().expect("a name");
    world.stay_down(eve.machine);
    world.plan_on(eve.machine, world.now(), Fault::Kill);
    world.run(secs(10));
    admin.succeed(&mut world, &format!("DELETE /v1/cluster/members/{node}?force=true"));
    let removed = lines(&mut world, &admin, "actor=nacos&event=member.remove");
    assert!(matches!(&removed[..], [line] if line.ends_with(" ok force=true")), "{removed:?}");
}

#[test]
fn request_through_another_node_keeps_its_address() {
    let mut world = cluster(11, with_login());
    let (admin, eve) = users(&mut world, "team");
    let members = admin.succeed(&mut world, "GET /v1/cluster/members");
    let members: Value = serde_json::from_str(&members).expect("JSON");
    for node in node_names(&members) {
        eve.send(&mut world, &format!("GET /v1/cache/stores/1/export?snapshot=1&node={node}"));
    }
    world.run(secs(1));
    let expected = ["request /v1/cache/stores/1/export denied no_right: read backup"; 3];
    assert_eq!(lines(&mut world, &admin, "actor=eve&result=denied"), expected);
}

#[test]
fn denial_names_no_cache_key() {
    let mut world = cluster(12, with_login());
    let (admin, eve) = users(&mut world, "team");
    world.request(eve.machine, Method::GET, "/v1/cache/keys/secret", secs(6)).expect("a reply");
    world.run(secs(1));
    let expected = ["request /v1/cache/keys denied no_credential"];
    assert_eq!(lines(&mut world, &admin, "contains=/v1/cache"), expected);
}

#[test]
fn token_pasted_in_place_of_its_name_is_not_recorded() {
    let mut world = cluster(13, with_login());
    let (admin, eve) = users(&mut world, "team");
    for path in ["/v1/tokens/trine_deploy.secret", "/v1/cluster/join-token/trine-1-secret"] {
        world.request(eve.machine, Method::DELETE, path, secs(6)).expect("a reply");
        eve.send(&mut world, &format!("DELETE {path}"));
        let reply = admin.send(&mut world, &format!("DELETE {path}")).expect("a reply");
        assert_eq!(reply.status, StatusCode::BAD_REQUEST);
    }
    world.run(secs(1));
    let expected = [
        "request /v1/tokens denied no_credential",
        "request /v1/cluster/join-token denied no_credential",
    ];
    assert_eq!(lines(&mut world, &admin, "contains=token"), expected);
}

#[test]
fn removed_persistent_instance_and_new_retention_are_recorded() {
    let mut world = cluster(14, with_login());
    let (admin, _) = users(&mut world, "team");
    let instance = "/nacos/v1/ns/instance?serviceName=db&ip=127.0.0.9&port=80&ephemeral=false";
    admin.succeed(&mut world, &format!("POST {instance}"));
    admin.succeed(&mut world, &format!("DELETE {instance}"));
    let removed = ["instance.deregister public/DEFAULT_GROUP@@db ok 127.0.0.9:80"];
    assert_eq!(lines(&mut world, &admin, "event=instance.deregister"), removed);

    admin.succeed(&mut world, r#"PATCH /v1/config-retention {"max_versions": 5}"#);
    let limited = ["config.history.limit cluster ok versions=5"];
    assert_eq!(lines(&mut world, &admin, "event=config.history."), limited);
}
