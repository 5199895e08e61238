//! Disk errors while the node is running.

use super::*;

#[test]
fn failed_fsync_blocks_all_later_writes() {
    let sim = SimDisk::new(rng(1));
    let (mut disk, _) = Disk::open(Location::Simulated(sim.clone())).unwrap();
    disk.log.append(&[put(vec![entry(1, "a")])]).unwrap();
    sim.fail_syncs(1);
    let failed = disk.log.append(&[put(vec![entry(2, "b")])]);
    assert!(matches!(failed, Err(Error::SyncFailed { file: "log-4a", .. })), "{failed:?}");
    let before = sim.operations();
    assert_eq!(
        disk.log.append(&[put(vec![entry(2, "b")])]),
        failed,
        "although the disk would work again"
    );
    assert_eq!(disk.tables.apply_rows(1, &[row("k", "v")]), failed, "the other file as well");
    assert_eq!(disk.tables.checkpoint(), failed.clone().map(|()| 0));
    assert_eq!(disk.log.set_identity(b"n1"), failed);
    assert_eq!(disk.log.reopen().map(drop), failed);
    assert_eq!(disk.tables.reopen().map(drop), failed);
    assert_eq!(sim.operations(), before, "nothing was written");
    drop(disk);
    sim.crash(Survivors::All);
    let (_, recovered) = Disk::open(Location::Simulated(sim)).unwrap();
    assert_eq!(recovered.log.entries, [entry(1, "a")], "the acknowledged entry survived");
}

#[test]
fn failed_checkpoint_fsync_blocks_log_appends() {
    let sim = SimDisk::new(rng(1));
    let (mut disk, _) = Disk::open(Location::Simulated(sim.clone())).unwrap();
    disk.tables.apply_rows(1, &[row("k", "v")]).unwrap();
    sim.fail_syncs(1);
    let failed = disk.tables.checkpoint();
    assert!(matches!(failed, Err(Error::SyncFailed { file: "tables.redb", .. })), "{failed:?}");
    assert!(disk.log.append(&[put(vec![entry(1, "a")])]).is_err());
}

#[test]
fn full_disk_uses_the_reserve_first() {
    let sim = SimDisk::new(rng(1));
    let (mut disk, _) = Disk::open(Location::Simulated(sim.clone())).unwrap();
    assert!(disk.has_room());
    sim.fill();
    disk.log.append(&[put(vec![entry(1, "a")])]).expect("the write uses the reserve");
    assert!(!disk.has_room(), "the node must reject writes");
    sim.free();
    assert!(disk.has_room(), "the reserve is held again");
}

#[test]
fn full_disk_without_reserve_recovers_without_restart() {
    let sim = SimDisk::new(rng(1));
    let (mut disk, _) = Disk::open(Location::Simulated(sim.clone())).unwrap();
    disk.log.append(&[put(vec![entry(1, "a")])]).unwrap();
    disk.tables.apply_rows(1, &[row("k", "v")]).unwrap();
    disk.tables.checkpoint().unwrap();
    sim.fill_with_reserve();
    let full = disk.log.append(&[put(vec![entry(2, "b")])]);
    assert_eq!(full, Err(Error::Full { file: "log-4a" }));
    assert!(!disk.has_room());
    assert_eq!(disk.log.append(&[put(vec![entry(2, "b")])]), full, "until it is reopened");
    let again = disk.log.reopen();
    assert!(matches!(again, Err(Error::Full { .. })), "still no space: {again:?}");
    assert!(matches!(disk.log.append(&[put(vec![entry(2, "b")])]), Err(Error::Full { .. })));
    sim.free();
    assert_eq!(disk.log.reopen().unwrap(), [entry(1, "a")], "the unacknowledged entry is lost");
    assert_eq!(disk.tables.reopen(), Ok(1));
    disk.log.append(&[put(vec![entry(2, "c")])]).unwrap();
    assert_eq!(disk.tables.get(1, b"k").unwrap().unwrap(), b"v");
    assert!(disk.has_room());
}

#[test]
fn disk_full_at_any_write_keeps_acknowledged_data() {
    for at in 0..40 {
        let sim = SimDisk::new(rng(at));
        let (mut disk, _) = Disk::open(Location::Simulated(sim.clone())).unwrap();
        let mut acknowledged = 0;
        for index in 1..=40 {
            if index == at + 1 {
                sim.fill_with_reserve();
            }
            let bytes = "z".repeat(3000 * (at % 3) as usize);
            match disk.log.append(&[put(vec![entry(index, &bytes)])]) {
                Ok(()) => acknowledged = index,
                Err(Error::Full { .. }) => break,
                Err(error) => panic!("{error}"),
            }
        }
        sim.free();
        assert_eq!(disk.log.reopen().unwrap().len() as u64, acknowledged);
    }
}

