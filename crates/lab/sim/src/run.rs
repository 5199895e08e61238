//! One run: a phase with faults, a calm phase, and the check that everything recovers.

use crate::{
    check::{Coverage, ORPHAN_TIME, check_with, uncertain_instances},
    clients::Client,
    faults::{ClusterProfile, Drill, FAULT_PHASE, PlantedBug, Profile},
    history::{Event, Instance},
    timeline::timeline,
    world::{Lifetimes, Trace, World, WorldSettings, seeded},
};
use base::{Duration, Engine, Instant};
use std::{collections::BTreeSet, fmt};
use storage::SimDisk;

/// Length of the calm phase. It is long enough to detect a silent client. It also covers the time
/// for which a restarted machine may list that client's instance as an orphan.
const CALM: Duration = Duration::from_secs(50);
/// After the calm phase, everything must have recovered within this time.
const LIVENESS_LIMIT: Duration = Duration::from_secs(20);

/// Time for which the clients of a drill go on writing after its faults. The faults alone would
/// excuse most answers.
const AFTERMATH: Duration = Duration::from_secs(15);
/// Maximum number of seeds that a sweep adds to give each checker a case.
const FURTHER_SEEDS_MAX: u64 = 40;

/// Maximum number of violations in a report. Further ones mostly repeat the first.
const VIOLATIONS_SHOWN_MAX: usize = 5;

/// Result of a run. [`Display`](fmt::Display) prints it; a failed run also prints the command that
/// repeats it.
#[derive(Debug)]
pub struct Report {
    pub seed: u64,
    /// Command that repeats the run and prints its timeline.
    pub replay: String,
    /// Description of the profile: clients, delays and kinds of faults.
    pub profile: String,
    /// Readable timeline of machines and network.
    pub timeline: Vec<String>,
    pub trace: Trace,
    pub violations: Vec<String>,
    /// Something that did not recover after the faults ended, if any.
    pub stuck: Option<String>,
    pub coverage: Coverage,
}

impl Report {
    /// Whether there are no violations and the world recovered.
    #[must_use]
    pub fn passed(&self) -> bool {
        self.violations.is_empty() && self.stuck.is_none()
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "seed {}: {}", self.seed, self.profile)?;
        for violation in self.violations.iter().take(VIOLATIONS_SHOWN_MAX) {
            writeln!(f, "  violation: {violation}")?;
        }
        if self.violations.len() > VIOLATIONS_SHOWN_MAX {
            writeln!(f, "  and {} more", self.violations.len() - VIOLATIONS_SHOWN_MAX)?;
        }
        if let Some(reason) = &self.stuck {
            writeln!(f, "  stuck: {reason}")?;
        }
        if !self.passed() {
            writeln!(f, "  replay: {}", self.replay)?;
        }
        let result = if self.passed() { "passed" } else { "FAILED" };
        let (hash, count) = (self.trace.hash(), self.trace.count());
        write!(f, "  hash {hash:016x} of {count} lines; {}; {result}", self.coverage)
    }
}

/// Everything that determines a run.
#[derive(Clone, Copy, Debug)]
pub struct RunSettings {
    pub seed: u64,
    pub machines: usize,
    pub engine: Engine,
    /// Makes the run of a cluster shorter, with few kinds of faults. A single machine has no
    /// drills.
    pub drill: Option<Drill>,
    pub bug: Option<PlantedBug>,
}

impl RunSettings {
    /// A run with Raft, random faults and no planted bug.
    #[must_use]
    pub fn new(seed: u64, machines: usize) -> Self {
        Self { seed, machines, engine: Engine::Raft, drill: None, bug: None }
    }

    /// Plays the run, and checks it.
    #[must_use]
    pub fn run(&self, keep_trace: bool) -> Report {
        let (profile, world) =
            if self.machines > 1 { self.cluster(keep_trace) } else { self.machine(keep_trace) };
        let phases = self.drill.map_or((FAULT_PHASE, CALM), |drill| {
            (drill.phase(), Duration::from_secs(drill.calm_secs))
        });
        run_phases(self, profile, world, phases)
    }

