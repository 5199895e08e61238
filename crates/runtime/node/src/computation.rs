//! Work of the planes that reads a whole service or all listeners. A worker does it, on immutable
//! values that a step has taken.
//!
//! The planes limit its amount: one computation for each rollout, and one for each reply to a
//! running comparison of nodes.

use crate::planes::Planes;
use base::Now;

/// Result of `Output::Compute`.
#[derive(Clone, Debug, PartialEq)]
pub enum Computed {
    Comparison(naming::Comparison),
    Rollout(config::RolloutDecision),
}

impl Planes {
    pub(crate) fn computed(&mut self, now: Now, result: Computed) {
        match result {
            Computed::Comparison(it) => self.naming.step(now, naming::Input::Compared(it)),
            Computed::Rollout(it) => self.config.step(now, config::Input::Decided(it)),
        }
    }
}
