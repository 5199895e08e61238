//! Content of a Raft log entry: a command for one replicated plane, and its origin.

use crate::{auditing::AuditedRequest, planes::Command};
use access::Authorization;
use base::{HybridTime, NodeId, ProposalId};
use edge::{CONDITIONS_PROTOCOL, Condition};
use serde::{Deserialize, Serialize};

/// Origin of an entry. It lets a node recognize its own proposals in the log, whichever leader
/// appended them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Origin {
    /// Node that received the request.
    pub(crate) node: NodeId,
    /// Generation of that node, which tells entries of its current run from those of earlier runs.
    pub(crate) generation: HybridTime,
    /// The node's id for the proposal.
    pub(crate) proposal: ProposalId,
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Entry {
    pub(crate) origin: Origin,
    pub(crate) command: Command,
    /// Protocol version of the format in which the command was written.
    pub(crate) protocol: u16,
    pub(crate) requester: Requester,
}

/// Who has requested a command.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Requester {
    /// The user whose permissions each node checks again.
    pub(crate) authorization: Option<Authorization>,
    /// Becomes a record of the audit log when the entry is applied.
    pub(crate) audit: Option<AuditedRequest>,
    /// What must hold when the entry is applied. [`crate::format`] stores them after the requester.
    #[serde(skip)]
    pub(crate) conditions: Vec<Condition>,
}

impl Requester {
    /// Protocol version of an entry with this requester, if its command has the given one.
    pub(crate) fn protocol_with(&self, command_protocol: u16) -> u16 {
        if self.conditions.is_empty() {
            command_protocol
        } else {
            command_protocol.max(CONDITIONS_PROTOCOL)
        }
    }
}
