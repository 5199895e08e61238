//! Record keys, and their hashes for digests.

use crate::{BUCKETS_COUNT, Version};
use alloc::{string::String, vec::Vec};
use base::NodeId;
use core::hash::Hasher;
use siphasher::sip::SipHasher13;

/// Expected maximum length of a key in bytes. A longer one costs another allocation.
const KEY_BYTES: usize = 256;

/// Identifies a record on every node.
pub trait Key: Ord + Clone {
    /// Feeds the canonical bytes of the key to `sink`, for hashing. Equal keys must give the same
    /// bytes on all nodes and in all versions of the program, and different keys different bytes.
    fn bytes(&self, sink: &mut dyn FnMut(&[u8]));

    /// The node that the client is connected to, or `None` if the client may contact any node.
    fn connected_node(&self) -> Option<NodeId>;

    /// Whether both records describe the same thing, so that one can replace the other. Siblings
    /// are adjacent in key order.
    fn is_sibling(&self, _other: &Self) -> bool {
        false
    }
}

/// A string key is not tied to a node: the client that writes the record may contact any node.
impl Key for String {
    fn bytes(&self, sink: &mut dyn FnMut(&[u8])) {
        sink(self.as_bytes());
    }

    fn connected_node(&self) -> Option<NodeId> {
        None
    }
}

/// Hash of a key. Selects its bucket in the digests.
#[derive(Clone, Copy, Debug)]
pub(crate) struct KeyHash {
    hash: u64,
}

impl KeyHash {
    pub(crate) fn of<K: Key>(key: &K) -> Self {
        // Hashing many short pieces takes longer than joining them first.
        let mut bytes = Vec::with_capacity(KEY_BYTES);
        key.bytes(&mut |piece| bytes.extend_from_slice(piece));
        let mut hasher = SipHasher13::new();
        hasher.write(&bytes);
        Self { hash: hasher.finish() }
    }

    pub(crate) fn bucket(self) -> usize {
        (self.hash >> 32) as usize % BUCKETS_COUNT
    }

    /// Hash of this key together with a version. A bucket's checksum is the sum of these hashes.
    pub(crate) fn item(self, version: Version) -> u64 {
        let mut hasher = SipHasher13::new_with_keys(self.hash, version.incarnation.at.0);
        // Uses little-endian bytes, because hashing an integer directly depends on the byte order
        // of the machine.
        hasher.write(&version.incarnation.node.0.to_le_bytes());
        hasher.write(&version.seq.to_le_bytes());
        hasher.finish()
    }
}
