//! One machine: its disk, its clocks, and the host that runs between a start and a crash.

use crate::{
    faults::{Backup, DiskBug, NodeBug, PlantedBug, completions},
    world::{calls::PendingCall, status::LastStatus},
};
use base::{Duration, Instant, Now, Rng};
use host::{DiskDone, DiskLane, DiskWorkers, Host, QueuedJob, Settings, StartError};
use std::sync::Arc;
use storage::{Location, SimDisk, Survivors};

/// Wall clock at the start of the run: a day in 2026, in milliseconds since 1970.
const WALL_START_MS: u64 = 1_790_000_000_000;

pub(crate) struct Machine {
    /// Whether the host may halt, because a failing fsync was injected.
    pub(crate) halt_expected: bool,
    /// Whether the host may halt, because an operator removes it from the cluster.
    pub(crate) removal_expected: bool,
    /// Whether the host may refuse to start, because an operator has changed its cache settings.
    pub(crate) refusal_expected: bool,
    /// Copy of the disk from before the damage.
    pub(crate) backup: Option<Backup>,
    /// Whether the disk of this cluster member lost fsyncs or was damaged. Such a disk has no
    /// backup, because the other nodes have the data.
    pub(crate) disk_suspect: bool,
    pub(crate) syncs_lost_since: Option<Instant>,
    /// Whether the host may halt or fail to start, because a test has damaged the disk.
    pub(crate) damage_expected: bool,
    /// True from a crash to the next start.
    pub(crate) is_down: bool,
    /// Whether the last crash has ended only the process. The machine then refuses connections.
    pub(crate) kernel_runs: bool,
    /// Disables the restart after a crash.
    pub(crate) stays_down: bool,
    pub(crate) last_status: LastStatus,
    pub(crate) disk: SimDisk,
    /// Time for one batch of disk jobs, if it differs from that of the other machines.
    pub(crate) disk_time: Option<Duration>,
    pub(crate) disk_hung_until: Instant,
    pub(super) calls: Vec<PendingCall>,
    settings: Settings,
    rng: Rng,
    bug: Option<PlantedBug>,
    disk_bug: DiskBug,
    /// Number of starts. Events for an earlier run of the host are ignored.
    pub(crate) generation: u64,
    started_at: Instant,
    wall_offset_ms: i64,
    pub(crate) paused_until: Instant,
    pub(crate) running: Option<Running>,
    /// Scheduled power loss: number of disk operations, and the data that survives.
    power_loss_at: Option<(u64, Survivors)>,
}

pub(crate) struct Running {
    pub(crate) host: Arc<Host>,
    workers: DiskWorkers,
    /// For each `DiskLane`.
    pub(crate) disk_busy: [bool; 2],
    pub(crate) ready: bool,
    /// Whether a panic in a session has been reported.
    pub(crate) has_broken_session: bool,
    /// Deadline of the scheduled wake.
    pub(crate) wake_for: Option<Instant>,
}

/// Result of disk jobs.
pub(crate) enum DiskRun {
    Done(Vec<DiskDone>),
    /// The power failed during the jobs.
    PowerLost,
}

impl Machine {
    pub(crate) fn new(
        disk: SimDisk,
        settings: Settings,
        rng: Rng,
        bug: Option<PlantedBug>,
    ) -> Self {
        Self {
            halt_expected: false,
            removal_expected: false,
            refusal_expected: false,
            backup: None,
            disk_suspect: false,
            syncs_lost_since: None,
            damage_expected: false,
            is_down: false,
            kernel_runs: true,
            stays_down: false,
            last_status: LastStatus::default(),
            disk,
            disk_time: None,
            disk_hung_until: Instant::START,
            calls: Vec::new(),
            settings,
            rng,
            bug,
            disk_bug: DiskBug::new(bug),
            generation: 0,
            started_at: Instant::START,
            wall_offset_ms: 0,
            paused_until: Instant::START,
            running: None,
            power_loss_at: None,
        }
    }

    /// Clocks of the machine at the virtual time `world`. `instant` counts from the last start of
    /// the host. The wall clock includes all injected jumps.
    pub(crate) fn now(&self, world: Instant) -> Now {
        let wall = WALL_START_MS + world.as_nanos() / 1_000_000;
        Now {
            instant: Instant::from_nanos(world.since(self.started_at).as_nanos() as u64),
            unix_ms: wall.saturating_add_signed(self.wall_offset_ms),
        }
    }

