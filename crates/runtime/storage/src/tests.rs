//! Tests on a simulated disk, a real one and in memory.

use crate::*;
use base::{LogIndex, LogRecord, LogWrite, Rng, Row};

fn in_memory() -> Location {
    Location::Memory(MemoryDisk::default())
}

mod backups;
mod basics;
mod crashes;
mod damage;
mod faults;
mod flips;
mod log;
mod lost_files;
mod snapshots;
mod space;

impl Disk {
    /// Both halves of installing a snapshot.
    fn finish_install(&mut self, index: u64, snapshot: &[u8]) -> Result<(), Error> {
        self.tables.install(index, snapshot)?;
        self.log.install(index, snapshot)
    }

    fn has_room(&self) -> bool {
        self.reserve().renew();
        self.reserve().is_held()
    }
}

pub(crate) fn rng(seed: u64) -> Rng {
    Rng::from_seed(testkit::seed_bytes(seed))
}

pub(crate) fn entry(index: u64, text: &str) -> LogRecord {
    (LogIndex(index), text.into())
}

pub(crate) fn row(key: &str, value: &str) -> Row {
    Row { table: 1, key: key.into(), value: Some(value.into()) }
}

pub(crate) fn put(entries: Vec<LogRecord>) -> LogWrite {
    LogWrite { entries, hard_state: Some(b"hard".into()), ..LogWrite::default() }
}
