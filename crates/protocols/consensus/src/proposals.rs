//! Pending proposals of this node and their outcomes.

use crate::{Output, Refusal, content::Content, protocol::Protocol, replica::Replica};
use base::ProposalId;
use std::collections::{BTreeMap, VecDeque};

/// Maximum number of undecided proposals per node. Further ones are refused with `Busy`.
pub const PROPOSALS_MAX: usize = 65_536;

#[derive(Clone, Debug, Default)]
pub(crate) struct Proposals {
    /// Proposals that are not in the log yet. The engine takes them as one batch.
    queued: VecDeque<(ProposalId, Content)>,
    queued_bytes: usize,
    /// Proposals that are in the log but not decided yet, by index and term. Even after this node
    /// has overwritten an entry, another leader may still commit it. So a proposal is decided only
    /// when some entry is committed at its index.
    undecided: BTreeMap<(u64, u64), ProposalId>,
}

impl Proposals {
    pub(crate) fn enqueue(&mut self, id: ProposalId, content: Content) {
        self.queued_bytes += content.cost();
        self.queued.push_back((id, content));
    }

    /// Takes the oldest queued proposal. The engine must append it or refuse it.
    pub(crate) fn dequeue(&mut self) -> Option<(ProposalId, Content)> {
        let (id, content) = self.queued.pop_front()?;
        self.queued_bytes -= content.cost();
        Some((id, content))
    }

    pub(crate) fn appended(&mut self, id: ProposalId, index: u64, term: u64) {
        self.undecided.insert((index, term), id);
    }

    /// Removes the first proposal up to `index`, and returns it with its index and term.
    pub(crate) fn take_through(&mut self, index: u64) -> Option<((u64, u64), ProposalId)> {
        let first = self.undecided.first_entry().filter(|first| first.key().0 <= index)?;
        Some(first.remove_entry())
    }
}

/// Checks whether a node can accept a proposal now.
pub(crate) fn admit(engine: &dyn Protocol, content: &Content) -> Result<(), Refusal> {
    let replica = engine.replica();
    let Replica { settings, proposals, .. } = replica;
    if !engine.is_leader() && !replica.is_sole_voter() {
        return Err(Refusal::NotLeader { leader: engine.leadership().leader });
    }
    if proposals.undecided.len() + proposals.queued.len() >= PROPOSALS_MAX {
        return Err(Refusal::Busy);
    }
    let bytes = engine.log_bytes() + proposals.queued_bytes + content.cost();
    match content {
        Content::Data(data) if data.is_empty() => Err(Refusal::Empty),
        Content::Data(data) if data.len() > settings.entry_bytes_max => Err(Refusal::TooLarge),
        Content::Data(_) if bytes > settings.log_bytes_max => Err(Refusal::LogFull),
        Content::Data(_) => Ok(()),
        // Membership changes are allowed even when the log is full, because they may be needed to
        // shrink the log.
        Content::Members(changes) => {
            replica.members().check_changes(changes).map_err(Refusal::InvalidMembers)?;
            let is_queued = proposals.queued.iter().any(|(_, queued)| queued.changes_members());
            if is_queued || engine.has_pending_change() { Err(Refusal::Busy) } else { Ok(()) }
        }
    }
}

impl Replica {
    pub(crate) fn refuse_queued(&mut self, why: Refusal) {
        while let Some((id, _)) = self.proposals.dequeue() {
            self.outputs.push_back(Output::Refused { id, why });
        }
    }

    /// Ends the proposals up to `index`, which is committed. Returns the proposal that the entry
    /// holds, if any. All others are lost. `term` is `None` if the entry is skipped.
    pub(crate) fn decide(&mut self, index: u64, term: Option<u64>) -> Option<ProposalId> {
        let mut own = None;
        while let Some(((at, of), id)) = self.proposals.take_through(index) {
            if (at, Some(of)) == (index, term) {
                own = Some(id);
            } else {
                self.outputs.push_back(Output::Lost { id });
            }
        }
        own
    }
}
