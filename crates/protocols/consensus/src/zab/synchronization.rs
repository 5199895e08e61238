//! Synchronization: the leader makes each follower's history a prefix of its own, sends the rest,
//! and then `NEWLEADER`. When a majority has acknowledged that, the initial history is committed
//! (invariants 3 and 4).
//!
//! | the follower's last zxid | the leader sends |
//! |---|---|
//! | is in the leader's log | `DIFF` |
//! | is not, but the log reaches back that far | `TRUNC` to the leader's greatest zxid below it |
//! | is older than the leader's log | `SNAP` |
//!
//! The follower has the target of a `TRUNC`: its last entry is from an established epoch, and every
//! later leader has that epoch's initial history and a prefix of its proposals.

use super::{
    Epoch, FollowerPhase, LeaderPhase, PeerPhase, Position, State, Zab, Zxid, message::Packet,
    session::UNEXPECTED,
};
use crate::{
    MessageFault,
    content::Content,
    log::{Log, Snapshot},
    window::Window,
};
use base::{LogIndex, NodeId};

/// The greatest entry of the log that is not above `zxid`. `None` if it is compacted.
fn common_prefix(log: &Log<Zxid>, zxid: Zxid) -> Option<Position> {
    let newest_first = (log.start().index..=log.last()).rev();
    newest_first.filter_map(|index| log.position(index)).find(|position| position.zxid <= zxid)
}

/// The leader.
impl Zab {
    pub(super) fn advance_synchronization(&mut self) {
        let State::Leading(leader) = &mut self.state else { return };
        if leader.phase < LeaderPhase::Synchronization {
            return;
        }
        for (to, peer) in &mut leader.peers {
            let PeerPhase::AckEpoch(theirs) = peer.phase else { continue };
            if let Some(last) = common_prefix(&self.log, theirs.zxid) {
                let packet =
                    if last == theirs { Packet::Diff { last } } else { Packet::Trunc { last } };
                self.replica.send(*to, peer.session.wrap(packet));
                (peer.phase, peer.window) = (PeerPhase::Diff, Window::after(last.index));
                // `ACKEPOCH` has waited for the disk. The `ACK`s of these entries may be lost with
                // an earlier session.
                let acknowledged = leader.acknowledged.entry(*to).or_default();
                *acknowledged = last.index.max(*acknowledged);
            } else if !self.log.is_transferring(*to) {
                self.log.request_snapshot(&mut self.replica, *to);
                peer.phase = PeerPhase::SnapshotWanted;
            }
        }
        if leader.phase == LeaderPhase::Synchronization {
            self.establish_epoch();
        }
    }

    /// A snapshot can be overtaken by later packets, so the session pauses until the follower has
    /// acknowledged it.
    pub(super) fn send_snap(&mut self, to: NodeId, index: LogIndex) {
        let peer = match &mut self.state {
            State::Leading(leader) => leader.peers.get_mut(&to),
            State::Looking(_) | State::Following(_) => None,
        };
        let Some(peer) = peer.filter(|peer| peer.phase == PeerPhase::SnapshotWanted) else {
            return self.log.snapshot_sent(&self.replica, to, false);
        };
        if let Some(snapshot) = self.log.snapshot_ready(&self.replica, to, index) {
            (peer.phase, peer.window) = (PeerPhase::Snap, Window::after(snapshot.index));
            self.replica.send(to, peer.session.wrap(Packet::Snap(Box::new(snapshot))));
        }
    }

    pub(super) fn on_ack_new_leader(
        &mut self,
        from: NodeId,
        epoch: Epoch,
    ) -> Result<(), MessageFault> {
        let State::Leading(leader) = &mut self.state else { return Err(UNEXPECTED) };
        let peer = leader.peers.get_mut(&from).filter(|peer| peer.phase == PeerPhase::NewLeader);
        peer.filter(|_| epoch == self.accepted_epoch).ok_or(UNEXPECTED)?.phase =
            PeerPhase::AckNewLeader;
        Ok(())
    }

    /// Begins the broadcast once a majority has the initial history. The leader counts only after
    /// its own fsync.
    fn establish_epoch(&mut self) {
        let (me, electorate) = (self.replica.id(), self.electorate());
        let State::Leading(leader) = &mut self.state else { return };
        let is_synchronized = |voter| match leader.peers.get(&voter) {
            Some(peer) => peer.phase >= PeerPhase::AckNewLeader,
            None => voter == me && self.replica.writes.is_durable(),
        };
        if electorate.is_majority(is_synchronized) {
            leader.phase = LeaderPhase::Broadcast;
            self.commit_through(self.log.last());
            self.append(Content::NO_OP);
        }
    }
}

/// The follower.
impl Zab {
    pub(super) fn on_diff(&mut self, last: Position) -> Result<(), MessageFault> {
        if last != self.log.last_position() {
            return Err(MessageFault::Invalid("DIFF does not continue the history"));
        }
        self.enter_phase(FollowerPhase::Diff);
        Ok(())
    }

    pub(super) fn on_trunc(&mut self, last: Position) -> Result<(), MessageFault> {
        if !self.log.contains(last) || last.index < self.log.commit() {
            return Err(MessageFault::Invalid("TRUNC names no entry, or removes committed ones"));
        }
        self.log.truncate_after(&mut self.replica, last.index);
        self.enter_phase(FollowerPhase::Diff);
        Ok(())
    }

    pub(super) fn on_snap(&mut self, snapshot: Snapshot<Zxid>) -> Result<(), MessageFault> {
        snapshot.check(self.accepted_epoch).map_err(MessageFault::Invalid)?;
        if snapshot.index <= self.log.commit() || snapshot.stamp <= self.log.last_position().zxid {
            return Err(MessageFault::Invalid("SNAP is older than the history"));
        }
        // The staged rows belong to the snapshot that is being installed.
        if self.replica.writes.has_install() {
            return Err(MessageFault::Busy);
        }
        self.log.install(&mut self.replica, snapshot, Vec::new());
        self.send_to_leader(Packet::Ack { index: self.log.last() });
        self.enter_phase(FollowerPhase::Diff);
        Ok(())
    }

    /// The epoch becomes durable with or after the history, and the acknowledgement waits for both.
    /// ZooKeeper has lost committed writes by each of the other orders (ZOOKEEPER-4643,
    /// ZOOKEEPER-3911).
    pub(super) fn on_new_leader(
        &mut self,
        epoch: Epoch,
        initial_end: u64,
    ) -> Result<(), MessageFault> {
        if epoch != self.accepted_epoch || initial_end > self.log.last() {
            return Err(MessageFault::Invalid("NEWLEADER does not fit the epoch or the history"));
        }
        self.enter_epoch();
        self.send_to_leader(Packet::AckNewLeader { epoch });
        self.enter_phase(FollowerPhase::NewLeader);
        Ok(())
    }
}
