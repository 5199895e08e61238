//! Digests: short checksums that show whether two nodes hold the same records.
//!
//! A digest is a sum over the states of all records, so each change updates it incrementally.
//! Tombstones are excluded, because nodes drop them at different times. Hidden records are
//! excluded, because hiding is a local decision.

use crate::{Version, key::KeyHash};
use alloc::{boxed::Box, collections::BTreeMap, vec::Vec};
use base::NodeId;
use serde::{Deserialize, Serialize};

/// Number of buckets into which the records of one owner are divided to locate differences.
pub const BUCKETS_COUNT: usize = 256;

/// Checksum of all records of one owner, as known to one node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Summary {
    /// Owner of the records.
    pub owner: NodeId,
    /// Number of records.
    pub count: u64,
    /// Wrapping sum of the hashes of all states.
    pub sum: u64,
}

/// A set of buckets of one owner.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct BucketSet([u64; BUCKETS_COUNT / 64]);

impl BucketSet {
    pub(crate) fn insert(&mut self, bucket: usize) {
        self.0[bucket / 64] |= 1 << (bucket % 64);
    }

    pub(crate) fn contains(&self, bucket: usize) -> bool {
        self.0[bucket / 64] & (1 << (bucket % 64)) != 0
    }

    /// Number of buckets in the set.
    #[must_use]
    pub fn len(&self) -> usize {
        self.0.iter().map(|word| word.count_ones() as usize).sum()
    }

    /// Whether the set is empty.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }
}

/// Bucket checksums of one owner.
#[derive(Clone, Debug)]
struct Sums {
    count: u64,
    buckets: Box<[u64; BUCKETS_COUNT]>,
}

/// Bucket checksums of all owners.
#[derive(Debug, Default)]
pub(crate) struct Digests {
    owners: BTreeMap<NodeId, Sums>,
}

impl Digests {
    pub(crate) fn add(&mut self, hash: KeyHash, version: Version) {
        let owner = self.owners.entry(version.incarnation.node);
        let sums =
            owner.or_insert_with(|| Sums { count: 0, buckets: Box::new([0; BUCKETS_COUNT]) });
        sums.count += 1;
        let bucket = &mut sums.buckets[hash.bucket()];
        *bucket = bucket.wrapping_add(hash.item(version));
    }

    pub(crate) fn remove(&mut self, hash: KeyHash, version: Version) {
        let owner = version.incarnation.node;
        let sums = self.owners.get_mut(&owner).expect("a removed state was added before");
        sums.count -= 1;
        let bucket = &mut sums.buckets[hash.bucket()];
        *bucket = bucket.wrapping_sub(hash.item(version));
        if sums.count == 0 {
            self.owners.remove(&owner);
        }
    }

    pub(crate) fn owners(&self) -> impl Iterator<Item = NodeId> {
        self.owners.keys().copied()
    }

    pub(crate) fn summaries(&self) -> Vec<Summary> {
        self.owners.keys().filter_map(|owner| self.summary(*owner)).collect()
    }

    pub(crate) fn summary(&self, owner: NodeId) -> Option<Summary> {
        let sums = self.owners.get(&owner)?;
        let sum = sums.buckets.iter().fold(0u64, |sum, bucket| sum.wrapping_add(*bucket));
        Some(Summary { owner, count: sums.count, sum })
    }

    /// Returns one checksum per bucket, or nothing if this owner has no records.
    pub(crate) fn buckets(&self, owner: NodeId) -> Vec<u64> {
        self.owners.get(&owner).map(|sums| sums.buckets.to_vec()).unwrap_or_default()
    }

    /// Returns the buckets in which another node's checksums differ from the local ones.
    pub(crate) fn differing(&self, owner: NodeId, theirs: &[u64]) -> BucketSet {
        let ours = self.owners.get(&owner).map(|sums| &sums.buckets);
        let mut differing = BucketSet::default();
        for bucket in 0..BUCKETS_COUNT {
            let ours = ours.map_or(0, |sums| sums[bucket]);
            if theirs.get(bucket).copied().unwrap_or(0) != ours {
                differing.insert(bucket);
            }
        }
        differing
    }
}
