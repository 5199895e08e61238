//! An attempt to write, until it is encoded.

use crate::{Input, LargeEntry, PublishedContent, command::Entry, requests::Waiter};
use base::{Instant, ProposalId, Term};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Attempt {
    pub(super) id: ProposalId,
    pub(super) waiter: Waiter,
    /// Time of the client's request.
    pub(super) began: Instant,
    /// Why the last attempt has failed, unless this is the first one.
    pub(super) after: Option<Failure>,
}

/// A failure that is worth another attempt.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Failure {
    /// The receiver did not lead in this term, and would refuse the next attempt in it, too.
    NotLeader(Term),
    /// The write reached the leader too late.
    Late,
}

/// A write that is too large to be encoded within a step.
#[derive(Clone, Debug, PartialEq)]
pub struct LargeWrite {
    pub(super) attempt: Attempt,
    pub(super) entry: Entry,
}

impl LargeWrite {
    /// Encodes the write. The node must receive the result at once, because the write has no
    /// timeout meanwhile.
    #[must_use]
    pub fn encode(self, published: PublishedContent<'_>) -> Input {
        let entry = LargeEntry::new(self.entry.encode().into(), self.entry, published);
        Input::Encoded(Box::new((self.attempt, entry)))
    }
}
