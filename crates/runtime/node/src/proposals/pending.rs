//! Tracks proposals whose outcome is not known yet, and the clients that wait for them.

use super::forward_age::FORWARD_TIMEOUT;
use crate::requests::Waiter;
use base::{Duration, HybridTime, Instant, ProposalId, Term};
use consensus::Data;
use std::collections::{BTreeMap, BTreeSet};

/// Maximum wait for the outcome of a write while there is a leader. After that, the reply is
/// "outcome unknown". The value leaves a margin to the 5 s within which every write is answered.
const OUTCOME_TIMEOUT: Duration = Duration::from_millis(4_500);
/// Maximum wait for a leader. It is shorter than the 3 s after which SDKs give up.
const LEADER_TIMEOUT: Duration = Duration::from_secs(2);
/// A write is sent to a leader only within this time after its request, because the last attempt
/// must end before the reply is due.
const SEND_TIMEOUT: Duration = OUTCOME_TIMEOUT.saturating_sub(FORWARD_TIMEOUT);
/// Default for the maximum number of waiting writes. Further ones are answered "overloaded".
pub const PROPOSALS_MAX: usize = 65_536;
/// Maximum size of all writes that wait for a leader, in bytes. Further ones are answered
/// "overloaded".
const HELD_BYTES_MAX: usize = 64 << 20;
/// Maximum size of all kept copies of sent writes, in bytes. A write without a copy is not sent
/// again.
const KEPT_BYTES_MAX: usize = 64 << 20;

/// Proposal that has timed out.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ExpiredProposal {
    /// Was waiting for a leader, so it is not in the log.
    Held(Waiter),
    /// Was sent to a leader, so it may be in the log.
    Sent(Waiter),
}

/// Proposal that was sent to the leader.
#[derive(Debug)]
pub(super) struct SentProposal {
    pub(super) waiter: Waiter,
    pub(super) began: Instant,
    /// Time of the last attempt.
    pub(super) sent_at: Instant,
    /// Term of the leader that received it.
    pub(super) term: Term,
    /// Whether the leader is another node. If so, the local consensus reports nothing about the
    /// proposal.
    pub(super) remote: bool,
    /// Size of the entry if it is large, and otherwise 0.
    pub(super) large_bytes: usize,
    /// Copy of the entry. It is sent again only if the log certainly does not contain the proposal.
    pub(super) entry: Option<Data>,
}

#[derive(Debug)]
pub(super) struct Pending {
    len_max: usize,
    last: ProposalId,
    /// Newest proposal that had been sent when a snapshot was installed. Sent proposals up to this
    /// id may be in that snapshot.
    last_before_snapshot: ProposalId,
    sent: BTreeMap<ProposalId, SentProposal>,
    /// Sent proposals by the time of their request. A proposal that is sent again has a new id, but
    /// keeps this time.
    sent_since: BTreeSet<(Instant, ProposalId)>,
    /// Sent proposals by their request. Those without a client share one.
    sent_for: BTreeSet<(Waiter, ProposalId)>,
    kept_bytes: usize,
    large_bytes: usize,
    /// Proposals that wait for a leader, with their entries.
    held: BTreeMap<(Instant, ProposalId), (Waiter, Data)>,
    held_bytes: usize,
}

impl Pending {
    /// Starts the proposal ids at `generation`, so that they differ from the ids of earlier runs.
    /// Otherwise a late refusal of an old proposal could be mistaken for the refusal of a new one.
    /// The ranges do not overlap, because `generation` is a hybrid time, which grows by 65 536 per
    /// millisecond, much faster than a node uses ids.
    pub(super) fn new(len_max: usize, generation: HybridTime) -> Self {
        Self {
            len_max,
            last: ProposalId(generation.0),
            last_before_snapshot: ProposalId(0),
            sent: BTreeMap::new(),
            sent_since: BTreeSet::new(),
            sent_for: BTreeSet::new(),
            kept_bytes: 0,
            large_bytes: 0,
            held: BTreeMap::new(),
            held_bytes: 0,
        }
    }

    pub(super) fn next_id(&mut self) -> ProposalId {
        self.last = self.last.next();
        self.last
    }

