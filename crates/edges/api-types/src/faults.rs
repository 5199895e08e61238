//! Faults of the cluster in `trine dev`: `/v1/lab/faults`. `trine server` has no such route, so the
//! OpenAPI document omits it.

use serde::{Deserialize, Serialize};
use std::net::SocketAddr;

/// The lab's port is this much below the API port of the first node, unless that port is in use.
pub const LAB_PORT_OFFSET: u16 = 1;

/// The present faults.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Faults {
    /// Address of the lab's own port, which stays open while nodes are down.
    pub lab: SocketAddr,
    /// Address that leads Redis clients to the primary, if the cache is one store with replicas.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub redis: Option<SocketAddr>,
    /// All nodes, in the order of their ports.
    pub nodes: Vec<DevNode>,
    /// Directions in which bytes are held back: sender and receiver. A full cut has two entries.
    pub cut: Vec<[String; 2]>,
}

/// A node of `trine dev`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DevNode {
    /// Name of the node.
    pub node: String,
    /// Whether it runs.
    pub state: RunState,
    /// Address of its API, if it has one.
    pub api: Option<SocketAddr>,
}

/// Whether a node runs, and how it has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum RunState {
    /// Its ports are open.
    Running,
    /// It hands over its clients and its leadership.
    Stopping,
    /// It has ended in order, as after `SIGTERM`.
    Stopped,
    /// It has ended without a word to clients or nodes, as after `SIGKILL`.
    Killed,
}

impl RunState {
    /// The word in JSON.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Running => "running",
            Self::Stopping => "stopping",
            Self::Stopped => "stopped",
            Self::Killed => "killed",
        }
    }
}

/// Causes a fault, or ends one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "action", rename_all = "lowercase", deny_unknown_fields)]
pub enum FaultChange {
    /// Holds back the bytes between two nodes.
    Cut {
        /// The two nodes.
        nodes: [String; 2],
        /// Whether only the bytes from the first node to the second are held back.
        #[serde(default)]
        one_way: bool,
    },
    /// Cuts all links between some nodes and the rest.
    Split {
        /// Nodes of one side.
        nodes: Vec<String>,
    },
    /// Ends cuts, and delivers the bytes that they have held back.
    Heal {
        /// The two nodes of one link. If absent, all links.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        nodes: Option<[String; 2]>,
    },
    /// Begins an orderly stop. The response does not wait for its end.
    Stop {
        /// Name of the node.
        node: String,
    },
    /// Ends a node at once.
    Kill {
        /// Name of the node.
        node: String,
    },
    /// Starts a node again, with its disk and its ports.
    Start {
        /// Name of the node.
        node: String,
    },
}
