//! Merges updates about other members and about this node.

use crate::{
    Address, Change, Event, Generation, Gossip, Incarnation, Member, NUMBER_MAX, Output, State,
    Update, suspicion::Parameters,
};
use alloc::sync::Arc;
use base::{Duration, Instant, NodeId, Now};

/// Interval between two reports of the same duplicate id.
pub const DUPLICATE_REPORT_INTERVAL: Duration = Duration::from_secs(60);

/// End of the quiet period after an `Event::DuplicateId`. Until then, the duplicate is neither
/// reported nor answered. Otherwise the two nodes would keep raising their generations, and flood
/// the cluster with updates.
pub(crate) type DuplicateQuietUntil = Option<Instant>;

/// Path by which an update arrived.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Via {
    /// Piggybacked gossip (SWIM's infection-style dissemination): the update is recent.
    Infection,
    /// Exchange: the update may be old, because this node may have missed it earlier.
    Exchange,
}

impl Gossip {
    /// Merges one update. Returns `true` if the sender has outdated information about this node and
    /// should receive the current state.
    pub(crate) fn merge(&mut self, now: Now, from: NodeId, update: Update, via: Via) -> bool {
        let own = self.own.node();
        match update {
            Update::Member(member) if member.node() == own => self.merge_own(now, from, &member),
            Update::Suspect { node, generation, incarnation, by: _ } if node == own => {
                self.handle_accusation(now, from, (generation, incarnation))
            }
            Update::Down { node, generation, incarnation } if node == own => {
                self.handle_accusation(now, from, (generation, incarnation))
            }
            Update::Member(member) => {
                self.merge_member(now, from, member, via);
                false
            }
            Update::Suspect { node, generation, incarnation, by } => {
                for by in by {
                    self.merge_suspicion(now, node, (generation, incarnation), by);
                }
                false
            }
            Update::Down { node, generation, incarnation } => {
                self.merge_down(now, node, (generation, incarnation));
                false
            }
        }
    }

    fn merge_member(&mut self, now: Now, from: NodeId, mut received: Member, via: Via) {
        let node = received.node();
        let known = self.table.get(node).cloned();
        // The sender may have been partitioned when it declared the member down. So the member gets
        // time to refute.
        if via == Via::Exchange
            && received.state == State::Down
            && known.as_ref().is_some_and(|known| known.state.is_present())
        {
            received.state = State::Suspect;
        }
        // A received `Suspect` state is split up: the member is merged as `Alive` first, and then
        // the suspicion is merged with the sender as its accuser.
        let accused = received.state == State::Suspect;
        if accused {
            received.state = State::Alive;
        }
        match known {
            // Members that are down or left are irrelevant to a node that never listed them.
            None if !received.state.is_present() => return,
            None => {
                if !self.insert(now, received.clone()) {
                    return;
                }
            }
            Some(known) => self.update(now, &known, known.merge(&received)),
        }
        if accused {
            self.merge_suspicion(now, node, (received.generation(), received.incarnation), from);
        }
    }

    fn merge_suspicion(
        &mut self,
        now: Now,
        node: NodeId,
        (generation, incarnation): (Generation, Incarnation),
        by: NodeId,
    ) {
        let Some(member) = self.table.get(node) else { return };
        // Ignores a suspicion by the member itself, or of an old incarnation.
        if by == node || member.generation() != generation || member.incarnation > incarnation {
            return;
        }
        match member.state {
            State::Suspect if member.incarnation == incarnation => {
                if self.suspicions.confirm(now.instant, node, by) {
                    self.spread(now, node, false);
                }
            }
            State::Alive | State::Suspect => self.suspect(now, node, incarnation, by),
            // A suspicion cannot revive a member that is down or has left. If it names a later
            // incarnation, the member has refuted in the meantime, and that refutation will reach
            // this node too.
            State::Down | State::Left => {}
        }
    }

    /// Starts or confirms a suspicion of the member's known incarnation.
    pub(crate) fn suspect_present(&mut self, now: Now, node: NodeId, by: NodeId) {
        let Some(member) = self.table.get(node) else { return };
        let (generation, incarnation, state) =
            (member.generation(), member.incarnation, member.state);
        if state == State::Alive && by == self.own.node() {
            self.counters.suspected += 1;
        }
        self.merge_suspicion(now, node, (generation, incarnation), by);
    }

