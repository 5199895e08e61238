//! Instances of HTTP clients, which are kept alive by beats.
//!
//! A beat can be old: after a pause, the node finds messages in its socket buffers whose senders
//! may have deregistered elsewhere since then. So for `SETTLE_TIME` after a pause, a beat only
//! proves that the client was alive. It extends the life of a known instance, whichever node owns
//! it. It neither registers an unknown instance nor makes this node the owner, because that would
//! override later requests of the client. A live client with an unknown instance is asked to
//! register; if it ignores the reply, a later full beat registers the instance.
//!
//! Missing beats are not always evidence: [`crate::preservation`] can hold the instance, or make it
//! a fallback.

use super::{Ephemeral, KeyedEntry, key::RegistrationKey};
use crate::{
    ClientId, Instance, Registration,
    context::Context,
    preservation::listing::{Case, decide},
};
use base::{Duration, Instant};
use distro::{Entry, Input, Reason, RecordState};
use journal::Kind;

/// Result of checking the beats of an instance.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum BeatCheck {
    /// No change. The next check is due at this time.
    Wait(Instant),
    /// The instance missed beats and becomes unhealthy.
    Unhealthy,
    /// The instance missed beats for too long and is removed.
    Remove,
}

fn check_beats(
    now: Instant,
    last_seen: Instant,
    is_healthy: bool,
    unhealthy_after: Duration,
    removed_after: Duration,
) -> BeatCheck {
    let (unhealthy, removed) = (last_seen.after(unhealthy_after), last_seen.after(removed_after));
    if removed <= now {
        BeatCheck::Remove
    } else if is_healthy && unhealthy <= now {
        BeatCheck::Unhealthy
    } else if is_healthy {
        BeatCheck::Wait(unhealthy.min(removed))
    } else {
        BeatCheck::Wait(removed)
    }
}

/// Replaces the usual consequence of missing beats if there is a reason to doubt it.
fn with_preservation(
    context: &Context,
    usual: BeatCheck,
    entry: &Entry<Registration>,
) -> BeatCheck {
    let now = context.time.instant();
    if matches!(usual, BeatCheck::Wait(_)) {
        usual
    } else if let Some(hold) = decide(context, missing_beats(context, entry)) {
        // The silence can end before the hold does.
        let next = hold.until.min(now.after(context.settings.beat_interval));
        BeatCheck::Wait(context.time.on_activity_clock(next))
    } else if context.mass_loss.is_timing_out(now) {
        // It becomes a fallback, which is of use only if it is healthy.
        BeatCheck::Remove
    } else {
        usual
    }
}

fn missing_beats(context: &Context, entry: &Entry<Registration>) -> Case {
    let instance = &entry.value.instance;
    // A dead instance without traffic harms nobody. If it is alive on the other side, its expiry
    // would undo the request that has taken it out of service.
    let short_hold = if instance.enabled && instance.weight > 0.0 {
        instance.removal_timeout().unwrap_or(context.settings.removed_after)
    } else {
        context.settings.hold_time
    };
    Case::MissingBeats {
        last_beat: context.time.on_real_clock(entry.last_seen),
        interval: beat_interval(context, instance),
        short_hold,
    }
}

/// The case of an instance that would have turned unhealthy without a hold.
pub(super) fn held_without_beats(context: &Context, entry: &Entry<Registration>) -> Option<Case> {
    let silent = context.time.activity().instant.since(entry.last_seen);
    (silent >= unhealthy_after(context, &entry.value.instance))
        .then(|| missing_beats(context, entry))
}

fn unhealthy_after(context: &Context, instance: &Instance) -> Duration {
    duration_in(instance, "preserved.heart.beat.timeout")
        .unwrap_or(context.settings.unhealthy_after)
}

/// A duration that the client set in the metadata, in milliseconds. Invalid values are ignored, as
/// in Nacos.
fn duration_in(instance: &Instance, name: &str) -> Option<Duration> {
    instance.metadata.get(name)?.parse().ok().map(Duration::from_millis)
}

impl Instance {
    /// Time without beats after which the instance of an HTTP client is removed, if its metadata
    /// sets one.
    #[must_use]
    pub fn removal_timeout(&self) -> Option<Duration> {
        duration_in(self, "preserved.ip.delete.timeout")
    }
}

/// Interval between beats for an instance without one in its metadata.
pub(crate) fn default_beat_interval(context: &Context) -> Duration {
    let interval = context.switches.beat_interval_ms;
    interval.map_or(context.settings.beat_interval, |ms| Duration::from_millis(ms.into()))
}

/// Interval between beats that the client of this instance is asked to use.
pub(crate) fn beat_interval(context: &Context, instance: &Instance) -> Duration {
    duration_in(instance, "preserved.heart.beat.interval")
        .unwrap_or_else(|| default_beat_interval(context))
}

impl Ephemeral {
    /// Whether a beat would find its instance.
    pub(crate) fn is_known(&self, key: &RegistrationKey) -> bool {
        self.find_for_beat(key).is_some()
    }