    /// Adds a proposal that is being sent to the leader.
    ///
    /// # Errors
    /// If too many are waiting.
    pub(super) fn sent(&mut self, id: ProposalId, mut sent: SentProposal) -> Result<(), Waiter> {
        if self.sent.len() >= self.len_max {
            return Err(sent.waiter);
        }
        let room = KEPT_BYTES_MAX - self.kept_bytes;
        sent.entry = sent.entry.filter(|entry| entry.len() <= room);
        self.kept_bytes += sent.entry.as_ref().map_or(0, |entry| entry.len());
        self.large_bytes += sent.large_bytes;
        self.sent_since.insert((sent.began, id));
        self.sent_for.insert((sent.waiter, id));
        self.sent.insert(id, sent);
        Ok(())
    }

    /// Adds a proposal that waits for a leader.
    ///
    /// # Errors
    /// If too many are waiting, or they are too large.
    pub(super) fn hold(
        &mut self,
        id: ProposalId,
        began: Instant,
        waiter: Waiter,
        entry: Data,
    ) -> Result<(), Waiter> {
        if self.held.len() >= self.len_max || self.held_bytes + entry.len() > HELD_BYTES_MAX {
            return Err(waiter);
        }
        self.held_bytes += entry.len();
        self.held.insert((began, id), (waiter, entry));
        Ok(())
    }

    /// Removes and returns all proposals that wait for a leader, oldest first.
    pub(super) fn take_held(&mut self) -> BTreeMap<(Instant, ProposalId), (Waiter, Data)> {
        self.held_bytes = 0;
        std::mem::take(&mut self.held)
    }

    /// Removes a proposal whose outcome is known, or can no longer be known. Returns its waiter, if
    /// it still waits.
    pub(super) fn settle(&mut self, id: ProposalId) -> Option<Waiter> {
        self.take_sent(id).map(|sent| sent.waiter)
    }

    /// Removes the sent proposal of a client's request, if there is one.
    pub(super) fn forget(&mut self, waiter: Waiter) {
        let own = (waiter, ProposalId(0))..=(waiter, ProposalId(u64::MAX));
        if let Some(&(_, id)) = self.sent_for.range(own).next() {
            self.take_sent(id);
        }
    }

    /// Removes a sent proposal.
    pub(super) fn take_sent(&mut self, id: ProposalId) -> Option<SentProposal> {
        let sent = self.sent.remove(&id)?;
        self.large_bytes -= sent.large_bytes;
        self.sent_since.remove(&(sent.began, id));
        self.sent_for.remove(&(sent.waiter, id));
        self.kept_bytes -= sent.entry.as_ref().map_or(0, |entry| entry.len());
        Some(sent)
    }

    /// Proposals sent to other nodes in terms before `term`, except those that a snapshot may
    /// contain.
    pub(super) fn sent_before(&self, term: Term) -> Vec<ProposalId> {
        let after_snapshot = self.sent.range(self.last_before_snapshot.next()..);
        let before = after_snapshot.filter(|(_, sent)| sent.remote && sent.term < term);
        before.map(|(id, _)| *id).collect()
    }

    /// Records that a snapshot may contain any of the sent proposals. Deletes their copies, so that
    /// none is sent again.
    pub(super) fn snapshot_installed(&mut self) {
        self.last_before_snapshot = self.sent.last_key_value().map_or(ProposalId(0), |(id, _)| *id);
        self.sent.values_mut().for_each(|sent| sent.entry = None);
        self.kept_bytes = 0;
    }

    /// Removes a proposal that has timed out.
    pub(super) fn expire(&mut self, now: Instant, led: bool) -> Option<ExpiredProposal> {
        if let Some((due, id)) = self.oldest_sent(led)
            && due <= now
        {
            return self.settle(id).map(ExpiredProposal::Sent);
        }
        let first = self.held.first_entry()?;
        if first.key().0.after(LEADER_TIMEOUT) > now {
            return None;
        }
        let (waiter, entry) = first.remove();
        self.held_bytes -= entry.len();
        Some(ExpiredProposal::Held(waiter))
    }

    /// The oldest sent write, and the time of its "outcome unknown" reply. Newer ones are never
    /// answered earlier.
    fn oldest_sent(&self, led: bool) -> Option<(Instant, ProposalId)> {
        let &(began, id) = self.sent_since.first()?;
        let appended_until = self.sent[&id].sent_at.after(FORWARD_TIMEOUT);
        Some((began.after(timeout(led)).max(appended_until), id))
    }

