//! Refuses a source that does not fit into this machine, before the kernel kills a process for it.
//! That process could be the source, or a node.

use super::failures::NOT_IMPORTED;
use crate::{
    command::cache::mebibytes,
    problem::{Exit, Failure},
};

/// Share of the available memory that the keys may take. The rest is for copies and buffers.
const USABLE_PERCENT: u64 = 80;

/// Maximum memory of the source's keys, if that is known.
#[derive(Clone, Copy)]
pub(super) struct MemoryLimit(Option<u64>);

impl MemoryLimit {
    pub(super) fn new(is_ignored: bool) -> Self {
        let available = files::available_memory().filter(|_| !is_ignored);
        Self(available.map(|bytes| bytes / 100 * USABLE_PERCENT))
    }

    pub(super) fn check(self, bytes: u64) -> Result<(), Failure> {
        let Some(limit) = self.0.filter(|limit| bytes > *limit) else { return Ok(()) };
        let why = format!(
            "this command keeps all keys in memory: they need at least {}, and it can use {}",
            mebibytes(bytes),
            mebibytes(limit)
        );
        let next = "run it on a machine with more free memory; --skip-size-check tries anyway";
        Err(Failure::new(Exit::Conflict, "conflict", NOT_IMPORTED, why, next))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_beyond_the_limit_are_refused() {
        let limit = MemoryLimit(Some(1 << 20));
        assert!(limit.check(1 << 20).is_ok() && MemoryLimit::new(true).check(u64::MAX).is_ok());
        let failure = limit.check(3 << 20).unwrap_err();
        assert!(failure.why().ends_with("at least 3.0 MiB, and it can use 1.0 MiB"));
    }
}
