//! The lease of one primary.
//!
//! It *begins* with the votes of more than half of the voters. It *lasts* while at least half have
//! confirmed a recent request. The two groups always overlap, and a voter of both votes only after
//! its confirmation has run out. Half suffices for the second, so each of two nodes keeps its own
//! shards when the other is lost.

use crate::{Voters, map::is_majority, message::Grant};
use base::{Duration, Instant, LogIndex, NodeId};
use std::collections::{BTreeMap, BTreeSet};

/// A confirmation counts for this long after its request was *sent*. The answer may have taken any
/// time.
pub const LEASE: Duration = Duration::from_secs(3);

#[derive(Debug, Default)]
pub(crate) struct Lease {
    /// For each voter, the time of the newest request that it has confirmed.
    confirmed: BTreeMap<NodeId, Instant>,
    /// For each vote, the version of the list that it was given for.
    votes: BTreeMap<NodeId, LogIndex>,
    /// `None` until it has begun.
    end: Option<Instant>,
}

impl Lease {
    /// Counts the answer of a voter whose list has the version `list`.
    pub(crate) fn count(
        &mut self,
        voters: &Voters,
        (from, list): (NodeId, LogIndex),
        sent: Instant,
        grant: Grant,
    ) {
        // The voters may be about to drop the list that this node counts with.
        if list > voters.version {
            return;
        }
        let confirmed = self.confirmed.entry(from).or_default();
        *confirmed = sent.max(*confirmed);
        if grant.is_vote {
            self.votes.insert(from, list);
        }
        let has_voted = |node| self.votes.get(&node) == Some(&voters.version);
        if self.end.is_some() || voters.lists().all(|list| is_majority(list, has_voted)) {
            let end = voters.lists().map(|list| self.end_by(list)).min().flatten();
            self.end = self.end.max(end);
        }
    }

    fn end_by(&self, list: &BTreeSet<NodeId>) -> Option<Instant> {
        let mut times: Vec<_> = list.iter().filter_map(|node| self.confirmed.get(node)).collect();
        times.sort_unstable_by(|one, other| other.cmp(one));
        Some(times.get(list.len().div_ceil(2).checked_sub(1)?)?.after(LEASE))
    }

    /// Whether more than half of it remains, so the last renewals have succeeded.
    pub(crate) fn is_fresh(&self, now: Instant) -> bool {
        self.end.is_some_and(|end| end.since(now) > LEASE / 2)
    }

    pub(crate) fn end(&self) -> Option<Instant> {
        self.end
    }
}
