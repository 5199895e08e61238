//! Backup files, and disks that are created from them.

use super::*;
use testkit::Format;

fn header() -> BackupHeader {
    BackupHeader {
        created_ms: 1_795_232_695_824,
        clock: 1 << 60,
        cluster: 0xc1,
        node: 7,
        index: 77,
        program: "0.1.0".to_owned(),
    }
}

/// Backup of a disk with rows in tables 1 and 2. Only table 1 belongs to the backup.
fn backup(rows: usize) -> Vec<u8> {
    let mut all: Vec<_> = (0..rows).map(|n| row(&format!("{n:05}"), &"v".repeat(1000))).collect();
    all.push(Row { table: 2, key: b"other".into(), value: Some(b"row".into()) });
    backup_of(header(), &all)
}

fn backup_of(header: BackupHeader, rows: &[Row]) -> Vec<u8> {
    let (mut disk, _) = Disk::open(in_memory()).unwrap();
    disk.tables.apply_rows(header.index, rows).unwrap();
    let reader = disk.tables.snapshot_reader().unwrap().with_rows(|table, _| table == 1);
    let mut writer = BackupWriter::new(BackupHeader { index: 0, ..header }, reader);
    std::iter::from_fn(|| writer.next_part()).flatten().collect()
}

/// Reads a backup in chunks of this size.
fn read(bytes: &[u8], chunk: usize) -> Result<(BackupHeader, Vec<Row>), BackupError> {
    let mut decoder = BackupDecoder::default();
    let (mut found, mut rows) = (None, Vec::new());
    for chunk in bytes.chunks(chunk) {
        decoder.push(chunk);
        while let Some(part) = decoder.next_part()? {
            match part {
                BackupPart::Header(header) => found = Some(header),
                BackupPart::Rows(piece) => rows.extend(piece),
                BackupPart::Keys(_) => {}
            }
        }
    }
    decoder.finish()?;
    Ok((found.expect("a complete backup has a header"), rows))
}

/// Also covers the snapshots that nodes send to each other, because a backup contains the same
/// pieces.
#[test]
fn backups_keep_their_encoding() {
    let format: Format<(BackupHeader, Vec<Row>)> = Format {
        name: "backup",
        version_at: 8,
        encode: |(header, rows)| backup_of(header.clone(), rows),
        decode: |bytes| read(bytes, bytes.len()).map_err(|error| error.to_string()),
    };
    let samples = [(header(), Vec::new()), (header(), vec![row("a", "1"), row("b", "2")])];
    format.check(env!("CARGO_MANIFEST_DIR"), &samples);
}

#[test]
fn backup_is_read_in_chunks_of_any_size() {
    for (rows, chunks) in [(0, 1..100), (600, 9_999..10_001), (600, 1 << 20..(1 << 20) + 1)] {
        let bytes = backup(rows);
        for chunk in chunks {
            let (found, read) = read(&bytes, chunk).unwrap();
            assert_eq!((found, read.len()), (header(), rows), "{chunk}");
        }
    }
}

#[test]
fn damaged_or_incomplete_backup_is_refused() {
    let bytes = backup(2);
    for at in 0..bytes.len() {
        let mut damaged = bytes.clone();
        damaged[at] ^= 1 << (at % 8);
        assert!(read(&damaged, 1 << 20).is_err(), "byte {at}");
        assert!(read(&bytes[..at], 1 << 20).is_err(), "{at} bytes");
    }
    let more = [&bytes[..], b"x"].concat();
    let position = bytes.len() as u64;
    assert!(
        matches!(read(&more, 1 << 20), Err(BackupError::Damaged { position: at, .. }) if at == position)
    );
    let mut newer = bytes.clone();
    newer[8] = 3;
    assert_eq!(read(&newer, 1 << 20), Err(BackupError::Version { found: 3 }));
    assert_eq!(read(b"PK\x03\x04", 1 << 20), Err(BackupError::NoBackup));
    for start in ["age-encryption.org/v1\n", "-----BEGIN AGE ENCRYPTED FILE-----\n"] {
        assert_eq!(read(start.as_bytes(), 1), Err(BackupError::Encrypted));
    }
}

