//! Start of a host from its disk.

use crate::{
    DiskWorkers, Host, HostCounters, Limits, LogWorker, NodeCell, OpenedDisk, Timers,
    disk_queue::DiskQueues,
    interceptor::PassThrough,
    lanes::Lanes,
    links::Links,
    stores::StoreInboxes,
    view::{Credentials, ServerFacts, ViewStore},
};
use base::{Duration, Engine, HybridClock, HybridTime, NodeId, Now, RecoveredLog, Rng, Row};
use membership::{Address, Identity, JoinToken, Secret};
use node::{Input, Node, RESTORED_TABLES, Recovered};
use std::sync::{Arc, Mutex, atomic::AtomicUsize};
use storage::Location;

#[derive(Clone, Debug)]
pub struct Settings {
    /// Cost of new bcrypt hashes, 4 to 14.
    pub bcrypt_cost: u32,
    /// Whether clients need a login.
    pub auth: bool,
    /// Password of the first administrator; generated if `None`.
    pub admin_password: Option<String>,
    /// Listen addresses, shown in the status.
    pub listen: Vec<edge::ListenAddress>,
    /// Whether data is stored on disk, shown in the status.
    pub disk_kept: bool,
    /// Version of the program.
    pub version: &'static str,
    /// Consensus engine that the operator has chosen. With `None`, a member of a cluster uses the one on its disk.
    pub engine: Option<Engine>,
    /// Silence of the leader after which an election begins.
    pub election_timeout: Duration,
    /// Settings for the connection to other nodes.
    pub cluster: ClusterSettings,
    pub naming: naming::Settings,
    /// Limits at which the host rejects requests.
    pub limits: Limits,
    /// Limits whose rejections are counted, including those that the caller enforces.
    pub counted_limits: &'static [base::Limit],
}

/// Addresses and keys with which nodes find each other.
#[derive(Clone, Debug)]
pub struct ClusterSettings {
    /// Name that this node requests. With `None`, the node is known by its id.
    pub name: Option<Arc<str>>,
    /// Address at which other nodes reach this one.
    pub advertise: Address,
    /// Address at which clients reach this node, shown in member lists.
    pub api: Option<Address>,
    /// Addresses at which other nodes may be found.
    pub seeds: Vec<Address>,
    /// Number of nodes that bootstrap the cluster together.
    pub expect: Option<u32>,
    /// Cluster secret; `None` to use the one on disk.
    pub secret: Option<Secret>,
    /// Secret that will replace the cluster secret. Until then, both are valid. It is never stored or sent.
    pub next_secret: Option<Secret>,
    /// Join token with which this node authenticates until it has received the cluster secret.
    pub token: Option<JoinToken>,
    /// Whether this node may run the Redis-compatible cache. It does so only if no other node already runs the cache.
    pub cache: bool,
    /// Whether this node runs stores of a Redis Cluster.
    pub stores: bool,
    /// Its stores in the mode `auto`.
    pub shards: Option<shards::NodeStores>,
    /// Whether the files of its stores contain any write, whatever the mode is now.
    pub has_cache_writes: bool,
}

impl ClusterSettings {
    /// Settings of a node without peers.
    ///
    /// # Panics
    /// Never, because the address is a valid constant.
    #[must_use]
    pub fn alone() -> Self {
        let advertise = Address::new("127.0.0.1:7848").expect("plain text");
        Self {
            name: None,
            advertise,
            api: None,
            seeds: Vec::new(),
            expect: None,
            secret: None,
            next_secret: None,
            token: None,
            cache: false,
            stores: false,
            shards: None,
            has_cache_writes: false,
        }
    }
}

/// A new host with its disk workers.
pub struct StartedHost {
    pub host: Arc<Host>,
    /// Workers that the caller must run for the host.
    pub workers: DiskWorkers,
}

