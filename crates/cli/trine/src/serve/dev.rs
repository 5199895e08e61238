//! `trine dev`: one node, or a cluster of several nodes in this process.
//!
//! `trine lab` breaks this cluster from outside the servers: `network` cuts their links, and
//! `nodes` ends and starts them.

mod faults;
mod network;
mod nodes;
mod redis_cluster;

pub use faults::FaultControl;

use super::{NOT_STARTED, STOPPED, banner, fail, fail_halted, import, with_advice};
use crate::platform::Signals;
use api_types::LAB_PORT_OFFSET;
use nodes::Nodes;
use server::{
    Auth, BoundServer, CacheCluster, Flags, LabListener, Listen, ListenerKind, RedisBalancer,
    RunningServer, Settings, StartError,
};
use std::{
    net::SocketAddr,
    path::{Path, PathBuf},
    process::ExitCode,
};
use tokio::sync::Notify;

/// Distance between the ports of two successive nodes.
const PORT_DISTANCE: u16 = 10;
/// Default name of the first node. The others are `n2`, `n3` and so on.
const FIRST_NAME: &str = "n1";
/// The smallest cluster that survives the loss of a node.
pub(super) const FAILOVER_NODES_MIN: u16 = 3;

/// The addresses that belong to the process, and so stay open while nodes are down.
#[derive(Clone, Copy)]
pub(super) struct OwnAddresses {
    pub(super) lab: SocketAddr,
    /// Only for a replicated cache in `single` mode.
    pub(super) redis: Option<SocketAddr>,
}

/// Sets the defaults of `trine dev`. The help of `Dev` describes them.
pub(super) fn with_defaults(mut flags: Flags, nodes: u16) -> Flags {
    flags.memory.get_or_insert(flags.data.is_none());
    flags.listen_api.get_or_insert_with(|| "127.0.0.1:8848".to_owned());
    flags.listen_peer.get_or_insert_with(|| "127.0.0.1:7848".to_owned());
    let mode = *flags.cache_cluster.get_or_insert(CacheCluster::Single);
    if mode != CacheCluster::Off {
        flags.listen_redis.get_or_insert_with(|| "127.0.0.1:6379".to_owned());
    }
    // A linearizable cache has a higher default, and a replica of another server can have none.
    let has_own_replication = flags.is_cache_linearizable() || flags.cache_replica_of.is_some();
    let can_fail_over =
        nodes >= FAILOVER_NODES_MIN && !flags.data.as_deref().is_some_and(has_unreplicated_cache);
    if mode == CacheCluster::Single && can_fail_over && !has_own_replication {
        flags.cache_replicas.get_or_insert(1);
    }
    flags.name.get_or_insert_with(|| FIRST_NAME.to_owned());
    flags.auth.get_or_insert(Auth::Off);
    flags
}

/// # Errors
/// Advice for the user, if a linearizable cache could never accept a command.
pub(super) fn check_consistency(flags: &Flags, nodes: u16) -> Result<(), &'static str> {
    if flags.is_cache_linearizable() && (nodes == 1 || flags.data.is_none()) {
        return Err(
            "a linearizable cache needs disks on at least two nodes: start a replicated one with \
             `trine dev --nodes 3 --data trine-data --cache-cluster auto --cache-consistency linearizable`",
        );
    }
    Ok(())
}

/// Derives the settings of several nodes from the given ones. Each node gets its own ports and
/// directory.
///
/// # Errors
/// A message for the user, if some settings cannot be combined.
pub(super) fn node_settings(base: &Settings, nodes: u16) -> Result<Vec<Settings>, String> {
    if base.cache.cluster == CacheCluster::Manual {
        redis_cluster::check(base, nodes.into())?;
    }
    if nodes == 1 {
        return Ok(vec![base.clone()]);
    }
    let cluster = &base.cluster;
    if cluster.is_configured() || cluster.expect.is_some() {
        return Err(
            "several nodes form their own cluster: --join, --expect, --token, certificates and secrets need --nodes 1"
                .to_owned(),
        );
    }
    if base.listen.peer.is_none() {
        return Err("several nodes need a peer port each: leave out --listen-peer".to_owned());
    }
    (0..nodes).map(|node| settings_of_node(base, node)).collect()
}