#[test]
fn warm_start_snapshot_is_read_up_to_first_damage() {
    let sim = SimDisk::new(rng(1));
    let (mut disk, _) = Disk::open(Location::Simulated(sim.clone())).unwrap();
    assert!(disk.tables.append_warm_start(b"to nothing").is_err());
    assert!(disk.tables.read_warm_start().unwrap().is_empty());
    disk.tables.begin_warm_start().unwrap();
    disk.tables.append_warm_start(&[7; 5000]).unwrap();
    assert!(disk.tables.read_warm_start().unwrap().is_empty(), "an incomplete snapshot was served");
    disk.tables.finish_warm_start().unwrap();
    disk.tables.append_warm_start(b"short").unwrap();
    assert_eq!(disk.tables.read_warm_start().unwrap(), [vec![7; 5000], b"short".to_vec()]);
    disk.tables.begin_warm_start().unwrap();
    disk.tables.append_warm_start(b"new").unwrap();
    assert_eq!(
        disk.tables.read_warm_start().unwrap().len(),
        2,
        "the previous snapshot remains until the new one is complete"
    );
    disk.tables.finish_warm_start().unwrap();
    assert_eq!(disk.tables.read_warm_start().unwrap(), [b"new"]);
    for _ in 0..2 {
        disk.tables.append_warm_start(&[8; 5000]).unwrap();
    }
    sim.flip_bit("hint", 5100, 1);
    assert_eq!(disk.tables.read_warm_start().unwrap(), [b"new".to_vec(), vec![8; 5000]]);
    sim.flip_bit("hint", 5, 1);
    assert!(disk.tables.read_warm_start().unwrap().is_empty());
    sim.flip_bit("hint", 5, 1);
    sim.flip_bit("hint", 5100, 1);
    drop(disk);
    for seed in 0..20 {
        let torn = sim.copy();
        for _ in 0..seed {
            torn.crash(Survivors::None);
        }
        torn.crash(Survivors::TornLast);
        let (disk, _) = Disk::open(Location::Simulated(torn)).unwrap();
        let all = [b"new".to_vec(), vec![8; 5000], vec![8; 5000]];
        assert!(
            all.starts_with(&disk.tables.read_warm_start().unwrap()),
            "an incomplete piece was served"
        );
    }
}

#[test]
fn power_loss_leaves_the_old_or_new_warm_start_snapshot() {
    let write = |disk: &mut Disk, piece: &[u8]| {
        disk.tables.begin_warm_start()?;
        disk.tables.append_warm_start(piece)?;
        disk.tables.append_warm_start(piece)?;
        disk.tables.finish_warm_start()
    };
    for operations in 0..10 {
        let sim = SimDisk::new(rng(1));
        let open = || Disk::open(Location::Simulated(sim.clone())).unwrap().0;
        write(&mut open(), b"old").unwrap();
        sim.crash(Survivors::All);
        let mut disk = open();
        sim.crash_after(operations);
        let is_written = write(&mut disk, b"new").is_ok();
        assert!(is_written || operations < 9, "the test must reach the last operation");
        sim.crash(Survivors::None);
        drop(disk);
        let pieces = open().tables.read_warm_start().unwrap();
        assert!(pieces == [b"old"; 2] || pieces == [b"new"; 2], "{operations}: {pieces:?}");
    }
}

#[test]
fn file_with_unknown_format_version_is_rejected() {
    let sim = SimDisk::new(rng(1));
    drop(Disk::open(Location::Simulated(sim.clone())).unwrap());
    database::pretend_format(&sim, 9);
    let error = Disk::open(Location::Simulated(sim)).unwrap_err();
    assert_eq!(error, Error::Version { file: "tables.redb", found: 9, known: FORMAT_VERSION });
    assert!(error.to_string().contains("start the version that wrote it"));
}

/// Replaying the log of an older build would make nodes diverge, because each begins at another
/// checkpoint.
#[test]
fn directory_of_older_build_is_refused_untouched() {
    let directory = tempfile::tempdir().unwrap();
    for name in ["lock", "raft.redb"] {
        std::fs::write(directory.path().join(name), "").unwrap();
    }
    let error = Disk::open(Location::Directory(directory.path().to_owned())).unwrap_err();
    assert_eq!(error, Error::Outdated);
    let files = std::fs::read_dir(directory.path()).unwrap();
    let sizes: Vec<u64> = files.map(|file| file.unwrap().metadata().unwrap().len()).collect();
    assert_eq!(sizes, [0, 0]);
}

#[test]
fn tables_of_the_first_format_are_refused() {
    let sim = SimDisk::new(rng(1));
    drop(Disk::open(Location::Simulated(sim.clone())).unwrap());
    database::pretend_format(&sim, 1);
    assert_eq!(Disk::open(Location::Simulated(sim)).unwrap_err(), Error::Outdated);
}
