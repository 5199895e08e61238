//! Times of the health checks that this node executes.

use super::{CheckKey, OpinionRequest, verdict::Streak};
use crate::{Checker, limits::OPINION_REQUESTS_MAX};
use base::{Duration, Instant, NodeId};
use siphasher::sip::SipHasher13;
use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    hash::Hasher,
};

/// Time after which a check without a result counts as lost.
const CHECK_LOST_TIME: Duration = Duration::from_secs(5);

/// Minimum delay of the first check. A delay of up to `FIRST_CHECK_SPREAD_MS` is added.
const FIRST_CHECK_MIN: Duration = Duration::from_secs(2);
const FIRST_CHECK_SPREAD_MS: u64 = 5_000;

/// Requests of peers go first, but one in this many checks is reserved for this node's own
/// instances. That is a fair share in a cluster with the greatest number of voters.
const OWN_TURN_PERIOD: u64 = 9;

/// The reason for a check.
#[derive(Debug)]
pub(super) enum Task {
    /// The instance is due.
    Own(CheckKey),
    /// A peer wants a second opinion.
    ForPeer(NodeId, OpinionRequest),
}

impl Task {
    pub(super) fn key(&self) -> &CheckKey {
        match self {
            Self::Own(key) => key,
            Self::ForPeer(_, request) => &request.key,
        }
    }
}

/// Schedule of all persistent instances.
#[derive(Debug, Default)]
pub(super) struct CheckSchedule {
    last_id: u64,
    due: BTreeSet<(Instant, CheckKey)>,
    instances: BTreeMap<CheckKey, InstanceSchedule>,
    /// Running checks by id, so also in the order of their start.
    running: BTreeMap<u64, (Task, Instant)>,
    /// Checks for peers that have not started yet.
    requested: VecDeque<Task>,
    /// Number of instances whose streak is overruled.
    overruled_count: usize,
}

/// Schedule of one persistent instance.
#[derive(Debug)]
struct InstanceSchedule {
    /// Time of the next check; `None` while a check runs or waits for second opinions.
    next: Option<Instant>,
    interval: Duration,
    /// Start of the interval. It includes the wait for second opinions, so that they do not slow
    /// down the checks.
    checked_at: Instant,
    streak: Streak,
}

impl CheckSchedule {
    /// Whether no instance is scheduled.
    pub(super) fn is_empty(&self) -> bool {
        self.instances.is_empty()
    }

    pub(super) fn overruled_count(&self) -> usize {
        self.overruled_count
    }

    /// Time when [`Self::take_next`] returns a check, or a running one counts as lost.
    pub(super) fn deadline(&self, limit: usize, inquiries: usize) -> Option<Instant> {
        let due = self.due.first().filter(|_| inquiries < limit).map(|(at, _)| *at);
        let next = if self.requested.is_empty() { due } else { Some(Instant::START) };
        let next = next.filter(|_| self.running.len() < limit);
        let running = self.running.first_key_value();
        let lost = running.map(|(_, (_, began))| began.after(CHECK_LOST_TIME));
        [next, lost].into_iter().flatten().min()
    }

    /// Schedules the first check of an instance, unless it is scheduled already.
    pub(super) fn add(&mut self, now: Instant, key: CheckKey) {
        if self.instances.contains_key(&key) {
            return;
        }
        // The hash spreads the first checks over time without random numbers. All nodes compute the
        // same delay.
        let mut hasher = SipHasher13::new();
        hasher.write(&key.to_bytes());
        let spread = Duration::from_millis(hasher.finish() % FIRST_CHECK_SPREAD_MS);
        let interval = FIRST_CHECK_MIN + spread;
        let schedule =
            InstanceSchedule { next: None, interval, checked_at: now, streak: Streak::default() };
        self.instances.insert(key.clone(), schedule);
        self.plan(key, now.after(interval));
    }