/// Reason why a host could not start.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    /// The disk cannot be used.
    #[error(transparent)]
    Disk(#[from] storage::Error),
    /// The identity record is corrupt or of another version, or the cluster settings contradict it or each other.
    #[error(transparent)]
    Cluster(#[from] membership::Error),
}

/// Data that is passed to the node once the state tables are loaded.
pub(crate) struct Restoring {
    warm_start: Vec<Vec<u8>>,
}

impl NodeCell {
    fn new(now: Now, node: Node, rng: Rng, ceiling: HybridTime, restoring: Restoring) -> Self {
        Self {
            node,
            rng,
            restoring: Some(restoring),
            ceiling,
            ceiling_raised: now.instant,
            interceptor: Box::new(PassThrough),
            offered: false,
            disk_pending_since: None,
        }
    }
}

impl Host {
    /// Opens the disk and creates the node. The caller must then run the disk jobs. The node becomes ready (`is_ready`)
    /// when it has loaded its state tables and replayed its Raft log. At the first start, it must also write its secrets to
    /// the log.
    ///
    /// # Errors
    /// If the disk cannot be used or the settings are invalid.
    pub fn begin(
        settings: Settings,
        now: Now,
        mut rng: Rng,
        place: Location,
    ) -> Result<StartedHost, StartError> {
        let OpenedDisk { mut workers, warning, damage, recovered, warm_start, clock_high_water } =
            DiskWorkers::open(place)?;
        let identity = load_identity(recovered.identity.as_deref(), &mut workers.log, &mut rng)?
            .with_engine(settings.engine)?;
        let (boot, ceiling) = start_clock(&mut workers.log, now, &warm_start, clock_high_water)?;
        let (id, engine) = (identity.node, identity.engine);
        let secret = settings.cluster.secret.clone().or_else(|| identity.secret.clone());
        let node = make_node(&settings, now, &mut rng, identity, recovered.log, boot)?;
        let connections_open: Arc<AtomicUsize> = Arc::default();
        let server = ServerFacts::new(&settings, Arc::clone(&connections_open), clock_high_water);
        let views = make_views(&settings, now, &mut rng, &node, id, boot, server);
        let (salts, counters) = (rng.fork().into(), HostCounters::new(settings.counted_limits));
        let links = Links::new(rng.fork(), &settings.limits, counters.links.clone(), secret);
        let host = Arc::new(Self {
            id,
            engine,
            boot,
            work: Mutex::new(crate::work::WorkQueue::new(settings.limits.work_len_max)),
            udp: crate::session::Udp::new(&settings.limits),
            links: Mutex::new(links),
            inbounds_paused: false.into(),
            node: Mutex::new(NodeCell::new(now, node, rng, ceiling, Restoring { warm_start })),
            lanes: Mutex::new(Lanes::new(settings.limits.lane_len_max)),
            views,
            connections: Mutex::default(),
            slots: Mutex::default(),
            connections_opened: 0.into(),
            connections_open,
            last_client: 0.into(),
            sessions_broken: 0.into(),
            clients: crate::session::Clients::default(),
            shedding: Mutex::default(),
            load: Mutex::default(),
            access_watchers: Mutex::default(),
            timers: Mutex::new(Timers::default()),
            disk_jobs: Mutex::new(DiskQueues::new(settings.limits.log_bytes_max)),
            checks: Mutex::default(),
            salts,
            halted: Mutex::default(),
            notices: Mutex::new(warning.into_iter().collect()),
            denials: Mutex::default(),
            auditing: Default::default(),
            anonymous_clients: Mutex::default(),
            reloads: crate::ReloadRequests::default(),
            identity_requests: crate::IdentityRequests::default(),
            cache_requests: crate::CacheRequests::default(),
            stores: StoreInboxes::new(settings.cluster.shards.as_ref()),
            backups: Arc::default(),
            damage,
            is_damage_reported: false.into(),
            left: false.into(),
            generated_password: Mutex::default(),
            settings,
            counters,
            signals: crate::Signals::default(),
        });
        host.start_disk_work(now, id);
        Ok(StartedHost { host, workers })
    }

    fn start_disk_work(&self, now: Now, id: NodeId) {
        let reclaim = now.instant.after(crate::disk::first_reclaim_delay(id));
        self.change_timers(|timers| timers.reclaim = Some(reclaim));
        let tables = node::DiskJob::Restore { table: RESTORED_TABLES.start, after: None };
        self.push_disk_job(tables.into());
    }

    /// Passes a piece of the state tables to the node and requests the next one.
    pub(crate) fn restored_piece(
        &self,
        now: Now,
        rows: Vec<Row>,
        next: Option<(u8, Option<Vec<u8>>)>,
    ) {
        if !rows.is_empty() {
            self.push_input(Input::restore(rows));
        }
        if let Some((table, after)) = next {
            self.push_disk_job(node::DiskJob::Restore { table, after }.into());
        } else {
            let restoring = crate::mutex::lock(&self.node).restoring.take();
            if let Some(Restoring { warm_start }) =
                restoring.filter(|left| !left.warm_start.is_empty())
            {
                self.push_input(Input::WarmStart(warm_start));
            }
            self.push_input(Input::Restored);
        }
        self.run(now, &[]);
    }
}

fn make_node(
    settings: &Settings,
    now: Now,
    rng: &mut Rng,
    identity: Identity,
    log: RecoveredLog,
    clock_high_water: HybridTime,
) -> Result<Node, StartError> {
    let cluster = settings.cluster.clone();
    let is_alone = cluster.seeds.is_empty() && cluster.token.is_none();
    let expect = cluster.expect.or(is_alone.then_some(1));
    let shards = shards::Settings { stores: cluster.shards, expect };
    let cluster = membership::Settings {
        identity,
        name: cluster.name,
        advertise: cluster.advertise,
        api: cluster.api,
        seeds: cluster.seeds,
        expect: cluster.expect,
        secret: cluster.secret,
        cache: cluster.cache,
        stores: cluster.stores,
        protocols: membership::PROTOCOLS,
    };
    cluster.check()?;
    let settings = node::Settings {
        cluster,
        has_cache_writes: settings.cluster.has_cache_writes,
        election_timeout: settings.election_timeout,
        journal_bytes_max: settings.limits.journal_bytes_max,
        log_bytes_max: settings.limits.log_bytes_max,
        proposals_max: settings.limits.proposals_max,
        naming: settings.naming.clone(),
        config: settings.limits.config,
        access: settings.limits.access,
        shards,
    };
    let recovered = Recovered { log, clock_high_water };
    Ok(Node::new(settings, now, rng.fork(), recovered))
}

fn make_views(
    settings: &Settings,
    now: Now,
    rng: &mut Rng,
    node: &Node,
    id: NodeId,
    boot: HybridTime,
    server: ServerFacts,
) -> ViewStore {
    let mut key = [0; 32];
    rng.fill(&mut key);
    let views = ViewStore::new(id, boot, Credentials::new(key), &settings.limits, server);
    views.update(now, node::ViewUpdate::Health(Arc::clone(node.health())));
    views
}

/// Returns two hybrid times: the start time of this run of the node, and the ceiling, which is an upper bound for the times
/// that this run issues. The start time is later than all times of earlier runs. The ceiling is persisted before any time
/// is issued, so that no later run issues the same times.
fn start_clock(
    worker: &mut LogWorker,
    now: Now,
    warm_start: &[Vec<u8>],
    persisted: HybridTime,
) -> Result<(HybridTime, HybridTime), StartError> {
    let restored = naming::warm_start_high_water(warm_start).unwrap_or_default();
    let boot = HybridClock::above(persisted.max(restored)).tick(now);
    let ceiling = clock_ceiling(boot, now);
    worker.set_clock(ceiling)?;
    Ok((boot, ceiling))
}

/// Number of milliseconds by which the persisted ceiling of the hybrid clock is ahead of the wall clock. The versions of
/// service lists are hybrid times, so after a restart they may be this far in the future.
pub(crate) const CLOCK_AHEAD_MS: u64 = 10_000;

/// If the hybrid clock reaches its ceiling again within this time, it is following a peer whose clock is ahead.
pub(crate) const CLOCK_RUNS: Duration = Duration::from_secs(5);

/// Returns the ceiling to persist when the hybrid clock is at `reached`. Normally, the ceiling is `CLOCK_AHEAD_MS` after
/// the wall clock, so that it rarely has to be written. If the hybrid clock is already further ahead, the ceiling is only
/// one second after `reached`. A small margin suffices then, because such a clock hardly advances; a larger margin would
/// push the clock further ahead at each restart.
pub(crate) fn clock_ceiling(reached: HybridTime, now: Now) -> HybridTime {
    let ahead = now.unix_ms.saturating_add(CLOCK_AHEAD_MS);
    HybridTime::from_unix_ms(ahead.max(reached.unix_ms() + 1_000))
}

/// Generates a password of 20 random characters, which gives 100 bits of entropy. The alphabet omits characters that look
/// alike.
#[must_use]
pub fn password(rng: &mut Rng) -> String {
    const ALPHABET: &[u8; 32] = b"abcdefghijkmnpqrstuvwxyz23456789";
    let mut text = String::new();
    for position in 0..20 {
        if position > 0 && position % 5 == 0 {
            text.push('-');
        }
        text.push(char::from(ALPHABET[rng.below(32) as usize]));
    }
    text
}

/// Creates the id of a new node. 32 bits are enough to distinguish the nodes of a cluster, and short enough to read aloud.
pub(crate) fn random_node(rng: &mut Rng) -> NodeId {
    NodeId(1 + rng.below(u64::from(u32::MAX)))
}

/// Decodes the stored identity. At the first start, creates and stores a new one.
fn load_identity(
    stored: Option<&[u8]>,
    worker: &mut LogWorker,
    rng: &mut Rng,
) -> Result<Identity, StartError> {
    if let Some(bytes) = stored {
        return Ok(Identity::decode(bytes)?);
    }
    let identity = Identity::fresh(random_node(rng));
    worker.set_identity(&identity.encode())?;
    Ok(identity)
}
