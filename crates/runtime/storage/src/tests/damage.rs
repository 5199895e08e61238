//! Rows that are missing or outdated, although each row has a valid checksum.

use super::*;
use crate::tables::{FILE, apply_without_digest};

fn open(sim: &SimDisk) -> Result<Disk, Error> {
    Disk::open(Location::Simulated(sim.clone())).map(|(disk, _)| disk)
}

fn removal(key: &str) -> Row {
    Row { value: None, ..row(key, "") }
}

/// A disk with 300 rows at index 1. Each fills a page, so their tree has three levels.
fn filled() -> SimDisk {
    let sim = SimDisk::new(rng(1));
    let mut disk = open(&sim).unwrap();
    let rows: Vec<_> = (0..300).map(|n| row(&format!("key-{n:03}"), &"v".repeat(3_000))).collect();
    disk.tables.apply_rows(1, &rows).unwrap();
    disk.tables.checkpoint().unwrap();
    sim
}

fn read_snapshot(disk: &Disk) -> Result<Vec<Vec<u8>>, Error> {
    let mut reader = disk.tables.snapshot_reader()?;
    std::iter::from_fn(|| reader.next_piece().transpose()).collect()
}

/// An open disk with a wrong page pointer, which no read has met yet.
fn damaged() -> (SimDisk, Disk) {
    let sim = filled();
    let mut disk = open(&sim).unwrap();
    disk.tables.apply_rows(2, &[row("large", &"x".repeat(2 * TABLES_CACHE_BYTES))]).unwrap();
    disk.tables.checkpoint().unwrap();
    for (offset, bit) in testkit::page_pointer_bits(&sim.content(FILE), b"key-") {
        sim.flip_bit(FILE, offset, bit);
    }
    // Evicts the intact pages from the cache.
    for _ in 0..3 {
        disk.tables.get(1, b"large").unwrap();
    }
    assert_eq!(disk.tables.damage().check(), Ok(()));
    (sim, disk)
}

#[test]
#[ignore = "slow without optimisation"]
fn wrong_page_pointer_ends_snapshots_but_not_the_log() {
    let (sim, mut disk) = damaged();
    assert!(matches!(read_snapshot(&disk), Err(Error::Damaged { .. })));
    assert!(matches!(disk.tables.snapshot_reader(), Err(Error::Damaged { .. })));
    disk.log.append(&[put(vec![entry(1, "a")])]).unwrap();
    assert!(matches!(open(&sim.copy()), Err(Error::Corrupt { .. })));
}

#[test]
#[ignore = "slow without optimisation"]
fn damaged_tables_are_reported_instead_of_compacted() {
    let (sim, mut disk) = damaged();
    let operations = sim.operations();
    disk.tables.reclaim_space().unwrap();
    assert!(disk.tables.damage().check().is_err());
    assert_eq!(sim.operations(), operations);
}

#[test]
fn missing_outdated_or_surplus_row_prevents_the_start() {
    for change in [removal("key-007"), row("key-007", "old"), row("deleted", "v")] {
        let sim = filled();
        apply_without_digest(&sim, 1, &[change]);
        assert!(matches!(open(&sim), Err(Error::Corrupt { .. })));
    }
}

#[test]
fn snapshot_with_another_digest_gets_no_last_piece() {
    let area = area::Area::open(Location::Simulated(filled())).unwrap();
    let mut tables = tables::Tables::open(&area).unwrap();
    let outdated = tables.view().unwrap();
    tables.apply(2, &[row("key-007", "new")]).unwrap();
    let mut reader = SnapshotReader::new(outdated, 2, tables.digest(), Damage::default());
    let pieces: Result<Vec<_>, _> =
        std::iter::from_fn(|| reader.next_piece().transpose()).collect();
    assert!(matches!(pieces, Err(Error::Damaged { .. })));
}

#[test]
fn digest_of_another_index_prevents_the_start() {
    let sim = filled();
    apply_without_digest(&sim, 2, &[]);
    assert!(matches!(open(&sim), Err(Error::Corrupt { .. })));
}
