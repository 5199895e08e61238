//! The free disk space, as one worker finds it.
//!
//! The first write that finds the disk full releases the reserve, and succeeds. The node then
//! rejects writes of clients. If the reserve runs out too, the worker *stalls*: its jobs wait until
//! a `Reclaim` has reopened its files.

use super::DiskDone;
use storage::{Error, Reserve};

pub(super) struct Space {
    pub(super) reserve: Reserve,
    is_stalled: bool,
    /// The last [`DiskDone::Full`].
    is_full: bool,
}

impl Space {
    pub(super) fn new(reserve: Reserve) -> Self {
        Self { reserve, is_stalled: false, is_full: false }
    }

    pub(super) fn is_stalled(&self) -> bool {
        self.is_stalled
    }

    /// Whether the worker was stalled or the reserve was released after the last batch.
    pub(super) fn is_full(&self) -> bool {
        self.is_full
    }

    /// Records the result of a batch of jobs. Returns the news for the host, if there are any.
    pub(super) fn record(&mut self, result: Result<(), Error>) -> Option<DiskDone> {
        self.is_stalled = match result {
            Ok(()) => false,
            Err(Error::Full { .. }) => true,
            Err(error) => return Some(DiskDone::Failed(error.to_string())),
        };
        let was_full = self.is_full;
        self.is_full = self.is_stalled || !self.reserve.is_held();
        (self.is_full != was_full).then_some(DiskDone::Full(self.is_full))
    }
}
