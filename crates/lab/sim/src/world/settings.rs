//! Settings of a world and of its hosts.

use crate::{
    faults::PlantedBug,
    world::{host_io::machine_address, peer_links::peer_address},
};
use base::{Duration, Engine, Lane, Rng};
use host::Settings;

/// The two times of the registry's self-preservation, as in [`naming::Settings`].
#[derive(Clone, Copy, Debug)]
pub struct Lifetimes {
    pub hold_time: Duration,
    pub silence_limit: Duration,
}

impl Lifetimes {
    /// Short enough that a run can wait until its fallbacks end by themselves.
    pub const SHORT: Self =
        Self { hold_time: Duration::from_secs(90), silence_limit: Duration::from_secs(180) };
}

impl Default for Lifetimes {
    fn default() -> Self {
        let naming::Settings { hold_time, silence_limit, .. } = naming::Settings::default();
        Self { hold_time, silence_limit }
    }
}

/// Settings of a simulated world: its engine, its delays, the planted bug, and whether requests
/// need a login.
#[derive(Clone, Debug)]
pub struct WorldSettings {
    /// Consensus engine of all machines.
    pub engine: Engine,
    /// One-way network latency, minimum and maximum.
    pub latency: (Duration, Duration),
    /// Additional latency of the urgent lane between nodes.
    pub urgent_delay: Duration,
    /// Additional latency of the bulk lane between nodes.
    pub bulk_delay: Duration,
    /// Time for one batch of disk jobs, minimum and maximum.
    pub disk: (Duration, Duration),
    /// Additional time for a batch with a checkpoint, during which the log gets ahead of the
    /// tables.
    pub checkpoint: (Duration, Duration),
    /// Time for one job of a worker thread, such as hashing a password, minimum and maximum.
    pub work: (Duration, Duration),
    /// Time from a crash to the next start, minimum and maximum.
    pub restart: (Duration, Duration),
    /// Number of items of background work, such as notifications, that a plane processes for each
    /// wake-up.
    pub work_per_wake: usize,
    pub lifetimes: Lifetimes,
    pub planted: Option<PlantedBug>,
    /// Whether `World::request` and its variants need a login. Simulated clients and `World::scan`
    /// never need a login.
    pub login: bool,
    /// Webhooks of all machines. A test plays their receivers, with `Host::deliveries`.
    pub webhooks: webhook::Subscriptions,
}

impl Default for WorldSettings {
    fn default() -> Self {
        let micros = Duration::from_micros;
        Self {
            engine: Engine::Raft,
            latency: (micros(100), micros(2_000)),
            urgent_delay: Duration::ZERO,
            bulk_delay: Duration::ZERO,
            disk: (micros(100), micros(8_000)),
            checkpoint: (micros(0), micros(50_000)),
            work: (micros(10_000), micros(60_000)),
            restart: (micros(200_000), micros(3_000_000)),
            work_per_wake: naming::Settings::default().work_per_wake,
            lifetimes: Lifetimes::default(),
            planted: None,
            login: false,
            webhooks: webhook::Subscriptions::new(),
        }
    }
}

impl WorldSettings {
    pub(super) fn delay_of(&self, lane: Lane) -> Duration {
        match lane {
            Lane::Urgent => self.urgent_delay,
            Lane::Bulk => self.bulk_delay,
        }
    }

    /// Settings of a host of this world.
    pub(super) fn host(&self, cluster: host::ClusterSettings) -> Settings {
        let mut settings = host_settings();
        settings.webhooks.clone_from(&self.webhooks);
        settings.naming.work_per_wake = self.work_per_wake;
        settings.naming.hold_time = self.lifetimes.hold_time;
        settings.naming.silence_limit = self.lifetimes.silence_limit;
        settings.limits.config.work_per_wake = self.work_per_wake;
        match self.planted {
            Some(PlantedBug::SilenceTakenForDeath) => settings.naming.hold_time = Duration::ZERO,
            Some(PlantedBug::HoldNeverEnds) => {
                settings.naming.hold_time = settings.naming.silence_limit
            }
            Some(_) | None => {}
        }
        Settings { engine: Some(self.engine), auth: self.login, cluster, ..settings }
    }
}

#[must_use]
pub fn host_settings() -> Settings {
    Settings {
        bcrypt_cost: 4,
        disk_kept: true,
        counted_limits: &[],
        webhooks: [].into(),
        election_timeout: host::ELECTION_TIMEOUT,
        auth: false,
        admin_password: Some("simulated".to_owned()),
        listen: Vec::new(),
        version: "simulated",
        engine: None,
        cluster: host::ClusterSettings::alone(),
        naming: naming::Settings {
            checks_at_once_max: naming::CHECKS_AT_ONCE_MAX,
            ..naming::Settings::default()
        },
        // Small enough for several checkpoints in a run with large configs.
        limits: host::Limits { log_bytes_max: 512 * 1024, ..host::Limits::default() },
    }
}

/// Cluster settings of one of `machines` machines. Its `seeds` are the addresses of all of them.
pub(super) fn cluster_settings(machine: usize, machines: usize) -> host::ClusterSettings {
    let api = machine_address(machine, 8848).to_string();
    host::ClusterSettings {
        name: None,
        advertise: peer_address(machine),
        api: Some(membership::Address::new(&api).expect("an address is plain text")),
        seeds: (0..machines).map(peer_address).collect(),
        expect: Some(machines as u32),
        founding: membership::Founding::default(),
        never_votes: false,
        secret: Some(membership::Secret::new(&[7; 32]).expect("32 bytes are enough")),
        next_secret: None,
        label: None,
        token: None,
        cache: false,
        stores: false,
        is_preferred: false,
        version: None,
        shards: None,
        has_cache_writes: false,
    }
}

/// Random generator of a run.
#[must_use]
pub fn seeded(seed: u64) -> Rng {
    let mut bytes = [0; 32];
    bytes[..8].copy_from_slice(&seed.to_le_bytes());
    Rng::from_seed(bytes)
}
