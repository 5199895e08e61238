//! The deregistrations during a silence, for the warm-start snapshot.
//!
//! The other side of a partition still holds these instances. If all nodes of this side restarted
//! without their tombstones, healing would list the instances again.

use crate::ephemeral::key::RegistrationKey;
use distro::Version;
use std::collections::VecDeque;

/// Maximum number of deletions. Beyond it, the oldest is forgotten: the other side hides that
/// instance first.
const DELETIONS_MAX: usize = 50_000;

/// A registration, and the version of its tombstone.
pub(crate) type Tombstone = (RegistrationKey, Version);

/// Deletions are numbered in the order of their arrival, so that the snapshot can continue where it
/// has stopped.
#[derive(Debug, Default)]
pub(crate) struct Deletions {
    newest: VecDeque<Tombstone>,
    /// Number of the next one.
    end: usize,
}

impl Deletions {
    pub(crate) fn push(&mut self, deletion: Tombstone) {
        if self.newest.back() == Some(&deletion) {
            return;
        }
        if self.newest.len() == DELETIONS_MAX {
            self.newest.pop_front();
        }
        self.newest.push_back(deletion);
        self.end += 1;
    }

    pub(crate) fn clear(&mut self) {
        self.newest.clear();
    }

    /// The deletions from this number on, each with its number.
    pub(crate) fn since(&self, number: usize) -> impl Iterator<Item = (usize, &Tombstone)> {
        let first = self.end - self.newest.len();
        let start = number.max(first);
        (start..).zip(self.newest.range(start - first..))
    }
}
