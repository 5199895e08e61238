//! Log compaction, and snapshots for followers that need compacted entries.

use super::{
    Raft,
    memory_log::{Mark, cost},
    wire::{SnapshotMeta, encode},
};
use crate::{Output, protocol::Protocol, replica::FIRST_SNAPSHOT_INDEX};
use base::{LogIndex, NodeId};
use raft::{SnapshotStatus, StateRole, eraftpb::Snapshot};
use std::collections::{BTreeMap, BTreeSet};

/// A diverged follower can request a snapshot with an index beyond the leader's log. The leader
/// fills the gap with empty entries, but only if no more than this many are needed.
const FILL_ENTRIES_MAX: u64 = 4096;

#[derive(Debug, Default)]
pub(crate) struct Snapshots {
    /// Peers for which `SnapshotWanted` was emitted.
    requested: BTreeSet<NodeId>,
    /// Leader whose log differs from that of this node, and the first differing index. The next
    /// snapshot from this leader replaces the state of this node.
    pub(crate) replaced: Option<(NodeId, LogIndex)>,
}

impl Raft {
    pub(crate) fn compact_through(&mut self, checkpoint: u64) {
        let log = self.raw.store();
        let (extent, sizes) = ((log.start().index, log.bytes()), log.from(0).map(cost));
        let sent = log.ready.values().map(|meta| meta.index);
        let through = self.replica.compaction_point(extent, sizes, checkpoint, sent);
        if through > log.start().index {
            let meta = self.meta_at(through).expect("the log holds what is compacted now");
            self.replica.compact(through, meta.members.clone(), encode(&meta));
            self.raw.mut_store().compact(meta);
        }
    }

    /// Snapshot metadata for `index`. `None` if the index is compacted or beyond the end of the
    /// log.
    fn meta_at(&self, index: u64) -> Option<SnapshotMeta> {
        let Mark { term, checksum } = self.raw.store().mark_at(index)?;
        let members = self.replica.members_at(index)?;
        Some(SnapshotMeta { index, term, members: members.clone(), checksum })
    }

    pub(crate) fn request_snapshots(&mut self) {
        for to in self.raw.store().take_wanted() {
            if self.snapshots.requested.insert(to) {
                self.replica.outputs.push_back(Output::SnapshotWanted { to });
            }
        }
    }

    /// Requests a snapshot from a leader whose log differs. The engine adds the request to its next
    /// reply to the leader. The snapshot must include everything applied here, because the applied
    /// index never decreases.
    pub(crate) fn request_snapshot_from(&mut self, leader: NodeId, index: u64) {
        self.snapshots.replaced = Some((leader, LogIndex(index)));
        let raft = &mut self.raw.raft;
        raft.pending_request_snapshot = raft.raft_log.committed.max(1);
    }

    /// Handles followers that request a snapshot beyond this leader's commit index, because they
    /// have applied different entries.
    ///
    /// If the other voters, which have no such request, are not a majority, then this leader is the
    /// node that has diverged. It steps down, so that one of the requesting followers can lead.
    /// Otherwise it appends empty entries until its snapshot reaches the requested index.
    pub(crate) fn help_diverged_followers(&mut self) {
        if !self.is_leader() {
            return;
        }
        let log = &self.raw.raft.raft_log;
        let (committed, last) = (log.committed, log.last_index());
        let wanted: BTreeMap<NodeId, u64> = self
            .raw
            .raft
            .prs()
            .iter()
            .filter(|(_, known)| known.pending_request_snapshot > committed)
            .map(|(id, known)| (NodeId(*id), known.pending_request_snapshot))
            .collect();
        let Some(most) = wanted.values().max() else { return };
        if !self.replica.members().is_majority(|voter| !wanted.contains_key(&voter)) {
            return self.end_term();
        }
        if most.saturating_sub(last) <= FILL_ENTRIES_MAX {
            for _ in last..*most {
                // Fails during a leadership transfer. The next leader then appends the entries.
                let _ = self.raw.propose(Vec::new(), Vec::new());
            }
        }
    }

    pub(crate) fn offer_snapshot(&mut self, to: NodeId, index: LogIndex) {
        let mut index = index.0;
        if self.raw.store().start().index == FIRST_SNAPSHOT_INDEX {
            // Tables that were never written correspond to the initial snapshot.
            index = index.max(FIRST_SNAPSHOT_INDEX);
        }
        let wanted =
            self.raw.raft.prs().get(to.0).map_or(0, |known| known.pending_request_snapshot);
        let usable = (wanted..=self.replica.applied).contains(&index)
            && self.raw.raft.state == StateRole::Leader;
        match self.meta_at(index).filter(|_| usable) {
            Some(meta) => {
                self.raw.mut_store().ready.insert(to, meta);
                if self.raw.raft.prs().get(to.0).is_some() {
                    self.raw.raft.send_append(to.0);
                }
            }
            // The snapshot is unusable, for example because its index is below the one that the
            // follower requested, or this node no longer leads. The engine requests another
            // snapshot if needed.
            None => self.end_transfer(to, false),
        }
    }

    pub(crate) fn end_transfer(&mut self, to: NodeId, ok: bool) {
        self.snapshots.requested.remove(&to);
        self.raw.mut_store().ready.remove(&to);
        let status = if ok { SnapshotStatus::Finish } else { SnapshotStatus::Failure };
        self.raw.report_snapshot(to.0, status);
    }

    /// Drops all transfers, because only a leader sends snapshots.
    pub(crate) fn clear_transfers(&mut self) {
        self.snapshots.requested.clear();
        self.raw.mut_store().ready.clear();
    }

    /// Handles a snapshot that the engine has accepted. The driver has already staged its rows.
    pub(crate) fn take_snapshot(&mut self, snapshot: Snapshot) {
        let meta = SnapshotMeta::from_engine(&snapshot);
        if let Some((leader, index)) = self.snapshots.replaced.take() {
            let applied = LogIndex(self.replica.applied);
            self.replica.outputs.push_back(Output::LogReplaced { leader, index, applied });
        }
        self.replica.install(meta.index, meta.members.clone(), encode(&meta));
        self.raw.mut_store().restart(meta);
    }
}
