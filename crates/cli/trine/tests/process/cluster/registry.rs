//! Registry clients over HTTP and gRPC that run during the whole test. Meanwhile the test checks
//! that every node lists their instances.

use crate::harness::{Home, PATIENCE, http::exchange};
use nacos_sdk::api::{
    naming::{NamingService, NamingServiceBuilder, ServiceInstance},
    props::ClientProps,
};
use std::{
    collections::{BTreeMap, BTreeSet},
    net::SocketAddr,
    sync::{
        Arc, Mutex,
        atomic::{AtomicBool, Ordering},
    },
    thread::JoinHandle,
    time::{Duration, Instant},
};
use tokio::runtime::Runtime;

const SERVICE: &str = "rolled";
/// Number of clients that send beats. They take turns, so each sends one about every second.
const HTTP_CLIENTS: u16 = 8;
const PACE: Duration = Duration::from_millis(120);
/// Port of an instance that stays healthy for ten minutes without a beat. Its client sends none
/// during the test.
const SLOW_PORT: u16 = 50;
/// First port of the instances that are registered over gRPC.
const GRPC_PORT: u16 = 100;

/// Longest reconnect of an SDK during which its instance must stay listed. It is less than the 15 s
/// for which an orphan is listed, because part of that time passes before the SDK notices the lost
/// connection.
const RECONNECT_MAX: Duration = Duration::from_secs(10);
/// Maximum time from a reconnect until the SDK registers its instance again. Its redo task runs
/// every 3 s.
const REDO_MAX: Duration = Duration::from_secs(4);

/// Time of the last reply to each gRPC client, by the port of its instance. A client without a
/// reply for `RECONNECT_MAX` counts as disconnected, so its instance may be missing. After such a
/// gap, the time is not updated for another `REDO_MAX`, because the instance may stay missing until
/// the SDK registers it again.
type Contacts = Arc<Mutex<BTreeMap<u16, Instant>>>;

/// A node, the ports of the instances that it did not list, and the time.
type Missing = (SocketAddr, Vec<u16>, String);

/// Clients that run until they are stopped.
pub struct RegistryClients {
    nodes: Vec<SocketAddr>,
    ports: Vec<u16>,
    stop: Arc<AtomicBool>,
    beats: JoinHandle<()>,
    watchers: Vec<JoinHandle<Vec<Missing>>>,
    /// Runs the clients over gRPC.
    runtime: Runtime,
}

impl RegistryClients {
    /// Registers instances and waits until all nodes list them.
    pub fn start(nodes: &[SocketAddr], with_slow: bool) -> Self {
        let mut ports: Vec<u16> = (1..=HTTP_CLIENTS).collect();
        for port in 1..=HTTP_CLIENTS {
            register(nodes, port, "");
        }
        if with_slow {
            register_slow(nodes);
            ports.push(SLOW_PORT);
        }
        let runtime = Runtime::new().expect("threads");
        let contacts = Contacts::default();
        for port in GRPC_PORT..GRPC_PORT + 3 {
            ports.push(port);
            let naming = runtime.block_on(connect(nodes, port));
            runtime.spawn(resolve(naming, port, contacts.clone()));
        }
        wait_until_listed(nodes, &ports);
        let stop = Arc::new(AtomicBool::new(false));
        let watch_list = |node: &SocketAddr| {
            let (node, ports, stop) = (*node, ports.clone(), stop.clone());
            let contacts = contacts.clone();
            std::thread::spawn(move || watch_list(node, &ports, &contacts, &stop))
        };
        let watchers = nodes.iter().map(watch_list).collect();
        let beats = {
            let (nodes, stop) = (nodes.to_vec(), stop.clone());
            std::thread::spawn(move || beat(&nodes, &stop))
        };
        Self { nodes: nodes.to_vec(), ports, stop, beats, watchers, runtime }
    }

