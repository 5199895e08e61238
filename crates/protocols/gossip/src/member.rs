//! Members, and the merging of two views of a member.

use crate::{Error, Generation, Incarnation, NUMBER_MAX, Record};
use alloc::sync::Arc;
use base::NodeId;
use serde::{Deserialize, Serialize};

/// State of a member. Within one incarnation the greater state wins, so the order of the variants
/// is part of the protocol.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum State {
    /// The member answers probes, or has refuted a suspicion.
    Alive,
    /// A node could not reach the member, directly or through helpers. The member may refute.
    Suspect,
    /// The member did not refute in time. If it is alive, it returns with a later incarnation.
    Down,
    /// The member announced its departure.
    Left,
}

impl State {
    /// Whether the member is probed and counted: alive or suspect.
    #[must_use]
    pub const fn is_present(self) -> bool {
        matches!(self, Self::Alive | Self::Suspect)
    }
}

/// A node as listed in the membership view.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Member {
    /// Record published by the node. Messages and outputs share the allocation.
    pub record: Arc<Record>,
    /// Latest known incarnation.
    pub incarnation: Incarnation,
    /// State within this incarnation.
    pub state: State,
}

impl Member {
    /// Id of the member.
    #[must_use]
    pub fn node(&self) -> NodeId {
        self.record.node
    }

    /// Generation of the member.
    #[must_use]
    pub fn generation(&self) -> Generation {
        self.record.generation
    }

    /// Merges two views of a member. The operation is commutative, associative and idempotent, so
    /// nodes agree regardless of the order and number of received messages:
    ///
    /// ```text
    /// a later generation replaces the whole member
    /// in one generation: record = max by (version, content), (incarnation, state) = max
    /// ```
    ///
    /// Records with equal versions differ only if two nodes share an id. Comparing the content
    /// breaks this tie, so that the views still converge.
    #[must_use]
    pub fn merge(&self, other: &Self) -> Self {
        if self.generation() != other.generation() {
            return if self.generation() > other.generation() { self } else { other }.clone();
        }
        // Equal records usually share an allocation, which avoids comparing their content.
        let record = if Arc::ptr_eq(&self.record, &other.record) || self.record >= other.record {
            &self.record
        } else {
            &other.record
        };
        let (incarnation, state) =
            (self.incarnation, self.state).max((other.incarnation, other.state));
        Self { record: record.clone(), incarnation, state }
    }

    pub(crate) fn check(&self) -> Result<(), Error> {
        if self.incarnation.0 > NUMBER_MAX {
            return Err(Error::Record { why: "the incarnation is out of range" });
        }
        self.record.check()
    }
}
