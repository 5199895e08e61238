use super::{
    table_worker::{RESTORE_BYTES_MAX, RESTORE_ROWS_MAX},
    *,
};
use base::Rng;
use node::RESTORED_TABLES;
use storage::{SimDisk, Survivors};

impl DiskWorkers {
    /// Runs each job to its end, on the workers that it needs.
    pub(super) fn run_all(&mut self, jobs: Vec<QueuedJob>) -> Vec<DiskDone> {
        let mut all = Vec::new();
        for job in jobs {
            for done in self.run(job.lane(), vec![job]) {
                match done {
                    DiskDone::Next(job) => all.extend(self.run_all(vec![job])),
                    done => all.push(done),
                }
            }
        }
        all
    }

    pub(super) fn reclaim(&mut self) -> Vec<DiskDone> {
        self.run_all(DiskLane::ALL.map(QueuedJob::Reclaim).into())
    }
}

fn row(key: u8) -> Row {
    Row { table: 16, key: vec![key], value: Some(vec![key; 100]) }
}

fn tables(applied: u64) -> QueuedJob {
    QueuedJob::Node(DiskJob::Tables {
        applied: LogIndex(applied),
        rows: vec![row(applied as u8).into()],
    })
}

fn write(id: u64, index: u64) -> QueuedJob {
    let entries = vec![(LogIndex(index), vec![7; 4000])];
    let write = LogWrite { entries, ..Default::default() };
    QueuedJob::Node(DiskJob::Persist { id: WriteId(id), write: write.into() })
}

fn stored(workers: &mut DiskWorkers) -> Vec<u8> {
    match &workers.run_all(vec![QueuedJob::Node(DiskJob::Restore { table: 16, after: None })])[..] {
        [DiskDone::Piece { rows, .. }] => rows.iter().map(|row| row.key[0]).collect(),
        other => panic!("not a piece: {other:?}"),
    }
}

/// When the disk is full, the worker reopens the databases at the last checkpoint. It must write
/// the later rows again, because the node assumes that they exist.
#[test]
fn rows_after_checkpoint_survive_a_full_disk() {
    let disk = SimDisk::new(Rng::from_seed([1; 32]));
    let OpenedDisk { mut workers, .. } =
        DiskWorkers::open(Location::Simulated(disk.clone())).expect("empty");
    workers.run_all(vec![
        write(1, 1),
        tables(1),
        QueuedJob::Node(DiskJob::Checkpoint),
        tables(2),
        tables(3),
    ]);
    disk.fill_with_reserve();
    let mut refused = false;
    let mut index = 2;
    while !refused {
        let done = workers.run_all(vec![write(index, index)]);
        refused = done.iter().any(|done| matches!(done, DiskDone::Full(true)));
        assert!(!refused || !done.iter().any(|done| matches!(done, DiskDone::Persisted(_))));
        index += 1;
    }
    let done = workers.run_all(vec![DiskJob::Checkpoint.into()]);
    assert!(matches!(done[..], [DiskDone::Full(true)]), "{done:?}");
    assert!(workers.run_all(vec![tables(4)]).is_empty(), "nothing overtakes what waits");
    disk.free();
    let done = workers.reclaim();
    assert!(
        done.iter().any(|done| matches!(done, DiskDone::Persisted(id) if id.0 == index - 1)),
        "what was refused is written now: {done:?}"
    );
    assert!(done.iter().any(|done| matches!(done, DiskDone::Full(false))), "{done:?}");
    assert_eq!(stored(&mut workers), [1, 2, 3, 4]);
    workers.run_all(vec![QueuedJob::Node(DiskJob::Checkpoint)]);
    drop(workers);
    disk.crash(Survivors::None);
    let OpenedDisk { mut workers, recovered, .. } =
        DiskWorkers::open(Location::Simulated(disk)).expect("readable");
    assert_eq!(recovered.log.applied, LogIndex(4));
    assert_eq!(stored(&mut workers), [1, 2, 3, 4]);
}

#[test]
fn failed_fsync_acknowledges_nothing() {
    let disk = SimDisk::new(Rng::from_seed([2; 32]));
    let OpenedDisk { mut workers, .. } =
        DiskWorkers::open(Location::Simulated(disk.clone())).expect("empty");
    disk.fail_syncs(1);
    let done = workers.log.run(vec![write(1, 1), write(2, 2)]);
    assert!(matches!(&done[..], [DiskDone::Failed(_)]), "{done:?}");
}

