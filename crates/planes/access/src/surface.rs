//! Inputs and outputs of [`Access`](crate::Access).

use crate::{Command, Outcome, Reply, Request, View};
use base::{ConnectionId, RequestId, Row};
use std::sync::Arc;

#[derive(Clone, Debug, PartialEq)]
pub enum Input {
    /// A client request. The plane emits either one `Reply` or one `Propose`. After a `Propose`,
    /// the node sends the outcome of the proposal to the client.
    Request {
        from: ConnectionId,
        /// Unique within the connection.
        id: RequestId,
        request: Request,
    },
    /// Load one batch of rows of the state tables, at start or from a snapshot. A new view is
    /// published after each batch.
    Restore(Vec<Row>),
    /// Clear the state. The rows of a snapshot follow as `Restore`.
    Reset,
    /// The deadline has passed.
    Wake,
}

/// Output of the plane, see [`plane::Output`]. `Publish` replaces the whole view.
pub type Output = plane::Output<Command, Reply, Arc<View>>;

pub type Applied = plane::Applied<Outcome>;
