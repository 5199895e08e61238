//! Handles received messages.

use super::traffic::Traffic;
use super::{Bus, LinkId, Output};
use crate::message::{Body, Gossip, Header, Message, MessageFlags, SlotUpdate};
use crate::{NodeFlags, StoreId};
use base::{Instant, Now};

impl Bus {
    /// Handles a message that has arrived on a connection.
    pub fn receive(&mut self, now: Now, link: LinkId, message: Message) {
        self.begin(now);
        // A message can arrive after the bus has closed the connection.
        if self.links.contains_key(&link) && self.search.is_probe(link) {
            self.receive_probe_answer(link, &message.header);
        } else if self.links.contains_key(&link) && self.accepts_epochs(link, &message) {
            Traffic::count(&mut self.traffic.received, message.body.kind());
            let sender = self.identify_sender(link, &message.header);
            match &message.body {
                Body::Ping(gossip) | Body::Pong(gossip) | Body::Meet(gossip) => {
                    self.receive_heartbeat(link, sender, &message, gossip);
                }
                // Other messages of unknown stores are ignored.
                _ => {
                    if let Some(sender) = sender.filter(|sender| *sender != self.id()) {
                        self.receive_event(sender, message);
                    }
                }
            }
        }
        self.finish();
    }

    /// Updates the entry of the sender from the header. Returns `None` if the sender is not a
    /// member.
    fn identify_sender(&mut self, link: LinkId, header: &Header) -> Option<StoreId> {
        let id = self.members.get(header.sender).filter(|member| !member.in_handshake())?.id;
        if id == self.id() {
            return Some(id);
        }
        self.identify_inbound(link, id);
        self.current_epoch = self.current_epoch.max(header.current_epoch);
        let now = self.now.instant;
        let sender = &mut self.members[id];
        sender.data_received = Some(now);
        // The slot map lists only replicas that have received something.
        self.changes.any |= (sender.offset > 0) != (header.offset > 0);
        sender.offset = header.offset;
        // The header of a replica contains the epoch of its primary. If this store still lists the
        // sender as an owner of slots, it must not adopt that epoch. Otherwise the sender's
        // outdated claim would look new.
        let is_demoted = header.primary.is_some() && sender.is_voter();
        if header.config_epoch > sender.config_epoch && !is_demoted {
            sender.config_epoch = header.config_epoch;
            self.changed_durably();
        }
        Some(id)
    }

    /// Handles `PING`, `PONG` and `MEET`, which describe their sender and some other stores.
    fn receive_heartbeat(
        &mut self,
        link: LinkId,
        sender: Option<StoreId>,
        message: &Message,
        gossip: &Gossip,
    ) {
        let Message { header, body } = message;
        let asks = !matches!(body, Body::Pong(_));
        if asks {
            self.learn_own_address(link, matches!(body, Body::Meet(_)));
        }
        if sender.is_none() && matches!(body, Body::Meet(_)) {
            self.add_meeting_store(link, header);
        }
        if !self.verify_peer(link, sender, header) {
            return;
        }
        let ping = if asks { None } else { self.receive_answer(link, header) };
        if let Some(sender) = sender.filter(|sender| *sender != self.id()) {
            if matches!(body, Body::Ping(_)) {
                self.update_address(link, sender, header);
                self.request_paused_offset(sender, header);
            }
            self.members[sender].checks_replicas =
                header.message_flags.all(MessageFlags::CHECKS_REPLICAS);
            if !self.may_precede_claim(sender, header, ping) {
                self.update_role_and_slots(sender, header);
            }
            self.resolve_epoch_collision(sender);
            self.receive_gossip(sender, gossip);
            self.trust_listed(sender, header, gossip);
        }
        if asks {
            self.answer(link, header);
            if let Some(sender) = sender {
                self.send_members(link, sender);
            }
        }
    }

    /// Handles a `PONG`. If it answers a ping of this store, returns when that was sent.
    fn receive_answer(&mut self, id: LinkId, header: &Header) -> Option<Instant> {
        let link = self.links.get_mut(&id).filter(|link| !link.inbound)?;
        let (ping, member) = (link.pings.pop_front(), link.member?);
        if let Some(ping) = ping {
            self.extend_lease(member, ping, header);
            self.receive_paused_offset(id, ping, header);
        }
        let member = &mut self.members[member];
        member.pong_received = Some(self.now.instant);
        member.ping_sent = None;
        if member.flags.any(NodeFlags::PFAIL) {
            member.flags.set(NodeFlags::PFAIL, false);
            self.changed();
        } else if member.has_failed() {
            let id = member.id;
            self.clear_failure(id);
        }
        ping
    }

