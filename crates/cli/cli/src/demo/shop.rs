//! Data of the demo. Its addresses are reserved for documentation (RFC 5737), so no real machine
//! has them.

use crate::{
    client::Call,
    problem::{Exit, Failure},
};
use http::Method;
use serde_json::json;

/// Names, and the addresses of their instances.
pub(super) const SERVICES: [(&str, &[&str]); 4] = [
    ("gateway", &["192.0.2.11:443", "192.0.2.12:443"]),
    ("orders", &["192.0.2.21:8080", "192.0.2.22:8080", "192.0.2.23:8080"]),
    ("payments", &["192.0.2.31:8080", "192.0.2.32:8080"]),
    ("stock", &["192.0.2.41:9090", "192.0.2.42:9090"]),
];

pub(super) struct SampleConfig {
    /// The application that listens to it.
    pub(super) application: &'static str,
    pub(super) data_id: &'static str,
    /// Contents, the oldest first.
    versions: &'static [&'static str],
}

pub(super) const CONFIGS: [SampleConfig; 3] = [
    SampleConfig {
        application: "orders",
        data_id: "orders.yaml",
        versions: &["timeout: 3s\nretries: 1\n", "timeout: 2s\nretries: 2\npage-size: 50\n"],
    },
    SampleConfig {
        application: "payments",
        data_id: "payments.properties",
        versions: &["currency=EUR\nlimit.daily=5000\n"],
    },
    SampleConfig {
        application: "gateway",
        data_id: "routes.json",
        versions: &["{\n  \"/orders\": \"orders\",\n  \"/pay\": \"payments\"\n}\n"],
    },
];

/// Key, value, and time to live in milliseconds.
pub(super) const KEYS: [(&str, &str, Option<u64>); 6] = [
    ("product:1001", r#"{"name":"Teapot","price":24}"#, None),
    ("product:1002", r#"{"name":"Cup","price":6}"#, None),
    ("stock:1001", "37", None),
    ("cart:sally", "1001,1002", Some(3_600_000)),
    ("session:bob", "logged in", Some(1_800_000)),
    ("session:tom", "logged in", Some(120_000)),
];

pub(super) const LOCK: &str = "daily-report";

/// Service, address and zone of each instance.
pub(super) fn instances() -> Vec<(&'static str, &'static str, &'static str)> {
    let all = SERVICES.iter().flat_map(|&(name, at)| at.iter().map(move |&at| (name, at)));
    all.zip(["east", "west"].into_iter().cycle())
        .map(|((name, at), zone)| (name, at, zone))
        .collect()
}

pub(super) fn registration(service: &str, address: &str, zone: &str) -> Call {
    let address: std::net::SocketAddr = address.parse().expect("a constant");
    let body = json!({ "ip": address.ip(), "port": address.port(), "metadata": { "zone": zone } });
    Call::new(Method::POST, &["v1", "services", service, "instances"]).json(&body)
}

/// Requests for the data that needs no application: a namespace, configs, and a user with a role.
pub(super) fn records() -> Result<Vec<Call>, Failure> {
    let put = |path: &[&str]| Call::new(Method::PUT, path);
    let mut calls = vec![
        put(&["v1", "namespaces", "staging"]).json(&json!({ "name": "Staging" })),
        put(&["v1", "users", "sally"]).json(&json!({ "password": unknown_password()? })),
        put(&["v1", "roles", "developer", "users", "sally"]),
        put(&["v1", "roles", "developer", "permissions"])
            .with("resource", Some("staging:*:*"))
            .with("action", Some("rw")),
    ];
    for SampleConfig { application, data_id, versions } in CONFIGS {
        let kind = data_id.rsplit('.').next();
        let publish =
            put(&["v1", "configs", data_id]).with("type", kind).with("app", Some(application));
        calls.extend(versions.iter().map(|&content| publish.clone().body(content)));
        calls.push(publish.with("namespace", Some("staging")).body(versions[0]));
    }
    Ok(calls)
}

/// A password that nobody learns, because a backup could carry the user into a real cluster.
fn unknown_password() -> Result<String, Failure> {
    let mut seed = [0; 32];
    #[expect(clippy::disallowed_methods, reason = "a password must not be predictable")]
    getrandom::fill(&mut seed).map_err(|error| {
        let what = "no password could be generated";
        Failure::new(Exit::Failed, "randomness", what, error.to_string(), "check /dev/urandom")
    })?;
    Ok(host::password(&mut base::Rng::from_seed(seed)))
}
