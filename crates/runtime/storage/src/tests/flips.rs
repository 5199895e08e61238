//! Bits that flip while the node is down.

use super::*;

const FLIPS: u64 = 400;
/// Length of the header of a redb file in bytes. The header selects the newest tree, so its bytes
/// are the most critical ones.
const HEAD_BYTES: u64 = 320;

fn filled(closed: bool) -> (SimDisk, Recovered, Vec<KeyValue>) {
    let sim = SimDisk::new(rng(1));
    let (mut disk, _) = Disk::open(Location::Simulated(sim.clone())).unwrap();
    for batch in 0..12_u64 {
        let entries = (0..8).map(|i| entry(batch * 8 + i + 1, &"x".repeat(700))).collect();
        let write = LogWrite {
            entries,
            hard_state: Some(batch.to_le_bytes().into()),
            ..LogWrite::default()
        };
        disk.log.append(&[write]).unwrap();
        let rows: Vec<_> =
            (0..20).map(|i| row(&format!("{batch}-{i}"), &"y".repeat(200))).collect();
        disk.tables.apply_rows(batch * 8 + 8, &rows).unwrap();
        disk.tables.checkpoint().unwrap();
    }
    disk.log.set_identity(b"n1").unwrap();
    // Copies the disk as after `kill -9`: the files were not closed properly, but all writes have
    // reached the disk.
    let killed = sim.copy();
    drop(disk);
    let copy = if closed { sim.copy() } else { killed };
    let (disk, recovered) = Disk::open(Location::Simulated(copy.copy())).unwrap();
    let rows = disk.tables.range(&Range::all(1, usize::MAX)).unwrap();
    (copy, recovered, rows)
}

/// Whether the flip was detected. Panics if wrong data was returned.
fn is_found(
    sim: &SimDisk,
    file: &'static str,
    offset: u64,
    bit: u8,
    right: &Recovered,
    rows: &[KeyValue],
) -> bool {
    let sim = sim.copy();
    sim.flip_bit(file, offset, bit);
    let place = Location::Simulated(sim);
    match Disk::open(place) {
        Err(Error::Corrupt { .. } | Error::Version { .. } | Error::Io { .. }) => true,
        Err(error) => panic!("{file} byte {offset} bit {bit}: {error}"),
        Ok((disk, recovered)) => {
            assert!(recovered == *right, "{file} byte {offset} bit {bit}: served a wrong log");
            match disk.tables.range(&Range::all(1, usize::MAX)) {
                Err(Error::Corrupt { .. }) => true,
                Err(error) => panic!("{file} byte {offset} bit {bit}: {error}"),
                Ok(served) => {
                    assert!(served == rows, "{file} byte {offset} bit {bit}: served wrong rows");
                    false
                }
            }
        }
    }
}

#[test]
fn flipped_bit_is_detected_or_without_effect() {
    let states = [filled(false), filled(true)];
    let mut rng = rng(9);
    let mut found = 0;
    for n in testkit::thinned(0..FLIPS) {
        let (sim, right, rows) = &states[usize::from(n % 4 < 2)];
        let file = if n % 2 == 0 { "log-4a" } else { "tables.redb" };
        let offset = rng.below(sim.len(file));
        let bit = rng.below(8) as u8;
        found += u64::from(is_found(sim, file, offset, bit, right, rows));
    }
    assert!(found > testkit::cases(0, FLIPS / 20), "too few flips were detected: {found}");
}

#[test]
fn flipped_bit_in_file_header_never_restores_older_state() {
    let (sim, right, rows) = filled(false);
    for file in ["log-4a", "tables.redb"] {
        for offset in testkit::thinned(0..HEAD_BYTES) {
            is_found(&sim, file, offset, (offset % 8) as u8, &right, &rows);
        }
        // Flip every bit of byte 9, because one of them selects which of redb's last two commits is
        // current.
        for bit in 0..8 {
            is_found(&sim, file, 9, bit, &right, &rows);
        }
    }
}

/// redb reads the pages once for their checksums, and once to find the free ones.
#[test]
fn start_after_crash_reads_tables_twice_and_finds_damage() {
    const VALUE_BYTES: usize = 3 * TABLES_CACHE_BYTES;
    let sim = SimDisk::new(rng(1));
    let (mut disk, _) = Disk::open(Location::Simulated(sim.clone())).unwrap();
    disk.tables.apply_rows(1, &[row("large", &"y".repeat(VALUE_BYTES))]).unwrap();
    disk.tables.checkpoint().unwrap();
    let open = |sim: &SimDisk| Disk::open_checked(Location::Simulated(sim.clone()), |_| Ok(()));

    let killed = sim.copy();
    open(&killed).unwrap();
    let passes = killed.read_bytes() as f64 / VALUE_BYTES as f64;
    assert!(passes < 2.1, "{passes}");

    let damaged = sim.copy();
    let content = damaged.content("tables.redb");
    let block = content.chunks(512).position(|it| it == [b'y'; 512]).unwrap();
    damaged.flip_bit("tables.redb", 512 * block as u64, 0);
    assert!(matches!(open(&damaged), Err(Error::Corrupt { .. })));
}
