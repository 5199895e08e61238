//! Pending proposals of this node and their outcomes.

use crate::{
    Consensus, Output, Refusal,
    memory_log::cost,
    wire::{LogEntry, data_entry, members_entry},
};
use base::{MemberChange, ProposalId};
use raft::{
    StateRole,
    eraftpb::{self, MessageType},
};
use std::collections::BTreeMap;

/// Maximum number of undecided proposals per node. Further ones are refused with `Busy`.
pub const PROPOSALS_MAX: usize = 65_536;

#[derive(Debug)]
pub(crate) enum ProposalData {
    Data(Vec<u8>),
    Members(Vec<MemberChange>),
}

#[derive(Debug, Default)]
pub(crate) struct Proposals {
    /// Proposals since the last poll. The engine receives them as one append.
    queued: Vec<(ProposalId, eraftpb::Entry)>,
    queued_bytes: usize,
    /// Proposals that are in the log but not decided yet, by index and term. Even after this node
    /// has overwritten an entry, another leader may still commit it. So a proposal is decided only
    /// when some entry is committed at its index.
    undecided: BTreeMap<(u64, u64), ProposalId>,
}

/// Effect of a committed entry on the proposals of this node.
#[derive(Debug, Default)]
pub(crate) struct Outcome {
    pub(crate) own: Option<ProposalId>,
    pub(crate) lost: Vec<ProposalId>,
}

impl Proposals {
    pub(crate) fn committed(&mut self, index: u64, term: u64) -> Outcome {
        let mut outcome = Outcome::default();
        while let Some(first) = self.undecided.first_entry() {
            if first.key().0 > index {
                break;
            }
            let key = *first.key();
            let id = first.remove();
            if key == (index, term) { outcome.own = Some(id) } else { outcome.lost.push(id) }
        }
        outcome
    }

    /// Removes and returns the proposals up to `index`. A snapshot has covered their indexes, so
    /// their outcome is unknown.
    pub(crate) fn skip_through(&mut self, index: u64) -> Vec<ProposalId> {
        let later = self.undecided.split_off(&(index + 1, 0));
        std::mem::replace(&mut self.undecided, later).into_values().collect()
    }
}

impl Consensus {
    pub(crate) fn propose(&mut self, id: ProposalId, data: ProposalData) {
        if let Err(why) = self.enqueue(id, data) {
            self.outputs.push_back(Output::Refused { id, why });
        }
    }

    fn enqueue(&mut self, id: ProposalId, data: ProposalData) -> Result<(), Refusal> {
        if !self.is_leader() && !self.members().is_sole_voter(self.settings.id) {
            return Err(Refusal::NotLeader { leader: self.leader() });
        }
        let proposals = &self.proposals;
        if proposals.undecided.len() + proposals.queued.len() >= PROPOSALS_MAX {
            return Err(Refusal::Busy);
        }
        let entry = match data {
            ProposalData::Data(data) if data.is_empty() => return Err(Refusal::Empty),
            ProposalData::Data(data) if data.len() > self.settings.entry_bytes_max => {
                return Err(Refusal::TooLarge);
            }
            ProposalData::Data(data) => data_entry(data.into()),
            ProposalData::Members(changes) => {
                self.members().check_changes(&changes).map_err(Refusal::InvalidMembers)?;
                if self.is_change_pending() {
                    return Err(Refusal::Busy);
                }
                members_entry(&changes)
            }
        };
        let bytes = cost(&entry);
        // Membership changes are allowed even when the log is full, because they may be needed to shrink the log.
        let is_data = entry.get_entry_type() == eraftpb::EntryType::EntryNormal;
        let full = self.log_bytes() + proposals.queued_bytes + bytes > self.settings.log_bytes_max;
        if is_data && full {
            return Err(Refusal::LogFull);
        }
        self.proposals.queued_bytes += bytes;
        self.proposals.queued.push((id, entry));
        Ok(())
    }

    fn is_change_pending(&self) -> bool {
        let queued = self.proposals.queued.iter();
        self.raw.raft.has_pending_conf()
            || queued
                .into_iter()
                .any(|(_, entry)| entry.get_entry_type() != eraftpb::EntryType::EntryNormal)
    }

    /// Passes all queued proposals to the engine.
    pub(crate) fn propose_queued(&mut self) {
        if self.proposals.queued.is_empty() {
            return;
        }
        let leads = self.raw.raft.state == StateRole::Leader;
        if !leads && self.members().is_sole_voter(self.settings.id) && self.leader().is_none() {
            return; // This node becomes leader after the pending disk write.
        }
        self.proposals.queued_bytes = 0;
        let (ids, entries): (Vec<_>, Vec<_>) =
            std::mem::take(&mut self.proposals.queued).into_iter().unzip();
        let first = self.raw.raft.raft_log.last_index() + 1;
        let term = self.raw.raft.term;
        let mut message = eraftpb::Message::default();
        message.set_msg_type(MessageType::MsgPropose);
        message.from = self.settings.id.0;
        message.set_entries(entries.into());
        // On a follower, the engine would forward the proposals to the leader. They are refused
        // instead, so that the caller learns which node leads.
        let taken = leads && self.raw.step(message).is_ok();
        for (n, id) in ids.into_iter().enumerate() {
            if taken {
                self.proposals.undecided.insert((first + n as u64, term), id);
            } else {
                let why = if leads {
                    Refusal::HandingOver
                } else {
                    Refusal::NotLeader { leader: self.leader() }
                };
                self.outputs.push_back(Output::Refused { id, why });
            }
        }
    }

    pub(crate) fn take_entries(&mut self, entries: &[eraftpb::Entry]) {
        if entries.is_empty() {
            return;
        }
        let truncated = self.raw.mut_store().append(entries);
        let entries = entries.iter().map(LogEntry::from_engine).collect();
        self.writes.put_entries(truncated, entries);
    }
}