#[test]
fn backup_of_unreadable_disk_ends_with_reason() {
    let bytes = backup(1);
    let header = 8 + 4 + 4 + 0x31;
    let failed = [&bytes[..header], &[0xff; 4], b"the disk is corrupt"].concat();
    for chunk in 1..failed.len() {
        let reason = Err(BackupError::Failed("the disk is corrupt".to_owned()));
        assert_eq!(read(&failed, chunk), reason, "{chunk}");
    }
}

#[test]
fn new_disk_needs_an_empty_directory() {
    let path = std::env::temp_dir().join(format!("trine-restore-{}", std::process::id()));
    let place = Location::Directory(path.clone());
    let write = LogWrite { compact: Some((LogIndex(9), b"meta".into())), ..put(Vec::new()) };
    std::fs::create_dir_all(path.join("lost+found")).unwrap();
    NewDisk::create(place.clone()).unwrap().put(&[row("half", "restored")]).unwrap();
    assert_eq!(Disk::open(place.clone()).unwrap_err(), Error::Unfinished);
    let mut new = NewDisk::create(place.clone()).unwrap();
    assert!(matches!(NewDisk::create(place.clone()), Err(Error::InUse { .. })));
    new.put(&[row("a", "1")]).unwrap();
    new.finish(b"identity", ("name", b"value"), &write).unwrap();
    assert!(matches!(NewDisk::create(place.clone()), Err(Error::NotEmpty { .. })));
    let (disk, recovered) = Disk::open(place).unwrap();
    assert_eq!(recovered.identity.as_deref(), Some(b"identity".as_slice()));
    assert_eq!((recovered.log.applied, recovered.log.entries.len()), (LogIndex(9), 0));
    assert_eq!(disk.log.value("name").unwrap().as_deref(), Some(b"value".as_slice()));
    assert_eq!(disk.tables.range(&Range::all(1, 9)).unwrap(), [(b"a".into(), b"1".into())]);
    drop(disk);
    std::fs::remove_dir_all(path).unwrap();
}

fn backup_with_keys(parts: &[KeyPart]) -> Vec<u8> {
    let (mut bytes, mut writer) = (backup(0), KeyWriter::default());
    KeyWriter::announce(&mut bytes, 0);
    bytes.extend(parts.iter().flat_map(|part| writer.encode(part)));
    bytes
}

fn begin(first: u16, last: u16) -> KeyPart {
    KeyPart::Begin { cache: "default".to_owned(), slots: vec![[first, last]], keys: 1 }
}

/// The first section is abandoned.
fn key_parts() -> Vec<KeyPart> {
    let commands = KeyPart::Commands(b"*3\r\n$3\r\nSET\r\n$1\r\nb\r\n$1\r\n1\r\n".to_vec());
    vec![begin(0, 99), begin(0, 16383), commands, KeyPart::End, KeyPart::Last]
}

#[test]
fn backups_with_keys_keep_their_encoding() {
    let decode = |bytes: &[u8]| {
        let (mut decoder, mut parts) = (BackupDecoder::default(), Vec::new());
        decoder.push(bytes);
        while let Some(part) = decoder.next_part().map_err(|error| error.to_string())? {
            if let BackupPart::Keys(part) = part {
                parts.push(part);
            }
        }
        decoder.finish().map(|()| parts).map_err(|error| error.to_string())
    };
    let format: Format<Vec<KeyPart>> = Format {
        name: "backup_keys",
        version_at: 8,
        encode: |parts| backup_with_keys(parts),
        decode,
    };
    format.check(env!("CARGO_MANIFEST_DIR"), &[key_parts()]);
}

#[test]
fn backup_with_keys_is_refused_if_cut_or_damaged() {
    let bytes = backup_with_keys(&key_parts());
    assert!(read(&bytes, 7).is_ok());
    for position in 0..bytes.len() {
        assert!(read(&bytes[..position], 7).is_err(), "cut at {position}");
        for bits in [1, 3, 128] {
            let mut damaged = bytes.clone();
            damaged[position] ^= bits;
            assert!(read(&damaged, 7).is_err(), "damaged at {position}");
        }
    }
}

#[test]
fn backup_with_keys_needs_each_slot_exactly_once() {
    for (second, is_valid) in [(99, false), (100, true), (101, false)] {
        let parts = [begin(0, 99), KeyPart::End, begin(second, 16383), KeyPart::End, KeyPart::Last];
        assert_eq!(read(&backup_with_keys(&parts), 7).is_ok(), is_valid, "{second}");
    }
}