    /// Stops the clients. Every node must have listed all instances while it was ready. At the end
    /// all instances must be listed, even those whose SDK was disconnected for long.
    pub fn verify(self) {
        wait_until_listed(&self.nodes, &self.ports);
        let nodes = self.nodes.clone();
        let missing = self.stop();
        for (_, ports, _) in &missing {
            explain(nodes[0], ports[0]);
        }
        assert!(missing.is_empty(), "not listed: {missing:#?}");
    }

    /// Stops the clients. Returns the missing instances, by node and time.
    fn stop(self) -> Vec<Missing> {
        self.stop.store(true, Ordering::Relaxed);
        self.beats.join().expect("a client does not panic");
        let watchers = self.watchers.into_iter();
        let missing =
            watchers.flat_map(|watch_list| watch_list.join().expect("a client does not panic"));
        let missing = missing.collect();
        self.runtime.shutdown_background();
        missing
    }
}

fn wait_until_listed(nodes: &[SocketAddr], ports: &[u16]) {
    let began = Instant::now();
    while nodes.iter().any(|node| missing(*node, ports) != Some(Vec::new())) {
        // The Rust SDK can take two minutes to register again.
        assert!(began.elapsed() < 2 * PATIENCE, "they are not listed everywhere");
        std::thread::park_timeout(PACE);
    }
}

/// Prints the history of a missing instance, as the nodes know it.
fn explain(node: SocketAddr, port: u16) {
    let line = format!("explain instance {SERVICE} 10.0.0.9:{port} --server http://{node}");
    let (_, output, errors) = Home::new().run(&line);
    println!("{output}{errors}");
}

fn instance_form(port: u16) -> String {
    format!("serviceName={SERVICE}&ip=10.0.0.9&port={port}")
}

fn escaped(text: &str) -> String {
    text.bytes().map(|byte| format!("%{byte:02X}")).collect()
}

/// Registers an instance like an SDK: if a node does not reply, the next one gets the request.
fn register(nodes: &[SocketAddr], port: u16, more: &str) {
    let form = format!("{}{more}", instance_form(port));
    let answers = (0..nodes.len()).map(|turn| nodes[(usize::from(port) + turn) % nodes.len()]);
    let mut answers = answers.map(|node| exchange(node, "POST", "/nacos/v1/ns/instance", &form));
    assert!(answers.any(|answer| answer.is_some_and(|answer| answer.status == 200)));
}

/// Registers the instance with `SLOW_PORT`, which stays healthy for ten minutes without a beat.
pub fn register_slow(nodes: &[SocketAddr]) {
    let times =
        r#"{"preserved.heart.beat.timeout":"600000","preserved.ip.delete.timeout":"900000"}"#;
    register(nodes, SLOW_PORT, &format!("&metadata={}", escaped(times)));
}

/// Whether a node is ready and lists the instance with `SLOW_PORT`.
pub fn lists_slow(node: SocketAddr) -> bool {
    missing(node, &[SLOW_PORT]) == Some(Vec::new())
}

async fn connect(nodes: &[SocketAddr], port: u16) -> NamingService {
    let first = usize::from(port) % nodes.len();
    let mut nodes = nodes.to_vec();
    nodes.rotate_left(first);
    let addresses: Vec<String> = nodes.iter().map(SocketAddr::to_string).collect();
    let props = ClientProps::new().server_addr(addresses.join(",")).app_name("cluster");
    let naming = NamingServiceBuilder::new(props).build().await.expect("connected");
    let instance = ServiceInstance {
        ip: "10.0.0.9".to_owned(),
        port: i32::from(port),
        ..ServiceInstance::default()
    };
    naming.register_instance(SERVICE.to_owned(), None, instance).await.expect("registered");
    naming
}

