//! Unit and property tests of the core.

mod clock_ahead;
mod cluster;
mod connected;
mod convergence;
mod forward;
mod laws;
mod network;
mod orders;
mod pace;
mod scripts;
mod siblings;
mod single_node;
mod storm;

use crate::Key;
use base::NodeId;

impl Key for u8 {
    fn bytes(&self, sink: &mut dyn FnMut(&[u8])) {
        sink(&[*self]);
    }

    fn connected_node(&self) -> Option<NodeId> {
        None
    }
}

impl Key for u64 {
    fn bytes(&self, sink: &mut dyn FnMut(&[u8])) {
        sink(&self.to_le_bytes());
    }

    fn connected_node(&self) -> Option<NodeId> {
        None
    }
}
