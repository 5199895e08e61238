//! Rule 3: what remains of a registration that ends without a deregistration.
//!
//! When a client is lost, a node does not know yet whether it is the first of many. So it counts
//! each loss, and offers the registration to the lost records, which keep it while there is a
//! reason.

use super::{Ephemeral, key::RegistrationKey};
use crate::{
    ClientId, Registration,
    context::Context,
    preservation::{
        listing::{Cause, Loss, holds},
        mass_loss::LossReport,
    },
};
use base::{Duration, NodeId};
use distro::{Change, Deletion, Entry, Input, Reason, Record, RecordState, Version};

/// Time after a silence in which a node still learns of the losses that it has missed.
const LATE_NEWS_TIME: Duration = Duration::from_secs(20);

impl Ephemeral {
    pub(crate) fn silences_changed(&mut self, context: &mut Context) {
        if !context.silences.is_any_silent() {
            self.deletions.clear();
        }
        self.step(context, Input::Hold(holds(context)));
        self.lost.begin_review();
    }

    pub(crate) fn review_lost(&mut self, context: &mut Context) {
        self.lost.review(context);
    }

    /// Follows a change of a record. `was_listed` is its former state.
    pub(super) fn update_lost(
        &mut self,
        context: &mut Context,
        key: &RegistrationKey,
        change: Change,
        was_listed: bool,
    ) {
        if self.lost.is_empty() && change != Change::Hidden {
            return;
        }
        let Some(entry) = self.registrations.get(key) else { return };
        let since = entry.version.incarnation;
        if entry.listed() {
            let age = self.age_of(since);
            self.lost.note_return(context.time.instant(), key, age);
            self.lost.remove(context, key);
            self.lost.supersede(context, key, since);
        } else if was_listed || context.silences.is_silent(since.node) {
            self.keep(context, key, entry.clone(), Cause::HoldEnded);
        }
    }

    /// Follows a tombstone. `former` is the deleted state, if this node had one.
    pub(super) fn deleted(
        &mut self,
        context: &mut Context,
        key: &RegistrationKey,
        Deletion { version, reason }: Deletion,
        former: Option<Entry<Registration>>,
    ) {
        context.has_deregistration |= reason == Reason::Deregistered;
        let lacks_beats = reason == Reason::Lost && matches!(*key.client, ClientId::Address { .. });
        if context.silences.is_any_silent() && !lacks_beats {
            self.deletions.push((key.clone(), version));
        }
        match (reason, former.filter(Entry::listed)) {
            // The client may have left records behind on earlier connections.
            (Reason::Deregistered, _) => self.lost.supersede(context, key, version.incarnation),
            (Reason::Replaced, _) => {
                if self.lost.get(key).is_some_and(|(_, it)| it.entry.version < version) {
                    self.lost.remove(context, key);
                }
            }
            (Reason::Lost, Some(former)) if lacks_beats => {
                if former.value.instance.healthy {
                    self.keep(context, key, former, Cause::NoBeats);
                }
            }
            (Reason::Lost, Some(former)) => self.keep_closed(context, key, former, Cause::Closed),
            (Reason::Moved, Some(former)) => self.keep_closed(context, key, former, Cause::Moved),
            (Reason::Lost | Reason::Moved, None) => {}
        }
    }

    fn keep_closed(
        &mut self,
        context: &mut Context,
        key: &RegistrationKey,
        entry: Entry<Registration>,
        cause: Cause,
    ) {
        // The move of a slow client may be a guess, which must not hide a mass loss.
        let may_be_lost = cause == Cause::Closed || entry.value.is_slow;
        if may_be_lost && entry.state == RecordState::Living && !context.silences.is_cut_off() {
            let registered_at = context.time.on_real_clock(entry.last_seen);
            let total = self.by_client.connected_providers_count();
            context.mass_loss.count_close(context.time.instant(), key, registered_at, total);
        }
        self.keep(context, key, entry, cause);
    }

