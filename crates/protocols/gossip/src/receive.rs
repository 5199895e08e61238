//! Processing of received messages.

use crate::{
    Address, Body, Error, Event, Gossip, Message, Participation, State, Update, merge::Via,
};
use base::{NodeId, Now};

impl Gossip {
    pub(crate) fn received(&mut self, now: Now, from: Address, message: Message) {
        if self.participation != Participation::Active {
            return;
        }
        if message.cluster != self.settings.cluster {
            self.refuse(Some(from), Error::Cluster { from: message.from });
            return;
        }
        if let Err(error) = message.check() {
            self.refuse(Some(from), error);
            return;
        }
        if message.from == self.own.node() {
            self.received_from_own_id(now, from, message);
            return;
        }
        let Message { from: sender, body, updates, cluster: _ } = message;
        let mut mistaken = false;
        for update in updates {
            mistaken |= self.merge(now, sender, update, Via::Infection);
        }
        // A probe is answered with an ack. If this node lists the sender as down, the ack already
        // carries that state, and `greet` need not send another message.
        let has_ack = matches!(body, Body::Probe { .. });
        mistaken |= self.process(now, (sender, from.clone()), body);
        if mistaken {
            self.send_own(sender, from);
        } else {
            self.greet(now, sender, from, has_ack);
        }
    }

    fn process(&mut self, now: Now, sender: (NodeId, Address), body: Body) -> bool {
        let (from, address) = sender;
        match body {
            Body::Probe { seq, target } => self.probed(from, address, seq, target),
            Body::Ack { seq } => self.acked(now, from, seq),
            Body::IndirectProbe { seq, target, address: target_address } => {
                self.relay_probe(now, (from, address), seq, (target, target_address));
            }
            Body::Nack { seq } => self.nacked(from, seq),
            Body::Gossip => {}
            Body::Digest(digest) => {
                self.joining = self.table.present_len() == 0;
                self.compare_digest(now, (from, address), digest);
            }
            Body::Summary(summary) => self.compare_summary((from, address), &summary),
            Body::Delta(delta) => {
                self.joining = self.table.present_len() == 0;
                let mistaken = self.merge_delta(now, (from, address), delta);
                self.joining = false;
                return mistaken;
            }
        }
        self.joining = false;
        false
    }

    /// Answers a sender that is not listed as present. A sender that is listed as down is informed
    /// of this, so that it can refute. With an unknown sender or one that has left, this node
    /// starts an exchange. Such exchanges are limited to one per gossip interval, because they are
    /// expensive.
    fn greet(&mut self, now: Now, sender: NodeId, address: Address, has_ack: bool) {
        let state = self.table.get(sender).map(|member| member.state);
        match state {
            Some(State::Alive | State::Suspect) => {}
            Some(State::Down) if has_ack => {}
            Some(State::Down) => self.send(Some(sender), address, Body::Gossip),
            Some(State::Left) | None => {
                if self.greet_after <= now.instant {
                    self.greet_after = now.instant.after(self.settings.gossip_interval);
                    self.start_exchange(Some(sender), address);
                }
            }
        }
    }

    /// Handles a message whose sender has this node's own id. Either a seed is just another address
    /// of this node, or a second node uses the same id.
    fn received_from_own_id(&mut self, now: Now, from: Address, message: Message) {
        let Message { from: sender, body, updates, cluster: _ } = message;
        self.counters.loopbacks += 1;
        let digest = match body {
            Body::Digest(digest) => Some(Update::Member(digest.member)),
            Body::Probe { .. }
            | Body::Ack { .. }
            | Body::IndirectProbe { .. }
            | Body::Nack { .. }
            | Body::Gossip
            | Body::Summary(_)
            | Body::Delta(_) => None,
        };
        let mut mistaken = false;
        for update in updates.into_iter().chain(digest) {
            if update.node() == sender {
                mistaken |= self.merge(now, sender, update, Via::Infection);
            }
        }
        if mistaken {
            self.send_own(sender, from);
        }
    }

    pub(crate) fn refuse(&mut self, from: Option<Address>, error: Error) {
        self.counters.refused += 1;
        self.event(Event::Refused { from, error });
    }
}