fn settings_of_node(base: &Settings, node: u16) -> Result<Settings, String> {
    let mut settings = base.clone();
    let Listen { api, grpc, peer, metrics, console, dns } = &mut settings.listen;
    let addresses = [api, grpc, peer, metrics, console, dns];
    for address in addresses.into_iter().flatten() {
        address.set_port(shift_port(address.port(), node * PORT_DISTANCE)?);
    }
    if node > 0 {
        let cache = &mut settings.cache;
        if cache.has_map() || cache.cluster == CacheCluster::Manual {
            let distance = PORT_DISTANCE.max(cache.stores);
            for address in [&mut cache.listen, &mut cache.listen_primary].into_iter().flatten() {
                address.set_port(shift_port(address.port(), node * distance)?);
            }
            cache.bus.port = shift_port(cache.bus.port, node * distance)?;
        } else {
            cache.cluster = CacheCluster::Off;
        }
        let prefix = match base.cluster.name.as_deref() {
            None | Some(FIRST_NAME) => "n".to_owned(),
            Some(name) => format!("{name}-"),
        };
        settings.cluster.name = Some(format!("{prefix}{}", node + 1).into());
    }
    settings.data = base.data.as_ref().map(|data| node_directory(data, node.into()));
    Ok(settings)
}

/// The directory of one of several nodes, which are counted from 0.
fn node_directory(data: &Path, node: usize) -> PathBuf {
    data.join(format!("node-{}", node + 1))
}

/// Whether an earlier start ran the cache on the first node alone, so that it cannot get replicas.
fn has_unreplicated_cache(data: &Path) -> bool {
    let [first, second] = [0, 1].map(|node| node_directory(data, node));
    first.join("cache").exists() && second.exists() && !second.join("cache").exists()
}

fn shift_port(port: u16, by: u16) -> Result<u16, String> {
    if port == 0 {
        return Ok(0);
    }
    port.checked_add(by).ok_or_else(|| {
        format!("port {port} + {by} for another node is above 65535: use a lower port")
    })
}

/// Runs the nodes until a stop signal.
pub(super) async fn serve(mut settings: Vec<Settings>, has_demo: bool) -> ExitCode {
    #[expect(clippy::disallowed_methods, reason = "the banner shows the duration of the start")]
    let started = std::time::Instant::now();
    let mut signals = match Signals::listen() {
        Ok(signals) => signals,
        Err(error) => {
            return fail(NOT_STARTED, "signal handlers cannot be installed", &error.to_string());
        }
    };
    let (mut nodes, own, password) = match start(&mut settings).await {
        Ok(started) => started,
        Err(code) => return code,
    };
    let hangup = Notify::new();
    let supervise = async {
        nodes.ready().await.map_err(|halt| fail_halted(&halt))?;
        let running: Vec<_> = nodes.running().collect();
        let _demo = if has_demo { Some(start_demo(&running).await?) } else { None };
        banner::dev(&settings, &running, password.as_deref(), own, has_demo, started.elapsed());
        nodes.run_orders(&hangup).await.map_err(|halt| fail_halted(&halt))
    };
    tokio::select! {
        biased;
        Err(code) = supervise => code,
        () = signals.stop(|| hangup.notify_one()) => tokio::select! {
            biased;
            () = nodes.stop() => ExitCode::from(STOPPED),
            () = signals.stop(|| {}) => super::exit_at_once(),
        }
    }
}

async fn start_demo(nodes: &[&RunningServer]) -> Result<cli::Demo, ExitCode> {
    let apis: Vec<_> = nodes.iter().filter_map(|node| node.api).collect();
    let demo = cli::Demo::start(&apis, nodes.iter().any(|node| node.redis().is_some())).await;
    demo.map_err(|why| fail(NOT_STARTED, "the demo did not start", &why))
}

