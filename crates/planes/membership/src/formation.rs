//! Bootstrap state of a node, with the id and the founders of its cluster.

use crate::Address;
use base::{NodeId, Rng};
use serde::{Deserialize, Serialize};
use siphasher::sip::SipHasher13;
use std::{fmt, hash::Hasher};

/// Id of a cluster: random, or derived from the founders.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct ClusterId(pub u64);

impl ClusterId {
    /// Derives the id from the founders, so that all of them compute the same id.
    #[must_use]
    pub fn of_founders(founders: &[Founder]) -> Self {
        let mut hasher = SipHasher13::new_with_keys(0, 0);
        for founder in founders {
            hasher.write(&founder.node.0.to_le_bytes());
        }
        Self(hasher.finish())
    }

    /// Creates a random id for a single-node cluster.
    #[must_use]
    pub fn random(rng: &mut Rng) -> Self {
        Self(rng.next_u64())
    }
}

impl fmt::Display for ClusterId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:016x}", self.0)
    }
}

/// A founder: a node that forms the cluster and becomes one of its initial voters.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Founder {
    pub node: NodeId,
    /// `None` if unknown, for example after an upgrade from a build without clustering.
    pub address: Option<Address>,
}

/// Bootstrap state of a node. The node persists each state before it announces the state to other
/// nodes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Formation {
    /// The node belongs to no cluster.
    Fresh,
    /// The node has committed to these founders. Under this id it never founds another cluster.
    Adopted {
        /// Id of the future cluster.
        cluster: ClusterId,
        /// All founders, sorted by id.
        founders: Vec<Founder>,
    },
    /// All founders have committed, so the cluster exists.
    Formed {
        cluster: ClusterId,
        /// The initial voters, sorted by id.
        founders: Vec<Founder>,
    },
    /// The node joins a cluster that already exists.
    Joining { cluster: ClusterId },
}

impl Formation {
    /// Validates the founders of a decoded state, because they become the initial voters. Returns
    /// the problem, if any.
    pub(crate) fn fault(&self) -> Option<&'static str> {
        let founders = match self {
            Self::Fresh | Self::Joining { .. } => return None,
            Self::Adopted { founders, .. } | Self::Formed { founders, .. } => founders,
        };
        if founders.is_empty() || founders[0].node.0 == 0 {
            return Some("it has no founder, or one with the reserved id 0");
        }
        (!founders.is_sorted_by(|a, b| a.node < b.node)).then_some("its founders are not in order")
    }

    /// Id of the node's cluster, once the choice is final.
    #[must_use]
    pub fn cluster(&self) -> Option<ClusterId> {
        match self {
            Self::Fresh | Self::Adopted { .. } => None,
            Self::Formed { cluster, .. } | Self::Joining { cluster } => Some(*cluster),
        }
    }
}
