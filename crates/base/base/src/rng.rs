//! Randomness as a value: one seeded generator per node, forked for each component.

use rand_chacha::{
    ChaCha12Rng,
    rand_core::{RngCore, SeedableRng},
};

/// A ChaCha generator, suitable for tokens and passwords. The 32-byte seed comes from the operating
/// system, or in `sim` from the seed of the run, so that runs are repeatable.
#[derive(Clone, Debug)]
pub struct Rng(ChaCha12Rng);

impl Rng {
    /// Creates a generator from a seed.
    #[must_use]
    pub fn from_seed(seed: [u8; 32]) -> Self {
        Self(ChaCha12Rng::from_seed(seed))
    }

    /// Creates an independent generator for a component, so that its draws do not affect others.
    #[must_use]
    pub fn fork(&mut self) -> Self {
        let mut seed = [0; 32];
        self.0.fill_bytes(&mut seed);
        Self::from_seed(seed)
    }

    /// Returns a uniformly distributed number.
    pub fn next_u64(&mut self) -> u64 {
        self.0.next_u64()
    }

    /// Returns a uniformly distributed number below `limit`.
    ///
    /// # Panics
    /// If `limit` is zero.
    pub fn below(&mut self, limit: u64) -> u64 {
        assert!(limit > 0, "`limit` must not be zero");
        // Lemire's method without the rejection step. The bias is below 2^-32 for the small limits
        // used here.
        ((u128::from(self.0.next_u64()) * u128::from(limit)) >> 64) as u64
    }

    /// Fills `bytes` with random values.
    pub fn fill(&mut self, bytes: &mut [u8]) {
        self.0.fill_bytes(bytes);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn same_seed_gives_same_numbers() {
        let mut a = Rng::from_seed([7; 32]);
        let mut b = Rng::from_seed([7; 32]);
        let (mut fork_a, mut fork_b) = (a.fork(), b.fork());
        fork_a.next_u64();
        assert_eq!(a.next_u64(), b.next_u64(), "drawing from a fork must not shift its parent");
        fork_b.next_u64();
        assert_eq!(fork_a.next_u64(), fork_b.next_u64());
        assert!((0..1000).all(|_| a.below(3) < 3));
    }
}
