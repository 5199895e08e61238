//! Removal of expired keys, even if no client accesses them.
//!
//! A sweep visits all slots and segments that have expired keys. One sweep can take several
//! iterations (turns) of the thread's event loop. A short pause separates two sweeps.

use crate::{
    key_map::{Cursor, KeyLocation, KeyMap},
    keyspace::Keyspace,
    observers::Class,
    segment::NEVER,
};
use base::{Duration, Instant, Now};

/// Pause between two sweeps. Under normal load, expired keys are removed with at most this delay.
const REST: Duration = Duration::from_millis(100);
/// Base number of steps that a sweep may take in one turn. A step is one visited segment or one
/// removal. Each change of a key since the previous turn adds two steps to this budget.
const STEPS_MIN: u64 = 256;

#[derive(Debug, Default)]
pub(crate) struct Sweep {
    /// Segment at which the sweep resumes, if it has stopped in the middle of a slot.
    at: Option<Cursor>,
    /// Hash slot at which the sweep resumes its search for expired keys.
    slot: usize,
    rest_until: Instant,
    /// Value of the store's change counter in the previous turn.
    changes: u64,
}

impl Sweep {
    /// Forgets its place, because the keys are gone.
    pub fn restart(&mut self) {
        (self.at, self.slot) = (None, 0);
    }

    /// A sweep that is under way is due at once, because only its end raises `next_expiry`.
    fn deadline(&self, keys: &KeyMap, now: Now) -> Option<Instant> {
        let wait = Duration::from_millis(keys.next_expiry().saturating_sub(now.unix_ms));
        (keys.next_expiry() != NEVER).then(|| now.instant.after(wait).max(self.rest_until))
    }
}

impl Keyspace {
    /// Whether expired keys stay stored: until the primary sends their removal, or until a pause
    /// ends.
    pub(crate) fn keeps_expired(&self) -> bool {
        self.is_replica || self.is_paused && !self.is_writing && !self.commits_expiry
    }

    /// Whether a read must remove everything that it omits as expired.
    #[must_use]
    pub fn must_remove_expired(&self) -> bool {
        self.commits_expiry && !self.is_replica
    }

    /// The latest expiry time of the keys that a listing may omit without removing them.
    pub(crate) fn hidden_until(&self) -> u64 {
        if self.must_remove_expired() { 0 } else { self.now.unix_ms }
    }

    /// Whether any stored key or field may have expired.
    #[must_use]
    pub fn may_have_expired(&self) -> bool {
        self.key_maps().any(|(_, keys)| keys.next_expiry() <= self.now.unix_ms)
    }

    /// Whether a stored key with this name, or one of its fields, may have expired in any database.
    #[must_use]
    pub fn key_may_have_expired(&self, key: &[u8]) -> bool {
        let at = self.locate(key);
        self.key_maps().any(|(_, keys)| {
            keys.find(at, key).is_some_and(|found| found.first_expiry() <= self.now.unix_ms)
        })
    }

    /// Removes what has expired of a key that a command uses. Fields of a large hash can remain, if
    /// they may be hidden.
    pub(crate) fn expire_on_access(&mut self, at: KeyLocation, key: &[u8]) {
        self.expire_part(at, key);
        while self.must_remove_expired()
            && self.keys.find(at, key).is_some_and(|rest| rest.first_expiry() <= self.now.unix_ms)
        {
            self.expire_part(at, key);
        }
    }

    /// Removes the expired keys that a listing has omitted.
    pub(crate) fn expire_omitted(&mut self, keys: &[Box<[u8]>]) {
        for key in keys {
            self.expire(self.locate(key), key);
        }
    }

    fn may_sweep(&self) -> bool {
        !self.is_replica && !self.is_paused && self.paused_slots.is_none()
    }

    /// Removes a key that has expired, unless the store keeps such keys.
    pub(crate) fn expire(&mut self, at: KeyLocation, key: &[u8]) {
        if !self.keeps_expired() && self.remove_unasked(at, key, Class::Expired, "expired") {
            self.expired_keys += 1;
        }
    }

    /// Whether the key has expired, but stays stored.
    pub(crate) fn is_hidden(&self, at: KeyLocation, key: &[u8]) -> bool {
        let expires_at = self.keys.find(at, key).map(|found| found.entry().expires_at);
        self.keeps_expired() && expires_at.is_some_and(|time| time <= self.now.unix_ms)
    }

