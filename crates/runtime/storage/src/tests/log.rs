//! The files of the log alone, against the model of a log.

use super::*;
use crate::{area::Area, log::Log};
use base::RecoveredLog;

fn open(sim: &SimDisk) -> Result<(Log, RecoveredLog), Error> {
    let (log, entries) = Log::open(&Area::open(Location::Simulated(sim.clone()))?, 0)?;
    let (hard_state, snapshot) = (log.hard_state(), log.snapshot());
    Ok((log, RecoveredLog { hard_state, snapshot, entries, applied: LogIndex(0) }))
}

/// Appends entries, and sometimes truncates, compacts, or replaces an entry in the middle.
fn random_write(model: &RecoveredLog, rng: &mut Rng) -> LogWrite {
    let first = model.entries.first().map_or(1, |(index, _)| index.0);
    let len = model.entries.len() as u64;
    let (some, mut next) = (LogIndex(first + rng.below(len.max(1))), first + len);
    let mut write = LogWrite::default();
    match rng.below(5) {
        _ if len == 0 => {}
        0 => (write.truncate_from, next) = (Some(some), some.0),
        1 => write.compact = Some((some, some.0.to_le_bytes().into())),
        2 => write.entries.push((some, b"replaced".into())),
        3 => write.hard_state = Some(rng.next_u64().to_le_bytes().into()),
        _ => {}
    }
    for index in next..=next + rng.below(2) {
        // Entries of zeros must not look like sectors that were never written.
        write.entries.push((LogIndex(index), vec![rng.below(3) as u8; rng.below(1500) as usize]));
    }
    write
}

/// Writes until the power fails. Returns the log without and with the unacknowledged write.
fn write_until_crash(sim: &SimDisk, mut model: RecoveredLog, rng: &mut Rng) -> [RecoveredLog; 2] {
    sim.crash_after(rng.below(20));
    let Ok((mut log, _)) = open(sim) else { return [model.clone(), model] };
    loop {
        let (before, write) = (model.clone(), random_write(&model, rng));
        testkit::write_log(&mut model, write.clone());
        if log.append(&[write], None).is_err() {
            return [before, model];
        }
    }
}

#[test]
fn torn_end_is_cut_off_and_a_flip_is_never_taken_for_one() {
    for seed in testkit::seeds(0..8) {
        let mut rng = rng(seed);
        let (sim, mut model) = (SimDisk::new(rng.fork()), RecoveredLog::default());
        drop(open(&sim).unwrap());
        for _ in 0..150 {
            let allowed = write_until_crash(&sim, model, &mut rng);
            sim.crash(Survivors::Random);
            model = open(&sim.copy()).unwrap().1;
            assert!(allowed.contains(&model));
            for file in LOG_FILES.into_iter().filter(|file| !sim.is_empty(file)).cycle().take(8) {
                let flipped = sim.copy();
                flipped.flip_bit(file, rng.below(sim.len(file)), rng.below(8) as u8);
                assert!(matches!(open(&flipped), Err(Error::Corrupt { .. })));
            }
        }
        let sizes = LOG_FILES.map(|file| sim.len(file));
        assert!(
            sizes.iter().all(|size| (1..400_000).contains(size)),
            "compaction frees space: {sizes:?}"
        );
    }
}

/// A log with three groups of two sectors each, after its first sector.
fn three_groups() -> SimDisk {
    let sim = SimDisk::new(rng(1));
    let (mut disk, _) = Disk::open(Location::Simulated(sim.clone())).unwrap();
    (1..=3)
        .for_each(|index| disk.log.append(&[put(vec![entry(index, &"\0".repeat(600))])]).unwrap());
    sim
}

#[test]
fn each_bit_of_the_last_group_is_protected() {
    let sim = three_groups();
    for bit in 5 * 4096..7 * 4096 {
        sim.flip_bit(LOG_FILES[0], bit / 8, bit as u8);
        assert!(matches!(open(&sim), Err(Error::Corrupt { .. })), "{bit}");
        sim.flip_bit(LOG_FILES[0], bit / 8, bit as u8);
    }
    assert_eq!(open(&sim).unwrap().1.entries.len(), 3);
}

#[test]
fn lost_sector_of_an_acknowledged_group_is_damage() {
    for sector in 0..7 {
        let place = Location::Simulated(three_groups());
        let area = Area::open(place.clone()).unwrap();
        area.file(LOG_FILES[0]).unwrap().write(sector * 512, &[0; SECTOR_BYTES]).unwrap();
        assert_eq!(Log::open(&area, 0).is_ok(), sector >= 5, "only the mark protects the last");
        drop(area);
        assert!(matches!(Disk::open(place), Err(Error::Corrupt { .. })), "{sector}");
    }
}

#[test]
fn group_that_a_restart_finds_in_the_cache_becomes_durable() {
    let sim = three_groups();
    let (mut log, _) = open(&sim).unwrap();
    sim.fail_syncs(1);
    log.append(&[put(vec![entry(4, "a")])], None).unwrap_err();
    drop(log);
    assert_eq!(open(&sim).unwrap().1.entries.len(), 4);
    sim.crash(Survivors::None);
    assert_eq!(open(&sim).unwrap().1.entries.len(), 4);
}

#[test]
fn missing_first_segment_is_damage() {
    let place = Location::Simulated(three_groups());
    Area::open(place.clone()).unwrap().rename(LOG_FILES[0], LOG_FILES[1]).unwrap();
    assert!(place.is_used());
    assert!(matches!(Disk::open(place), Err(Error::Corrupt { .. })));
}
