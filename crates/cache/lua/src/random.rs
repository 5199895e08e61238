//! Random numbers of scripts: the POSIX generator `drand48`, so that a seed gives the same numbers
//! as in Redis.

/// State of the generator.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Random48(u64);

const MASK: u64 = (1 << 48) - 1;

impl Random48 {
    pub fn new(seed: u32) -> Self {
        Self((u64::from(seed) << 16) | 0x330e)
    }

    /// Creates a generator with the next seed.
    pub fn fork(&mut self) -> Self {
        self.next();
        Self::new((self.0 >> 16) as u32)
    }

    /// Returns a number from 0 to below 1, with 31 random bits.
    pub fn next(&mut self) -> f64 {
        self.0 = self.0.wrapping_mul(0x0005_deec_e66d).wrapping_add(0xb) & MASK;
        let number = (self.0 >> 17) % 0x7fff_ffff;
        number as f64 / f64::from(0x7fff_ffff)
    }
}