    /// Runs these seeds, and passes each report to `inspect`. Returns the counts of all runs.
    ///
    /// A checker can be idle by chance in a few runs, so the sweep goes on with the following seeds
    /// while one is.
    ///
    /// # Errors
    /// If a checker that applies to such runs has still required nothing after 40 further seeds.
    pub fn sweep(
        &self,
        seeds: impl IntoIterator<Item = u64>,
        keep_trace: bool,
        mut inspect: impl FnMut(&Report),
    ) -> Result<Coverage, String> {
        let mut run = |seed| {
            let report = Self { seed, ..*self }.run(keep_trace);
            inspect(&report);
            report.coverage
        };
        let mut coverage = Coverage::default();
        let mut last = self.seed;
        for seed in seeds {
            coverage.merge(&run(seed));
            last = seed;
        }
        let mut further = (1..=FURTHER_SEEDS_MAX).map(|count| last.wrapping_add(count));
        while let Some(idle) = self.idle_checkers(&coverage).first() {
            let seed = further.next().ok_or_else(|| format!("`{idle}` is idle: {coverage}"))?;
            coverage.merge(&run(seed));
        }
        Ok(coverage)
    }

    /// The checkers that have required nothing in runs with these settings, although they apply to
    /// such runs.
    #[must_use]
    pub fn idle_checkers(&self, sweep: &Coverage) -> Vec<&'static str> {
        sweep.idle().filter(|checker| self.exercises(checker)).collect()
    }

    /// Whether an operator purges configs and changes the retention. In the other runs, the history
    /// grows long.
    fn has_purges(&self) -> bool {
        self.machines > 1 && self.drill.is_none() && self.seed % 2 == 1
    }

    /// Whether such runs have the clients and faults that a checker needs.
    fn exercises(&self, checker: &str) -> bool {
        match (checker, self.drill) {
            ("locks", Some(drill)) => drill.lock_clients > 0,
            ("floors", Some(drill)) => drill.readers > 0,
            // Other runs rarely leave a writing client without a majority for a whole request.
            ("minority", drill) => drill.is_some_and(|it| it.name == Drill::PARTITIONS.name),
            ("formed" | "leaders" | "replicas" | "floors" | "locks", _) => self.machines > 1,
            _ => true,
        }
    }

    /// Creates the world of a single machine. Also returns the description of its profile.
    fn machine(&self, keep_trace: bool) -> (String, World) {
        assert!(self.drill.is_none(), "a drill needs a cluster");
        let mut rng = seeded(self.seed);
        let profile = Profile::random(&mut rng);
        let disk = SimDisk::new(rng.fork());
        let mut world = World::with_disk(rng, disk, self.world_settings(&profile), keep_trace);
        profile.populate(&mut world);
        (profile.description(), world)
    }

    /// Creates the world of a cluster. Also returns the description of its profile.
    fn cluster(&self, keep_trace: bool) -> (String, World) {
        let mut rng = seeded(self.seed);
        let profile = match &self.drill {
            None => ClusterProfile::random(&mut rng, self.machines),
            Some(drill) => ClusterProfile::drill(&mut rng, self.machines, drill),
        };
        let settings = self.world_settings(&profile.base);
        let mut world = World::unstarted(rng, self.machines, settings, keep_trace);
        profile.populate(&mut world);
        (profile.description(), world)
    }

    fn world_settings(&self, profile: &Profile) -> WorldSettings {
        // Small budgets split the work of even a small world. The draw has its own generator, so it
        // shifts no other one.
        let budgets = [1, 2, 5, profile.settings.work_per_wake];
        let work_per_wake = budgets[seeded(!self.seed).below(budgets.len() as u64) as usize];
        WorldSettings {
            engine: self.engine,
            planted: self.bug,
            lifetimes: Lifetimes::SHORT,
            work_per_wake,
            ..profile.settings.clone()
        }
    }

    /// Command line that repeats the run. `cargo sim` is an alias of this repository.
    fn replay(&self) -> String {
        let mut command = format!("cargo sim --seed {} --nodes {}", self.seed, self.machines);
        if self.engine != Engine::Raft {
            command += &format!(" --consensus {}", self.engine);
        }
        if let Some(drill) = self.drill {
            command += &format!(" --drill {}", drill.name);
        }
        if let Some((name, _)) = PlantedBug::ALL.iter().find(|(_, bug)| Some(*bug) == self.bug) {
            command += &format!(" --planted {name}");
        }
        command + " --timeline"
    }
}

