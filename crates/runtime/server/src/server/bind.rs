//! Listeners of a server, and the settings with which its host starts.

use crate::{
    CacheCluster, CacheSettings, LabRoutes, Settings, SettingsSource, StartError,
    http::listener::HttpListener,
    name_server::NameServer,
    net::{
        dialer::{Dialer, TcpDialer},
        listen,
        own_address::{StoreAddress, advertised_host, api_host},
        resolver::Resolver,
    },
    peer::Tls,
    resp::{CacheListener, NodesFileInMemory},
    server::random_seed,
    udp::Udp,
};
use edge::ListenerKind;
use membership::{Address, Secret};
use settings::{cluster::PEER_PORT, stores::StoreNumber};
use socket2::{SockRef, TcpKeepalive};
use std::{
    net::{Ipv6Addr, SocketAddr},
    sync::Arc,
    time::Duration,
};
use storage::{Location, MemoryDisk};
use tokio::net::TcpListener;

/// Connections that may wait to be accepted. The kernel lowers it to `net.core.somaxconn`. With the
/// default of 128, a fleet that reconnects at once loses connection attempts, and repeats them only
/// after seconds.
const BACKLOG: i32 = 4096;
/// Probes an idle connection so often that a NAT with a timeout of one minute keeps it, even if two
/// probes are lost. The connection of a dead host is closed only after six minutes, because a
/// subscriber that merely sits behind a partition would never learn of the close.
const KEEP_ALIVE: TcpKeepalive = TcpKeepalive::new()
    .with_time(Duration::from_secs(30))
    .with_interval(Duration::from_secs(10))
    .with_retries(33);

/// Raises the backlog of a listener, and turns on TCP keepalive, which its connections inherit.
pub(crate) fn configure_listener<'a>(listener: impl Into<SockRef<'a>>) -> std::io::Result<()> {
    let listener = listener.into();
    if let Err(error) = listener.set_tcp_keepalive(&KEEP_ALIVE) {
        tracing::debug!(%error, "TCP keepalive could not be turned on");
    }
    listener.listen(BACKLOG)
}

/// Number of attempts to find two free ports that are 1000 apart, for the API and for gRPC.
const PORT_PAIR_TRIES: u32 = 64;

/// A server whose listeners are open, but which has not started yet. New connections wait in the
/// backlog of the sockets.
pub struct BoundServer {
    /// Settings of the server. They can still be changed, except for the listen addresses and the
    /// data directory.
    pub settings: Settings,
    /// Source from which a reload reads the settings again. If `None`, a reload only reads the
    /// certificates.
    pub source: Option<SettingsSource>,
    /// Routes under `/v1/lab/`. If `None`, these paths do not exist.
    pub lab: Option<Arc<dyn LabRoutes>>,
    /// The data directory, or a new disk in memory.
    pub disk: Location,
    /// Opens the connections to other nodes and stores.
    pub dialer: Arc<dyn Dialer>,
    pub(crate) resolver: Resolver,
    pub(crate) api: Option<HttpListener>,
    pub(crate) grpc: Option<HttpListener>,
    pub(crate) metrics: Option<HttpListener>,
    pub(crate) console: Option<HttpListener>,
    pub(crate) udp: Option<Udp>,
    pub(crate) dns: Option<NameServer>,
    pub(crate) peer: Option<TcpListener>,
    pub(crate) cache: Vec<CacheListener>,
    pub(crate) redis_primary: Option<TcpListener>,
}

/// Opens the listeners of a server, so that their addresses are known before it starts.
///
/// # Errors
/// If a listener cannot be opened. None stays open then.
pub async fn bind(mut settings: Settings) -> Result<BoundServer, StartError> {
    let (api, grpc) = open_http_listeners(&settings)?;
    let metrics =
        open(settings.listen.metrics, ListenerKind::Metrics)?.map(HttpListener::for_metrics);
    let console =
        open(settings.listen.console, ListenerKind::Console)?.map(HttpListener::for_nacos_console);
    let udp = match &api {
        Some(api) => Some(open_udp(api.address)?),
        None => None,
    };
    let dns = open_dns(&settings)?;
    let mut peer = match settings.listen.peer {
        Some(address) if settings.cluster.is_configured() || address.port() == 0 => {
            Some(listen::tcp(address).map_err(|source| StartError::Listen {
                address,
                kind: ListenerKind::Peer,
                source,
            })?)
        }
        Some(_) | None => None,
    };
    if !settings.cluster.is_configured()
        && let Some(socket) = peer.take()
    {
        // No cluster is configured, so the peer listener is closed again. Its address is kept,
        // because the node advertises it.
        settings.listen.peer = socket.local_addr().ok();
    }
    let cache = open_cache(&settings.cache)?;
    let redis_primary = open_redis_primary(&settings.cache)?;
    let in_memory = || Location::Memory(MemoryDisk::default());
    let disk = settings.data.clone().map_or_else(in_memory, Location::Directory);
    Ok(BoundServer {
        settings,
        source: None,
        lab: None,
        disk,
        dialer: Arc::new(TcpDialer),
        resolver: Resolver::default(),
        api,
        grpc,
        metrics,
        console,
        udp,
        dns,
        peer,
        cache,
        redis_primary,
    })
}

