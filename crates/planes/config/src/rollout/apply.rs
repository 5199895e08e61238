//! Applies the commands of rollouts.

use super::{
    Baseline, ENDED_MAX, ROLLOUTS_MAX, ROLLOUTS_PER_NAMESPACE_MAX, Rollout, RolloutCommand,
    RolloutRefusal, RolloutStart, RolloutState,
};
use crate::{
    Applied, ChangeKind, Config, ConfigKey, Details, DetailsPatch, Entry, Gray, GrayName, GrayRule,
    Outcome, Output, StampedContent, apply::Publication, config::subject, format::rows,
    gray::has_key, patch::without_effect,
};
use base::{Deferred, Revision, Row};
use journal::Kind;
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

impl Config {
    pub(crate) fn apply_rollout(&mut self, revision: Revision, command: RolloutCommand) -> Applied {
        match command {
            RolloutCommand::Continue { key, started, step, below, baseline, at_ms } => {
                let rollout = self.running_rollout(&key).filter(|rollout| {
                    rollout.started == started && rollout.next_step() == step as usize
                });
                let Some(rollout) = rollout.cloned() else { return no_effect() };
                let by = Publication::new(revision, at_ms, rollout.started_by.clone());
                self.apply_step(rollout, below, baseline, by)
            }
            RolloutCommand::Unhealthy { key, started, instances, at_ms } => {
                let rollout = self.running_rollout(&key);
                let rollout = rollout.filter(|rollout| rollout.started == started);
                let Some(rollout) = rollout.cloned() else { return no_effect() };
                let by = Publication::new(revision, at_ms, rollout.started_by.clone());
                self.apply_unhealthy(rollout, instances, &by)
            }
        }
    }

    pub(crate) fn apply_stop(&mut self, key: &ConfigKey, by: &Publication) -> Applied {
        if self.running_rollout(key).is_none() {
            return no_effect();
        }
        self.roll_back(key, RolloutState::Stopped, by).reported_as(ChangeKind::RolloutStopped)
    }

    /// The running rollout of a config, or else the result of its most recent one.
    #[must_use]
    pub fn latest_rollout(&self, key: &ConfigKey) -> Option<&Rollout> {
        self.rollouts.get(key).map(AsRef::as_ref)
    }

    pub(crate) fn running_rollout(&self, key: &ConfigKey) -> Option<&Rollout> {
        self.latest_rollout(key).filter(|rollout| rollout.is_running())
    }

    /// Stores the content as a gray version that no client sees yet.
    pub(crate) fn apply_start(&mut self, start: RolloutStart, by: &Publication) -> Applied {
        let RolloutStart { key, content, md5, encrypted_data_key, cas_md5, plan } = start;
        let refused = |why| Applied::new(Outcome::RolloutRefused(why), Vec::new());
        let Some(formal) = self.entry(&key) else { return refused(RolloutRefusal::NoConfig) };
        if cas_md5.is_some_and(|wanted| *formal.md5 != *wanted) {
            return without_effect(Outcome::conflict(Arc::clone(&formal.md5)));
        }
        if self.running_rollout(&key).is_some() {
            return refused(RolloutRefusal::AlreadyRuns);
        }
        let running = || self.rollouts.values().filter(|rollout| rollout.is_running());
        let in_namespace = running().filter(|other| other.key.namespace == key.namespace).count();
        for (count, limit) in
            [(in_namespace, ROLLOUTS_PER_NAMESPACE_MAX), (running().count(), ROLLOUTS_MAX)]
        {
            if count >= limit {
                return refused(RolloutRefusal::TooMany { limit });
            }
        }
        let details = match DetailsPatch::of_key(encrypted_data_key).applied_to(formal, &md5) {
            Ok(details) => details,
            Err(outcome) => return without_effect(outcome),
        };
        let content = StampedContent { content, md5: Arc::clone(&md5), details };
        let entry = by.entry(None, key.clone(), content);
        let rule = GrayRule::Rollout { percent: 0, below: 0 };
        let mut applied = self.apply_publish_gray(Gray { rule, entry }, None, by);
        if matches!(applied.outcome, Outcome::Published(_)) {
            let rollout = Rollout {
                key,
                plan: *plan,
                md5,
                started: by.revision,
                started_ms: by.at_ms,
                started_by: by.author.clone(),
                state: RolloutState::Pending,
                changed: by.revision,
                changed_ms: by.at_ms,
                changed_by: by.author.clone(),
                baseline: Baseline::default(),
                unhealthy: BTreeSet::new(),
            };
            self.store_rollout(rollout, &mut applied.rows);
        }
        applied.reported_as(ChangeKind::RolloutStarted)
    }