    fn suspect(&mut self, now: Now, node: NodeId, incarnation: Incarnation, by: NodeId) {
        let known = self.table.get(node).expect("checked by the caller").clone();
        let suspected = Member { incarnation, state: State::Suspect, ..known.clone() };
        let min = self.settings.suspicion_min(self.present_len());
        let parameters = Parameters {
            generation: known.generation(),
            incarnation,
            min,
            max: min * self.settings.suspicion_max_factor,
            // All present nodes can confirm the suspicion, except the suspect and its accuser.
            confirmations_max: self
                .settings
                .confirmations
                .min(self.present_len().saturating_sub(2)),
        };
        self.suspicions.begin(now.instant, node, parameters, by);
        self.update(now, &known, suspected);
    }

    fn merge_down(
        &mut self,
        now: Now,
        node: NodeId,
        (generation, incarnation): (Generation, Incarnation),
    ) {
        let Some(known) = self.table.get(node).cloned() else { return };
        if known.generation() == generation {
            let received = Member { incarnation, state: State::Down, ..known.clone() };
            self.update(now, &known, known.merge(&received));
        }
    }

    /// Declares members down whose suspicions have expired.
    pub(crate) fn end_suspicions(&mut self, now: Now) {
        while let Some((node, suspicion)) = self.suspicions.take_due(now.instant) {
            let known = self.table.get(node).expect("suspects are listed").clone();
            assert!(
                (known.generation(), known.incarnation, known.state)
                    == (suspicion.generation, suspicion.incarnation, State::Suspect),
                "a suspicion matches its member"
            );
            self.counters.declared_down += 1;
            let down = Member { state: State::Down, ..known.clone() };
            self.update(now, &known, down);
        }
    }

    /// Adds a member. Returns `false` if the list is full.
    fn insert(&mut self, now: Now, member: Member) -> bool {
        match self.table.make_room() {
            Err(()) => {
                self.counters.members_refused += 1;
                return false;
            }
            Ok(None) => {}
            Ok(Some(forgotten)) => self.on_removed(forgotten),
        }
        self.write(now, member, Change::Added, true);
        true
    }

    /// Replaces a listed member if the new version differs.
    fn update(&mut self, now: Now, known: &Member, member: Member) {
        if *known == member {
            return;
        }
        let change = if known.state == member.state && known.record == member.record {
            // Only the incarnation is new: the member refuted a suspicion that this node never
            // received. The update is gossiped on, but no `Output::Changed` is emitted.
            None
        } else if known.state == member.state {
            Some(Change::Record)
        } else {
            Some(Change::State(known.state))
        };
        let record = known.record != member.record;
        match change {
            Some(change) => self.write(now, member, change, record),
            None => {
                let node = member.node();
                self.store(now, member);
                self.spread(now, node, record);
            }
        }
    }

    fn write(&mut self, now: Now, member: Member, change: Change, record: bool) {
        let node = member.node();
        self.store(now, member.clone());
        // A joining node receives all members at once. The cluster knows them already, so they are
        // not gossiped on.
        if !self.joining {
            self.spread(now, node, record);
        }
        self.output(Output::Changed { member, change });
    }

    /// Stores a member. All changes to the list go through here, so that suspicions and timers stay
    /// consistent.
    fn store(&mut self, now: Now, member: Member) {
        self.changes_count += 1;
        let node = member.node();
        if let Some(suspicion) = self.suspicions.get(node) {
            let same = member.state == State::Suspect
                && (member.generation(), member.incarnation)
                    == (suspicion.generation, suspicion.incarnation);
            if !same {
                self.suspicions.end(node);
            }
        }
        let before = self.table.present_len();
        self.table.put(now.instant, member, &mut self.rng);
        match (before, self.table.present_len()) {
            (0, 1) => self.on_joined(now),
            (1, 0) => self.on_isolated(now),
            _ => {}
        }
    }

    pub(crate) fn on_removed(&mut self, member: Member) {
        self.spread.remove(member.node());
        self.output(Output::Changed { member, change: Change::Forgotten });
    }

