//! Drives the running rollouts on the leader. Reads the guarded instances once a second, and begins
//! the next step when the interval of the current step has elapsed. A worker compares the instances
//! and chooses the listeners (`Effect::Decide`), because there can be many of both.

use super::{
    GUARDED_INSTANCES_MAX, GuardedInstances, Rollout, RolloutCommand, RolloutState, limit_of,
};
use crate::{Command, Config, ConfigKey, Effect, Output};
use base::{Deferred, Duration, Instant, Now, Revision};
use std::collections::{BTreeMap, BTreeSet};

const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// Delay before the leader tries again to begin a step that is due. It exceeds one second, because
/// the nodes need up to a second to report their listeners.
const STEP_RETRY: Duration = Duration::from_secs(2);

/// Timers of the running rollouts. Only the leader has timers.
#[derive(Debug, Default)]
pub(crate) struct Driver {
    is_leader: bool,
    /// Whether rollouts have changed since the timers were set.
    is_outdated: bool,
    timers: BTreeMap<ConfigKey, StepTimer>,
    /// Configs with an unanswered `Effect::Decide`. Their observations are dropped, so a slow
    /// worker gets no backlog. The guard skips these checks, so a rollback can come late.
    deciding: BTreeSet<ConfigKey>,
}

/// Result of `Effect::Decide`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RolloutDecision {
    key: ConfigKey,
    /// `Rollout::changed` at the time of the observation.
    changed: Revision,
    /// As in `StepTimer`.
    checked_version: Option<u64>,
    command: Option<Box<RolloutCommand>>,
}

#[derive(Debug)]
struct StepTimer {
    /// Log index at which the step began, copied from `Rollout::changed`.
    changed: Revision,
    ends: Instant,
    next_check: Instant,
    /// Version of the last instance list in which the guard found no newly unhealthy instance.
    checked_version: Option<u64>,
}

impl Driver {
    pub(crate) fn mark_outdated(&mut self) {
        self.is_outdated = true;
    }

    /// Removes all timers, as before a snapshot is restored. `update_step_timers` sets them again.
    pub(crate) fn reset(&mut self) {
        self.timers.clear();
        self.is_outdated = true;
    }

    pub(crate) fn deadline(&self) -> Option<Instant> {
        self.timers.values().map(|timer| timer.next_check).min()
    }
}

impl StepTimer {
    fn new(now: Instant, rollout: &Rollout) -> Self {
        let ends = match rollout.state {
            RolloutState::Step(_) => now.after(Duration::from_millis(rollout.plan.interval_ms)),
            _ => now,
        };
        let next_check = if rollout.plan.guard.is_some() { now } else { ends };
        Self { changed: rollout.changed, ends, next_check, checked_version: None }
    }
}

impl Config {
    pub(crate) fn set_leader(&mut self, now: Now, is_leader: bool) {
        if self.driver.is_leader != is_leader {
            self.driver.is_leader = is_leader;
            self.driver.reset();
            self.update_step_timers(now);
        }
    }

    /// Starts a timer for each step that has just begun, and removes the timers of ended rollouts.
    pub(crate) fn update_step_timers(&mut self, now: Now) {
        if !std::mem::take(&mut self.driver.is_outdated) || !self.driver.is_leader {
            return;
        }
        let mut former = std::mem::take(&mut self.driver.timers);
        for (key, rollout) in self.rollouts.iter().filter(|(_, rollout)| rollout.is_running()) {
            let timer = former.remove(key).filter(|timer| timer.changed == rollout.changed);
            let timer = timer.unwrap_or_else(|| StepTimer::new(now.instant, rollout));
            self.driver.timers.insert(key.clone(), timer);
        }
    }

