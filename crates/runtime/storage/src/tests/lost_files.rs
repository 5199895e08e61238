//! Files of a data directory that are missing, empty, truncated or overwritten.

use super::*;
use std::{fs, path::Path};
use tempfile::TempDir;

const DAMAGES: [fn(&Path); 4] = [
    |file| fs::remove_file(file).unwrap(),
    |file| fs::write(file, []).unwrap(),
    |file| fs::write(file, &fs::read(file).unwrap()[..10]).unwrap(),
    |file| fs::write(file, vec![0; fs::read(file).unwrap().len()]).unwrap(),
];

fn open(directory: &TempDir) -> Result<(Disk, Recovered), Error> {
    Disk::open(Location::Directory(directory.path().into()))
}

fn used_directory() -> TempDir {
    let directory = TempDir::new().unwrap();
    let (mut disk, _) = open(&directory).unwrap();
    assert_eq!(disk.warning(), None);
    disk.log.append(&[put(vec![entry(1, "one")])]).unwrap();
    disk.tables.apply_rows(1, &[row("key", "value")]).unwrap();
    disk.tables.checkpoint().unwrap();
    directory
}

#[test]
fn damaged_commit_marks_cause_a_warning() {
    for damage in testkit::thinned(DAMAGES) {
        let directory = used_directory();
        damage(&directory.path().join(commit_marks::FILE));
        let (mut disk, recovered) = open(&directory).unwrap();
        assert!(disk.warning().is_some());
        assert_eq!(recovered.log.entries, [entry(1, "one")]);
        disk.tables.checkpoint().unwrap();
        drop(disk);
        assert_eq!(open(&directory).unwrap().0.warning(), None);
    }
}

#[test]
fn damaged_file_stops_the_start_and_the_rest_stays() {
    for name in [LOG_FILES[0], tables::FILE] {
        for damage in testkit::thinned(DAMAGES) {
            let directory = used_directory();
            let file = directory.path().join(name);
            let intact = fs::read(&file).unwrap();
            damage(&file);
            let error = open(&directory).unwrap_err();
            assert!(matches!(&error, Error::Corrupt { what, .. } if what == name), "{error}");
            fs::write(&file, intact).unwrap();
            let (disk, recovered) = open(&directory).unwrap();
            assert_eq!(recovered.log.entries, [entry(1, "one")]);
            assert_eq!(disk.tables.get(1, b"key"), Ok(Some(b"value".into())));
        }
    }
}

#[test]
fn lost_log_is_detected_without_commit_marks() {
    for damage in testkit::thinned(DAMAGES) {
        let directory = used_directory();
        damage(&directory.path().join(commit_marks::FILE));
        damage(&directory.path().join(LOG_FILES[0]));
        assert!(open(&directory).is_err());
    }
}
