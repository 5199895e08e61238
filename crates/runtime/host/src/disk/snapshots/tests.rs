use super::*;
use crate::{DiskWorkers, OpenedDisk};
use base::{LogWrite, Rng, Row};
use storage::{Location, SimDisk, Survivors};

const STAGE: IncomingSnapshotId = IncomingSnapshotId(1);
const THROUGH: LogIndex = LogIndex(50);

fn open(disk: &SimDisk) -> OpenedDisk {
    DiskWorkers::open(Location::Simulated(disk.clone())).expect("whole")
}

fn tables(applied: u64, keys: std::ops::Range<u16>, len: usize) -> QueuedJob {
    let row = |key: u16| Row {
        table: 16,
        key: key.to_be_bytes().to_vec(),
        value: Some(vec![key as u8; len]),
    };
    QueuedJob::Node(node::DiskJob::Tables {
        applied: LogIndex(applied),
        rows: keys.map(row).map(Into::into).collect(),
    })
}

fn snapshot(workers: &mut DiskWorkers, job: SnapshotJob) -> Vec<DiskDone> {
    workers.run_all(vec![QueuedJob::Snapshot(job)])
}

/// Pieces of a snapshot of a disk with these rows.
fn pieces(keys: std::ops::Range<u16>) -> Vec<Bytes> {
    let mut workers = open(&SimDisk::new(Rng::from_seed([9; 32]))).workers;
    workers.run_all(vec![tables(THROUGH.0, keys, 2000)]);
    let done = snapshot(&mut workers, SnapshotJob::Open(OutgoingSnapshotId(1)));
    let opened = SnapshotDone::Opened(OutgoingSnapshotId(1), Some(THROUGH));
    assert!(matches!(&done[..], [DiskDone::Snapshot(done)] if *done == opened), "{done:?}");
    let mut pieces = Vec::new();
    loop {
        match snapshot(&mut workers, SnapshotJob::Read(OutgoingSnapshotId(1))).pop() {
            Some(DiskDone::Snapshot(SnapshotDone::Read(_, Some(piece)))) => {
                pieces.push(Bytes::from(piece));
            }
            Some(DiskDone::Snapshot(SnapshotDone::Read(_, None))) => return pieces,
            other => panic!("no piece: {other:?}"),
        }
    }
}

/// Creates a worker whose disk has an older state than the snapshot: rows 0 to 4. Row 4 is still
/// buffered, and not in the tables yet.
fn behind(disk: &SimDisk) -> DiskWorkers {
    let mut workers = open(disk).workers;
    let entries = (1..4).map(|index| (LogIndex(index), vec![7; 100])).collect();
    let write = LogWrite { entries, hard_state: Some(vec![1]), ..LogWrite::default() };
    let jobs = vec![
        QueuedJob::Node(node::DiskJob::Persist { id: WriteId(1), write: write.into() }),
        tables(1, 0..4, 10),
        QueuedJob::Node(node::DiskJob::Checkpoint),
        tables(2, 4..5, 10),
    ];
    workers.run_all(jobs);
    workers
}

fn stage(workers: &mut DiskWorkers, pieces: &[Bytes]) -> Vec<DiskDone> {
    let begin = SnapshotJob::Stage { id: STAGE, through: THROUGH };
    let puts = pieces.iter().map(|piece| SnapshotJob::Put(STAGE, piece.clone()));
    workers.run_all([begin].into_iter().chain(puts).map(QueuedJob::Snapshot).collect())
}

fn install() -> QueuedJob {
    let write = LogWrite {
        install: Some((THROUGH, b"snapshot".to_vec())),
        entries: vec![(THROUGH.next(), b"next".to_vec())],
        hard_state: Some(vec![2]),
        ..LogWrite::default()
    };
    QueuedJob::Node(node::DiskJob::Persist { id: WriteId(2), write: write.into() })
}

fn keys(workers: &mut DiskWorkers) -> Vec<u16> {
    let mut keys = Vec::new();
    let mut next = Some((16, None));
    while let Some((table, after)) = next.take() {
        match workers.run_all(vec![QueuedJob::Node(node::DiskJob::Restore { table, after })]).pop()
        {
            Some(DiskDone::Piece { rows, next: following }) => {
                let two = |row: Row| u16::from_be_bytes(row.key.try_into().expect("two"));
                keys.extend(rows.into_iter().map(two));
                next = following;
            }
            other => panic!("not a piece: {other:?}"),
        }
    }
    keys
}

fn is_persisted(done: &[DiskDone]) -> bool {
    done.iter().any(|done| matches!(done, DiskDone::Persisted(WriteId(2))))
}

fn lost(done: &[DiskDone]) -> Option<&str> {
    done.iter().find_map(|done| match done {
        DiskDone::Snapshot(SnapshotDone::StagingFailed(STAGE, why)) => Some(why.as_str()),
        _ => None,
    })
}

