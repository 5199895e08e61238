//! Writes at a follower whose disk hangs, so that it has not applied the latest changes of users
//! and permissions.

use crate::three_nodes::{cluster, leader_first, secs};
use host::{Arrival, Sending, StoreMail};
use http::{Method, StatusCode};
use serde_json::Value;
use sim::{Fault, HttpReply, World, WorldSettings};
use store::{AccountOperation, AccountReply, AccountRequest};

pub(crate) const PASSWORD: &str = "a-long-password";
const PERMISSION: &str = "/nacos/v1/auth/permissions?role=team&action=rw&resource";

/// A user who is logged in at one machine.
pub(crate) struct User {
    pub(crate) machine: usize,
    token: String,
}

impl User {
    pub(crate) fn log_in(world: &mut World, machine: usize, name: &str, password: &str) -> Self {
        let path = format!("/nacos/v1/auth/login?username={name}&password={password}");
        let reply = world.request(machine, Method::POST, &path, secs(6)).expect("a reply");
        let body: Value = serde_json::from_str(&reply.text).expect("JSON");
        Self { machine, token: body["accessToken"].as_str().expect("a token").to_owned() }
    }

    /// Sends a request such as `GET /v1/status`, with an optional body after the path. A lagging
    /// node may close the connection instead of replying.
    pub(crate) fn send(&self, world: &mut World, request: &str) -> Option<HttpReply> {
        let (method, path) = request.split_once(' ').expect("a method and a path");
        let (path, body) = path.split_once(' ').unwrap_or((path, ""));
        let request = http::Request::builder().method(method).uri(path);
        let request = request.header("authorization", format!("Bearer {}", self.token));
        world.send_request(self.machine, request, body.to_owned().into(), secs(6))
    }

    pub(crate) fn succeed(&self, world: &mut World, request: &str) -> String {
        let reply = self.send(world, request).expect("a reply");
        assert_eq!(reply.status, StatusCode::OK, "{request}: {}", reply.text);
        reply.text
    }
}

/// Returns the administrator at the leader, and the user `eve` with this role at a follower.
pub(crate) fn users(world: &mut World, role: &str) -> (User, User) {
    let [leader, follower, _] = leader_first(world);
    let admin = User::log_in(world, leader, "nacos", "simulated");
    admin.succeed(world, &format!("POST /nacos/v1/auth/users?username=eve&password={PASSWORD}"));
    admin.succeed(world, &format!("PUT /v1/roles/{role}/users/eve"));
    world.run(secs(1));
    (admin, User::log_in(world, follower, "eve", PASSWORD))
}

pub(crate) fn slow_down_disk(world: &mut World, machine: usize, seconds: u64) {
    world.run(secs(1));
    world.plan_on(machine, world.now(), Fault::SlowDisk(Some(secs(seconds))));
}

pub(crate) fn with_login() -> WorldSettings {
    WorldSettings { login: true, ..WorldSettings::default() }
}

#[test]
fn former_administrator_changes_nothing() {
    for revocation in [
        "DELETE /v1/users/eve",
        r#"POST /v1/cluster/token-key {"grace_ms": 0}"#,
        "DELETE /v1/roles/ROLE_ADMIN/users/eve",
        "PUT /nacos/v1/auth/users?username=eve&newPassword=another-long-password",
    ] {
        let mut world = cluster(1, with_login());
        let (admin, eve) = users(&mut world, "ROLE_ADMIN");
        let members = admin.succeed(&mut world, "GET /v1/cluster/members");
        let members: Value = serde_json::from_str(&members).expect("JSON");
        slow_down_disk(&mut world, eve.machine, 600);
        admin.succeed(&mut world, revocation);
        let admin = User::log_in(&mut world, admin.machine, "nacos", "simulated");
        for (write, read) in [
            ("POST /nacos/v1/auth/users?username=evil&password=a-long-password", "GET /v1/users"),
            ("PUT /v1/roles/evil/users/nacos", "GET /v1/roles"),
            (
                "POST /nacos/v1/cs/configs?group=DEFAULT_GROUP&dataId=evil&content=x",
                "GET /v1/configs",
            ),
            ("POST /nacos/v1/ns/service?serviceName=evil", "GET /v1/services"),
        ] {
            let reply = eve.send(&mut world, write);
            assert!(reply.iter().all(|it| it.status.is_server_error()), "{write}: {reply:?}");
            assert!(!admin.succeed(&mut world, read).contains("evil"), "{revocation}, {write}");
        }
        for member in members["members"].as_array().expect("a list") {
            let node = member["node"].as_str().expect("a name");
            let reply =
                eve.send(&mut world, &format!("DELETE /v1/cluster/members/{node}?force=true"));
            assert!(reply.iter().all(|it| it.status.is_server_error()), "{reply:?}");
        }
        assert_eq!(world.voters_of(admin.machine), 3);
    }
}

