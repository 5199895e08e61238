//! Content of a Raft log entry: a command for one replicated plane, and its origin.

use crate::{auditing::AuditedRequest, planes::Command};
use access::Authorization;
use base::{HybridTime, NodeId, ProposalId};
use config::{Command::Rollout, RolloutCommand::Continue};
use consensus::LARGE_BYTES_MIN;
use membership::PROTOCOLS;
use serde::{Deserialize, Serialize};

/// First byte of an entry with a command of protocol version 1. Later protocol versions use greater values, so an older
/// build halts at such an entry with a clear error.
const FIRST_VERSION: u8 = 2;

/// Origin of an entry. It lets a node recognize its own proposals in the log, whichever leader appended them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Origin {
    /// Node that received the request.
    pub(crate) node: NodeId,
    /// Generation of that node, which tells entries of its current run from those of earlier runs.
    pub(crate) generation: HybridTime,
    /// The node's id for the proposal.
    pub(crate) proposal: ProposalId,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Entry {
    pub(crate) origin: Origin,
    pub(crate) command: Command,
    /// It is encoded after the other fields, and only if it is not empty.
    #[serde(skip)]
    pub(crate) requester: Requester,
}

/// Who has requested a command.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Requester {
    /// The user whose permissions each node checks again.
    pub(crate) authorization: Option<Authorization>,
    /// Becomes a record of the audit log when the entry is applied.
    pub(crate) audit: Option<AuditedRequest>,
}

impl Requester {
    fn non_empty(&self) -> Option<&Self> {
        (self.authorization.is_some() || self.audit.is_some()).then_some(self)
    }
}

impl Entry {
    pub(crate) fn encode(&self) -> Vec<u8> {
        // The log keeps this buffer, so it must have no spare room.
        let mut bytes = Vec::with_capacity(self.size());
        bytes.push(version(self.command.protocol()));
        let encoded = match self.requester.non_empty() {
            Some(requester) => postcard::to_extend(&(self, requester), bytes),
            None => postcard::to_extend(self, bytes),
        };
        encoded.expect("a command is plain data")
    }

    /// Whether the entry is too large to be encoded within a step.
    pub(crate) fn is_large(&self) -> bool {
        match &self.command {
            // `size` would visit each instance of the baseline.
            Command::Config(Rollout(Continue { baseline, .. })) => {
                baseline.bytes() >= LARGE_BYTES_MIN
            }
            _ => self.size() >= LARGE_BYTES_MIN,
        }
    }

    /// Size of the encoding. Finding it reads no contents.
    fn size(&self) -> usize {
        let counter = postcard::ser_flavors::Size::default();
        let size = match self.requester.non_empty() {
            Some(requester) => postcard::serialize_with_flavor(&(self, requester), counter),
            None => postcard::serialize_with_flavor(self, counter),
        };
        1 + size.expect("a command is plain data")
    }

    /// # Errors
    /// If this build does not know the entry's version, or cannot decode the entry. Disk damage is
    /// not the cause, because checksums detect it earlier.
    pub(crate) fn decode(bytes: &[u8]) -> Result<Self, String> {
        match bytes.split_first() {
            Some((found, rest)) if (FIRST_VERSION..=version(PROTOCOLS.max)).contains(found) => {
                Self::decode_fields(rest).map_err(|error| format!("log entry: {error}"))
            }
            Some((found, _)) => Err(format!(
                "log entry of version {found}, this build reads {FIRST_VERSION} to {}: start the build that wrote it",
                version(PROTOCOLS.max)
            )),
            None => Err("log entry without a version".to_owned()),
        }
    }

    fn decode_fields(bytes: &[u8]) -> postcard::Result<Self> {
        let (mut entry, rest): (Self, _) = postcard::take_from_bytes(bytes)?;
        if !rest.is_empty() {
            entry.requester = postcard::from_bytes(rest)?;
        }
        Ok(entry)
    }
}

/// First byte of an entry whose command was introduced in `protocol`.
fn version(protocol: u16) -> u8 {
    u8::try_from(u16::from(FIRST_VERSION) + protocol - 1).expect("there are few protocol versions")
}
