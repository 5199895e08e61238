//! The price of doubting a loss: an instance that has ended without a deregistration may be a
//! fallback.
//!
//! It is excused only if a machine was silent, or several clients were lost at about the same time,
//! and only in a list whose live instances, if it has any, have just returned.

use super::{
    CONVERGE_TIME, Change, InstanceEvent, InstanceHistory, NO_BEATS_TIME, ORPHAN_TIME,
    ObservedList, instant_before,
};
use crate::history::InstanceEnd;
use base::{Duration, Instant};
use std::collections::BTreeSet;

/// Smallest number of clients in a mass loss.
const CLIENTS_MIN: usize = 3;
/// The silence limit, and the time to notice a loss.
const FALLBACK_TIME_MAX: Duration = Duration::from_secs(3640);

impl InstanceHistory {
    pub(crate) fn may_be_fallback(
        &self,
        events: &[InstanceEvent],
        observed: &ObservedList,
    ) -> bool {
        let events = &events[..events.partition_point(|event| event.at <= observed.to)];
        let is_end = |event: &&InstanceEvent| matches!(event.change, Change::Ended(_));
        let Some(end) = events.iter().rfind(is_end) else { return false };
        let is_lost = match end.change {
            // The listing machine may have lost the client, which then deregistered elsewhere.
            Change::Ended(InstanceEnd::Deregistered) => {
                events.iter().any(|event| event.machine != observed.machine)
                    && !self.was_end_seen(events, end, observed)
            }
            _ => true,
        };
        let silences = self.unbroken_silences(observed, CONVERGE_TIME + ORPHAN_TIME);
        let was_silence = silences.last().is_some_and(|it| it.from <= end.at.after(NO_BEATS_TIME));
        is_lost
            && (was_silence || self.clients_lost_around(end.at) >= CLIENTS_MIN)
            && observed.from < end.at.after(FALLBACK_TIME_MAX)
            && self.has_only_returning(observed)
    }

    fn clients_lost_around(&self, at: Instant) -> usize {
        let span = instant_before(at, NO_BEATS_TIME)..=at.after(NO_BEATS_TIME);
        let lost = self.losses.iter().filter(|(at, _)| span.contains(at));
        lost.map(|(_, client)| client).collect::<BTreeSet<_>>().len()
    }

    /// Whether the list needs no instance, or one of its clients has registered again a moment ago.
    fn has_only_returning(&self, observed: &ObservedList) -> bool {
        let recent = instant_before(observed.from, ORPHAN_TIME)..=observed.to;
        let mut of_service = self.last_changes(observed);
        self.required_in(observed).next().is_none()
            || of_service.any(|(instance, _)| {
                let events = &self.instances[instance];
                let sent = events.iter().filter(|it| it.change == Change::RegisterSent);
                sent.skip(1).any(|it| recent.contains(&it.at))
            })
    }
}
