//! Messages on standard output when a node is ready.

use super::dev::{FAILOVER_NODES_MIN, OwnAddresses};
use base::Engine;
use serde_json::json;
use server::{Auth, CacheCluster, RunningServer, Settings};
use std::{
    io::Write,
    iter::once,
    net::{Ipv4Addr, SocketAddr},
    path::Path,
    sync::atomic::Ordering,
    time::Duration,
};

/// Prints a line and ignores errors, because a node may outlive its terminal.
macro_rules! print_line {
    ($($text:tt)*) => {{
        let _ = writeln!(std::io::stdout(), $($text)*);
    }};
}

/// Prints the start message of `trine dev`, with the addresses that a developer needs. There is at
/// least one node.
pub(super) fn dev(
    settings: &[Settings],
    nodes: &[&RunningServer],
    shared_password: Option<&str>,
    own: OwnAddresses,
    has_demo: bool,
    elapsed: Duration,
) {
    let (first, version) = (&settings[0], env!("CARGO_PKG_VERSION"));
    let generated = nodes[0].take_generated_password();
    let password = shared_password.or(generated.as_deref()).filter(|_| needs_password(first));
    if super::IS_JSON.load(Ordering::Relaxed) {
        return print_json(nodes, password, Some(own));
    }
    if let [_] = nodes {
        print_line!("\n  trine {version}  one node, {}\n", data_location(first.data.as_deref()));
    } else {
        let data = data_location(first.data.as_deref().and_then(Path::parent));
        print_line!("\n  trine {version}  {} nodes in this process, {data}\n", nodes.len());
    }
    let url = nodes[0].api.map(|api| format!("{}://{api}", scheme(first)));
    match &url {
        // The lab's port outlives every node, but has no TLS.
        Some(url) if first.tls.is_some() => print_line!("  console   {url}/"),
        Some(_) => print_line!("  console   http://{}/", own.lab),
        None => {}
    }
    print_line!(
        "  lab       {}   (watch Raft, Distro and gossip, and break them)",
        lab_page(own.lab)
    );
    print_addresses("nacos", nodes.iter().filter_map(|node| node.api), "Nacos clients");
    let stores = nodes.iter().filter_map(|node| node.redis());
    match (own.redis, first.cache.cluster) {
        (Some(redis), _) => print_addresses("redis", once(redis), "Redis clients"),
        (None, CacheCluster::Single) => print_addresses("redis", stores, "Redis clients"),
        (None, _) => print_addresses("redis", stores, "Redis Cluster clients"),
    }
    print_addresses("dns", nodes.iter().filter_map(|node| node.dns), "resolvers");
    print_addresses("metrics", nodes.iter().filter_map(|node| node.metrics), "Prometheus");
    if nodes[0].engine() != Engine::Raft {
        print_engine(nodes[0].engine());
    }
    print_password(password);
    if first.auth == Auth::Off {
        print_line!("  login     not needed on this machine");
    }
    // Otherwise a command that is meant for this trial could change a production cluster.
    let remembered = cli::remembered_servers();
    if !remembered.is_empty() && url.is_some_and(|url| !remembered.contains(&url)) {
        let servers = remembered.join(",");
        print_line!("  note      commands go to {servers}: use --server, or `trine logout`");
    }
    print_line!("\n  ready in {} ms. Press Ctrl-C to stop.\n", elapsed.as_millis());
    if has_demo && nodes.len() >= FAILOVER_NODES_MIN.into() {
        print_experiments(nodes[0], own.lab);
    }
}

/// Suggests one experiment for each protocol, as commands that can be pasted in this order.
fn print_experiments(first: &RunningServer, lab: SocketAddr) {
    // After `cargo run`, the program is not on the `PATH`.
    let mut trine = std::env::args_os().next().unwrap_or_default().display().to_string();
    if !first.api.is_some_and(cli::is_implicit_server) {
        trine += &format!(" --server {lab}");
    }
    let node = first.name();
    print_line!("  Try these in another terminal, and watch the console:\n");
    print_line!(
        "  # {}: without {node}, the majority still accepts a config",
        first.engine().title()
    );
    print_line!("  {trine} lab kill {node}");
    print_line!("  {trine} config put hello --content world\n");
    print_line!("  # Gossip: the others suspect {node}, and then agree that it is down");
    print_line!("  {trine} cluster members\n");
    print_line!("  # Distro: {node} returns, and gets the live instances from its peers");
    print_line!("  {trine} lab start {node}");
    print_line!("  {trine} instance list orders\n");
}

fn print_addresses(label: &str, addresses: impl Iterator<Item = SocketAddr>, users: &str) {
    let addresses: Vec<_> = addresses.map(|address| address.to_string()).collect();
    if !addresses.is_empty() {
        print_line!("  {label:<9} {}   (for {users})", addresses.join(","));
    }
}

