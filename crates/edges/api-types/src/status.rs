//! Status of a node.

use super::Cluster;
use edge::{ListenerKind, NodePhase, Views};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Status of a node.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Status {
    /// Name of the node.
    pub node: String,
    /// Node state: `starting`, `ready` or `draining`.
    #[schemars(extend("enum" = ["starting", "ready", "draining"]))]
    pub state: String,
    /// Health of the node, as in `/readyz`: `starting`, `serving`, `lagging`, `no-quorum` or
    /// `stopping`.
    #[schemars(extend("enum" = ["starting", "serving", "lagging", "no-quorum", "stopping"]))]
    pub health: String,
    /// Voters from which the node has not heard for some seconds.
    pub unreachable: Vec<String>,
    /// Version of the program.
    pub version: String,
    /// Time since the start, in seconds.
    pub uptime_s: u64,
    /// State of consensus on the node. The field has this name with every engine.
    pub raft: Raft,
    /// Cluster and members.
    pub cluster: Cluster,
    /// Numbers of services, configs and connections.
    pub counts: Counts,
    /// Listen addresses, by listener.
    pub listen: BTreeMap<String, String>,
    /// State of the disk.
    pub disk: Disk,
    /// Whether clients must log in.
    pub auth: bool,
}

/// State of consensus on a node.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Raft {
    /// Term that the node is in.
    pub term: u64,
    /// Leader, if the node knows it.
    pub leader: Option<String>,
    /// Last committed log index.
    pub commit_index: u64,
    /// Last applied log index.
    pub applied_index: u64,
    /// Voters of the cluster.
    pub voters: Vec<String>,
}

/// Numbers of items on a node.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Counts {
    /// Number of services.
    pub services: usize,
    /// Number of instances.
    pub instances: usize,
    /// Number of subscriptions to services by clients of this node. Other nodes have clients of
    /// their own.
    pub subscriptions: usize,
    /// Number of configs.
    pub configs: usize,
    /// Number of open connections to this node, including those of browsers and command line tools.
    pub connections: usize,
}

/// State of a node's disk.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Disk {
    /// Whether the node stores its data on disk.
    pub kept: bool,
    /// Whether the disk is nearly full, so that writes are refused.
    pub low: bool,
}

/// Name of a node state in the API.
pub fn state_name(state: NodePhase) -> &'static str {
    match state {
        NodePhase::Starting => "starting",
        NodePhase::Ready => "ready",
        NodePhase::Draining => "draining",
    }
}

impl Status {
    /// Describes the node that has this status and these views.
    pub fn of(status: &edge::Status, views: &dyn Views) -> Self {
        let server = views.server();
        let cluster = views.cluster();
        let names = cluster.as_ref().map(|view| view.names.clone()).unwrap_or_default();
        // The port for Redis clients is closed while another node runs the cache.
        let has_cache = cluster.as_ref().is_some_and(|view| view.cache == Some(status.node));
        let is_open = |at: &&edge::ListenAddress| at.kind != ListenerKind::Redis || has_cache;
        Self {
            node: names.of(status.node),
            state: state_name(views.state()).to_owned(),
            health: views.health().state.name().to_owned(),
            unreachable: names.of_all(&status.unreachable),
            version: server.version.to_owned(),
            uptime_s: status.uptime.as_secs(),
            raft: Raft {
                term: status.term.0,
                leader: status.leader.map(|node| names.of(node)),
                commit_index: status.commit.0,
                applied_index: status.applied.0,
                voters: names.of_all(&status.voters),
            },
            cluster: Cluster::of(cluster.as_deref()).with_lags(status),
            counts: Counts {
                services: status.counts.services,
                instances: status.counts.instances,
                subscriptions: status.counts.subscriptions,
                configs: server.configs,
                connections: server.connections,
            },
            listen: server
                .listen
                .iter()
                .filter(is_open)
                .map(|at| (at.kind.name().to_owned(), at.address.to_string()))
                .collect(),
            disk: Disk { kept: server.disk_kept, low: status.disk_full },
            auth: server.auth,
        }
    }
}
