//! What sessions may know about this server: its login settings, its identity providers and its
//! load. These come from the server, and not from a plane.

use super::ViewStore;
use crate::{
    Settings,
    mutex::{Mutex, RwLock, lock, read, write},
};
use access::Provider;
use base::{HybridTime, Network};
use edge::ServerInfo;
use std::{
    collections::BTreeMap,
    sync::{
        Arc, OnceLock,
        atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering},
    },
};

pub(crate) struct ServerFacts {
    fixed: ServerInfo,
    connections: Arc<AtomicUsize>,
    /// Whether clients need a login.
    auth: AtomicBool,
    cache_anonymous_from: RwLock<Vec<Network>>,
    /// Resident memory of the process in bytes; 0 while it is unknown.
    memory_bytes: AtomicU64,
    /// The configured identity providers.
    providers: OnceLock<Vec<Provider>>,
    /// Whether each of them has passed its last probe.
    probes: Mutex<BTreeMap<Provider, bool>>,
}

impl ServerFacts {
    /// Creates the facts. `clock_high_water` is the upper bound of the hybrid times of earlier runs
    /// with this disk, and is zero at the first start.
    pub(crate) fn new(
        settings: &Settings,
        connections: Arc<AtomicUsize>,
        clock_high_water: HybridTime,
    ) -> Self {
        let fixed = ServerInfo {
            configs: 0,
            connections: 0,
            memory_bytes: None,
            listen: settings.listen.clone(),
            disk_kept: settings.disk_kept,
            restarted: clock_high_water > HybridTime::default(),
            auth: settings.auth,
            cache_anonymous_from: Vec::new(),
            version: settings.version,
        };
        let auth = AtomicBool::new(settings.auth);
        Self {
            fixed,
            connections,
            auth,
            cache_anonymous_from: RwLock::default(),
            memory_bytes: AtomicU64::new(0),
            providers: OnceLock::new(),
            probes: Mutex::default(),
        }
    }

    pub(super) fn info(&self, configs: usize) -> ServerInfo {
        let connections = self.connections.load(Ordering::Relaxed);
        let memory_bytes = self.memory_bytes.load(Ordering::Relaxed);
        let memory_bytes = Some(memory_bytes).filter(|bytes| *bytes > 0);
        let auth = self.auth.load(Ordering::Relaxed);
        let cache_anonymous_from = read(&self.cache_anonymous_from).clone();
        ServerInfo {
            configs,
            connections,
            memory_bytes,
            auth,
            cache_anonymous_from,
            ..self.fixed.clone()
        }
    }

    pub(super) fn has_provider(&self, provider: Provider) -> bool {
        self.providers.get().is_some_and(|all| all.contains(&provider))
    }

    pub(super) fn provider_probes(&self) -> BTreeMap<Provider, bool> {
        lock(&self.probes).clone()
    }
}

impl ViewStore {
    /// Names the configured providers. Only the first call has an effect.
    pub fn enable_providers(&self, providers: Vec<Provider>) {
        self.server.providers.get_or_init(|| providers);
    }

    /// Records whether a provider has passed a probe.
    pub fn record_probe(&self, provider: Provider, is_up: bool) {
        lock(&self.server.probes).insert(provider, is_up);
    }

    /// Sets whether clients must log in. The server status shows it, and protected namespaces
    /// require it.
    pub fn set_auth(&self, is_required: bool) {
        self.server.auth.store(is_required, Ordering::Relaxed);
    }

    /// Sets the networks whose clients use the cache without a login. A warning names them.
    pub fn set_cache_anonymous_from(&self, networks: &[Network]) {
        *write(&self.server.cache_anonymous_from) = networks.to_vec();
    }

    /// Whether the node runs with `auth = on`.
    pub(crate) fn requires_login(&self) -> bool {
        self.server.auth.load(Ordering::Relaxed)
    }

    /// Sets the resident memory of the process, which the API shows.
    pub fn set_memory(&self, bytes: u64) {
        self.server.memory_bytes.store(bytes, Ordering::Relaxed);
    }
}