#[test]
fn failed_fsync_keeps_the_old_warm_start_snapshot() {
    let snapshot = |bytes: &[u8]| {
        let piece = naming::WarmStartPiece { begins: true, bytes: bytes.into(), completes: true };
        vec![QueuedJob::Node(DiskJob::WarmStart(piece))]
    };
    let disk = SimDisk::new(Rng::from_seed([2; 32]));
    let OpenedDisk { mut workers, .. } =
        DiskWorkers::open(Location::Simulated(disk.clone())).expect("empty");
    workers.run_all(snapshot(b"first"));
    workers.run_all(snapshot(b"old"));
    disk.fail_syncs(1);
    let done = workers.run_all(snapshot(b"new"));
    drop(workers);
    disk.crash(Survivors::All);
    let opened = DiskWorkers::open(Location::Simulated(disk)).expect("readable");
    assert_eq!(opened.workers.tables.store.read_warm_start().expect("readable"), [b"old"]);
    assert!(matches!(&done[..], [DiskDone::Failed(_)]), "{done:?}");
}

/// A table that does not fit into one piece continues in the next piece, and small tables share a
/// piece. Tables that only a newer build knows are read too, so that the node can detect them and
/// halt.
#[test]
fn small_tables_share_a_piece_when_restored() {
    let disk = SimDisk::new(Rng::from_seed([3; 32]));
    let OpenedDisk { mut workers, .. } =
        DiskWorkers::open(Location::Simulated(disk)).expect("empty");
    let rows: Vec<Row> = (0..2 * RESTORE_ROWS_MAX as u16 + 3)
        .map(|number| {
            let table = if number < 700 { 16 } else { 240 + (number % 2) as u8 };
            Row { table, key: number.to_be_bytes().to_vec(), value: Some(vec![1]) }
        })
        .collect();
    let mut expected: Vec<_> = rows.iter().map(|row| (row.table, row.key.clone())).collect();
    expected.sort();
    workers.run_all(vec![QueuedJob::Node(DiskJob::Tables {
        applied: LogIndex(1),
        rows: rows.into_iter().map(Into::into).collect(),
    })]);
    let (mut found, mut pieces) = (Vec::new(), 0);
    let mut next = Some((RESTORED_TABLES.start, None));
    while let Some((table, after)) = next.take() {
        match workers.run_all(vec![QueuedJob::Node(DiskJob::Restore { table, after })]).pop() {
            Some(DiskDone::Piece { rows, next: following }) => {
                found.extend(rows.into_iter().map(|row| (row.table, row.key)));
                next = following;
                pieces += 1;
            }
            other => panic!("not a piece: {other:?}"),
        }
    }
    assert_eq!((found, pieces), (expected, 3));
}

#[test]
fn large_rows_are_restored_in_several_pieces() {
    let place = Location::Memory(storage::MemoryDisk::default());
    let OpenedDisk { mut workers, .. } = DiskWorkers::open(place).expect("empty");
    let large = |key| Row { value: Some(vec![key; RESTORE_BYTES_MAX / 2]), ..row(key) }.into();
    let rows = (1..=3).map(large).collect();
    workers.run_all(vec![DiskJob::Tables { applied: LogIndex(1), rows }.into()]);
    let (mut pieces, mut next) = (Vec::new(), Some((RESTORED_TABLES.start, None)));
    while let Some((table, after)) = next {
        let done = workers.run_all(vec![DiskJob::Restore { table, after }.into()]).pop();
        let Some(DiskDone::Piece { rows, next: rest }) = done else { panic!("not a piece") };
        pieces.push(Vec::from_iter(rows.iter().map(|row| row.key[0])));
        next = rest;
    }
    assert_eq!(pieces, [vec![1, 2], vec![3]]);
}

#[test]
fn warm_start_with_a_gap_replaces_no_complete_one() {
    let piece = |begins, bytes: &[u8], completes| {
        let piece = naming::WarmStartPiece { begins, bytes: bytes.into(), completes };
        vec![QueuedJob::Node(DiskJob::WarmStart(piece))]
    };
    let requests = |done: Vec<DiskDone>| {
        done.iter().filter(|done| matches!(done, DiskDone::WarmStartBroken)).count()
    };
    for fill in [SimDisk::fill, SimDisk::fill_with_reserve] {
        let disk = SimDisk::new(Rng::from_seed([4; 32]));
        let OpenedDisk { mut workers, .. } =
            DiskWorkers::open(Location::Simulated(disk.clone())).expect("empty");
        workers.run_all(piece(true, b"old", true));
        workers.run_all(piece(true, b"first", false));
        fill(&disk);
        workers.run_all(vec![write(1, 1), tables(1), DiskJob::Checkpoint.into()]);
        let before = disk.len("hint.new");
        assert_eq!(requests(workers.run_all(piece(false, &[7; 5 << 20], false))), 0);
        assert_eq!(disk.len("hint.new"), before, "the reserve is left to deletes and purges");

        disk.free();
        let freed = workers.reclaim();
        assert_eq!(requests(workers.run_all(piece(false, b"last", true))), 0);
        assert_eq!(workers.tables.store.read_warm_start().expect("readable"), [b"old"]);
        assert_eq!(requests(freed), 1);
        workers.run_all(piece(true, b"new", true));
        assert_eq!(workers.tables.store.read_warm_start().expect("readable"), [b"new"]);
    }
}