/// Sets the same administrator password for all nodes, because the first leader creates the
/// administrator, and any node may become that leader. Returns the password if it was generated.
/// An import creates the administrator itself.
fn share_password(settings: &mut [Settings]) -> Result<Option<String>, StartError> {
    if settings.iter().any(|node| node.admin_password.is_some() || node.cluster.import.is_some()) {
        return Ok(None);
    }
    let password = server::new_password()?;
    for settings in settings {
        settings.admin_password = Some(password.clone());
    }
    Ok(Some(password))
}

/// Opens the listeners of the nodes. Also returns a password that several nodes share and must
/// show.
async fn bind(settings: &mut [Settings]) -> Result<(Vec<BoundServer>, Option<String>), StartError> {
    if let [only] = settings {
        return Ok((vec![server::bind(only.clone()).await?], None));
    }
    let is_first_start =
        settings.iter().all(|settings| settings.data.as_ref().is_none_or(|data| !data.exists()));
    let password = share_password(settings)?.filter(|_| is_first_start);
    Ok((server::bind_cluster(settings.to_vec()).await?, password))
}

/// Starts the nodes, and serves the process's own ports. Also returns a generated password that no
/// node will report.
async fn start(
    settings: &mut [Settings],
) -> Result<(Nodes, OwnAddresses, Option<String>), ExitCode> {
    let failed =
        |error: StartError| fail(NOT_STARTED, "the nodes did not start", &with_advice(&error));
    let balancer = open_balancer(settings).await.map_err(failed)?;
    let (mut bound, shared_password) = Box::pin(bind(settings)).await.map_err(failed)?;
    let lab = open_lab(bound[0].settings_with_ports().listen.api).await.map_err(|error| {
        failed(StartError::System { resource: "a port for the lab", problem: error.to_string() })
    })?;
    let password = import::prepare_dev(&mut bound).await?.or(shared_password);
    let own = OwnAddresses { lab: lab.address, redis: balancer.as_ref().map(|it| it.address) };
    let nodes = Box::pin(Nodes::start(bound, own)).await.map_err(failed)?;
    tokio::spawn(lab.serve(nodes.routes.clone(), Some(nodes.front())));
    if let Some(balancer) = balancer {
        tokio::spawn(balancer.serve(nodes.backends(), settings[0].limits.clone()));
    }
    Ok((nodes, own, password))
}

/// Takes the Redis port from the first node if the cache is one store with replicas, because its
/// clients know only one address. The stores and their primary endpoints get free ports.
async fn open_balancer(nodes: &mut [Settings]) -> Result<Option<RedisBalancer>, StartError> {
    let cache = &nodes[0].cache;
    let is_needed = cache.cluster == CacheCluster::Single && cache.has_map();
    let Some(address) = cache.listen.filter(|_| is_needed) else { return Ok(None) };
    let free_port = SocketAddr::new(address.ip(), 0);
    let opened = match RedisBalancer::bind(address).await {
        Err(error) if cache.is_optional => {
            tracing::warn!(%address, %error, "the cache uses another port");
            RedisBalancer::bind(free_port).await
        }
        opened => opened,
    };
    for Settings { cache, .. } in nodes {
        cache.listen = Some(free_port);
        cache.listen_primary.get_or_insert(free_port);
    }
    opened.map(Some).map_err(|source| StartError::Listen {
        address,
        kind: ListenerKind::Redis,
        source,
    })
}

