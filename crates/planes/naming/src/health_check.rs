//! Health checks of persistent instances. One node checks each instance and replicates the result.
//!
//! Rendezvous hashing over the live nodes selects the checking node. So all nodes share the work,
//! and a failed node is replaced without coordination. The results do not go through the Raft log:
//! they depend on the observer, are also needed in a minority partition, and can change often. Each
//! health status is a record in a second `Distro`. The checking node owns the record, the latest
//! status wins, and digests repair lost updates. If the checking node fails, its results stay valid
//! until the next node has checked the instance.
//!
//! A failed check may be the fault of the checking node. So it asks the voters for second opinions
//! ([`opinions`]), and the check succeeds if any of them reaches the instance. A failure is
//! replicated only if a majority confirms it ([`verdict`]). That also stops a node that has not yet
//! noticed that it is partitioned.
//!
//! A node that knows that it is in a minority checks all instances itself, and keeps the results as
//! *local statuses*. It sends them to no one, and drops them when it rejoins a majority.
//!
//! ```text
//! due ─► Effect::Check ─► (the server connects or sends a request) ─► Input::Checked ─► second opinions, if it failed
//!     ─► CHECKS_PER_STATUS_CHANGE equal findings ─► record or local status ─► views, pushes
//! ```
//!
//! The intervals and their adaptation are those of Nacos: an instance that answers fast is checked
//! more often than one that does not answer.

mod key;
mod opinions;
mod schedule;
mod verdict;

pub(crate) use key::CheckKey;
pub(crate) use opinions::{Opinion, OpinionRequest};

use crate::{
    Checker, ClusterSettings, Effect, Instance, InstanceAddress,
    context::Context,
    peers::PeerBody,
    replicated::state::{ReplicatedService, ReplicatedState},
    service_ref::ServiceRef,
};
use base::{Duration, HybridClock, Instant, NodeId, Now};
use distro::{Distro, Input, ORPHAN_KEEP_TIME, RecordState};
use journal::Kind;
use opinions::{Conclusion, Inquiries};
use schedule::{CheckSchedule, Task};
use std::{collections::BTreeMap, sync::Arc};
use verdict::{Finding, Scope};

/// Timeout of a check. A slower instance is unhealthy.
pub const CHECK_TIMEOUT: Duration = Duration::from_millis(500);

/// Number of consecutive checks that must contradict the health status to change it.
pub const CHECKS_PER_STATUS_CHANGE: u8 = 3;

/// Delay until a skipped or lost health check is due again. A node skips a check if checks are
/// switched off, or if another node checks the instance.
const REVIEW_INTERVAL: Duration = Duration::from_secs(5);

/// A health check, to be executed by the server.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Check {
    /// Number of the check, to be returned in `Input::Checked`.
    pub id: u64,
    /// Address of the instance: an IP or a host name.
    pub ip: Arc<str>,
    /// Port to connect to.
    pub port: u16,
    /// Type of the check; never `Checker::None`.
    pub checker: Checker,
    /// Time limit. Without an answer by then, the instance is unhealthy.
    pub timeout: Duration,
}

/// Health statuses of persistent instances, and the schedule of this node's checks.
#[derive(Debug)]
pub(crate) struct HealthChecks {
    /// Health statuses, as found by the checks of all nodes.
    statuses: Distro<CheckKey, bool>,
    /// What this node has found while it was in a minority. It takes precedence over `statuses`.
    local_statuses: BTreeMap<CheckKey, bool>,
    schedule: CheckSchedule,
    inquiries: Inquiries,
}

impl HealthChecks {
    pub(crate) fn new(now: Now, node: NodeId, clock: HybridClock) -> Self {
        let inquiries = Inquiries::new(clock.last());
        // A status stays valid without the node that ran the check. It must stay listed too,
        // because only listed records are compared with the peers.
        let statuses = Distro::new(now, node, clock).with_orphan_listed_time(|_| ORPHAN_KEEP_TIME);
        Self {
            statuses,
            local_statuses: BTreeMap::new(),
            schedule: CheckSchedule::default(),
            inquiries,
        }
    }

    /// Health statuses, for reading.
    pub(crate) fn statuses(&self) -> &Distro<CheckKey, bool> {
        &self.statuses
    }

    pub(crate) fn overruled_count(&self) -> usize {
        self.schedule.overruled_count()
    }

    pub(crate) fn clock(&mut self) -> &mut HybridClock {
        self.statuses.clock()
    }

