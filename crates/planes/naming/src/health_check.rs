//! Health checks of persistent instances. One node checks each instance and replicates the result.
//!
//! Rendezvous hashing over the live nodes selects the checking node. So all nodes share the work, and a failed node is
//! replaced without coordination. The results do not go through the Raft log: they depend on the observer, are also
//! needed in a minority partition, and can change often. Each health status is a record in a second `Distro`. The
//! checking node owns the record, the latest status wins, and digests repair lost updates. If the checking node fails,
//! its results stay valid until the next node has checked the instance.
//!
//! ```text
//! due ─► Effect::Check ─► (the server connects or sends a request) ─► Input::Checked
//!     ─► CHECKS_PER_STATUS_CHANGE equal results ─► record ─► views, pushes
//! ```
//!
//! The health status changes after `CHECKS_PER_STATUS_CHANGE` consecutive checks that contradict it. The intervals and
//! their adaptation are those of Nacos: an instance that answers fast is checked more often than one that does not
//! answer.

mod schedule;

use crate::{
    Checker, ClusterSettings, Effect, Instance, InstanceAddress, ServiceKey,
    context::Context,
    peers::PeerBody,
    replicated::state::{ReplicatedService, ReplicatedState},
    service_ref::ServiceRef,
};
use base::{Duration, HybridClock, Instant, NodeId, Now};
use distro::{Distro, Input, ORPHAN_KEEP_TIME, RecordState};
use journal::Kind;
use schedule::CheckSchedule;
use serde::{Deserialize, Serialize};
use std::{cmp::Ordering, sync::Arc};

/// Timeout of a check. A slower instance is unhealthy.
pub const CHECK_TIMEOUT: Duration = Duration::from_millis(500);

/// Number of consecutive checks that must contradict the health status to change it.
pub const CHECKS_PER_STATUS_CHANGE: u8 = 3;

/// Delay until a skipped or lost health check is due again. A node skips a check if checks are switched off, or if
/// another node checks the instance.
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

/// Identifies a persistent instance.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct CheckKey {
    service: ServiceRef,
    address: Arc<InstanceAddress>,
}

impl Ord for CheckKey {
    fn cmp(&self, other: &Self) -> Ordering {
        self.service.cmp(&other.service).then_with(|| self.address.cmp(&other.address))
    }
}

impl PartialOrd for CheckKey {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for CheckKey {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other).is_eq()
    }
}

impl Eq for CheckKey {}

impl distro::Key for CheckKey {
    fn bytes(&self, sink: &mut dyn FnMut(&[u8])) {
        let ServiceKey { namespace, group, name } = &*self.service;
        let InstanceAddress { ip, port, cluster_name } = &*self.address;
        for part in [namespace, group, name, ip, cluster_name] {
            // The length prefix prevents different keys from producing equal bytes.
            sink(&(part.len() as u32).to_le_bytes());
            sink(part.as_bytes());
        }
        sink(&port.to_le_bytes());
    }

    fn connected_node(&self) -> Option<NodeId> {
        None
    }
}

impl CheckKey {
    fn to_bytes(&self) -> Vec<u8> {
        let mut bytes = Vec::new();
        distro::Key::bytes(self, &mut |part| bytes.extend_from_slice(part));
        bytes
    }

    fn settings(&self, state: &ReplicatedState) -> Arc<ClusterSettings> {
        let service = state.get(&self.service);
        let settings = service.and_then(|service| service.clusters.get(&self.address.cluster_name));
        settings.cloned().unwrap_or_default()
    }

    fn instance<'a>(&self, state: &'a ReplicatedState) -> Option<&'a Arc<Instance>> {
        state.get(&self.service)?.instances.get(&*self.address)
    }
}

/// Health statuses of persistent instances, and the schedule of this node's checks.
#[derive(Debug)]
pub(crate) struct HealthChecks {
    /// Health statuses, as found by the checks of all nodes.
    statuses: Distro<CheckKey, bool>,
    schedule: CheckSchedule,
}

impl HealthChecks {
    pub(crate) fn new(now: Now, node: NodeId, clock: HybridClock) -> Self {
        // A status stays valid without the node that ran the check. It must stay listed too, because only listed records
        // are compared with the peers.
        let statuses = Distro::new(now, node, clock).with_orphan_listed_time(|_| ORPHAN_KEEP_TIME);
        Self { statuses, schedule: CheckSchedule::default() }
    }