    /// Converts an instant of the machine's clock to virtual time of the world.
    pub(crate) fn world_time(&self, instant: Instant) -> Instant {
        self.started_at.after(Duration::from_nanos(instant.as_nanos()))
    }

    /// Removes the addresses of other nodes and all secrets from the settings. Takes effect at the
    /// next start.
    pub(crate) fn clear_cluster_settings(&mut self) {
        let advertise = self.settings.cluster.advertise.clone();
        self.settings.cluster =
            host::ClusterSettings { advertise, ..host::ClusterSettings::alone() };
    }

    /// Takes effect at the next start.
    pub(crate) fn set_name(&mut self, name: &str) {
        self.settings.cluster.name = Some(name.into());
    }

    /// Changes take effect at the next start.
    pub(crate) fn cluster_settings(&mut self) -> &mut host::ClusterSettings {
        &mut self.settings.cluster
    }

    /// Gives the node stores in the mode `auto`. Takes effect at the next start.
    pub(crate) fn set_stores(&mut self, stores: shards::NodeStores) {
        self.settings.cluster.shards = Some(stores);
    }

    pub(crate) fn jump_clock(&mut self, by_ms: i64) {
        self.wall_offset_ms += by_ms;
    }

    /// Schedules a power loss after this many disk operations.
    pub(crate) fn schedule_power_loss(&mut self, operations: u64, survivors: Survivors) {
        self.power_loss_at = Some((self.disk.operations() + operations, survivors));
        self.disk.crash_after(operations);
    }

    /// Replaces the disk of a machine that is off.
    pub(crate) fn replace_disk(&mut self, disk: SimDisk) {
        self.disk = disk;
        self.power_loss_at = None;
    }

    pub(crate) fn heal(&mut self) {
        self.disk.free();
        self.disk.fail_syncs(0);
        self.disk.lose_syncs(false);
        self.disk.crash_after(u64::MAX / 2);
        self.power_loss_at = None;
    }

    /// Whether the scheduled power loss is due.
    pub(crate) fn power_lost(&self) -> bool {
        self.power_loss_at.is_some_and(|(until, _)| self.disk.operations() >= until)
    }

    pub(crate) fn survivors(&self) -> Survivors {
        self.power_loss_at.map_or(Survivors::None, |(_, survivors)| survivors)
    }

    pub(crate) fn start_host(&mut self, world: Instant) -> Result<(), StartError> {
        assert!(self.running.is_none(), "one host per machine at a time");
        self.generation += 1;
        self.last_status = LastStatus::default();
        self.started_at = world;
        let place = Location::Simulated(self.disk.clone());
        self.disk_bug.begin(&self.disk)?;
        let settings = self.disk_bug.settings(&self.settings);
        let started = Host::begin(settings, self.now(world), self.rng.fork(), place)?;
        if let Some(bug) = self.bug {
            started.host.intercept(Box::new(NodeBug::new(bug)));
        }
        self.running = Some(Running {
            host: started.host,
            workers: started.workers,
            disk_busy: [false; 2],
            ready: false,
            has_broken_session: false,
            wake_for: None,
        });
        Ok(())
    }

    /// Shuts the host down normally, which closes its files.
    pub(crate) fn stop(&mut self) {
        self.running = None;
        self.crash(Survivors::All);
    }

    /// Ends the host without a shutdown. `survivors` selects the non-durable data that remains on
    /// the disk.
    pub(crate) fn crash(&mut self, survivors: Survivors) {
        // The disk crashes first. Otherwise the database would close normally, and save data that
        // the crash must lose.
        self.disk.crash(survivors);
        self.running = None;
        self.power_loss_at = None;
        self.paused_until = Instant::START;
    }

    pub(crate) fn host(&self) -> Option<&Arc<Host>> {
        self.running.as_ref().map(|running| &running.host)
    }

    /// Results that a planted bug returns before the jobs run.
    pub(crate) fn early_results(&self, jobs: &[QueuedJob]) -> Vec<DiskDone> {
        self.disk_bug.early_results(jobs)
    }

    pub(crate) fn run_disk(&mut self, lane: DiskLane, jobs: Vec<QueuedJob>) -> DiskRun {
        let expected = completions(&jobs);
        let jobs = self.disk_bug.jobs(lane, jobs);
        let running = self.running.as_mut().expect("the host is running");
        let done = running.workers.run(lane, jobs);
        if self.power_lost() {
            return DiskRun::PowerLost;
        }
        DiskRun::Done(self.disk_bug.results(expected, done))
    }
}
