//! Phase 2: the commander has each value accepted by a majority (invariants 4 and 5).
//!
//! Acceptors take slots in any order, so a lost `Accept` leaves a gap and delays no later slot.
//! Every `Accepted` names the acceptor's first gap, and the commander sends the slots from there on
//! again. It sends chosen slots in the same way, which is how a follower catches up. If the last
//! `Accept` is lost, the probe that goes with the next heartbeat reveals the gap.
//!
//! All replies that are under way show the same gap. So the commander sends only one `Accept` until
//! the gap shrinks, and repeats it only if the probe behind it still finds the gap.

use super::{
    Ballots, Message, PValue, Paxos, Slot,
    message::{Accept, Accepted},
};
use crate::{
    Members, heartbeats::Heartbeats, log::Stamp, protocol::Protocol, replica::Replica,
    window::Window,
};
use base::NodeId;
use std::{
    collections::{BTreeMap, BTreeSet},
    ops::Range,
};

const PAUSE_DOUBLINGS_MAX: u32 = 5;

/// State of a leader. It is never durable: a slot that is chosen out of order counts only within
/// this ballot.
#[derive(Clone, Debug)]
pub(super) struct Commander {
    /// Last slot with a proposal in this ballot. Later slots of the log hold values of older
    /// ballots.
    pub(super) proposed: Slot,
    /// The proposed slots that are not chosen yet, with their acceptors so far.
    pub(super) open: BTreeMap<Slot, BTreeSet<NodeId>>,
    /// Slot of the no-op that has ended the newest recovery.
    recovered: Option<Slot>,
    /// Whether the last proposal changes the members, so that nothing may follow before the next
    /// phase 1.
    is_stopped: bool,
    pub(super) followers: BTreeMap<NodeId, Follower>,
    pub(super) heartbeats: Heartbeats,
}

#[derive(Clone, Debug)]
pub(super) struct Follower {
    pub(super) window: Window,
    /// End of the contiguous slots in the follower's newest reply.
    pub(super) contiguous: Slot,
    /// Highest slot up to which the follower has ever acknowledged its log on disk.
    pub(super) acknowledged: Slot,
    /// End of the chosen prefix in the newest message to the follower.
    announced: Slot,
    /// Number of times that slots were sent again without any progress.
    repeats: u32,
    /// Heartbeats until the next repeat. It doubles with `repeats`, because the follower may have
    /// no room for the slots.
    pause: u32,
}

impl Commander {
    pub(super) fn after(chosen: Slot) -> Self {
        Self {
            proposed: chosen,
            open: BTreeMap::new(),
            recovered: None,
            is_stopped: false,
            followers: BTreeMap::new(),
            heartbeats: Heartbeats::default(),
        }
    }

    /// Whether a recovery has ended without a change of the members. Only then are this leader's
    /// voters surely the current ones, so that no other node can lead in the same ballot.
    pub(super) fn is_serving(&self) -> bool {
        self.recovered.is_some()
    }

    pub(super) fn is_stopped(&self) -> bool {
        self.is_stopped
    }

    /// Whether the chosen prefix up to `chosen` contains every slot that any node knows as chosen.
    pub(super) fn can_read(&self, chosen: Slot) -> bool {
        !self.is_stopped && self.recovered.is_some_and(|slot| slot <= chosen)
    }

    pub(super) fn recovered_at(&mut self, slot: Slot) {
        self.recovered = Some(slot);
    }

    /// Makes all other members followers. `chosen` has the ends of their chosen prefixes, as far as
    /// they are known.
    pub(super) fn set_followers(&mut self, replica: &Replica, chosen: &BTreeMap<NodeId, Slot>) {
        let members = replica.members().all();
        self.followers.retain(|node, _| members.contains(node));
        for node in members.into_iter().filter(|node| *node != replica.id()) {
            self.followers.entry(node).or_insert_with(|| Follower {
                window: Window::after(chosen.get(&node).copied().unwrap_or(self.proposed)),
                contiguous: 0,
                acknowledged: 0,
                announced: 0,
                repeats: 0,
                pause: 0,
            });
        }
    }

    /// Records an acceptor of these slots. A slot with a majority is chosen, and so no longer open.
    fn count_acceptor(&mut self, acceptor: NodeId, slots: Range<Slot>, members: &Members) {
        let mut chosen = Vec::new();
        for (slot, acceptors) in self.open.range_mut(slots) {
            acceptors.insert(acceptor);
            if members.is_majority(|voter| acceptors.contains(&voter)) {
                chosen.push(*slot);
            }
        }
        for slot in chosen {
            self.open.remove(&slot);
        }
    }

    /// Number of proposed slots that each member lacks. This node has `durable` on its disk.
    pub(super) fn behind(&self, me: NodeId, durable: Slot) -> Vec<(NodeId, u64)> {
        let known = self.followers.iter().map(|(node, follower)| (*node, follower.acknowledged));
        let known = known.filter(|(_, slot)| *slot > 0);
        let known: BTreeMap<NodeId, Slot> = known.chain([(me, durable)]).collect();
        known.into_iter().map(|(node, slot)| (node, self.proposed.saturating_sub(slot))).collect()
    }
}