fn open_redis_primary(settings: &CacheSettings) -> Result<Option<TcpListener>, StartError> {
    let Some(address) = settings.listen_primary else { return Ok(None) };
    let failed = |source| StartError::Listen { address, kind: ListenerKind::RedisPrimary, source };
    listen::tcp(address).map(Some).map_err(failed)
}

/// Opens the listeners of each store.
fn open_cache(settings: &CacheSettings) -> Result<Vec<CacheListener>, StartError> {
    let first = settings.listen.filter(|_| settings.cluster != CacheCluster::Off);
    let Some(first) = first else { return Ok(Vec::new()) };
    let stores = StoreNumber::all(settings.stores);
    match stores.map(|store| open_store(settings, first, store)).collect() {
        Err(StartError::Listen { address, kind: ListenerKind::Redis, source })
            if settings.is_optional =>
        {
            tracing::warn!(%address, error = %source, "no cache: its port cannot be opened");
            Ok(Vec::new())
        }
        opened => opened,
    }
}

fn open_store(
    settings: &CacheSettings,
    first: SocketAddr,
    store: StoreNumber,
) -> Result<CacheListener, StartError> {
    let mut address = first;
    address.set_port(store.port(first.port()));
    let listener = CacheListener::bind(address).map_err(|source| StartError::Listen {
        address,
        kind: ListenerKind::Redis,
        source,
    })?;
    if settings.cluster != CacheCluster::Manual {
        return Ok(listener);
    }
    address.set_port(store.port(settings.bus.port));
    let listener = listener.with_bus(address.port());
    listener.map_err(|source| StartError::Listen { address, kind: ListenerKind::Bus, source })
}

/// Opens the listeners of servers that bootstrap a cluster together. Adds a newly generated cluster
/// secret and the addresses of all these servers to the settings of each.
///
/// # Errors
/// If a listener cannot be opened. None stays open then.
///
/// # Panics
/// If one of the servers has no peer listener.
pub async fn bind_cluster(nodes: Vec<Settings>) -> Result<Vec<BoundServer>, StartError> {
    let secret = Secret::new(&random_seed()?).expect("32 bytes are enough");
    let mut bound = Vec::new();
    for mut settings in nodes {
        settings.cluster.secret = Some(secret.clone());
        bound.push(bind(settings).await?);
    }
    let mut addresses = Vec::new();
    for node in &bound {
        addresses.push(node.cluster_settings().await?.0.advertise);
    }
    for node in &mut bound {
        assert!(node.peer.is_some(), "nodes of a cluster need a peer port");
        node.settings.cluster.join = addresses.clone();
        node.settings.cluster.expect = u32::try_from(addresses.len()).ok();
    }
    Ok(bound)
}

impl BoundServer {
    /// Address of the peer listener, if it is open.
    #[must_use]
    pub fn peer(&self) -> Option<SocketAddr> {
        self.peer.as_ref()?.local_addr().ok()
    }

    /// Addresses of the first store for clients and for the cluster bus, if it has a bus.
    #[must_use]
    pub fn store_and_bus(&self) -> Option<[SocketAddr; 2]> {
        let store = self.cache.first()?;
        Some([store.address, store.bus_address()?])
    }

    /// Gives the first store the nodes file to use unless a data directory has one.
    pub fn set_nodes_file(&mut self, file: Option<NodesFileInMemory>) {
        if let Some(store) = self.cache.first_mut() {
            store.nodes_file = file;
        }
    }

