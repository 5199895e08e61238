//! Messages between the nodes. Any of them may be lost.

use crate::{
    Consent, Epoch, KeyState, Load, Map, Publication, Run, ShardId, StoreName, Veto,
    announcement::ShardBits,
};
use base::{Lane, LogIndex};
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// A message of this plane.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Message {
    /// Version of the sender's map. A receiver with an older one asks for the changes.
    pub(crate) version: LogIndex,
    pub(crate) body: Body,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Body {
    /// Only the version.
    Version,
    /// Asks for the changes of the map after the sender's version.
    Fetch,
    /// A map, without the shards that have not changed after `since`. `unchanged` has a bit for
    /// each of those.
    Changes { since: LogIndex, map: Box<Map>, unchanged: ShardBits },
    /// Asks a voter to confirm the primaries of the sender. `sent` is the sender's clock in
    /// nanoseconds.
    Renew { sent: u64, claims: Vec<Claim> },
    /// Answers `Renew`. `voters` is the version of the voter's list.
    Confirm { sent: u64, voters: LogIndex, grants: Vec<Grant> },
    /// The primary of this epoch will never acknowledge a write again.
    Release { shard: ShardId, epoch: Epoch },
    /// Asks a store for its position.
    Ask { shard: ShardId, round: u64, store: u8 },
    /// Answers `Ask`, from a report that the store has made after the question has arrived.
    Answer { shard: ShardId, round: u64, store: u8, run: Run, key_state: KeyState },
    /// Asks the primary of this epoch to hand over.
    HandOver { shard: ShardId, epoch: Epoch, to: Option<StoreName> },
    /// Messages of `PUBLISH`.
    Publish(Arc<[Publication]>),
    /// Confirms a `Publish` of this size.
    Published { bytes: usize },
    /// Tells a voter the load of a primary.
    Load { shard: ShardId, load: Load },
    /// Gives the leader the answer of a store to a switch.
    Switch { id: LogIndex, store: u8, answer: Box<Result<Consent, Veto>> },
}

/// A primary whose store is responsive.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Claim {
    pub(crate) shard: ShardId,
    pub(crate) epoch: Epoch,
    pub(crate) has_lease: bool,
}

/// The confirmation of a [`Claim`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Grant {
    pub(crate) epoch: Epoch,
    /// Whether the voter supports no lease of an earlier epoch any more.
    pub(crate) is_vote: bool,
}

impl Message {
    /// The name of its kind, for traces.
    #[must_use]
    pub fn name(&self) -> &'static str {
        match self.body {
            Body::Version => "Version",
            Body::Fetch => "Fetch",
            Body::Changes { .. } => "Changes",
            Body::Renew { .. } => "Renew",
            Body::Confirm { .. } => "Confirm",
            Body::Release { .. } => "Release",
            Body::Ask { .. } => "Ask",
            Body::Answer { .. } => "Answer",
            Body::HandOver { .. } => "HandOver",
            Body::Publish(_) => "Publish",
            Body::Published { .. } => "Published",
            Body::Load { .. } => "Load",
            Body::Switch { .. } => "Switch",
        }
    }

    /// The shard epochs that it claims, confirms or gives up, for tools that show the protocol at
    /// work.
    #[must_use]
    pub fn epochs(&self) -> Vec<Epoch> {
        match &self.body {
            Body::Renew { claims, .. } => claims.iter().map(|claim| claim.epoch).collect(),
            Body::Confirm { grants, .. } => grants.iter().map(|grant| grant.epoch).collect(),
            Body::Release { epoch, .. } | Body::HandOver { epoch, .. } => vec![*epoch],
            _ => Vec::new(),
        }
    }

    /// Whether it contains shards of the map, which compress well.
    #[must_use]
    pub fn is_map(&self) -> bool {
        matches!(self.body, Body::Changes { .. })
    }

    /// The lane for this message. Leases must not wait behind published messages.
    #[must_use]
    pub fn lane(&self) -> Lane {
        match self.body {
            Body::Changes { .. } | Body::Publish(_) | Body::Load { .. } | Body::Switch { .. } => {
                Lane::Bulk
            }
            Body::Version
            | Body::Fetch
            | Body::Renew { .. }
            | Body::Confirm { .. }
            | Body::Release { .. }
            | Body::Ask { .. }
            | Body::Answer { .. }
            | Body::HandOver { .. }
            | Body::Published { .. } => Lane::Urgent,
        }
    }
}
