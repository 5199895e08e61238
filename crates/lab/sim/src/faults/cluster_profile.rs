//! Plan of a run with a cluster. Adds faults of the network between machines: partitions, one-way
//! cuts, stalls, high latency in one direction, and bridges. In a *bridge*, two machines are cut
//! off from each other, but both still reach the others.

use crate::{
    clients::NamingWorkload,
    faults::{
        Ambush, Fault, Hold, NetworkFault,
        profile::{
            FAULT_PHASE, Profile, random_bit_flip, random_lost_fsyncs, random_survivors,
            service_names,
        },
    },
    world::{Endpoint, World},
};
use base::{Duration, Instant, Rng};

/// Number of readers with named consistency levels in a random run.
const READERS: usize = 2;
/// Mean time between two reads of a reader.
const READ_PAUSE: Duration = Duration::from_millis(200);

/// Plan of a run with several machines.
pub(crate) struct ClusterProfile {
    pub(crate) machines: usize,
    /// Clients and delays.
    pub(crate) base: Profile,
    starts: Vec<Instant>,
    faults: Vec<(Instant, PlannedFault)>,
    kinds: Vec<&'static str>,
    /// The only machine whose disk may lose fsyncs or flip bits.
    bad_disk: usize,
    readers: usize,
}

/// Short run with few kinds of faults.
#[derive(Clone, Copy, Debug)]
pub struct Drill {
    /// Name on the command line.
    pub name: &'static str,
    pub kinds: &'static [&'static str],
    pub faults: u64,
    /// Earliest time of a fault, in seconds. The cluster forms in about three seconds.
    pub from_secs: u64,
    /// Length of the phase with faults, in seconds.
    pub phase_secs: u64,
    /// Length of the calm phase after the faults, in seconds.
    pub calm_secs: u64,
    /// Number of clients that compete for the same locks.
    pub lock_clients: usize,
    /// Number of clients that read configs with named consistency levels.
    pub readers: usize,
}

impl Drill {
    /// Machines crash and restart.
    pub const CRASHES: Self = Self::of("crashes", &["kill", "power-loss", "stop"], 6);
    /// The network is cut and mended.
    pub const PARTITIONS: Self =
        Self::of("partitions", &["partition", "bridge", "one-way-cut", "reset"], 6);
    /// The disk of one machine confirms fsyncs without making the writes durable, so a power cut
    /// loses these writes.
    pub const LOST_FSYNCS: Self = Self::of("lost-fsyncs", &["lost-fsync"], 1);
    /// A bit flips on the disk of one machine.
    pub const BIT_FLIPS: Self = Self::of("bit-flips", &["bit-flip"], 1);
    pub const NO_FAULTS: Self = Self::of("no-faults", &["reset"], 0);
    /// Machines crash while the cluster forms.
    pub const BOOTSTRAP: Self = Self {
        name: "bootstrap",
        kinds: &["power-loss", "kill"],
        faults: 6,
        from_secs: 0,
        phase_secs: 12,
        calm_secs: 20,
        lock_clients: 0,
        readers: 0,
    };
    /// Machines crash and the network is cut, while clients compete for the same locks.
    pub const LOCKS: Self = Self {
        lock_clients: 4,
        ..Self::of(
            "locks",
            &["kill", "power-loss", "pause", "clock-jump", "partition", "one-way-cut"],
            6,
        )
    };
    /// Links become slow or are cut, while clients read with named consistency levels.
    pub const READS: Self =
        Self { readers: 8, ..Self::of("reads", &["slow", "stall", "partition", "one-way-cut"], 8) };

    /// One partition between the machines outlasts the registry's hold time, while clients come, go
    /// and die.
    pub const SILENCE: Self = Self {
        from_secs: 20,
        phase_secs: 180,
        calm_secs: 40,
        ..Self::of("silence", &["client-ends"], 1)
    };
    /// A zone of providers dies, and other applications get some of its addresses. One machine
    /// stops for longer than tombstones last.
    pub const LIFETIMES: Self =
        Self { from_secs: 60, phase_secs: 760, ..Self::of("lifetimes", &["client-ends"], 1) };
    /// Disks and links keep working badly, or only in part.
    pub const GRAY: Self = Self { phase_secs: 45, ..Self::of("gray", &GRAY_KINDS, 4) };
    /// Messages and disks are late, while clients read and move from machine to machine. Each seed
    /// leaves out some kinds of faults.
    pub const LATE: Self = Self { phase_secs: 40, readers: 4, ..Self::of("late", &LATE_KINDS, 16) };

