//! Gives `server` access to the addresses from which users have logged in, so that they survive a restart.

use crate::{Host, mutex::lock};
use access::KnownAddresses;
use base::Now;
use node::Node;
use std::sync::Arc;

impl Host {
    /// The known addresses. The `Arc` is the same until they change.
    #[must_use]
    pub fn known_addresses(&self, now: Now) -> Arc<KnownAddresses> {
        self.with_node(now, Node::known_addresses)
    }

    /// Takes over the known addresses from before a restart. Call it before the first client connects.
    pub fn restore_known_addresses(&self, now: Now, known: Arc<KnownAddresses>) {
        lock(&self.node).node.restore_known_addresses(known);
        // Another thread may have queued an input meanwhile, and relies on the lock holder to process it.
        self.run(now, &[]);
    }
}