    /// Merges a received record that describes this node itself. Returns `true` if the sender
    /// should receive the current state.
    fn merge_own(&mut self, now: Now, from: NodeId, received: &Member) -> bool {
        if *received == self.own {
            return false;
        }
        let (generation, own) = (received.generation(), self.own.generation());
        if generation < own {
            return true;
        }
        // Other nodes can only repeat what this node has sent in this generation, or mark it as
        // suspect or down. Anything else comes from a duplicate: another node with the same id.
        let foreign = received.incarnation > self.own.incarnation
            || received.record.version > self.own.record.version
            || (received.record.version == self.own.record.version
                && received.record != self.own.record)
            || (received.state == State::Left
                && received.incarnation == self.own.incarnation
                && self.own.state != State::Left);
        if generation > own || foreign {
            return self.handle_duplicate(now, generation, Some(received.record.address()));
        }
        match received.state {
            State::Suspect | State::Down => {
                self.handle_accusation(now, from, (generation, received.incarnation))
            }
            State::Alive | State::Left => true,
        }
    }

    /// Handles a report that this node is suspect or down. Returns `true` if the sender should
    /// receive the refutation.
    fn handle_accusation(
        &mut self,
        now: Now,
        from: NodeId,
        (generation, incarnation): (Generation, Incarnation),
    ) -> bool {
        if generation > self.own.generation() {
            return self.handle_duplicate(now, generation, None);
        }
        let own = (self.own.generation(), self.own.incarnation);
        if (generation, incarnation) < own {
            return true;
        }
        if !self.raise_above(generation, incarnation) {
            return false;
        }
        self.counters.refuted += 1;
        self.health.worsen(1);
        self.spread(now, self.own.node(), true);
        let incarnation = self.own.incarnation;
        self.event(Event::Refuted { accuser: from, incarnation });
        true
    }

    /// Raises this node's incarnation above the given one, or starts a new generation if no greater
    /// incarnation exists. Returns `false` if the generation is exhausted too, which only a faulty
    /// peer can cause.
    pub(crate) fn raise_above(&mut self, generation: Generation, incarnation: Incarnation) -> bool {
        if incarnation.0 < NUMBER_MAX {
            self.own.incarnation = Incarnation(incarnation.0 + 1);
            return true;
        }
        self.begin_generation_above(generation)
    }

    fn begin_generation_above(&mut self, generation: Generation) -> bool {
        if generation.0 >= NUMBER_MAX {
            return false;
        }
        let mut record = (*self.own.record).clone();
        record.generation = Generation(generation.0 + 1);
        self.own = Member { record: Arc::new(record), incarnation: Incarnation(0), ..self.own };
        true
    }

    /// Handles a later generation of this node's id, or a record of the current generation that
    /// this node never sent. Returns `true` if the sender should receive the current state.
    ///
    /// There are two possible causes. If the clock was set back, an earlier run of this node may
    /// have a greater generation, and this node must exceed it to be listed at all. Or a node with
    /// a copy of the data directory is running. At first the two causes look the same, but a
    /// running duplicate responds by raising its own generation.
    ///
    /// So this node always takes the received generation plus one. A received generation that is
    /// exactly one above this node's own cannot come from a clock, so it must be the response of a
    /// duplicate. A record of the current generation that this node never sent also proves a
    /// duplicate. In both cases this node emits `Event::DuplicateId`, answers once more, and then
    /// ignores the duplicate for `DUPLICATE_REPORT_INTERVAL`. The other nodes keep listing
    /// whichever of the two answered last.
    fn handle_duplicate(
        &mut self,
        now: Now,
        generation: Generation,
        address: Option<&Address>,
    ) -> bool {
        if self.duplicate_quiet_until.is_some_and(|until| now.instant < until) {
            return false;
        }
        let own = self.own.generation();
        if generation == own || generation.0 == own.0 + 1 {
            self.duplicate_quiet_until = Some(now.instant.after(DUPLICATE_REPORT_INTERVAL));
            self.event(Event::DuplicateId { generation, address: address.cloned() });
        }
        let raised = self.begin_generation_above(generation);
        if raised {
            self.spread(now, self.own.node(), true);
        }
        raised
    }
}