/// Prints the start message of `trine server`. It does not wait for readiness, because the operator
/// may need the generated password to find out why the node is not ready.
pub(super) fn server(
    settings: &Settings,
    running: &RunningServer,
    import_password: Option<String>,
) {
    let password = import_password.or_else(|| running.take_generated_password());
    if super::IS_JSON.load(Ordering::Relaxed) {
        return print_json(&[running], password.as_deref(), None);
    }
    let (version, name) = (env!("CARGO_PKG_VERSION"), running.name());
    print_line!("trine {version}  node {name}, {}", data_location(settings.data.as_deref()));
    print_listeners(settings, running);
    print_engine(running.engine());
    print_password(password.as_deref());
    match settings.auth {
        Auth::On => {}
        Auth::Off => print_line!("  login     OFF: every client has full access"),
        Auth::Warn => print_line!(
            "  login     not required for services, configs and locks: `trine user anonymous` lists clients without one"
        ),
    }
    for network in &settings.cache_anonymous_from {
        print_line!("  login     not required for cache clients in {network}");
    }
    if !running.passes_readiness_probe() {
        print_line!("  starting  /readyz?verbose shows what the node waits for");
    }
}

/// Completes the start message of `trine server`, once `/readyz` succeeds.
pub(super) fn server_ready(elapsed: Duration) {
    if !super::IS_JSON.load(Ordering::Relaxed) {
        print_line!("  ready in {} ms", elapsed.as_millis());
    }
}

/// Prints the start message of `trine lab serve`.
pub(super) fn lab(address: SocketAddr) {
    let (version, page) = (env!("CARGO_PKG_VERSION"), lab_page(address));
    if super::IS_JSON.load(Ordering::Relaxed) {
        return print_line!("{}", json!({ "version": version, "lab": address }));
    }
    print_line!("\n  trine {version}  the lab, without a cluster");
    print_line!("  lab       {page}");
    print_line!("  ready.   Open this address in a browser\n");
}

fn lab_page(address: SocketAddr) -> String {
    format!("http://{address}/#/lab")
}

/// Prints the start message for `-o json`, on one line.
fn print_json(nodes: &[&RunningServer], password: Option<&str>, own: Option<OwnAddresses>) {
    let describe = |node: &&RunningServer| {
        json!({
            "node": node.name(),
            "consensus": node.engine(),
            "api": node.api,
            "grpc": node.grpc,
            "peer": node.peer,
            "dns": node.dns,
            "metrics": node.metrics,
            "redis": node.store_addresses().collect::<Vec<_>>(),
        })
    };
    let described: Vec<_> = nodes.iter().map(describe).collect();
    let version = env!("CARGO_PKG_VERSION");
    let mut message = json!({ "version": version, "nodes": described, "admin_password": password });
    if let Some(own) = own {
        message["lab"] = json!(own.lab);
        message["redis"] = json!(own.redis.or_else(|| nodes[0].redis()));
    }
    print_line!("{message}");
}

/// Whether a generated administrator password must be shown: logins are enabled now, or the data is
/// kept on disk, so a later start may enable them.
fn needs_password(settings: &Settings) -> bool {
    settings.auth != Auth::Off || settings.data.is_some()
}

fn data_location(data: Option<&Path>) -> String {
    match data {
        Some(path) => format!("data in {}", path.display()),
        None => "data in memory only".to_owned(),
    }
}

fn print_listeners(settings: &Settings, running: &RunningServer) {
    let scheme = scheme(settings);
    if let Some(api) = running.api {
        print_line!("  nacos     {api}   (HTTP, and gRPC on the same port)");
        print_line!("  api       {scheme}://{api}/v1   /livez   /readyz");
        let host = if api.ip().is_unspecified() { Ipv4Addr::LOCALHOST.into() } else { api.ip() };
        print_line!("  console   {scheme}://{}/", SocketAddr::new(host, api.port()));
    }
    if let Some(dns) = running.dns {
        print_line!("  dns       {dns}");
    }
    if let Some(grpc) = running.grpc {
        print_line!("  grpc      {grpc}");
    }
    for redis in running.store_addresses() {
        print_line!("  redis     {redis}   (cache for Redis clients)");
    }
    if let Some(primary) = running.redis_primary {
        print_line!("  primary   {primary}   (leads Redis clients to the cache's primary)");
    }
    if let Some(peer) = running.peer {
        print_line!("  peers     {peer}   (other nodes, over TLS)");
    }
    if let Some(metrics) = running.metrics {
        print_line!("  metrics   http://{metrics}/metrics");
    }
}

fn print_engine(engine: Engine) {
    match engine {
        Engine::Raft => print_line!("  consensus {engine}"),
        Engine::Paxos | Engine::Zab => print_line!(
            "  consensus {engine}   ({}; only Raft has a promise about upgrades)",
            engine.title()
        ),
    }
}

fn print_password(password: Option<&str>) {
    if let Some(password) = password {
        print_line!(
            "  admin     user nacos  password {password}   (shown once; `trine login` stores a token)"
        );
    }
}

fn scheme(settings: &Settings) -> &'static str {
    if settings.tls.is_some() { "https" } else { "http" }
}
