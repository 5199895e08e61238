//! Files of a stopped node with flipped bits. The first byte selects the file. Each following three
//! bytes are an offset and a mask of bits to flip. Reading must return the written data or an
//! error.
#![no_main]
#![forbid(unsafe_code)]

use base::{LogIndex, LogWrite, Rng, Row};
use std::sync::{Once, OnceLock};
use storage::{Disk, Error, Location, Range, Recovered, SimDisk};

const FILES: [&str; 4] = ["log-4a", "tables.redb", "witness", "hint"];

type Contents = (Recovered, Vec<storage::KeyValue>, Vec<Vec<u8>>);

libfuzzer_sys::fuzz_target!(|data: &[u8]| {
    static QUIET: Once = Once::new();
    // redb panics on some kinds of damage, and `storage` converts the panic to an error. Only
    // uncaught panics count here.
    QUIET.call_once(|| std::panic::set_hook(Box::new(|_| {})));
    static IMAGE: OnceLock<(SimDisk, Contents)> = OnceLock::new();
    let (image, written) = IMAGE.get_or_init(|| {
        let image = write();
        let contents = read(image.copy()).expect("nothing was changed yet");
        (image, contents)
    });
    let Some((file, patches)) = data.split_first() else { return };
    let file = FILES[usize::from(*file) % FILES.len()];
    let disk = image.copy();
    let len = disk.len(file);
    for [low, high, flips] in patches.as_chunks().0 {
        // Files of redb are long, and their first bytes are the most important ones.
        let offset = u64::from(u16::from_le_bytes([*low, *high]));
        let offset = if offset < 4096 { offset } else { offset * len / 65_536 };
        for bit in (0..8).filter(|bit| flips >> bit & 1 == 1) {
            disk.flip_bit(file, offset, bit);
        }
    }
    if let Ok((recovered, rows, hint)) = read(disk) {
        assert_eq!((&recovered, &rows), (&written.0, &written.1), "{file}");
        // If a warm-start snapshot is damaged, the pieces before the damage may still be returned.
        assert!(written.2.starts_with(&hint), "{file}");
    }
});

fn read(disk: SimDisk) -> Result<Contents, Error> {
    let (disk, recovered) = Disk::open(Location::Simulated(disk))?;
    let rows = disk.tables.range(&Range::all(16, usize::MAX))?;
    let hint = disk.tables.read_warm_start().expect("no fsync fails");
    Ok((recovered, rows, hint))
}

fn write() -> SimDisk {
    let image = SimDisk::new(Rng::from_seed([7; 32]));
    let (mut disk, _) = Disk::open(Location::Simulated(image.clone())).expect("it is new");
    let entry = |index: u64| (LogIndex(index), vec![index as u8; 40]);
    let write = LogWrite {
        entries: (1..9).map(entry).collect(),
        hard_state: Some(b"hard state".to_vec()),
        ..LogWrite::default()
    };
    let row = |number: u8| Row { table: 16, key: vec![number; 9], value: Some(vec![number; 90]) };
    disk.log.append(&[write]).expect("there is room");
    disk.tables.apply_rows(8, &(0..20).map(row).collect::<Vec<Row>>()).expect("there is room");
    disk.tables.checkpoint().expect("there is room");
    disk.tables.begin_warm_start().expect("there is room");
    for piece in [&b"a hint"[..], b"goes on"] {
        disk.tables.append_warm_start(piece).expect("there is room");
    }
    disk.tables.finish_warm_start().expect("there is room");
    drop(disk);
    image
}