    /// Begins the next step. If the last step is over, makes the content the formal version
    /// instead.
    fn apply_step(
        &mut self,
        mut rollout: Rollout,
        below: u64,
        baseline: Baseline,
        by: Publication,
    ) -> Applied {
        let key = rollout.key.clone();
        let gray = self.gray(&key, &GrayName::Rollout).expect("a running rollout has a version");
        let mut gray = Gray::clone(gray);
        let (step, mut rows) = (rollout.next_step(), Vec::new());
        let Some(&percent) = rollout.plan.steps.get(step) else {
            let former = self.entry(&key).map(AsRef::as_ref);
            // Uses the current details of the formal version. A publish with unchanged content may
            // have changed them since the rollout started.
            let encrypted_data_key = Arc::clone(&gray.entry.details.encrypted_data_key);
            let details = details_of_new_content(former.unwrap_or(&gray.entry), encrypted_data_key);
            let Entry { content, md5, .. } = gray.entry;
            let completed = ChangeKind::RolloutCompleted.of(&key);
            let formal = by.entry(former, key, StampedContent { content, md5, details });
            let by = Publication { batch_size: Some(1), ..by };
            self.set(formal, &by, &mut rows);
            return Applied::new(Outcome::Published(by.revision), rows).with(completed);
        };
        let GrayRule::Rollout { below: former, .. } = gray.rule else {
            unreachable!("the name of a version follows from its rule")
        };
        gray.rule = GrayRule::Rollout { percent, below: below.max(former) };
        rows.push(rows::gray(&gray, self.history.content_row(&gray.entry)));
        self.put_gray(gray);
        self.publish_grays(&key);
        if rollout.state == RolloutState::Pending {
            rollout.baseline = baseline;
        }
        rollout.set_state(RolloutState::Step(step as u32), &by);
        self.store_rollout(rollout, &mut rows);
        Applied::new(Outcome::Published(by.revision), rows)
    }

    /// Counts unhealthy instances, and rolls back if there are too many.
    fn apply_unhealthy(
        &mut self,
        mut rollout: Rollout,
        instances: Vec<Arc<str>>,
        by: &Publication,
    ) -> Applied {
        rollout.unhealthy.extend(instances);
        let key = rollout.key.clone();
        let count = rollout.unhealthy.len();
        let guard = rollout.plan.guard.as_ref();
        let has_failed = guard.is_some_and(|guard| count > guard.max_unhealthy as usize);
        let mut rows = Vec::new();
        if !has_failed {
            self.store_rollout(rollout, &mut rows);
            return Applied::new(Outcome::Published(by.revision), rows);
        }
        self.rollouts.insert(key.clone(), Arc::new(rollout));
        self.roll_back(&key, RolloutState::GuardFailed, by)
            .reported_as(ChangeKind::RolloutFailed { unhealthy: count })
    }

    /// Removes the gray version of a running rollout, so that its clients see the formal version
    /// again.
    fn roll_back(&mut self, key: &ConfigKey, end: RolloutState, by: &Publication) -> Applied {
        let unhealthy = match end {
            RolloutState::GuardFailed => self.rollouts[key].unhealthy.len(),
            _ => 0,
        };
        let unhealthy = u32::try_from(unhealthy).unwrap_or(u32::MAX);
        let rolled_back = Kind::RolledBack { revision: by.revision.0, unhealthy };
        self.outputs.push_back(Output::Event(rolled_back, subject(key)));
        let mut applied = self.apply_remove_gray(key, &GrayName::Rollout, by);
        self.end_rollout(key, end, by, &mut applied.rows);
        applied
    }