    /// Settings that open the same ports again: they have the assigned ports instead of port 0.
    /// Several stores keep port 0, because the settings can only describe successive ports for
    /// them.
    #[must_use]
    pub fn settings_with_ports(&self) -> Settings {
        let mut settings = self.settings.clone();
        for edge::ListenAddress { kind, address } in self.listen_addresses() {
            let setting = match kind {
                ListenerKind::Api => &mut settings.listen.api,
                ListenerKind::Grpc => &mut settings.listen.grpc,
                ListenerKind::Peer => &mut settings.listen.peer,
                ListenerKind::Metrics => &mut settings.listen.metrics,
                ListenerKind::Console => &mut settings.listen.console,
                ListenerKind::Dns => &mut settings.listen.dns,
                ListenerKind::RedisPrimary => &mut settings.cache.listen_primary,
                ListenerKind::Redis if self.cache.len() == 1 => &mut settings.cache.listen,
                ListenerKind::Redis | ListenerKind::Bus => continue,
            };
            *setting = Some(address);
        }
        if let [store] = &self.cache[..]
            && let Some(bus) = store.bus_address()
        {
            settings.cache.bus.port = bus.port();
        }
        settings
    }

    /// Addresses of the open listeners, as the status of the node reports them.
    pub(crate) fn listen_addresses(&self) -> Vec<edge::ListenAddress> {
        let api = self.api.as_ref().map(|listener| (ListenerKind::Api, listener.address));
        let grpc = self.grpc.as_ref().map(|listener| (ListenerKind::Grpc, listener.address));
        let peer = self.peer().map(|address| (ListenerKind::Peer, address));
        let metrics =
            self.metrics.as_ref().map(|listener| (ListenerKind::Metrics, listener.address));
        let dns = self.dns.as_ref().map(|server| (ListenerKind::Dns, server.address));
        let cache = self.cache.iter().map(|listener| (ListenerKind::Redis, listener.address));
        let console =
            self.console.as_ref().map(|listener| (ListenerKind::Console, listener.address));
        let primary = self.redis_primary.as_ref().and_then(|listener| listener.local_addr().ok());
        let primary = primary.map(|address| (ListenerKind::RedisPrimary, address));
        let open =
            [api, grpc, peer, metrics, console, dns, primary].into_iter().flatten().chain(cache);
        open.map(|(kind, address)| edge::ListenAddress { kind, address }).collect()
    }

    pub(crate) fn tls(&self) -> Result<Tls, StartError> {
        let tls = if let Some(files) = &self.settings.cluster.certificates {
            Tls::with_certificates(files)
        } else {
            Tls::with_new_key(random_seed()?)
        };
        tls.map_err(StartError::PeerTls)
    }

    /// Cluster settings for `Host`, with the address to advertise, and the source of the stores'
    /// address if they announce one.
    pub(crate) async fn cluster_settings(
        &self,
    ) -> Result<(host::ClusterSettings, Option<StoreAddress>), StartError> {
        let settings = &self.settings.cluster;
        let listen = self.peer().or(self.settings.listen.peer);
        let host = advertised_host(&self.settings, listen, &self.resolver).await?;
        let port = settings.advertise.as_ref().and_then(|advertise| advertise.port);
        let listen_port = listen.map(|address| address.port()).filter(|port| *port != 0);
        let port = port.or(listen_port).unwrap_or(PEER_PORT);
        let address = |host: &str, port| {
            Address::new(&base::join_host_port(host, port)).map_err(|error| StartError::System {
                resource: "an address for other nodes",
                problem: format!("{host}: {error}"),
            })
        };
        let api = self.api.as_ref().map(|listener| listener.address);
        let api = api.map(|api| address(&api_host(&self.settings, api.ip(), &host), api.port()));
        let (shards, store_address) = self.node_stores(&host).await?.unzip();
        let cluster = host::ClusterSettings {
            name: settings.name.clone(),
            version: Some(env!("CARGO_PKG_VERSION")),
            advertise: address(&host, port)?,
            api: api.transpose()?,
            seeds: settings.join.clone(),
            expect: settings.expect,
            founding: settings.founding,
            never_votes: settings.never_votes,
            secret: settings.secret.clone(),
            next_secret: settings.next_secret.clone(),
            label: settings.label,
            token: settings.token.clone(),
            cache: self.settings.cache.cluster == CacheCluster::Single
                && !self.cache.is_empty()
                && shards.is_none(),
            stores: self.settings.cache.cluster == CacheCluster::Manual || shards.is_some(),
            is_preferred: settings.zone.is_preferred,
            shards,
            has_cache_writes: self
                .settings
                .data
                .as_deref()
                .and_then(settings::stores::last_written)
                .is_some(),
        };
        Ok((cluster, store_address))
    }

