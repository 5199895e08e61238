//! Assertions on the state of one node. The numbers refer to the invariants in `zab.rs`.

use super::{FollowerPhase, Leader, LeaderPhase, Peer, PeerPhase, State, Zab};

impl Zab {
    pub(super) fn check_history(&self) {
        let durable = self.replica.writes.durable();
        let newest = self.log.last_position().zxid;
        assert!(durable.term <= self.accepted_epoch, "the accepted epoch never decreases (1)");
        assert!(durable.commit <= self.log.commit(), "a committed entry stays committed (6)");
        assert!(self.current_epoch <= self.accepted_epoch, "an epoch is promised first (1)");
        assert!(newest.epoch <= self.accepted_epoch, "no entry is newer than the promise (1)");
        for (index, entry) in self.log.entries_to_check() {
            let previous = self.log.position(index - 1).expect("the log has no gaps").zxid;
            assert!(previous < entry.stamp, "zxids increase (5)");
            assert_eq!(previous.next_in(entry.stamp.epoch), entry.stamp, "no zxid is skipped (5)");
        }
    }

    pub(super) fn check_role(&self) {
        match &self.state {
            State::Looking(_) => {}
            State::Following(follower) => {
                assert_ne!(follower.leader, self.replica.id(), "a node does not follow itself");
                if follower.phase >= FollowerPhase::NewLeader {
                    assert_eq!(
                        self.current_epoch, self.accepted_epoch,
                        "NEWLEADER begins the epoch (3)"
                    );
                }
            }
            State::Leading(leader) => self.check_leader(leader),
        }
    }

    fn check_leader(&self, leader: &Leader) {
        let last = self.log.last_position();
        if leader.phase == LeaderPhase::Discovery {
            assert!(self.current_epoch < self.accepted_epoch, "a leader chooses a new epoch (1)");
        }
        if leader.phase >= LeaderPhase::Synchronization {
            let durable = self.replica.writes.durable();
            assert_eq!(durable.term, self.accepted_epoch, "a leader's epoch is durable (1)");
            assert_eq!(self.current_epoch, self.accepted_epoch, "a leader is in its epoch (3)");
        }
        if leader.phase == LeaderPhase::Broadcast {
            assert!(
                leader.initial_end <= self.log.commit(),
                "the initial history is committed (4)"
            );
            assert_eq!(last.zxid.epoch, self.current_epoch, "an epoch begins with a no-op");
        } else {
            assert_eq!(last.index, leader.initial_end, "proposals wait for the broadcast (4)");
        }
        for acknowledged in leader.acknowledged.values() {
            assert!(*acknowledged <= last.index, "only proposed entries are acknowledged (6)");
        }
        for peer in leader.peers.values() {
            self.check_peer(leader, peer);
        }
    }

    fn check_peer(&self, leader: &Leader, peer: &Peer) {
        let sent = peer.window.sent();
        assert!(sent <= self.log.last(), "a follower receives a prefix of the log (5)");
        assert!(peer.commit <= self.log.commit(), "COMMIT covers only committed entries (6)");
        assert!(peer.commit <= sent, "COMMIT follows its proposal (5)");
        if peer.phase >= PeerPhase::SnapshotWanted {
            assert!(leader.phase >= LeaderPhase::Synchronization, "discovery comes first (2)");
        }
        if peer.phase >= PeerPhase::NewLeader {
            assert!(leader.initial_end <= sent, "NEWLEADER follows the initial history (3)");
        }
        if peer.phase == PeerPhase::UpToDate {
            assert_eq!(leader.phase, LeaderPhase::Broadcast, "UPTODATE waits for a majority (4)");
        }
    }
}
