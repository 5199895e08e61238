use crate::bus::Bus;
use crate::bus::member::Member;
use crate::{NodeAddress, SlotSet, StoreId};
use alloc::string::String;
use alloc::vec::Vec;

/// An entry of `CLUSTER SHARDS`: a primary with its replicas.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Shard {
    /// Id of the shard, if the primary announces one.
    pub id: Option<StoreId>,
    /// Slots of the primary.
    pub slots: SlotSet,
    /// The primary, then its replicas.
    pub nodes: Vec<ShardNode>,
}

/// A store in `CLUSTER SHARDS`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShardNode {
    /// Id of the store.
    pub id: StoreId,
    /// Last known address.
    pub address: NodeAddress,
    /// Host name for clients, or an empty text.
    pub hostname: String,
    /// Whether the store is a replica.
    pub is_replica: bool,
    /// Last known replication offset.
    pub offset: u64,
    /// Whether it is a replica that lacks the keys of its primary.
    pub is_loading: bool,
    /// Whether the store has failed.
    pub failed: bool,
}

impl Bus {
    /// Lists the shards (`CLUSTER SHARDS`).
    #[must_use]
    pub fn shards(&self) -> Vec<Shard> {
        let primaries = self.members.iter().filter(|member| member.is_primary());
        let shard = |primary: &Member| Shard {
            id: primary.shard,
            slots: primary.slots.clone(),
            nodes: core::iter::once(primary)
                .chain(self.members.replicas(primary.id))
                .map(|member| self.shard_node(member))
                .collect(),
        };
        primaries.map(shard).collect()
    }

    pub(super) fn shard_node(&self, member: &Member) -> ShardNode {
        let offset = if member.id == self.id() { self.report.offset } else { member.offset };
        ShardNode {
            id: member.id,
            address: member.address,
            hostname: member.hostname.clone(),
            is_replica: member.is_replica(),
            offset,
            is_loading: member.is_replica() && offset == 0,
            failed: member.has_failed(),
        }
    }
}
