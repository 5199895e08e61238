//! Files in which a store of the cache keeps its keys: the append-only directory of Redis 7.
//!
//! ```text
//!  appendonlydir/appendonly.aof.manifest       list of the files below
//!  appendonlydir/appendonly.aof.3.base.rdb     all keys at one moment
//!  appendonlydir/appendonly.aof.7.incr.aof     the log since that moment
//!  aof-watermark                               durable length of the last log
//!  dump.rdb                                    all keys when BGSAVE was last called
//!  dump.rdb.receipt                            tells that file from one that was copied in
//! ```
//!
//! Redis 7 and Valkey can load these files, and [`Recovery`] can load the files of Redis and
//! Valkey. In addition, the logs that [`LogWriter`] writes have checksums, in lines that Redis
//! skips as comments. The checksums distinguish the effects of a power failure from other damage.
//! After a power failure, recovery removes the incomplete end of the log. Recovery refuses a log
//! with any other damage, and one that is shorter than the manifest or the watermark says.
//!
//! The crate has no threads and no clock. The caller decides when to call [`LogWriter::sync`]. To
//! rewrite the log, the caller writes a new base file with [`BaseWriter`], while commands are still
//! being appended.
//!
//! Source: `aof.c` of Redis 7.0.15, and the documentation "Redis persistence".
#![forbid(unsafe_code)]

mod appender;
mod base;
mod block;
mod directory;
mod error;
mod foreign;
mod ignored;
mod log_file;
mod lost_and_found;
mod manifest;
mod recovery;
mod watermark;
mod writer;

pub use appender::Appender;
pub use base::{BaseWriter, remove_incomplete_base, remove_incomplete_dump};
pub use directory::{Directory, LogFile, RealDirectory};
pub use error::Error;
pub use foreign::ForeignFiles;
pub use ignored::ignored_files;
pub use lost_and_found::SetAside;
pub use recovery::{Progress, Recovery};
pub use writer::LogWriter;

use std::{
    ffi::OsStr,
    fs::File,
    io::{BufRead, BufReader},
    path::{Path, PathBuf},
};

/// File with the keys of the last `BGSAVE`.
pub const DUMP: &str = "dump.rdb";
/// Single append-only file of Redis before version 7.
const OLD_LOG: &str = "appendonly.aof";
/// Path of the manifest. The names of the other files in its directory also begin with
/// `appendonly.aof`.
const MANIFEST: &str = "appendonlydir/appendonly.aof.manifest";

/// Whether the directory of a store has files from which [`Recovery`] would load keys.
#[must_use]
pub fn has_files(directory: &Path) -> bool {
    [MANIFEST, OLD_LOG, DUMP].iter().any(|name| directory.join(name).exists())
}

/// Whether the directory of a store has a snapshot, or a log with any command. A file that cannot
/// be read counts, too.
#[must_use]
pub fn has_writes(directory: &Path) -> bool {
    let has_commands = |path: PathBuf| {
        let Ok(file) = File::open(path) else { return true };
        BufReader::new(file).split(b'\n').any(|line| !line.is_ok_and(|line| line.starts_with(b"#")))
    };
    let has_content = |path: PathBuf| match path.extension().and_then(OsStr::to_str) {
        Some("rdb") => true,
        Some("aof") => has_commands(path),
        _ => false,
    };
    let listed = directory.join("appendonlydir").read_dir().into_iter().flatten().flatten();
    [OLD_LOG, DUMP].iter().any(|name| directory.join(name).exists())
        || listed.map(|entry| entry.path()).any(has_content)
}

/// Returns the path of a file in the append-only directory.
fn listed(name: &str) -> String {
    format!("appendonlydir/{name}")
}