    const fn of(name: &'static str, kinds: &'static [&'static str], faults: u64) -> Self {
        Self {
            name,
            kinds,
            faults,
            from_secs: 4,
            phase_secs: 25,
            calm_secs: 20,
            lock_clients: 0,
            readers: 0,
        }
    }

    pub const ALL: [Self; 12] = [
        Self::CRASHES,
        Self::PARTITIONS,
        Self::LOST_FSYNCS,
        Self::BIT_FLIPS,
        Self::NO_FAULTS,
        Self::LOCKS,
        Self::READS,
        Self::GRAY,
        Self::LATE,
        Self::SILENCE,
        Self::LIFETIMES,
        Self::BOOTSTRAP,
    ];

    #[must_use]
    pub fn named(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|drill| drill.name == name)
    }

    pub(crate) fn phase(&self) -> Duration {
        Duration::from_secs(self.phase_secs)
    }
}

#[derive(Clone, Debug)]
enum PlannedFault {
    Machine(usize, Fault),
    Network(NetworkFault),
}

const KINDS: [&str; 15] = [
    "stop",
    "kill",
    "power-loss",
    "power-loss-in-write",
    "pause",
    "clock-jump",
    "failed-fsync",
    "disk-full",
    "client-ends",
    "partition",
    "one-way-cut",
    "bridge",
    "stall",
    "slow",
    "reset",
];

/// Gray failures: the process runs, and no operation returns an error.
const GRAY_KINDS: [&str; 5] =
    ["hung-disk", "slow-disk", "narrow-link", "blocked-port", "stale-dns"];

/// Faults that delay something, and those that give the delay a chance to do harm.
const LATE_KINDS: [&str; 7] = ["hold", "ambush", "slow", "slow-disk", "backlog", "kill", "reset"];

/// Mean time for which a moving client stays at a machine.
const STAY_TIME: Duration = Duration::from_secs(2);

/// Faults that may be combined with lost fsyncs, because none of them stops another node.
const KINDS_BESIDE_LOST_FSYNC: [&str; 4] = ["clock-jump", "client-ends", "slow", "reset"];

impl ClusterProfile {
    pub(crate) fn random(rng: &mut Rng, machines: usize) -> Self {
        let mut base = Profile::random(rng);
        base.lock = Profile::lock_clients(rng.below(4) as usize);
        let starts = (0..machines)
            .map(|_| match rng.below(3) {
                0 => Instant::START.after(Duration::from_millis(rng.below(8_000))),
                _ => Instant::START,
            })
            .collect();
        let kinds: Vec<&'static str> = KINDS.into_iter().filter(|_| rng.below(3) == 0).collect();
        let bad_disk = rng.below(machines as u64) as usize;
        let (faults, readers) = (Vec::new(), READERS);
        let mut profile = Self { machines, base, starts, faults, kinds, bad_disk, readers };
        if rng.below(4) == 0 {
            profile.add_disk_damage(rng);
        }
        if !profile.kinds.is_empty() {
            let count = 1 + rng.below(8);
            profile.add_faults(rng, count, (Duration::from_millis(500), FAULT_PHASE));
        }
        profile
    }

    /// Plans a drill: the clients send many requests, and all faults of the drill occur within a
    /// short time.
    pub(crate) fn drill(rng: &mut Rng, machines: usize, drill: &Drill) -> Self {
        let mut base = Profile::with_busy_clients();
        base.lock = Profile::lock_clients(drill.lock_clients);
        let starts = vec![Instant::START; machines];
        let kinds = drill.kinds.to_vec();
        // The bad disk is fixed, because drawing another random number would change the runs of all
        // other drills.
        let bad_disk = 0;
        let (faults, readers) = (Vec::new(), drill.readers);
        let mut profile = Self { machines, base, starts, faults, kinds, bad_disk, readers };
        let from = Duration::from_secs(drill.from_secs);
        if drill.name == Drill::SILENCE.name {
            profile.add_lasting_partition(Instant::START.after(from), rng);
        } else if drill.name == Drill::LIFETIMES.name {
            profile.add_dying_zone(Instant::START.after(from), rng);
        } else if drill.name == Drill::LATE.name {
            profile.leave_out_some_kinds(rng);
            profile.add_moving_clients((from, drill.phase()), rng);
        }
        profile.add_faults(rng, drill.faults, (from, drill.phase() - Duration::from_secs(5)));
        profile
    }

    /// Swarm testing (Groce et al., 2012): one kind of fault can hide the harm of another.
    fn leave_out_some_kinds(&mut self, rng: &mut Rng) {
        let kept = self.kinds[rng.below(self.kinds.len() as u64) as usize];
        self.kinds.retain(|kind| *kind == kept || rng.below(2) == 0);
    }

