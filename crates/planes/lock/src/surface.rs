//! Inputs and outputs of the lock plane.

use crate::{Command, Outcome, Reply, Request, Requester, View};
use base::{ConnectionId, RequestId, Row};
use std::sync::Arc;

/// Input of the state machine, except for committed commands.
#[derive(Clone, Debug, PartialEq)]
pub enum Input {
    /// A client request. The plane answers with one `Reply`, or with one `Propose`. The node sends
    /// the outcome of a proposed command to the client. If the outcome is `None`, the request waits
    /// in the queue, and a `Reply` follows later.
    Request {
        from: ConnectionId,
        /// Id of the request, unique on this connection.
        id: RequestId,
        request: Request,
    },
    /// The node has answered this request with `Unavailable`, because the proposal was lost or its
    /// outcome is unknown. The client receives no further reply.
    Unanswered {
        requester: Requester,
        /// Whether the proposal may still be committed.
        maybe_written: bool,
    },
    /// A connection was closed. Its requests leave their queues.
    Closed(ConnectionId),
    /// Whether this node is the leader. Must be sent after every change.
    Leads(bool),
    /// A command was just applied. New leases and waiting times count from now.
    Applied,
    /// A batch of rows, in any order. Only at start or while a snapshot is installed.
    Restore(Vec<Row>),
    /// Discards the replicated state, before a snapshot is loaded. Readers keep their views until
    /// `Restored`.
    Reset,
    /// All rows have been restored.
    Restored,
    /// The deadline has passed.
    Wake,
}

/// Output of the plane, see [`plane::Output`].
pub type Output = plane::Output<Command, Reply, ViewUpdate>;

/// Result of applying a command. The outcome is `None` if the request now waits in the queue; an
/// `Output::Reply` follows later.
pub type Applied = plane::Applied<Option<Outcome>>;

#[derive(Clone, Debug, PartialEq)]
pub enum ViewUpdate {
    /// Replace the view of a held lock.
    Held(Arc<View>),
    /// Remove the view of a free lock.
    Free(Arc<str>),
}
