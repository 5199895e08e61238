//! The ordered session between a leader and a follower. ZooKeeper uses a TCP connection; here, each
//! packet has a number. A repeated packet is ignored. A missing or unexpected packet ends the
//! session.

use super::{Follower, FollowerPhase, Message, State, Zab, message::Packet};
use crate::MessageFault;
use base::NodeId;
use std::collections::{BTreeMap, VecDeque};

/// Number of sessions with one follower that a leader remembers.
const OPENED_SESSIONS_MAX: usize = 64;

pub(super) const UNEXPECTED: MessageFault =
    MessageFault::Invalid("the packet does not fit the phase of its session");

#[derive(Clone, Debug)]
pub(super) struct Session {
    /// Chosen by the follower; differs for each of its sessions, also across restarts.
    pub(super) id: u64,
    sent: u64,
    pub(super) received: u64,
    /// Number of packets that the other side has received, according to its heartbeats.
    pub(super) delivered: u64,
    /// Value of `sent` at the last call of `ping`.
    due: u64,
}

impl Session {
    pub(super) fn new(id: u64) -> Self {
        Self { id, sent: 0, received: 0, delivered: 0, due: 0 }
    }

    /// Gives a packet its number. The caller must send the messages in this order.
    pub(super) fn wrap(&mut self, packet: Packet) -> Message {
        self.sent += 1;
        Message::Session { id: self.id, number: self.sent - 1, packet }
    }

    pub(super) fn is_delivered(&self) -> bool {
        self.delivered >= self.sent
    }

    /// A ping, if packets from before the last call have not arrived. Otherwise nothing would
    /// reveal that the last packet is lost.
    pub(super) fn ping(&mut self) -> Option<Message> {
        let is_overdue = self.delivered < std::mem::replace(&mut self.due, self.sent);
        is_overdue.then(|| self.wrap(Packet::Ping))
    }
}

/// The ids of the latest sessions that this node has opened as a leader, for each follower.
#[derive(Clone, Debug, Default)]
pub(super) struct OpenedSessions(BTreeMap<NodeId, VecDeque<u64>>);

impl OpenedSessions {
    /// Records a session. Returns false if it was opened before. It must then stay closed, because
    /// its numbers would start again, and both sides would take old packets for new ones.
    pub(super) fn insert(&mut self, follower: NodeId, id: u64) -> bool {
        let ids = self.0.entry(follower).or_default();
        if ids.contains(&id) {
            return false;
        }
        if ids.len() == OPENED_SESSIONS_MAX {
            ids.pop_front();
        }
        ids.push_back(id);
        true
    }
}

impl Zab {
    /// The session with this node, if there is one.
    pub(super) fn session(&mut self, node: NodeId) -> Option<&mut Session> {
        match &mut self.state {
            State::Following(follower) if follower.leader == node => Some(&mut follower.session),
            State::Leading(leader) => leader.peers.get_mut(&node).map(|peer| &mut peer.session),
            State::Looking(_) | State::Following(_) => None,
        }
    }

    pub(super) fn on_packet(
        &mut self,
        from: NodeId,
        id: u64,
        number: u64,
        packet: Packet,
    ) -> Result<(), MessageFault> {
        let Some(session) = self.session(from).filter(|session| session.id == id) else {
            match packet {
                Packet::FollowerInfo { accepted_epoch } if number == 0 => {
                    self.on_follower_info(from, id, accepted_epoch);
                }
                _ => self.replica.send(from, Message::Close { id }),
            }
            return Ok(());
        };
        if number != session.received {
            if number > session.received {
                self.end_session(from);
            }
            return Ok(());
        }
        session.received += 1;
        let result = match &mut self.state {
            State::Following(follower) => {
                follower.silence = 0;
                let phase = follower.phase;
                self.on_packet_of_leader(phase, packet)
            }
            State::Looking(_) | State::Leading(_) => self.on_packet_of_follower(from, packet),
        };
        result.inspect_err(|_| self.end_session(from))
    }

    fn on_packet_of_leader(
        &mut self,
        phase: FollowerPhase,
        packet: Packet,
    ) -> Result<(), MessageFault> {
        use FollowerPhase::{AckEpoch, Diff, FollowerInfo, NewLeader, UpToDate};
        match (phase, packet) {
            (FollowerInfo, Packet::LeaderInfo { epoch, acknowledged }) => {
                self.on_leader_info(epoch, acknowledged);
            }
            (AckEpoch, Packet::Diff { last }) => self.on_diff(last)?,
            (AckEpoch, Packet::Trunc { last }) => self.on_trunc(last)?,
            (AckEpoch, Packet::Snap(snapshot)) => self.on_snap(*snapshot)?,
            (Diff, Packet::NewLeader { epoch, initial_end }) => {
                self.on_new_leader(epoch, initial_end)?
            }
            (NewLeader, Packet::UpToDate { commit }) => {
                self.on_commit(commit)?;
                self.enter_phase(UpToDate);
            }
            (Diff | NewLeader | UpToDate, Packet::Proposal { previous, entries }) => {
                self.on_proposal(previous, entries)?;
            }
            (Diff | NewLeader | UpToDate, Packet::Commit { index }) => self.on_commit(index)?,
            (UpToDate, Packet::TakeOver) => self.take_over(),
            (_, Packet::Ping) => {}
            _ => return Err(UNEXPECTED),
        }
        Ok(())
    }

    fn on_packet_of_follower(&mut self, from: NodeId, packet: Packet) -> Result<(), MessageFault> {
        match packet {
            Packet::AckEpoch(ack) => self.on_ack_epoch(from, ack),
            Packet::AckNewLeader { epoch } => self.on_ack_new_leader(from, epoch),
            Packet::Ack { index } => self.on_ack(from, index),
            Packet::Ping => Ok(()),
            _ => Err(UNEXPECTED),
        }
    }

    /// As a follower: sends a packet once all changes so far are durable. That keeps the order,
    /// too.
    pub(super) fn send_to_leader(&mut self, packet: Packet) {
        if let State::Following(Follower { leader, session, .. }) = &mut self.state {
            self.replica.send_when_durable(*leader, session.wrap(packet));
        }
    }

    pub(super) fn enter_phase(&mut self, phase: FollowerPhase) {
        if let State::Following(follower) = &mut self.state {
            follower.phase = phase;
        }
    }

    pub(super) fn on_close(&mut self, from: NodeId, id: u64) {
        if self.session(from).is_some_and(|session| session.id == id) {
            self.end_session(from);
        }
    }

    /// Ends the session with this node, if there is one. A follower returns to the election.
    pub(super) fn end_session(&mut self, node: NodeId) {
        match &mut self.state {
            State::Following(follower) if follower.leader == node => self.look(),
            State::Leading(leader) => {
                if let Some(peer) = leader.peers.remove(&node) {
                    self.replica.send(node, Message::Close { id: peer.session.id });
                }
            }
            State::Looking(_) | State::Following(_) => {}
        }
    }
}