    /// Emits an `Observe` for each rollout whose next check is due.
    pub(crate) fn observe_rollouts(&mut self, now: Now) {
        for (key, timer) in &mut self.driver.timers {
            if timer.next_check > now.instant {
                continue;
            }
            let needs_listeners = timer.ends <= now.instant;
            let pause = if needs_listeners { STEP_RETRY } else { CHECK_INTERVAL };
            timer.next_check = now.instant.after(pause);
            let Some(rollout) = self.rollouts.get(key) else { continue };
            let guard = rollout.plan.guard.as_ref();
            let guard = guard.map(|guard| (guard.service.clone(), timer.checked_version));
            let (rollout, started) = (key.clone(), rollout.started);
            let observe = Effect::Observe { rollout, started, guard, needs_listeners };
            self.outputs.push_back(Output::Effect(observe));
        }
    }

    /// Handles `Input::Observed`.
    pub(crate) fn continue_rollout(
        &mut self,
        now: Now,
        (key, started): (ConfigKey, Revision),
        instances: GuardedInstances,
        listeners: Option<Vec<Vec<u64>>>,
    ) {
        // The rollout may have ended, or this node may no longer be the leader.
        let Some(timer) = self.driver.timers.get(&key) else { return };
        let rollout = self.rollouts.get(&key).filter(|rollout| rollout.started == started);
        let Some(rollout) = rollout.cloned() else { return };
        let listeners = listeners.filter(|_| timer.ends <= now.instant);
        let has_news = match instances {
            GuardedInstances::Unknown => false,
            GuardedInstances::Unchanged => listeners.is_some(),
            GuardedInstances::Listed { .. } => true,
        };
        if has_news && self.driver.deciding.insert(key) {
            let decide =
                move || rollout.decide(now.unix_ms, instances.clone(), listeners.as_deref());
            self.outputs.push_back(Output::Effect(Effect::Decide(Deferred::new(decide))));
        }
    }

    /// Handles `Input::Decided`. A decision is dropped if its step has ended, or this node no
    /// longer leads.
    pub(crate) fn rollout_decided(&mut self, decision: RolloutDecision) {
        let RolloutDecision { key, changed, checked_version, command } = decision;
        self.driver.deciding.remove(&key);
        let timer = self.driver.timers.get_mut(&key).filter(|timer| timer.changed == changed);
        let Some(timer) = timer else { return };
        timer.checked_version = checked_version.or(timer.checked_version);
        self.outputs.extend(command.map(|it| Output::ProposeInternal(Command::Rollout(*it))));
    }
}

impl Rollout {
    /// Chooses `Unhealthy` if the guard finds newly unhealthy instances, or else `Continue` if
    /// `listeners` are given.
    fn decide(
        &self,
        at_ms: u64,
        instances: GuardedInstances,
        listeners: Option<&[Vec<u64>]>,
    ) -> RolloutDecision {
        let (key, started, changed) = (self.key.clone(), self.started, self.changed);
        let mut decision =
            RolloutDecision { key: key.clone(), changed, checked_version: None, command: None };
        let mut baseline = BTreeMap::new();
        if let GuardedInstances::Listed { version, instances } = instances {
            let instances = instances.into_value();
            if self.state == RolloutState::Pending {
                baseline = instances.into_iter().take(GUARDED_INSTANCES_MAX).collect();
            } else {
                let instances = self.newly_unhealthy(&instances);
                if !instances.is_empty() {
                    let unhealthy = RolloutCommand::Unhealthy { key, started, instances, at_ms };
                    return RolloutDecision { command: Some(unhealthy.into()), ..decision };
                }
                decision.checked_version = Some(version);
            }
        }
        let Some(listeners) = listeners else { return decision };
        let (step, baseline) = (self.next_step(), baseline.into());
        let percent = self.plan.steps.get(step).copied().unwrap_or(100);
        let (step, below) = (step as u32, limit_of(percent, listeners.concat()));
        let next = RolloutCommand::Continue { key, started, step, below, baseline, at_ms };
        RolloutDecision { command: Some(next.into()), ..decision }
    }
}
