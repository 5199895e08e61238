//! The price of self-preservation: an ended instance may stay listed if a silence hides its end.
//!
//! It is excused only if it could still be listed when the silence began, and its end was not plain
//! to see from the machine that lists it. The excuse ends with the hold time.
//!
//! A minority also hides an end from itself when it asks the client to move.

use super::{
    CONVERGE_TIME, Change, DISCONNECT_TIME, InstanceEvent, InstanceHistory, ObservedList,
    SILENCE_TIME, SPREAD_TIME, Span, instant_before, none_during,
};
use crate::history::{Instance, InstanceEnd};
use base::Duration;

/// Time from the end of the preservation until an instance without heartbeats expires: two
/// heartbeats, and the next check.
const BEATS_GRACE: Duration = Duration::from_secs(15);

/// The history shows a heartbeat as the repetition of an acknowledged registration.
pub(super) fn has_sent_beat(events: &[InstanceEvent]) -> bool {
    events.windows(2).any(|pair| {
        pair[0].change == Change::Registered
            && pair[1].change == Change::RegisterSent
            && pair[0].machine == pair[1].machine
    })
}

impl InstanceHistory {
    pub(super) fn may_be_held(&self, events: &[InstanceEvent], observed: &ObservedList) -> bool {
        let events = &events[..events.partition_point(|event| event.at <= observed.to)];
        let is_end = |event: &&InstanceEvent| matches!(event.change, Change::Ended(_));
        let Some(end) = events.iter().rfind(is_end) else { return false };
        let lacks_beats = end.change == Change::Ended(InstanceEnd::NoBeats);
        // A node that has lost the deregistration waits for a heartbeat, too.
        let awaits_beat = lacks_beats || has_sent_beat(events);
        let release_time = if awaits_beat { CONVERGE_TIME + BEATS_GRACE } else { CONVERGE_TIME };
        let silences = self.unbroken_silences(observed, release_time);
        let Some((newest, oldest)) = silences.first().zip(silences.last()) else { return false };
        let at_start = ObservedList { from: oldest.from, ..observed.clone() };
        observed.from < newest.from.max(end.at).after(self.hold_time_max())
            && self.may_contain(events, &at_start)
            && (lacks_beats || !self.was_end_seen(events, end, observed))
    }

    /// Whether a minority has sent the client away before it could notice the client's death. It
    /// cannot see whether the client arrives on the other side, so it holds the instance.
    pub(crate) fn may_seem_moved(&self, instance: &Instance, observed: &ObservedList) -> bool {
        let mut registered = None;
        let mut noticed = None;
        for event in self.instances[instance].iter().filter(|event| event.at <= observed.to) {
            match event.change {
                Change::Registered => registered = Some(event.at),
                Change::Ended(InstanceEnd::Silent) => noticed = Some(event.at.after(SILENCE_TIME)),
                Change::Ended(InstanceEnd::Disconnected) => {
                    noticed = Some(event.at.after(DISCONNECT_TIME));
                }
                Change::Ended(InstanceEnd::Deregistered | InstanceEnd::NoBeats) => noticed = None,
                Change::RegisterSent | Change::Leaving => {}
            }
        }
        let Some(noticed) = noticed else { return false };
        let cut_off_until = instant_before(observed.from, CONVERGE_TIME);
        self.moves.get(instance).into_iter().flatten().any(|&(asked, machine)| {
            registered.is_none_or(|at| at <= asked)
                && asked <= noticed.min(observed.to)
                && observed.from < asked.after(self.hold_time_max())
                && self.faults.stayed_leaderless(observed.machine, asked, cut_off_until.max(asked))
                && self.faults.stayed_leaderless(machine, asked, asked)
                && !none_during(&self.faults.silences(), asked, asked)
        })
    }

    /// The silences that lead up to this list without a break in the preservation, newest first.
    pub(super) fn unbroken_silences(
        &self,
        observed: &ObservedList,
        release_time: Duration,
    ) -> Vec<Span> {
        let mut silences = self.faults.silences();
        silences.retain(|span| span.from <= observed.to);
        silences.sort_by_key(|span| std::cmp::Reverse((span.to.is_none(), span.to)));
        let mut since = observed.from;
        let mut unbroken = Vec::new();
        for span in silences {
            if span.to.is_none_or(|end| end.after(release_time) >= since) {
                since = since.min(span.from);
                unbroken.push(span);
            }
        }
        unbroken.sort_by_key(|span| std::cmp::Reverse(span.from));
        unbroken
    }

    /// Whether the listing machine had evidence: it could hear the machines of the last
    /// registration and of the end, or it can hear a machine that could.
    pub(super) fn was_end_seen(
        &self,
        events: &[InstanceEvent],
        end: &InstanceEvent,
        observed: &ObservedList,
    ) -> bool {
        let since = instant_before(end.at, SPREAD_TIME);
        let noticed = end.at.after(if end.change == Change::Ended(InstanceEnd::Silent) {
            SILENCE_TIME
        } else {
            SPREAD_TIME
        });
        let registered = events.iter().rfind(|event| event.change == Change::Registered);
        let since_registered =
            events.iter().filter(|event| registered.is_none_or(|it| event.at >= it.at));
        since_registered.map(|event| event.machine).all(|machine| {
            let is_heard =
                none_during(&self.faults.between(machine, observed.machine), since, observed.to);
            let has_spread = none_during(&self.faults.around(machine), since, noticed)
                && self.faults.any_node_remembers((end.at, noticed), observed.from);
            is_heard || has_spread
        })
    }
}