    /// One config client writes often. The others keep moving to the next machine, which may be
    /// behind the last one.
    fn add_moving_clients(&mut self, (from, until): (Duration, Duration), rng: &mut Rng) {
        self.base.config[0].pause = Duration::from_millis(150);
        self.base.config[0].requests_max = 300;
        for client in self.base.config_clients().skip(1) {
            let mut at = from;
            while at < until {
                let moves = PlannedFault::Machine(0, Fault::ClientMoves { client });
                self.faults.push((Instant::START.after(at), moves));
                at += Duration::from_millis(rng.below(2 * STAY_TIME.as_millis() as u64));
            }
        }
    }

    /// Adds a partition that lasts until the faults end, and clients whose instances live long
    /// enough to be missed.
    fn add_lasting_partition(&mut self, at: Instant, rng: &mut Rng) {
        self.faults.push((at, PlannedFault::Network(NetworkFault::Split(self.sides(rng)))));
        for workload in &mut self.base.naming {
            workload.pause = Duration::from_secs(2 + rng.below(10));
        }
        self.base.naming.extend_from_within(..);
    }

    /// The clients with odd numbers die together. They share two services with the others, and have
    /// two of their own.
    fn add_dying_zone(&mut self, at: Instant, rng: &mut Rng) {
        let secs = Duration::from_secs;
        let workload = |services, pause| NamingWorkload {
            services: service_names(services),
            watched: service_names(4),
            pause: secs(pause),
            manual: false,
        };
        self.base.naming = (0..5).flat_map(|_| [workload(2, 15), workload(4, 2)]).collect();
        self.base.beat[0].pause = secs(15);
        self.base.operators[0].pause = secs(15);
        self.base.config.iter_mut().for_each(|it| it.requests_max = 10);
        let mut plan = |at, machine, it| self.faults.push((at, PlannedFault::Machine(machine, it)));
        let silent = rng.below(2) == 0;
        for client in (1..10).step_by(2) {
            plan(at, 0, Fault::ClientDies { client, silent });
            plan(at.after(secs(1 + rng.below(200))), 0, Fault::AddressesReused { client });
        }
        let machine = rng.below(self.machines as u64) as usize;
        plan(at.after(secs(rng.below(40))), machine, Fault::StopFor(secs(660)));
    }

    /// Adds one kind of disk damage. Lost fsyncs may lose acknowledged data. The cluster tolerates
    /// this on one node, as long as no other node fails.
    fn add_disk_damage(&mut self, rng: &mut Rng) {
        let loses_fsyncs = rng.below(2) == 0;
        let kinds = self.kinds.iter().copied();
        let is_allowed = |kind: &&str| !loses_fsyncs || KINDS_BESIDE_LOST_FSYNC.contains(kind);
        let damage = if loses_fsyncs { "lost-fsync" } else { "bit-flip" };
        self.kinds = kinds.filter(is_allowed).chain([damage]).collect();
    }

    fn add_faults(&mut self, rng: &mut Rng, count: u64, (from, to): (Duration, Duration)) {
        let range = (to - from).as_millis() as u64;
        for _ in 0..count {
            let at = from + Duration::from_millis(rng.below(range));
            let kind = self.kinds[rng.below(self.kinds.len() as u64) as usize];
            if GRAY_KINDS.contains(&kind) {
                // Long enough for a node to notice, but over before the calm phase.
                let duration = Duration::from_millis(500 + rng.below(30_000)).min(to - at);
                self.add_gray(Instant::START.after(at), kind, duration, rng);
            } else {
                self.add(Instant::START.after(at), kind, rng);
            }
        }
        self.faults.sort_by_key(|(at, _)| *at);
    }

    pub(crate) fn populate(&self, world: &mut World) {
        for (machine, at) in self.starts.iter().enumerate() {
            world.start_at(machine, *at);
        }
        self.base.add_clients(world);
        for _ in 0..self.readers {
            world.add_reader(READ_PAUSE);
        }
        for (at, planned) in &self.faults {
            match planned {
                PlannedFault::Machine(machine, fault) => world.plan_on(*machine, *at, *fault),
                PlannedFault::Network(fault) => world.plan_network(*at, fault.clone()),
            }
        }
    }

    pub(crate) fn description(&self) -> String {
        let (machines, faults, kinds) = (self.machines, self.faults.len(), &self.kinds);
        format!(
            "{machines} machines, {}; {faults} faults of {kinds:?}",
            self.base.clients_description()
        )
    }

