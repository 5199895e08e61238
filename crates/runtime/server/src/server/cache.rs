//! Start of the cache.

use super::RunningServer;
use crate::{
    Settings,
    endpoint::Endpoint,
    net::{accept::ConnectionPermits, own_address::StoreAddress},
    peer::PeerContext,
    resp::{
        CacheListener, CacheMetrics, CacheState, CacheTask, FileSettings, StoreContext,
        StoreSettings,
        disk_space::{Shares, StoreDirectories},
        pass_operator_requests,
    },
    tasks::{phase::Phase, spawn::spawn},
    tls::acceptor::ClientTls,
};
use settings::stores::StoreNumber;
use shards::{Shard, StoreName};
use std::{net::SocketAddr, sync::Arc, time::Duration};
use store::Facts;
use tokio::{net::TcpListener, sync::watch, task::JoinHandle};
use tracing::Instrument;

/// Redis version with which the cache is compatible. Clients use it to decide which features are
/// available.
const REDIS_VERSION: &str = "7.4.0";
/// Longest time to wait until the cluster has decided which node runs the cache, or has named this
/// node.
pub(super) const DECISION_TIMEOUT: Duration = Duration::from_secs(3);

/// A store of a running server.
pub(super) struct StoreHandle {
    address: SocketAddr,
    state: watch::Receiver<CacheState>,
    pub(super) task: JoinHandle<Option<crate::resp::StoreThread>>,
    pub(super) metrics: Arc<CacheMetrics>,
}

impl RunningServer {
    /// Starts one task per store. A task runs its store once the cluster has assigned the cache to
    /// this node. Returns the channel that passes reloaded settings to the stores.
    pub(super) fn start_cache(
        &mut self,
        listeners: Vec<CacheListener>,
        settings: &Settings,
        (tls, permits): (&Option<Arc<ClientTls>>, &Arc<ConnectionPermits>),
        peers: &PeerContext,
        phase: &watch::Receiver<Phase>,
    ) -> watch::Sender<StoreSettings> {
        self.host.views.set_cache_anonymous_from(&settings.cache_anonymous_from);
        let (settings_sender, store_settings) = watch::channel(StoreSettings::of(settings));
        let (shares_sender, shares) = watch::channel(Shares::new());
        if let Some(directories) = StoreDirectories::of(settings) {
            self.tasks.push(spawn(directories.run(shares_sender, phase.clone())));
        }
        let mut stores = Vec::new();
        for (listener, number) in listeners.into_iter().zip(StoreNumber::all(settings.cache.stores))
        {
            let address = listener.address;
            let context = self.store_context(number, address.port(), settings, tls, permits, peers);
            let (state, metrics) = (context.state.subscribe(), context.metrics.clone());
            let bus = settings.cache.bus.of_store(number);
            let peers = self.host.stores.are_announced().then(|| peers.clone());
            let (task, access) = CacheTask::new(
                number,
                listener,
                context,
                store_settings.clone(),
                shares.clone(),
                bus,
                peers,
            );
            stores.push(access);
            let span = match settings.cache.stores {
                1 => self.span.clone(),
                _ => tracing::error_span!(parent: &self.span, "store", store = %number),
            };
            let task = spawn(task.run(phase.clone()).instrument(span));
            self.stores.push(StoreHandle { address, state, task, metrics });
        }
        if !stores.is_empty() {
            let task = pass_operator_requests(self.host.clone(), self.clock, stores, phase.clone());
            self.tasks.push(spawn(task));
        }
        settings_sender
    }

    /// Keeps the announced address of the stores up to date, if they have one.
    pub(super) fn follow_store_address(
        &mut self,
        address: Option<StoreAddress>,
        peers: &PeerContext,
    ) {
        let Some(address) = address else { return };
        let (reached_at, phase) = (peers.reached_at.subscribe(), self.phase.subscribe());
        let task = address.run(self.host.clone(), self.clock, reached_at, phase);
        self.tasks.push(spawn(task.instrument(self.span.clone())));
    }

