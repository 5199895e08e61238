//! Creates the components of a host, from the bottom up.
//!
//! [`Shared`] and [`Components`] exist only during the start. A constructor keeps the handles that
//! its component calls, so the fields of a component list everything that it can reach.

use crate::{
    Auditor, CacheRequests, Checks, Clients, Connections, Deliveries, DenialLog, DiskJobs,
    FirstSecrets, Host, HostCounters, IdentityRequests, Lifecycle, Links, Notices, ReloadRequests,
    Sessions, Settings, StoreInboxes, Timers, Udp, ViewStore, WorkQueue,
    driver::{Driver, NodeCell},
    lanes::Lanes,
    load::LoadHistory,
    random::Random,
    session::Slots,
    view::{Credentials, ServerFacts},
};
use base::{Engine, HybridTime, NodeId, Rng};
use membership::Secret;
use std::sync::{Arc, atomic::AtomicUsize};

/// The lowest components, which most others use.
pub(crate) struct Shared {
    pub(crate) id: NodeId,
    /// Start time of this run of the node.
    pub(crate) boot: HybridTime,
    /// Number of open client connections, which `Connections` counts and the views show.
    pub(crate) clients_count: Arc<AtomicUsize>,
    pub(crate) views: Arc<ViewStore>,
    pub(crate) lanes: Arc<Lanes>,
    pub(crate) timers: Arc<Timers>,
    pub(crate) counters: Arc<HostCounters>,
    pub(crate) notices: Arc<Notices>,
    pub(crate) random: Arc<Random>,
    pub(crate) lifecycle: Arc<Lifecycle>,
}

impl Shared {
    /// `clock_high_water` is the upper bound of the hybrid times of earlier runs.
    pub(crate) fn new(
        settings: &Settings,
        rng: &mut Rng,
        id: NodeId,
        boot: HybridTime,
        clock_high_water: HybridTime,
    ) -> Self {
        let clients_count = Arc::default();
        let server = ServerFacts::new(settings, Arc::clone(&clients_count), clock_high_water);
        let mut key = [0; 32];
        rng.fill(&mut key);
        let views =
            Arc::new(ViewStore::new(id, boot, Credentials::new(key), &settings.limits, server));
        Self {
            id,
            boot,
            clients_count,
            lanes: Arc::new(Lanes::new(settings.limits.lane_len_max)),
            timers: Arc::default(),
            counters: Arc::new(HostCounters::new(settings.counted_limits)),
            notices: Arc::default(),
            random: Arc::new(Random::new(rng.fork())),
            lifecycle: Arc::new(Lifecycle::new(id, &views)),
            views,
        }
    }
}

/// The components that carry out the outputs of the node and of the sessions.
pub(crate) struct Components {
    pub(crate) udp: Arc<Udp>,
    pub(crate) slots: Arc<Slots>,
    pub(crate) connections: Arc<Connections>,
    pub(crate) clients: Arc<Clients>,
    pub(crate) work: Arc<WorkQueue>,
    pub(crate) disk: Arc<DiskJobs>,
    pub(crate) links: Arc<Links>,
    pub(crate) auditor: Arc<Auditor>,
    pub(crate) denials: Arc<DenialLog>,
    pub(crate) checks: Arc<Checks>,
    pub(crate) deliveries: Arc<Deliveries>,
    pub(crate) stores: Arc<StoreInboxes>,
    pub(crate) reloads: Arc<ReloadRequests>,
    pub(crate) identity_requests: Arc<IdentityRequests>,
    pub(crate) cache_requests: Arc<CacheRequests>,
    pub(crate) load: Arc<LoadHistory>,
    pub(crate) first_secrets: Arc<FirstSecrets>,
}

impl Components {
    /// `secret` is the cluster secret, if the settings or the disk contain it.
    pub(crate) fn new(
        settings: &Settings,
        shared: &Shared,
        rng: &mut Rng,
        disk: Arc<DiskJobs>,
        secret: Option<Secret>,
    ) -> Self {
        let udp = Arc::new(Udp::new(settings, shared));
        let slots = Arc::new(Slots::new(settings, shared, &udp));
        let connections = Arc::new(Connections::new(settings, shared, &slots));
        let work = Arc::new(WorkQueue::new(settings, &slots));
        let auditor = Arc::new(Auditor::new(shared));
        Self {
            clients: Arc::new(Clients::new(shared, &connections, &slots, &udp)),
            links: Arc::new(Links::new(settings, shared, &disk, rng.fork(), secret)),
            denials: Arc::new(DenialLog::new(shared, &auditor)),
            first_secrets: Arc::new(FirstSecrets::new(settings, shared, &work)),
            stores: Arc::new(StoreInboxes::new(settings, shared)),
            checks: Arc::default(),
            deliveries: Arc::default(),
            reloads: Arc::default(),
            identity_requests: Arc::default(),
            cache_requests: Arc::default(),
            load: Arc::default(),
            udp,
            slots,
            connections,
            work,
            disk,
            auditor,
        }
    }

    /// Puts the sessions and the driver on top.
    pub(crate) fn into_host(
        self,
        settings: &Settings,
        shared: Shared,
        engine: Engine,
        node: NodeCell,
    ) -> Host {
        let sessions = Arc::new(Sessions::new(settings, &shared, &self));
        Host {
            id: shared.id,
            engine,
            driver: Driver::new(settings, &shared, &self, &sessions, node),
            lanes: shared.lanes,
            load: self.load,
            lifecycle: shared.lifecycle,
            views: shared.views,
            timers: shared.timers,
            connections: self.connections,
            sessions,
            clients: self.clients,
            udp: self.udp,
            links: self.links,
            disk: self.disk,
            work: self.work,
            checks: self.checks,
            deliveries: self.deliveries,
            stores: self.stores,
            reloads: self.reloads,
            identity_requests: self.identity_requests,
            cache_requests: self.cache_requests,
            notices: shared.notices,
            auditor: self.auditor,
            denials: self.denials,
            first_secrets: self.first_secrets,
            counters: shared.counters,
        }
    }
}
