//! Messages between nodes, and forwarded writes.
//!
//! A client can send a write to any node. The receiving node creates the entry and sends it to the leader. The entry
//! contains its origin, so the receiving node recognizes the entry when applying it, and replies with the outcome from
//! its own state. The leader sends no success message, because that message could be lost, or arrive before the
//! receiving node can serve the written data.
//!
//! Every message carries the sender's hybrid time, and the receiver's clock follows it. Two things depend on this, even
//! if wall clocks differ:
//!
//! * The merged journals list causes before effects.
//! * Clients still accept new service lists after switching nodes, although they ignore a list whose version is lower
//!   than the version they have.
//!
//! If the time in a message is too far ahead, the clock does not follow it (see
//! [`base::HybridClock`]). The node counts these messages, and writes one warning per link to the
//! journal.

use crate::{
    Node, Output, Phase,
    command::Entry,
    proposals::{PROPOSALS_MAX, SentProposal, Waiter, may_be_sent},
    queries::QueryMessage,
};
use base::{Duration, HybridTime, Instant, Lane, NodeId, ProposalId, Term};
use edge::{Reply, Unavailable};
use journal::{Cause, Kind, Subject};
use membership::{Address, Introduction};
use serde::{Deserialize, Serialize};

/// Version of the encoding. It is the first byte of every message.
const VERSION: u8 = 4;

/// Message between two nodes.
#[derive(Clone, Debug, PartialEq)]
pub struct PeerMessage {
    /// Hybrid time of the sender. Events of the sender up to this time sort before the effects of the message.
    pub time: HybridTime,
    pub payload: PeerPayload,
}

/// Content of a message, by the part of the node that handles it.
#[derive(Clone, Debug, PartialEq)]
pub enum PeerPayload {
    /// Raft message. May be lost.
    Consensus(consensus::Message),
    /// Registry message. Each lane delivers its messages in order, or the link breaks.
    Naming(naming::PeerMessage),
    /// Membership message. May be lost.
    Cluster(membership::Message),
    /// Query to a node, or its reply. May be lost.
    Query(QueryMessage),
    /// Message about a forwarded write. If it is lost, the write times out at its sender.
    Proposal(ProposalMessage),
}

/// Message about a forwarded write, between the node that received it and the leader.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ProposalMessage {
    /// Request to append an entry to the log.
    Propose {
        /// The sender's id for the proposal.
        proposal: ProposalId,
        /// Term in which the sender believes the receiver to be the leader. In any other term, the
        /// receiver refuses the proposal. So once the sender applies an entry of a later term, it
        /// knows that a pending proposal has failed, and can send it again without causing a
        /// duplicate write.
        term: Term,
        /// Newest hybrid time that the sender has received from the leader. The leader knows when it sent this
        /// timestamp, and uses that to refuse writes that were delayed for too long.
        leader_time: HybridTime,
        /// The encoded entry.
        entry: Vec<u8>,
    },
    /// The entry is not in the log and will not be.
    Refused {
        /// Id from `Propose`.
        proposal: ProposalId,
        why: ProposalRefusal,
    },
    /// The outcome is unknown: the entry may have been committed, but a snapshot replaced that part of the log.
    Unknown {
        /// Id from `Propose`.
        proposal: ProposalId,
    },
}

/// Reason why a write did not enter the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ProposalRefusal {
    /// The receiver is not the leader, or not any more.
    NotLeader,
    /// The write was delayed for too long, or its sender had received nothing from the leader for a while.
    Late,
    /// The leader has reached a limit.
    Overloaded,
    /// The disk of the leader is full.
    DiskFull,
    /// The leader, or another member, runs a build that cannot read the entry.
    Unreadable,
}

impl From<ProposalRefusal> for Unavailable {
    fn from(why: ProposalRefusal) -> Self {
        match why {
            ProposalRefusal::NotLeader | ProposalRefusal::Late => Self::NoLeader,
            ProposalRefusal::Overloaded | ProposalRefusal::Unreadable => Self::Overloaded,
            ProposalRefusal::DiskFull => Self::DiskFull,
        }
    }
}

impl PeerPayload {
    /// Lane of the message. Messages on one lane keep their order.
    #[must_use]
    pub fn lane(&self) -> Lane {
        match self {
            Self::Consensus(message) if message.entries() == 0 => Lane::Urgent,
            Self::Cluster(message) => message.lane(),
            // Urgent, because the reply to a client depends on this message.
            Self::Naming(message) if message.is_awaited() => Lane::Urgent,
            Self::Consensus(_) | Self::Naming(_) | Self::Proposal(_) | Self::Query(_) => Lane::Bulk,
        }
    }

