use super::ShardNode;
use crate::bus::Bus;
use crate::{SLOTS, SlotSet, StoreId};
use alloc::collections::BTreeMap;
use alloc::vec;
use alloc::vec::Vec;

/// Everything that a store needs to redirect clients. Also the content of `CLUSTER SLOTS`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SlotMap {
    /// Id of this store.
    pub me: StoreId,
    /// Primary of this store, if it is a replica.
    pub primary: Option<StoreId>,
    /// Whether commands with keys are served.
    pub cluster_ok: bool,
    /// All primaries with slots.
    pub owners: Vec<SlotOwner>,
    /// Slots that this store hands over, with their next owners. Keys that are no longer in this
    /// store are at the next owner.
    pub migrating: BTreeMap<u16, ShardNode>,
    /// Slots that this store takes over. It serves them only after `ASKING`.
    pub importing: SlotSet,
    /// For each slot, the position of its owner in `owners`, or `NO_OWNER`.
    owner_positions: Vec<u16>,
    /// Slots of this store for which [`Self::route`] always returns `Route::Local`.
    served: SlotSet,
}

const NO_OWNER: u16 = u16::MAX;

/// A primary with its slots.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SlotOwner {
    /// Slots of the primary.
    pub slots: SlotSet,
    /// The primary itself.
    pub primary: ShardNode,
    /// Replicas that clients can read from: neither failed nor loading.
    pub replicas: Vec<ShardNode>,
}

/// An entry of `CLUSTER SLOTS`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SlotRange<'a> {
    /// First slot.
    pub first: u16,
    /// Last slot.
    pub last: u16,
    /// Owner of the slots.
    pub owner: &'a SlotOwner,
}

impl SlotMap {
    /// Creates the map of an available cluster in which no slot moves.
    #[must_use]
    pub fn new(me: StoreId, primary: Option<StoreId>, owners: Vec<SlotOwner>) -> Self {
        let mut owner_positions = vec![NO_OWNER; SLOTS];
        for (position, owner) in owners.iter().enumerate() {
            for slot in owner.slots.iter() {
                owner_positions[usize::from(slot)] = position as u16;
            }
        }
        let own = owners.iter().find(|owner| owner.primary.id == me);
        let served = own.map(|owner| owner.slots.clone()).unwrap_or_default();
        let (migrating, importing) = Default::default();
        Self {
            me,
            primary,
            cluster_ok: true,
            owners,
            migrating,
            importing,
            owner_positions,
            served,
        }
    }

    /// Slots of this store or, for a replica, of its primary.
    #[must_use]
    pub fn shard_slots(&self) -> SlotSet {
        let primary = self.primary.unwrap_or(self.me);
        let own = self.owners.iter().find(|owner| owner.primary.id == primary);
        own.map(|owner| owner.slots.clone()).unwrap_or_default()
    }

    /// Returns the owner of a slot.
    #[must_use]
    pub fn owner(&self, slot: u16) -> Option<&SlotOwner> {
        self.owners.get(usize::from(self.owner_positions[usize::from(slot)]))
    }

    /// Whether this store owns a slot.
    #[must_use]
    pub fn is_mine(&self, slot: u16) -> bool {
        self.owner(slot).is_some_and(|owner| owner.primary.id == self.me)
    }

    /// Whether this store owns any slots. A store without slots never has a write lease.
    #[must_use]
    pub fn has_slots(&self) -> bool {
        self.owners.iter().any(|owner| owner.primary.id == self.me)
    }

    /// Whether this store serves every command for a slot: it owns the slot, the slot does not
    /// move, and the cluster is available.
    #[must_use]
    pub fn serves(&self, slot: u16) -> bool {
        self.served.contains(slot)
    }

    /// Lists the ranges of all owners in ascending order.
    #[must_use]
    pub fn ranges(&self) -> Vec<SlotRange<'_>> {
        let ranges = self.owners.iter().flat_map(|owner| {
            owner.slots.ranges().map(move |(first, last)| SlotRange { first, last, owner })
        });
        let mut ranges: Vec<_> = ranges.collect();
        ranges.sort_unstable_by_key(|range| range.first);
        ranges
    }
}

impl Bus {
    /// Returns the present slot map.
    #[must_use]
    pub fn slot_map(&self) -> SlotMap {
        let me = self.members.me();
        let owners = self.members.iter().filter(|member| !member.slots.is_empty());
        let owner = |member: &crate::bus::member::Member| SlotOwner {
            slots: member.slots.clone(),
            primary: self.shard_node(member),
            replicas: self
                .members
                .replicas(member.id)
                .map(|replica| self.shard_node(replica))
                .filter(|replica| !replica.failed && !replica.is_loading)
                .collect(),
        };
        let target = |(slot, id): (&u16, &StoreId)| (*slot, self.shard_node(&self.members[*id]));
        let cluster_ok = self.availability.is_ok();
        let moving: SlotSet = self.migrating.keys().copied().collect();
        SlotMap {
            cluster_ok,
            migrating: self.migrating.iter().map(target).collect(),
            importing: self.importing.keys().copied().collect(),
            served: if cluster_ok { &me.slots - &moving } else { SlotSet::default() },
            ..SlotMap::new(me.id, me.primary, owners.map(owner).collect())
        }
    }

    /// Number of changes of the slot map since the start.
    #[must_use]
    pub fn slot_map_version(&self) -> u64 {
        self.slot_map_version
    }
}
