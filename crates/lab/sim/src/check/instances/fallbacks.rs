//! An instance that has ended without a deregistration may be a fallback. This module checks rules
//! 3 to 5 of `crates/planes/naming/src/ephemeral.rs`.

use super::{
    CONVERGE_TIME, Change, InstanceEvent, InstanceHistory, NO_BEATS_TIME, ORPHAN_TIME,
    ObservedList, SPREAD_TIME, Span, instant_before, none_during, preserved::has_sent_beat,
    unacknowledged,
};
use crate::history::{Instance, InstanceEnd};
use base::{Duration, Instant};
use std::collections::BTreeSet;

/// Smallest number of clients in a mass loss.
const CLIENTS_MIN: usize = 3;
/// Time within which a fallback ends after another application has registered its address.
const REUSE_TIME: Duration = Duration::from_secs(2);
/// Time after an instance was last heard in which a new one may belong to the same process.
const SAME_PROCESS_TIME: Duration = Duration::from_secs(2);
/// Time for which a node certainly keeps the connection of a client that has died silently.
const TIMEOUT_MIN: Duration = Duration::from_secs(15);

impl InstanceHistory {
    pub(crate) fn may_be_fallback(&self, instance: &Instance, observed: &ObservedList) -> bool {
        let events = &self.instances[instance];
        let events = &events[..events.partition_point(|event| event.at <= observed.to)];
        let is_end = |event: &&InstanceEvent| matches!(event.change, Change::Ended(_));
        let Some(end) = events.iter().rfind(is_end) else { return false };
        if self.is_from_hold_or_snapshot(end, observed) && self.is_occupied(instance, observed) {
            return false;
        }
        if self.has_just_read_old_snapshot(observed) {
            return self.required_in(observed).next().is_none();
        }
        self.may_have_left_fallback(events, end, observed)
            && self.has_only_returning(observed)
            && !self.was_ended_by_other(instance, end, observed)
    }

    /// Rule 3: it was lost together with many others, or during a silence or the hold time after
    /// one.
    fn may_have_left_fallback(
        &self,
        events: &[InstanceEvent],
        end: &InstanceEvent,
        observed: &ObservedList,
    ) -> bool {
        let silences = self.unbroken_silences(observed, CONVERGE_TIME + self.hold_time_max());
        let was_silence = silences.last().is_some_and(|oldest| {
            self.may_contain(events, &ObservedList { from: oldest.from, ..observed.clone() })
        });
        let may_have_left = |lost_at: Instant| {
            let was_mass_loss = self.clients_lost_around(lost_at) >= CLIENTS_MIN
                && observed.from < lost_at.after(NO_BEATS_TIME + self.lifetimes.silence_limit);
            was_silence || was_mass_loss
        };
        let is_deregistered = end.change == Change::Ended(InstanceEnd::Deregistered);
        if is_deregistered && self.was_end_seen(events, end, observed) {
            // A registration that runs after the deregistration is lost with its connection.
            let resumed = self.paused_registration(events, observed.to);
            return resumed.is_some_and(|at| at >= end.at && may_have_left(at));
        }
        may_have_left(end.at)
    }

    /// Latest time at which a machine resumes while a registration waits for it. A machine that is
    /// down does not count: a request to it never runs.
    fn paused_registration(&self, events: &[InstanceEvent], until: Instant) -> Option<Instant> {
        let requests = unacknowledged(events, until).into_iter();
        requests
            .filter_map(|(machine, at)| self.faults.pause_end(machine, (at, at.after(SPREAD_TIME))))
            .max()
    }

    /// Rule 5: the machine was down for longer than the hold time, but not than the silence limit.
    fn has_just_read_old_snapshot(&self, observed: &ObservedList) -> bool {
        let lengths = self.lifetimes.hold_time..self.lifetimes.silence_limit + ORPHAN_TIME;
        self.faults.outages_of(observed.machine).any(|outage| {
            outage.overlaps(instant_before(observed.from, ORPHAN_TIME), observed.to)
                && outage.to.is_some_and(|ready| lengths.contains(&ready.since(outage.from)))
        })
    }

    /// Whether the listing machine has not seen the loss itself: it has restarted since, or it lost
    /// the client's machine before that could time the client out.
    fn is_from_hold_or_snapshot(&self, end: &InstanceEvent, observed: &ObservedList) -> bool {
        let restarted = end.at.after(NO_BEATS_TIME)..=observed.from;
        let has_lost_owner = |fault: &Span| {
            fault.from <= end.at.after(TIMEOUT_MIN) && fault.to.is_none_or(|to| to > observed.to)
        };
        self.faults.outages_of(observed.machine).any(|outage| restarted.contains(&outage.from))
            || (end.change == Change::Ended(InstanceEnd::Silent)
                && self.faults.between(end.machine, observed.machine).iter().any(has_lost_owner))
    }

