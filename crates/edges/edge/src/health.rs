//! Health of a node. The node computes it; probes, warnings and metrics only display it.

use base::NodeId;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// Condition of a node, as operators and other nodes see it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum HealthState {
    /// A startup check is still open.
    #[default]
    Starting,
    /// The node follows or is a leader, and applies the log.
    Serving,
    /// Its disk or its links keep the node from applying the log.
    Lagging,
    /// Neither the node nor a reachable peer knows a leader.
    NoQuorum,
    /// The node shuts down.
    Stopping,
}

impl HealthState {
    /// All states.
    pub const ALL: [Self; 5] =
        [Self::Starting, Self::Serving, Self::Lagging, Self::NoQuorum, Self::Stopping];

    /// Name in the API and in the log.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Starting => "starting",
            Self::Serving => "serving",
            Self::Lagging => "lagging",
            Self::NoQuorum => "no-quorum",
            Self::Stopping => "stopping",
        }
    }
}

/// One condition of health.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct HealthCheck {
    /// Short name, for example `cluster` or `disk`.
    pub name: &'static str,
    /// Whether the condition is met.
    pub passed: bool,
    /// Explanation. It contains no names or secrets, because probes need no login.
    pub detail: &'static str,
}

/// Health of a node at one moment.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Health {
    /// Summary of the checks.
    pub state: HealthState,
    /// Whether load balancers should send clients here. A node in trouble stays ready unless a
    /// better one exists.
    pub is_ready: bool,
    /// Whether the node has lost contact with a majority of the voters, which may be serving
    /// without it. It then asks its gRPC clients to try other nodes.
    pub is_in_minority: bool,
    /// The checks of the present state, the most fundamental one first.
    pub checks: Vec<HealthCheck>,
    /// Peers that have recently reported [`HealthState::Serving`].
    pub serving_peers: BTreeSet<NodeId>,
}

impl Health {
    /// Explanation of the first failed check.
    #[must_use]
    pub fn reason(&self) -> Option<&'static str> {
        self.checks.iter().find(|check| !check.passed).map(|check| check.detail)
    }

    /// Whether the node lags while a peer serves, and so gives away its clients and its roles.
    #[must_use]
    pub fn sheds_load(&self) -> bool {
        self.state == HealthState::Lagging && !self.is_ready
    }
}