    /// Byte that identifies the variant. It follows the version and the time.
    fn kind(&self) -> u8 {
        match self {
            Self::Consensus(_) => 0,
            Self::Naming(_) => 1,
            Self::Proposal(_) => 2,
            Self::Cluster(_) => 3,
            Self::Query(_) => 4,
        }
    }

    fn decode(kind: u8, bytes: &[u8]) -> Result<Self, String> {
        match kind {
            0 => consensus::Message::decode(bytes)
                .map(Self::Consensus)
                .map_err(|error| error.to_string()),
            1 => postcard::from_bytes(bytes)
                .map(Self::Naming)
                .map_err(|error| format!("a message of the registry: {error}")),
            2 => postcard::from_bytes(bytes)
                .map(Self::Proposal)
                .map_err(|error| format!("a message about a proposal: {error}")),
            3 => membership::Message::decode(bytes)
                .map(Self::Cluster)
                .map_err(|error| error.to_string()),
            4 => postcard::from_bytes(bytes)
                .map(Self::Query)
                .map_err(|error| format!("a query or its reply: {error}")),
            kind => Err(format!("a message of unknown kind {kind}")),
        }
    }
}

impl PeerMessage {
    /// Creates a message without a hybrid time. `Node::stamp` sets the time when the message is sent.
    pub(crate) fn unsent(payload: PeerPayload) -> Self {
        Self { time: HybridTime::default(), payload }
    }

    /// Lane of the message. Messages on one lane keep their order.
    #[must_use]
    pub fn lane(&self) -> Lane {
        self.payload.lane()
    }

    /// Encodes the message: version, time (8 bytes, little-endian), kind, content.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        self.encode_onto(Vec::new())
    }

    /// Appends the encoded message to `bytes`. This avoids another copy of long messages.
    #[must_use]
    pub fn encode_onto(&self, mut bytes: Vec<u8>) -> Vec<u8> {
        const PLAIN: &str = "a message is plain data and memory does not refuse it";
        bytes.push(VERSION);
        bytes.extend(self.time.0.to_le_bytes());
        bytes.push(self.payload.kind());
        match &self.payload {
            PeerPayload::Consensus(message) => message.encode_onto(bytes),
            PeerPayload::Cluster(message) => [bytes, message.encode()].concat(),
            PeerPayload::Naming(message) => postcard::to_extend(message, bytes).expect(PLAIN),
            PeerPayload::Proposal(message) => postcard::to_extend(message, bytes).expect(PLAIN),
            PeerPayload::Query(message) => postcard::to_extend(message, bytes).expect(PLAIN),
        }
    }

    /// Decodes a message. Its time is not checked here.
    ///
    /// # Errors
    /// If the bytes have another version or are malformed.
    pub fn decode(bytes: &[u8]) -> Result<Self, String> {
        let rest = match bytes.split_first() {
            Some((&VERSION, rest)) => rest,
            Some((version, _)) => {
                return Err(format!("a message of version {version}, this build reads {VERSION}"));
            }
            None => return Err("an empty message".to_owned()),
        };
        let Some((time, [kind, payload @ ..])) = rest.split_first_chunk() else {
            return Err("a message without a kind".to_owned());
        };
        let time = HybridTime(u64::from_le_bytes(*time));
        Ok(Self { time, payload: PeerPayload::decode(*kind, payload)? })
    }
}

impl Node {
    pub(crate) fn peer_up(&mut self, address: Address, peer: Introduction) {
        let node = peer.node;
        self.peers.insert(node);
        self.planes.membership.step(self.now, membership::Input::PeerUp { address, peer });
        self.planes.naming.step(self.now, naming::Input::PeerUp(node));
        self.send_held();
    }

    pub(crate) fn peer_down(&mut self, peer: NodeId) {
        if self.peers.remove(&peer) {
            self.planes.membership.step(self.now, membership::Input::PeerDown(peer));
            self.planes.naming.step(self.now, naming::Input::PeerDown(peer));
            self.step_consensus(consensus::Input::Unreachable { peer });
            self.give_up_replies(peer);
            self.clocks_ahead.remove(&peer);
            self.received_times.remove(&peer);
        }
    }

    /// Sends a message, unless the receiver runs an older build that cannot read it. Such a message
    /// is dropped, because it would break the link.
    pub(crate) fn send(&mut self, to: NodeId, payload: PeerPayload) {
        if self.planes.membership.protocol_of(to) < payload.protocol() {
            return;
        }
        self.outputs.push_back(Output::Peer { to, message: PeerMessage::unsent(payload) });
    }

