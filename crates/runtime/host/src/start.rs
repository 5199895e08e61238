//! Start of a host from its disk.

use crate::{
    DiskJobs, DiskWorkers, Host, Limits, LogWorker, OpenedDisk,
    clock::ClockCeiling,
    driver::NodeCell,
    wiring::{Components, Shared},
};
use base::{Duration, Engine, HybridTime, NodeId, Now, RecoveredLog, Rng};
use membership::{Address, Founding, Identity, JoinToken, Secret};
use node::{Node, Recovered};
use std::sync::Arc;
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
    /// Consensus engine that the operator has chosen. With `None`, a member of a cluster uses the
    /// one on its disk.
    pub engine: Option<Engine>,
    /// Silence of the leader after which an election begins.
    pub election_timeout: Duration,
    /// Settings for the connection to other nodes.
    pub cluster: ClusterSettings,
    pub naming: naming::Settings,
    pub webhooks: webhook::Subscriptions,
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
    /// Version of Trine that member lists show for this node.
    pub version: Option<&'static str>,
    /// Address at which other nodes reach this one.
    pub advertise: Address,
    /// Address at which clients reach this node, shown in member lists.
    pub api: Option<Address>,
    /// Addresses at which other nodes may be found.
    pub seeds: Vec<Address>,
    /// Number of nodes that bootstrap the cluster together.
    pub expect: Option<u32>,
    pub founding: Founding,
    /// Whether this node stays a learner.
    pub never_votes: bool,
    /// Cluster secret; `None` to use the one on disk.
    pub secret: Option<Secret>,
    /// Secret that will replace the cluster secret. Until then, both are valid. It is never stored
    /// or sent.
    pub next_secret: Option<Secret>,
    /// Label that peers must share. It is never stored.
    pub label: Option<membership::ClusterLabel>,
    /// Join token with which this node authenticates until it has received the cluster secret.
    pub token: Option<JoinToken>,
    /// Whether this node may run the Redis-compatible cache. It does so only if no other node
    /// already runs the cache.
    pub cache: bool,
    /// Whether this node runs stores of a Redis Cluster.
    pub stores: bool,
    /// Whether this node is in the zone that it prefers for the leader and for the primary of a
    /// `single` cache.
    pub is_preferred: bool,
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
            version: None,
            advertise,
            api: None,
            seeds: Vec::new(),
            expect: None,
            founding: Founding::default(),
            never_votes: false,
            secret: None,
            next_secret: None,
            label: None,
            token: None,
            cache: false,
            stores: false,
            is_preferred: false,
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
    /// The identity record is corrupt or of another version, or the cluster settings contradict it
    /// or each other.
    #[error(transparent)]
    Cluster(#[from] membership::Error),
}

impl Host {
    /// Opens the disk and creates the node. The caller must then run the disk jobs. The node
    /// becomes ready (`Lifecycle::is_ready`) when it has loaded its state tables and replayed its
    /// Raft log. At the first start, it must also write its secrets to the log.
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
        let (boot, ceiling) =
            ClockCeiling::start(&mut workers.log, now, &warm_start, clock_high_water)?;
        let (id, engine) = (identity.node, identity.engine);
        let secret = settings.cluster.secret.clone().or_else(|| identity.secret.clone());
        let node = make_node(&settings, now, &mut rng, identity, recovered.log, boot)?;
        let shared = Shared::new(&settings, &mut rng, id, boot, clock_high_water);
        shared.views.update(now, node::ViewUpdate::Health(Arc::clone(node.health())));
        if let Some(warning) = warning {
            shared.notices.push(warning);
        }
        let disk = Arc::new(DiskJobs::new(&settings, &shared, damage, warm_start));
        disk.start(now, id);
        let components = Components::new(&settings, &shared, &mut rng, disk, secret);
        let node = NodeCell::new(node, rng, ceiling);
        let host = Arc::new(components.into_host(&settings, shared, engine, node));
        Ok(StartedHost { host, workers })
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
        version: cluster.version,
        advertise: cluster.advertise,
        api: cluster.api,
        seeds: cluster.seeds,
        expect: cluster.expect,
        founding: cluster.founding,
        never_votes: cluster.never_votes,
        secret: cluster.secret,
        cache: cluster.cache,
        stores: cluster.stores,
        is_preferred: cluster.is_preferred,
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
        webhooks: settings.webhooks.clone(),
        config: settings.limits.config,
        access: settings.limits.access,
        shards,
    };
    let recovered = Recovered { log, clock_high_water };
    Ok(Node::new(settings, now, rng.fork(), recovered))
}

/// Creates the id of a new node. 32 bits are enough to distinguish the nodes of a cluster, and
/// short enough to read aloud.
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
