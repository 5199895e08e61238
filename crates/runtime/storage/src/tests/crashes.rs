//! Power failures at every write, length change and fsync of a workload.

use super::*;

/// Expected content of the disk.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct Model {
    log: Vec<LogRecord>,
    hard_state: Option<Vec<u8>>,
    snapshot: Option<Vec<u8>>,
    /// Applied index and rows of the last checkpoint.
    checkpoint: (u64, Vec<KeyValue>),
    applied: (u64, Vec<KeyValue>),
}

#[derive(Clone, Copy, Debug)]
enum Step {
    Append(u64),
    Truncate(u64),
    Compact(u64),
    Apply(u64),
    Checkpoint,
}

const FATES: [Survivors; 5] =
    [Survivors::None, Survivors::All, Survivors::TornLast, Survivors::Random, Survivors::Random];

const SCRIPT: &[Step] = &[
    Step::Append(3),
    Step::Apply(2),
    Step::Append(40),
    Step::Truncate(39),
    Step::Append(2),
    Step::Apply(30),
    Step::Checkpoint,
    Step::Compact(20),
    Step::Append(1),
    Step::Apply(40),
    Step::Append(5),
    Step::Checkpoint,
    Step::Compact(40),
    Step::Append(1),
];

impl Model {
    fn last(&self) -> u64 {
        self.log.last().map_or(0, |(index, _)| index.0)
    }

    /// Applies a step to the model. Returns the write for the disk if the step changes the log.
    fn step(&mut self, n: usize, step: Step) -> Option<LogWrite> {
        let mut write = LogWrite::default();
        match step {
            Step::Append(count) => {
                let first = self.last() + 1;
                write.entries = (first..first + count)
                    .map(|i| (LogIndex(i), format!("{n}:{i}:").repeat(40).into()))
                    .collect();
                write.hard_state = Some(n.to_le_bytes().to_vec());
            }
            Step::Truncate(from) => write.truncate_from = Some(LogIndex(from)),
            Step::Compact(through) => {
                write.compact = Some((LogIndex(through), through.to_le_bytes().into()));
            }
            Step::Apply(through) => {
                self.applied = (through, rows(through));
                return None;
            }
            Step::Checkpoint => {
                self.checkpoint = self.applied.clone();
                return None;
            }
        }
        if let Some(from) = write.truncate_from {
            self.log.retain(|(index, _)| *index < from);
        }
        self.log.extend(write.entries.clone());
        if let Some((through, snapshot)) = &write.compact {
            self.log.retain(|(index, _)| index > through);
            self.snapshot = Some(snapshot.clone());
        }
        if write.hard_state.is_some() {
            self.hard_state.clone_from(&write.hard_state);
        }
        Some(write)
    }
}

fn rows(through: u64) -> Vec<KeyValue> {
    (0..through).map(|i| (format!("k{i:04}").into(), format!("{through}/{i}").into())).collect()
}

/// Runs the script until the disk fails. Returns the states before and after the first
/// unacknowledged step. A crash may leave either of them.
fn run(disk: &mut Disk) -> (Model, Model) {
    let mut model = Model::default();
    for (n, step) in SCRIPT.iter().enumerate() {
        let before = model.clone();
        let write = model.step(n, *step);
        let result = match (step, write) {
            (Step::Checkpoint, _) => disk.tables.checkpoint().map(|_| ()),
            (_, Some(write)) => disk.log.append(&[write]),
            (_, None) => {
                let (through, rows) = model.applied.clone();
                let rows: Vec<_> = rows
                    .into_iter()
                    .map(|(key, value)| Row { table: 1, key, value: Some(value) })
                    .collect();
                disk.tables.apply_rows(through, &rows)
            }
        };
        if result.is_err() {
            return (before, model);
        }
    }
    (model.clone(), model)
}

fn seen(disk: &Disk, recovered: &Recovered) -> Model {
    let rows = disk.tables.range(&Range::all(1, usize::MAX)).unwrap();
    Model {
        log: recovered.log.entries.clone(),
        hard_state: recovered.log.hard_state.clone(),
        snapshot: recovered.log.snapshot.clone(),
        checkpoint: (recovered.log.applied.0, rows),
        applied: Default::default(),
    }
}