    /// Health statuses, for reading.
    pub(crate) fn statuses(&self) -> &Distro<CheckKey, bool> {
        &self.statuses
    }

    pub(crate) fn clock(&mut self) -> &mut HybridClock {
        self.statuses.clock()
    }

    pub(crate) fn deadline(&self, context: &Context) -> Option<Instant> {
        let statuses = self.statuses.deadline().map(|at| context.time.on_real_clock(at));
        let checks = self.schedule.deadline(context.settings.checks_at_once_max);
        // A backlog of checks is due now. Its old due times would make the node appear to have been paused.
        let checks = checks.map(|at| at.max(context.time.instant()));
        statuses.into_iter().chain(checks).min()
    }

    /// Passes an input to Distro and processes the health statuses that it changes.
    pub(crate) fn step(&mut self, context: &mut Context, input: Input<CheckKey, bool>) {
        self.statuses.step(context.time.activity(), input);
        while let Some(output) = self.statuses.poll() {
            match output {
                distro::Output::Tombstone { .. } => unreachable!("health statuses are never held"),
                // Any kind of change can bring a new status: one from a node that is not known yet arrives as an orphan.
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

    /// Starts or ends the checks of a persistent instance. Must be called when the instance may have been added or
    /// removed.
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

    /// Starts the due checks as far as the budget allows, and reschedules lost ones.
    pub(crate) fn start_due(&mut self, context: &mut Context, state: &ReplicatedState) {
        let now = context.time.instant();
        self.schedule.reschedule_lost(now, now.after(REVIEW_INTERVAL));
        while context.budget.has_room()
            && self.schedule.running_count() < context.settings.checks_at_once_max
            && let Some(key) = self.schedule.take_due(now)
        {
            context.budget.spend(1);
            self.start(context, state, key);
        }
    }

    /// Starts the check of an instance if this node is responsible for it.
    fn start(&mut self, context: &mut Context, state: &ReplicatedState, key: CheckKey) {
        let settings = key.settings(state);
        if settings.checker == Checker::None {
            self.delete_status(context, key.clone());
        }
        let is_on = context.switches.health_check && settings.checker != Checker::None;
        let now = context.time.instant();
        if !is_on || !context.nodes.is_checked_here(&key.to_bytes()) {
            return self.schedule.skip(key, now.after(REVIEW_INTERVAL));
        }
        let port =
            if settings.checks_instance_port { key.address.port } else { settings.check_port };
        let (ip, checker) = (key.address.ip.clone(), settings.checker.clone());
        let id = self.schedule.start(now, key);
        context.effect(Effect::Check(Check { id, ip, port, checker, timeout: CHECK_TIMEOUT }));
    }

    /// Processes the result of a check.
    pub(crate) fn complete(
        &mut self,
        context: &mut Context,
        state: &ReplicatedState,
        id: u64,
        is_healthy: bool,
    ) {
        let Some((key, began)) = self.schedule.take_running(id) else { return };
        let settings = key.settings(state);
        let is_confirmed = self.status(state, &key) == Some(is_healthy);
        let now = context.time.instant();
        let took = is_healthy.then(|| now.since(began));
        let Some(is_changed) =
            self.schedule.complete(now, &key, &settings.checker, took, is_confirmed)
        else {
            return;
        };
        if settings.checker == Checker::None || !context.nodes.is_checked_here(&key.to_bytes()) {
            return;
        }
        if is_changed {
            let kind = if is_healthy { Kind::BecameHealthy } else { Kind::BecameUnhealthy };
            context.instance_event(kind, &key.service, &key.address);
            self.step(context, Input::Write { key, value: is_healthy });
        } else if let Some(entry) = self.statuses.get(&key)
            && entry.state != RecordState::Living
        {
            // Takes over the status record, because its owner is gone and this node now checks the instance. Without a
            // new owner, the status would expire.
            let value = entry.value;
            self.step(context, Input::Write { key, value });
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
        if self.statuses.is_empty() {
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
        self.statuses.get(key).filter(|entry| entry.listed()).map(|entry| entry.value)
    }

    /// Deletes the health status of an instance that is no longer checked.
    fn delete_status(&mut self, context: &mut Context, key: CheckKey) {
        if self.statuses.get(&key).is_some_and(|entry| self.statuses.owns(entry)) {
            self.step(context, Input::Delete { key });
        }
    }
}
