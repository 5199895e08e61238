//! The listen addresses of a further process on a node's machine.

use super::{NOT_WRITTEN, conflict};
use crate::problem::Failure;
use settings::{CacheCluster, Settings};
use std::{
    collections::{BTreeMap, BTreeSet},
    io::ErrorKind,
    net::{Ipv4Addr, SocketAddr, TcpListener},
};

/// Larger offsets would put the API on the node's gRPC port.
const OFFSETS: [u16; 9] = [100, 200, 300, 400, 500, 600, 700, 800, 900];
const REDIS_PORT: u16 = 6379;

pub(super) struct Ports {
    pub(super) offset: u16,
    /// Address at which the node itself accepts other nodes.
    pub(super) node_peer: String,
    /// By key of `[listen]`.
    listeners: BTreeMap<&'static str, SocketAddr>,
    /// The second store of the mode `auto`, which has no key.
    second_store: Option<SocketAddr>,
}

impl Ports {
    /// Finds the first offset at which no port is open or belongs to one of the `others`.
    pub(super) fn choose<'a>(
        node: &Settings,
        is_sharded: bool,
        offset: Option<u16>,
        others: impl Iterator<Item = &'a Settings>,
    ) -> Result<Self, Failure> {
        let Some(peer) = node.listen.peer else {
            let next = "remove the empty `peer` from [listen], and restart the node";
            return Err(Failure::usage(NOT_WRITTEN, "the node accepts no other nodes", next));
        };
        let taken: BTreeSet<u16> = others.flat_map(ports_of).collect();
        let offsets = offset.map_or(OFFSETS.to_vec(), |offset| vec![offset]);
        let mut candidates = offsets.iter().filter_map(|it| Self::at(node, peer, is_sharded, *it));
        candidates.find(|ports| ports.are_free(&taken)).ok_or_else(|| {
            let why = format!("with the offsets {offsets:?}, a port is in use or out of range");
            conflict(why, "choose another --port-offset")
        })
    }

    /// `None` if a port would be out of range.
    fn at(node: &Settings, peer: SocketAddr, is_sharded: bool, offset: u16) -> Option<Self> {
        let shift = |it: SocketAddr, by| Some(SocketAddr::new(it.ip(), it.port().checked_add(by)?));
        let store = node.cache.listen.unwrap_or(SocketAddr::new(peer.ip(), REDIS_PORT));
        let endpoint = node.cache.listen_primary.or(shift(store, 1));
        let of_node = [
            ("api", node.listen.api),
            ("grpc", node.listen.grpc),
            ("peer", Some(peer)),
            ("metrics", node.listen.metrics),
            ("redis", Some(store)),
            ("redis_primary", endpoint.filter(|_| !is_sharded)),
        ];
        let open = of_node.into_iter().filter_map(|(key, address)| Some((key, address?)));
        let shifted = open.map(|(key, address)| Some((key, shift(address, offset)?)));
        let listeners: BTreeMap<_, _> = shifted.collect::<Option<_>>()?;
        let second_store = if is_sharded { Some(shift(listeners["redis"], 1)?) } else { None };
        Some(Self { offset, node_peer: peer_address(node, peer), listeners, second_store })
    }

    fn are_free(&self, taken: &BTreeSet<u16>) -> bool {
        // Other errors, as without IPv6, say nothing about the port.
        let is_open = |it| TcpListener::bind(it).is_err_and(|it| it.kind() == ErrorKind::AddrInUse);
        let mut addresses = self.listeners.values().copied().chain(self.second_store);
        addresses.all(|address| !taken.contains(&address.port()) && !is_open(address))
    }

    /// The section `[listen]`.
    pub(super) fn section(&self) -> toml::Table {
        let text = |key| self.listeners.get(key).map(ToString::to_string).unwrap_or_default();
        // Unless they are empty, these two are open by default.
        let keys: BTreeSet<&str> = self.listeners.keys().copied().chain(["api", "grpc"]).collect();
        keys.into_iter().map(|key| (key.to_owned(), text(key).into())).collect()
    }

    pub(super) fn peer(&self) -> u16 {
        self.listeners["peer"].port()
    }

    pub(super) fn for_clients(&self) -> u16 {
        self.listeners.get("redis_primary").unwrap_or(&self.listeners["redis"]).port()
    }
}

fn peer_address(node: &Settings, listener: SocketAddr) -> String {
    match &node.cluster.advertise {
        Some(it) => base::join_host_port(&it.host, it.port.unwrap_or(listener.port())),
        None if listener.ip().is_unspecified() => {
            SocketAddr::from((Ipv4Addr::LOCALHOST, listener.port())).to_string()
        }
        None => listener.to_string(),
    }
}

/// The ports that a process with these settings opens.
fn ports_of(settings: &Settings) -> Vec<u16> {
    let (listen, cache) = (&settings.listen, &settings.cache);
    let single = [listen.api, listen.grpc, listen.peer, listen.metrics, listen.console, listen.dns];
    let first_store = cache.listen.filter(|_| cache.cluster != CacheCluster::Off);
    let stores = first_store.iter().flat_map(|it| (it.port()..=u16::MAX).take(cache.stores.into()));
    let addresses = single.into_iter().chain([cache.listen_primary]).flatten();
    addresses.map(|address| address.port()).chain(stores).collect()
}
