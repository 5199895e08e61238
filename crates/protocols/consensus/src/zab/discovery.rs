//! Discovery: the leader chooses an epoch above those of a majority, and a majority promises it
//! (invariants 1 and 2).
//!
//! In the paper, the leader then fetches the newest history of that majority. ZooKeeper relies on
//! the election to find the node which already has it. If the election was wrong, the leader gives
//! up.

use super::{
    Epoch, FollowerPhase, LeaderPhase, Message, Peer, PeerPhase, State, Zab,
    message::{AckEpoch, Packet},
    session::{Session, UNEXPECTED},
};
use crate::{HaltReason, MessageFault, window::Window};
use base::{LogIndex, NodeId};

/// The leader.
impl Zab {
    pub(super) fn on_follower_info(&mut self, from: NodeId, id: u64, accepted_epoch: Epoch) {
        self.lead_if_elected(from);
        let is_member = self.followers().contains(&from);
        match &mut self.state {
            // The sender repeats the packet, and this node may lead by then.
            State::Looking(_) => {}
            State::Leading(leader) if is_member => {
                // The sender can never follow in this epoch, so a new one is needed.
                if leader.phase > LeaderPhase::Connection && accepted_epoch > self.accepted_epoch {
                    return self.look();
                }
                if !self.opened_sessions.insert(from, id) {
                    return self.replica.send(from, Message::Close { id });
                }
                let mut session = Session::new(id);
                session.received = 1;
                let phase = PeerPhase::FollowerInfo(accepted_epoch);
                leader.peers.insert(
                    from,
                    Peer { session, phase, window: Window::after(0), commit: 0, snap_ticks: 0 },
                );
            }
            State::Leading(_) | State::Following(_) => {
                self.replica.send(from, Message::Close { id })
            }
        }
    }

    pub(super) fn advance_discovery(&mut self) {
        self.choose_epoch();
        let State::Leading(leader) = &mut self.state else { return };
        // Only a durable epoch is announced. Otherwise this node could lead it again after a crash.
        let is_durable = self.replica.writes.durable().term == self.accepted_epoch;
        if leader.phase == LeaderPhase::Connection || !is_durable {
            return;
        }
        for (to, peer) in &mut leader.peers {
            if let PeerPhase::FollowerInfo(_) = peer.phase {
                peer.phase = PeerPhase::LeaderInfo;
                let acknowledged = leader.acknowledged.get(to).copied().unwrap_or(0);
                let packet = Packet::LeaderInfo { epoch: self.accepted_epoch, acknowledged };
                self.replica.send(*to, peer.session.wrap(packet));
            }
        }
        if leader.phase == LeaderPhase::Discovery {
            self.count_promises();
        }
    }

    fn choose_epoch(&mut self) {
        if !matches!(&self.state, State::Leading(leader) if leader.phase == LeaderPhase::Connection)
        {
            return;
        }
        let (me, electorate) = (self.replica.id(), self.electorate());
        let State::Leading(leader) = &mut self.state else { return };
        if electorate.is_majority(|voter| voter == me || leader.peers.contains_key(&voter)) {
            let epochs = leader.peers.values().filter_map(|peer| match peer.phase {
                PeerPhase::FollowerInfo(epoch) => Some(epoch),
                _ => None,
            });
            let newest = epochs.fold(self.accepted_epoch, Epoch::max);
            leader.phase = LeaderPhase::Discovery;
            leader.promises.insert(me);
            self.accept_epoch(newest + 1);
        }
    }

    pub(super) fn on_ack_epoch(&mut self, from: NodeId, ack: AckEpoch) -> Result<(), MessageFault> {
        let is_voter = self.electorate().is_voter(from);
        let State::Leading(leader) = &mut self.state else { return Err(UNEXPECTED) };
        let peer = leader.peers.get_mut(&from).ok_or(UNEXPECTED)?;
        // After a restart of this node, a repeated `FOLLOWERINFO` can open an ended session again,
        // which then receives the `ACKEPOCH` of the first.
        if peer.phase < PeerPhase::LeaderInfo || ack.epoch < self.accepted_epoch {
            self.end_session(from);
            return Ok(());
        }
        if peer.phase != PeerPhase::LeaderInfo || ack.epoch != self.accepted_epoch {
            return Err(UNEXPECTED);
        }
        peer.phase = PeerPhase::AckEpoch(ack.last);
        if leader.phase != LeaderPhase::Discovery || !is_voter {
            return Ok(());
        }
        if (ack.current_epoch, ack.last.zxid) > (self.current_epoch, self.log.last_position().zxid)
        {
            self.look();
        } else if ack.is_new {
            leader.promises.insert(from);
        }
        Ok(())
    }

    fn count_promises(&mut self) {
        let (me, electorate) = (self.replica.id(), self.electorate());
        let State::Leading(leader) = &mut self.state else { return };
        let has_answered = |voter| {
            voter == me
                || leader.peers.get(&voter).is_some_and(|it| it.phase > PeerPhase::LeaderInfo)
        };
        if electorate.is_majority(|voter| leader.promises.contains(&voter)) {
            leader.phase = LeaderPhase::Synchronization;
            self.enter_epoch();
        } else if electorate.is_majority(has_answered) {
            // Some had promised this epoch before. A new election is faster than waiting for the
            // remaining voters.
            self.look();
        }
    }
}

/// The follower.
impl Zab {
    pub(super) fn on_leader_info(&mut self, epoch: Epoch, acknowledged: u64) {
        let State::Following(follower) = &self.state else { return };
        if epoch < self.accepted_epoch {
            return self.look();
        }
        // Only the leader of a later epoch could have removed these entries.
        if acknowledged > self.log.last() {
            let (commit, last) = (LogIndex(acknowledged), LogIndex(self.log.last()));
            return self.replica.halt(HaltReason::LogLost {
                leader: follower.leader,
                commit,
                last,
            });
        }
        let is_new = epoch > self.accepted_epoch;
        if is_new {
            self.accept_epoch(epoch);
        }
        let (current_epoch, last) = (self.current_epoch, self.log.last_position());
        self.send_to_leader(Packet::AckEpoch(AckEpoch { epoch, is_new, current_epoch, last }));
        self.enter_phase(FollowerPhase::AckEpoch);
    }
}
