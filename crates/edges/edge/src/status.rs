//! The status of a node.

use crate::Reply;
use base::{Duration, Instant, LogIndex, NodeId, Term};
use std::{net::SocketAddr, sync::Arc};

/// The status of a node, as the node itself knows it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Status {
    /// Id of this node.
    pub node: NodeId,
    /// Whether the node serves clients.
    pub ready: bool,
    /// The cluster as this node sees it.
    pub cluster: Arc<membership::View>,
    /// Current Raft term.
    pub term: Term,
    /// The leader, if known.
    pub leader: Option<NodeId>,
    /// Last log index that is known to be committed, here or on a reachable peer.
    pub commit: LogIndex,
    /// Last log index that was applied.
    pub applied: LogIndex,
    /// No applied entry after this log index has changed the state that a continuous backup saves.
    pub last_change: LogIndex,
    /// When this node applied the oldest change that the continuous backup lacks. `None` if it
    /// lacks nothing, or the cluster expects no such backup.
    pub unsaved_since: Option<Instant>,
    /// Voters of the Raft group.
    pub voters: Vec<NodeId>,
    /// Writes are refused because the disk is full, or publishes because it is nearly full.
    pub disk_full: bool,
    /// Whether so little disk space is left that an operator should act.
    pub disk_filling: bool,
    /// Whether the node has found damage in its state tables.
    pub tables_damaged: bool,
    /// The TLS certificates of this node.
    pub certificates: Vec<Certificate>,
    /// Time since the node started.
    pub uptime: Duration,
    /// Nodes to which there is a link.
    pub peers: Vec<NodeId>,
    /// Connected peers whose advertised address leads to this node.
    pub wrong_addresses: Vec<membership::WrongAddress>,
    /// Voters from which this node has not heard for some seconds.
    pub unreachable: Vec<NodeId>,
    /// For each other node, the time since its registry was last equal to the local one.
    pub lags: Vec<(NodeId, Duration)>,
    /// The peers because of which the registry preserves instances.
    pub silences: Vec<naming::Silence>,
    /// Fallbacks that are listed.
    pub lost_instances: naming::LostInstances,
    /// Round-trip time of messages to each other node, if it is known.
    pub round_trips: Vec<(NodeId, Duration)>,
    /// Number of missing log entries by node. The leader reports all members, other nodes only
    /// themselves.
    pub behind: Vec<(NodeId, u64)>,
    /// Numbers of services, instances, clients and subscriptions in the registry.
    pub counts: naming::Counts,
    /// Number of persistent instances that fail the health checks of this node, but pass those of
    /// another.
    pub unreachable_instances: usize,
    /// Proposals that wait for their outcome.
    pub proposals_pending: usize,
    /// Counters of events since the start.
    pub counters: Box<Counters>,
}

/// The end of a TLS certificate's validity. Times are in milliseconds since 1970.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Certificate {
    /// The connections that it secures.
    pub used_by: CertificateUse,
    /// Time by which it should have been replaced.
    pub renewal_ms: u64,
    /// Time at which it expires.
    pub end_ms: u64,
}

/// The connections that a certificate secures.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CertificateUse {
    /// Those of clients.
    Clients,
    /// Those between nodes.
    Nodes,
}

impl CertificateUse {
    /// Name in logs, metrics and warnings.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Clients => "clients",
            Self::Nodes => "nodes",
        }
    }
}

/// Events since a node started, and the size of its journal.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Counters {
    /// Beats of instances.
    pub beats: u64,
    /// Instances removed because their connection closed.
    pub lost_connections: u64,
    /// Instances removed because their beats stopped.
    pub expired: u64,
    /// Instances hidden because their client did not return after a node had failed or restarted.
    pub orphans_hidden: u64,
    /// Instances that clients have registered or changed.
    pub registered: u64,
    /// Service lists pushed to subscribers.
    pub pushed: u64,
    /// Number of published configs.
    pub published: u64,
    /// Number of removed configs.
    pub removed: u64,
    /// Config publishes refused because the config had changed (CAS).
    pub publish_conflicts: u64,
    /// Config publishes refused because of a limit, such as the maximum size.
    pub publish_refused: u64,
    /// Number of times that this node became the leader.
    pub leader_changes: u64,
    /// Messages with a timestamp that was too far in the future.
    pub clock_skew_rejected: u64,
    /// Number of listened config keys, counted once per listener.
    pub config_listeners: usize,
    /// Configs that listeners have, and that the cluster has never seen.
    pub kept_configs: config::KeptConfigs,
    /// See [`membership::ClusterTime::skew_ms`].
    pub clock_skew_ms: i64,
    /// Size of the past versions of all configs, in bytes.
    pub history_bytes: u64,
    /// The limits of the planes that fill up over time.
    pub limits: Vec<base::LimitUsage>,
    /// Backlogs and losses of the webhooks.
    pub webhooks: Vec<webhook::Status>,
    /// Approximate size of the journal, in bytes.
    pub journal_bytes: usize,
    /// Events in the journal.
    pub journal_events: usize,
    /// Events that the journal dropped at its limit.
    pub journal_dropped: u64,
    /// Wall clock of the oldest event, in milliseconds since the Unix epoch; `None` for an empty
    /// journal.
    pub journal_oldest_unix_ms: Option<u64>,
}