/// Runs a seed with a single machine and Raft.
#[must_use]
pub fn run(seed: u64, bug: Option<PlantedBug>, keep_trace: bool) -> Report {
    RunSettings { bug, ..RunSettings::new(seed, 1) }.run(keep_trace)
}

/// Runs a seed with a Raft cluster of `machines`.
///
/// # Panics
/// If there are fewer than two machines.
#[must_use]
pub fn run_cluster(
    seed: u64,
    machines: usize,
    bug: Option<PlantedBug>,
    keep_trace: bool,
) -> Report {
    assert!(machines > 1, "one machine is no cluster");
    RunSettings { bug, ..RunSettings::new(seed, machines) }.run(keep_trace)
}

/// Runs the three phases, then the checkers, and creates the report.
fn run_phases(
    settings: &RunSettings,
    profile: String,
    mut world: World,
    (phase, calm): (Duration, Duration),
) -> Report {
    let seed = settings.seed;
    let purged = if settings.has_purges() {
        Some(world.run_with_purges(phase, seeded(!seed)))
    } else {
        world.run(phase);
        None
    };
    if settings.drill.is_some() {
        world.end_faults();
        world.run(AFTERMATH);
    }
    world.heal();
    // The calm phase begins after the last pause, because `heal` does not end pauses.
    let pause_end = |(at, event): &(Instant, Event)| {
        let Event::Paused { duration, .. } = event else { return None };
        Some(at.after(*duration))
    };
    let pauses_end = world.history().iter().filter_map(pause_end).max();
    world.run(calm + pauses_end.map_or(Duration::ZERO, |end| end.since(world.now())));
    for instance in uncertain_instances(world.history(), world.now()) {
        world.repeat_persistent_request(&instance);
    }
    let stuck = world.await_recovery();
    world.scan_without_orphans();
    if stuck.is_none()
        && let Some(purged) = &purged
    {
        world.check_histories(purged);
    }
    let mut violations = world.violations().to_vec();
    let mut coverage = Coverage::default();
    for findings in check_with(world.history(), Lifetimes::SHORT) {
        let name = findings.checker;
        coverage.add(name, findings.counts);
        violations.extend(findings.violations.into_iter().map(|what| format!("{name}: {what}")));
    }
    let timeline = timeline(world.history(), false);
    let replay = settings.replay();
    Report { seed, replay, profile, timeline, trace: world.trace, violations, stuck, coverage }
}

impl World {
    /// Returns what has not recovered in time. Only the lists get longer, if they show fallbacks.
    fn await_recovery(&mut self) -> Option<String> {
        if self.run_until(LIVENESS_LIMIT, |world| world.unserved().is_none()) {
            self.await_end_of_fallbacks();
            self.run_until(LIVENESS_LIMIT, |world| world.unrecovered().is_none());
        }
        self.unrecovered()
    }

    /// Scans all machines, once the orphans that a restarted host lists from its warm-start
    /// snapshot have expired.
    pub fn scan_without_orphans(&mut self) {
        let is_ready = |(_, event): &&(Instant, Event)| matches!(event, Event::Ready { .. });
        let last_ready =
            self.history().iter().rfind(is_ready).map_or(Instant::START, |(at, _)| *at);
        self.run(last_ready.after(ORPHAN_TIME).since(self.now()));
        self.scan_all();
    }

    /// Ends the faults of network and disks, but not pauses. From now on clients only read, except
    /// lock clients.
    pub fn heal(&mut self) {
        self.end_faults();
        for index in 0..self.clients.len() {
            if self.clients[index].alive {
                self.with_client(index, Client::faults_ended);
            }
        }
    }

