//! Versions: the total order of all states of a record.

use base::{HybridTime, NodeId};
use core::fmt;
use serde::{Deserialize, Serialize};

/// A period in which one node owns a record. It starts when the client appears or when another node
/// takes over the record.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
pub struct Incarnation {
    /// Start of the period, by the hybrid clock of `node`. This field comes first, so that the
    /// derived ordering makes later incarnations greater.
    pub at: HybridTime,
    /// The owner. Breaks ties between nodes that issue an incarnation at the same time.
    pub node: NodeId,
}

impl fmt::Display for Incarnation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}@{}", self.at, self.node)
    }
}

/// Position of a state in the total order of all states of a record. Two states with the same
/// version are identical.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
pub struct Version {
    /// Ownership period in which the state was created.
    pub incarnation: Incarnation,
    /// Sequence number within the incarnation, starting at 1.
    pub seq: u64,
}

impl Version {
    /// Version of the owner's next state.
    #[must_use]
    pub const fn next(self) -> Self {
        Self { incarnation: self.incarnation, seq: self.seq + 1 }
    }
}

impl fmt::Display for Version {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.incarnation, self.seq)
    }
}
