use keyspace::LogError;
use rdb::FileError;
use std::io;

/// Reason why the files of a store cannot be read or written.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The operating system refuses an operation.
    #[error("{file}: {source}")]
    Io {
        /// Path in the directory of the store.
        file: String,
        /// Error from the operating system.
        source: io::Error,
    },
    /// `lost+found` holds a copy that must not be deleted yet.
    #[error(
        "{file} has the keys of an earlier loss: save them, and run `trine cache acknowledge-loss`"
    )]
    Protected {
        /// Path in the directory of the store.
        file: String,
    },
    /// The manifest is malformed, or names a file outside its directory.
    #[error("{file}, line {line}: {reason}")]
    Manifest {
        /// Path of the manifest.
        file: String,
        /// Number of the line, counted from 1.
        line: usize,
        /// What is wrong with the line.
        reason: &'static str,
    },
    /// Base files or logs exist, but the manifest is missing.
    #[error("{file} is there, but the manifest `appendonly.aof.manifest` is missing: copy it, too")]
    Unlisted {
        /// Path in the directory of the store.
        file: String,
    },
    /// The manifest is truncated or was changed, so it may not list all files.
    #[error(
        "{manifest} is damaged: {0}. No file was changed. Restore the manifest, or write it again: see \"Repair damaged files\" in the manual",
        manifest = crate::MANIFEST
    )]
    DamagedManifest(String),
    /// The caller needs a mark, but the keys have none.
    #[error(
        "its files have keys of another mode, which a cache with replicas or shards would delete: start that mode, and \
         move the keys with `trine backup`"
    )]
    Unmarked,
    /// The caller cannot use the settings that it keeps beside the keys.
    #[error("{0}")]
    Settings(String),
    /// The caller has only database 0, but the files have keys in this one.
    #[error(
        "its files have keys in database {0}, and a sharded cache has only database 0: start the mode single, and move or delete them"
    )]
    OtherDatabase(keyspace::Database),
    /// An RDB snapshot is damaged, or contains something that the cache does not support.
    #[error("{file}: {source}")]
    Keys {
        /// Path in the directory of the store.
        file: String,
        /// Reason and position.
        source: FileError,
    },
    /// A log contains a command that the cache does not support, or that fails.
    #[error("{file}: {source}, at byte {offset}")]
    Command {
        /// Path in the directory of the store.
        file: String,
        /// Position of the command, or of the transaction or block that contains it.
        offset: u64,
        /// The command, and why it fails.
        source: LogError,
    },
    /// A log lacks bytes that were durable, which no crash can cause.
    #[error(
        "{file} is cut off or damaged at byte {intact}, but {synced} bytes were durable: writes are missing. No file was \
         changed. In a copy of a running store, delete `aof-watermark`. Otherwise restore the file, or \
         accept the loss: see \"Repair damaged files\" in the manual"
    )]
    Truncated {
        /// Path in the directory of the store.
        file: String,
        /// Length of its valid part.
        intact: u64,
        /// Length that it must have at least.
        synced: u64,
    },
    /// A log is damaged in a way that recovery does not repair. Recovery only truncates an
    /// incomplete end of the last log.
    #[error("{file} is damaged at byte {offset}: {reason}")]
    Damaged {
        /// Path in the directory of the store.
        file: String,
        /// Position of the damaged part.
        offset: u64,
        /// What is wrong with it.
        reason: &'static str,
    },
}

impl Error {
    /// Whether the files may be intact, but have data or commands that the cache does not support.
    #[must_use]
    pub fn is_unsupported(&self) -> bool {
        match self {
            Self::Keys { source, .. } => source.error.is_unsupported(),
            Self::Command { source, .. } => matches!(source, LogError::Refused { .. }),
            _ => false,
        }
    }

    /// Adds the path to an error of the operating system.
    pub(crate) fn io(file: &str) -> impl FnOnce(io::Error) -> Self {
        let file = file.to_owned();
        |source| Self::Io { file, source }
    }
}
