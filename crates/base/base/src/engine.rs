//! The choice of a consensus protocol.

use core::{fmt, str::FromStr};
use serde::{Deserialize, Serialize};

/// Protocol that replicates the log of a cluster. It is fixed when the cluster forms. The order of
/// the variants is part of the formats on disk and between nodes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Engine {
    /// Raft. The only engine with a promise about upgrades.
    #[default]
    Raft,
    /// Multi-Paxos.
    Paxos,
    /// ZooKeeper's atomic broadcast.
    Zab,
}

impl Engine {
    /// All engines.
    pub const ALL: [Self; 3] = [Self::Raft, Self::Paxos, Self::Zab];

    /// Name in settings, options and APIs.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Raft => "raft",
            Self::Paxos => "paxos",
            Self::Zab => "zab",
        }
    }

    /// Name of the protocol in prose.
    #[must_use]
    pub const fn title(self) -> &'static str {
        match self {
            Self::Raft => "Raft",
            Self::Paxos => "Multi-Paxos",
            Self::Zab => "ZAB",
        }
    }
}

impl fmt::Display for Engine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}

impl FromStr for Engine {
    type Err = &'static str;

    fn from_str(name: &str) -> Result<Self, Self::Err> {
        let engine = Self::ALL.into_iter().find(|engine| engine.name() == name);
        engine.ok_or("the consensus engine must be raft, paxos or zab")
    }
}
