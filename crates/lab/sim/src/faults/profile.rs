//! Plan of a run, derived from its seed: clients, delays, and faults with their times.

use crate::{
    clients::{BeatWorkload, ConfigWorkload, LockWorkload, NamingWorkload, STAGING},
    faults::{DiskFile, Fault},
    world::{World, WorldSettings},
};
use base::{Duration, Instant, Rng};
use storage::Survivors;

pub(crate) const FAULT_PHASE: Duration = Duration::from_secs(60);

/// Plan of a run.
#[derive(Clone, Debug)]
pub struct Profile {
    pub(crate) settings: WorldSettings,
    pub(crate) naming: Vec<NamingWorkload>,
    pub(crate) beat: Vec<BeatWorkload>,
    /// Clients with persistent instances.
    pub(crate) operators: Vec<BeatWorkload>,
    pub(crate) config: Vec<ConfigWorkload>,
    pub(crate) lock: Vec<LockWorkload>,
    /// Faults in order of time.
    pub(crate) faults: Vec<(Instant, Fault)>,
    /// Kinds of faults that this run may have.
    kinds: Vec<&'static str>,
}

/// Kinds of faults. Each run uses a random subset.
const KINDS: [&str; 12] = [
    "stop",
    "kill",
    "power-loss",
    "power-loss-in-write",
    "pause",
    "clock-jump",
    "failed-fsync",
    "lost-fsync",
    "bit-flip",
    "disk-full",
    "client-disconnects",
    "client-silent",
];

impl Profile {
    pub(crate) fn random(rng: &mut Rng) -> Self {
        let millis = Duration::from_millis;
        let latency_max = [millis(1), millis(5), millis(80)][rng.below(3) as usize];
        let disk_max = [millis(2), millis(12), millis(200)][rng.below(3) as usize];
        let settings = WorldSettings {
            latency: (Duration::from_micros(50), latency_max),
            disk: (Duration::from_micros(50), disk_max),
            ..WorldSettings::default()
        };
        let services = service_names(1 + rng.below(5));
        let persistent = names("fixed", rng.below(3));
        let keys = names("key", 1 + rng.below(3));
        let naming: Vec<NamingWorkload> = (0..2 + rng.below(3))
            .map(|_| NamingWorkload {
                services: services.clone(),
                watched: persistent.clone(),
                pause: millis(300 + rng.below(3_000)),
                manual: false,
            })
            .collect();
        let beat: Vec<BeatWorkload> = (0..rng.below(3))
            .map(|_| BeatWorkload {
                services: services.clone(),
                persistent: Vec::new(),
                pause: millis(500 + rng.below(4_000)),
            })
            .collect();
        let operators: Vec<BeatWorkload> = (!persistent.is_empty())
            .then(|| BeatWorkload { services: Vec::new(), persistent, pause: millis(2_000) })
            .into_iter()
            .collect();
        let config: Vec<ConfigWorkload> = (0..1 + rng.below(3))
            .map(|_| ConfigWorkload {
                keys: keys.clone(),
                pause: millis(500 + rng.below(2_500)),
                content_bytes_max: [64, 4_096, 60_000][rng.below(3) as usize],
                requests_max: 60,
                only_publishes: false,
            })
            .collect();
        let kinds: Vec<&'static str> = KINDS.into_iter().filter(|_| rng.below(3) == 0).collect();
        let clients_with_instances = (naming.len() + beat.len()) as u64;
        let mut faults = Vec::new();
        if !kinds.is_empty() {
            for _ in 0..rng.below(8) {
                let at = millis(500 + rng.below(FAULT_PHASE.as_millis() as u64 - 500));
                let kind = kinds[rng.below(kinds.len() as u64) as usize];
                add(&mut faults, Instant::START.after(at), kind, rng, clients_with_instances);
            }
        }
        faults.sort_by_key(|(at, _)| *at);
        Self { settings, naming, beat, operators, config, lock: Vec::new(), faults, kinds }
    }

    /// Creates a profile with a few clients that send requests at short intervals.
    pub(crate) fn with_busy_clients() -> Self {
        let millis = Duration::from_millis;
        let services = service_names(2);
        let persistent = names("fixed", 2);
        let naming = vec![
            NamingWorkload {
                services: services.clone(),
                watched: persistent.clone(),
                pause: millis(600),
                manual: false
            };
            3
        ];
        let beat = vec![BeatWorkload { services, persistent: Vec::new(), pause: millis(1_500) }];
        let config = ConfigWorkload {
            keys: names("key", 2),
            pause: millis(500),
            content_bytes_max: 20_000,
            requests_max: 120,
            only_publishes: false,
        };
        Self {
            settings: WorldSettings::default(),
            naming,
            beat,
            operators: vec![BeatWorkload {
                services: Vec::new(),
                persistent,
                pause: millis(2_000),
            }],
            config: vec![config; 3],
            lock: Vec::new(),
            faults: Vec::new(),
            kinds: Vec::new(),
        }
    }

    /// Clients that compete for the same two locks.
    pub(crate) fn lock_clients(count: usize) -> Vec<LockWorkload> {
        let (pause, ttl) = (Duration::from_millis(400), Duration::from_secs(3));
        vec![LockWorkload { keys: names("lock", 2), pause, ttl }; count]
    }

