use super::*;
use proptest::prelude::*;
use std::{collections::BTreeMap, ops::Bound};

#[test]
fn appended_and_checkpointed_data_survives_power_failure() {
    let sim = SimDisk::new(rng(1));
    let (mut disk, fresh) = Disk::open(Location::Simulated(sim.clone())).unwrap();
    assert_eq!(fresh, Recovered::default());
    disk.log.append(&[put(vec![entry(1, "a"), entry(2, "b")])]).unwrap();
    disk.log.set_identity(b"n7").unwrap();
    disk.tables.apply_rows(1, &[row("k", "v")]).unwrap();
    assert_eq!(disk.tables.checkpoint().unwrap(), 1);
    disk.tables.apply_rows(2, &[row("k", "w")]).unwrap();
    assert_eq!(disk.tables.get(1, b"k").unwrap().unwrap(), b"w");

    sim.crash(Survivors::None);
    let (disk, recovered) = Disk::open(Location::Simulated(sim)).unwrap();
    assert_eq!(recovered.log.entries, vec![entry(1, "a"), entry(2, "b")]);
    assert_eq!(recovered.log.hard_state.as_deref(), Some(b"hard".as_slice()));
    assert_eq!(recovered.identity.as_deref(), Some(b"n7".as_slice()));
    assert_eq!(recovered.log.applied, LogIndex(1), "the second row was not checkpointed");
    assert_eq!(disk.tables.get(1, b"k").unwrap().unwrap(), b"v");
}

#[test]
fn data_directory_is_exclusive_and_keeps_its_data() {
    let path = std::env::temp_dir().join(format!("trine-storage-{}", std::process::id()));
    let (mut disk, fresh) = Disk::open(Location::Directory(path.clone())).unwrap();
    assert_eq!(fresh, Recovered::default());
    let second = Disk::open(Location::Directory(path.clone()));
    assert!(matches!(second, Err(Error::InUse { .. })), "{second:?}");
    disk.log.append(&[put(vec![entry(1, "a")])]).unwrap();
    disk.tables.apply_rows(1, &[row("k", "v")]).unwrap();
    disk.tables.checkpoint().unwrap();
    disk.tables.begin_warm_start().unwrap();
    disk.tables.append_warm_start(b"clients").unwrap();
    disk.tables.finish_warm_start().unwrap();
    disk.tables.append_warm_start(b"and more").unwrap();
    assert!(disk.has_room());
    drop(disk);
    let (disk, recovered) = Disk::open(Location::Directory(path.clone())).unwrap();
    assert_eq!(recovered.log.entries, [entry(1, "a")]);
    assert_eq!(recovered.log.applied, LogIndex(1));
    assert_eq!(disk.tables.read_warm_start().unwrap(), [&b"clients"[..], b"and more"]);
    assert!(std::fs::metadata(path.join("reserve")).unwrap().len() > RESERVE_BYTES);
    drop(disk);
    std::fs::remove_dir_all(path).unwrap();
}

#[test]
fn memory_disk_keeps_data_across_reopen() {
    let (mut disk, _) = Disk::open(in_memory()).unwrap();
    disk.log.append(&[put(vec![entry(1, "a")])]).unwrap();
    disk.tables.apply_rows(1, &[row("k", "v")]).unwrap();
    disk.tables.checkpoint().unwrap();
    assert_eq!(disk.tables.reopen(), Ok(1));
    assert_eq!(disk.log.reopen().unwrap(), [entry(1, "a")]);
    assert_eq!(disk.tables.get(1, b"k").unwrap().unwrap(), b"v");
}

#[test]
fn appended_writes_share_one_fsync() {
    let sim = SimDisk::new(rng(1));
    let (mut disk, _) = Disk::open(Location::Simulated(sim.clone())).unwrap();
    let before = sim.syncs();
    for group in 0..100 {
        let writes: Vec<_> = (1..=32).map(|i| put(vec![entry(group * 32 + i, "a")])).collect();
        disk.log.append(&writes).unwrap();
    }
    assert_eq!(sim.syncs() - before, 100);
}

