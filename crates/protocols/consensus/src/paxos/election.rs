//! The choice of a leader, and reads. Paxos is safe with any number of leaders, but two of them can
//! preempt each other for ever. So a node starts phase 1 only after a random time without a leader,
//! and only if a majority lacks a leader, too.

use super::{Ballot, Message, Paxos, Slot, message::Heartbeat};
use crate::{
    HaltReason,
    protocol::Protocol,
    replica::{Replica, mix},
    settings::backed_off,
};
use base::{LogIndex, NodeId};
use std::collections::BTreeSet;

#[derive(Clone, Debug)]
pub(super) struct Election {
    /// The serving leader of the promised ballot, if it is another node.
    pub(super) leader: Option<NodeId>,
    /// Whether a leader was heard within the minimum election timeout.
    has_lease: bool,
    /// Ticks since the timer was restarted.
    elapsed: usize,
    /// Ticks after which this node asks for pre-votes.
    timeout: usize,
    /// Source of the next timeout.
    random: u64,
    /// The nodes that have granted a pre-vote, while this node asks for them.
    pub(super) pre_votes: Option<BTreeSet<NodeId>>,
    /// Whether phase 1 starts as soon as all chosen slots are applied.
    is_due: bool,
}

impl Election {
    pub(super) fn new(replica: &Replica, promised: Ballot) -> Self {
        Self::drawn(replica, mix(mix(replica.generation, replica.id().0), promised))
    }

    fn drawn(replica: &Replica, random: u64) -> Self {
        let least = replica.settings.election_ticks();
        Self {
            leader: None,
            has_lease: false,
            elapsed: 0,
            timeout: least + (random % least as u64) as usize,
            random,
            pre_votes: None,
            is_due: false,
        }
    }

    pub(super) fn forget_leader(&mut self) {
        self.leader = None;
        self.has_lease = false;
    }

    pub(super) fn restart_timer(&mut self) {
        self.elapsed = 0;
    }
}

impl Paxos {
    /// Ticks until the election timeout. It doubles while ballots fail, because a slow disk or a
    /// long promise can take longer than the timeout, and then no phase 1 would ever end.
    pub(super) fn ticks_left(&self) -> usize {
        let timeout = backed_off(self.election.timeout, self.promised - self.served);
        timeout.saturating_sub(self.election.elapsed)
    }

    /// Ends every role except that of the acceptor, and draws a new timeout.
    pub(super) fn step_down(&mut self) {
        (self.scout, self.commander) = (None, None);
        self.election = Election::drawn(&self.replica, mix(self.election.random, self.promised));
    }

    /// Handles any message of a commander. Returns false if its ballot is too low.
    pub(super) fn follow(&mut self, from: NodeId, ballot: Ballot) -> bool {
        if !self.admit(from, ballot) {
            return false;
        }
        if self.scout.is_some() || self.commander.is_some() || self.election.pre_votes.is_some() {
            self.step_down();
        }
        self.election.has_lease = true;
        self.election.restart_timer();
        true
    }

    pub(super) fn tick_election(&mut self) {
        if let Some(commander) = &mut self.commander {
            let is_heartbeat_due = commander.heartbeats.tick();
            if commander.heartbeats.has_lost_quorum(&self.replica.settings, self.replica.members())
            {
                return self.step_down();
            }
            let is_serving = commander.is_serving();
            let is_prepare_due =
                commander.heartbeats.ticks().is_multiple_of(self.replica.settings.election_ticks());
            if is_heartbeat_due {
                self.send_heartbeats();
                self.probe();
            }
            // A serving leader does not give up a repeated phase 1 while a majority answers its
            // heartbeats.
            if is_serving {
                self.served = self.promised;
                if is_prepare_due {
                    self.repeat_prepare();
                }
            }
            if is_serving || self.scout.is_none() {
                return;
            }
        }
        // A node that waits for its disk would be a slow leader, and its own promise is not late.
        if self.replica.writes.is_durable() {
            self.election.elapsed += 1;
        }
        self.election.has_lease &= self.election.elapsed < self.replica.settings.election_ticks();
        if self.ticks_left() == 0 {
            self.time_out();
        }
    }

    pub(super) fn time_out(&mut self) {
        self.step_down();
        self.ask_for_pre_votes();
    }

    /// A node without a vote asks, too, but only to find voters that need its help.
    fn ask_for_pre_votes(&mut self) {
        self.election.pre_votes = Some(BTreeSet::new());
        for voter in self.replica.members().voters.clone() {
            self.replica.send(voter, Message::PreVote { first: self.log.commit() + 1 });
        }
    }