    /// Rule 5: the hold is over, and the machine knows a live instance of another service at the
    /// same address. Faults of other machines are no excuse, nor is the order of the two
    /// registrations.
    fn is_occupied(&self, lost: &Instance, observed: &ObservedList) -> bool {
        let from = instant_before(observed.from, REUSE_TIME);
        let window = ObservedList { from, ..observed.clone() };
        let is_live = |events: &[InstanceEvent]| {
            let events = &events[..events.partition_point(|it| it.at <= observed.to)];
            let Some(last) = events.last().filter(|it| it.change == Change::Registered) else {
                return false;
            };
            // An HTTP instance may belong to any machine.
            let faults = if has_sent_beat(events) {
                self.faults.all()
            } else {
                self.faults.between(last.machine, observed.machine)
            };
            last.at.after(SPREAD_TIME) <= from
                && none_during(&faults, instant_before(from, CONVERGE_TIME), observed.to)
                && none_during(&Vec::from_iter(self.faults.of(last.machine)), last.at, observed.to)
        };
        let mut others = self.instances.iter().filter(|(other, _)| *other != lost);
        others.any(|(other, events)| other.address == lost.address && is_live(events))
            && !self.may_be_in_all_lists(lost, &window)
    }

    fn clients_lost_around(&self, at: Instant) -> usize {
        let span = instant_before(at, NO_BEATS_TIME)..=at.after(NO_BEATS_TIME);
        let lost = self.losses.iter().filter(|(at, ..)| span.contains(at));
        lost.map(|(_, client, address)| (client, address)).collect::<BTreeSet<_>>().len()
    }

    /// Rule 4: the list needs no instance, or another fallback may have returned a moment ago. It
    /// does so by registering again, or with the end of a silence.
    fn has_only_returning(&self, observed: &ObservedList) -> bool {
        let recent = instant_before(observed.from, ORPHAN_TIME)..=observed.to;
        let healed = instant_before(*recent.start(), CONVERGE_TIME)..=observed.to;
        self.required_in(observed).next().is_none()
            || self.faults.silences().iter().any(|it| it.to.is_some_and(|at| healed.contains(&at)))
            || self.last_changes(observed).any(|(instance, _)| {
                let events = &self.instances[instance];
                let sent = events.iter().filter(|it| it.change == Change::RegisterSent);
                sent.skip(1).any(|it| recent.contains(&it.at))
            })
    }

    /// Rules 4 and 5: after the machine had lost the instance, it has listed a live one of the same
    /// service for 15 s, or another service at the same address.
    fn was_ended_by_other(
        &self,
        lost: &Instance,
        end: &InstanceEvent,
        observed: &ObservedList,
    ) -> bool {
        let mut faults = self.faults.silences();
        faults.extend(self.faults.of(observed.machine));
        let was_live_for = |events: &[InstanceEvent], time: Duration| {
            let starts = (0..).map(|step| instant_before(observed.from, time + SPREAD_TIME * step));
            starts.take_while(|from| *from > end.at).any(|from| {
                let window = ObservedList { from, to: from.after(time), ..observed.clone() };
                // During a fault, the other one may only be held. After one, this one may be back.
                none_during(&faults, instant_before(from, CONVERGE_TIME), observed.to)
                    && self.must_contain(events, &window)
                    && !self.may_be_in_all_lists(lost, &window)
            })
        };
        self.instances.iter().filter(|(other, _)| *other != lost).any(|(other, events)| {
            (other.service == lost.service && was_live_for(events, ORPHAN_TIME))
                || (other.address == lost.address
                    && !came_together(end, events, observed)
                    && was_live_for(events, REUSE_TIME))
        })
    }
}

/// Whether a newcomer came so soon after the end of an instance at its address that both can belong
/// to one starting process.
fn came_together(end: &InstanceEvent, newcomer: &[InstanceEvent], observed: &ObservedList) -> bool {
    let latest = end.at.after(SAME_PROCESS_TIME);
    // A newcomer that has ended and begun again is new once more.
    let mut lives = newcomer.split_inclusive(|it| matches!(it.change, Change::Ended(_)));
    lives.rfind(|life| life[0].at <= observed.to).is_some_and(|life| life[0].at <= latest)
}