    /// Lets the client of a persistent instance restore the state that it wants.
    fn repeat_persistent_request(&mut self, instance: &Instance) {
        for index in 0..self.clients.len() {
            if self.clients[index].alive {
                self.with_client(index, |client, now| {
                    if let Client::Beat(client) = client {
                        client.repeat_persistent(now, instance);
                    }
                });
            }
        }
    }

    fn end_faults(&mut self) {
        self.trace.line(self.now, format_args!("healed"));
        self.reset_network();
        for machine in 0..self.machines.len() {
            self.machines[machine].heal();
            self.record(Event::DiskFull { machine, full: false });
            let is_down = self.machines[machine].is_down;
            let alone = self.machines.len() == 1;
            if alone && self.may_be_damaged(machine) && !is_down && !self.serves(machine) {
                self.kill_process(machine);
                self.restore_disk(machine);
            }
        }
    }

    /// Something that has not recovered after the faults; `None` if everything has.
    #[must_use]
    pub fn unrecovered(&self) -> Option<String> {
        self.unserved().or_else(|| self.outdated_list())
    }

    fn live_clients(&self) -> impl Iterator<Item = &Client> {
        self.clients.iter().filter(|entry| entry.alive).map(|entry| &entry.client)
    }

    /// A machine that does not serve, a client that still waits, or configs that differ.
    fn unserved(&self) -> Option<String> {
        let unready = (0..self.machines.len()).find(|machine| !self.serves(*machine));
        if let Some(machine) = unready {
            return Some(self.describe_machine(machine));
        }
        if let Some(reason) = self.live_clients().find_map(Client::unrecovered) {
            return Some(reason);
        }
        let mut copies = self.live_clients().filter_map(|client| {
            if let Client::Config(client) = client { Some(client.copies()) } else { None }
        });
        let first = copies.next()?;
        let other = copies.find(|other| *other != first)?;
        Some(format!("copies differ: {first:?} and {other:?}"))
    }

    /// A subscriber's list that differs from the registered instances.
    fn outdated_list(&self) -> Option<String> {
        let mut instances: BTreeSet<&Instance> = BTreeSet::new();
        for client in self.live_clients() {
            match client {
                Client::Naming(client) => instances.extend(client.acknowledged_instances()),
                Client::Beat(client) => instances.extend(client.acknowledged_instances()),
                Client::Config(_) | Client::Lock(_) | Client::Reader(_) => {}
            }
        }
        self.live_clients().find_map(|client| match client {
            Client::Config(_) | Client::Beat(_) | Client::Lock(_) | Client::Reader(_) => None,
            Client::Naming(client) => client.lists().values().find_map(|list| {
                let expected: BTreeSet<String> = instances
                    .iter()
                    .filter(|instance| instance.service == list.service)
                    .map(|instance| instance.address.clone())
                    .collect();
                (expected != list.addresses).then(|| {
                    let (service, shown) = (&list.service, &list.addresses);
                    format!(
                        "a subscriber of {service} still sees {shown:?} instead of {expected:?}"
                    )
                })
            }),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Counts;

    #[test]
    fn checker_that_only_excuses_is_idle() {
        let mut sweep = Coverage::default();
        sweep.add("linear", Counts { required: 1, excused: 9 });
        sweep.add("stale", Counts { required: 0, excused: 9 });
        sweep.add("leaders", Counts::default());
        assert_eq!(RunSettings::new(1, 1).idle_checkers(&sweep), ["stale"]);
        assert_eq!(RunSettings::new(1, 3).idle_checkers(&sweep), ["leaders", "stale"]);
    }

    #[test]
    fn replay_names_engine_and_drill() {
        let drill = Some(Drill::LOCKS);
        let run = RunSettings { engine: Engine::Zab, drill, ..RunSettings::new(7, 5) };
        let expected = "cargo sim --seed 7 --nodes 5 --consensus zab --drill locks --timeline";
        assert_eq!(run.replay(), expected);
    }
}
