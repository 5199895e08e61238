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

/// Why a node has deleted a record although its client did not ask for that.
///
/// A deletion is the last state of its incarnation, so any greater sequence number will do for it.
/// The two greatest ones name the reason, which thus reaches every node that gets the tombstone.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Expiry {
    /// The owner has lost the client.
    Lost,
    /// The client has gone to another node, whose record may not arrive with this tombstone.
    Moved,
}

impl Expiry {
    const fn seq(self) -> u64 {
        match self {
            Self::Lost => u64::MAX,
            Self::Moved => u64::MAX - 1,
        }
    }
}

impl Version {
    /// The last version of this incarnation, for a tombstone with a reason.
    pub(crate) const fn expired(self, why: Expiry) -> Self {
        Self { incarnation: self.incarnation, seq: why.seq() }
    }

    /// The reason, if this is the version of a tombstone from `Input::Expire`.
    #[must_use]
    pub fn expiry(self) -> Option<Expiry> {
        [Expiry::Lost, Expiry::Moved].into_iter().find(|why| why.seq() == self.seq)
    }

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
