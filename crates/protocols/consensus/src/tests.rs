//! Tests of groups on a simulated network with simulated disks.

use crate::*;
use base::{Duration, Engine, LogIndex, MemberChange, NodeId, ProposalId, RecoveredLog, RequestId};
use world::World;

mod bulk_lanes;
mod contract;
mod evidence;
mod scripts;
mod search;
mod untrusted;
pub(crate) mod world;