    /// A beat also brings back a fallback, because not every client registers again when asked to.
    fn find_for_beat(&self, key: &RegistrationKey) -> Option<KeyedEntry<'_>> {
        self.find(key).or_else(|| match *key.client {
            ClientId::Address { .. } => self.lost.get(key).map(|(key, it)| (key, &it.entry)),
            ClientId::Connection(_) => None,
        })
    }

    /// Expects further beats from the client of a registration, if that uses HTTP.
    pub(super) fn note_beat(&mut self, context: &Context, key: &RegistrationKey) {
        if let ClientId::Address { .. } = *key.client
            && let Some(entry) = self.registrations.get(key)
        {
            // By default, the timeout is three intervals.
            let interval = unhealthy_after(context, &entry.value.instance) / 3;
            self.silent_providers.heard(context.time.activity().instant, &key.client, interval);
        }
    }

    /// Processes a beat of a known instance. Returns the interval until the next one, or `None` if
    /// the instance is unknown.
    pub(crate) fn beat(
        &mut self,
        context: &mut Context,
        key: &RegistrationKey,
    ) -> Option<Duration> {
        let (key, entry) = self.find_for_beat(key)?;
        let (key, instance) = (key.clone(), &entry.value.instance);
        let interval = beat_interval(context, instance);
        let is_owned = self.registrations.owns(entry);
        let kind = match entry.state {
            RecordState::Orphan | RecordState::Hidden => Some(Kind::Adopted),
            RecordState::Living => (!instance.healthy).then_some(Kind::BecameHealthy),
        };
        // After a pause, a beat may be old. A forwarded beat is exempt, because it carries the time
        // at which it was forwarded.
        let is_old = !is_owned && context.time.is_unsettled() && self.forwarded.is_none();
        if is_old || (is_owned && instance.healthy) {
            self.note_beat(context, &key);
            self.review_fallbacks(context, &key.service);
            // The check that is already scheduled will see this beat.
            self.step(context, Input::Activity { key: key.clone() });
            self.note_occupant(context, &key);
            return Some(interval);
        }
        if let Some(kind) = kind {
            context.instance_event(kind, &key.service, &key.address);
        }
        let value = entry.value.with_health(true);
        let input = match &self.forwarded {
            Some(forwarded) => Input::ForwardedWrite { key: key.clone(), value, at: forwarded.at },
            None => Input::Write { key: key.clone(), value },
        };
        self.step(context, input);
        self.note_beat(context, &key);
        self.remove_held(context, &key, Reason::Replaced);
        self.watch_beats(context, key);
        Some(interval)
    }

    /// Starts to check the beats of an instance. Instances of connections never expire.
    pub(super) fn watch_beats(&mut self, context: &mut Context, key: RegistrationKey) {
        match *key.client {
            ClientId::Connection(_) => {}
            ClientId::Address { .. } => self.check_beats_of(context, key),
        }
    }

    /// Checks the beats of the instances that are due, as far as the budget allows.
    pub(crate) fn check_beats(&mut self, context: &mut Context) {
        while context.budget.has_room() {
            match self.beat_checks.first() {
                Some((at, _)) if *at <= context.time.activity().instant => {}
                Some(_) | None => return,
            }
            let (_, key) = self.beat_checks.pop_first().expect("looked at above");
            context.budget.spend(1);
            self.check_beats_of(context, key);
        }
    }

    fn check_beats_of(&mut self, context: &mut Context, key: RegistrationKey) {
        let Some(entry) = self.registrations.get(&key) else { return };
        if !self.registrations.owns(entry) {
            return; // its owner checks the beats, and an orphan expires on its own
        }
        let now = context.time.activity().instant;
        if !context.switches.health_check {
            // Only reschedules the check. Beats are still recorded meanwhile, so live instances
            // stay healthy when the checks are switched on again.
            self.beat_checks.insert((now.after(context.settings.unhealthy_after), key));
            return;
        }
        let (instance, last_seen) = (&entry.value.instance, entry.last_seen);
        let unhealthy_after = unhealthy_after(context, instance);
        let removed_after = instance.removal_timeout().unwrap_or(context.settings.removed_after);
        let usual = check_beats(now, last_seen, instance.healthy, unhealthy_after, removed_after);
        match with_preservation(context, usual, entry) {
            BeatCheck::Wait(at) => {
                if !matches!(usual, BeatCheck::Wait(_)) {
                    self.reuse.note_held(context, (&key, entry));
                    self.review_fallbacks(context, &key.service);
                }
                self.beat_checks.insert((at, key));
            }
            BeatCheck::Unhealthy => {
                context.instance_event(Kind::BecameUnhealthy, &key.service, &key.address);
                let value = entry.value.with_health(false);
                self.step(context, Input::Amend { key: key.clone(), value });
                self.beat_checks.insert((last_seen.after(removed_after), key));
            }
            BeatCheck::Remove => self.remove(context, key, Reason::Lost),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn silent_instance_becomes_unhealthy_then_is_removed() {
        let at = |s| Instant::START.after(Duration::from_secs(s));
        let check = |now, healthy| {
            check_beats(at(now), at(10), healthy, Duration::from_secs(15), Duration::from_secs(30))
        };
        for (now, healthy, expected) in [
            (10, true, BeatCheck::Wait(at(25))),
            (24, true, BeatCheck::Wait(at(25))),
            (25, true, BeatCheck::Unhealthy),
            (25, false, BeatCheck::Wait(at(40))),
            (39, false, BeatCheck::Wait(at(40))),
            (40, false, BeatCheck::Remove),
            (40, true, BeatCheck::Remove),
        ] {
            assert_eq!(check(now, healthy), expected, "at {now} s, healthy: {healthy}");
        }
    }
}
