use super::*;
use crate::{DiskWorkers, RecoverError, Survivor};
use storage::{SimDisk, Survivors};

/// Backup in format version 1, from a cluster that had used every kind of replicated state.
const BACKUP: &[u8] = include_bytes!("backup-v1.trine");
const OUTDATED: &[u8] =
    include_bytes!("../../../../../../tests/upgrade/backups/0.3.0-unfinalized.backup");
/// A time after the backup.
const NOW: Now = Now { unix_ms: 1_900_000_000_000, ..Now::START };

const FATES: [Survivors; 4] =
    [Survivors::None, Survivors::All, Survivors::TornLast, Survivors::Random];

fn restore(disk: &SimDisk) -> Result<(BackupSummary, RestoredNode), RestoreError> {
    restore_backup(
        BACKUP,
        None,
        Location::Simulated(disk.clone()),
        Engine::Raft,
        NOW,
        &mut Rng::from_seed([2; 32]),
    )
}

/// Checks that a node can start with the restored state.
fn check(disk: &SimDisk, restored: RestoredNode) {
    let opened = DiskWorkers::open(Location::Simulated(disk.clone())).expect("a complete disk");
    assert!(opened.clock_high_water.unix_ms() > NOW.unix_ms);
    let identity = opened.recovered.identity.expect("it is stored with the log");
    let identity = Identity::decode(&identity).expect("it is complete");
    assert_eq!((identity.node, identity.secret), (restored.node, None));
    assert_eq!(identity.formation.cluster(), Some(restored.cluster));
    let log = consensus::log_summary(opened.recovered.log).expect("a valid log");
    let log = log.expect("it was written");
    assert_eq!((log.last, log.sole_voter), (restored.index, Some(restored.node)));
}

#[test]
fn backup_of_version_1_can_be_restored() {
    let summary = verify_backup(BACKUP).expect("it is complete");
    let expected = BackupCounts {
        configs: 2,
        gray_versions: 1,
        config_changes: 4,
        users: 2,
        api_tokens: 0,
        namespaces: 1,
        services: 2,
        persistent_instances: 1,
        locks: 1,
    };
    assert_eq!(summary.counts, expected);
    let disk = SimDisk::new(Rng::from_seed([1; 32]));
    let (found, restored) = restore(&disk).expect("an empty disk");
    assert_eq!(found, summary);
    check(&disk, restored);
    let again = restore(&disk).expect_err("it is in use");
    assert!(matches!(again, RestoreError::Disk(storage::Error::NotEmpty { .. })), "{again}");
}

#[test]
fn hybrid_clock_stays_ahead_after_a_restore() {
    let header = verify_backup(BACKUP).expect("it is complete").header;
    let ahead =
        BackupHeader { clock: HybridTime::from_unix_ms(header.created_ms + 60_000).0, ..header };
    assert!(clock_after(&ahead, NOW).unix_ms() > NOW.unix_ms + 60_000);
}

#[test]
fn damaged_backup_leaves_no_usable_disk() {
    let mut damaged = BACKUP.to_vec();
    let last = damaged.len() - 1;
    damaged[last] ^= 1;
    let disk = SimDisk::new(Rng::from_seed([1; 32]));
    let place = || Location::Simulated(disk.clone());
    let rng = &mut Rng::from_seed([2; 32]);
    let refused = restore_backup(&damaged[..], None, place(), Engine::Raft, NOW, rng)
        .expect_err("it is damaged");
    assert!(refused.to_string().contains("it is damaged at byte"), "{refused}");
    assert!(matches!(DiskWorkers::open(place()), Err(storage::Error::Unfinished)));
    restore(&disk).expect("the incomplete files are replaced");
}

/// A power cut at any moment of a restore has one of two results. Either the disk is complete, or a
/// node refuses to start with it and the next restore succeeds.
#[test]
fn restore_crash_leaves_complete_or_refused_disk() {
    let mut outcomes = [0, 0];
    for (cut, fate) in testkit::thinned(0..).zip(FATES.into_iter().cycle()) {
        let disk = SimDisk::new(Rng::from_seed([1; 32]));
        disk.crash_after(cut);
        let is_done = restore(&disk).is_ok();
        disk.crash(fate);
        match DiskWorkers::open(Location::Simulated(disk.copy())) {
            Ok(opened) => {
                assert!(opened.recovered.identity.is_some(), "after {cut} operations, {fate:?}");
                outcomes[0] += 1;
            }
            Err(storage::Error::Unfinished) => {
                assert!(!is_done, "a completed restore is lost");
                let (_, restored) = restore(&disk).expect("the second run");
                check(&disk, restored);
                outcomes[1] += 1;
            }
            Err(other) => panic!("after {cut} operations, {fate:?}: {other}"),
        }
        if is_done {
            break;
        }
    }
    assert!(outcomes.iter().all(|count| *count > 0), "{outcomes:?}");
}

#[test]
fn outdated_backup_becomes_a_supported_disk() {
    let place = Location::Simulated(SimDisk::new(Rng::from_seed([1; 32])));
    let rng = &mut Rng::from_seed([2; 32]);
    let (summary, _) =
        restore_backup(OUTDATED, None, place.clone(), Engine::Raft, NOW, rng).expect("restored");
    assert_eq!(verify_backup(OUTDATED).expect("valid"), summary);
    DiskWorkers::open(place).expect("not outdated");
}

#[test]
fn outdated_disk_is_refused_without_a_write() {
    for has_crashed in [false, true] {
        let sim = SimDisk::new(Rng::from_seed([1; 32]));
        let place = || Location::Simulated(sim.clone());
        let (mut disk, _) = storage::Disk::open(place()).expect("an empty disk");
        let mut backup = BackupReader::new(OUTDATED);
        while let Some(part) = backup.next_part().expect("it is complete") {
            if let BackupPart::Rows(rows) = part {
                disk.tables.apply_rows(1, &rows).expect("room");
            }
        }
        disk.tables.checkpoint().expect("room");
        if has_crashed {
            sim.crash(Survivors::All);
        }
        drop(disk);

        let operations = sim.operations();
        assert!(matches!(DiskWorkers::open(place()), Err(storage::Error::Outdated)));
        let recovery = Survivor::open(place());
        assert!(matches!(recovery, Err(RecoverError::Disk(storage::Error::Outdated))));
        assert_eq!(sim.operations(), operations);
    }
}