    /// Offers a registration to the lost records, unless its client has registered again.
    fn keep(
        &mut self,
        context: &mut Context,
        key: &RegistrationKey,
        mut entry: Entry<Registration>,
        cause: Cause,
    ) {
        if self.has_successor(key, Some(entry.version.incarnation)) {
            return;
        }
        let at = context.time.instant();
        let was_living = entry.state == RecordState::Living;
        let has_own_beats = cause == Cause::NoBeats && self.registrations.owns(&entry);
        if was_living && !has_own_beats {
            // The entry has the time of its last write, but the client may have been heard since.
            let heard_at = self.silent_providers.heard_at(&key.client);
            entry.last_seen = heard_at.unwrap_or(context.time.activity().instant);
        }
        entry.state = RecordState::Hidden;
        let is_witnessed = was_living && !context.silences.was_any_silent(at, LATE_NEWS_TIME);
        // A peer can send a newer version of a fallback. As a new loss, it would not stay listed
        // beside the instances that have just returned.
        let at = self.lost.get(key).map_or(at, |(_, former)| former.loss.at);
        let loss = Loss { cause, at, is_witnessed, mass_loss_until: None, is_replaced: false };
        self.reuse.note_lost(context, (key, &entry));
        self.lost.insert(context, key, entry, loss);
    }

    /// Restores a record of the warm-start snapshot as a lost one, unless a peer knows better.
    pub(crate) fn restore_lost(
        &mut self,
        context: &mut Context,
        key: &RegistrationKey,
        (version, value): (Version, Registration),
        has_moved: bool,
    ) {
        let is_final = |it: Deletion| matches!(it.reason, Reason::Deregistered | Reason::Replaced);
        if self.registrations.get(key).is_none()
            && !self.registrations.deletion(key).is_some_and(is_final)
        {
            let last_seen = context.time.activity().instant;
            let entry = Entry { version, value, last_seen, state: RecordState::Hidden };
            self.keep(context, key, entry, Cause::Restored { has_moved });
        }
    }

    /// Restores a tombstone from the warm-start snapshot.
    pub(crate) fn restore_deletion(
        &mut self,
        context: &mut Context,
        key: RegistrationKey,
        version: Version,
    ) {
        self.deletions.push((key.clone(), version));
        self.step(context, Input::Restore(Record { key, version, value: None }));
    }

    pub(crate) fn check_silent_providers(&mut self, context: &mut Context) {
        let is_silence = context.silences.is_any_silent();
        self.silent_providers.check(
            context.time.activity().instant,
            &mut context.budget,
            |client| {
                let is_expected = match &**client {
                    ClientId::Connection(id) => self.connections.contains_key(id),
                    // Its heartbeats may be arriving at the silent peer.
                    ClientId::Address { .. } => !is_silence,
                };
                self.by_client.owned_address(client).filter(|_| is_expected).cloned()
            },
        );
    }

    pub(crate) fn has_losses_to_report(&self) -> bool {
        !self.silent_providers.is_empty() || self.lost.lists_mass_loss()
    }

    pub(crate) fn loss_report(&self, context: &Context) -> LossReport {
        let mut report = LossReport::default();
        if !context.silences.is_cut_off() {
            report.silent = self.silent_providers.providers();
        }
        report.left_ms = self.lost.listed_mass_loss_left(context.time.instant()).as_millis() as u64;
        report
    }

    /// Takes the report of a peer, or of this node.
    pub(crate) fn receive_loss_report(
        &self,
        context: &mut Context,
        from: NodeId,
        report: LossReport,
    ) {
        let now = context.time.instant();
        let total = self.by_client.providers_count();
        context.mass_loss.count_silent(now, from, report.silent, total);
        context.mass_loss.note_ongoing(now, Duration::from_millis(report.left_ms));
    }

    /// Lets a mass loss that has just begun include the losses before it.
    pub(crate) fn follow_mass_loss(&mut self, context: &mut Context) {
        if context.mass_loss.take_beginning() {
            self.lost.begin_review();
        }
    }
}
