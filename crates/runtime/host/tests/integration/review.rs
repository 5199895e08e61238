//! Protected namespaces and change requests, from the routes down to the planes.

mod evasion;
mod keys;
mod on_call;
mod people;
mod promotion;
mod requests;

use crate::server::{Call, Server};
use edge::Login;
use serde_json::{Value, json};
use std::collections::BTreeMap;

const ADMIN: &str = "nacos";
const PASSWORD: &str = "a-long-password";

/// A server whose namespace `public` is protected, and has the configs `app` and `db` with the
/// content `old`.
///
/// `ann` and `bob` may write and approve everything in it. Each user has a role with the same name.
struct Team {
    server: Server,
    tokens: BTreeMap<&'static str, String>,
}

impl Team {
    fn new() -> Self {
        let mut team = Self { server: Server::start(), tokens: BTreeMap::new() };
        team.log_in(ADMIN, "simulated");
        for user in ["ann", "bob"] {
            team.add_user(user, &["public:*:*", "approve/public:*:*"]);
        }
        team.ok("ann", "PUT /v1/configs/app old");
        team.ok("ann", "PUT /v1/configs/db old");
        team.ok(ADMIN, "PUT /v1/namespaces/public/protection");
        team
    }

    fn add_user(&mut self, user: &'static str, permissions: &[&str]) {
        self.ok(ADMIN, &format!("PUT /v1/users/{user} {}", json!({"password": PASSWORD})));
        self.ok(ADMIN, &format!("PUT /v1/roles/{user}/users/{user}"));
        for resource in permissions {
            self.permission("PUT", user, resource);
        }
        self.log_in(user, PASSWORD);
    }

    fn permission(&mut self, method: &str, role: &str, resource: &str) {
        self.ok(
            ADMIN,
            &format!("{method} /v1/roles/{role}/permissions?action=rw&resource={resource}"),
        );
    }

    fn log_in(&mut self, user: &'static str, password: &str) {
        let login = self
            .ok("", &format!("POST /v1/login {}", json!({"username": user, "password": password})));
        self.remember(user, &login);
    }

    fn remember(&mut self, user: &'static str, response: &Value) {
        self.tokens.insert(user, response["token"].as_str().expect("a token").to_owned());
    }

    fn send(&mut self, login: Login, user: &str, call: Call) -> Result<String, String> {
        self.server.call_as(login, self.tokens.get(user).map(String::as_str), call)
    }

    #[track_caller]
    fn ok(&mut self, user: &str, request: &str) -> Value {
        serde_json::from_str(&self.send(Login::Required, user, http(request)).expect(request))
            .expect("JSON")
    }

    #[track_caller]
    fn fails(&mut self, user: &str, request: &str, expected: &str) {
        let error = self.send(Login::Required, user, http(request)).expect_err(request);
        assert!(error.contains(expected), "{request}: {error}");
    }

    /// Publishes a config without a review.
    fn store(&mut self, namespace: &str, data_id: &str, content: &str) {
        let bypass = if namespace == "public" { "&bypass=setup" } else { "" };
        let query = format!("namespace={namespace}&allow_invalid=true{bypass}");
        self.ok(ADMIN, &format!("PUT /v1/configs/{data_id}?{query} {content}"));
    }

    fn content(&mut self, data_id: &str) -> Value {
        self.ok(ADMIN, &format!("GET /v1/configs/{data_id}"))["content"].take()
    }

    /// The newest audit record of a successful action.
    fn audited(&mut self, action: &str) -> String {
        let page = self.ok(ADMIN, &format!("GET /v1/audit?result=ok&event={action}"));
        ["actor", "resource", "detail"]
            .map(|it| page["items"][0][it].as_str().expect(action))
            .join(" | ")
    }
}

/// Parses `METHOD TARGET [BODY]`.
fn http(request: &str) -> Call {
    let (method, rest) = request.split_once(' ').expect("a method and a target");
    let (target, body) = rest.split_once(' ').unwrap_or((rest, ""));
    Call::http(format!("{method} {target}"), body.to_owned())
}

/// One field of all items of a list.
fn column(items: &Value, field: &str) -> Value {
    items.as_array().expect("a list").iter().map(|item| item[field].clone()).collect()
}