    /// The numbers of the config clients.
    pub(crate) fn config_clients(&self) -> std::ops::Range<usize> {
        let first = self.naming.len() + self.beat.len() + self.operators.len();
        first..first + self.config.len()
    }

    /// Number of clients that may have ephemeral instances.
    pub(crate) fn clients_with_instances(&self) -> u64 {
        (self.naming.len() + self.beat.len()) as u64
    }

    pub(crate) fn clients(&self) -> usize {
        self.naming.len()
            + self.beat.len()
            + self.operators.len()
            + self.config.len()
            + self.lock.len()
    }

    pub(crate) fn populate(&self, world: &mut World) {
        self.add_clients(world);
        for (at, fault) in &self.faults {
            world.plan(*at, *fault);
        }
    }

    pub(crate) fn add_clients(&self, world: &mut World) {
        for workload in &self.naming {
            world.add_naming_client(workload.clone());
        }
        for workload in self.beat.iter().chain(&self.operators) {
            world.add_beat_client(workload.clone());
        }
        for workload in &self.config {
            world.add_config_client(workload.clone());
        }
        for workload in &self.lock {
            world.add_lock_client(workload.clone());
        }
    }

    pub(crate) fn description(&self) -> String {
        format!("{}, {} faults of {:?}", self.clients_description(), self.faults.len(), self.kinds)
    }

    pub(crate) fn clients_description(&self) -> String {
        format!(
            "{} naming, {} beat, {} persistent, {} config and {} lock clients, latency ≤ {:?}, disk ≤ {:?}",
            self.naming.len(),
            self.beat.len(),
            self.operators.len(),
            self.config.len(),
            self.lock.len(),
            self.settings.latency.1,
            self.settings.disk.1,
        )
    }
}

/// Every second service is in the second namespace.
pub(crate) fn service_names(count: u64) -> Vec<String> {
    let prefixes = ["service", STAGING].into_iter().cycle();
    prefixes.zip(0..count).map(|(prefix, number)| format!("{prefix}{number}")).collect()
}

fn names(prefix: &str, count: u64) -> Vec<String> {
    (0..count).map(|number| format!("{prefix}{number}")).collect()
}

pub(crate) fn random_survivors(rng: &mut Rng) -> Survivors {
    match rng.below(4) {
        0 => Survivors::None,
        1 => Survivors::All,
        2 => Survivors::TornLast,
        _ => Survivors::Random,
    }
}

pub(crate) fn random_lost_fsyncs(rng: &mut Rng) -> Fault {
    Fault::LoseSyncs(Duration::from_millis(50 + rng.below(4_000)), random_survivors(rng))
}

/// Plans a bit flip and a later restart. Only a restart reveals the damage, because a running host
/// does not read cached pages from the disk again.
pub(crate) fn random_bit_flip(at: Instant, rng: &mut Rng) -> ((Instant, Fault), Fault) {
    let restart = at.after(Duration::from_millis(1 + rng.below(5_000)));
    let restart = (restart, if rng.below(2) == 0 { Fault::Kill } else { Fault::Stop });
    let file = match rng.below(5) {
        0 => DiskFile::WarmStart,
        1..=2 => DiskFile::Log,
        _ => DiskFile::Tables,
    };
    // The used part of a file is mostly near its start.
    let range = if rng.below(2) == 0 { 1 << 40 } else { 64 * 1024 };
    let byte = rng.below(range);
    (restart, Fault::FlipBit { file, byte, bit: rng.below(8) as u8 })
}

fn add(
    faults: &mut Vec<(Instant, Fault)>,
    at: Instant,
    kind: &str,
    rng: &mut Rng,
    clients_with_instances: u64,
) {
    let fault = match kind {
        "stop" => Fault::Stop,
        "kill" => Fault::Kill,
        "power-loss" => Fault::PowerLoss(random_survivors(rng)),
        "power-loss-in-write" => Fault::PowerLossAfter(1 + rng.below(60), random_survivors(rng)),
        "pause" => Fault::Pause(Duration::from_millis(100 + rng.below(20_000))),
        "clock-jump" => {
            if rng.below(2) == 0 {
                // Half of the clock jumps are followed by a power loss. The node's hybrid clock
                // must not go backwards after the restart, even if all non-durable data is lost.
                let crash = at.after(Duration::from_millis(500 + rng.below(10_000)));
                faults.push((crash, Fault::PowerLoss(Survivors::None)));
            }
            Fault::ClockJump(rng.below(120_000) as i64 - 60_000)
        }
        "failed-fsync" => {
            // If the host continued after the failed fsync, it would lose data at this crash.
            let crash = at.after(Duration::from_millis(500 + rng.below(10_000)));
            faults.push((crash, Fault::PowerLoss(random_survivors(rng))));
            Fault::FailSync
        }
        "lost-fsync" => random_lost_fsyncs(rng),
        "bit-flip" => {
            let (restart, flip) = random_bit_flip(at, rng);
            faults.push(restart);
            flip
        }
        "disk-full" => {
            let free = at.after(Duration::from_millis(500 + rng.below(10_000)));
            faults.push((free, Fault::FreeDisk));
            Fault::FillDisk { reserve: rng.below(2) == 0 }
        }
        "client-disconnects" | "client-silent" => Fault::ClientDies {
            client: rng.below(clients_with_instances) as usize,
            silent: kind == "client-silent",
        },
        _ => unreachable!("not in `KINDS`"),
    };
    faults.push((at, fault));
}