/// Queries the service continuously, so that the SDK notices a lost connection at once. An idle SDK
/// needs about ten seconds for that, and the restart of all three nodes would be over by then.
async fn resolve(naming: NamingService, port: u16, contacts: Contacts) {
    let mut pace = tokio::time::interval(PACE);
    let (mut last_reply, mut record_from) = (Instant::now(), Instant::now());
    loop {
        pace.tick().await;
        // Errors are expected while the SDK is disconnected.
        let answer = naming.get_all_instances(SERVICE.to_owned(), None, Vec::new(), false).await;
        if answer.is_err() {
            continue;
        }
        let now = Instant::now();
        if now - last_reply > RECONNECT_MAX {
            record_from = now + REDO_MAX;
        }
        last_reply = now;
        if now >= record_from {
            contacts.lock().expect("nobody panics").insert(port, now);
        }
    }
}

fn beat(nodes: &[SocketAddr], stop: &AtomicBool) {
    let mut turn: u16 = 0;
    while !stop.load(Ordering::Relaxed) {
        turn = turn.wrapping_add(1);
        let port = turn % HTTP_CLIENTS + 1;
        // Half of the clients send all data of the instance with each beat.
        let beat_data = format!(
            r#"{{"serviceName":"{SERVICE}","ip":"10.0.0.9","port":{port},"weight":1.0,"cluster":"DEFAULT"}}"#
        );
        let beat_data = if port.is_multiple_of(2) {
            format!("&beat={}", escaped(&beat_data))
        } else {
            String::new()
        };
        let form = format!("{}{beat_data}", instance_form(port));
        let answer = (0..nodes.len()).find_map(|more| {
            let node = nodes[(usize::from(turn) + more) % nodes.len()];
            exchange(node, "PUT", "/nacos/v1/ns/instance/beat", &form)
                .filter(|answer| answer.status == 200)
        });
        if answer.is_some_and(|answer| answer.body.contains("20404")) {
            println!("port {port} is told that it is unknown");
            register(nodes, port, "");
        }
        std::thread::park_timeout(PACE);
    }
}

/// Checks the list of a node until the test ends. Ignores clients whose SDK was disconnected for
/// too long, until they are listed again.
fn watch_list(
    node: SocketAddr,
    ports: &[u16],
    contacts: &Contacts,
    stop: &AtomicBool,
) -> Vec<Missing> {
    let began = Instant::now();
    let mut disconnected = BTreeSet::new();
    let mut found: Vec<(Vec<u16>, Duration, Duration)> = Vec::new();
    while !stop.load(Ordering::Relaxed) {
        let mut missing = missing(node, ports).unwrap_or_default();
        disconnected.retain(|port| missing.contains(port));
        for (port, at) in &*contacts.lock().expect("nobody panics") {
            if missing.contains(port) && at.elapsed() > RECONNECT_MAX {
                disconnected.insert(*port);
            }
        }
        missing.retain(|port| !disconnected.contains(port));
        let at = began.elapsed();
        match found.last_mut() {
            Some((last, _, until)) if *last == missing => *until = at,
            Some(_) | None => found.push((missing, at, at)),
        }
        std::thread::park_timeout(Duration::from_millis(20));
    }
    let missing = found.into_iter().filter(|(missing, ..)| !missing.is_empty());
    missing.map(|(ports, from, to)| (node, ports, format!("from {from:?} to {to:?}"))).collect()
}

/// Ports that a node does not list; `None` if it is not ready.
fn missing(node: SocketAddr, ports: &[u16]) -> Option<Vec<u16>> {
    let target = format!("/nacos/v1/ns/instance/list?serviceName={SERVICE}");
    let answer = exchange(node, "GET", &target, "").filter(|answer| answer.status == 200)?;
    let list: serde_json::Value = serde_json::from_str(&answer.body).ok()?;
    let hosts = list["hosts"].as_array()?;
    let listed = |port: &u16| hosts.iter().any(|host| host["port"] == *port);
    Some(ports.iter().filter(|port| !listed(port)).copied().collect())
}
