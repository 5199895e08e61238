//! Moves the registrations of lost clients from Distro to the fallbacks, and ends them there on
//! new evidence. [`crate::preservation`] has the rules.

use super::{Ephemeral, key::RegistrationKey};
use crate::{
    ClientId, Registration,
    context::Context,
    preservation::{
        listing::{Cause, Loss, holds},
        mass_loss::LossReport,
    },
};
use base::{Duration, HybridTime, NodeId};
use distro::{Change, Entry, Expiry, Input, Record, RecordState, Version};
use journal::Kind;

/// Time after a silence in which the losses that it has hidden or postponed still come to light.
const AFTERMATH_TIME: Duration = Duration::from_secs(20);

/// The cause of a deletion; `None` if somebody has asked for it, or the client has registered anew.
pub(super) fn cause_of(key: &RegistrationKey, deletion: Version) -> Option<Cause> {
    match (&*key.client, deletion.expiry()) {
        (ClientId::Connection(_), None) => None,
        (ClientId::Connection(_), Some(Expiry::Lost)) => Some(Cause::Closed),
        (ClientId::Connection(_), Some(Expiry::Moved)) => Some(Cause::Moved),
        // A deletion that an HTTP client has requested begins an incarnation:
        // `Ephemeral::requested`.
        (ClientId::Address { .. }, _) => (deletion.seq > 1).then_some(Cause::NoBeats),
    }
}

fn orphaned(context: &Context, key: &RegistrationKey) -> Cause {
    // The heartbeats of an HTTP client can arrive at any silent node.
    let owner = distro::Key::connected_node(key);
    let silent_owner = owner.filter(|owner| context.absences.is_silent(*owner));
    Cause::Orphaned { silent_owner, has_beats: owner.is_none() }
}

impl Ephemeral {
    pub(crate) fn absences_changed(&mut self, context: &mut Context) {
        self.note_returned_peers(context);
        if !context.absences.is_preserving() {
            self.deletions.clear();
        }
        if context.absences.are_all_present() {
            self.fallbacks.note_healing(context.time.instant());
        }
        self.step(context, Input::Hold(holds(context)));
        self.fallbacks.begin_review(context);
    }

    pub(crate) fn review_fallbacks(&mut self, context: &mut Context) {
        self.fallbacks.review(context, self.by_client.providers_count());
    }

    /// Follows a change of a record. `was_listed` is its former state.
    pub(super) fn update_fallbacks(
        &mut self,
        context: &mut Context,
        key: &RegistrationKey,
        change: Change,
        was_listed: bool,
    ) {
        if self.fallbacks.is_empty() && change != Change::Hidden {
            return;
        }
        let Some(entry) = self.registrations.get(key) else { return };
        let since = entry.version.incarnation;
        match change {
            Change::Hidden if was_listed || context.absences.is_silent(since.node) => {
                self.keep(context, key, entry.clone(), orphaned(context, key));
            }
            Change::Written => {
                self.fallbacks.note_return(context, key);
                self.fallbacks.supersede(context, key, since);
            }
            Change::Orphaned | Change::Reclaimed => self.fallbacks.remove(context, key),
            Change::Hidden | Change::Deleted | Change::Dropped => {}
        }
    }

    /// Follows a tombstone. `former` is the deleted state, if this node had one.
    pub(super) fn deleted(
        &mut self,
        context: &mut Context,
        key: &RegistrationKey,
        deletion: Version,
        former: Option<Entry<Registration>>,
    ) {
        let cause = cause_of(key, deletion);
        if context.absences.is_preserving() && cause != Some(Cause::NoBeats) {
            self.deletions.push((key.clone(), deletion));
        }
        let Some(cause) = cause else {
            self.fallbacks.remove(context, key);
            // Only the owner of a connection deletes within an incarnation. Its client may have
            // left registrations behind on earlier connections.
            if deletion.seq > 1 {
                self.fallbacks.supersede(context, key, deletion.incarnation);
                self.dispute_earlier(context, key, deletion.incarnation);
            }
            return;
        };
        let Some(former) = former.filter(Entry::listed) else { return };
        // The move of a slow client may be a guess, which must not hide a mass loss.
        let may_be_lost = cause == Cause::Closed || (cause == Cause::Moved && former.value.is_slow);
        if may_be_lost && former.state == RecordState::Living && !context.absences.is_cut_off() {
            let registered_at = context.time.on_real_clock(former.last_seen);
            let total = self.by_client.connected_providers_count();
            context.mass_loss.count_close(context.time.instant(), key, registered_at, total);
        }
        if cause != Cause::NoBeats || former.value.instance.healthy {
            self.keep(context, key, former, cause);
        }
    }

    /// Ends the earlier fallbacks at an address that a peer has deregistered over HTTP. The peer
    /// revokes only the fallbacks that it has itself, and this node may have others.
    pub(super) fn follow_deregistration(
        &mut self,
        context: &mut Context,
        key: &RegistrationKey,
        deletion: Version,
    ) {
        if matches!(*key.client, ClientId::Address { .. }) && cause_of(key, deletion).is_none() {
            self.fallbacks.supersede(context, key, deletion.incarnation);
        }
    }