#[test]
fn ranges_work_in_both_directions_within_one_table() {
    let (mut disk, _) = Disk::open(in_memory()).unwrap();
    let rows: Vec<_> = [(0, "z"), (1, "a"), (1, "b"), (1, "c"), (2, "a"), (255, "a"), (255, "b")]
        .into_iter()
        .map(|(table, key)| Row { table, key: key.into(), value: Some(key.into()) })
        .collect();
    disk.tables.apply_rows(1, &rows).unwrap();
    let keys = |range: Range| -> String {
        let rows = disk.tables.range(&range).unwrap();
        rows.into_iter().map(|(key, _)| key[0] as char).collect()
    };
    let all = |table| Range::all(table, 10);
    let from = |key: &str| Bound::Included(key.into());
    assert_eq!(keys(all(1)), "abc");
    assert_eq!(keys(all(255)), "ab");
    assert_eq!(keys(all(3)), "");
    assert_eq!(keys(Range { limit: 2, reverse: true, ..all(1) }), "cb");
    assert_eq!(keys(Range { from: from("b"), ..all(1) }), "bc");
    assert_eq!(keys(Range { until: Bound::Excluded("b".into()), ..all(1) }), "a");
    assert_eq!(keys(Range { from: from("c"), until: from("a"), ..all(1) }), "", "no panic");
    let nothing = Bound::Excluded(b"b".to_vec());
    assert_eq!(keys(Range { from: nothing.clone(), until: nothing, ..all(1) }), "", "no panic");
}

#[test]
fn data_directory_permissions_are_restricted_to_owner() {
    use std::{fs, os::unix::fs::PermissionsExt};
    let path = std::env::temp_dir().join(format!("trine-modes-{}", std::process::id()));
    let mode = |path: &std::path::Path| fs::metadata(path).unwrap().permissions().mode() & 0o777;
    drop(Disk::open(Location::Directory(path.clone())).unwrap());
    let files: Vec<_> = fs::read_dir(&path).unwrap().map(|entry| entry.unwrap().path()).collect();
    assert!(files.len() > 1 && files.iter().all(|file| mode(file) == 0o600), "{files:?}");
    assert_eq!(mode(&path), 0o700);
    // Simulates a directory that an older version created with wider permissions.
    fs::set_permissions(&path, fs::Permissions::from_mode(0o755)).unwrap();
    for file in &files {
        fs::set_permissions(file, fs::Permissions::from_mode(0o644)).unwrap();
    }
    drop(Disk::open(Location::Directory(path.clone())).unwrap());
    assert_eq!(mode(&path), 0o700);
    assert!(files.iter().all(|file| mode(file) == 0o600), "{files:?}");
    fs::remove_dir_all(&path).unwrap();
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(testkit::cases(4, 32)))]

    #[test]
    fn rows_behave_like_a_sorted_map(changes: Vec<(u8, Vec<u8>, Option<Vec<u8>>)>) {
        let (mut disk, _) = Disk::open(in_memory()).unwrap();
        let mut model = BTreeMap::new();
        for (n, (table, key, value)) in changes.into_iter().enumerate() {
            let table = table % 3;
            let row = Row { table, key: key.clone(), value: value.clone() };
            disk.tables.apply_rows(n as u64 + 1, &[row]).unwrap();
            match value {
                Some(value) => model.insert((table, key), value),
                None => model.remove(&(table, key)),
            };
        }
        for table in 0..3 {
            let served = disk.tables.range(&Range::all(table, usize::MAX)).unwrap();
            let wanted: Vec<_> = model
                .iter()
                .filter(|((of, _), _)| *of == table)
                .map(|((_, key), value)| (key.clone(), value.clone()))
                .collect();
            prop_assert_eq!(served, wanted);
        }
    }
}

#[test]
fn memory_outlives_its_disk_and_has_one_user() {
    let memory = in_memory();
    let (mut disk, _) = Disk::open(memory.clone()).unwrap();
    disk.log.set_identity(b"n1").unwrap();
    assert!(matches!(Disk::open(memory.clone()), Err(Error::InUse { .. })));
    drop(disk);
    assert_eq!(Disk::open(memory).unwrap().1.identity.as_deref(), Some(&b"n1"[..]));
}
