//! The errors of an import, with advice.

use crate::problem::{Exit, Failure};
use mirror::Error;

pub(super) const NOT_IMPORTED: &str = "no key was imported";
pub(super) const INCOMPLETE: &str = "the import is incomplete";
pub(super) const REPEAT: &str = "repeat the command";
pub(super) const MAKE_ROOM: &str =
    "raise cache.max_memory or free disk space, and repeat the command";
pub(super) const REMOVE_UNSUPPORTED: &str =
    "remove that from the source: see \"Migrate from Redis or Valkey\" in the manual";
pub(super) const FLUSH_FIRST: &str = "the cache may have the last copy of the other keys. To delete them, \
     send FLUSHALL to each of its primaries, and repeat the command";

/// Says whether the import has changed the cache. Only its own keys justify `--overwrite`, which
/// would also delete those of others.
pub(super) fn with_outcome(failure: Failure, has_written: bool) -> Failure {
    if !has_written {
        return failure.with_what(NOT_IMPORTED);
    }
    let next =
        format!("{}. The cache is not empty now, so a repeat needs --overwrite", failure.advice());
    failure.with_what(INCOMPLETE).with_next(&next)
}

pub(super) fn of_mirror(error: Error) -> Failure {
    let (exit, code, next) = match &error {
        Error::Unreachable(_) => (Exit::Unavailable, "source-unreachable", "see the source's log"),
        Error::SyncDenied(_) => (
            Exit::Denied,
            "source-denied",
            "use a user who may run PSYNC and REPLCONF. If the provider forbids them, export a dump.rdb, and import that file",
        ),
        Error::Unsupported(_) => (Exit::Failed, "unsupported", REMOVE_UNSUPPORTED),
        Error::Shrunk { .. } => (Exit::Conflict, "conflict", FLUSH_FIRST),
        Error::SourceLost(_) => (
            Exit::Unavailable,
            "source-unreachable",
            "the cache may lack the source's last writes: if the source returns, repeat the command",
        ),
        Error::Diverged => (Exit::Conflict, "conflict", REPEAT),
        Error::OtherDatabase(_) => (
            Exit::Conflict,
            "conflict",
            "import into a cache in `single` mode, or move these keys to database 0 on the source",
        ),
        Error::Evicted(_) => (Exit::Conflict, "conflict", MAKE_ROOM),
        Error::ClientWrote(_) => (
            Exit::Conflict,
            "conflict",
            "keep clients away until the import has ended, and repeat the command, which undoes their writes",
        ),
        Error::Differs(_) => {
            (Exit::Conflict, "conflict", "see `trine cluster warnings`, and repeat the command")
        }
    };
    let why = match error {
        Error::Unreachable(why) | Error::SyncDenied(why) | Error::Unsupported(why) => {
            format!("the source cannot be followed: {why}")
        }
        Error::SourceLost(why) => format!("the source is lost: {why}"),
        error => error.to_string(),
    };
    Failure::new(exit, code, INCOMPLETE, why, next)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn overwrite_is_advised_only_after_a_write() {
        for has_written in [false, true] {
            let failure = with_outcome(of_mirror(Error::Diverged), has_written);
            assert_eq!(failure.advice().contains("--overwrite"), has_written, "{failure}");
        }
    }
}
