//! Fast leader election. Each node votes for itself, adopts every greater vote, and tells all
//! voters. When a majority agrees, a node waits a moment for a greater vote, and then leads or
//! follows. Votes are not durable, and two nodes may both believe that they have won: the discovery
//! lets at most one of them continue.
//!
//! ZooKeeper lets a late node join a leader only if a majority names that leader. Here, the
//! leader's own notification is enough, because a new or long absent member does not know the
//! voters.
//!
//! No leader is elected while the node with the greatest vote reaches some nodes, but no majority.
//! Writes fail for as long as that partial partition lasts.

use super::{
    Follower, FollowerPhase, Leader, LeaderPhase, Message, State, Zab,
    message::{Notification, Packet, Vote},
    session::Session,
};
use crate::{heartbeats::Heartbeats, protocol::Protocol};
use base::NodeId;
use std::collections::{BTreeMap, BTreeSet};

/// ZooKeeper's `finalizeWait` is the election timeout divided by this number: 200 ms. Votes are
/// repeated as often.
const FINALIZE_DIVISOR: usize = 5;

#[derive(Clone, Debug, Default)]
pub(super) struct Election {
    /// Greatest known vote of this round.
    vote: Option<Vote>,
    /// Newest vote of each other node in this round.
    votes: BTreeMap<NodeId, Vote>,
    /// Whether `vote` must still be sent.
    is_unsent: bool,
    is_successor: bool,
    ticks: usize,
    /// Ticks for which a majority has agreed with `vote`.
    waited: usize,
}

impl Election {
    fn adopt(&mut self, vote: Vote) {
        if self.vote < Some(vote) {
            (self.vote, self.is_unsent, self.waited) = (Some(vote), true, 0);
        }
    }

    pub(super) fn agrees(&self, me: NodeId, voter: NodeId) -> bool {
        self.vote.is_some() && (voter == me || self.votes.get(&voter) == self.vote.as_ref())
    }
}

impl Zab {
    /// Ends all sessions, and begins the next election.
    pub(super) fn look(&mut self) {
        if self.leadership().leader.is_some() {
            self.failed_discoveries = 0;
        }
        self.round += 1;
        match std::mem::replace(&mut self.state, State::Looking(Election::default())) {
            State::Looking(_) => {}
            State::Following(follower) => {
                self.replica.send(follower.leader, Message::Close { id: follower.session.id });
            }
            State::Leading(leader) => {
                for (to, peer) in leader.peers {
                    self.replica.send(to, Message::Close { id: peer.session.id });
                }
            }
        }
    }

    /// Begins an election that this node wins against all equal histories.
    pub(super) fn take_over(&mut self) {
        self.look();
        self.state = State::Looking(Election { is_successor: true, ..Election::default() });
    }

    /// Votes for this node, sends a changed vote, and ends the election if it is decided.
    pub(super) fn advance_election(&mut self) {
        if !matches!(self.state, State::Looking(_)) {
            return;
        }
        let (me, electorate) = (self.replica.id(), self.electorate());
        let State::Looking(election) = &mut self.state else { return };
        // A node that waits for its disk only supports others, so that a stuck disk cannot win
        // every election.
        if electorate.is_voter(me) && self.replica.writes.is_durable() {
            let (current_epoch, zxid) = (self.current_epoch, self.log.last_position().zxid);
            election.adopt(Vote {
                current_epoch,
                zxid,
                is_successor: election.is_successor,
                node: me,
            });
        }
        let Some(vote) = election.vote else { return };
        let mut voters = electorate.voters.iter().chain(&electorate.voters_outgoing);
        let is_unanimous = voters.clone().all(|voter| election.agrees(me, *voter));
        let has_waited =
            election.waited >= self.replica.settings.election_ticks() / FINALIZE_DIVISOR;
        let is_decided =
            (is_unanimous || has_waited) && electorate.is_majority(|it| election.agrees(me, it));
        if std::mem::take(&mut election.is_unsent) {
            // A node with a newer history may count this node as a voter, although this node does
            // not know that.
            let receivers: BTreeSet<NodeId> =
                voters.by_ref().chain(election.votes.keys()).copied().collect();
            receivers.into_iter().filter(|to| *to != me).for_each(|to| self.notify(to, vote));
        }
        if is_decided && vote.node == me {
            self.lead();
        } else if is_decided {
            self.follow(vote.node);
        }
    }

