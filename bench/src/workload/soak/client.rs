//! The life of one client of the soak. It leaves nothing behind that does not expire.

use crate::{
    grpc::{self, Grpc},
    http::{Http, REPLY_TIMEOUT},
    problem::WrongReply,
    resp::Resp,
    tcp,
    workload::{config, naming},
};
use bytes::Bytes;
use http::Method;
use serde_json::{Value, json};
use std::net::{Ipv4Addr, SocketAddr};

pub(crate) const ADMIN: &str = "nacos";
/// The password of all users.
pub(crate) const PASSWORD: &str = "soak-password";
/// Its bcrypt hash with the lowest cost, so that the server does not spend the run on hashing.
pub(crate) const PASSWORD_HASH: &str =
    "$2a$04$abcdefghijklmnopqrstuuZbELOaVYNhuOP0kMFX4Ys4jG11VmaQi";
/// One in this many clients also has a namespace, a user and an API token.
const TENANT_INTERVAL: u64 = 4;
/// Clients connect from successive loopback addresses.
const FIRST_SOURCE: Ipv4Addr = Ipv4Addr::new(127, 1, 0, 0);
const SOURCES: u64 = 1 << 23;
/// Long names and values fill the audit log and the cache's append-only file early in the run.
const NAME_DIGITS: usize = 200;
const VALUE_BYTES: usize = 16 << 10;

#[derive(Clone, Copy)]
pub(super) struct Ports {
    pub(super) api: SocketAddr,
    pub(super) grpc: SocketAddr,
    pub(super) redis: SocketAddr,
}

/// An HTTP connection with a login. It acts as a proxy for the client with some number, because the
/// server does not remember logins from loopback addresses.
pub(crate) struct Session {
    http: Http,
    ip: String,
    token: String,
}

impl Session {
    pub(crate) async fn open(api: SocketAddr, number: u64, user: &str) -> Result<Self, WrongReply> {
        let http = Http::open(api).await?;
        let mut session = Self { http, ip: naming::ip(number), token: String::new() };
        let login = json!({"username": user, "password": PASSWORD});
        let reply = session.call(Method::POST, "/v1/login", Some(login)).await?;
        let fields: Value = serde_json::from_slice(&reply).unwrap_or_default();
        let token = fields["token"].as_str();
        session.token = token.ok_or_else(|| WrongReply::expected("a token", &reply))?.into();
        Ok(session)
    }

    pub(crate) fn token(&self) -> &str {
        &self.token
    }

    pub(crate) async fn call(
        &mut self,
        method: Method,
        path: &str,
        body: Option<Value>,
    ) -> Result<Bytes, WrongReply> {
        let bearer = format!("Bearer {}", self.token);
        let mut headers = vec![("content-type", "application/json"), ("x-forwarded-for", &self.ip)];
        if !self.token.is_empty() {
            headers.push(("authorization", &bearer));
        }
        let body = body.map(|body| body.to_string()).unwrap_or_default();
        self.http.call_within(REPLY_TIMEOUT, method, path, body, &headers).await
    }
}

pub(super) async fn visit(ports: Ports, number: u64) -> Result<(), WrongReply> {
    let name = format!("soak-{number:0NAME_DIGITS$}");
    let source = Ipv4Addr::from_bits(FIRST_SOURCE.to_bits() + (number % SOURCES) as u32);
    let mut admin = Session::open(ports.api, number, ADMIN).await?;

    let stream = tcp::connect_from(source, ports.grpc).await?;
    let mut client = Grpc::with_login(stream, &admin.token).await?;
    use_service(&mut client, &name).await?;
    use_config(&mut client, &name, number).await?;
    use_lock(&mut client, &name).await?;
    use_cache(Resp::new(tcp::connect_from(source, ports.redis).await?), &name).await?;
    if number.is_multiple_of(TENANT_INTERVAL) {
        use_tenant(&mut admin, ports.api, number).await?;
    }
    Ok(())
}

/// The instance and the subscription end with the connection.
async fn use_service(client: &mut Grpc, name: &str) -> Result<(), WrongReply> {
    naming::register_hosts(client, name, 1).await?;
    let service = json!({"serviceName": name, "groupName": "DEFAULT_GROUP", "subscribe": true});
    client.ask("SubscribeServiceRequest", &service.to_string(), "SubscribeServiceResponse").await?;
    naming::query(client, name, 1).await
}

async fn use_config(client: &mut Grpc, name: &str, number: u64) -> Result<(), WrongReply> {
    let content = config::content(number);
    config::listen(client, [name.to_owned()]).await?;
    config::publish_grpc(client, name, &content).await?;
    config::read_grpc(client, name, &content).await?;
    let key = json!({"dataId": name, "group": "DEFAULT_GROUP"});
    client.ask("ConfigRemoveRequest", &key.to_string(), "ConfigRemoveResponse").await.map(drop)
}

async fn use_lock(client: &mut Grpc, name: &str) -> Result<(), WrongReply> {
    for operation in ["ACQUIRE", "RELEASE"] {
        let lock = json!({"key": name, "lockType": "NACOS_LOCK", "expiredTime": 30_000});
        let request = json!({"lockInstance": lock, "lockOperationEnum": operation}).to_string();
        let reply = client.ask("LockOperationRequest", &request, "LockOperationResponse").await?;
        if grpc::read::<Value>(&reply)?["result"] != true {
            return Err(WrongReply(format!("{operation} of the lock {name} has failed")));
        }
    }
    Ok(())
}

/// The key expires, and the watch and the subscription end with the connection.
async fn use_cache(mut client: Resp, name: &str) -> Result<(), WrongReply> {
    client.execute(&format!("AUTH {ADMIN} {PASSWORD}")).await?;
    client.call(&[&["SET", name, &"x".repeat(VALUE_BYTES), "EX", "5"]], "+OK\r\n").await?;
    client.execute(&format!("WATCH {name}")).await?;
    let subscribed = format!("*3\r\n$9\r\nsubscribe\r\n${}\r\n{name}\r\n:1\r\n", name.len());
    client.call(&[&["SUBSCRIBE", name]], &subscribed).await
}

/// Creates and deletes what a preview environment has. Its HTTP instance expires.
async fn use_tenant(admin: &mut Session, api: SocketAddr, number: u64) -> Result<(), WrongReply> {
    let name = format!("soak-{number}");
    let namespace = format!("/v1/namespaces/{name}");
    admin.call(Method::PUT, &namespace, None).await?;
    let user = format!("/v1/users/{name}");
    admin.call(Method::PUT, &user, Some(json!({"password_hash": PASSWORD_HASH}))).await?;
    Session::open(api, number, &name).await?.call(Method::POST, "/v1/logout", None).await?;
    admin.call(Method::POST, "/v1/tokens", Some(json!({"name": name, "role": name}))).await?;

    for path in [format!("/v1/tokens/{name}"), user, namespace] {
        admin.call(Method::DELETE, &path, None).await?;
    }
    let instance = format!("namespaceId={name}&serviceName={name}&ip={}&port=80", admin.ip);
    admin.call(Method::POST, &format!("/nacos/v1/ns/instance?{instance}"), None).await.map(drop)
}
