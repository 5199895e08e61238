//! Rule 5, by the present state: a fallback that comes from a hold or a snapshot ends when a live
//! instance of another service has its IP address and port.
//!
//! Nobody has seen the client of such a fallback end, and the arrival of its successor
//! ([`reuse`](super::reuse)) is an event that a restart forgets. Other fallbacks are exempt: in a
//! mass loss, the services of one process time out seconds apart.
//!
//! Registrations have no index by endpoint, which would cost every instance memory and time. So
//! one that becomes live looks for these fallbacks, and new fallbacks start a scan of all.

use super::{
    Ephemeral,
    key::RegistrationKey,
    reuse::{DueRecords, STARTUP_TIME},
};
use crate::{context::Context, replicated::state::ReplicatedState};
use base::Instant;

#[derive(Debug, Default)]
pub(super) struct Occupied {
    /// The next registration of the running scan.
    scan_from: Option<RegistrationKey>,
    /// Whether there are fallbacks that the running scan began too early to cover.
    needs_scan: bool,
    /// The live registrations at the endpoints of such fallbacks. They count after a delay, in
    /// which a returning process can register its other services.
    occupants: DueRecords,
}

impl Ephemeral {
    /// Time of the next `end_occupied`.
    pub(super) fn occupied_deadline(&self, now: Instant) -> Option<Instant> {
        let Occupied { scan_from, needs_scan, occupants } = &self.occupied;
        let is_busy = scan_from.is_some() || *needs_scan || self.lost.has_unchecked();
        if is_busy { Some(now) } else { occupants.deadline(now) }
    }

    /// Follows a registration that may have become live.
    pub(super) fn note_occupant(&mut self, context: &Context, key: &RegistrationKey) {
        if self.lost.yielding_to(key).next().is_some()
            && let Some(entry) = self.registrations.get(key)
            && self.is_live(context, (key, entry))
        {
            let soon = context.time.instant().after(STARTUP_TIME);
            self.occupied.occupants.insert(soon, (key, entry));
        }
    }

    /// Ends the fallbacks at occupied endpoints, as far as the budget allows.
    pub(crate) fn end_occupied(&mut self, context: &mut Context, persistent: &ReplicatedState) {
        while context.budget.has_room() {
            if let Some((key, _)) = self.occupied.occupants.pop_due(context.time.instant()) {
                self.end_yielding_to(context, &key);
            } else if let Some(key) = self.lost.take_unchecked() {
                if persistent.has_client(&key.address.ip, key.address.port) {
                    self.lost.remove(context, &key);
                } else {
                    self.occupied.needs_scan = true;
                }
            } else if let Some(first) = self.occupied.scan_from.take() {
                self.scan_one(context, &first);
            } else if std::mem::take(&mut self.occupied.needs_scan) {
                self.occupied.scan_from = Some(RegistrationKey::first());
            } else {
                return;
            }
            context.budget.spend(1);
        }
    }

    fn scan_one(&mut self, context: &Context, first: &RegistrationKey) {
        let mut keys = self.registrations.from(first).map(|(key, _)| key.clone());
        let Some(key) = keys.next() else { return };
        self.occupied.scan_from = keys.next();
        drop(keys);
        self.note_occupant(context, &key);
    }

    /// Ends one fallback at the endpoint of a registration that is still live, and comes back for
    /// the next.
    fn end_yielding_to(&mut self, context: &mut Context, key: &RegistrationKey) {
        let Some(fallback) = self.lost.yielding_to(key).next().cloned() else { return };
        if let Some(entry) = self.registrations.get(key)
            && self.is_live(context, (key, entry))
        {
            self.occupied.occupants.insert(context.time.instant(), (key, entry));
            self.lost.remove(context, &fallback);
        }
    }
}
