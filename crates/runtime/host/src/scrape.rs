//! Values for a scrape of the metrics, copied at one moment. `server` assigns the metric names.

use crate::{Host, LinkCounts, Links};
use base::{Duration, LogIndex, Now, Term};
use edge::Views;
use std::{collections::BTreeMap, sync::Arc};

/// Values of one node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Gauges {
    /// The status from which the warnings follow.
    pub status: edge::Status,
    pub health: Arc<edge::Health>,
    /// Time for which the disk has had jobs without completing any.
    pub disk_pending: Duration,
    /// Whether the node is the Raft leader.
    pub leads: bool,
    pub term: Term,
    /// Log index of the last entry known to be committed.
    pub commit: LogIndex,
    /// Log index of the last applied entry.
    pub applied: LogIndex,
    /// Whether writes are rejected because the disk is full.
    pub disk_full: bool,
    /// Whether so little disk space is left that an operator should act.
    pub disk_filling: bool,
    /// Whether a read has found damage in the state tables.
    pub tables_damaged: bool,
    /// The peers because of which the registry preserves instances.
    pub silences: Vec<naming::Silence>,
    /// Number of fallbacks that are listed.
    pub lost_instances: usize,
    /// Number of proposed writes that still wait for their outcome.
    pub proposals_pending: usize,
    /// Numbers of services, instances, clients and subscriptions in the registry.
    pub counts: naming::Counts,
    /// Number of persistent instances that fail the health checks of this node, but pass those of
    /// another.
    pub unreachable_instances: usize,
    /// Number of configs in all namespaces.
    pub configs: usize,
    /// Time of the last recorded backup, in Unix milliseconds.
    pub last_backup_ms: Option<u64>,
    /// Log index up to which a continuous backup has saved all changes.
    pub saved_index: LogIndex,
    /// Age of the oldest change that the continuous backup lacks.
    pub unsaved_age: Duration,
    pub connections_open: usize,
    /// Number of connections since the start.
    pub connections_opened: u64,
    /// Number of sessions that ended in a panic. Each one is a bug.
    pub sessions_broken: u64,
    /// Time since the start of the node.
    pub uptime: Duration,
    pub counters: edge::Counters,
    /// Counts by namespace. If there are more than `NAMESPACES_SHOWN_MAX` namespaces, the rest are
    /// combined under the name `other`.
    pub namespaces: BTreeMap<Arc<str>, NamespaceCounts>,
    /// Number of pushes and notifications that clients have not acknowledged yet.
    pub pushes_in_flight: usize,
    /// Bytes that wait on client streams.
    pub streams_bytes: usize,
    pub links: Vec<LinkGauge>,
    pub link_counts: LinkCounts,
    /// Number of UDP subscriptions that were rejected because a limit was reached.
    pub udp_refused: u64,
}

/// Queue sizes and registry lag of the link to a peer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LinkGauge {
    pub node: base::NodeId,
    /// Bytes that wait on the urgent lane.
    pub urgent_bytes: usize,
    /// Bytes that wait on the bulk lane.
    pub bulk_bytes: usize,
    /// Time since the registries of this node and the peer were last equal. `None` if they have
    /// never been equal.
    pub registry_agreed_ago: Option<Duration>,
    /// Number of registry records that still have to be sent to the peer.
    pub registry_unsent: usize,
}

/// Maximum number of namespaces with their own metrics. The others are combined in `other`.
pub const NAMESPACES_SHOWN_MAX: usize = 100;

/// Numbers of services, instances and configs in one namespace.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct NamespaceCounts {
    /// Services, including empty ones.
    pub services: usize,
    pub healthy: usize,
    pub unhealthy: usize,
    pub configs: usize,
}

impl Host {
    /// Reads the current values. Waits for the node's lock, which is acceptable because scrapes are
    /// rare.
    #[must_use]
    pub fn gauges(&self, now: Now) -> Gauges {
        let (status, links) = self.driver.read(now, |node| {
            let status = node.status();
            let links = status.peers.iter().filter_map(|peer| link_gauge(&self.links, node, *peer));
            let links = links.collect();
            (status, links)
        });
        let disk_pending_since = self.disk.watch(now.instant);
        Gauges {
            health: self.views.health(),
            disk_pending: now.instant.since(disk_pending_since.unwrap_or(now.instant)),
            leads: status.leader == Some(status.node),
            term: status.term,
            commit: status.commit,
            applied: status.applied,
            disk_full: status.disk_full,
            disk_filling: status.disk_filling,
            tables_damaged: self.disk.is_damaged(),
            silences: status.silences.clone(),
            lost_instances: status.lost_instances.count,
            proposals_pending: status.proposals_pending,
            counts: status.counts,
            unreachable_instances: status.unreachable_instances,
            configs: self.views.configs_len(),
            last_backup_ms: self.views.access().last_backup_ms,
            saved_index: self.views.access().continuous_backup.saved,
            unsaved_age: now.instant.since(status.unsaved_since.unwrap_or(now.instant)),
            connections_open: self.connections.clients_count(),
            connections_opened: self.connections.opened_count(),
            sessions_broken: self.sessions.broken_count(),
            uptime: status.uptime,
            counters: (*status.counters).clone(),
            namespaces: self.views.namespaces(NAMESPACES_SHOWN_MAX),
            pushes_in_flight: self.counters.in_flight.load(std::sync::atomic::Ordering::Relaxed),
            streams_bytes: self.views.output_budget().used(),
            links,
            link_counts: self.counters.links.counts(),
            udp_refused: self.udp.refused_count(),
            status,
        }
    }

    /// Number of subscribers that each service has on this node. Waits for the node's lock.
    #[must_use]
    pub fn subscriber_counts(&self, now: Now, services: &[naming::ServiceKey]) -> Vec<usize> {
        self.driver
            .read(now, |node| services.iter().map(|key| node.subscriber_count(key)).collect())
    }
}

fn link_gauge(links: &Links, node: &node::Node, peer: base::NodeId) -> Option<LinkGauge> {
    let (urgent_bytes, bulk_bytes) = links.waiting_bytes(peer)?;
    let (registry_agreed_ago, registry_unsent) = node.registry_lag(peer);
    Some(LinkGauge { node: peer, urgent_bytes, bulk_bytes, registry_agreed_ago, registry_unsent })
}