    pub(super) fn remove(&mut self, key: &CheckKey) {
        self.set_streak(key, Streak::default());
        if let Some(InstanceSchedule { next: Some(at), .. }) = self.instances.remove(key) {
            self.due.remove(&(at, key.clone()));
        }
    }

    /// Queues a peer's request, or returns it if the queue is full.
    pub(super) fn queue_request(
        &mut self,
        from: NodeId,
        request: OpinionRequest,
    ) -> Result<(), OpinionRequest> {
        if self.requested.len() >= OPINION_REQUESTS_MAX {
            return Err(request);
        }
        self.requested.push_back(Task::ForPeer(from, request));
        Ok(())
    }

    /// Removes and returns the next check that can start. None starts while `limit` are running,
    /// and none of this node's own while as many `inquiries` are open.
    pub(super) fn take_next(
        &mut self,
        now: Instant,
        limit: usize,
        inquiries: usize,
    ) -> Option<Task> {
        if self.running.len() >= limit {
            return None;
        }
        let is_own_turn = self.requested.is_empty() || self.last_id.is_multiple_of(OWN_TURN_PERIOD);
        if is_own_turn
            && inquiries < limit
            && let Some(key) = self.take_due(now)
        {
            return Some(Task::Own(key));
        }
        self.requested.pop_front()
    }

    /// Removes and returns the next instance that is due.
    fn take_due(&mut self, now: Instant) -> Option<CheckKey> {
        self.due.first().filter(|(at, _)| *at <= now)?;
        let (_, key) = self.due.pop_first()?;
        if let Some(instance) = self.instances.get_mut(&key) {
            instance.next = None;
        }
        Some(key)
    }

    /// Postpones an instance that this node does not have to check.
    pub(super) fn skip(&mut self, key: CheckKey, until: Instant) {
        self.set_streak(&key, Streak::default());
        self.plan(key, until);
    }

    /// Marks the check of an instance as running, and returns its id.
    pub(super) fn start(&mut self, now: Instant, task: Task) -> u64 {
        self.last_id += 1;
        self.running.insert(self.last_id, (task, now));
        self.last_id
    }

    /// Ends a running check. Returns its task and its start time.
    pub(super) fn take_running(&mut self, id: u64) -> Option<(Task, Instant)> {
        self.running.remove(&id)
    }

    /// Begins the interval until the next check. `took` is the response time, or `None` if the
    /// check failed.
    pub(super) fn begin_interval(
        &mut self,
        now: Instant,
        key: &CheckKey,
        checker: &Checker,
        took: Option<Duration>,
    ) {
        if let Some(instance) = self.instances.get_mut(key) {
            instance.interval = next_interval(checker, instance.interval, took);
            instance.checked_at = now;
        }
    }

    /// `None` if the instance is no longer scheduled.
    pub(super) fn streak(&self, key: &CheckKey) -> Option<Streak> {
        self.instances.get(key).map(|instance| instance.streak)
    }

    /// Stores the streak after a check, and schedules the next one.
    pub(super) fn complete(&mut self, key: &CheckKey, streak: Streak) {
        self.set_streak(key, streak);
        if let Some(instance) = self.instances.get(key) {
            self.plan(key.clone(), instance.checked_at.after(instance.interval));
        }
    }

    fn set_streak(&mut self, key: &CheckKey, streak: Streak) {
        let Some(instance) = self.instances.get_mut(key) else { return };
        self.overruled_count -= usize::from(instance.streak.is_overruled());
        self.overruled_count += usize::from(streak.is_overruled());
        instance.streak = streak;
    }

    /// Reschedules checks that got no result in time.
    pub(super) fn reschedule_lost(&mut self, now: Instant, next: Instant) {
        while let Some(running) = self.running.first_entry()
            && running.get().1.after(CHECK_LOST_TIME) <= now
        {
            if let (Task::Own(key), _) = running.remove() {
                self.plan(key, next);
            }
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

/// Interval until the next check: a weighted mean of the previous interval and the response time,
/// within limits. `took` is `None` if the check failed.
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