impl Counters {
    /// Counts the event that a reply reports, if any.
    pub fn count(&mut self, reply: &Reply) {
        let counter = match reply {
            Reply::Config(config::Reply::Outcome(outcome)) => match outcome {
                config::Outcome::Published(_) | config::Outcome::Unchanged => &mut self.published,
                config::Outcome::Conflicts(_) => &mut self.publish_conflicts,
                config::Outcome::QuotaExceeded { .. }
                | config::Outcome::Missing
                | config::Outcome::ReviewRefused(_)
                | config::Outcome::KeyMissing(_)
                | config::Outcome::TooManyVersions { .. }
                | config::Outcome::RolloutRefused(_) => &mut self.publish_refused,
                config::Outcome::ChangeRequest(request) => match request.state {
                    config::RequestState::Decided { verdict: config::Verdict::Approve, .. } => {
                        &mut self.published
                    }
                    _ => return,
                },
                config::Outcome::Removed { existed: true } => &mut self.removed,
                config::Outcome::Removed { existed: false } | config::Outcome::Purged { .. } => {
                    return;
                }
            },
            Reply::Config(config::Reply::Refused(
                config::Refusal::ContentBlank
                | config::Refusal::ContentTooLarge { .. }
                | config::Refusal::DetailTooLong { .. }
                | config::Refusal::TooManyTags { .. }
                | config::Refusal::TooManyChanges { .. }
                | config::Refusal::ChangesTooLarge { .. },
            )) => &mut self.publish_refused,
            Reply::Naming(naming::Reply::Beat { .. }) => &mut self.beats,
            _ => return,
        };
        *counter += 1;
    }
}

/// Facts about the server that [`Status`] does not contain. The host provides them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ServerInfo {
    /// Configs in all namespaces.
    pub configs: usize,
    /// Open client connections.
    pub connections: usize,
    /// Resident memory of the process, in bytes; `None` if it is unknown.
    pub memory_bytes: Option<u64>,
    /// Addresses on which the server listens.
    pub listen: Vec<ListenAddress>,
    /// Whether the state is kept on disk; `--memory` disables this.
    pub disk_kept: bool,
    /// Whether an earlier run of this node has used the same data directory.
    pub restarted: bool,
    /// Whether clients need a login.
    pub auth: bool,
    /// Networks whose clients use the cache without a login.
    pub cache_anonymous_from: Vec<base::Network>,
    /// Version of the program, such as `0.1.0`.
    pub version: &'static str,
}

/// An address on which a server listens.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ListenAddress {
    /// Purpose of the listener.
    pub kind: ListenerKind,
    /// The bound address.
    pub address: SocketAddr,
}

/// Purpose of a port of a server.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ListenerKind {
    /// HTTP APIs of Nacos and Trine.
    Api,
    /// gRPC API of Nacos.
    Grpc,
    /// Connections from other nodes.
    Peer,
    /// A separate port for `/metrics`.
    Metrics,
    /// The web console of Nacos.
    Console,
    /// Queries of DNS resolvers.
    Dns,
    /// Redis clients of one store.
    Redis,
    /// Redis clients of the primary endpoint.
    RedisPrimary,
    /// Cluster bus of one store.
    Bus,
}

impl ListenerKind {
    /// Name in the status. Except for the bus, the flag `--listen-NAME` sets the address.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Api => "api",
            Self::Grpc => "grpc",
            Self::Peer => "peer",
            Self::Metrics => "metrics",
            Self::Console => "console",
            Self::Dns => "dns",
            Self::Redis => "redis",
            Self::RedisPrimary => "redis-primary",
            Self::Bus => "bus",
        }
    }
}
