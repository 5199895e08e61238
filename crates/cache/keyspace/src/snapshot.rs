//! Writes and loads snapshots: RDB files with all keys of a store. They are saved to disk, or sent
//! to replicas and other servers.

mod loader;
mod writer;

pub use loader::Loader;
pub use writer::SnapshotWriter;