#[test]
fn only_the_revoked_permission_fails_a_write() {
    for (revoked, status) in [("used", StatusCode::FORBIDDEN), ("other", StatusCode::OK)] {
        let mut world = cluster(2, with_login());
        let (admin, eve) = users(&mut world, "team");
        for group in ["used", "other"] {
            admin.succeed(&mut world, &format!("POST {PERMISSION}=public:{group}:*"));
        }
        slow_down_disk(&mut world, eve.machine, 1);
        admin.succeed(&mut world, &format!("DELETE {PERMISSION}=public:{revoked}:*"));
        let reply = eve.send(&mut world, "POST /nacos/v1/cs/configs?group=used&dataId=a&content=x");
        let reply = reply.expect("a reply");
        assert_eq!(reply.status, status, "{}", reply.text);
    }
}

#[test]
fn former_administrator_changes_no_lock() {
    let mut world = cluster(3, with_login());
    let (admin, eve) = users(&mut world, "ROLE_ADMIN");
    let grant = eve.succeed(&mut world, r#"PUT /v1/locks/held {"owner":"eve","ttl_ms":600000}"#);
    let token = serde_json::from_str::<Value>(&grant).expect("JSON")["token"].clone();
    let locks = admin.succeed(&mut world, "GET /v1/locks");
    for write in [
        r#"PUT /v1/locks/free {"owner":"eve","ttl_ms":600000}"#.to_owned(),
        r#"PUT /v1/locks/held {"owner":"other","wait_ms":60000}"#.to_owned(),
        format!(r#"POST /v1/locks/held {{"token":{token},"ttl_ms":900000}}"#),
        format!("DELETE /v1/locks/held?token={token}"),
        "DELETE /v1/locks/held?force=true".to_owned(),
    ] {
        slow_down_disk(&mut world, eve.machine, 1);
        admin.succeed(&mut world, "DELETE /v1/roles/ROLE_ADMIN/users/eve");
        let reply = eve.send(&mut world, &write).expect("a reply");
        // The edge would refuse with another text.
        assert!(reply.text.contains("has been revoked"), "{write}: {}", reply.text);
        assert_eq!(admin.succeed(&mut world, "GET /v1/locks"), locks, "{write}");
        admin.succeed(&mut world, "PUT /v1/roles/ROLE_ADMIN/users/eve");
        world.run(secs(5));
    }
}

/// Sends a message to the node of a machine as its store does, and returns the first answer.
pub(crate) fn ask_as_store(world: &mut World, machine: usize, arrival: Arrival) -> StoreMail {
    let host = world.host(machine).expect("it runs").clone();
    let address = ([127, 0, 0, 1], 6379).into();
    let connection = host.connections.open_for_store(world.clocks(machine), address, address);
    host.deliver(world.clocks(machine), connection, arrival);
    world.run(secs(2));
    match host.connections.take_sending(connection) {
        Some(Sending::Store(mail)) => mail,
        other => panic!("no answer: {other:?}"),
    }
}

#[test]
fn acl_command_of_a_former_administrator_changes_nothing() {
    let mut world = cluster(4, with_login());
    let (admin, eve) = users(&mut world, "ROLE_ADMIN");
    // The store keeps this view, and misses the revocation.
    let StoreMail::Access(view) = ask_as_store(&mut world, eve.machine, Arrival::WatchAccess)
    else {
        panic!("no users");
    };
    let acl = |world: &mut World, operation| {
        let request = AccountRequest {
            client: keyspace::ClientId(1),
            address: "127.0.0.1:50000".into(),
            operation,
            authorization: Some(view.authorization("eve".into())),
        };
        match ask_as_store(world, eve.machine, Arrival::CacheAccount(request)) {
            StoreMail::Account(_, reply) => reply,
            StoreMail::Access(_) => panic!("this connection does not watch the users"),
        }
    };
    let set_user = |name: &str, rule: &str| AccountOperation::SetUser {
        name: name.into(),
        rules: vec![rule.to_owned()],
        password: None,
    };
    let created = acl(&mut world, set_user("app", "+get"));
    assert!(matches!(created, AccountReply::Changed { users: 1, .. }), "{created:?}");
    admin.succeed(&mut world, "DELETE /v1/roles/ROLE_ADMIN/users/eve");
    let roles = admin.succeed(&mut world, "GET /v1/roles");
    for operation in [
        set_user("evil", "+@all"),
        set_user("app", "+@all"),
        AccountOperation::RemoveUsers(vec!["app".into()]),
    ] {
        let revoked = AccountReply::Failed(edge::Unavailable::Revoked.to_string());
        assert_eq!(acl(&mut world, operation), revoked);
        assert_eq!(admin.succeed(&mut world, "GET /v1/roles"), roles);
    }
}