    pub(super) fn deadline(&self, led: bool) -> Option<Instant> {
        let sent = self.oldest_sent(led).map(|(due, _)| due);
        let held = self.held.first_key_value().map(|((began, _), _)| began.after(LEADER_TIMEOUT));
        sent.into_iter().chain(held).min()
    }

    /// Size of the large entries that were sent.
    pub(super) fn large_bytes(&self) -> usize {
        self.large_bytes
    }

    pub(super) fn len(&self) -> usize {
        self.sent.len() + self.held.len()
    }
}

/// Whether a write requested at `began` may still be sent to a leader.
pub(super) fn may_be_sent(now: Instant, began: Instant) -> bool {
    now.since(began) < SEND_TIMEOUT
}

/// Whether the client of a write requested at `began` still waits for its outcome at this time.
pub(super) fn is_awaited(at: Instant, began: Instant) -> bool {
    at.since(began) < OUTCOME_TIMEOUT
}

/// Maximum wait for an outcome. It is shorter without a leader, because then no outcome can be
/// expected soon.
fn timeout(led: bool) -> Duration {
    if led { OUTCOME_TIMEOUT } else { LEADER_TIMEOUT }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sent(began: Instant, entry_bytes: usize) -> SentProposal {
        let waiter = Waiter { to: crate::NO_CLIENT, id: base::RequestId(1) };
        let entry = Some(vec![0; entry_bytes].into());
        SentProposal {
            waiter,
            began,
            sent_at: began,
            term: Term(1),
            remote: true,
            large_bytes: 0,
            entry,
        }
    }

    #[test]
    fn sent_proposals_are_limited() {
        let mut proposals = Pending::new(1, HybridTime(0));
        let ids = [proposals.next_id(), proposals.next_id(), proposals.next_id()];
        assert!(proposals.sent(ids[0], sent(Instant::START, 1)).is_ok());
        assert!(proposals.sent(ids[1], sent(Instant::START, 1)).is_err());
        assert!(proposals.settle(ids[0]).is_some());
        assert!(proposals.sent(ids[2], sent(Instant::START, 1)).is_ok());
    }

    #[test]
    fn repeated_proposal_keeps_its_age() {
        let mut proposals = Pending::new(9, HybridTime(0));
        let (old, young) = (Instant::START, Instant::START.after(Duration::from_secs(1)));
        let (first, again) = (proposals.next_id(), proposals.next_id());
        assert!(proposals.sent(first, sent(young, 1)).is_ok());
        assert!(proposals.sent(again, sent(old, 1)).is_ok());
        assert_eq!(proposals.deadline(true), Some(old.after(OUTCOME_TIMEOUT)));
        assert!(proposals.expire(old.after(OUTCOME_TIMEOUT), true).is_some());
        assert!(proposals.take_sent(again).is_none() && proposals.take_sent(first).is_some());
    }

    #[test]
    fn sent_proposal_expires_after_the_forward_timeout() {
        let mut proposals = Pending::new(9, HybridTime(0));
        let sent_at = Instant::START.after(Duration::from_millis(1_900));
        let id = proposals.next_id();
        let late = SentProposal { sent_at, ..sent(Instant::START, 1) };
        assert!(proposals.sent(id, late).is_ok());
        let due = sent_at.after(FORWARD_TIMEOUT);
        assert_eq!(proposals.deadline(false), Some(due));
        assert_eq!(proposals.expire(Instant::START.after(LEADER_TIMEOUT), false), None);
        assert!(proposals.expire(due, false).is_some());
    }

    #[test]
    fn proposal_over_copy_limit_is_sent_without_copy() {
        let mut proposals = Pending::new(9, HybridTime(0));
        let ids = [proposals.next_id(), proposals.next_id(), proposals.next_id()];
        assert!(proposals.sent(ids[0], sent(Instant::START, KEPT_BYTES_MAX)).is_ok());
        assert!(proposals.sent(ids[1], sent(Instant::START, 1)).is_ok());
        assert!(proposals.take_sent(ids[1]).is_some_and(|sent| sent.entry.is_none()));
        proposals.snapshot_installed();
        assert!(proposals.take_sent(ids[0]).is_some_and(|sent| sent.entry.is_none()));
        assert!(proposals.sent(ids[2], sent(Instant::START, 1)).is_ok());
        assert!(proposals.take_sent(ids[2]).is_some_and(|sent| sent.entry.is_some()));
    }
}