    pub(crate) fn deadline(&self, context: &Context) -> Option<Instant> {
        let statuses = self.statuses.deadline().map(|at| context.time.on_real_clock(at));
        let checks =
            self.schedule.deadline(context.settings.checks_at_once_max, self.inquiries.count());
        let has_rejoined = !self.local_statuses.is_empty() && context.nodes.shares_checks();
        let cleanup = has_rejoined.then(|| context.time.instant());
        let checks = [checks, self.inquiries.deadline(), cleanup].into_iter().flatten().min();
        // A backlog of checks is due now. Its old due times would make the node appear to have been
        // paused.
        let checks = checks.map(|at| at.max(context.time.instant()));
        statuses.into_iter().chain(checks).min()
    }

    /// Passes an input to Distro and processes the health statuses that it changes.
    pub(crate) fn step(&mut self, context: &mut Context, input: Input<CheckKey, bool>) {
        self.statuses.step(context.time.activity(), input);
        while let Some(output) = self.statuses.poll() {
            match output {
                distro::Output::Tombstone { .. } => {}
                // Any kind of change can bring a new status: one from a node that is not known yet
                // arrives as an orphan.
                distro::Output::Changed { key, change: _ } => {
                    context.changes_of(key.service).addresses.push(key.address);
                }
                distro::Output::Send { to, message } => {
                    context.send(to, PeerBody::HealthStatuses(message));
                }
                distro::Output::Malformed { from, why } => context.invalid_message(from, why),
            }
        }
    }

    /// Starts or ends the checks of a persistent instance. Must be called when the instance may
    /// have been added or removed.
    pub(crate) fn review(
        &mut self,
        context: &mut Context,
        service_state: Option<&ReplicatedService>,
        service: &ServiceRef,
        address: &Arc<InstanceAddress>,
    ) {
        if context.settings.checks_at_once_max == 0 {
            return;
        }
        let exists = service_state.is_some_and(|state| state.instances.contains_key(&**address));
        if !exists && self.schedule.is_empty() {
            return;
        }
        let key = CheckKey { service: service.clone(), address: address.clone() };
        if exists {
            self.schedule.add(context.time.instant(), key);
        } else {
            self.schedule.remove(&key);
            self.delete_status(context, key);
        }
    }

    /// Does the work that is due, as far as the budget allows.
    pub(crate) fn run_due(&mut self, context: &mut Context, state: &ReplicatedState) {
        let now = context.time.instant();
        let limit = context.settings.checks_at_once_max;
        self.schedule.reschedule_lost(now, now.after(REVIEW_INTERVAL));
        while context.budget.has_room() {
            if let Some(key) = self.local_statuses.keys().next().cloned()
                && context.nodes.shares_checks()
            {
                let former = self.local_statuses.remove(&key);
                self.report_change(context, state, key, former);
            } else if let Some(conclusion) = self.inquiries.take_expired(now) {
                self.conclude(context, state, conclusion);
            } else if let Some(task) = self.schedule.take_next(now, limit, self.inquiries.count()) {
                self.start(context, state, task);
            } else {
                return;
            }
            context.budget.spend(1);
        }
    }

    /// Starts a check, unless it is switched off or up to another node.
    fn start(&mut self, context: &mut Context, state: &ReplicatedState, task: Task) {
        let key = task.key().clone();
        let settings = key.settings(state);
        if settings.checker == Checker::None {
            self.delete_status(context, key.clone());
        }
        let is_on = is_checked(context, &settings);
        let now = context.time.instant();
        match task {
            Task::Own(key) if !is_on || !context.nodes.is_checked_here(&key.to_bytes()) => {
                self.schedule.skip(key, now.after(REVIEW_INTERVAL));
            }
            Task::ForPeer(peer, request) if !is_on || key.instance(state).is_none() => {
                context.send(peer, PeerBody::Opinion(request, Opinion::Abstained));
            }
            Task::Own(_) | Task::ForPeer(..) => {
                context.effect(Effect::Check(Check {
                    id: self.schedule.start(now, task),
                    ip: key.address.ip.clone(),
                    port: if settings.checks_instance_port {
                        key.address.port
                    } else {
                        settings.check_port
                    },
                    checker: settings.checker.clone(),
                    timeout: CHECK_TIMEOUT,
                }));
            }
        }
    }

    /// Processes the result of a check.
    pub(crate) fn complete(
        &mut self,
        context: &mut Context,
        state: &ReplicatedState,
        id: u64,
        is_healthy: bool,
    ) {
        let Some((task, began)) = self.schedule.take_running(id) else { return };
        let key = match task {
            Task::Own(key) => key,
            Task::ForPeer(peer, request) => {
                let opinion = if is_healthy { Opinion::Reached } else { Opinion::Failed };
                return context.send(peer, PeerBody::Opinion(request, opinion));
            }
        };
        let now = context.time.instant();
        let took = is_healthy.then(|| now.since(began));
        self.schedule.begin_interval(now, &key, &key.settings(state).checker, took);
        if is_healthy {
            self.conclude(context, state, Conclusion { key, finding: Finding::Reached });
        } else if let Some(conclusion) = self.inquiries.begin(context, key) {
            self.conclude(context, state, conclusion);
        }
    }