    pub(super) fn on_pre_vote(&mut self, from: NodeId, first: Slot) {
        if self.commander.is_none() && !self.election.has_lease && self.can_report(from, first) {
            let (promised, chosen) = (self.promised, self.log.commit());
            self.replica.send(from, Message::PreVoteOk { promised, chosen });
        }
    }

    pub(super) fn on_pre_vote_ok(&mut self, from: NodeId, promised: Ballot, chosen: Slot) {
        let members = self.replica.members();
        if !members.is_voter(self.replica.id()) {
            // If only former voters know of a change of the members, nobody would campaign.
            if chosen < self.log.applied() && self.replica.members_at(chosen) != Some(members) {
                self.log.request_snapshot(&mut self.replica, from);
            }
            return;
        }
        let Some(mut granted) = self.election.pre_votes.take() else { return };
        self.raise_promise(promised);
        granted.insert(from);
        self.election.is_due = self.replica.members().is_majority(|voter| granted.contains(&voter));
        self.election.pre_votes = Some(granted);
    }

    pub(super) fn on_take_over(&mut self, from: NodeId, ballot: Ballot) {
        let is_from_leader = ballot == self.promised && self.election.leader == Some(from);
        self.election.is_due |=
            is_from_leader && self.replica.members().is_voter(self.replica.id());
    }

    pub(super) fn campaign_if_due(&mut self) {
        let is_idle = self.scout.is_none() && self.commander.is_none();
        let is_due =
            self.election.is_due || self.replica.is_sole_voter() && !self.election.has_lease;
        // A chosen slot that is not applied may change the voters.
        let knows_voters =
            self.log.applied() == self.log.commit() && !self.replica.writes.has_install();
        if is_idle && is_due && knows_voters && self.replica.members().is_voter(self.replica.id()) {
            self.campaign();
        }
    }

    pub(super) fn send_heartbeats(&mut self) {
        let Some(commander) = &mut self.commander else { return };
        let heartbeat = Heartbeat {
            ballot: self.promised,
            number: commander.heartbeats.next_number(),
            chosen: self.log.commit(),
            acknowledged: 0,
            is_serving: commander.is_serving(),
        };
        for (to, follower) in &commander.followers {
            let acknowledged = follower.acknowledged;
            self.replica.send(*to, Message::Heartbeat(Heartbeat { acknowledged, ..heartbeat }));
        }
    }

    pub(super) fn on_heartbeat(&mut self, from: NodeId, heartbeat: Heartbeat) {
        let Heartbeat { ballot, number, chosen, acknowledged, is_serving } = heartbeat;
        if !self.follow(from, ballot) {
            return;
        }
        // The log of an acceptor never shrinks.
        if acknowledged > self.log.last() {
            let (commit, last) = (LogIndex(acknowledged), LogIndex(self.log.last()));
            return self.replica.halt(HaltReason::LogLost { leader: from, commit, last });
        }
        if is_serving {
            (self.election.leader, self.served) = (Some(from), ballot);
        }
        self.learn(chosen);
        let contiguous = self.contiguous;
        self.replica.send(from, Message::HeartbeatReply { ballot, number, contiguous });
    }

    pub(super) fn on_heartbeat_reply(
        &mut self,
        from: NodeId,
        ballot: Ballot,
        number: u64,
        contiguous: Slot,
    ) {
        let Some(commander) = self.commander.as_mut().filter(|_| ballot == self.promised) else {
            return;
        };
        if let Some(follower) = commander.followers.get_mut(&from) {
            // After a restart, a follower no longer knows that its slots of older ballots are
            // chosen.
            follower.contiguous = contiguous;
            commander.heartbeats.answer(from, number);
        }
    }

    /// Sends this node's read rounds to the leader. As the leader, confirms the rounds of all
    /// nodes.
    pub(super) fn serve_reads(&mut self) {
        let leadership = self.leadership();
        if let (Some(name), Some(leader)) =
            (self.replica.start_reads(leadership), leadership.leader)
        {
            self.replica.send(leader, Message::ReadIndex { name });
        }
        let chosen = self.log.commit();
        let Some(commander) = self.commander.as_mut().filter(|it| it.can_read(chosen)) else {
            return;
        };
        let needs_heartbeat = commander.heartbeats.start_reads(chosen);
        let me = self.replica.id();
        while let Some((round, index)) =
            commander.heartbeats.confirmed_read(me, self.replica.members())
        {
            self.replica.send(round.from, Message::ReadIndexReply { name: round.name, index });
        }
        if needs_heartbeat {
            self.send_heartbeats();
        }
    }
}
