//! Composes messages: a body, plus as many updates as fit.

use crate::{
    Address, Body, CONFIRMERS_LEN_MAX, Event, Gossip, Member, Message, OUTPUTS_LEN_MAX, Output,
    State, UPDATES_LEN_MAX, Update, wire,
};
use alloc::vec::Vec;
use base::{Lane, NodeId, Now};

/// Maximum number of updates to skip because they do not fit into the rest of a datagram. Skipping
/// is useful, because a shorter update may follow in the queue.
const TOO_LONG_MAX: usize = 4;
/// Bytes reserved for the length prefix of the update list, which grows by one byte above 127
/// updates.
const LIST_LEN_BYTES: usize = 1;

impl Body {
    /// Lane for this body. The messages of an exchange may be long, so they use the bulk lane.
    #[must_use]
    pub fn lane(&self) -> Lane {
        match self {
            Self::Probe { .. }
            | Self::Ack { .. }
            | Self::IndirectProbe { .. }
            | Self::Nack { .. }
            | Self::Gossip => Lane::Urgent,
            Self::Digest(_) | Self::Summary(_) | Self::Delta(_) => Lane::Bulk,
        }
    }
}

impl Gossip {
    /// Sends to a member at the address in its record.
    pub(crate) fn send_to(&mut self, to: NodeId, body: Body) {
        let Some(member) = self.table.get(to) else { return };
        let address = member.record.address().clone();
        self.send(Some(to), address, body);
    }

    /// Sends a message, with piggybacked updates if it may be a datagram.
    pub(crate) fn send(&mut self, to: Option<NodeId>, address: Address, body: Body) {
        let lane = body.lane();
        let mut message = self.message(body);
        // Lifeguard's buddy system: if the receiver is suspect, the suspicion is the first update
        // in the message, because only the suspect can refute it.
        let correction = to.and_then(|to| self.correction_for(to, &address));
        message.updates.extend(correction);
        if lane == Lane::Urgent {
            self.add_updates(&mut message, to);
        }
        self.output_send(to, address, message, lane);
    }

    /// Sends this node's current record to a node with outdated information.
    pub(crate) fn send_own(&mut self, to: NodeId, address: Address) {
        let mut message = self.message(Body::Gossip);
        message.updates.push(Update::Member(self.own.clone()));
        self.output_send(Some(to), address, message, Lane::Urgent);
    }

    /// Sends updates to a few random members.
    pub(crate) fn gossip(&mut self, now: Now) {
        let wanted = self.settings.gossip_fanout;
        for node in self.table.pick(&mut self.rng, wanted, |_| true) {
            if !self.spread.is_empty() {
                self.send_to(node, Body::Gossip);
            }
        }
        let again = !self.spread.is_empty() && self.table.present_len() > 0;
        self.timers.gossip = again.then(|| now.instant.after(self.settings.gossip_interval));
    }

    /// Queues an update about a member for gossip. `record` is whether the member's record has to
    /// be sent too, rather than only its state.
    pub(crate) fn spread(&mut self, now: Now, node: NodeId, record: bool) {
        self.spread.add(node, record);
        self.plan_gossip(now);
    }

    /// Schedules the next gossip. The offset is random, so that nodes that receive an update
    /// together do not send it together.
    pub(crate) fn plan_gossip(&mut self, now: Now) {
        if self.timers.gossip.is_none() && !self.spread.is_empty() && self.table.present_len() > 0 {
            let wait = self.random_below(self.settings.gossip_interval);
            self.timers.gossip = Some(now.instant.after(wait));
        }
    }

    fn message(&self, body: Body) -> Message {
        Message { cluster: self.settings.cluster, from: self.own.node(), body, updates: Vec::new() }
    }

    /// Update that tells a receiver how this node lists it, if it is listed as suspect or down, or
    /// at another address. A different address lets the receiver detect a duplicate id.
    fn correction_for(&self, node: NodeId, address: &Address) -> Option<Update> {
        let member = self.table.get(node)?;
        match member.state {
            State::Suspect | State::Down => Some(self.update_of(member)),
            State::Alive if member.record.description.addresses.contains(address) => None,
            State::Alive => Some(self.update_of(member)),
            State::Left => None,
        }
    }

    /// Update that tells other nodes the current state of a member. `Suspect` and `Down` are sent
    /// without the record, because their receivers either have the record or do not need it.
    fn update_of(&self, member: &Member) -> Update {
        let (node, generation, incarnation) =
            (member.node(), member.generation(), member.incarnation);
        match member.state {
            State::Alive | State::Left => Update::Member(member.clone()),
            State::Suspect => {
                let suspicion = self.suspicions.get(node).expect("a suspect has a suspicion");
                let by = suspicion.by().iter().copied().take(CONFIRMERS_LEN_MAX).collect();
                Update::Suspect { node, generation, incarnation, by }
            }
            State::Down => Update::Down { node, generation, incarnation },
        }
    }

    fn add_updates(&mut self, message: &mut Message, to: Option<NodeId>) {
        let frame = message.encoded_len() + LIST_LEN_BYTES;
        let mut left = self.settings.datagram_bytes_max.saturating_sub(frame);
        let mut too_long = 0;
        let mut sent = Vec::new();
        for node in self.spread.iter() {
            if too_long == TOO_LONG_MAX || message.updates.len() + 2 > UPDATES_LEN_MAX {
                break;
            }
            // Skips updates about the receiver. If the receiver is suspect or down,
            // `correction_for` has already added that update.
            if Some(node) == to {
                continue;
            }
            let member =
                if node == self.own.node() { Some(&self.own) } else { self.table.get(node) };
            let member = member.expect("removed members have no queued updates");
            // `Update::Suspect` does not include the record, so a queued record is sent as a
            // separate update.
            let record = (member.state == State::Suspect && self.spread.includes_record(node))
                .then(|| Update::Member(Member { state: State::Alive, ..member.clone() }));
            let updates = record.into_iter().chain([self.update_of(member)]);
            let updates: Vec<Update> = updates.collect();
            let bytes: usize = updates.iter().map(wire::size).sum();
            if bytes > left {
                too_long += 1;
                continue;
            }
            left -= bytes;
            message.updates.extend(updates);
            sent.push(node);
        }
        let sent_max = self.settings.retransmit_max(self.present_len());
        for node in sent {
            self.spread.sent(node, sent_max);
        }
    }

    fn output_send(&mut self, to: Option<NodeId>, address: Address, message: Message, lane: Lane) {
        self.output(Output::Send { to, address, message, lane });
    }

    pub(crate) fn output(&mut self, output: Output) {
        if self.outputs.len() < OUTPUTS_LEN_MAX {
            self.outputs.push_back(output);
            return;
        }
        self.counters.outputs_dropped += 1;
        match output {
            Output::Send { .. } => {}
            Output::Changed { .. } | Output::Event(_) => self.overflowed = true,
        }
    }

    pub(crate) fn event(&mut self, event: Event) {
        self.output(Output::Event(event));
    }
}