    /// Starts the primary endpoint, if it has a listener. The clients of other nodes' endpoints are
    /// served in any case.
    pub(super) fn start_endpoint(
        &mut self,
        listener: Option<TcpListener>,
        peers: PeerContext,
        tls: &Option<Arc<ClientTls>>,
        settings: &watch::Sender<StoreSettings>,
    ) -> Option<Arc<Endpoint>> {
        self.listeners.push(spawn(peers.gate.clone().drain(self.phase.subscribe())));
        let listener = listener?;
        self.redis_primary = listener.local_addr().ok();
        let endpoint =
            Endpoint::new(self.host.clone(), self.clock, peers, tls.clone(), settings.subscribe());
        let task = endpoint.clone().run(listener, self.phase.subscribe());
        self.listeners.push(spawn(task.instrument(self.span.clone())));
        Some(endpoint)
    }

    fn store_context(
        &mut self,
        number: StoreNumber,
        port: u16,
        settings: &Settings,
        tls: &Option<Arc<ClientTls>>,
        permits: &Arc<ConnectionPermits>,
        peers: &PeerContext,
    ) -> StoreContext {
        let directory = settings.data.as_ref().map(|data| number.directory(data));
        let persist = settings.cache.persist;
        StoreContext {
            host: self.host.clone(),
            clock: self.clock,
            facts: Facts {
                port,
                run_id: String::new(),
                redis_version: REDIS_VERSION,
                version: env!("CARGO_PKG_VERSION"),
                system: crate::machine::platform::system_name(),
                process_id: std::process::id(),
                login: true,
                anonymous_from: Vec::new(),
                answers_as_cluster: settings.cache.answers_as_cluster,
                cache: settings.cache.shards.name.clone(),
                default_account: settings.cache.default_user.clone(),
            },
            settings: StoreSettings::of(settings),
            rng: self.rng.fork(),
            dialer: peers.dialer.clone(),
            resolver: peers.resolver.clone(),
            runtime: tokio::runtime::Handle::current(),
            tls: tls.clone(),
            permits: permits.clone(),
            close_timeout: settings.limits.close_timeout,
            metrics: Arc::default(),
            name: StoreName { node: self.host.id(), number: number.get() },
            cluster: None,
            node: None,
            is_single: settings.cache.shards.policy.is_single,
            endpoint: settings.cache.bus.endpoint,
            files: directory.map(|directory| FileSettings { directory, persist }),
            config: settings.cache.config.clone(),
            primary_login: settings.cache.primary_login.clone(),
            state: watch::Sender::new(CacheState::Undecided),
        }
    }

    /// Listen address of the first store whose port is open. `None` if there is no cache, or if
    /// another node of the cluster runs it.
    #[must_use]
    pub fn redis(&self) -> Option<SocketAddr> {
        self.store_addresses().next()
    }

    /// Listen addresses of all stores whose ports are open.
    pub fn store_addresses(&self) -> impl Iterator<Item = SocketAddr> {
        let open = self.stores.iter().filter(|store| *store.state.borrow() != CacheState::Closed);
        open.map(|store| store.address)
    }

    /// Waits until the stores of a replicated or sharded cache accept commands, and the replicas
    /// have their copies.
    pub async fn cache_serving(&self) {
        while self.host.stores.are_announced() && !self.is_cache_serving() {
            tokio::time::sleep(store::endpoint::PROBE_INTERVAL).await;
        }
    }

    fn is_cache_serving(&self) -> bool {
        let view = self.host.views.shards();
        // A map knows which replicas are in sync. It also has spares, which follow no primary.
        let has_map = !view.map.shards.is_empty();
        let is_serving = |store: &StoreHandle| {
            let status = store.metrics.status();
            // A store that has not reported yet has no `lease_end`.
            status.lease_end.is_some()
                && !status.is_cluster_down
                && (status.slots == 0 || status.has_lease(self.clock.instant()))
                && (has_map || status.is_link_up != Some(false))
        };
        let is_in_sync = |shard: &Arc<Shard>| shard.in_sync.len() + 1 == shard.stores.len();
        self.stores.iter().all(is_serving) && view.map.shards.values().all(is_in_sync)
    }

    /// Waits until each store has read its files, or has found them unusable.
    pub(super) async fn cache_loaded(&self) {
        self.cache_decided().await;
        for store in &self.stores {
            let _ = store.state.clone().wait_for(|state| *state != CacheState::Loading).await;
        }
    }

    /// Waits until it is known whether this node runs the cache, but only for a few seconds.
    pub async fn cache_decided(&self) {
        let decided = async {
            for store in &self.stores {
                let _ = store.state.clone().wait_for(|state| *state != CacheState::Undecided).await;
            }
        };
        let _ = tokio::time::timeout(DECISION_TIMEOUT, decided).await;
    }
}