#[test]
fn installed_snapshot_replaces_tables_and_log_durably() {
    let pieces = pieces(100..800);
    assert!(pieces.len() > 3);
    let disk = SimDisk::new(Rng::from_seed([1; 32]));
    let mut workers = behind(&disk);
    let staged = stage(&mut workers, &pieces);
    let whole = DiskDone::Snapshot(SnapshotDone::Staged(STAGE, true));
    assert_eq!(format!("{:?}", staged.last()), format!("{:?}", Some(whole)));
    assert_eq!(keys(&mut workers), [0, 1, 2, 3, 4], "not yet");
    assert!(is_persisted(&workers.run_all(vec![install()])));
    let expected: Vec<u16> = (100..800).collect();
    assert_eq!(keys(&mut workers), expected);
    snapshot(&mut workers, SnapshotJob::Forget(STAGE));
    drop(workers);
    disk.crash(Survivors::None);
    let OpenedDisk { mut workers, recovered, .. } = open(&disk);
    assert_eq!(recovered.log.applied, THROUGH);
    assert_eq!(recovered.log.snapshot.as_deref(), Some(b"snapshot".as_slice()));
    assert_eq!(recovered.log.hard_state, Some(vec![2]));
    assert_eq!(recovered.log.entries.len(), 1);
    assert_eq!(keys(&mut workers), expected);
}

#[test]
fn install_crash_leaves_old_or_new_state() {
    let pieces = pieces(100..110);
    let mut news = 0;
    for operations in testkit::thinned(0..60) {
        let disk = SimDisk::new(Rng::from_seed([operations; 32]));
        let mut workers = behind(&disk);
        stage(&mut workers, &pieces);
        disk.crash_after(u64::from(operations));
        workers.run_all(vec![install()]);
        drop(workers);
        disk.crash(Survivors::None);
        let OpenedDisk { mut workers, recovered, .. } = open(&disk);
        if recovered.log.applied == THROUGH {
            news += 1;
            assert_eq!(recovered.log.snapshot.as_deref(), Some(b"snapshot".as_slice()));
            assert_eq!(keys(&mut workers), (100..110).collect::<Vec<u16>>());
        } else {
            assert_eq!((recovered.log.entries.len(), recovered.log.snapshot), (3, None));
            assert!([vec![0, 1, 2, 3], vec![0, 1, 2, 3, 4]].contains(&keys(&mut workers)));
        }
    }
    assert!((1..testkit::thinned(0..60).count()).contains(&news), "{news}");
}

#[test]
fn install_on_full_disk_completes_when_space_is_free() {
    let pieces = pieces(100..800);
    let mut refused = 0;
    // Even on a full disk, the existing files have some unused space. Each iteration uses up more
    // of it with log writes, so the installation runs out of space at a different step.
    for writes in testkit::thinned(0..12) {
        let disk = SimDisk::new(Rng::from_seed([writes; 32]));
        let mut workers = behind(&disk);
        stage(&mut workers, &pieces);
        disk.fill_with_reserve();
        for index in 4..4 + u64::from(writes) {
            let entries = vec![(LogIndex(index), vec![7; 40_000])];
            let write = LogWrite { entries, ..LogWrite::default() };
            workers.run_all(vec![QueuedJob::Node(node::DiskJob::Persist {
                id: WriteId(100),
                write: write.into(),
            })]);
        }
        let mut done = workers.run_all(vec![install()]);
        if !is_persisted(&done) {
            refused += 1;
            disk.free();
            done = workers.reclaim();
        }
        assert!(is_persisted(&done) && lost(&done).is_none(), "{writes}: {done:?}");
        assert_eq!(keys(&mut workers), (100..800).collect::<Vec<u16>>());
        drop(workers);
        disk.crash(Survivors::None);
        assert_eq!(open(&disk).recovered.log.applied, THROUGH);
    }
    assert!(refused > 0);
}

#[test]
fn full_disk_drops_only_the_staged_snapshot() {
    let disk = SimDisk::new(Rng::from_seed([3; 32]));
    let mut workers = behind(&disk);
    snapshot(&mut workers, SnapshotJob::Open(OutgoingSnapshotId(7)));
    disk.fill_with_reserve();
    let done = stage(&mut workers, &pieces(100..6000));
    assert!(lost(&done).is_some(), "{done:?}");
    let view = DiskDone::Snapshot(SnapshotDone::Lost(OutgoingSnapshotId(7)));
    assert!(done.iter().any(|done| format!("{done:?}") == format!("{view:?}")), "{done:?}");
    disk.free();
    workers.reclaim();
    assert_eq!(keys(&mut workers), [0, 1, 2, 3, 4]);
    let done = stage(&mut workers, &pieces(100..200));
    assert!(lost(&done).is_none(), "{done:?}");
    assert!(is_persisted(&workers.run_all(vec![install()])));
}

#[test]
fn invalid_piece_ends_staging_but_not_the_disk() {
    let disk = SimDisk::new(Rng::from_seed([4; 32]));
    let mut workers = behind(&disk);
    let pieces = pieces(100..800);
    let done = stage(&mut workers, &pieces[1..]);
    assert!(lost(&done).is_some_and(|why| why.contains("another piece was expected")), "{done:?}");
    assert_eq!(done.len(), 1, "what follows is of no use: {done:?}");
    assert_eq!(keys(&mut workers), [0, 1, 2, 3, 4]);
}

#[test]
fn install_without_all_pieces_fails() {
    let disk = SimDisk::new(Rng::from_seed([5; 32]));
    let mut workers = behind(&disk);
    stage(&mut workers, &pieces(100..200));
    snapshot(&mut workers, SnapshotJob::Forget(STAGE));
    let done = workers.run_all(vec![install()]);
    assert!(matches!(&done[..], [DiskDone::Failed(_)]), "{done:?}");
}