    /// Whether the header may be older than the sender's latest claim. Answers and claims use
    /// different connections, so they can arrive in the wrong order. If an old header were applied
    /// last, the slots would lose their owner, and a replaced primary could claim them again.
    ///
    /// A store can also give up its slots without a new epoch, as with `CLUSTER RESET`. Only the
    /// answer to a later ping proves that. `ping` is the time of the ping that the header answers.
    fn may_precede_claim(&self, sender: StoreId, header: &Header, ping: Option<Instant>) -> bool {
        let member = &self.members[sender];
        // A replica's header has the epoch of its primary, which a successor must exceed.
        let has_old_epoch = match header.primary {
            Some(_) => header.config_epoch <= member.config_epoch,
            None => header.config_epoch < member.config_epoch,
        };
        let is_later = |claimed| ping.is_some_and(|ping| ping > claimed);
        member.is_voter() && has_old_epoch && !member.gained_slots.is_none_or(is_later)
    }

    fn update_role_and_slots(&mut self, sender: StoreId, header: &Header) {
        if let Some(successor) = header.primary.filter(|_| self.members[sender].is_voter()) {
            self.pass_on_slots(sender, successor, header);
            let rest = self.members[sender].slots.clone();
            self.members.assign(&rest, None);
        }
        self.update_role(sender, header);
        self.compare_slots(sender, header);
        // The primary of this store may have followed a claimer whose claim this store has already
        // applied or refused.
        let next = header.primary.and_then(|next| self.members.get(next));
        if next.is_some_and(|next| next.is_voter() || next.refused_claim.is_some()) {
            self.leave_sub_replica();
        }
    }

    fn update_role(&mut self, sender: StoreId, header: &Header) {
        let member = &mut self.members[sender];
        member.flags.set(NodeFlags::NO_FAILOVER, header.flags.any(NodeFlags::NO_FAILOVER));
        let changed = match header.primary {
            None => self.promote(sender),
            Some(primary) => self.members.demote(sender, Some(primary)),
        };
        if changed {
            self.changed();
        }
    }

    /// Takes the slots from a primary that has become a replica of `successor`. The successor's own
    /// claim may not have arrived yet. But a replica's header repeats the slots and the epoch of
    /// its primary, so the header is treated like an `UPDATE` for these slots.
    fn pass_on_slots(&mut self, sender: StoreId, successor: StoreId, header: &Header) {
        let (former, epoch) = (&self.members[sender], header.config_epoch);
        let moved = &former.slots & &header.slots;
        let known = self.members.get(successor).filter(|it| it.id != self.id() && it.id != sender);
        let is_newest =
            epoch > former.config_epoch && known.is_some_and(|it| it.config_epoch <= epoch);
        if is_newest && !moved.is_empty() {
            self.promote(successor);
            self.members[successor].config_epoch = epoch;
            // This store may still list slots that the successor has given away. They are marked as
            // unclaimed, so that the successor's new epoch does not win them back.
            self.unclaimed = &self.unclaimed | &(&self.members[successor].slots - &header.slots);
            self.transfer_slots(&moved, successor, header.slots.len());
        }
    }

    /// Makes another store a primary. Returns `false` if it already was a primary.
    fn promote(&mut self, id: StoreId) -> bool {
        let promoted = self.members.promote(id);
        if promoted {
            self.members[id].promoted = Some(self.now.instant);
        }
        promoted
    }

    /// Handles all messages except heartbeats.
    fn receive_event(&mut self, sender: StoreId, message: Message) {
        let Message { header, body } = message;
        match body {
            Body::Fail(id) => self.receive_failure(sender, id),
            Body::Publish(publication) => {
                self.output(Output::Publish { publication, sharded: false });
            }
            Body::PublishShard(publication) => {
                self.output(Output::Publish { publication, sharded: true });
            }
            Body::FailoverAuthRequest => self.receive_vote_request(sender, &header),
            Body::FailoverAuthAck => self.receive_vote(sender, &header),
            Body::Update(update) => self.receive_update(&update),
            Body::ManualFailoverStart => self.pause_for_failover(sender, &header),
            Body::Ping(_) | Body::Pong(_) | Body::Meet(_) | Body::Unknown(_) => {}
        }
    }

    fn receive_update(&mut self, update: &SlotUpdate) {
        let known = self.members.get(update.owner).filter(|owner| owner.id != self.id());
        let Some(owner) = known.filter(|owner| owner.config_epoch <= update.config_epoch) else {
            return;
        };
        if owner.config_epoch == update.config_epoch {
            return self.yield_moved_slots(update);
        }
        self.promote(update.owner);
        self.members[update.owner].config_epoch = update.config_epoch;
        self.changed_durably();
        self.apply_claims(update.owner, update.config_epoch, &update.slots);
    }

    /// Handles an `UPDATE` whose epoch is already known: the target of a move keeps its epoch if
    /// that is the highest. While this store claims a moved slot, it gets no lease for the others.
    ///
    /// An owner that this store hears makes its own claims. The `UPDATE` may be older than those.
    fn yield_moved_slots(&mut self, update: &SlotUpdate) {
        let me = self.members.me();
        let moved = &update.slots & &me.slots;
        let is_old = |time| self.now.instant.since(time) > self.settings.node_timeout / 2;
        let is_silent = self.members[update.owner].data_received.is_none_or(is_old);
        if is_silent && update.config_epoch > me.config_epoch && !moved.is_empty() {
            self.promote(update.owner);
            self.transfer_slots(&moved, update.owner, update.slots.len());
        }
    }
}
