//! Broadcast: a two-phase commit without aborts, in zxid order (invariants 5 and 6).
//!
//! Each follower receives the leader's log as one stream, whether it synchronizes or keeps up. So a
//! follower that joins cannot miss the proposals which are made during its synchronization.

use super::{
    Leader, LeaderPhase, Peer, PeerPhase, Position, State, Zab, Zxid, message::Packet,
    session::UNEXPECTED,
};
use crate::{
    MessageFault, Refusal,
    content::Content,
    log::{Entry, Log, Stamp},
};
use base::NodeId;
use std::collections::BTreeSet;

/// The leader.
impl Zab {
    /// The nodes that may have a session. A removed member keeps it until the change is applied, so
    /// it receives the commit.
    pub(super) fn followers(&self) -> BTreeSet<NodeId> {
        let mut nodes = &self.electorate().all() | &self.replica.members().all();
        nodes.remove(&self.replica.id());
        nodes
    }

    pub(super) fn propose_queued(&mut self) {
        let State::Leading(Leader { phase: LeaderPhase::Broadcast, transfer, .. }) = self.state
        else {
            return;
        };
        if transfer.is_some() {
            return self.replica.refuse_queued(Refusal::HandingOver);
        }
        while let Some((id, content)) = self.replica.proposals.dequeue() {
            self.append(content);
            self.replica.proposals.appended(id, self.log.last(), self.current_epoch);
        }
    }

    pub(super) fn append(&mut self, content: Content) {
        let stamp = self.log.last_position().zxid.next_in(self.current_epoch);
        self.log.put(&mut self.replica, self.log.last() + 1, Entry { stamp, content });
    }

    /// Sends each follower the packets that are due. A follower whose next entry is compacted must
    /// start again.
    pub(super) fn send_history(&mut self) {
        let State::Leading(leader) = &mut self.state else { return };
        let new_leader =
            Packet::NewLeader { epoch: self.current_epoch, initial_end: leader.initial_end };
        let is_established = leader.phase == LeaderPhase::Broadcast;
        let mut behind = Vec::new();
        for (to, peer) in leader.peers.iter_mut().filter(|(_, peer)| peer.phase >= PeerPhase::Diff)
        {
            if peer.window.is_behind(&self.log) {
                behind.push(*to);
                continue;
            }
            loop {
                let packet =
                    if peer.phase == PeerPhase::Diff && peer.window.sent() >= leader.initial_end {
                        peer.phase = PeerPhase::NewLeader;
                        Some(new_leader.clone())
                    } else {
                        peer.next_commit(&self.log, is_established)
                            .or_else(|| peer.next_proposal(&self.log))
                    };
                let Some(packet) = packet else { break };
                self.replica.send(*to, peer.session.wrap(packet));
            }
        }
        behind.into_iter().for_each(|node| self.end_session(node));
    }

    pub(super) fn on_ack(&mut self, from: NodeId, index: u64) -> Result<(), MessageFault> {
        let State::Leading(leader) = &mut self.state else { return Err(UNEXPECTED) };
        let peer = leader.peers.get_mut(&from).filter(|peer| peer.phase >= PeerPhase::Snap);
        let peer = peer.filter(|peer| index <= peer.window.sent()).ok_or(UNEXPECTED)?;
        peer.phase = peer.phase.max(PeerPhase::Diff);
        peer.window.acknowledge(index);
        let acknowledged = leader.acknowledged.entry(from).or_default();
        *acknowledged = index.max(*acknowledged);
        Ok(())
    }

    /// Commits the entries that a majority has. Returns whether there were any.
    pub(super) fn advance_commit(&mut self) -> bool {
        let State::Leading(leader @ Leader { phase: LeaderPhase::Broadcast, .. }) = &self.state
        else {
            return false;
        };
        if self.log.commit() == self.log.last() {
            return false;
        }
        let electorate = self.electorate();
        let durable = |voter| match leader.peers.get(&voter) {
            _ if voter == self.replica.id() => self.log.durable(&self.replica),
            // Before `NEWLEADER`, a follower can lose an election to a node that lacks the entry.
            Some(peer) if peer.phase >= PeerPhase::AckNewLeader => {
                leader.acknowledged.get(&voter).copied().unwrap_or(0)
            }
            Some(_) | None => 0,
        };
        let candidates =
            electorate.voters.iter().chain(&electorate.voters_outgoing).map(|it| durable(*it));
        let index =
            candidates.filter(|index| electorate.is_majority(|it| durable(it) >= *index)).max();
        index.is_some_and(|index| self.commit_through(index))
    }

    /// Steps down if this node is no longer a voter, or if the designated next leader has the whole
    /// history.
    pub(super) fn hand_over(&mut self) {
        let State::Leading(leader) = &mut self.state else { return };
        if let Some((to, _)) = leader.transfer
            && leader.acknowledged.get(&to) == Some(&self.log.last())
            && let Some(peer) =
                leader.peers.get_mut(&to).filter(|it| it.phase == PeerPhase::UpToDate)
        {
            self.replica.send(to, peer.session.wrap(Packet::TakeOver));
            return self.look();
        }
        let me = self.replica.id();
        if !self.replica.members().is_voter(me) && !self.electorate().is_voter(me) {
            self.look();
        }
    }
}

impl Peer {
    /// `COMMIT`, or `UPTODATE` if the follower waits for that. Both cover only entries that were
    /// sent.
    fn next_commit(&mut self, log: &Log<Zxid>, is_established: bool) -> Option<Packet> {
        let commit = log.commit().min(self.window.sent());
        let is_new = std::mem::replace(&mut self.commit, commit) < commit;
        if is_established && self.phase == PeerPhase::AckNewLeader {
            self.phase = PeerPhase::UpToDate;
            return Some(Packet::UpToDate { commit });
        }
        is_new.then_some(Packet::Commit { index: commit })
    }

    fn next_proposal(&mut self, log: &Log<Zxid>) -> Option<Packet> {
        let (first, entries) = self.window.take(log, log.last())?;
        let previous = log.position(first - 1).expect("the window starts within the log");
        Some(Packet::Proposal { previous, entries })
    }
}

/// The follower.
impl Zab {
    pub(super) fn on_proposal(
        &mut self,
        previous: Position,
        entries: Vec<Entry<Zxid>>,
    ) -> Result<(), MessageFault> {
        let follows = |before: Zxid, Entry { stamp, .. }: &Entry<Zxid>| {
            let is_next = *stamp > before && *stamp == before.next_in(stamp.epoch);
            (is_next && stamp.is_possible(self.accepted_epoch)).then_some(*stamp)
        };
        let is_continued = previous == self.log.last_position() && previous.index > 0;
        if !is_continued || entries.iter().try_fold(previous.zxid, follows).is_none() {
            return Err(MessageFault::Invalid("PROPOSAL does not continue the history"));
        }
        self.log.check_room(&self.replica)?;
        for entry in entries {
            self.log.put(&mut self.replica, self.log.last() + 1, entry);
        }
        self.send_to_leader(Packet::Ack { index: self.log.last() });
        Ok(())
    }

    pub(super) fn on_commit(&mut self, index: u64) -> Result<(), MessageFault> {
        if index > self.log.last() {
            return Err(MessageFault::Invalid("COMMIT names an entry that was not proposed"));
        }
        self.commit_through(index);
        Ok(())
    }
}
