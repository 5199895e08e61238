//! Events of a shard of the cache in the mode `auto`. Stores and nodes appear by the names that
//! they had at the time.

use alloc::{string::String, vec::Vec};
use serde::{Deserialize, Serialize};

/// Event of a shard.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ShardEvent {
    /// A log entry has named a new primary.
    Promoted {
        /// Log index of the entry.
        epoch: u64,
        /// The new primary.
        primary: String,
        /// The primary before it.
        former: Option<String>,
        /// Reason for the promotion.
        cause: Promotion,
        /// The voters that reported the former primary as failed, as far as the recording node
        /// knew.
        reported_by: Vec<String>,
    },
    /// The new primary has begun to write. It lacks everything that its predecessor wrote after
    /// `offset`.
    Continued {
        /// The new primary.
        primary: String,
        /// Its epoch.
        epoch: u64,
        /// Bytes of the replication stream that it had.
        offset: u64,
    },
    /// A store has returned with writes that the new primary never received. They are lost.
    Discarded {
        /// The store that has returned.
        store: String,
        /// Offset at which the new primary has continued the stream.
        offset: u64,
        /// Bytes of the stream that the store had after this offset.
        bytes: u64,
    },
    /// The shard stays without a primary, because only these stores can have its keys.
    Waiting(Vec<String>),
    /// A move of slots from or to the shard has ended.
    MoveEnded {
        /// Log index of the entry that has ended it.
        entry: u64,
        /// Slots, source and target, in words.
        moved: String,
        /// Reason for the move, in words.
        reason: String,
        /// Why it was cancelled, in words. `None` if the target has the slots now.
        cancelled: Option<String>,
    },
    /// The planner has begun this step. The text includes the reason.
    Planned(String),
}

/// Reason why a store has become the primary of its shard.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Promotion {
    /// The shard is new.
    First,
    /// The former primary has failed or restarted.
    Failover,
    /// The former primary has handed over, with all its writes.
    Handover,
    /// No store had all keys, so acknowledged writes may be missing.
    Loss,
}

impl ShardEvent {
    /// Heap memory of a boxed event, in bytes.
    pub(crate) fn bytes(&self) -> usize {
        let list =
            |names: &[String]| names.iter().map(|it| size_of::<String>() + it.len()).sum::<usize>();
        let optional = |text: &Option<String>| text.as_ref().map_or(0, String::len);
        let texts = match self {
            Self::Promoted { primary, former, reported_by, .. } => {
                primary.len() + optional(former) + list(reported_by)
            }
            Self::Continued { primary: text, .. }
            | Self::Discarded { store: text, .. }
            | Self::Planned(text) => text.len(),
            Self::Waiting(stores) => list(stores),
            Self::MoveEnded { moved, reason, cancelled, .. } => {
                moved.len() + reason.len() + optional(cancelled)
            }
        };
        size_of::<Self>() + texts
    }
}
