//! What a node says in its gossip record: its stores, and the primaries that it considers failed.

use crate::{Policy, SHARDS_MAX, ShardId, StoreName};
use base::{LogIndex, NodeId};
use serde::{Deserialize, Serialize};
use std::{collections::BTreeSet, net::IpAddr, sync::Arc};

/// Maximum size of an encoded announcement. It must fit into a gossip record.
pub const ANNOUNCEMENT_BYTES_MAX: usize = 384;
/// Maximum number of stores of a node.
pub const STORES_MAX: u8 = 32;
/// Maximum size of an encoded [`StoreSet`], at seven bits in each byte.
const SET_BYTES_MAX: usize = STORES_MAX as usize / 7 + 1;

/// The stores of one node. Addresses are only here, so a new address needs no entry in the log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeStores {
    /// Name of the cache that they belong to.
    pub cache: Arc<str>,
    /// Nodes of one zone can fail together. May be empty.
    pub zone: Arc<str>,
    /// Address for clients, if it is known.
    pub ip: Option<IpAddr>,
    /// Host name for clients. May be empty.
    pub hostname: Arc<str>,
    /// The port of each store for clients.
    pub ports: Vec<u16>,
    /// Memory limit of each store at the start of the node, in MiB.
    pub memory_mib: u32,
    /// The settings of this node. The map takes them once all nodes of the cache agree.
    pub policy: Policy,
    /// Whether the node has the setting `manual`. Its stores then follow the map only if it has
    /// their cache.
    pub has_bus: bool,
    /// Whether the number of replicas in `policy` is only the default for a new cache.
    pub keeps_replicas: bool,
}

impl NodeStores {
    /// The names of the stores, if they run on `node`.
    pub fn names(&self, node: NodeId) -> impl Iterator<Item = StoreName> + use<> {
        (1..=self.ports.len() as u8).map(move |number| StoreName { node, number })
    }

    /// The policy that this node wants for an existing cache.
    #[must_use]
    pub fn wanted_policy(&self, present: Policy) -> Policy {
        if self.keeps_replicas && present.replicas > 0 {
            return Policy { replicas: present.replicas, ..self.policy };
        }
        self.policy
    }

    pub(crate) fn memory_bytes(&self) -> u64 {
        u64::from(self.memory_mib) << 20
    }

    /// The port of the store with this number.
    #[must_use]
    pub fn port(&self, number: u8) -> Option<u16> {
        self.ports.get(usize::from(number).checked_sub(1)?).copied()
    }

    /// Whether the stores fit into an announcement, together with the longest failure report.
    #[must_use]
    pub fn fit(&self) -> bool {
        let failures = Failures::new(LogIndex(u64::MAX), &BTreeSet::from([SHARDS_MAX - 1]));
        let unfit = (1..=STORES_MAX).collect();
        let longest =
            Announcement { stores: Some(self.clone()), failures, unfit, ..Announcement::default() };
        self.ports.len() <= STORES_MAX.into() && longest.encode().len() <= ANNOUNCEMENT_BYTES_MAX
    }
}

/// Some of the stores of one node, by their numbers from 1 to [`STORES_MAX`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoreSet(u64);

impl StoreSet {
    /// Whether the set has the store with this number.
    #[must_use]
    pub fn contains(self, number: u8) -> bool {
        number <= STORES_MAX && self.0 & 1 << number != 0
    }

    pub(crate) fn is_empty(self) -> bool {
        self.0 == 0
    }
}

impl FromIterator<u8> for StoreSet {
    fn from_iter<I: IntoIterator<Item = u8>>(numbers: I) -> Self {
        Self(numbers.into_iter().fold(0, |bits, number| bits | 1 << number))
    }
}

/// A set of shards, with one bit for each.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct ShardBits(Vec<u8>);

impl ShardBits {
    pub(crate) fn contains(&self, id: ShardId) -> bool {
        self.0.get(usize::from(id / 8)).is_some_and(|byte| byte & 1 << (id % 8) != 0)
    }
}

impl FromIterator<ShardId> for ShardBits {
    fn from_iter<I: IntoIterator<Item = ShardId>>(ids: I) -> Self {
        let mut bits = Vec::new();
        for id in ids {
            bits.resize(bits.len().max(usize::from(id / 8) + 1), 0);
            bits[usize::from(id / 8)] |= 1 << (id % 8);
        }
        Self(bits)
    }
}

/// The failure reports of one voter.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Failures {
    /// Version of the voter's map. The reports are about the epochs in that map.
    version: LogIndex,
    bits: ShardBits,
}

impl Failures {
    pub(crate) fn new(version: LogIndex, shards: &BTreeSet<ShardId>) -> Self {
        if shards.is_empty() {
            return Self::default();
        }
        Self { version, bits: shards.iter().copied().collect() }
    }

    /// Whether the voter reports this epoch of the shard, or a later one.
    pub(crate) fn contains(&self, id: ShardId, epoch: LogIndex) -> bool {
        self.version >= epoch && self.bits.contains(id)
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Announcement {
    pub(crate) stores: Option<NodeStores>,
    pub(crate) is_leaving: bool,
    pub(crate) failures: Failures,
    /// See [`crate::NodeView::unfit`].
    pub(crate) unfit: StoreSet,
    /// See the module `rejoin`.
    pub(crate) withholds_spares: bool,
    /// The stores without [`crate::DiskRoom::Ample`]. If there are any, they follow the other
    /// fields.
    #[serde(skip)]
    pub(crate) short_of_room: StoreSet,
}

impl Announcement {
    /// A node that has nothing to say announces no bytes.
    pub(crate) fn encode(&self) -> Vec<u8> {
        if *self == Self::default() {
            return Vec::new();
        }
        let bytes = postcard::to_extend(self, Vec::new()).expect("an announcement is plain data");
        // `NodeStores::fit` reserves no space for this hint, because all releases must agree on it.
        if self.short_of_room.is_empty() || bytes.len() + SET_BYTES_MAX > ANNOUNCEMENT_BYTES_MAX {
            return bytes;
        }
        postcard::to_extend(&self.short_of_room, bytes).expect("a set is plain data")
    }

    /// Later versions may append fields. Bytes that cannot be read count as a node without stores.
    pub(crate) fn decode(bytes: &[u8]) -> Self {
        match postcard::take_from_bytes::<Self>(bytes) {
            Ok((head, rest)) if head.stores.as_ref().is_none_or(NodeStores::fit) => {
                Self { short_of_room: postcard::from_bytes(rest).unwrap_or_default(), ..head }
            }
            Ok(_) | Err(_) => Self::default(),
        }
    }
}
