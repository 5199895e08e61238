//! Times of the health checks that this node executes.

use super::{CHECKS_PER_STATUS_CHANGE, CheckKey};
use crate::Checker;
use base::{Duration, Instant};
use siphasher::sip::SipHasher13;
use std::{
    collections::{BTreeMap, BTreeSet},
    hash::Hasher,
};

/// Time after which a check without a result counts as lost.
const CHECK_LOST_TIME: Duration = Duration::from_secs(5);

/// Minimum delay of the first check. A delay of up to `FIRST_CHECK_SPREAD_MS` is added.
const FIRST_CHECK_MIN: Duration = Duration::from_secs(2);
const FIRST_CHECK_SPREAD_MS: u64 = 5_000;

/// Schedule of all persistent instances.
#[derive(Debug, Default)]
pub(super) struct CheckSchedule {
    last_id: u64,
    due: BTreeSet<(Instant, CheckKey)>,
    instances: BTreeMap<CheckKey, InstanceSchedule>,
    /// Running checks by id, so also in the order of their start.
    running: BTreeMap<u64, (CheckKey, Instant)>,
}

/// Schedule of one persistent instance.
#[derive(Debug)]
struct InstanceSchedule {
    /// Time of the next check; `None` while a check runs.
    next: Option<Instant>,
    interval: Duration,
    /// Number of consecutive checks that contradicted the health status.
    contradictions: u8,
}

impl CheckSchedule {
    /// Whether no instance is scheduled.
    pub(super) fn is_empty(&self) -> bool {
        self.instances.is_empty()
    }

    pub(super) fn running_count(&self) -> usize {
        self.running.len()
    }

    /// Time when the next check starts or a running one counts as lost.
    pub(super) fn deadline(&self, running_max: usize) -> Option<Instant> {
        let has_room = self.running.len() < running_max;
        let due = self.due.first().filter(|_| has_room).map(|(at, _)| *at);
        let running = self.running.first_key_value();
        let lost = running.map(|(_, (_, began))| began.after(CHECK_LOST_TIME));
        due.into_iter().chain(lost).min()
    }

    /// Schedules the first check of an instance, unless it is scheduled already.
    pub(super) fn add(&mut self, now: Instant, key: CheckKey) {
        if self.instances.contains_key(&key) {
            return;
        }
        // The hash spreads the first checks over time without random numbers. All nodes compute the same delay.
        let mut hasher = SipHasher13::new();
        hasher.write(&key.to_bytes());
        let spread = Duration::from_millis(hasher.finish() % FIRST_CHECK_SPREAD_MS);
        let interval = FIRST_CHECK_MIN + spread;
        let schedule = InstanceSchedule { next: None, interval, contradictions: 0 };
        self.instances.insert(key.clone(), schedule);
        self.plan(key, now.after(interval));
    }

    pub(super) fn remove(&mut self, key: &CheckKey) {
        if let Some(InstanceSchedule { next: Some(at), .. }) = self.instances.remove(key) {
            self.due.remove(&(at, key.clone()));
        }
    }

    /// Removes and returns the next instance that is due.
    pub(super) fn take_due(&mut self, now: Instant) -> Option<CheckKey> {
        self.due.first().filter(|(at, _)| *at <= now)?;
        let (_, key) = self.due.pop_first()?;
        if let Some(instance) = self.instances.get_mut(&key) {
            instance.next = None;
        }
        Some(key)
    }

    /// Postpones an instance that this node does not have to check.
    pub(super) fn skip(&mut self, key: CheckKey, until: Instant) {
        if let Some(instance) = self.instances.get_mut(&key) {
            instance.contradictions = 0;
        }
        self.plan(key, until);
    }

    /// Marks the check of an instance as running, and returns its id.
    pub(super) fn start(&mut self, now: Instant, key: CheckKey) -> u64 {
        self.last_id += 1;
        self.running.insert(self.last_id, (key, now));
        self.last_id
    }

    /// Ends a running check. Returns the instance and the start time.
    pub(super) fn take_running(&mut self, id: u64) -> Option<(CheckKey, Instant)> {
        self.running.remove(&id)
    }

    /// Schedules the next check after a result. `took` is the response time, or `None` if the check failed.
    /// Returns whether the health status changes; `None` if the instance is no longer scheduled.
    pub(super) fn complete(
        &mut self,
        now: Instant,
        key: &CheckKey,
        checker: &Checker,
        took: Option<Duration>,
        is_confirmed: bool,
    ) -> Option<bool> {
        let instance = self.instances.get_mut(key)?;
        instance.interval = next_interval(checker, instance.interval, took);
        let next = now.after(instance.interval);
        instance.contradictions = if is_confirmed { 0 } else { instance.contradictions + 1 };
        let is_changed = instance.contradictions >= CHECKS_PER_STATUS_CHANGE;
        if is_changed {
            instance.contradictions = 0;
        }
        self.plan(key.clone(), next);
        Some(is_changed)
    }

    /// Reschedules checks that got no result in time.
    pub(super) fn reschedule_lost(&mut self, now: Instant, next: Instant) {
        while let Some(running) = self.running.first_entry()
            && running.get().1.after(CHECK_LOST_TIME) <= now
        {
            let (key, _) = running.remove();
            self.plan(key, next);
        }
    }

    fn plan(&mut self, key: CheckKey, at: Instant) {
        let Some(instance) = self.instances.get_mut(&key) else { return };
        if let Some(former) = instance.next.replace(at) {
            self.due.remove(&(former, key.clone()));
        }
        self.due.insert((at, key));
    }
}

/// Interval until the next check: a weighted mean of the previous interval and the response time, within limits. `took`
/// is `None` if the check failed.
fn next_interval(checker: &Checker, interval: Duration, took: Option<Duration>) -> Duration {
    let (min_ms, factor) = match checker {
        Checker::Http { .. } => (500, 85),
        Checker::Tcp | Checker::None => (1_000, 75),
    };
    let took = took.unwrap_or(interval * 2);
    let mean = (interval * factor + took * (100 - factor)) / 100;
    mean.clamp(Duration::from_millis(min_ms), Duration::from_secs(5))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn check_interval_follows_response_time() {
        let http = Checker::Http { path: "/".into(), headers: "".into(), expected_code: 200 };
        let ms = |ms| Duration::from_millis(ms);
        for (checker, interval, took, expected) in [
            (&Checker::Tcp, 4_000, Some(0), 3_000),
            (&Checker::Tcp, 1_000, Some(1), 1_000),
            (&Checker::Tcp, 4_000, None, 5_000),
            (&Checker::Tcp, 2_000, None, 2_500),
            (&http, 2_000, Some(0), 1_700),
            (&http, 500, Some(3), 500),
        ] {
            let next = next_interval(checker, ms(interval), took.map(ms));
            assert_eq!(next, ms(expected), "{checker:?} {interval} {took:?}");
        }
    }
}