impl Paxos {
    /// Proposes the waiting values of clients, up to the first change of the members.
    pub(super) fn propose_queued(&mut self) {
        let is_leader = self.is_leader();
        let Some(commander) = self.commander.as_ref().filter(|it| is_leader && !it.is_stopped)
        else {
            return;
        };
        let mut values: Vec<PValue> = Vec::new();
        while values.last().is_none_or(|value| !value.content.changes_members())
            && let Some((id, content)) = self.replica.proposals.dequeue()
        {
            values.push(PValue { stamp: Ballots::new(self.promised, 0), content });
            let slot = commander.proposed + values.len() as u64;
            self.replica.proposals.appended(id, slot, self.promised);
        }
        self.propose(values);
    }

    /// Assigns the next slots to these values. This node accepts them at once, and `replicate`
    /// sends them from its log.
    pub(super) fn propose(&mut self, values: Vec<PValue>) {
        let (Some(commander), Some(last)) = (&mut self.commander, values.last()) else { return };
        let first = commander.proposed + 1;
        commander.proposed += values.len() as u64;
        commander.open.extend((first..=commander.proposed).map(|slot| (slot, BTreeSet::new())));
        commander.is_stopped = last.content.changes_members();
        self.accept(self.replica.id(), first, values);
    }

    /// Phase 2a. Followers that get no value receive the end of the chosen prefix alone.
    pub(super) fn replicate(&mut self) {
        let Some(commander) = &mut self.commander else { return };
        let (ballot, chosen) = (self.promised, self.log.commit());
        for (to, follower) in &mut commander.followers {
            while (follower.repeats == 0 || follower.window.is_idle())
                && let Some((first, values)) = follower.window.take(&self.log, commander.proposed)
            {
                follower.announced = chosen;
                self.replica.send(*to, Message::Accept(Accept { ballot, chosen, first, values }));
            }
            if follower.announced < chosen {
                follower.announced = chosen;
                self.replica.send(*to, Message::Chosen { ballot, through: chosen });
            }
        }
    }

    /// Asks each follower that lacks slots for its first gap.
    pub(super) fn probe(&mut self) {
        let Some(commander) = &mut self.commander else { return };
        let (ballot, chosen) = (self.promised, self.log.commit());
        for (to, follower) in &mut commander.followers {
            follower.pause = follower.pause.saturating_sub(1);
            if follower.contiguous.min(follower.acknowledged) < commander.proposed {
                let first = follower.window.sent() + 1;
                let probe = Accept { ballot, chosen, first, values: Vec::new() };
                self.replica.send(*to, Message::Accept(probe));
            }
        }
    }

    pub(super) fn on_accepted(&mut self, from: NodeId, accepted: Accepted) {
        let Accepted { ballot, first, count, contiguous } = accepted;
        let Some(commander) = self.commander.as_mut().filter(|_| ballot == self.promised) else {
            return;
        };
        // An acceptor may know chosen slots that this leader has not recovered yet.
        let contiguous = contiguous.min(commander.proposed);
        let mut counted_from = first;
        if let Some(follower) = commander.followers.get_mut(&from) {
            counted_from = follower.acknowledged + 1;
            follower.note_accepted(first, contiguous);
            if follower.window.is_behind(&self.log) && follower.window.sent() <= contiguous {
                self.log.request_snapshot(&mut self.replica, from);
                return;
            }
        }
        // The contiguous slots count, too, because an earlier reply may be lost.
        for slots in [first..first + count, counted_from..counted_from.max(contiguous + 1)] {
            commander.count_acceptor(from, slots, self.replica.members());
        }
        let prefix = commander.open.keys().next().map_or(commander.proposed, |open| open - 1);
        self.learn(prefix);
    }

    /// Repeats phase 1 with the new voters, once a change of the members is applied.
    pub(super) fn resume_after_change(&mut self) {
        let Some(commander) = &mut self.commander else { return };
        if !commander.is_stopped || self.scout.is_some() || self.log.applied() < commander.proposed
        {
            return;
        }
        if !self.replica.members().is_voter(self.replica.id()) {
            return self.step_down();
        }
        commander.set_followers(&self.replica, &BTreeMap::new());
        self.prepare();
    }
}

impl Follower {
    /// Handles the reply to an `Accept` that began at the slot `first`.
    fn note_accepted(&mut self, first: Slot, contiguous: Slot) {
        if contiguous > self.acknowledged {
            self.repeats = 0;
        }
        self.contiguous = contiguous;
        self.acknowledged = self.acknowledged.max(contiguous);
        self.window.acknowledge(contiguous);
        let is_outdated = self.repeats > 0 && first != self.window.sent() + 1;
        if contiguous + 1 < first && !is_outdated && self.pause == 0 {
            self.pause = 1 << self.repeats;
            self.repeats = (self.repeats + 1).min(PAUSE_DOUBLINGS_MAX);
            self.window = Window::after(contiguous);
        }
    }
}
