//! Gives each read request that the leader's engine receives a context of its own.
//!
//! The engine (0.7.0) queues requests by their context, and a majority of heartbeat replies with
//! one context confirms that request *and all before it*. That is sound only if no context is
//! queued twice. Otherwise a late reply to the first request confirms reads that arrived between
//! the two, although the leader may have been replaced by then (etcd issue 20418).
//!
//! The name of a round does not suffice, because its node repeats it, and so can the network. So
//! the leader appends a number to the name, and cuts it off the answer.

use crate::reads::RoundName;

#[derive(Debug, Default)]
pub(super) struct ReadRequests {
    /// It starts anew after a restart, because the engine ignores the replies of earlier terms.
    last_number: u64,
}

impl ReadRequests {
    /// The context for one request of the round with this name.
    pub(super) fn context_for(&mut self, name: &[u8]) -> Vec<u8> {
        self.last_number += 1;
        [name, &self.last_number.to_le_bytes()].concat()
    }
}

/// The name of the round in a context, which may or may not have a number.
pub(super) fn round_name(context: &[u8]) -> &[u8] {
    context.get(..size_of::<RoundName>()).unwrap_or(context)
}
