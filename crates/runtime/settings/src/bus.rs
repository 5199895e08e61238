//! Settings for the cache as a member of a Redis Cluster.

use crate::{
    Flags, SettingsError,
    cache::{CacheCluster, CacheSettings},
    cluster::ClusterSettings,
    parse_all,
    stores::StoreNumber,
    time,
};
use base::Network;
use serde::Deserialize;
use std::{
    net::{IpAddr, Ipv4Addr, SocketAddr},
    ops::RangeInclusive,
    time::Duration,
};
use store::PreferredEndpoint;

/// Default offset from the client port to the cluster bus port, as in Redis.
const PORT_OFFSET: u16 = 10_000;
const NODE_TIMEOUTS: RangeInclusive<Duration> =
    Duration::from_millis(100)..=Duration::from_secs(3600);

/// Kind of address by which redirects name other stores. The values are the same as in Redis.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, clap::ValueEnum)]
#[serde(rename_all = "kebab-case")]
pub enum Endpoint {
    Ip,
    Hostname,
    #[serde(rename = "unknown-endpoint")]
    #[value(name = "unknown-endpoint")]
    Unknown,
}

/// Settings of the cluster bus, which connects the members of a Redis Cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct BusSettings {
    /// Time without an answer after which a store is suspected.
    pub node_timeout: Duration,
    /// Port of the cluster bus. 0 means a free port.
    pub port: u16,
    /// Addresses that may connect to the bus, and that the bus connects to.
    pub allow: Vec<Network>,
    /// IP address that is announced to other stores and to clients. `None` means the address at
    /// which another store reaches this one.
    pub announced_ip: Option<IpAddr>,
    /// Host name that is announced to clients. Empty if there is none.
    pub announced_hostname: String,
    /// Client port to announce, if it differs from the port of the listener.
    pub announced_port: Option<u16>,
    /// Bus port to announce, if it differs from `port`.
    pub announced_bus_port: Option<u16>,
    /// Kind of address by which redirects name other stores.
    pub endpoint: PreferredEndpoint,
}

impl BusSettings {
    /// Settings for one store of the node. Each further store uses the next higher ports.
    pub fn of_store(&self, store: StoreNumber) -> Self {
        Self {
            port: store.port(self.port),
            announced_port: self.announced_port.map(|port| store.port(port)),
            announced_bus_port: self.announced_bus_port.map(|port| store.port(port)),
            ..self.clone()
        }
    }

    /// Checks the settings of the bus. If the cache is not a member of a Redis Cluster, returns
    /// defaults, which are never used.
    ///
    /// # Errors
    /// If a value is malformed, or the port is out of range.
    pub(super) fn resolve(
        cache: &CacheSettings,
        flags: &Flags,
        cluster: &ClusterSettings,
    ) -> Result<Self, SettingsError> {
        if cache.cluster != CacheCluster::Manual && !cache.has_map() {
            return Ok(Self::default());
        }
        let node_timeout = time("cache-node-timeout", &flags.cache_node_timeout())?;
        if !NODE_TIMEOUTS.contains(&node_timeout) {
            let problem = "it is out of range: choose 100ms to 1h".to_owned();
            return Err(SettingsError::Value { name: "cache-node-timeout", problem });
        }
        // By default, the store has the same address as its node.
        let advertised = cluster.advertise.as_ref().map_or("", |advertise| &advertise.host);
        let advertised_ip = advertised.parse().ok();
        let advertised_name = if advertised_ip.is_none() { advertised } else { "" };
        let hostname = flags.cache_announce_hostname.clone();
        Ok(Self {
            node_timeout,
            port: port(
                flags.cache_bus_port,
                cache.listen.filter(|_| cache.cluster == CacheCluster::Manual),
            )?,
            allow: parse_all("cache-bus-allow", flags.cache_bus_allow())?,
            announced_ip: flags
                .cache_announce_ip
                .or(advertised_ip)
                .or_else(|| listen_ip(cache.listen?)),
            announced_hostname: hostname.unwrap_or_else(|| advertised_name.to_owned()),
            announced_port: flags.cache_announce_port,
            announced_bus_port: flags.cache_announce_bus_port,
            endpoint: match flags.cache_endpoint() {
                Endpoint::Ip => PreferredEndpoint::Ip,
                Endpoint::Hostname => PreferredEndpoint::Hostname,
                Endpoint::Unknown => PreferredEndpoint::Unknown,
            },
        })
    }
}

/// IP address of a specific listener. Other stores cannot learn it from the connections of this
/// store, because the operating system chooses their source address. Only for 127.0.0.1 both are
/// always the same.
fn listen_ip(listen: SocketAddr) -> Option<IpAddr> {
    Some(listen.ip()).filter(|ip| !ip.is_unspecified() && *ip != Ipv4Addr::LOCALHOST)
}

fn port(given: Option<u16>, listen: Option<SocketAddr>) -> Result<u16, SettingsError> {
    let client_port = listen.map_or(0, |listen| listen.port());
    if let Some(port) = given {
        return Ok(port);
    }
    if client_port == 0 {
        return Ok(0);
    }
    client_port.checked_add(PORT_OFFSET).ok_or_else(|| SettingsError::Value {
        name: "listen-redis",
        problem: format!(
            "port {client_port} + 10000 for the cluster bus is over 65535: choose a lower port, or set bus_port in [cache]"
        ),
    })
}
