//! Revocations against a client that does not cooperate: it sends no further request, and follows
//! no request to reconnect.

use super::{
    cache,
    grpc_client::{Client, OpenStream, kind},
    raw_client::{ask_with, connect, read_response, read_to_end},
    setup::{PASSWORD, Target, soon},
};
use serde_json::{Value, json};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::TcpStream,
};

const PUSH: &str = "ConfigChangeNotifyRequest";
const SERVICES: [&str; 2] = ["orders", "billing"];

async fn call(target: &Target, token: &str, line: &str, body: Value) -> Value {
    let body = if body.is_null() { String::new() } else { body.to_string() };
    let mut socket = send(target, token, line, &body).await;
    let reply = soon(line, read_response(&mut socket)).await.expect("a reply");
    assert_eq!(reply.status, 200, "{line}: {}", reply.text());
    serde_json::from_slice(&reply.body).expect("JSON")
}

async fn send(target: &Target, token: &str, line: &str, body: &str) -> TcpStream {
    let mut socket = connect(target.api).await;
    let request = format!(
        "{line} HTTP/1.1\r\nhost: x\r\nconnection: close\r\nauthorization: Bearer {token}\r\n\
         content-type: application/json\r\ncontent-length: {}\r\n\r\n{body}",
        body.len()
    );
    socket.write_all(request.as_bytes()).await.expect("sent");
    socket
}

async fn admin(target: &Target, line: &str) -> Value {
    call(target, &target.token, line, Value::Null).await
}

async fn log_in(target: &Target) -> String {
    let credentials = json!({"username": "eve", "password": PASSWORD});
    call(target, &target.token, "POST /v1/login", credentials).await["token"]
        .as_str()
        .expect("a token")
        .to_owned()
}

async fn is_listed(target: &Target, service: &str) -> bool {
    let list = format!("/nacos/v1/ns/instance/list?groupName=g&serviceName={service}");
    target.normal("GET", &list, "").await.text().contains("127.6.6.6")
}

async fn until_listed(target: &Target, service: &str, expected: bool) {
    soon("the list changes", async { while is_listed(target, service).await != expected {} }).await;
}

/// The user `eve`, with an instance of each of the `SERVICES`, a config listener, a watch and a
/// Redis connection.
struct Intruder {
    grpc: Client,
    pushes: OpenStream,
    watch: TcpStream,
    redis: TcpStream,
}

impl Intruder {
    async fn enter() -> (Target, Self) {
        let target = Target::with_settings(cache::settings()).await;
        call(&target, &target.token, "PUT /v1/users/eve", json!({"password": PASSWORD})).await;
        admin(&target, "PUT /v1/roles/apps/users/eve").await;
        for resource in
            ["public:g:naming/orders", "public:g:naming/billing", "public:g:config/*", "cache/*"]
        {
            admin(
                &target,
                &format!("PUT /v1/roles/apps/permissions?action=rw&resource={resource}"),
            )
            .await;
        }
        let grpc = Client::connect(target.grpc, &log_in(&target).await).await;
        let pushes = grpc.set_up().await;
        for service in SERVICES {
            let instance = json!({"ip": "127.6.6.6", "port": 80, "ephemeral": true, "healthy": true, "enabled": true, "weight": 1.0});
            let request = json!({"type": "registerInstance", "groupName": "g", "serviceName": service, "instance": instance});
            assert_eq!(grpc.ask("InstanceRequest", request).await.json()["resultCode"], 200);
            until_listed(&target, service, true).await;
        }
        let listen = json!({"listen": true, "configListenContexts": [{"group": "g", "dataId": "db", "md5": ""}]});
        assert_eq!(grpc.ask("ConfigBatchListenRequest", listen).await.json()["resultCode"], 200);
        let mut watch =
            send(&target, &grpc.token, "GET /v1/configs/db?watch=true&group=g", "").await;
        let mut status = [0; 12];
        watch.read_exact(&mut status).await.expect("a response");
        assert_eq!(String::from_utf8_lossy(&status), "HTTP/1.1 200");
        let mut redis = connect(target.running.redis().expect("open")).await;
        assert_eq!(cache::ask(&mut redis, &format!("auth eve \"{PASSWORD}\"")).await, "+OK");
        (target, Self { grpc, pushes, watch, redis })
    }

    async fn expect_push(&mut self) {
        assert_eq!(kind(&soon("a push", self.pushes.next()).await.expect("it is open")), PUSH);
    }

