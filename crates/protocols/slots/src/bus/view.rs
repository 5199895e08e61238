//! Views of the cluster, as `CLUSTER` commands show them.

mod info;
mod link;
mod route;
mod shard;
mod slot_map;

pub use info::{ClusterInfo, MessageCount};
pub use link::LinkDescription;
pub use route::{KeyAccess, KeysPresent, Route};
pub use shard::{Shard, ShardNode};
pub use slot_map::{SlotMap, SlotOwner, SlotRange};

use super::member::Member;
use super::{Bus, CommandError};
use crate::{NodeDescription, StoreId};
use alloc::collections::BTreeMap;
use alloc::vec::Vec;

impl Bus {
    /// Lists all known stores (`CLUSTER NODES`).
    #[must_use]
    pub fn nodes(&self) -> Vec<NodeDescription> {
        self.members.iter().map(|member| self.describe(member)).collect()
    }

    /// Lists the replicas of a primary (`CLUSTER REPLICAS`).
    ///
    /// # Errors
    /// If the id belongs to no primary.
    pub fn replicas(&self, primary: StoreId) -> Result<Vec<NodeDescription>, CommandError> {
        if self.find(primary)?.is_replica() {
            return Err(CommandError::NotPrimary);
        }
        Ok(self.members.replicas(primary).map(|member| self.describe(member)).collect())
    }

    /// Number of primaries that report a failure of a store (`CLUSTER COUNT-FAILURE-REPORTS`).
    ///
    /// # Errors
    /// If the id is unknown.
    pub fn count_failure_reports(&self, id: StoreId) -> Result<usize, CommandError> {
        self.find(id)?;
        Ok(self.count_reports(id))
    }

    pub(super) fn describe(&self, member: &Member) -> NodeDescription {
        let is_me = member.id == self.id();
        let shard = self.members.shard_primary(member);
        let own =
            |slots: &BTreeMap<u16, StoreId>| if is_me { slots.clone() } else { BTreeMap::new() };
        NodeDescription {
            id: member.id,
            address: member.address,
            hostname: member.hostname.clone(),
            flags: member.flags,
            primary: member.primary,
            ping_sent: self.unix_ms(member.ping_sent),
            pong_received: self.unix_ms(member.pong_received),
            config_epoch: shard.config_epoch,
            connected: is_me || member.link.is_some(),
            slots: member.slots.clone(),
            migrating: own(&self.migrating),
            importing: own(&self.importing),
        }
    }
}
