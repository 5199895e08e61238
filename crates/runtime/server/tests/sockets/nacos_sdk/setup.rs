//! Setup of a server, and of the SDK that connects to it.

use nacos_sdk::api::{
    config::{ConfigService, ConfigServiceBuilder},
    constants,
    naming::{
        NamingChangeEvent, NamingEventListener, NamingService, NamingServiceBuilder,
        ServiceInstance,
    },
    props::ClientProps,
};
use server::{Limits, RunningServer, Settings};
use std::{path::PathBuf, sync::Arc, time::Duration};
use tokio::sync::mpsc;

/// Timeout for events that must happen. It is only reached if something is broken.
pub const PATIENCE: Duration = Duration::from_secs(30);
/// Password of the first administrator in these tests.
pub const PASSWORD: &str = "a password of these tests";

pub fn group() -> String {
    constants::DEFAULT_GROUP.to_owned()
}

/// Settings of a server, which can be used again to restart it.
pub fn settings(data: Option<PathBuf>) -> Settings {
    Settings { data, ..Settings::in_memory(PASSWORD, Limits::default()) }
}

pub async fn running(settings: Settings) -> RunningServer {
    let running = server::start(settings).await.expect("free ports and a disk");
    tokio::time::timeout(PATIENCE, running.ready()).await.expect("ready");
    running
}

pub async fn in_memory() -> RunningServer {
    running(settings(None)).await
}

fn props(address: String) -> ClientProps {
    ClientProps::new()
        .server_addr(address)
        .app_name("conformance")
        .auth_username("nacos")
        .auth_password(PASSWORD)
        // With this protection, the SDK would ignore empty lists and keep the last instance of a
        // service forever.
        .naming_push_empty_protection(false)
}

pub async fn naming_at(address: String) -> NamingService {
    let builder = NamingServiceBuilder::new(props(address)).enable_auth_plugin_http();
    builder.build().await.expect("connected")
}

pub async fn naming(running: &RunningServer) -> NamingService {
    naming_at(running.api.expect("open").to_string()).await
}

pub async fn config(running: &RunningServer) -> ConfigService {
    let props = props(running.api.expect("open").to_string());
    ConfigServiceBuilder::new(props).enable_auth_plugin_http().build().await.expect("connected")
}

/// Connects an SDK that sends gRPC to the API port. This port serves both HTTP and gRPC.
pub async fn naming_on_one_port(running: &RunningServer) -> NamingService {
    let api = running.api.expect("open");
    let props = props(api.to_string()).remote_grpc_port(api.port());
    NamingServiceBuilder::new(props).enable_auth_plugin_http().build().await.expect("connected")
}

pub fn instance(port: i32) -> ServiceInstance {
    ServiceInstance { ip: "10.0.0.1".to_owned(), port, ..Default::default() }
}

/// Sends the sorted addresses of each push to a channel.
pub struct Pushes(mpsc::UnboundedSender<Vec<String>>);

impl NamingEventListener for Pushes {
    fn event(&self, event: Arc<NamingChangeEvent>) {
        let mut hosts: Vec<String> = event
            .instances
            .iter()
            .flatten()
            .map(|host| format!("{}:{}", host.ip, host.port))
            .collect();
        hosts.sort();
        // The receiver is gone if the test has already ended.
        let _ = self.0.send(hosts);
    }
}

pub async fn subscribe(naming: &NamingService, name: &str) -> mpsc::UnboundedReceiver<Vec<String>> {
    let (sender, pushes) = mpsc::unbounded_channel();
    let listener = Arc::new(Pushes(sender));
    let subscribed = naming.subscribe(name.to_owned(), Some(group()), Vec::new(), listener);
    subscribed.await.expect("subscribed");
    pushes
}

/// Waits for a push with exactly these addresses.
pub async fn until(pushes: &mut mpsc::UnboundedReceiver<Vec<String>>, wanted: &[&str]) {
    let seen = tokio::time::timeout(PATIENCE, async {
        while pushes.recv().await.expect("the listener lives") != wanted {}
    });
    assert!(seen.await.is_ok(), "no push of {wanted:?}");
}
