//! Common types of all planes: their outputs, and the result of applying a command.
//!
//! A plane is the state machine of one feature of the server: `naming`, `config`, `access`, `lock`,
//! `membership` or `shards`. `node` carries out the outputs of every plane with the same code. Only
//! [`Output::Effect`] differs from plane to plane.
#![forbid(unsafe_code)]

pub mod limits;
mod outbox;
mod quota;
mod watchers;
mod work_budget;

pub use outbox::Outbox;
pub use quota::Usage;
pub use watchers::{NamePattern, PATTERNS_MAX, PATTERNS_PER_CONNECTION_MAX, Watchers};
pub use work_budget::{WORK_PER_WAKE, WorkBudget};

use base::{ConnectionId, RequestId, Row};
use journal::{Kind, Subject};
use std::convert::Infallible;

/// Output of a plane. The node carries out outputs immediately and in order.
///
/// `Effect` is the type of the outputs that only this plane has.
#[derive(Clone, Debug, PartialEq)]
pub enum Output<Command, Reply, View, Effect = Infallible> {
    /// Propose a command on behalf of a client, and report its outcome to the client.
    Propose {
        /// Connection of the client.
        to: ConnectionId,
        /// Id of the client's request.
        id: RequestId,
        /// The change to replicate through Raft.
        command: Command,
    },
    /// Propose a command without a client. The proposal can be lost, so the plane must either
    /// repeat it or tolerate the loss.
    ProposeInternal(Command),
    /// Reply to a request.
    Reply {
        /// Connection of the client.
        to: ConnectionId,
        /// Id of the client's request.
        id: RequestId,
        /// Reply for the client.
        reply: Reply,
    },
    /// Update the published views, before any later output is carried out.
    Publish(View),
    /// Record an event in the journal.
    Event(Kind, Subject),
    /// Stop the node for this reason, because the plane's state is unreadable or contradictory.
    Halt(String),
    /// Carry out an effect that only this plane has.
    Effect(Effect),
}

/// Result of applying a committed command.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Applied<Outcome, R = Row> {
    /// Outcome of the command, the same on every node.
    pub outcome: Outcome,
    /// Rows that the command changed in the state tables, to be stored on disk.
    pub rows: Vec<R>,
}

impl<Outcome, R> Applied<Outcome, R> {
    /// Converts the outcome and the rows.
    pub fn map<O, S: From<R>>(self, convert: impl FnOnce(Outcome) -> O) -> Applied<O, S> {
        Applied {
            outcome: convert(self.outcome),
            rows: self.rows.into_iter().map(S::from).collect(),
        }
    }
}
