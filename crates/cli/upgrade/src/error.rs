//! Reasons why a directory is not converted.

use crate::RefusedWrite;
use base::{LogIndex, Term};
use std::{
    fmt, io,
    path::{Path, PathBuf},
};

/// The last entry of a log. Of two logs, that with the greater end is more complete.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct LogEnd {
    pub(crate) term: Term,
    pub(crate) index: LogIndex,
}

impl fmt::Display for LogEnd {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "term {}, index {}", self.term.0, self.index.0)
    }
}

/// Reason why a directory is not converted.
#[derive(Debug, thiserror::Error)]
#[expect(missing_docs, reason = "the messages describe the variants")]
pub enum Error {
    #[error("{} contains no data of a member of a cluster", .0.display())]
    NoNode(PathBuf),
    #[error(
        "all nodes of a cluster must continue from the one with the most complete log. The log of this node ends at {0}"
    )]
    NoSource(LogEnd),
    #[error("the log of this node ends at {own}, and that of the source already at {other}")]
    SourceBehind { own: LogEnd, other: LogEnd },
    #[error("this node has accepted log entry {}, which a conversion from the source would lose", .0.0)]
    SourceLacksSlot(LogIndex),
    #[error("the source cannot be read: {0}")]
    BadSource(Box<Self>),
    #[error("the source belongs to another cluster")]
    OtherCluster,
    #[error("this node was no member of its cluster any more")]
    NoMember,
    #[error("this release refuses {} of the logged writes, which the old one may have acknowledged", .0.len())]
    Refused(Vec<RefusedWrite>),
    #[error("{}: {why}", path.display())]
    Unreadable { path: PathBuf, why: String },
    #[error("{}: {error}", path.display())]
    Disk { path: PathBuf, error: storage::Error },
    #[error("{}: {error}", path.display())]
    Io { path: PathBuf, error: io::Error },
}

impl Error {
    pub(crate) fn unreadable(path: &Path, why: impl fmt::Display) -> Self {
        Self::Unreadable { path: path.to_owned(), why: why.to_string() }
    }

    pub(crate) fn of_source(error: Self) -> Self {
        Self::BadSource(Box::new(error))
    }

    /// Attributes the error to the source, if it is about that directory.
    pub(crate) fn blame_source(self, source: &Path) -> Self {
        let (Self::Unreadable { path, .. } | Self::Disk { path, .. }) = &self else { return self };
        if path == source { Self::of_source(self) } else { self }
    }

    pub(crate) fn of_disk(path: &Path) -> impl Fn(storage::Error) -> Self + Copy {
        move |error| Self::Disk { path: path.to_owned(), error }
    }

    pub(crate) fn of_io(path: &Path) -> impl Fn(io::Error) -> Self + Copy {
        move |error| Self::Io { path: path.to_owned(), error }
    }
}
