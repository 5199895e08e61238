//! Records, as sent to peers and as stored on a node.

use crate::Version;
use base::Instant;
use serde::{Deserialize, Serialize};

/// One complete state of a record. It can be merged on any node, in any order, any number of times.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Record<K, V> {
    /// Key of the record.
    pub key: K,
    /// Version of this state.
    pub version: Version,
    /// `None` marks a deleted record (tombstone).
    pub value: Option<V>,
}

/// State of a record on this node, derived from the state of its owner. It is local and never sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RecordState {
    /// The owner is alive.
    Living,
    /// The owner is gone. The record stays listed, because its client is probably alive.
    Orphan,
    /// The orphan has expired. It is not listed, but kept so that its version still rejects
    /// outdated states.
    Hidden,
}

/// An existing record, as stored on this node.
#[derive(Clone, Debug, PartialEq)]
pub struct Entry<V> {
    /// Newest version that this node knows.
    pub version: Version,
    /// Value of that version.
    pub value: V,
    /// Time at which this node last received a sign of life of the client or the owner.
    pub last_seen: Instant,
    /// Whether the record is living, an orphan or hidden. Depends on whether its owner is alive.
    pub state: RecordState,
}

impl<V> Entry<V> {
    /// Whether the record is visible to readers.
    #[must_use]
    pub fn listed(&self) -> bool {
        match self.state {
            RecordState::Living | RecordState::Orphan => true,
            RecordState::Hidden => false,
        }
    }
}
