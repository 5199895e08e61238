//! Location of a key in a table, computed from the hash of the key.

use base::Rng;
use siphasher::sip::SipHasher13;
use std::hash::Hasher;

/// Number of hash bits in `Location::position`. A `SCAN` cursor consists of these bits and 14 bits
/// for the slot. It must stay below 2^53, so that JavaScript clients can represent it exactly.
pub(crate) const POSITION_BITS: u32 = 38;

/// Hash function with a random secret. Clients cannot find colliding keys, because they do not know
/// the secret.
#[derive(Clone, Copy, Debug)]
pub(crate) struct KeyHasher(u64, u64);

impl KeyHasher {
    pub fn new(rng: &mut Rng) -> Self {
        Self(rng.next_u64(), rng.next_u64())
    }

    pub fn locate(&self, key: &[u8]) -> Location {
        let mut hasher = SipHasher13::new_with_keys(self.0, self.1);
        hasher.write(key);
        let hash = hasher.finish();
        Location { position: hash >> (64 - POSITION_BITS), tag: hash as u8 }
    }
}

/// Hash of a key, in two independent parts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Location {
    /// High bits of the hash. They select the segment of the table that holds the key.
    pub(crate) position: u64,
    /// Lowest byte of the hash. A lookup compares it first, and compares the whole key only if this
    /// byte matches.
    pub(crate) tag: u8,
}
