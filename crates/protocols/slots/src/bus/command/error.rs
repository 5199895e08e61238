use crate::StoreId;
use core::net::IpAddr;
use thiserror::Error;

/// Reason why a `CLUSTER` command was refused. The texts are those of Redis, because tools compare
/// them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum CommandError {
    /// `MEET` with port 0.
    #[error("Invalid node address specified: {ip}:{port}")]
    InvalidAddress {
        /// Given address.
        ip: IpAddr,
        /// Given port.
        port: u16,
    },
    /// An id that no store of the cluster has.
    #[error("Unknown node {0}")]
    UnknownNode(StoreId),
    /// `REPLICAS` with the id of a replica.
    #[error("The specified node is not a master")]
    NotPrimary,
    /// Any command while the bus is sealed. Redis has no such error.
    #[error("The cache is changing its mode: see `trine cache shards`")]
    Sealed,
    /// `FORGET` with the id of this store.
    #[error("I tried hard but I can't forget myself...")]
    ForgetMyself,
    /// `FORGET` of the primary of this replica.
    #[error("Can't forget my master!")]
    ForgetPrimary,
    /// `ADDSLOTS` on a replica.
    #[error("Please use ADDSLOTS only with masters.")]
    AddSlotsOnReplica,
    /// `ADDSLOTS` of a slot with an owner.
    #[error("Slot {0} is already busy")]
    SlotBusy(u16),
    /// `DELSLOTS` of a slot without an owner.
    #[error("Slot {0} is already unassigned")]
    SlotUnassigned(u16),
    /// `FLUSHSLOTS` while there are keys.
    #[error("DB must be empty to perform CLUSTER FLUSHSLOTS.")]
    FlushWithKeys,
    /// `SETSLOT` on a replica.
    #[error("Please use SETSLOT only with masters.")]
    SetSlotOnReplica,
    /// `SETSLOT MIGRATING` for a slot of another store.
    #[error("I'm not the owner of hash slot {0}")]
    NotOwner(u16),
    /// `SETSLOT IMPORTING` for a slot that this store already owns.
    #[error("I'm already the owner of hash slot {0}")]
    AlreadyOwner(u16),
    /// `SETSLOT` with the id of a replica.
    #[error("Target node is not a master")]
    TargetIsReplica,
    /// `SETSLOT NODE` would lose keys.
    #[error(
        "Can't assign hashslot {0} to a different node while I still hold keys for this hash slot."
    )]
    SlotWithKeys(u16),
    /// `REPLICATE` with the id of this store.
    #[error("Can't replicate myself")]
    ReplicateMyself,
    /// `REPLICATE` with the id of a replica.
    #[error("I can only replicate a master, not a replica.")]
    ReplicateReplica,
    /// `REPLICATE` on a primary with slots or keys.
    #[error("To set a master the node must be empty and without assigned slots.")]
    ReplicateWithSlots,
    /// `FAILOVER` on a primary.
    #[error("You should send CLUSTER FAILOVER to a replica")]
    FailoverOfPrimary,
    /// `FAILOVER` on a replica whose primary was removed.
    #[error("I'm a replica but my master is unknown to me")]
    PrimaryUnknown,
    /// `FAILOVER` without `FORCE` or `TAKEOVER` while the primary is unreachable.
    #[error("Master is down or failed, please use CLUSTER FAILOVER FORCE")]
    PrimaryDown,
    /// `SET-CONFIG-EPOCH` with an epoch so high that other stores would ignore this one.
    #[error("Invalid config epoch specified: {0}")]
    InvalidEpoch(u64),
    /// `SET-CONFIG-EPOCH` on a store that knows others.
    #[error("The user can assign a config epoch only when the node does not know any other node.")]
    EpochOfMember,
    /// `SET-CONFIG-EPOCH` on a store that already has an epoch.
    #[error("Node config epoch is already non-zero")]
    EpochIsSet,
    /// `RESET` of a primary with keys.
    #[error("CLUSTER RESET can't be called with master nodes containing keys")]
    ResetWithKeys,
}
