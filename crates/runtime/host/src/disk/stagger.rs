//! Lets the voters take turns at writing their tables.
//!
//! All nodes apply the same rows, so their buffers would fill at the same moment, and every
//! majority would be slow then. The log index serves as their common clock. It is divided into
//! periods whose rows fit into a buffer, and each voter writes at its own point of a period.
//!
//! This is best effort: a full buffer and a read of the tables do not wait for a turn.

use base::LogIndex;
use membership::{Role, View};

/// A turn is skipped if the buffer is filled to less than its capacity divided by this number.
const FILL_DIVISOR: u64 = 8;

/// The position of a node among the voters.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Stagger {
    rank: u64,
    voters: u64,
}

impl Stagger {
    /// `None` if this node is no voter, or the only one.
    pub(crate) fn of(view: &View) -> Option<Self> {
        let voters = || view.members.iter().filter(|member| member.role == Role::Voter);
        Self::new(voters().position(|member| member.is_self)?, voters().count())
    }

    pub(super) fn new(rank: usize, voters: usize) -> Option<Self> {
        (voters > 1).then_some(Self { rank: rank as u64, voters: voters as u64 })
    }

    /// Whether this node's turn has come with the entries after `previous`, up to `applied`. Its
    /// buffer has the rows of `buffered` entries, and room for `capacity` such entries in total.
    pub(super) fn is_turn(
        self,
        (previous, applied): (LogIndex, LogIndex),
        buffered: u64,
        capacity: u64,
    ) -> bool {
        // With a power of two, nodes whose estimates differ a little still have the same period.
        let period = 1_u64 << capacity.max(1).ilog2();
        let offset = period * self.rank / self.voters;
        let turns = |index: LogIndex| (index.0 + offset) / period;
        turns(previous) < turns(applied) && buffered >= capacity / FILL_DIVISOR
    }
}
