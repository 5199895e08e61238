//! Numbered heartbeats of a leader. Neither Multi-Paxos nor ZAB defines them; they serve two
//! additions from Raft:
//!
//! * **Check quorum** (Raft dissertation §6.2). A leader steps down if no majority answers for an
//!   election timeout.
//! * **ReadIndex** (§6.4). The leader notes its commit index, and then sends a heartbeat. If a
//!   majority answers that heartbeat, no later leader existed when the index was noted, so the
//!   index covers all acknowledged writes.

use crate::{Members, Settings, reads::RoundName, settings::TICKS_PER_HEARTBEAT};
use base::NodeId;
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// Maximum number of read rounds that wait on a leader. Further ones are dropped, and their nodes
/// repeat them.
const READ_ROUNDS_MAX: usize = 4096;

/// A node's request for a read index.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ReadRound {
    pub(crate) from: NodeId,
    pub(crate) name: RoundName,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Heartbeats {
    ticks: usize,
    /// Number of the newest heartbeat.
    number: u64,
    /// Newest heartbeat that each node has answered.
    answered: BTreeMap<NodeId, u64>,
    /// Nodes that have answered since the last check of the quorum.
    active: BTreeSet<NodeId>,
    /// Rounds without a read index.
    waiting: Vec<ReadRound>,
    /// Rounds with their read index and the heartbeat that must be answered, oldest first.
    started: VecDeque<(ReadRound, u64, u64)>,
}

impl Heartbeats {
    /// Returns whether a heartbeat is due.
    pub(crate) fn tick(&mut self) -> bool {
        self.ticks += 1;
        self.ticks.is_multiple_of(TICKS_PER_HEARTBEAT)
    }

    /// Ticks since this node began to lead.
    pub(crate) fn ticks(&self) -> usize {
        self.ticks
    }

    /// Whether an election timeout has just ended in which no majority has answered. Call this
    /// after each tick.
    pub(crate) fn has_lost_quorum(&mut self, settings: &Settings, members: &Members) -> bool {
        if !self.ticks.is_multiple_of(settings.election_ticks()) {
            return false;
        }
        let active = std::mem::take(&mut self.active);
        !members.is_majority(|voter| voter == settings.id || active.contains(&voter))
    }

    /// Number for a new heartbeat to all followers.
    pub(crate) fn next_number(&mut self) -> u64 {
        self.number += 1;
        self.number
    }

    pub(crate) fn answer(&mut self, from: NodeId, number: u64) {
        self.active.insert(from);
        let answered = self.answered.entry(from).or_default();
        *answered = number.min(self.number).max(*answered);
    }

    pub(crate) fn add_read(&mut self, round: ReadRound) {
        if self.waiting.len() + self.started.len() < READ_ROUNDS_MAX {
            self.waiting.push(round);
        }
    }

    /// Gives all waiting rounds this read index. If there were any, the caller must send a
    /// heartbeat.
    pub(crate) fn start_reads(&mut self, index: u64) -> bool {
        let (has_any, heartbeat) = (!self.waiting.is_empty(), self.number + 1);
        self.started.extend(self.waiting.drain(..).map(|round| (round, index, heartbeat)));
        has_any
    }

    /// Next round that a majority has confirmed, with its read index.
    pub(crate) fn confirmed_read(
        &mut self,
        me: NodeId,
        members: &Members,
    ) -> Option<(ReadRound, u64)> {
        let (_, _, heartbeat) = self.started.front()?;
        let confirms = |voter| voter == me || self.answered.get(&voter) >= Some(heartbeat);
        let (round, index, _) =
            members.is_majority(confirms).then(|| self.started.pop_front())??;
        Some((round, index))
    }
}
