//! Hook for all inputs and outputs between a host and its node. Simulators use it to inject faults.

use base::Now;
use node::{Input, Node, Output};

/// Stands between a host and its node. The default methods pass everything on unchanged. Other
/// implementations can change, drop, delay or add inputs and outputs.
pub trait Interceptor: Send {
    /// Steps the node with this input.
    fn step(&mut self, node: &mut Node, now: Now, input: Input) {
        node.step(now, input);
    }

    /// Returns the next output for the host. `None` ends the batch of outputs.
    fn poll(&mut self, node: &mut Node) -> Option<Output> {
        node.poll()
    }
}

pub(crate) struct PassThrough;

impl Interceptor for PassThrough {}
