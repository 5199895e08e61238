//! `trine dev --demo`: a small shop, so that no page of the console is empty.
//!
//! Its applications are tasks that use the HTTP APIs like any other client. So they notice faults,
//! and move to other nodes.

mod shop;

use crate::{
    client::{Call, Client},
    problem::{Exit, Failure},
};
use api_types::{BeatResult, Config, Grant};
use http::{HeaderName, Method, header};
use serde_json::json;
use shop::{CONFIGS, KEYS, LOCK, SERVICES};
use std::{net::SocketAddr, time::Duration};
use tokio::{task::JoinSet, time::sleep};

/// Interval of beats, renewals and reads of the cache, and of attempts after an error.
const INTERVAL: Duration = Duration::from_secs(5);
const LONG_POLL: Duration = Duration::from_secs(30);
const LOCK_TTL_MS: u64 = 30_000;
/// A new cluster refuses writes until it has a leader.
const START_ATTEMPTS: u32 = 30;
const START_INTERVAL: Duration = Duration::from_millis(500);

/// The running applications. They end when this value is dropped.
pub struct Demo(JoinSet<()>);

impl Demo {
    /// Creates the shop on nodes that need no login. `has_cache` says whether one of them runs a
    /// cache.
    ///
    /// # Errors
    /// The reason why a node has refused a request.
    pub async fn start(apis: &[SocketAddr], has_cache: bool) -> Result<Self, String> {
        let mut demo = Self(JoinSet::new());
        let created = demo.create(apis, has_cache).await;
        created.map(|()| demo).map_err(|failure| failure.why().to_owned())
    }

    async fn create(&mut self, apis: &[SocketAddr], has_cache: bool) -> Result<(), Failure> {
        let first = Client::without_login(apis, 0);
        // Each application prefers another node.
        let mut clients = (0..).map(|preferred| Client::without_login(apis, preferred));
        for call in shop::records()? {
            send_patiently(&first, call).await?;
        }
        for (service, address, zone) in shop::instances() {
            let client = clients.next().expect("endless");
            let registration = shop::registration(service, address, zone);
            send_patiently(&client, registration.clone()).await?;
            let beat = ["v1", "services", service, "instances", address, "beat"];
            self.0.spawn(send_beats(client, Call::new(Method::POST, &beat), registration));
        }
        for ((service, _), client) in SERVICES.into_iter().zip(&mut clients) {
            self.0.spawn(subscribe(client, service));
        }
        for (config, client) in CONFIGS.iter().zip(&mut clients) {
            self.0.spawn(listen(client, config.application, config.data_id));
        }
        let grant = first.call(acquisition()).await?;
        self.0.spawn(hold_lock(first, grant));
        if has_cache {
            let nodes: Vec<_> = apis.iter().map(|api| Client::without_login(&[*api], 0)).collect();
            fill_cache_patiently(&nodes).await?;
            self.0.spawn(use_cache(nodes));
        }
        Ok(())
    }
}

/// Sends a request that can be repeated without harm.
async fn send_patiently(client: &Client, call: Call) -> Result<(), Failure> {
    for _ in 1..START_ATTEMPTS {
        match client.download(call.clone()).await {
            Err(failure) if matches!(failure.exit, Exit::Unavailable | Exit::TimedOut) => {}
            result => return result.map(drop),
        }
        sleep(START_INTERVAL).await;
    }
    client.download(call).await.map(drop)
}

// The applications below ignore errors and try again, because users cause faults on purpose.

async fn send_beats(client: Client, beat: Call, registration: Call) {
    loop {
        sleep(INTERVAL).await;
        if let Ok(BeatResult { known: false, .. }) = client.call(beat.clone()).await {
            let _ = client.download(registration.clone()).await;
        }
    }
}

async fn subscribe(client: Client, service: &str) {
    loop {
        let watch = Call::get(&["v1", "services", service]).with("watch", Some(true));
        if let Ok(mut events) = client.events(watch).await {
            while let Ok(Some(_)) = events.next().await {}
        }
        sleep(INTERVAL).await;
    }
}

async fn listen(client: Client, application: &str, data_id: &str) {
    let client = client.with_more_time(LONG_POLL);
    loop {
        if await_change(&client, application, data_id).await.is_err() {
            sleep(INTERVAL).await;
        }
    }
}

/// Reads a config, and waits for its next change with a long poll, as the SDKs of Nacos 1 do.
async fn await_change(client: &Client, application: &str, data_id: &str) -> Result<(), Failure> {
    let config: Config = client.call(Call::get(&["v1", "configs", data_id])).await?;
    let known = format!("{data_id}%02{}%02{}%01", config.summary.group, config.summary.md5);
    let poll = Call::new(Method::POST, &["nacos", "v1", "cs", "configs", "listener"])
        .header(HeaderName::from_static("long-pulling-timeout"), LONG_POLL.as_millis().to_string())
        .header(HeaderName::from_static("client-appname"), application.to_owned())
        .header(header::CONTENT_TYPE, "application/x-www-form-urlencoded".to_owned())
        .body(format!("Listening-Configs={known}"));
    if !client.download(poll).await?.is_empty() {
        // A gray version differs from the config for as long as it exists.
        sleep(START_INTERVAL).await;
    }
    Ok(())
}

fn acquisition() -> Call {
    let body = json!({ "owner": "orders-1", "ttl_ms": LOCK_TTL_MS });
    Call::new(Method::PUT, &["v1", "locks", LOCK]).json(&body)
}

async fn hold_lock(client: Client, mut grant: Grant) {
    loop {
        sleep(INTERVAL).await;
        let body = json!({ "token": grant.token, "ttl_ms": LOCK_TTL_MS });
        let renewal = Call::new(Method::POST, &["v1", "locks", LOCK]).json(&body);
        if client.download(renewal).await.is_err() {
            grant = client.call(acquisition()).await.unwrap_or(grant);
        }
    }
}

async fn use_cache(nodes: Vec<Client>) {
    loop {
        sleep(INTERVAL).await;
        let _ = fill_cache(&nodes).await;
    }
}

/// A new cache refuses commands until its primaries have their leases.
async fn fill_cache_patiently(nodes: &[Client]) -> Result<(), Failure> {
    for _ in 1..START_ATTEMPTS {
        if fill_cache(nodes).await.is_ok() {
            return Ok(());
        }
        sleep(START_INTERVAL).await;
    }
    fill_cache(nodes).await
}

/// Stores the keys that have expired, or that were lost with their node. `nodes` has a client for
/// each node.
async fn fill_cache(nodes: &[Client]) -> Result<(), Failure> {
    let mut result = Ok(());
    for (key, value, ttl_ms) in KEYS {
        let path = ["v1", "cache", "keys", key];
        if send_to_each(nodes, Call::get(&path)).await.is_err() {
            let body = json!({ "value": value, "ttl_ms": ttl_ms });
            let write = Call::new(Method::PUT, &path).json(&body);
            result = result.and(send_to_each(nodes, write).await);
        }
    }
    result
}

/// Tries the nodes until one accepts the call, because only the node with a key's primary accepts a
/// write.
async fn send_to_each(nodes: &[Client], call: Call) -> Result<(), Failure> {
    let mut result = Ok(());
    for node in nodes {
        result = node.download(call.clone()).await.map(drop);
        if result.is_ok() {
            break;
        }
    }
    result
}
