//! What piles up in a cluster that runs for years.

use crate::server::{Call, Server};
use base::Duration;
use serde_json::{Value, json};

fn publish(namespace: &str, data_id: &str) -> Call {
    let form = format!("tenant={namespace}&group=g&dataId={data_id}&content=x");
    Call::http("POST /nacos/v1/cs/configs", form)
}

#[test]
fn deleted_namespaces_push_no_other_out_of_the_metrics() {
    let mut server = Server::start();
    server.succeed([Call::http("PUT /v1/namespaces/prod", ""), publish("prod", "a")]);
    server.succeed(["a", "b"].map(|data_id| publish("undeclared", data_id)));
    server.succeed((0..host::NAMESPACES_SHOWN_MAX).map(|it| publish(&format!("pr-{it}"), "a")));
    let shown = server.gauges().namespaces;
    assert_eq!(["prod", "undeclared", "other"].map(|id| shown[id].configs), [1, 2, 2]);
}

fn create_token(name: &str, ttl_s: u64) -> Call {
    Call::http("POST /v1/tokens", json!({"name": name, "role": "ci", "ttl_s": ttl_s}).to_string())
}

fn get(server: &mut Server, path: &str) -> Value {
    let bodies = server.succeed([Call::http(format!("GET {path}"), "")]);
    serde_json::from_str(&bodies[0]).expect("JSON")
}

#[test]
fn only_the_newest_expired_tokens_are_kept() {
    let mut server = Server::start();
    server.succeed([create_token("valid", 3600), create_token("oldest", 1)]);
    server.succeed((0..100).map(|number| create_token(&format!("job-{number}"), 2)));
    server.wait(Duration::from_secs(3));
    server.succeed([create_token("next", 1)]);
    for (name, count) in [("valid", 1), ("oldest", 0), ("job", 100)] {
        assert_eq!(get(&mut server, &format!("/v1/tokens?contains={name}"))["count"], count);
    }
}