    /// Stamps an outgoing message with the hybrid clock. The stamp is later than every event of
    /// this step, so effects sort after causes. It is also at least the current wall time, so even
    /// the heartbeats of an idle node advance the clocks of its peers. Versions of service lists
    /// come from these clocks, so a peer's next list has a greater version than this node's lists.
    /// A client that switches to the peer needs that, because it ignores a list with an equal
    /// version.
    pub(crate) fn stamp(&mut self, mut output: Output) -> Output {
        if let Output::Peer { message, .. } | Output::SendSnapshot { message, .. } = &mut output {
            message.time = self.planes.naming.stamp(self.now);
            self.sent_times.note(self.now.instant, message.time);
        }
        output
    }

    /// Advances the hybrid clock beyond the time of a received message, so effects sort after causes.
    fn follow_clock(&mut self, from: NodeId, at: HybridTime) {
        if self.planes.naming.observe(self.now, at) {
            return;
        }
        self.counters.clock_skew_rejected += 1;
        if self.clocks_ahead.insert(from) {
            let ahead = Duration::from_millis(at.unix_ms().saturating_sub(self.now.unix_ms));
            let why = format!(
                "the time of {from} is {} days ahead of the wall clock here, which follows no further than one: set the clocks",
                ahead.as_secs() / 86_400
            );
            self.record(Kind::Refused(why.into()), Subject::Node);
        }
    }

    pub(crate) fn peer_message(
        &mut self,
        from: NodeId,
        PeerMessage { time, payload }: PeerMessage,
    ) {
        self.cause = Cause::Peer(from);
        self.follow_clock(from, time);
        self.record_received_time(from, time);
        let lane = payload.lane();
        self.planes.membership.step(self.now, membership::Input::Activity { node: from, lane });
        match payload {
            PeerPayload::Cluster(message) => {
                let sent_ms = message.sent_ms;
                let notice =
                    sent_ms.and_then(|sent_ms| self.clocks.observe(self.now, from, sent_ms));
                if let Some(notice) = notice {
                    self.notice(notice);
                }
                self.planes.membership.step(self.now, membership::Input::Peer { from, message });
            }
            PeerPayload::Consensus(message) => {
                self.step_consensus(consensus::Input::Message { from, message });
            }
            PeerPayload::Query(message) => self.query_message(from, message),
            PeerPayload::Naming(message) => {
                self.planes.naming.step(self.now, naming::Input::Peer { from, message });
                if let (Some(agreed_at), _) = self.planes.naming.replication_status(from) {
                    let members = &self.planes.membership.view().members;
                    let started_ms =
                        || members.iter().find(|member| member.node == from)?.started_ms;
                    self.agreements.update(self.now, from, agreed_at, started_ms);
                }
            }
            PeerPayload::Proposal(ProposalMessage::Propose {
                proposal,
                term,
                leader_time,
                entry,
            }) => {
                let result = self
                    .check_forwarded(term, leader_time)
                    .and_then(|()| self.propose_forwarded(from, proposal, entry));
                if let Err(why) = result {
                    self.send_proposal_message(from, ProposalMessage::Refused { proposal, why });
                }
            }
            PeerPayload::Proposal(ProposalMessage::Refused { proposal, why }) => {
                self.proposal_missing(proposal, why);
            }
            PeerPayload::Proposal(ProposalMessage::Unknown { proposal }) => {
                self.settle(proposal, Reply::Unavailable(Unavailable::OutcomeUnknown));
            }
        }
    }

    /// Stores the newest time received from a linked node. Keeps the maximum, because messages on
    /// different lanes can overtake each other.
    fn record_received_time(&mut self, from: NodeId, at: HybridTime) {
        if self.peers.contains(&from) {
            let newest = self.received_times.entry(from).or_default();
            *newest = at.max(*newest);
        }
    }

    /// Sends an entry to the leader, which may be this node. Without a known leader, the entry waits.
    pub(crate) fn send_proposal(
        &mut self,
        proposal: ProposalId,
        began: Instant,
        waiter: Waiter,
        entry: Vec<u8>,
    ) {
        let now = self.now.instant;
        if !may_be_sent(now, began) {
            return self.reply(waiter.to, waiter.id, Reply::Unavailable(Unavailable::NoLeader));
        }
        let Some(leader) = self.leader.filter(|node| *node == self.id || self.peers.contains(node))
        else {
            if let Err(Waiter { to, id }) = self.proposals.hold(proposal, began, waiter, entry) {
                self.reply(to, id, Reply::Unavailable(Unavailable::Overloaded));
            }
            return;
        };
        let (term, remote) = (self.term, leader != self.id);
        // Keeps a copy of the entry, to send it again if the leader changes. A sole voter needs no copy, because it
        // stays the leader.
        let copy = (!self.read_status.sole_voter).then(|| entry.clone());
        let sent = SentProposal { waiter, began, sent_at: now, term, remote, entry: copy };
        if let Err(Waiter { to, id }) = self.proposals.sent(proposal, sent) {
            self.reply(to, id, Reply::Unavailable(Unavailable::Overloaded));
        } else if remote {
            let leader_time = self.received_times.get(&leader).copied().unwrap_or_default();
            let propose = ProposalMessage::Propose { proposal, term, leader_time, entry };
            self.send_proposal_message(leader, propose);
        } else {
            self.step_consensus(consensus::Input::Propose { id: proposal, data: entry });
        }
    }

