//! Random source for salts, ids, keys and pauses.

use crate::mutex::{Mutex, lock};
use base::Rng;

/// It has its own lock, so that sessions need not wait for the node.
pub(crate) struct Random(Mutex<Rng>);

impl Random {
    pub(crate) fn new(rng: Rng) -> Self {
        Self(Mutex::new(rng))
    }

    pub(crate) fn draw<T>(&self, draw: impl FnOnce(&mut Rng) -> T) -> T {
        draw(&mut lock(&self.0))
    }
}