    /// The stores as clients reach them, if the map can have them. `host` is the advertised host of
    /// the node.
    async fn node_stores(
        &self,
        host: &str,
    ) -> Result<Option<(shards::NodeStores, StoreAddress)>, StartError> {
        let CacheSettings { bus, shards, .. } = &self.settings.cache;
        let has_bus = self.settings.cache.cluster == CacheCluster::Manual;
        let Some(first) = self.cache.first().filter(|_| has_bus || self.settings.cache.has_map())
        else {
            return Ok(None);
        };
        let mut address =
            StoreAddress::new(&self.settings, first.address.ip(), host, self.resolver.clone());
        let ip = address.refresh(None).await;
        let port = |(listener, number): (&CacheListener, _)| {
            bus.of_store(number).announced_port.unwrap_or(listener.address.port())
        };
        let memory = self.settings.cache_memory.share(self.settings.cache.stores);
        let stores = shards::NodeStores {
            cache: shards.name.clone(),
            zone: self.settings.cluster.zone.name.clone(),
            ip,
            hostname: bus.announced_hostname.as_str().into(),
            ports: self.cache.iter().zip(StoreNumber::all(u16::MAX)).map(port).collect(),
            memory_mib: u32::try_from(memory.bytes_max >> 20).unwrap_or(u32::MAX),
            policy: shards.policy,
            keeps_replicas: shards.keeps_replicas,
            has_bus,
        };
        let problem = "it is too long: set a shorter announce_hostname in [cache]".to_owned();
        let too_long = StartError::System { resource: "a host name for the cache", problem };
        // The address can change to a longer one.
        let fit =
            shards::NodeStores { ip: Some(Ipv6Addr::LOCALHOST.into()), ..stores.clone() }.fit();
        // Stores with buses also work unannounced. They only cannot be adopted.
        if fit || has_bus { Ok(fit.then_some((stores, address))) } else { Err(too_long) }
    }
}

fn open_http_listeners(
    settings: &Settings,
) -> Result<(Option<HttpListener>, Option<HttpListener>), StartError> {
    let listen = &settings.listen;
    if let Some(api) = listen.api
        && api.port() == 0
        && listen.grpc == listen.api
    {
        let (api, grpc) = bind_port_pair(api)?;
        return Ok((Some(api), Some(grpc)));
    }
    Ok((open(listen.api, ListenerKind::Api)?, open(listen.grpc, ListenerKind::Grpc)?))
}

fn open(
    address: Option<SocketAddr>,
    kind: ListenerKind,
) -> Result<Option<HttpListener>, StartError> {
    match address {
        None => Ok(None),
        Some(address) => HttpListener::bind(address)
            .map(Some)
            .map_err(|source| StartError::Listen { address, kind, source }),
    }
}

fn open_dns(settings: &Settings) -> Result<Option<NameServer>, StartError> {
    let Some(address) = settings.listen.dns else { return Ok(None) };
    let server = NameServer::bind(address, settings.dns.clone());
    server.map(Some).map_err(|source| StartError::Listen {
        address,
        kind: ListenerKind::Dns,
        source,
    })
}

fn open_udp(api: SocketAddr) -> Result<Udp, StartError> {
    let address = SocketAddr::new(api.ip(), 0);
    Udp::bind(address.ip()).map_err(|source| StartError::Listen {
        address,
        kind: ListenerKind::Api,
        source,
    })
}

/// Finds two free ports, the second 1000 above the first, because SDKs compute the gRPC port this
/// way.
fn bind_port_pair(address: SocketAddr) -> Result<(HttpListener, HttpListener), StartError> {
    for _ in 0..PORT_PAIR_TRIES {
        let api = HttpListener::bind(address).map_err(|source| StartError::Listen {
            address,
            kind: ListenerKind::Api,
            source,
        })?;
        let Some(port) = api.address.port().checked_add(1000) else { continue };
        if let Ok(grpc) = HttpListener::bind(SocketAddr::new(address.ip(), port)) {
            return Ok((api, grpc));
        }
    }
    Err(StartError::NoPorts)
}
