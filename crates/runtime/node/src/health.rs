//! The health of the node: whether load balancers should send clients here, and whether the next
//! node may be restarted.
//!
//! ```text
//!  state of the node ─► Observation ─┐
//!                                    ├─► Monitor ─► Evidence ─► assess ─► edge::Health ─► probes, warnings, metrics
//!  reports of peers ─────────────────┘   (how long?)            (pure)                 └► report to the peers
//! ```
//!
//! # Invariants
//!
//! 1. **Positive evidence.** A silent peer counts neither as healthy nor as a witness that there is
//!    no leader.
//! 2. **Fail open.** Between its start and its shutdown, a node is unready only while a peer
//!    reports that it is serving. The registry needs neither disk nor quorum, so load balancers
//!    must never lose their last backend.
//! 3. A node never returns to `Starting`.

mod assess;
mod certificates;
mod monitor;
mod provider_wait;
mod rejections;
mod startup;
#[cfg(test)]
mod tests;

pub(crate) use certificates::Certificates;
pub(crate) use monitor::Monitor;
pub(crate) use rejections::Rejections;

use crate::{Node, Notice, Output, ViewUpdate};
use base::{HybridTime, Instant, LogIndex, NodeId};
use edge::{Health, HealthState};
use monitor::Observation;
use serde::{Deserialize, Serialize};
use startup::Startup;
use std::{collections::BTreeSet, sync::Arc};

/// Status that a node sends to its peers every second, and after each change of its state.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HealthReport {
    /// Generation of the sender, and number of the report in it. Reports take two routes, so they
    /// can arrive out of order.
    pub(crate) sequence: (HybridTime, u64),
    pub(crate) state: HealthState,
    /// Whether the sender answers requests for service lists.
    pub(crate) serves_registry: bool,
    /// The leader, if the sender hears it.
    pub leader: Option<NodeId>,
    pub(crate) commit: LogIndex,
    /// Size of the sender's disk in bytes, if it knows it.
    pub(crate) disk_capacity: Option<u64>,
    /// Whether the sender's disk is low on free space.
    pub(crate) is_disk_low: bool,
    /// Whether the sender has just been restored. If so, one more byte follows the report, where
    /// older releases ignore it.
    #[serde(skip)]
    pub(crate) awaits_providers: bool,
}

impl HealthReport {
    /// Appends the encoded report to `bytes`.
    #[must_use]
    pub fn encode_onto(&self, bytes: Vec<u8>) -> Vec<u8> {
        let mut bytes = postcard::to_extend(self, bytes).expect("a report is plain data");
        if self.awaits_providers {
            bytes.push(1);
        }
        bytes
    }

    /// Decodes a report. Ignores bytes behind it, so that later releases can add fields.
    ///
    /// # Errors
    /// If the bytes are malformed.
    pub fn decode(bytes: &[u8]) -> Result<Self, String> {
        let (report, rest) = postcard::take_from_bytes(bytes)
            .map_err(|error| format!("a health report: {error}"))?;
        Ok(Self { awaits_providers: rest.first() == Some(&1), ..report })
    }
}

impl Node {
    /// The health that the node has last published.
    #[must_use]
    pub fn health(&self) -> &Arc<Health> {
        self.health.current()
    }

    pub(crate) fn set_tables_damaged(&mut self) {
        self.disk.set_tables_damaged();
        self.health.report_now();
        self.report_fitness();
    }

    pub(crate) fn peer_health(&mut self, from: NodeId, report: HealthReport) {
        self.rejections.record_authenticated_peer();
        if report.serves_registry && !self.lifecycle.serves() {
            self.planes.naming.step(self.now, naming::Input::PeerServes(from));
        }
        self.health.receive(self.now.instant, from, report);
    }

    pub(crate) fn health_deadline(&self) -> Option<Instant> {
        let is_alone = self.planes.membership.view().members.len() <= 1 && self.peers.is_empty();
        self.health.deadline(is_alone)
    }

    /// Assesses the health if that is due, and acts on the result. Returns whether the planes may
    /// have new outputs.
    pub(crate) fn review_health(&mut self) -> bool {
        if self.lifecycle.is_halted() || !self.health.is_due(self.now.instant) {
            return false;
        }
        self.clocks.follow(self.now, &self.planes.membership);
        let before = Arc::clone(self.health());
        let observation = Observation {
            startup: Startup::of(self),
            is_disk_full: self.disk.is_full(),
            has_damaged_tables: self.disk.has_damaged_tables(),
            leader: self.log.leader(),
            voters: self.log.voters().to_vec(),
            commit: self.log.own_commit(self.applied.index()),
            applied: self.published_index(),
        };
        if let Some(report) = self.health.review(self.now.instant, &observation) {
            self.outbox.push(Output::ReportHealth(report));
        }
        let health = Arc::clone(self.health());
        if health == before {
            return false;
        }
        if is_noteworthy(&before, &health) {
            self.outbox.notice(Notice::Health(Arc::clone(&health)));
        }
        self.step_membership(membership::Input::ServingPeers(health.serving_peers.clone()));
        self.report_fitness();
        if health.sheds_load() {
            self.step_shards(shards::Input::Evacuate(health.serving_peers.clone()));
        } else if before.sheds_load() {
            self.step_shards(shards::Input::Evacuate(BTreeSet::new()));
        }
        self.outbox.push(Output::Publish(ViewUpdate::Health(health)));
        true
    }

    pub(crate) fn set_disk_full(&mut self, full: bool) {
        self.disk.set_full(full);
        self.health.report_now();
        self.report_fitness();
        self.initialize();
    }

    /// Tells the cluster plane how fit this node is to lead.
    pub(crate) fn report_fitness(&mut self) {
        let lag = self.health().sheds_load().then_some("it is lagging");
        self.step_membership(membership::Input::Fitness(membership::Fitness {
            is_serving: self.health().state == HealthState::Serving,
            fault: self.disk.fault(self.now.instant).or(lag),
            is_drained: self.planes.shards.is_drained(),
        }));
    }

    /// Whether publishes are rejected for low space, and the disk of this node is among the low
    /// ones.
    #[must_use]
    pub fn needs_disk_space(&self) -> bool {
        self.health.is_disk_low(self.id) == Some(true)
            && self.health.is_quorum_low_on_space(self.log.voters())
    }
}

/// Whether a change deserves a log line. Elections and the shutdown have lines of their own.
fn is_noteworthy(before: &Health, after: &Health) -> bool {
    let summary = |health: &Health| {
        (health.is_ready, health.is_in_minority, health.state == HealthState::Lagging)
    };
    summary(before) != summary(after) && after.state != HealthState::Stopping
}
