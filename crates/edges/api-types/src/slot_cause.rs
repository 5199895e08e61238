//! Causes of the state of a hash slot of the cache.

use super::Time;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Cause of the state of a hash slot.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(tag = "id", content = "values", rename_all = "kebab-case")]
pub enum SlotCause {
    /// A store owns the slot.
    SlotOwned {
        /// Name of the store, or its address if it belongs to no node or did not answer.
        store: String,
        /// Address of the store for clients.
        address: String,
        /// Shard of the slot, in the mode `auto`.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        shard: Option<u16>,
        /// Config epoch with which the store claims the slot; in the mode `auto`, the log index of
        /// the entry that has promoted the store. Absent outside of a Redis Cluster.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        epoch: Option<u64>,
        /// In the mode `auto`: log index of the entry that has given the slot to the store, by a
        /// promotion or a move.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        entry: Option<u64>,
        /// Time at which the store became the owner.
        since: Time,
        /// Way in which the store became the owner.
        origin: SlotOrigin,
        /// Address of the previous owner; in the mode `auto`, its name, or its shard after a move.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        previous: Option<String>,
        /// Store that supplied this explanation, if it is not the owner. Outside of the mode
        /// `auto`, `since` is then the time at which the reporting store learned of the new owner.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        seen_by: Option<String>,
    },
    /// No store owns the slot.
    SlotUnassigned {},
    /// The keys of the slot are being moved to another store.
    SlotMigrating {
        /// Address of the target store.
        to: String,
    },
    /// The owner does not answer on the cluster bus.
    OwnerSilent {
        /// Whether a majority of the primaries considers the owner failed, so that a replica may
        /// replace it.
        failed: bool,
        /// Reason why no replica replaces the owner. Absent if a failover is still possible.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        no_failover: Option<NoFailover>,
    },
    /// Commands with keys are refused, because the cluster is down. If `unassigned` and
    /// `unreachable` are both 0, the store has just started or rejoined.
    ClusterDown {
        /// Number of slots without an owner.
        unassigned: usize,
        /// Number of slots whose owner does not answer.
        unreachable: usize,
    },
    /// Writes are refused, because the owner has no write lease: a majority of the primaries has
    /// not answered it recently, or they know a successor.
    LeaseMissing {},
    /// Commands are refused while the owner loads its keys.
    StoreLoading {},
    /// Writes are refused, because the disk of the owner fails.
    DiskFailing {
        /// Error of the disk.
        reason: String,
    },
    /// Writes that need memory are refused, because the store has reached its memory limit and
    /// cannot evict any key.
    MemoryFull {
        /// Memory limit of the store.
        bytes_max: u64,
        /// Eviction policy.
        eviction: String,
    },
    /// Writes are refused, because `REPLICAOF` has made the store a replica.
    StoreFollows {
        /// Address of the primary.
        primary: String,
    },
    /// Writes wait because of `CLIENT PAUSE`, `MIGRATE` or a planned failover.
    WritesPaused {},
    /// In the mode `auto`: the cache has not been placed yet, or the shard of the slot has never
    /// had a primary.
    ShardMissing {},
    /// In the mode `auto`: voters report the owner as failed, or its node is down.
    PrimaryReported {
        /// Shard of the slot.
        shard: u16,
        /// Voters that report the owner.
        reported_by: Vec<String>,
        /// Number of all voters.
        voters: usize,
        /// Whether the shard needs a new primary.
        failed: bool,
        /// Stores without which no new primary can be chosen safely.
        waits_for: Vec<String>,
    },
    /// In the mode `auto`: reads and writes are refused, because the voters have not confirmed the
    /// lease of the owner.
    LeaseUnconfirmed {},
    /// In the mode `auto`: writes are refused, because `acks` is `replica`, and no replica is in
    /// sync.
    ReplicasMissing {},
    /// In the mode `auto`: a move has brought the slot to its shard.
    SlotMoved {
        /// Log index of the entry that has committed the move.
        entry: u64,
        /// Number of the former shard.
        from: u16,
        /// Reason for the move, as `purpose` in the list of moves.
        purpose: String,
        /// The same in English.
        reason: String,
    },
    /// In the mode `auto`: the slot is being copied to another shard. Its owner still serves it.
    SlotMoving {
        /// Log index of the entry that has begun the move.
        entry: u64,
        /// Number of the target shard.
        to: u16,
        /// Reason for the move, as `purpose` in the list of moves.
        purpose: String,
        /// The same in English.
        reason: String,
    },
    /// In the mode `auto`: the slot may have come to its shard after the promotion, by a move that
    /// the map has forgotten.
    MovesForgotten {
        /// Log index of the oldest move that the map remembers.
        before: u64,
    },
}

/// Reason why no replica replaces a primary that does not answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum NoFailover {
    /// At most half of the primaries answer, and an election needs a majority.
    MajorityMissing,
    /// The primary has no replica.
    ReplicaMissing,
    /// Every replica is either unreachable or has `cluster-replica-no-failover` set.
    ReplicasUnable,
    /// The only replica that could take over has no complete and recent copy of the primary's keys.
    ReplicaOutdated,
}

/// Way in which a store became the owner of a slot.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum SlotOrigin {
    /// The slot has had the same owner since the reporting store started.
    Start,
    /// The slot had no owner, and was assigned to the store.
    Assignment,
    /// The store has replaced its primary.
    Failover,
    /// The store has replaced its primary because of `CLUSTER FAILOVER`.
    ManualFailover,
    /// `CLUSTER SETSLOT` has moved the slot, or a move in the mode `auto`.
    Migration,
    /// The store has claimed the slot on the cluster bus. The reason is unknown, because bus
    /// messages contain none.
    Claim,
    /// In the mode `auto`: the former primary has handed over, with all its writes.
    Handover,
    /// In the mode `auto`: the store was promoted although it may lack acknowledged writes.
    Loss,
}