    fn notify(&mut self, to: NodeId, vote: Vote) {
        let committed = self.log.position(self.log.commit()).expect("a log knows its commit index");
        self.replica
            .send(to, Message::Looking(Notification { round: self.round, vote, committed }));
    }

    pub(super) fn tick_election(&mut self) {
        let (me, electorate) = (self.replica.id(), self.electorate());
        let State::Looking(election) = &mut self.state else { return };
        let has_majority = electorate.is_majority(|voter| election.agrees(me, voter));
        election.waited = if has_majority { election.waited + 1 } else { 0 };
        election.ticks += 1;
        let interval = (self.replica.settings.election_ticks() / FINALIZE_DIVISOR).max(1);
        election.is_unsent |= election.ticks.is_multiple_of(interval);
    }

    pub(super) fn on_notification(&mut self, from: NodeId, notification: Notification) {
        let Notification { round, vote, committed } = notification;
        // In an open session, the leader's `Close` ends the wait. It arrives behind `TakeOver`,
        // which this message can overtake.
        let is_connecting =
            |it: &Follower| it.leader == from && it.phase == FollowerPhase::FollowerInfo;
        if round > self.round && matches!(&self.state, State::Following(it) if is_connecting(it)) {
            self.look();
        }
        let State::Looking(election) = &mut self.state else { return self.invite(from) };
        // A node without a vote cannot announce its round, so it joins the sender's.
        if round > self.round || election.vote.is_none() {
            self.round = round;
            *election = Election { is_successor: election.is_successor, ..Election::default() };
        }
        if round == self.round {
            election.adopt(vote);
            let newest = election.votes.entry(from).or_insert(vote);
            *newest = vote.max(*newest);
        }
        if let Some(own) = election.vote.filter(|own| round < self.round || vote < *own) {
            self.notify(from, own);
        }
        // The sender may know that a change of the members is committed, and so no longer stand for
        // election. This node must then stop counting on it.
        if self.log.contains(committed) {
            self.commit_through(committed.index);
        }
    }

    /// `FOLLOWERINFO` shows that its sender has ended the election, so the winner need not wait any
    /// longer.
    pub(super) fn lead_if_elected(&mut self, follower: NodeId) {
        let (me, electorate) = (self.replica.id(), self.electorate());
        let State::Looking(election) = &mut self.state else { return };
        let Some(vote) = election.vote.filter(|vote| vote.node == me) else { return };
        election.votes.insert(follower, vote);
        if electorate.is_majority(|voter| election.agrees(me, voter)) {
            self.lead();
        }
    }

    /// As a leader: notifies a member that has no session.
    pub(super) fn invite(&mut self, node: NodeId) {
        let State::Leading(leader) = &self.state else { return };
        if !leader.peers.contains_key(&node) && self.followers().contains(&node) {
            self.replica.send(node, Message::Leading { round: self.round });
        }
    }

    pub(super) fn on_invitation(&mut self, from: NodeId, round: u64) {
        // After a pause, the check of the quorum would take up to two more election timeouts.
        if self.is_abandoned() {
            self.look();
        }
        if matches!(self.state, State::Looking(_)) {
            self.round = round;
            self.follow(from);
        }
    }

    /// Whether this node is an established leader that no longer has sessions with a majority.
    fn is_abandoned(&self) -> bool {
        let State::Leading(leader) = &self.state else { return false };
        let follows = |voter| voter == self.replica.id() || leader.peers.contains_key(&voter);
        leader.phase == LeaderPhase::Broadcast && !self.electorate().is_majority(follows)
    }

    fn lead(&mut self) {
        self.state = State::Leading(Leader {
            phase: LeaderPhase::Connection,
            initial_end: self.log.last(),
            promises: BTreeSet::new(),
            peers: BTreeMap::new(),
            acknowledged: BTreeMap::new(),
            heartbeats: Heartbeats::default(),
            transfer: None,
            lost_snapshots: BTreeMap::new(),
        });
    }

    fn follow(&mut self, leader: NodeId) {
        self.last_session = self.last_session.wrapping_add(1);
        let session = Session::new(self.last_session);
        let phase = FollowerPhase::FollowerInfo;
        self.state = State::Following(Follower { leader, session, phase, ticks: 0, silence: 0 });
        self.send_to_leader(Packet::FollowerInfo { accepted_epoch: self.accepted_epoch });
    }
}
