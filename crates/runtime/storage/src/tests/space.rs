//! Disk space: how much rows take, and its return to the file system.

use super::*;
use std::os::unix::fs::MetadataExt;

const VALUE_BYTES: usize = 100_000;

fn sized_row(number: u8, len: usize) -> Row {
    let value = (0..len).map(|at| (at % 251) as u8 ^ number).collect();
    Row { table: 1, key: vec![number; 40], value: Some(value) }
}

fn open(sim: &SimDisk) -> Disk {
    Disk::open(Location::Simulated(sim.clone())).unwrap().0
}

/// Writes `count` large rows, in no order and each in a transaction of its own.
fn fill(disk: &mut Disk, count: u8) {
    for number in (0..count).rev() {
        disk.tables.apply_rows(1, &[sized_row(number.reverse_bits(), VALUE_BYTES)]).unwrap();
    }
    disk.tables.checkpoint().unwrap();
}

/// Deletes the rows of `fill` except the last one written, which keeps the end of the file in use.
fn thin_out(disk: &mut Disk) {
    let rows = Vec::from_iter((1..=u8::MAX).map(|it| Row { value: None, ..sized_row(it, 0) }));
    disk.tables.apply_rows(2, &rows).unwrap();
    disk.tables.checkpoint().unwrap();
}

fn assert_only_row(disk: &Disk, row: Row) {
    let rows = disk.tables.range(&Range::all(1, 10)).unwrap();
    assert!(rows == [(row.key, row.value.unwrap())]);
}

#[test]
fn values_of_all_sizes_replace_each_other() {
    let (mut disk, _) = Disk::open(in_memory()).unwrap();
    for len in [8, 4096, 4097, 300_000, 65_463, 65_464, 0, 8119, 8120, 12] {
        let row = sized_row(1, len);
        disk.tables.apply_rows(1, [&row]).unwrap();
        assert!(disk.tables.get(1, &row.key).unwrap() == row.value, "{len}");
        assert_only_row(&disk, row);
    }
    let row = Row { key: vec![1; 70_000], ..sized_row(1, 300_000) };
    disk.tables.apply_rows(2, [&row]).unwrap();
    assert!(disk.tables.get(1, &row.key).unwrap() == row.value, "a key longer than a page");
}

#[test]
fn real_file_is_little_larger_than_its_rows() {
    let directory = tempfile::tempdir().unwrap();
    let (mut disk, _) = Disk::open(Location::Directory(directory.path().into())).unwrap();
    let occupied =
        || directory.path().join(tables::FILE).metadata().unwrap().blocks() as usize * 512;
    fill(&mut disk, 100);
    assert!(occupied() < 112 * VALUE_BYTES, "{}", occupied());
    thin_out(&mut disk);
    assert!(occupied() > 50 * VALUE_BYTES, "{}", occupied());
    disk.tables.reclaim_space().unwrap();
    assert!(occupied() < 5 * VALUE_BYTES, "{}", occupied());
    assert_only_row(&disk, sized_row(0, VALUE_BYTES));
}

#[test]
fn space_returns_when_a_running_backup_has_ended() {
    let sim = SimDisk::new(rng(1));
    let mut disk = open(&sim);
    fill(&mut disk, 30);
    let mut reader = disk.tables.snapshot_reader().unwrap();
    thin_out(&mut disk);
    disk.tables.reclaim_space().unwrap();
    let (mut copy, _) = Disk::open(in_memory()).unwrap();
    copy.tables.begin_install().unwrap();
    while let Some(piece) = reader.next_piece().unwrap() {
        copy.tables.install_piece(&piece).unwrap();
        copy.tables.reclaim_space().unwrap();
    }
    copy.finish_install(1, b"meta").unwrap();
    assert_eq!(copy.tables.range(&Range::all(1, 100)).unwrap().len(), 30);
    drop(reader);
    disk.tables.reclaim_space().unwrap();
    assert!(sim.len(tables::FILE) < 1 << 20, "{}", sim.len(tables::FILE));
    let before = sim.operations();
    disk.tables.reclaim_space().unwrap();
    assert_eq!(sim.operations(), before, "idle tables are not written");
}

#[test]
fn space_of_an_interrupted_snapshot_returns() {
    let (mut source, _) = Disk::open(in_memory()).unwrap();
    source.tables.apply_rows(1, &[sized_row(1, 3 << 20)]).unwrap();
    let piece = source.tables.snapshot_reader().unwrap().next_piece().unwrap().unwrap();
    let sim = SimDisk::new(rng(1));
    let mut disk = open(&sim);
    disk.tables.begin_install().unwrap();
    disk.tables.install_piece(&piece).unwrap();
    disk.tables.checkpoint().unwrap();
    sim.crash(Survivors::None);
    let mut disk = open(&sim);
    disk.tables.reclaim_space().unwrap();
    assert!(sim.len(tables::FILE) < 1 << 20, "{}", sim.len(tables::FILE));
}

fn log_contains(sim: &SimDisk, text: &str) -> bool {
    LOG_FILES.iter().any(|name| sim.contains(name, text.as_bytes()))
}

fn compaction(through: u64) -> LogWrite {
    LogWrite { compact: Some((LogIndex(through), b"meta".into())), ..LogWrite::default() }
}

#[test]
fn compacted_and_truncated_entries_leave_the_files() {
    let sim = SimDisk::new(rng(1));
    let mut log = open(&sim).log;
    log.append(&[put(vec![entry(1, "secret"), entry(2, "needed"), entry(3, "secret")])]).unwrap();
    log.append(&[compaction(1)]).unwrap();
    log.reclaim_space().unwrap();
    assert_eq!(log.reopen().unwrap().len(), 2);
    log.append(&[LogWrite { truncate_from: Some(LogIndex(3)), ..compaction(2) }]).unwrap();
    assert!(log_contains(&sim, "secret"));
    log.reclaim_space().unwrap();
    assert!(!log_contains(&sim, "secret"));
    let before = sim.operations();
    log.reclaim_space().unwrap();
    assert_eq!(sim.operations(), before, "an idle log is not written");
}

#[test]
fn power_failure_while_space_is_reclaimed_loses_nothing() {
    let start = SimDisk::new(rng(1));
    let mut disk = open(&start);
    fill(&mut disk, 8);
    thin_out(&mut disk);
    disk.log.append(&[put(vec![entry(1, "secret"), entry(2, "b")]), compaction(2)]).unwrap();
    drop(disk);
    for cut in testkit::thinned(0..) {
        let sim = start.copy();
        let mut disk = open(&sim);
        sim.crash_after(cut);
        let result = disk.log.reclaim_space().and_then(|()| disk.tables.reclaim_space());
        for survivors in [Survivors::None, Survivors::TornLast, Survivors::Random] {
            let image = sim.copy();
            image.crash(survivors);
            let (disk, recovered) = Disk::open(Location::Simulated(image))
                .unwrap_or_else(|error| panic!("after {cut} operations, {survivors:?}: {error}"));
            assert_eq!(recovered.log.applied, LogIndex(2));
            assert_eq!(recovered.log.hard_state, Some(b"hard".into()));
            assert_only_row(&disk, sized_row(0, VALUE_BYTES));
        }
        if result.is_ok() {
            assert!(sim.len(tables::FILE) < start.len(tables::FILE));
            assert!(!log_contains(&sim, "secret"));
            break;
        }
    }
}
