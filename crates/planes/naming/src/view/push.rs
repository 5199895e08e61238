//! Pushes of views to subscribers. The first change of a quiet service is pushed soon; frequent
//! changes share a push.

use super::{Service, Views};
use crate::{Effect, Settings, Size, context::Context, service_ref::ServiceRef};
use base::{ConnectionId, Duration, Instant};
use journal::Kind;
use std::{collections::BTreeSet, ops::Bound};

/// Size of the field names and numbers of an instance in a push, in bytes.
const INSTANCE_FIELDS_BYTES: u64 = 256;
/// Pause after a push for each byte of the list, which is serialized once. Like the next one, it is
/// many times what the work takes, so that a service that changes constantly needs only a small
/// share of a core.
const PAUSE_NANOS_PER_LISTED_BYTE: u64 = 40;
/// Pause after a push for each byte that was sent to a subscriber.
const PAUSE_NANOS_PER_SENT_BYTE: u64 = 4;

/// Progress of a push that takes several steps, because each step serves a limited number of
/// subscribers.
#[derive(Clone, Copy, Debug)]
pub(super) struct PushRound {
    /// The last processed subscriber.
    after: ConnectionId,
    /// Value of `Service::changed_at` when the push began.
    changed_at: u64,
}

/// Minimum interval between two pushes of a service. Each push contains the whole list.
fn push_window(settings: &Settings, subscribers: usize, list_bytes: u64) -> Duration {
    let per_byte = PAUSE_NANOS_PER_LISTED_BYTE + PAUSE_NANOS_PER_SENT_BYTE * subscribers as u64;
    Duration::from_nanos(list_bytes.saturating_mul(per_byte)).min(settings.push_window_max)
}

impl Service {
    /// Schedules a push to all subscribers without the newest view, unless one is already
    /// scheduled.
    pub(super) fn schedule_push(
        &mut self,
        context: &Context,
        key: &ServiceRef,
        pushes: &mut BTreeSet<(Instant, ServiceRef)>,
    ) {
        if self.push_at.is_some() || self.subscribers.is_empty() {
            return;
        }
        let list = &self.view.instances;
        let list_bytes = list.size() + list.len() as u64 * INSTANCE_FIELDS_BYTES;
        let window = push_window(&context.settings, self.subscribers.len(), list_bytes);
        let soon = context.time.instant().after(context.settings.push_delay);
        let at = self.pushed_at.map_or(soon, |pushed| soon.max(pushed.after(window)));
        self.push_at = Some(at);
        pushes.insert((at, key.clone()));
    }
}

impl Views {
    /// Time of the next push; `None` while pushes are switched off.
    pub(crate) fn push_deadline(&self, context: &Context) -> Option<Instant> {
        let first = self.pushes.first().filter(|_| context.switches.push);
        first.map(|(at, _)| (*at).max(self.pushes_since))
    }

    /// Must be called when pushes are switched on again. Delayed pushes become due now, because
    /// their old due times would make the node appear to have been paused.
    pub(crate) fn resume_pushes(&mut self, now: Instant) {
        self.pushes_since = now;
    }

    /// Executes the due pushes, as far as the budget allows.
    pub(crate) fn push_due(&mut self, context: &mut Context) {
        if !context.switches.push {
            return;
        }
        while context.budget.has_room() {
            match self.pushes.first() {
                Some((at, _)) if *at <= context.time.instant() => {}
                Some(_) | None => return,
            }
            let (_, key) = self.pushes.pop_first().expect("looked at above");
            let processed = self.push_piece(context, &key, context.budget.left());
            context.budget.spend(processed.max(1));
        }
    }

    /// Pushes to at most `count_max` subscribers of a service and schedules the rest. Returns the
    /// number of processed subscribers.
    fn push_piece(&mut self, context: &mut Context, key: &ServiceRef, count_max: usize) -> usize {
        let Some(service) = self.services.get_mut(key) else { return 0 };
        let view = service.view.clone();
        let changed_at = service.changed_at;
        let (after, began_at) = match service.push_round.take() {
            Some(round) => (Bound::Excluded(round.after), round.changed_at),
            None => (Bound::Unbounded, changed_at),
        };
        let mut last = None;
        let mut pushed = Vec::new();
        let mut processed = 0;
        for (to, subscription) in
            service.subscribers.range_mut((after, Bound::Unbounded)).take(count_max)
        {
            processed += 1;
            last = Some(*to);
            if subscription.pushed < changed_at && self.connections.contains_key(to) {
                subscription.pushed = view.version;
                pushed.push((*to, subscription.clusters.clone()));
            }
        }
        let now = context.time.instant();
        if let (Some(after), true) = (last, processed == count_max) {
            service.push_round = Some(PushRound { after, changed_at: began_at });
            service.push_at = Some(now);
            self.pushes.insert((now, key.clone()));
        } else {
            service.push_at = None;
            service.pushed_at = Some(now);
            if began_at != changed_at {
                // The service changed during the push, so the first subscribers have an old view.
                service.schedule_push(context, key, &mut self.pushes);
            }
        }
        for (to, clusters) in pushed {
            context.effect(Effect::Push { to, clusters, view: view.clone() });
            context.service_event(Kind::Pushed { to, version: view.version }, key);
        }
        processed
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn push_window_grows_with_bytes_up_to_maximum() {
        let settings = Settings::default();
        for (subscribers, bytes, ms) in [
            (490, 5_000, 10),
            (990, 50_000, 200),
            (3, 500_000, 26),
            (3, 10_000_000, 500),
            (1, u64::MAX, 500),
        ] {
            let window = push_window(&settings, subscribers, bytes);
            assert_eq!(window, Duration::from_millis(ms), "{subscribers} × {bytes}");
        }
    }
}
