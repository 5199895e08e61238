//! The errors of an import, with advice.

use crate::problem::{Exit, Failure};
use mirror::Error;

pub(super) const NOT_IMPORTED: &str = "no key was imported";
pub(super) const INCOMPLETE: &str = "the import is incomplete";
pub(super) const REPEAT: &str =
    "repeat the command with --overwrite, which sends only what differs";
pub(super) const MAKE_ROOM: &str =
    "raise cache.max_memory or free disk space, and repeat the command with --overwrite";
pub(super) const REMOVE_UNSUPPORTED: &str =
    "remove that from the source: see \"Migrate from Redis or Valkey\" in the manual";
pub(super) const FLUSH_FIRST: &str = "the cache may have the last copy of the other keys. To delete them, \
     send FLUSHALL to each of its primaries, and repeat the command";

/// Ends the advice before `--overwrite`. Only the import's own keys justify that option, and it
/// would delete those of others.
pub(super) fn before_any_write(failure: Failure) -> Failure {
    let next = failure.advice().split(" with --overwrite").next().unwrap_or_default().to_owned();
    failure.with_what(NOT_IMPORTED).with_next(&next)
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
            "the cache may lack the source's last writes: if the source returns, repeat the command with --overwrite",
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
            "keep clients away until the import has ended, and repeat the command with --overwrite, which undoes their writes",
        ),
        Error::Differs(_) => (
            Exit::Conflict,
            "conflict",
            "see `trine cluster warnings`, and repeat the command with --overwrite",
        ),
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
        let errors = [Error::SourceLost, Error::Evicted, Error::ClientWrote, Error::Differs];
        for error in errors.map(|it| it(String::new())).into_iter().chain([Error::Diverged]) {
            let failure = of_mirror(error);
            assert!(failure.advice().contains("--overwrite"), "{failure}");
            let failure = before_any_write(failure);
            assert!(failure.advice().ends_with("repeat the command"), "{failure}");
        }
    }
}
