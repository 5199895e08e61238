//! Messages between nodes.
//!
//! Every message carries the sender's hybrid time, and the receiver's clock follows it. Two things
//! depend on this, even if wall clocks differ:
//!
//! * The merged journals list causes before effects.
//! * Clients still accept new service lists after switching nodes, although they ignore a list
//!   whose version is lower than the version they have.
//!
//! If the time in a message is too far ahead, the clock does not follow it (see
//! [`base::HybridClock`]). The node counts these messages, and writes one warning per link to the
//! journal.

use crate::{
    Node, Output,
    proposals::{self, ForwardedWrite, ProposalMessage},
    queries::{self, QueryMessage},
};
use base::{Duration, HybridTime, Lane, NodeId};
use journal::{Cause, Kind, Subject};
use membership::{Address, Introduction, LinkRefusal};

/// Version of the encoding. It is the first byte of every message.
const VERSION: u8 = 4;

/// Message between two nodes.
#[derive(Clone, Debug, PartialEq)]
pub struct PeerMessage {
    /// Hybrid time of the sender. Events of the sender up to this time sort before the effects of
    /// the message.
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
    /// Message about the shards of the cache. May be lost.
    Shards(shards::Message),
}

impl PeerPayload {
    /// Lane of the message. Messages on one lane keep their order.
    #[must_use]
    pub fn lane(&self) -> Lane {
        match self {
            Self::Consensus(message) => message.lane(),
            Self::Cluster(message) => message.lane(),
            Self::Shards(message) => message.lane(),
            // Urgent, because the reply to a client depends on this message.
            Self::Naming(message) if message.is_awaited() => Lane::Urgent,
            Self::Naming(_) | Self::Proposal(_) | Self::Query(_) => Lane::Bulk,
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
            Self::Shards(_) => 5,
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
            5 => postcard::from_bytes(bytes)
                .map(Self::Shards)
                .map_err(|error| format!("a message about the cache: {error}")),
            kind => Err(format!("a message of unknown kind {kind}")),
        }
    }
}

impl PeerMessage {
    /// Creates a message without a hybrid time. `Node::stamp` sets the time when the message is
    /// sent.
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
            PeerPayload::Shards(message) => postcard::to_extend(message, bytes).expect(PLAIN),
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
        self.rejections.record_authenticated_peer();
        self.health.report_now();
        self.step_membership(membership::Input::PeerUp { address, peer });
        self.planes.naming.step(self.now, naming::Input::PeerUp(node));
        self.step_proposals(proposals::Input::PeerUp(node));
        self.step_shards(shards::Input::PeerUp(node));
    }

    pub(crate) fn peer_refused(&mut self, address: Address, why: LinkRefusal) {
        if matches!(why, LinkRefusal::UnknownKey | LinkRefusal::OtherLabel) {
            self.rejections.record(self.now.instant, address.clone());
        }
        self.step_membership(membership::Input::PeerRefused { address, why });
    }

    pub(crate) fn peer_certificate_expired(&mut self, address: Address) {
        self.step_membership(membership::Input::PeerCertificateExpired(address));
    }

    pub(crate) fn member_expected(&mut self, by: std::net::IpAddr) {
        self.step_membership(membership::Input::MemberExpected { by });
    }

    pub(crate) fn set_wrong_addresses(&mut self, all: Vec<membership::WrongAddress>) {
        for new in all.iter().filter(|it| !self.wrong_addresses.contains(it)) {
            self.outbox.notice(crate::Notice::WrongAddress(new.clone()));
        }
        self.wrong_addresses = all;
    }

    pub(crate) fn peer_down(&mut self, peer: NodeId) {
        if self.peers.remove(&peer) {
            self.step_membership(membership::Input::PeerDown(peer));
            self.planes.naming.step(self.now, naming::Input::PeerDown(peer));
            self.step_consensus(consensus::Input::Unreachable { peer });
            self.step_queries(queries::Input::PeerDown(peer));
            self.clocks.peer_down(peer);
            self.step_proposals(proposals::Input::PeerDown(peer));
        }
    }

    pub(crate) fn peer_ended(&mut self, peer: NodeId) {
        self.step_consensus(consensus::Input::PeerEnded { peer });
        self.step_naming(naming::Input::PeerEnded(peer));
    }

    pub(crate) fn peer_activity(&mut self, node: NodeId, lane: Lane) {
        self.rejections.record_authenticated_peer();
        self.step_membership(membership::Input::Activity { node, lane });
    }

    /// Sends a message, unless the receiver runs an older build that cannot read it. Such a message
    /// is dropped, because it would break the link.
    pub(crate) fn send(&mut self, to: NodeId, payload: PeerPayload) {
        if self.planes.membership.protocol_of(to) < payload.protocol() {
            return;
        }
        self.outbox.push(Output::Peer { to, message: PeerMessage::unsent(payload) });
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
            self.step_proposals(proposals::Input::Sent(message.time));
        }
        output
    }

    /// Advances the hybrid clock beyond the time of a received message, so effects sort after
    /// causes.
    fn advance_clock(&mut self, from: NodeId, at: HybridTime) {
        if self.planes.naming.observe(self.now, at) {
            return;
        }
        self.recorder.count_rejected_time();
        if self.clocks.note_ahead(from) {
            let from = self.planes.membership.view().names.of(from);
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
        self.recorder.set_cause(Cause::Peer(from));
        self.advance_clock(from, time);
        self.step_proposals(proposals::Input::Received(from, time));
        self.peer_activity(from, payload.lane());
        match payload {
            PeerPayload::Cluster(message) => {
                if let Some(sent_ms) = message.sent_ms {
                    self.clocks.compare(self.now, from, sent_ms, &mut self.outbox);
                }
                self.step_membership(membership::Input::Peer { from, message });
                self.clocks.follow(self.now, &self.planes.membership);
            }
            PeerPayload::Consensus(message) => {
                self.step_consensus(consensus::Input::Message { from, message });
            }
            PeerPayload::Shards(message) => self.step_shards(shards::Input::Peer(from, message)),
            PeerPayload::Query(message) => {
                self.step_queries(queries::Input::Message(from, message))
            }
            PeerPayload::Naming(message) => {
                self.planes.naming.step(self.now, naming::Input::Peer { from, message });
                if let (Some(agreed_at), _) = self.planes.naming.replication_status(from) {
                    let members = &self.planes.membership.view().members;
                    let started_ms =
                        || members.iter().find(|member| member.node == from)?.started_ms;
                    self.agreements.update(self.now, from, agreed_at, started_ms);
                }
            }
            PeerPayload::Proposal(message) => self.proposal_message(from, message),
        }
    }

    fn proposal_message(&mut self, from: NodeId, message: ProposalMessage) {
        self.step_proposals(match message {
            ProposalMessage::Propose { proposal, term, leader_time, entry } => {
                let decoded = self.proposals.large.decode(&entry);
                let command = decoded.as_ref().map(|entry| &entry.command);
                let is_readable = decoded.as_ref().is_ok_and(|entry| {
                    self.planes.refusal_of(&entry.command, entry.protocol).is_none()
                });
                let is_disk_full = command.is_ok_and(|command| self.lacks_space_for(command));
                proposals::Input::Forwarded(ForwardedWrite {
                    from,
                    proposal,
                    term,
                    leader_time,
                    entry,
                    is_disk_full,
                    is_readable,
                })
            }
            ProposalMessage::Refused { proposal, why } => {
                proposals::Input::RefusedByLeader(proposal, why)
            }
            ProposalMessage::Unknown { proposal } => proposals::Input::UnknownToLeader(proposal),
        });
    }
}