    fn add(&mut self, at: Instant, kind: &str, rng: &mut Rng) {
        let machine = rng.below(self.machines as u64) as usize;
        let millis = |min, random| Duration::from_millis(min + random);
        let later = at.after(millis(500, rng.below(15_000)));
        let other = (machine + 1 + rng.below(self.machines as u64 - 1) as usize) % self.machines;
        let (here, there) = (Endpoint::Machine(machine), Endpoint::Machine(other));
        let network = |fault| PlannedFault::Network(fault);
        let on = |fault| PlannedFault::Machine(machine, fault);
        let planned = match kind {
            "stop" => on(Fault::Stop),
            "kill" => on(Fault::Kill),
            "power-loss" => on(Fault::PowerLoss(random_survivors(rng))),
            "power-loss-in-write" => {
                on(Fault::PowerLossAfter(1 + rng.below(60), random_survivors(rng)))
            }
            "pause" => on(Fault::Pause(millis(100, rng.below(30_000)))),
            "clock-jump" => on(Fault::ClockJump(rng.below(120_000) as i64 - 60_000)),
            "failed-fsync" => on(Fault::FailSync),
            "lost-fsync" => PlannedFault::Machine(self.bad_disk, random_lost_fsyncs(rng)),
            "bit-flip" => {
                let ((restart, how), flip) = random_bit_flip(at, rng);
                self.faults.push((restart, PlannedFault::Machine(self.bad_disk, how)));
                PlannedFault::Machine(self.bad_disk, flip)
            }
            "disk-full" => {
                self.faults.push((later, on(Fault::FreeDisk)));
                on(Fault::FillDisk { reserve: rng.below(2) == 0 })
            }
            "client-ends" => {
                let client = rng.below(self.base.clients_with_instances()) as usize;
                on(Fault::ClientDies { client, silent: rng.below(2) == 0 })
            }
            "partition" => {
                self.faults.push((later, network(NetworkFault::Heal)));
                network(NetworkFault::Split(self.sides(rng)))
            }
            "one-way-cut" => {
                self.faults.push((later, network(NetworkFault::Mend(here, there))));
                network(NetworkFault::Cut(here, there))
            }
            "bridge" => {
                self.faults.push((later, network(NetworkFault::Mend(here, there))));
                self.faults.push((later, network(NetworkFault::Mend(there, here))));
                self.faults.push((at, network(NetworkFault::Cut(here, there))));
                network(NetworkFault::Cut(there, here))
            }
            "stall" => network(NetworkFault::Stall(here, there, millis(100, rng.below(9_000)))),
            "slow" => {
                let range = (millis(5, 0), millis(20, rng.below(400)));
                self.faults.push((
                    later,
                    network(NetworkFault::Slow(here, there, self.base.settings.latency)),
                ));
                network(NetworkFault::Slow(here, there, range))
            }
            "reset" => network(NetworkFault::Reset(machine, other)),
            "hold" => network(NetworkFault::Hold(machine, other, Hold::random(rng))),
            // Less than the clients write.
            "backlog" => {
                network(NetworkFault::Backlog(10_000 + rng.below(30_000), later.since(at)))
            }
            "ambush" => network(NetworkFault::Ambush(Ambush::random(rng))),
            _ => unreachable!("not a kind of fault"),
        };
        self.faults.push((at, planned));
    }

    fn add_gray(&mut self, at: Instant, kind: &str, duration: Duration, rng: &mut Rng) {
        let machine = rng.below(self.machines as u64) as usize;
        let on = |fault| PlannedFault::Machine(machine, fault);
        let planned = match kind {
            "hung-disk" => on(Fault::HangDisk(duration)),
            "slow-disk" => {
                self.faults.push((at.after(duration), on(Fault::SlowDisk(None))));
                on(Fault::SlowDisk(Some(Duration::from_millis(200 + rng.below(1_300)))))
            }
            "narrow-link" => {
                let other = (machine + 1) % self.machines;
                let bytes_per_s = 500_000 + rng.below(1_000_000);
                PlannedFault::Network(NetworkFault::Bandwidth(machine, other, bytes_per_s))
            }
            "blocked-port" => PlannedFault::Network(NetworkFault::BlockPeerPort(machine, duration)),
            // Always the same machine, so that the checkers need no excuse: two with stale names
            // cannot find each other.
            "stale-dns" => PlannedFault::Network(NetworkFault::StaleDns(0, duration)),
            _ => unreachable!("not in `GRAY_KINDS`"),
        };
        self.faults.push((at, planned));
    }

    /// Creates the two sides of a partition. With a probability of one half, the clients are also
    /// divided between the sides.
    fn sides(&self, rng: &mut Rng) -> Vec<Vec<Endpoint>> {
        let mut sides = vec![Vec::new(), Vec::new()];
        let minority = rng.below(self.machines as u64) as usize;
        for machine in 0..self.machines {
            let side = if self.machines <= 3 {
                usize::from(machine == minority)
            } else {
                usize::from((machine + minority) % self.machines < 2)
            };
            sides[side].push(Endpoint::Machine(machine));
        }
        let with_clients = rng.below(2) == 0;
        for client in 0..self.base.clients() {
            let side = rng.below(2) as usize;
            if with_clients {
                sides[side].push(Endpoint::Client(client));
            }
        }
        sides
    }
}
