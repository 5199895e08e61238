//! Tests of what only Raft has. `crate::tests::contract` has the tests for all engines.

use super::{Message, MessageKind, Raft, wire};
use crate::{
    Consensus, Error, Input, Members, MessageFault, Output, Settings, WriteId,
    tests::world::{self, World},
};
use base::{
    Duration, Engine, LogIndex, LogWrite, MemberChange, NodeId, Now, ProposalId, RecoveredLog,
    RequestId,
};

mod batches;
mod bytes;
mod copies;
mod formats;
pub(crate) mod scripts;
