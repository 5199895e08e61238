//! Setup of the attacked server and of a normal client, which must not be affected.

use super::raw_client::{Response, ask, ask_with};
use base::Limit;
use server::{Limits, RunningServer, Settings};
use std::{net::SocketAddr, time::Duration};

/// Timeout for events that must happen. It is only reached if something is broken.
pub const PATIENCE: Duration = Duration::from_secs(30);
/// Value for the timeouts of the attacked server. It is long enough for a busy machine, and short
/// enough for a test to wait for.
pub const SHORT: Duration = Duration::from_millis(400);
/// Password of the first administrator in these tests.
pub const PASSWORD: &str = "a password of these tests";

pub struct Target {
    pub running: RunningServer,
    pub api: SocketAddr,
    pub grpc: SocketAddr,
    /// Access token of the normal client.
    pub token: String,
}

impl Target {
    pub async fn start() -> Self {
        Self::with_limits(Limits::default()).await
    }

    pub async fn with_limits(limits: Limits) -> Self {
        Self::with_settings(Settings::in_memory(PASSWORD, limits)).await
    }

    pub async fn with_settings(settings: Settings) -> Self {
        let running = Box::pin(server::start(settings)).await.expect("free ports");
        tokio::time::timeout(PATIENCE, running.ready()).await.expect("ready");
        let (api, grpc) = (running.api.expect("open"), running.grpc.expect("open"));
        let mut target = Self { running, api, grpc, token: String::new() };
        target.token = target.log_in(PASSWORD).await;
        target.until_connections(0).await;
        target
    }

    pub fn addresses(&self) -> [SocketAddr; 2] {
        [self.api, self.grpc]
    }

    pub async fn log_in(&self, password: &str) -> String {
        let body = format!("username=nacos&password={}", password.replace(' ', "+"));
        let reply = ask(self.api, "POST", "/nacos/v1/auth/login", &body).await;
        assert_eq!(reply.status, 200, "{}", reply.text());
        let json: serde_json::Value = serde_json::from_slice(&reply.body).expect("JSON");
        json["accessToken"].as_str().expect("a token").to_owned()
    }

    /// Sends a request of the normal client.
    pub async fn normal(&self, verb: &str, target: &str, body: &str) -> Response {
        let token = format!("accessToken: {}\r\n", self.token);
        ask_with(self.api, verb, target, &token, body).await
    }

    pub async fn config(&self, data_id: &str) -> Response {
        self.normal("GET", &format!("/nacos/v1/cs/configs?group=g&dataId={data_id}"), "").await
    }

    pub async fn publish(&self, data_id: &str, content: &str) {
        let form = format!("group=g&dataId={data_id}&content={content}");
        let reply = self.normal("POST", "/nacos/v1/cs/configs", &form).await;
        assert_eq!((reply.status, reply.text()), (200, "true".to_owned()));
    }

    /// Number of rejections at this limit, according to the metrics.
    pub async fn rejected(&self, limit: Limit) -> u64 {
        let page = self.normal("GET", "/metrics", "").await.text();
        let begin = format!("trine_rejected_total{{limit=\"{}\"}} ", limit.label());
        let line = page.lines().find_map(|line| line.strip_prefix(&begin));
        line.expect("every limit is there").parse().expect("a number")
    }

    /// Checks the usual operations of a normal client.
    pub async fn check_normal_client(&self) {
        assert!(self.running.is_ready(), "the node lives");
        let form = "serviceName=normal&ip=10.0.0.1&port=80";
        let reply = self.normal("POST", "/nacos/v1/ns/instance", form).await;
        assert_eq!((reply.status, reply.text()), (200, "ok".to_owned()));
        let list = "/nacos/v1/ns/instance/list?serviceName=normal";
        let reply = self.normal("GET", list, "").await;
        assert!(reply.text().contains("10.0.0.1"), "{}", reply.text());
        self.publish("normal", "fine").await;
        let reply = self.config("normal").await;
        assert_eq!((reply.status, reply.text()), (200, "fine".to_owned()));
    }

    /// Waits until exactly this many connections are open.
    pub async fn until_connections(&self, connections: usize) {
        let counted = async {
            while self.running.connections_open() != connections {
                tokio::task::yield_now().await;
            }
        };
        let open = || self.running.connections_open();
        let counted = tokio::time::timeout(PATIENCE, counted).await;
        assert!(counted.is_ok(), "{} connections are open, not {connections}", open());
    }

    /// Checks that the server works as before the attack, then stops it.
    pub async fn check_and_stop(self) {
        self.check_normal_client().await;
        self.until_connections(0).await;
        self.running.stop().await;
    }
}

/// Waits for an event that must happen.
pub async fn soon<T>(what: &str, future: impl Future<Output = T>) -> T {
    match tokio::time::timeout(PATIENCE, future).await {
        Ok(value) => value,
        Err(_) => panic!("did not happen: {what}"),
    }
}
