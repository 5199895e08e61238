use crate::bus::{Bus, traffic};
use crate::{NodeFlags, SlotSet};
use alloc::vec::Vec;

/// Content of `CLUSTER INFO`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClusterInfo {
    /// Whether commands with keys are served.
    pub cluster_ok: bool,
    /// Number of slots with an owner.
    pub slots_assigned: usize,
    /// Number of slots whose owner is neither suspected nor failed.
    pub slots_ok: usize,
    /// Number of slots whose owner is suspected.
    pub slots_pfail: usize,
    /// Number of slots whose owner has failed.
    pub slots_fail: usize,
    /// Number of known stores, including this store.
    pub known_nodes: usize,
    /// Number of primaries with slots.
    pub size: usize,
    /// Highest epoch that this store has seen.
    pub current_epoch: u64,
    /// Epoch of the slots of this store or, for a replica, of its primary.
    pub my_epoch: u64,
    /// Sent messages by type. Types without messages are missing.
    pub sent: Vec<MessageCount>,
    /// Received messages by type, as in `sent`.
    pub received: Vec<MessageCount>,
}

/// Number of messages of one type.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MessageCount {
    /// Name in `CLUSTER INFO`, such as `ping`.
    pub name: &'static str,
    /// Messages since the start.
    pub count: u64,
}

impl Bus {
    /// Summarizes the state of the cluster (`CLUSTER INFO`).
    #[must_use]
    pub fn info(&self) -> ClusterInfo {
        let slots = |flags: NodeFlags| -> usize {
            let members = self.members.iter().filter(|member| member.flags.any(flags));
            members.map(|member| member.slots.len()).sum()
        };
        let (assigned, pfail, fail) =
            (self.members.owned_slots().len(), slots(NodeFlags::PFAIL), slots(NodeFlags::FAIL));
        let me = self.members.me();
        ClusterInfo {
            cluster_ok: self.availability.is_ok(),
            slots_assigned: assigned,
            slots_ok: assigned - pfail - fail,
            slots_pfail: pfail,
            slots_fail: fail,
            known_nodes: self.members.len(),
            size: self.members.voters().count(),
            current_epoch: self.current_epoch,
            my_epoch: self.members.shard_primary(me).config_epoch,
            sent: counts(&self.traffic.sent),
            received: counts(&self.traffic.received),
        }
    }

    /// Slots of this store or, for a replica, of its primary.
    #[must_use]
    pub fn shard_slots(&self) -> &SlotSet {
        &self.members.shard_primary(self.members.me()).slots
    }
}

fn counts(counts: &[u64]) -> Vec<MessageCount> {
    let named = traffic::NAMES.into_iter().zip(counts.iter().copied());
    named
        .filter(|(_, count)| *count > 0)
        .map(|(name, count)| MessageCount { name, count })
        .collect()
}
