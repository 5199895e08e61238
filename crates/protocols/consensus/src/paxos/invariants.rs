//! Assertions on the state of one node. The numbers refer to the invariants in `paxos.rs`.

use super::Paxos;
use crate::log::Stamp;

impl Paxos {
    pub(super) fn check_acceptor(&self) {
        let durable = self.replica.writes.durable();
        let chosen = self.log.commit();
        assert!(durable.term <= self.promised, "the promise never decreases (1)");
        assert!(durable.commit <= chosen, "a chosen slot stays chosen (4)");
        assert!(self.served <= self.promised, "following a leader raises the promise (1)");
        assert!(self.log.start().stamp.is_possible(self.promised), "a snapshot raises it, too (6)");
        assert!(chosen <= self.contiguous, "a value of an older ballot is not learned (4)");
        assert!(self.contiguous <= self.log.last(), "contiguous slots are in the log");
        for (slot, value) in self.log.entries_to_check() {
            assert!(value.stamp.is_possible(self.promised), "accepting raises the promise (1)");
            if chosen < slot && slot <= self.contiguous {
                assert_eq!(value.stamp.accepted, self.promised, "contiguous slots are current (4)");
            }
        }
    }

    pub(super) fn check_proposer(&self) {
        let me = self.replica.id();
        if self.scout.is_some() || self.commander.is_some() {
            assert_eq!(self.promised_to, Some(me), "a proposer has its own promise (1)");
        }
        let Some(commander) = &self.commander else { return };
        let durable = self.replica.writes.durable();
        assert_eq!(durable.term, self.promised, "a leader's ballot is durable (2)");
        assert!(self.scout.is_none() || commander.is_stopped(), "phase 2 waits for phase 1 (3)");
        assert!(commander.proposed <= self.contiguous, "a leader accepts its proposals (3)");
        let first_open = commander.open.keys().next().copied().unwrap_or(commander.proposed + 1);
        assert_eq!(first_open, self.log.commit() + 1, "the chosen prefix ends at an open slot (5)");
        for (node, follower) in &commander.followers {
            assert_ne!(*node, me, "a leader does not follow itself");
            assert!(follower.acknowledged <= commander.proposed, "only proposed slots count (4)");
        }
    }
}