    /// The time for the tombstone of an HTTP instance that another client has replaced. Peers take
    /// it for a deregistration, so it must precede the successor, or it would end its fallback.
    pub(super) fn http_replaced_at(
        &self,
        context: &Context,
        key: &RegistrationKey,
    ) -> Option<HybridTime> {
        let ClientId::Address { .. } = *key.client else { return None };
        let successor = self.shown_at(&key.service, &key.address)?;
        let at = HybridTime(successor.version.incarnation.at.0.saturating_sub(1));
        (!self.registrations.is_outdated(context.time.activity(), key, at)).then_some(at)
    }

    /// Offers a registration to the fallbacks, unless its client has registered again.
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
            let heard_at = self.overdue.heard_at(&key.client);
            entry.last_seen = heard_at.unwrap_or(context.time.activity().instant);
        }
        entry.state = RecordState::Hidden;
        let is_witnessed = was_living && !context.absences.was_preserving(at, AFTERMATH_TIME);
        let deleted = self.registrations.state(key).filter(|it| it.value.is_none());
        let tombstone = deleted.map(|it| it.version);
        if let Some(tombstone) = tombstone.filter(|_| cause == Cause::Moved) {
            // The warm-start snapshot stores only the entry, and this number names the cause.
            entry.version.seq = tombstone.seq;
        }
        let loss = Loss { cause, tombstone, at, is_witnessed, mass_loss_until: None };
        self.fallbacks.insert(context, key, entry, loss);
    }

    /// A fallback can outlive its tombstone. A peer that has missed the loss would then bring the
    /// record back, and its owner would delete it for good, together with the fallbacks.
    pub(crate) fn renew_tombstones(
        &mut self,
        context: &mut Context,
        received: &[Record<RegistrationKey, Registration>],
    ) {
        for Record { key, .. } in received {
            if let Some(version) = self.fallbacks.get(key).and_then(|(_, it)| it.loss.tombstone) {
                self.step(
                    context,
                    Input::Restore(Record { key: key.clone(), version, value: None }),
                );
            }
        }
    }

    /// Restores a fallback from the warm-start snapshot, unless a peer knows better.
    pub(crate) fn restore_fallback(
        &mut self,
        context: &mut Context,
        key: &RegistrationKey,
        version: Version,
        value: Registration,
    ) {
        let known = self.registrations.state(key);
        if known.is_none_or(|it| it.value.is_none() && cause_of(key, it.version).is_some()) {
            let last_seen = context.time.activity().instant;
            let entry = Entry { version, value, last_seen, state: RecordState::Hidden };
            let has_moved = version.expiry() == Some(Expiry::Moved);
            let cause = if has_moved { Cause::Moved } else { orphaned(context, key) };
            self.keep(context, key, entry, cause);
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

    /// Deletes the fallbacks at a deregistered address. The tombstones remove them from the
    /// reachable peers, too.
    pub(super) fn revoke_fallbacks(&mut self, context: &mut Context, at: &RegistrationKey) {
        let all = self.fallbacks.all_at(&at.service, &at.address);
        for key in all.map(|(key, _)| key.clone()).collect::<Vec<_>>() {
            context.instance_event(Kind::Deregistered, &key.service, &key.address);
            if let Some(forwarded) = &mut self.forwarded {
                forwarded.changed.push(key.clone());
            }
            self.step(context, Input::Revoke { key });
        }
    }

    pub(crate) fn check_overdue(&mut self, context: &mut Context) {
        let is_silence = context.absences.is_preserving();
        self.overdue.check(context.time.activity().instant, &mut context.budget, |client| {
            let is_expected = match &**client {
                ClientId::Connection(id) => self.connections.contains_key(id),
                // Its heartbeats may be arriving at the silent peer.
                ClientId::Address { .. } => !is_silence,
            };
            self.by_client.owned_address(client).filter(|_| is_expected).cloned()
        });
    }

    pub(crate) fn has_losses_to_report(&self) -> bool {
        !self.overdue.is_empty() || self.fallbacks.groups().listed_lost() > 0
    }

    pub(crate) fn loss_report(&self, context: &Context) -> LossReport {
        let mut report = LossReport::default();
        if !context.absences.is_cut_off() {
            report.overdue = self.overdue.providers();
        }
        if self.fallbacks.groups().listed_lost() > 0 {
            let left = self.fallbacks.mass_loss_left(context.time.instant());
            report.left_ms = left.as_millis() as u64;
        }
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
        context.mass_loss.count_overdue(now, from, report.overdue, total);
        context.mass_loss.note_ongoing(now, Duration::from_millis(report.left_ms));
    }

    /// Lets a mass loss that has just begun include the losses before it.
    pub(crate) fn follow_mass_loss(&mut self, context: &mut Context) {
        if context.mass_loss.take_beginning() {
            self.fallbacks.begin_review(context);
        }
    }
}
