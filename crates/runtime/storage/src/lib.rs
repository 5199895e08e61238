//! Persistent storage of one node: the Raft log with its hard state, and tables with the replicated
//! state (configs, users, locks, …).
//!
//! # Problem
//!
//! Acknowledged data must survive a power failure. Damaged data must be detected before the node
//! serves it or votes with it.
//!
//! # Files
//!
//! * `log-4a`, `log-4b`: the two append-only segments of the log. Many log writes share one fsync.
//! * `tables.redb`: the state tables. They are durable at checkpoints only, because they can be
//!   rebuilt from the log. After a crash the node restores the last checkpoint and applies the log
//!   from there.
//! * `hint`: the warm-start snapshot, a copy of the service registry with which a restarted node
//!   serves clients sooner. The node also starts without it. It consists of pieces with a checksum
//!   each, written without fsync. A new snapshot is written under another name and renamed when it
//!   is complete.
//! * `witness`: the commit marks. They record the latest commit of the log and of the tables, so
//!   that a lost commit is detected at start.
//!
//! # Backups
//!
//! A backup file contains the state tables at one log index ([`BackupWriter`], [`BackupDecoder`]).
//! [`NewDisk`] creates the files of a new node from it.
//!
//! # Invariants
//!
//! * acknowledged(append) ⇒ recovered(append), after a crash at any write or fsync.
//! * recovered.entries has no gaps and starts at `compacted + 1`.
//! * after a crash, the rows and `applied` are those of a single checkpoint.
//! * acknowledged(append) ⇒ recovered(append) or an error, after any single bit flip while the node
//!   was down. This also holds after a power failure.
//! * a value is only returned if the checksum of its key and value is correct.
//! * the tables open, and a snapshot or backup gets its last piece, only if the rows match the
//!   count and checksum that were maintained with the writes.
//! * after a failed fsync, no change of the log or the tables begins until the node restarts.
//! * rows of an incomplete snapshot are never returned.
//! * a backup is either restored completely, or [`Disk::open`] refuses the files.
//!
//! # Left out
//!
//! Encryption at rest, wiping of freed pages, and concurrent writers of a file: one thread owns the
//! [`LogStore`], and one the [`TableStore`].
#![forbid(unsafe_code)]

mod area;
mod backend;
mod backup;
mod commit_marks;
mod damage;
mod database;
mod disk;
mod error;
mod log;
mod log_store;
mod overlay;
mod preview;
mod record;
mod restore;
mod sim_disk;
mod snapshot;
mod stopped;
mod table_store;
mod tables;
mod warm_start;

pub use area::{Location, MemoryDisk, RESERVE_BYTES};
pub use backup::{
    BACKUP_VERSION, BackupDecoder, BackupError, BackupHeader, BackupPart, BackupWriter, KeyPart,
    KeyWriter, STATE_BACKUP_VERSION, SavedKeys,
};
pub use damage::Damage;
pub use database::FORMAT_VERSION;
pub use disk::{Disk, IDENTITY, Recovered, Reserve};
pub use error::Error;
pub use log::{LOG_FILES, StoredLog};
pub use log_store::LogStore;
pub use preview::Preview;
pub use record::unseal;
pub use restore::NewDisk;
pub use sim_disk::{SECTOR_BYTES, SimDisk, Survivors};
pub use snapshot::{PIECE_BYTES, PIECE_BYTES_MAX, SnapshotReader};
pub use stopped::StoppedDisk;
pub use table_store::TableStore;
pub use tables::{KeyValue, Range, TABLES_CACHE_BYTES};
pub use warm_start::WARM_START_BYTES_MAX;

#[cfg(test)]
mod tests;
