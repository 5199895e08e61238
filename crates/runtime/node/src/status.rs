//! Combines the state of the parts into the status for operators, and the read status for the
//! edges.

use crate::{
    Node, Output, ReadStatus, ViewUpdate, agreement::Member, lifecycle::Phase, proposals, reads,
};
use base::{ConnectionId, Duration, Instant, LogIndex, NodeId, RequestId};
use edge::{Counters, Reply, Status};
use membership::State;

impl Node {
    /// Status of the node. It is available in every phase.
    #[must_use]
    pub fn status(&self) -> Status {
        let voters = self.log.voters();
        Status {
            node: self.id,
            ready: self.lifecycle.serves(),
            cluster: self.planes.membership.view().clone(),
            term: self.log.term(),
            leader: self.log.leader(),
            commit: self.log.own_commit(self.applied.index()).max(self.health.reported_commit()),
            applied: self.applied.index(),
            last_change: self.unsaved.last(),
            unsaved_since: self.unsaved_since(),
            uptime: self.lifecycle.uptime(self.now.instant),
            voters: voters.to_vec(),
            disk_full: self.disk.is_full() || self.needs_disk_space(),
            disk_filling: self.health.is_disk_filling(),
            tables_damaged: self.disk.has_damaged_tables(),
            certificates: self.certificates.all().to_vec(),
            peers: self.peers.iter().copied().collect(),
            wrong_addresses: self.wrong_addresses.clone(),
            unreachable: voters.iter().copied().filter(|it| !self.health.hears(*it)).collect(),
            lags: self
                .peers
                .iter()
                .filter_map(|peer| Some((*peer, self.registry_lag(*peer).0?)))
                .collect(),
            silences: self.planes.naming.silences(),
            lost_instances: self.planes.naming.lost_instances(),
            round_trips: self.planes.membership.round_trips().collect(),
            behind: self.log.engine().map_or_else(Vec::new, consensus::Consensus::behind),
            counts: self.planes.naming.counts(),
            unreachable_instances: self.planes.naming.unreachable_instances(),
            proposals_pending: self.proposals.len(),
            counters: Box::new(self.counters()),
        }
    }

    /// Counters since the start of the node.
    #[must_use]
    pub fn counters(&self) -> Counters {
        let mut limits = Vec::from(self.planes.naming.limit_usage());
        limits.extend(self.planes.config.limit_usage(self.now.unix_ms));
        limits.extend(self.planes.access.view().limit_usage(self.now.unix_ms));
        Counters {
            history_bytes: self.planes.config.history_bytes(),
            limits,
            webhooks: self.webhook_status(),
            config_listeners: self.planes.config.listeners_len(),
            kept_configs: self.planes.config.kept_configs(),
            clock_skew_ms: self.planes.membership.time(self.now).skew_ms,
            ..self.recorder.counters()
        }
    }

    /// Lag of a linked node's registry: time since its records last matched the local ones (`None`
    /// if never), and number of records still to be sent to it.
    #[must_use]
    pub fn registry_lag(&self, peer: NodeId) -> (Option<Duration>, usize) {
        let (agreed_at, unsent) = self.planes.naming.replication_status(peer);
        (agreed_at.map(|at| self.now.instant.since(at)), unsent)
    }

    /// Number of subscribers that a service has on this node.
    #[must_use]
    pub fn subscriber_count(&self, service: &naming::ServiceKey) -> usize {
        self.planes.naming.subscriber_count(service)
    }

    fn unsaved_since(&self) -> Option<Instant> {
        let backup = self.planes.access.view().continuous_backup;
        self.unsaved.oldest_after(backup.saved).filter(|_| backup.is_expected)
    }

    pub(crate) fn report_agreement(&mut self, to: ConnectionId, id: RequestId) {
        let members = self.planes.membership.view().members.iter().filter(|member| !member.is_self);
        let others = members.map(|member| Member {
            node: member.node,
            started_ms: member.started_ms,
            is_stopped: member.state == State::Left,
        });
        let agreement = self.agreements.with_members(self.now, others);
        self.reply(to, id, Reply::Agreement(agreement));
    }

    /// Whether the planes have the complete applied state: their tables are read, and no snapshot
    /// is being loaded.
    #[must_use]
    pub fn is_whole(&self) -> bool {
        self.lifecycle.phase() != Phase::Restoring && !self.applied.is_reloading()
    }

    /// Publishes the read status if it changed.
    pub(crate) fn publish_read_status(&mut self) {
        let read_status = ReadStatus {
            loaded: self.read_status.loaded || self.has_loaded(),
            ready: self.lifecycle.serves() && !self.lifecycle.is_halted(),
            caught_up: self.lifecycle.is_caught_up(),
            sole_voter: self.is_sole_voter(),
            applied: self.published_index(),
            confirmed: self.reads.confirmed(),
            awaits_providers: self.health.awaits_providers(),
            clock: self.clocks.agreed(),
        };
        if read_status != self.read_status {
            self.read_status = read_status;
            self.step_proposals(proposals::Input::SoleVoter(read_status.sole_voter));
            self.step_reads(reads::Input::SoleVoter(read_status.sole_voter));
            self.outbox.push(Output::Publish(ViewUpdate::ReadStatus(read_status)));
        }
        // The status is published first, because the edges read it when they handle the
        // notifications.
        let is_current = read_status.sole_voter && read_status.caught_up;
        let confirmed = if is_current { Some(self.now.instant) } else { read_status.confirmed };
        if let Some(at) = confirmed.filter(|at| self.planes.config.awaits_confirmation(*at)) {
            self.step_config(config::Input::Confirmed(at));
            self.pump_planes();
        }
    }

    /// Last log index that the views contain. While the planes read a snapshot, the views still
    /// lack its entries.
    pub(crate) fn published_index(&self) -> LogIndex {
        if self.applied.is_reloading() { self.read_status.applied } else { self.applied.index() }
    }

    /// Whether the registry can be served. A sole voter must have caught up. In a cluster, the
    /// access tables must be initialized, and the registry must have caught up with the reachable
    /// peers.
    pub(crate) fn may_serve(&self) -> bool {
        let Some(members) = self.log.members() else {
            return false;
        };
        let caught_up = self.lifecycle.is_caught_up();
        if members.is_sole_voter(self.id) {
            return caught_up;
        }
        let known = caught_up || self.lifecycle.phase() == Phase::Joining;
        known
            && self.certificates.allow_serving(self.now)
            && !self.applied.is_reloading()
            && self.planes.access.view().token_key.is_some()
            && !self.planes.naming.is_restoring()
            && self.planes.naming.is_ready(members.voters.len() + members.learners.len())
    }

    fn is_sole_voter(&self) -> bool {
        let Some(members) = self.log.members() else {
            return false;
        };
        self.log.is_leader()
            && members.is_sole_voter(self.id)
            && !self.backlog.may_hide_writes(self.read_status.sole_voter, &members.learners)
    }
}