/// Opens the lab's port beside the API of the first node, where the command line looks for it, or
/// else any free port.
async fn open_lab(api: Option<SocketAddr>) -> std::io::Result<LabListener> {
    let api = api.unwrap_or_else(|| ([127, 0, 0, 1], 0).into());
    let beside = SocketAddr::new(api.ip(), api.port().saturating_sub(LAB_PORT_OFFSET));
    match LabListener::bind(beside).await {
        Ok(lab) => Ok(lab),
        Err(_) => LabListener::bind(SocketAddr::new(api.ip(), 0)).await,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::path::Path;

    fn base(flags: Flags) -> Settings {
        Settings::resolve(with_defaults(flags, 3), None).expect("valid")
    }

    #[test]
    fn dev_nodes_have_separate_ports_and_directories() {
        let data = Some("d".into());
        let nodes = node_settings(&base(Flags { data, ..Flags::default() }), 3).expect("valid");
        let ports = |settings: &Settings| {
            let listen = &settings.listen;
            [listen.api, listen.grpc, listen.peer].map(|address| address.expect("open").port())
        };
        let ports: Vec<[u16; 3]> = nodes.iter().map(ports).collect();
        assert_eq!(ports, [[8848, 9848, 7848], [8858, 9858, 7858], [8868, 9868, 7868]]);
        let names: Vec<_> = nodes.iter().filter_map(|node| node.cluster.name.as_deref()).collect();
        assert_eq!(names, ["n1", "n2", "n3"]);
        assert_eq!(nodes[2].data.as_deref(), Some(Path::new("d/node-3")));
    }

    #[test]
    fn linearizable_cache_needs_several_nodes_and_disks() {
        let level = clap::ValueEnum::from_str("linearizable", false).ok();
        let mut flags = Flags { cache_consistency: level, ..Flags::default() };
        assert!(check_consistency(&flags, 3).is_err());
        flags.data = Some("d".into());
        assert!(check_consistency(&flags, 1).is_err_and(|advice| advice.contains("--nodes 3")));
        assert_eq!(check_consistency(&flags, 3), Ok(()));
        let nodes = node_settings(&base(flags), 3).expect("valid");
        assert!(nodes.iter().all(|node| node.cache.has_map()));
    }

    #[test]
    fn only_a_replicated_or_sharded_cache_has_stores_on_every_node() {
        let ports = |mode, cache_replicas| {
            let base =
                base(Flags { cache_cluster: Some(mode), cache_replicas, ..Flags::default() });
            let caches = node_settings(&base, 3).expect("valid").into_iter().map(|node| node.cache);
            let running = caches.filter(|cache| cache.cluster == mode);
            running.map(|cache| cache.listen.expect("open").port()).collect::<Vec<_>>()
        };
        assert_eq!(ports(CacheCluster::Single, Some(0)), [6379]);
        assert_eq!(ports(CacheCluster::Single, None).len(), 3);
        assert_eq!(ports(CacheCluster::Auto, None), [6379, 6389, 6399]);
        assert_eq!(ports(CacheCluster::Manual, None), [6379, 6389, 6399]);
    }

    #[test]
    fn dev_without_data_directory_keeps_data_in_memory() {
        assert_eq!(base(Flags::default()).data, None);
        let data = Some("d".into());
        assert_eq!(base(Flags { data, ..Flags::default() }).data.as_deref(), Some(Path::new("d")));
    }

    #[test]
    fn port_shift_keeps_port_0_and_rejects_overflow() {
        assert_eq!(shift_port(0, 20), Ok(0));
        let error = shift_port(65_530, 10).expect_err("none");
        assert!(error.contains("65530 + 10"), "{error}");
    }

    #[test]
    fn single_node_setting_is_refused_for_several() {
        let flags = Flags { expect: Some(1), ..Flags::default() };
        let error = node_settings(&base(flags), 3).expect_err("contradicts");
        assert!(error.contains("--nodes 1"), "{error}");
    }

    #[test]
    fn dev_nodes_share_password_and_hide_a_given_one() {
        let mut settings = node_settings(&base(Flags::default()), 3).expect("valid");
        let password = share_password(&mut settings).expect("randomness").expect("generated");
        assert!(settings.iter().all(|node| node.admin_password.as_ref() == Some(&password)));
        assert_eq!(share_password(&mut settings).expect("randomness"), None);
    }
}