    /// Changes the config, and has an administrator close what is still open. Checks that nothing
    /// was pushed or stays listed.
    async fn expect_silence(mut self, target: Target) {
        target.publish("db", "new-secret").await;
        assert!(
            !String::from_utf8_lossy(&read_to_end(&mut self.watch).await).contains("new-secret")
        );
        if let Some(id) =
            admin(&target, "GET /v1/connections?user=eve").await["items"][0]["id"].as_str()
        {
            target.normal("DELETE", &format!("/v1/connections/{id}"), "").await;
        }
        assert!(self.pushes.end().await.messages.iter().all(|it| kind(it) != PUSH));
        for service in SERVICES {
            until_listed(&target, service, false).await;
        }
        target.running.stop().await;
    }
}

#[tokio::test]
async fn deletion_and_password_reset_close_all_connections() {
    for (line, body) in [
        ("DELETE /v1/users/eve", Value::Null),
        ("PUT /v1/users/eve", json!({"password": "another password"})),
    ] {
        let (target, mut eve) = Intruder::enter().await;
        call(&target, &target.token, line, body).await;
        until_listed(&target, "orders", false).await;
        assert_eq!(read_to_end(&mut eve.redis).await, b"");
        soon("the connection ends", &mut eve.grpc.connection).await.unwrap();
        eve.expect_silence(target).await;
    }
}

#[tokio::test]
async fn planned_rotations_end_nothing() {
    let (target, mut eve) = Intruder::enter().await;
    let password = json!({"password": "another password", "keep_tokens": true});
    call(&target, &target.token, "PUT /v1/users/eve", password).await;
    call(&target, &target.token, "POST /v1/cluster/token-key", json!({"grace_ms": 3_600_000}))
        .await;
    call(&target, &target.log_in(PASSWORD).await, "POST /v1/logout", Value::Null).await;
    target.publish("db", "new").await;
    eve.expect_push().await;
    assert!(is_listed(&target, "orders").await);
    assert_eq!(cache::ask(&mut eve.redis, "set a 1").await, "+OK");
    drop(eve);
    target.running.stop().await;
}

#[tokio::test]
async fn logout_ends_the_pushes_and_requests_of_a_copied_token() {
    let (target, eve) = Intruder::enter().await;
    let sibling = log_in(&target).await;
    call(&target, &eve.grpc.token, "POST /v1/logout", Value::Null).await;
    let header = format!("authorization: Bearer {}\r\n", eve.grpc.token);
    assert_eq!(ask_with(target.api, "GET", "/v1/me", &header, "").await.status, 401);
    call(&target, &sibling, "GET /v1/me", Value::Null).await;
    eve.expect_silence(target).await;
}

#[tokio::test]
async fn revoked_key_keeps_instances_and_pauses_pushes() {
    for logs_in_again in [false, true] {
        let (mut target, mut eve) = Intruder::enter().await;
        call(&target, &target.token, "POST /v1/cluster/token-key", json!({"grace_ms": 0})).await;
        target.token = target.log_in(PASSWORD).await;
        assert!(is_listed(&target, "orders").await);
        if !logs_in_again {
            eve.expect_silence(target).await;
            continue;
        }
        target.publish("db", "new").await;
        eve.grpc.token = log_in(&target).await;
        eve.grpc
            .ask("ServiceQueryRequest", json!({"groupName": "g", "serviceName": "orders"}))
            .await;
        eve.expect_push().await;
        drop(eve);
        target.running.stop().await;
    }
}

#[tokio::test]
async fn lost_permission_ends_what_needed_it() {
    let (target, eve) = Intruder::enter().await;
    let permission = "action=rw&resource=public:g:naming/orders";
    let affected = admin(&target, &format!("GET /v1/registrations?role=apps&{permission}")).await;
    assert_eq!(
        (&affected["items"][0]["service"], &affected["items"][1]),
        (&json!("orders"), &Value::Null)
    );
    admin(&target, &format!("DELETE /v1/roles/apps/permissions?{permission}")).await;
    until_listed(&target, "orders", false).await;
    assert!(is_listed(&target, "billing").await);
    admin(&target, "DELETE /v1/roles/apps/permissions?action=rw&resource=public:g:config/*").await;
    eve.expect_silence(target).await;
}

#[tokio::test]
async fn connection_that_keeps_nothing_is_closed() {
    let (target, mut eve) = Intruder::enter().await;
    admin(&target, "DELETE /v1/roles/apps/users/eve").await;
    soon("the connection ends", &mut eve.grpc.connection).await.unwrap();
    eve.expect_silence(target).await;
}