/// An unacknowledged step may have succeeded or not, but the log and the tables must each be
/// consistent.
fn assert_fits(seen: &Model, before: &Model, after: &Model, when: &str) {
    let log = |model: &Model| (model.log.clone(), model.hard_state.clone(), model.snapshot.clone());
    assert!(log(seen) == log(before) || log(seen) == log(after), "log {when}: {seen:?}");
    let tables = [&before.checkpoint, &after.checkpoint];
    assert!(tables.contains(&&seen.checkpoint), "tables {when}: {:?}", seen.checkpoint.0);
}

#[test]
fn power_failure_at_any_operation_keeps_acknowledged_data() {
    let created = SimDisk::new(rng(1));
    drop(Disk::open(Location::Simulated(created.clone())).unwrap());
    let whole = created.copy();
    let (mut disk, _) = Disk::open(Location::Simulated(whole.clone())).unwrap();
    let first = whole.operations();
    run(&mut disk);
    let last = whole.operations();
    drop(disk);
    assert!(last - first > 40, "too few operations: {first} to {last}");
    for cut in testkit::thinned(0..=last) {
        for survivors in FATES {
            let when = format!("after {cut} operations, {survivors:?}");
            let sim = created.copy();
            sim.crash_after(cut);
            let (before, after) = match Disk::open(Location::Simulated(sim.clone())) {
                Ok((mut disk, _)) => run(&mut disk),
                Err(_) => Default::default(),
            };
            sim.crash(survivors);
            let (mut disk, recovered) = Disk::open(Location::Simulated(sim))
                .unwrap_or_else(|error| panic!("{when}: {error}"));
            assert_fits(&seen(&disk, &recovered), &before, &after, &when);
            let next = recovered.log.entries.last().map_or(100, |(index, _)| index.0 + 1);
            disk.log.append(&[put(vec![entry(next, "next")])]).expect("the disk works again");
        }
    }
}

/// A node repeats its start until there is space, so a failed attempt must do no harm.
#[test]
fn disk_that_fills_during_crash_recovery_loses_nothing() {
    let open = |sim: &SimDisk| Disk::open(Location::Simulated(sim.clone()));
    let created = SimDisk::new(rng(1));
    drop(open(&created).unwrap());
    let mut failed_starts = 0;
    for cut in testkit::thinned(0_u64..) {
        let sim = created.copy();
        let (mut disk, _) = open(&sim).unwrap();
        sim.crash_after(cut);
        let (before, after) = run(&mut disk);
        sim.crash(Survivors::Random);
        let with_room = sim.copy();
        let _started = open(&with_room).unwrap();
        sim.fill_after(rng(cut).below(with_room.operations()));
        let when = format!("after {cut} operations");
        if let Err(error) = open(&sim) {
            assert!(matches!(error, Error::Full { .. }), "{when}: {error}");
            failed_starts += 1;
        }
        sim.free();
        let (disk, recovered) = open(&sim).unwrap_or_else(|error| panic!("{when}: {error}"));
        assert_fits(&seen(&disk, &recovered), &before, &after, &when);
        if before == after {
            break;
        }
    }
    assert!(
        failed_starts > testkit::cases(0, 10),
        "only {failed_starts} starts found the disk full"
    );
}

#[test]
fn power_failure_during_creation_leaves_usable_files() {
    let whole = SimDisk::new(rng(1));
    drop(Disk::open(Location::Simulated(whole.clone())).unwrap());
    for cut in testkit::thinned(0..=whole.operations()) {
        for survivors in [Survivors::None, Survivors::TornLast, Survivors::Random] {
            let sim = SimDisk::new(rng(cut));
            sim.crash_after(cut);
            drop(Disk::open(Location::Simulated(sim.clone())));
            sim.crash(survivors);
            let (_disk, recovered) = Disk::open(Location::Simulated(sim))
                .unwrap_or_else(|error| panic!("after {cut} operations, {survivors:?}: {error}"));
            assert_eq!(recovered, Recovered::default());
        }
    }
}

