//! Errors of the storage, and the required reaction of the caller.

use std::{fmt, io};

/// A storage error. Each variant describes the required reaction of the node.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// No space is left, including the reserve. The failed call had no effect.
    ///
    /// The node must not acknowledge the change. It rejects writes until there is space, then calls
    /// `reopen` of the store and continues with the recovered state.
    #[error(
        "no space left on the disk of {file}; free some space, the node then continues by itself"
    )]
    Full {
        /// The file that could not grow.
        file: &'static str,
    },
    /// An fsync failed, so it is unknown which bytes are durable.
    ///
    /// The node must stop and must not retry: after a failed fsync, the next one may succeed
    /// without writing anything.
    #[error(
        "{file} could not be made durable ({why}); the node stops, check the disk before it is started again"
    )]
    SyncFailed {
        /// Name of the file.
        file: &'static str,
        /// Error of the operating system.
        why: String,
    },
    /// Stored data is damaged.
    ///
    /// The node must stop, because it must neither vote nor lead with this data. With an empty data
    /// directory it joins as a new node, copies the data from the others and replaces the old node.
    #[error(
        "{what} is corrupt ({where_}); the node does not start with this data. If the other members are running, start the node with an empty data directory (but keep `cache*`) and the same settings: it copies their data and replaces the old node. These settings must include `join`, or it forms a new, empty cluster. If it is the only member, restore a backup"
    )]
    Corrupt {
        /// The damaged file or record.
        what: String,
        /// Location of the damage, or the check that found it.
        where_: String,
    },
    /// A read has found damage in the tables of a running node.
    ///
    /// The node continues, but must report it and give up the leadership. It cannot create
    /// snapshots or backups any more.
    #[error(
        "tables.redb is damaged ({where_}), so this node provides no snapshots or backups. Keep it running until the other members are ready, and then replace it: see docs/operate/runbooks/disk.md#tables-are-damaged"
    )]
    Damaged {
        /// Location of the damage, or the check that found it.
        where_: String,
    },
    /// Another node uses these files.
    ///
    /// The node must stop. Each node needs a data directory of its own.
    #[error(
        "{location} is already in use by another node; give each node a data directory of its own"
    )]
    InUse {
        /// The data directory in use.
        location: String,
    },
    /// The data directory has a log whose entries this build would apply by other rules than the
    /// build that wrote them.
    ///
    /// The node must stop. Nothing in the directory was changed.
    #[error(
        "the data directory is from an older release, and was left unchanged. `trine data upgrade` converts it"
    )]
    Outdated,
    /// The data directory was created by a restore that did not finish.
    ///
    /// The node must stop. The restore can be repeated.
    #[error(
        "the data directory is incomplete, because a restore, an upgrade or an import was interrupted; run `trine backup restore` or `trine data upgrade` again, or start with --import again"
    )]
    Unfinished,
    /// A backup cannot be restored here, because the data directory contains other files.
    #[error("the data directory already contains `{name}`; name an empty or a new directory")]
    NotEmpty {
        /// One of the files.
        name: String,
    },
    /// The file was written by an unknown version of Trine.
    ///
    /// The node must stop. The version that wrote the file can read it.
    #[error("{file} has format version {found}, expected {known}; start the version that wrote it")]
    Version {
        /// Name of the file.
        file: &'static str,
        /// Format version of the file.
        found: u32,
        /// Supported format version.
        known: u32,
    },
    /// A piece of a received snapshot is invalid.
    ///
    /// The node must call [`crate::TableStore::abandon_install`]. The leader then starts a new
    /// transfer.
    #[error("invalid piece {number} of a snapshot: {why}; the transfer starts again")]
    Piece {
        /// Number of the piece, starting at 0.
        number: u64,
        /// The violated rule.
        why: &'static str,
    },
    /// Any other error of the operating system, such as missing permissions or a failed read.
    ///
    /// The node must stop, and must not acknowledge the failed change.
    #[error("{file}: {why}")]
    Io {
        /// File in the data directory, such as `tables.redb`.
        file: &'static str,
        /// Error of the operating system.
        why: String,
    },
}

impl Error {
    pub(crate) fn corrupt(what: impl fmt::Display, where_: impl fmt::Display) -> Self {
        Self::Corrupt { what: what.to_string(), where_: where_.to_string() }
    }
}

/// The first I/O error of a database file. It is kept because redb afterwards reports only
/// "previous I/O error", without the cause.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Fault {
    Full,
    /// A read went past the end of the file.
    Truncated,
    Sync(String),
    Io(String),
}

impl Fault {
    pub(crate) fn of(error: &io::Error) -> Self {
        if is_full(error) {
            Self::Full
        } else if error.kind() == io::ErrorKind::UnexpectedEof {
            Self::Truncated
        } else {
            Self::Io(error.to_string())
        }
    }

    pub(crate) fn error(self, file: &'static str) -> Error {
        match self {
            Self::Full => Error::Full { file },
            Self::Truncated => Error::corrupt(file, "the file is truncated"),
            Self::Sync(why) => Error::SyncFailed { file, why },
            Self::Io(why) => Error::Io { file, why },
        }
    }
}

pub(crate) fn is_full(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded)
}
