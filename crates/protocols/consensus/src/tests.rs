//! Tests of Raft groups on a simulated network with simulated disks.

use crate::*;
use base::{
    Duration, LogIndex, LogWrite, MemberChange, NodeId, Now, ProposalId, RecoveredLog, RequestId,
};
use world::World;

mod bytes;
mod copies;
mod formats;
mod groups;
mod safety;
mod scripts;
mod survivor;
mod world;