/// A power failure at any operation while a snapshot is installed must leave either the old or the
/// new state, for log and tables together.
#[test]
fn power_failure_during_snapshot_install_is_atomic() {
    let (mut source, _) = Disk::open(in_memory()).unwrap();
    source.tables.apply_rows(90, &[row("new", "rows")]).unwrap();
    let mut reader = source.tables.snapshot_reader().unwrap();
    let piece = reader.next_piece().unwrap().unwrap();
    let start = SimDisk::new(rng(1));
    let (mut disk, _) = Disk::open(Location::Simulated(start.clone())).unwrap();
    disk.log.append(&[put(vec![entry(1, "a"), entry(2, "b")])]).unwrap();
    disk.tables.apply_rows(2, &[row("old", "rows")]).unwrap();
    disk.tables.checkpoint().unwrap();
    drop(disk);
    let install = |disk: &mut Disk| -> Result<(), Error> {
        disk.tables.begin_install()?;
        disk.tables.install_piece(&piece)?;
        disk.finish_install(90, b"meta")
    };
    let mut outcomes = [0, 0];
    for cut in testkit::thinned(0_u64..) {
        let mut is_done = false;
        for survivors in FATES {
            let sim = start.copy();
            sim.crash_after(cut);
            if let Ok((mut disk, _)) = Disk::open(Location::Simulated(sim.clone())) {
                is_done = install(&mut disk).is_ok();
            }
            sim.crash(survivors);
            let (disk, recovered) = Disk::open(Location::Simulated(sim)).unwrap();
            let rows = disk.tables.range(&Range::all(1, 10)).unwrap();
            let is_new = recovered.log.applied == LogIndex(90);
            outcomes[usize::from(is_new)] += 1;
            assert!(is_new || !is_done, "an acknowledged install is lost");
            if is_new {
                assert_eq!(recovered.log.snapshot.as_deref(), Some(b"meta".as_slice()));
                assert!(recovered.log.entries.is_empty(), "the old log is gone");
                assert_eq!(rows, [(b"new".to_vec(), b"rows".to_vec())]);
            } else {
                assert_eq!(recovered.log.applied, LogIndex(2));
                assert_eq!(recovered.log.entries.len(), 2);
                assert_eq!(rows, [(b"old".to_vec(), b"rows".to_vec())]);
            }
        }
        if is_done {
            break;
        }
    }
    assert!(outcomes.iter().all(|count| *count > testkit::cases(0, 5)), "{outcomes:?}");
}

/// The identity and the log must change together, despite a power failure at any operation.
#[test]
fn power_failure_during_identity_change_is_atomic() {
    let start = SimDisk::new(rng(1));
    let (mut disk, _) = Disk::open(Location::Simulated(start.clone())).unwrap();
    disk.log.set_identity(b"one of three").unwrap();
    let compact = (LogIndex(1), b"three".into());
    let first =
        LogWrite { compact: Some(compact), ..put(vec![entry(2, "a"), entry(3, "members")]) };
    disk.log.append(&[first]).unwrap();
    drop(disk);
    let alone = LogWrite {
        entries: vec![entry(3, ""), entry(4, "removed")],
        hard_state: Some(b"all is agreed on".into()),
        compact: Some((LogIndex(1), b"one".into())),
        ..LogWrite::default()
    };
    let mut outcomes = [0, 0];
    for cut in 0_u64.. {
        let mut is_done = false;
        for survivors in FATES {
            let sim = start.copy();
            sim.crash_after(cut);
            if let Ok((mut disk, _)) = Disk::open(Location::Simulated(sim.clone())) {
                is_done = disk.log.append_as(b"alone", &alone).is_ok();
            }
            sim.crash(survivors);
            let (_disk, recovered) = Disk::open(Location::Simulated(sim)).unwrap();
            let is_new = recovered.identity.as_deref() == Some(b"alone");
            assert!(is_new || !is_done, "an acknowledged change is lost");
            outcomes[usize::from(is_new)] += 1;
            let (identity, hard, snapshot, log): (&[u8], &[u8], &[u8], _) = if is_new {
                let log = vec![entry(2, "a"), entry(3, ""), entry(4, "removed")];
                (b"alone", b"all is agreed on", b"one", log)
            } else {
                (b"one of three", b"hard", b"three", vec![entry(2, "a"), entry(3, "members")])
            };
            assert_eq!(recovered.identity.as_deref(), Some(identity));
            assert_eq!(recovered.log.hard_state.as_deref(), Some(hard));
            assert_eq!(recovered.log.snapshot.as_deref(), Some(snapshot));
            assert_eq!(recovered.log.entries, log);
        }
        if is_done {
            break;
        }
    }
    assert!(outcomes.iter().all(|count| *count > 5), "{outcomes:?}");
}