    pub(crate) fn receive_request(
        &mut self,
        context: &mut Context,
        from: NodeId,
        request: OpinionRequest,
    ) {
        if let Err(request) = self.schedule.queue_request(from, request) {
            context.send(from, PeerBody::Opinion(request, Opinion::Abstained));
        }
    }

    pub(crate) fn receive_opinion(
        &mut self,
        context: &mut Context,
        state: &ReplicatedState,
        from: NodeId,
        request: &OpinionRequest,
        opinion: Opinion,
    ) {
        if let Some(conclusion) = self.inquiries.receive(from, request, opinion) {
            self.conclude(context, state, conclusion);
        }
    }

    /// Ends a check of this node, and updates the health status if the findings suffice.
    fn conclude(&mut self, context: &mut Context, state: &ReplicatedState, conclusion: Conclusion) {
        let Conclusion { key, finding } = conclusion;
        let Some(mut streak) = self.schedule.streak(&key) else { return };
        let scope = streak.add(context.time.activity().instant, &context.nodes, &finding);
        self.schedule.complete(&key, streak);
        let Some(scope) = scope else { return };
        if !is_checked(context, &key.settings(state))
            || !context.nodes.is_checked_here(&key.to_bytes())
        {
            return;
        }
        let former = self.status(state, &key);
        if streak.is_decisive() || former == Some(finding.is_healthy()) {
            self.set_status(context, state, key.clone(), finding.is_healthy(), scope);
            self.report_change(context, state, key, former);
        }
    }

    fn set_status(
        &mut self,
        context: &mut Context,
        state: &ReplicatedState,
        key: CheckKey,
        is_healthy: bool,
        scope: Scope,
    ) {
        if scope == Scope::ThisNode {
            self.local_statuses.insert(key, is_healthy);
            return;
        }
        self.local_statuses.remove(&key);
        // A record whose owner is gone would expire, so this node takes it over even if it is
        // right.
        let is_orphan =
            self.statuses.get(&key).is_some_and(|entry| entry.state != RecordState::Living);
        if is_orphan || self.status(state, &key) != Some(is_healthy) {
            self.step(context, Input::Write { key, value: is_healthy });
        }
    }

    /// Updates the journal and the list if the health status is no longer `former`.
    fn report_change(
        &self,
        context: &mut Context,
        state: &ReplicatedState,
        key: CheckKey,
        former: Option<bool>,
    ) {
        if let Some(is_healthy) = self.status(state, &key)
            && former != Some(is_healthy)
        {
            let kind = if is_healthy { Kind::BecameHealthy } else { Kind::BecameUnhealthy };
            context.instance_event(kind, &key.service, &key.address);
            context.changes_of(key.service).addresses.push(key.address);
        }
    }

    /// Returns a persistent instance with its current health status.
    pub(crate) fn shown(
        &self,
        state: &ReplicatedState,
        service: &ServiceRef,
        address: &InstanceAddress,
        instance: &Arc<Instance>,
    ) -> Arc<Instance> {
        if self.statuses.is_empty() && self.local_statuses.is_empty() {
            return instance.clone();
        }
        let key = CheckKey { service: service.clone(), address: Arc::new(address.clone()) };
        let healthy = self.checked(&key).unwrap_or(instance.healthy);
        if healthy == instance.healthy || key.settings(state).checker == Checker::None {
            return instance.clone();
        }
        Arc::new(Instance { healthy, ..Instance::clone(instance) })
    }

    /// Current health status, from checks or else from the registration.
    fn status(&self, state: &ReplicatedState, key: &CheckKey) -> Option<bool> {
        self.checked(key).or_else(|| key.instance(state).map(|instance| instance.healthy))
    }

    /// Health status that the checks have found, if they ever contradicted the registration.
    fn checked(&self, key: &CheckKey) -> Option<bool> {
        let replicated = self.statuses.get(key).filter(|entry| entry.listed());
        self.local_statuses.get(key).copied().or(replicated.map(|entry| entry.value))
    }

    /// Deletes the health status of an instance that is no longer checked.
    fn delete_status(&mut self, context: &mut Context, key: CheckKey) {
        self.local_statuses.remove(&key);
        if self.statuses.get(&key).is_some_and(|entry| self.statuses.owns(entry)) {
            self.step(context, Input::Delete { key, reason: distro::Reason::Lost });
        }
    }
}

/// Whether instances with these settings are checked at all.
fn is_checked(context: &Context, settings: &ClusterSettings) -> bool {
    context.switches.health_check && settings.checker != Checker::None
}