    /// Sends the proposals that waited for a leader.
    pub(crate) fn send_held(&mut self) {
        if self.leader.is_some() {
            for ((began, proposal), (waiter, entry)) in self.proposals.take_held() {
                self.send_proposal(proposal, began, waiter, entry);
            }
        }
    }

    /// Retries forwarded proposals when the first entry of a new term is applied. Proposals that were sent to leaders
    /// of earlier terms and are not applied by now will never be in the log.
    pub(crate) fn propose_again(&mut self, term: Term) {
        if term > self.applied_term {
            self.applied_term = term;
            for proposal in self.proposals.sent_before(term) {
                self.proposal_missing(proposal, ProposalRefusal::NotLeader);
            }
        }
    }

    /// Handles a proposal that has definitely not entered the log. If the reason is `NotLeader` or
    /// `Late` and a copy of the entry exists, proposes it again. Otherwise the client receives the
    /// refusal.
    fn proposal_missing(&mut self, proposal: ProposalId, why: ProposalRefusal) {
        let Some(SentProposal { waiter, began, term, entry, .. }) =
            self.proposals.take_sent(proposal)
        else {
            return;
        };
        let Waiter { to, id } = waiter;
        let (ProposalRefusal::NotLeader | ProposalRefusal::Late, Some(entry)) = (why, entry) else {
            return self.reply(to, id, Reply::Unavailable(why.into()));
        };
        let Entry { mut origin, command } = Entry::decode(&entry).expect("this node encoded it");
        origin.proposal = self.proposals.next_id();
        let entry = Entry { origin, command }.encode();
        let held = self.proposals.hold(origin.proposal, began, waiter, entry);
        if held.is_err() {
            return self.reply(to, id, Reply::Unavailable(Unavailable::Overloaded));
        }
        // Retry at once if a new term has begun, or if the write was only late. Otherwise the same
        // node would refuse it again, so it waits for the next leader.
        if self.term > term || why == ProposalRefusal::Late {
            self.send_held();
        }
    }

    /// Checks whether this node may append a forwarded write: it must be the leader of `term`, and
    /// must have sent the timestamp `leader_time` recently (see `forward_age.rs`).
    fn check_forwarded(&self, term: Term, leader_time: HybridTime) -> Result<(), ProposalRefusal> {
        if self.leader != Some(self.id) || self.term != term || self.phase == Phase::Restoring {
            return Err(ProposalRefusal::NotLeader);
        }
        if !self.sent_times.is_recent(self.now.instant, leader_time) {
            return Err(ProposalRefusal::Late);
        }
        Ok(())
    }

    /// Proposes the entry of another node.
    fn propose_forwarded(
        &mut self,
        from: NodeId,
        proposal: ProposalId,
        entry: Vec<u8>,
    ) -> Result<(), ProposalRefusal> {
        if self.disk_full {
            return Err(ProposalRefusal::DiskFull);
        }
        if self.forwarded.len() >= PROPOSALS_MAX {
            return Err(ProposalRefusal::Overloaded);
        }
        // Refuses an entry that some member cannot read, because that member would halt once the entry is committed.
        let read = Entry::decode(&entry).ok();
        if read.is_none_or(|entry| self.refusal_of(&entry.command).is_some()) {
            return Err(ProposalRefusal::Unreadable);
        }
        let id = self.proposals.next_id();
        self.forwarded.insert(id, (from, proposal));
        self.step_consensus(consensus::Input::Propose { id, data: entry });
        Ok(())
    }

    /// Notifies the origin of a proposal that the entry is not in the log.
    pub(crate) fn not_proposed(&mut self, id: ProposalId, why: ProposalRefusal) {
        match self.forwarded.remove(&id) {
            Some((to, proposal)) => {
                self.send_proposal_message(to, ProposalMessage::Refused { proposal, why });
            }
            None => self.proposal_missing(id, why),
        }
    }

    /// Notifies the origin of a proposal that the outcome cannot be known.
    pub(crate) fn outcome_unknown(&mut self, id: ProposalId) {
        match self.forwarded.remove(&id) {
            Some((to, proposal)) => {
                self.send_proposal_message(to, ProposalMessage::Unknown { proposal });
            }
            None => self.settle(id, Reply::Unavailable(Unavailable::OutcomeUnknown)),
        }
    }

    fn send_proposal_message(&mut self, to: NodeId, message: ProposalMessage) {
        self.send(to, PeerPayload::Proposal(message));
    }
}
