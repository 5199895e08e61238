//! Conversions between members and the types of the `raft` crate.

use crate::Members;
use base::{MemberChange, NodeId};
use raft::eraftpb::{ConfChangeSingle, ConfChangeType, ConfState};

/// Converts a change to the type of the engine.
pub(crate) fn conf_change(change: MemberChange) -> ConfChangeSingle {
    let mut single = ConfChangeSingle { node_id: change.node().0, ..Default::default() };
    single.set_change_type(match change {
        MemberChange::AddVoter(_) => ConfChangeType::AddNode,
        MemberChange::AddLearner(_) => ConfChangeType::AddLearnerNode,
        MemberChange::Remove(_) => ConfChangeType::RemoveNode,
    });
    single
}

/// Encodes the changes as a protobuf `ConfChangeV2`, which the engine parses when a change is
/// proposed. The bytes are always built here, so the protobuf parser never sees bytes from a peer
/// or a disk. Format: `changes = 2 { change_type = 1, node_id = 2 }`.
pub(crate) fn conf_change_bytes(changes: &[MemberChange]) -> Vec<u8> {
    let mut bytes = Vec::new();
    for change in changes {
        let kind = match change {
            MemberChange::AddVoter(_) => 0,
            MemberChange::Remove(_) => 1,
            MemberChange::AddLearner(_) => 2,
        };
        let mut single = vec![0x08, kind, 0x10];
        let mut id = change.node().0;
        while id >= 0x80 {
            single.push(id as u8 | 0x80);
            id >>= 7;
        }
        single.push(id as u8);
        bytes.push(0x12);
        bytes.push(single.len() as u8);
        bytes.extend(single);
    }
    bytes
}

impl Members {
    pub(crate) fn from_state(state: &ConfState) -> Self {
        let ids = |ids: &[u64]| {
            let mut ids: Vec<_> = ids.iter().copied().map(NodeId).collect();
            ids.sort_unstable();
            ids
        };
        Self {
            voters: ids(&state.voters),
            learners: ids(&state.learners),
            voters_outgoing: ids(&state.voters_outgoing),
            learners_next: ids(&state.learners_next),
            auto_leave: state.auto_leave,
        }
    }

    pub(crate) fn state(&self) -> ConfState {
        let ids = |ids: &[NodeId]| ids.iter().map(|id| id.0).collect::<Vec<_>>();
        ConfState {
            voters: ids(&self.voters),
            learners: ids(&self.learners),
            voters_outgoing: ids(&self.voters_outgoing),
            learners_next: ids(&self.learners_next),
            auto_leave: self.auto_leave,
            ..ConfState::default()
        }
    }
}