    /// Removes the key if it has expired. Otherwise removes a limited number of its expired hash
    /// fields. Returns the number of removals. Does nothing while the store keeps expired keys.
    pub(crate) fn expire_part(&mut self, at: KeyLocation, key: &[u8]) -> usize {
        if self.keeps_expired() {
            return 0;
        }
        let Some(found) = self.keys.find(at, key) else { return 0 };
        if found.entry().expires_at > self.now.unix_ms {
            return self.expire_fields(at, key);
        }
        self.expire(at, key);
        1
    }

    /// Removes an expired or evicted key. Commands that delete a key use [`Self::remove`] instead.
    pub(crate) fn remove_unasked(
        &mut self,
        at: KeyLocation,
        key: &[u8],
        class: Class,
        event: &'static str,
    ) -> bool {
        let Some(object) = self.keys.remove(at, key) else { return false };
        object.into_iter().for_each(|object| self.trash.add_value(object));
        self.effects.record_removal(key);
        self.notify(key, class, event);
        true
    }

    /// Changes the expiry of a key. Removes the key if the new expiry is in the past.
    pub(crate) fn expire_at(&mut self, at: KeyLocation, key: &[u8], time: u64) {
        if time <= self.now.unix_ms {
            self.remove(at, key);
            self.effects.name([&b"DEL"[..], key]);
            self.changed(key, Class::Generic, "del");
            return;
        }
        self.keys.set_expiry(at, key, time);
        let mut digits = itoa::Buffer::new();
        self.effects.name([&b"PEXPIREAT"[..], key, digits.format(time).as_bytes()]);
        self.changed(key, Class::Generic, "expire");
    }

    /// Removes the expiry of a key.
    pub(crate) fn persist(&mut self, at: KeyLocation, key: &[u8]) {
        self.keys.set_expiry(at, key, NEVER);
        self.effects.name([&b"PERSIST"[..], key]);
        self.changed(key, Class::Generic, "persist");
    }

    /// Time at which the store must wake up to remove expired keys, even if no client sends a
    /// command.
    pub(crate) fn expiry_deadline(&self) -> Option<Instant> {
        if !self.may_sweep() {
            return None;
        }
        let others =
            self.databases.others().filter_map(|(_, keys, sweep)| sweep.deadline(keys, self.now));
        others.chain(self.sweep.deadline(&self.keys, self.now)).min()
    }

    /// Removes some expired keys. The work per turn grows with the number of changes since the last
    /// turn, so expired keys do not pile up.
    pub(crate) fn sweep(&mut self) {
        let mut steps = STEPS_MIN + 2 * (self.changes - self.sweep.changes);
        self.sweep.changes = self.changes;
        if !self.may_sweep() {
            return;
        }
        if self.keys.next_expiry() > self.now.unix_ms || self.now.instant < self.sweep.rest_until {
            return;
        }
        while steps > 0 {
            let Some(from) = self.sweep.at.or_else(|| self.next_slot_to_sweep()) else {
                self.keys.end_sweep();
                self.sweep.slot = 0;
                self.sweep.rest_until = self.now.instant.after(REST);
                return;
            };
            steps = steps.saturating_sub(1 + self.sweep_segment(from));
        }
    }

    fn next_slot_to_sweep(&mut self) -> Option<Cursor> {
        let slot = self.keys.slot_to_sweep(self.sweep.slot, self.now.unix_ms)?;
        self.keys.begin_slot(slot);
        self.sweep.slot = slot + 1;
        Some(Cursor::slot_start(slot))
    }

    /// Removes the expired keys of a segment, and a limited number of expired hash fields. Returns
    /// the number of removals.
    fn sweep_segment(&mut self, from: Cursor) -> u64 {
        let found = self.keys.segment_from(from);
        let Some((_, segment, next)) = found.filter(|(slot, ..)| usize::from(*slot) == from.slot())
        else {
            self.sweep.at = None;
            return 0;
        };
        self.sweep.at = (next.slot() == from.slot()).then_some(next);
        let mut expired: Vec<Box<[u8]>> = Vec::new();
        if segment.earliest_expiry() <= self.now.unix_ms {
            let numbers = 0..segment.len();
            let is_over = |number: &usize| segment.first_expiry(*number) <= self.now.unix_ms;
            expired.extend(numbers.filter(is_over).map(|number| segment.key(number).into()));
        }
        let mut steps = 0;
        for key in &expired {
            let at = self.locate(key);
            steps += self.expire_part(at, key);
            let rest = self.keys.find(at, key);
            if rest.is_some_and(|rest| rest.first_expiry() <= self.now.unix_ms) {
                self.sweep.at = Some(from);
            }
        }
        self.keys.end_segment(from);
        steps as u64
    }
}