    /// Ends the running rollout after a publish of the formal version. The rollout ends as
    /// `Published` if its own content was published, and as `Replaced` if other new content was. If
    /// the publish only repeats the previous formal content, the rollout continues, unless its
    /// completion would then drop the data key.
    pub(crate) fn formal_version_changed(
        &mut self,
        former: Option<&Entry>,
        entry: &Entry,
        by: &Publication,
        rows: &mut Vec<Deferred<Row>>,
    ) {
        let Some(rollout) = self.running_rollout(&entry.key) else { return };
        let gains_key = has_key(entry) && !former.is_some_and(has_key);
        let is_plain =
            self.gray(&entry.key, &GrayName::Rollout).is_some_and(|it| !has_key(&it.entry));
        let would_drop_key = gains_key && is_plain;
        let end = if rollout.md5 == entry.md5 {
            RolloutState::Published
        } else if former.is_some_and(|former| former.md5 == entry.md5) && !would_drop_key {
            return;
        } else {
            RolloutState::Replaced
        };
        self.retire_rollout(&entry.key, end, by, rows);
    }

    /// Ends the running rollout of a config, if there is one. Writes no history row for the removed
    /// gray version. The history allows only one row per config and revision, and the publish or
    /// removal that ends the rollout already uses that row.
    ///
    /// Must be called after the formal version was published. Otherwise clients of the rollout
    /// would briefly see the former content.
    pub(crate) fn retire_rollout(
        &mut self,
        key: &ConfigKey,
        end: RolloutState,
        by: &Publication,
        rows: &mut Vec<Deferred<Row>>,
    ) {
        if self.running_rollout(key).is_some() {
            let revision = by.revision.0;
            let ended = match end {
                RolloutState::Published => Kind::RolloutPublished { revision },
                _ => Kind::RolloutReplaced { revision },
            };
            self.outputs.push_back(Output::Event(ended, subject(key)));
            self.take_gray(key, &GrayName::Rollout);
            self.publish_grays(key);
            rows.push(rows::no_gray(key, &GrayName::Rollout));
            self.end_rollout(key, end, by, rows);
        }
    }

    fn end_rollout(
        &mut self,
        key: &ConfigKey,
        end: RolloutState,
        by: &Publication,
        rows: &mut Vec<Deferred<Row>>,
    ) {
        let mut rollout = Rollout::clone(&self.rollouts[key]);
        rollout.baseline = Baseline::default();
        rollout.set_state(end, by);
        self.store_rollout(rollout, rows);
        if let Some(oldest) = self.surplus_result() {
            self.rollouts.remove(&oldest);
            rows.push(rows::no_rollout(&oldest));
        }
    }

    /// If more than `ENDED_MAX` results of ended rollouts are stored, returns the key of the result
    /// to delete. This is the oldest result in the namespace with the most results.
    fn surplus_result(&self) -> Option<ConfigKey> {
        let mut by_namespace: BTreeMap<&str, Vec<&Arc<Rollout>>> = BTreeMap::new();
        for rollout in self.rollouts.values().filter(|rollout| !rollout.is_running()) {
            by_namespace.entry(&rollout.key.namespace).or_default().push(rollout);
        }
        if by_namespace.values().map(Vec::len).sum::<usize>() <= ENDED_MAX {
            return None;
        }
        let most = by_namespace.into_values().max_by_key(Vec::len)?;
        most.into_iter().min_by_key(|rollout| rollout.changed).map(|oldest| oldest.key.clone())
    }

    fn store_rollout(&mut self, rollout: Rollout, rows: &mut Vec<Deferred<Row>>) {
        rows.push(rows::rollout(&rollout));
        self.rollouts.insert(rollout.key.clone(), Arc::new(rollout));
        self.driver.mark_outdated();
    }
}

impl Rollout {
    fn set_state(&mut self, state: RolloutState, by: &Publication) {
        self.state = state;
        (self.changed, self.changed_ms) = (by.revision, by.at_ms);
        self.changed_by = by.author.clone();
    }
}

/// Details for the content of a rollout. They are copied from the formal version, except for
/// `encrypted_data_key`, which belongs to the content.
fn details_of_new_content(formal: &Entry, encrypted_data_key: Arc<str>) -> Box<Details> {
    Box::new(Details { encrypted_data_key, ..formal.details.clone() })
}

/// Result of a command that changes nothing, because its rollout has ended or has already begun
/// this step.
fn no_effect() -> Applied {
    Applied::new(Outcome::Removed { existed: false }, Vec::new())
}
