//! Compaction, and snapshots for nodes that need compacted entries.

use super::{Entry, Log, Snapshot, Stamp, records::snapshot_record};
use crate::{
    Output,
    replica::{FIRST_SNAPSHOT_INDEX, Replica},
    settings::TICKS_PER_HEARTBEAT,
};
use base::{LogIndex, NodeId};

/// Progress of a snapshot for another node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Transfer {
    /// The driver opens a read view of the tables.
    Opening,
    /// The driver sends the snapshot with this index.
    Sending(u64),
    /// No further snapshot is opened for this many ticks, so that the receiver can install the last
    /// one.
    ///
    /// The pause begins when the last piece is queued. On a slow link, it can end before that piece
    /// arrives, and the snapshot is then sent again.
    Pausing(usize),
}

impl<S: Stamp> Log<S> {
    /// `None` if the index is compacted or not applied.
    fn snapshot_at(&self, replica: &Replica, index: u64) -> Option<Snapshot<S>> {
        let members = replica.members_at(index).filter(|_| index <= self.applied)?.clone();
        let covered = self.from(0).take_while(|(at, _)| *at <= index);
        let stamp = covered.map(|(_, entry)| entry.stamp).fold(self.start.stamp, S::max);
        Some(Snapshot { index, stamp, members })
    }

    pub(crate) fn compact(&mut self, replica: &mut Replica, checkpoint: LogIndex) {
        let sizes = self.entries.iter().map(|entry| entry.content.cost());
        let sent = self.transfers.values().filter_map(|transfer| match transfer {
            Transfer::Sending(index) => Some(*index),
            Transfer::Opening | Transfer::Pausing(_) => None,
        });
        let (extent, limit) = ((self.start.index, self.bytes), checkpoint.0.min(self.applied));
        let through = replica.compaction_point(extent, sizes, limit, sent);
        if through <= self.start.index {
            return;
        }
        let snapshot = self.snapshot_at(replica, through).expect("the log holds this index");
        for entry in self.entries.drain(..(through - self.start.index) as usize) {
            self.bytes -= entry.content.cost();
        }
        self.changes = self.changes.split_off(&(through + 1));
        replica.compact(through, snapshot.members.clone(), snapshot_record(&snapshot, &[]));
        self.start = snapshot;
    }

    /// Replaces the whole log by a received snapshot, followed by the entries `kept`.
    pub(crate) fn install(
        &mut self,
        replica: &mut Replica,
        start: Snapshot<S>,
        kept: Vec<Entry<S>>,
    ) {
        assert!(start.index > self.commit, "a snapshot must not take back committed entries");
        replica.install(start.index, start.members.clone(), snapshot_record(&start, &kept));
        replica.writes.flush();
        *self = Self::after(start);
        for entry in kept {
            self.put(replica, self.last() + 1, entry);
        }
    }

    /// Requests a snapshot for a node, unless one is under way.
    pub(crate) fn request_snapshot(&mut self, replica: &mut Replica, to: NodeId) {
        self.transfers.entry(to).or_insert_with(|| {
            replica.outputs.push_back(Output::SnapshotWanted { to });
            Transfer::Opening
        });
    }

    pub(crate) fn is_transferring(&self, to: NodeId) -> bool {
        self.transfers.contains_key(&to)
    }

    /// Describes the read view that the driver has opened, which the caller must then send. `None`
    /// if the log no longer continues from there.
    pub(crate) fn snapshot_ready(
        &mut self,
        replica: &Replica,
        to: NodeId,
        index: LogIndex,
    ) -> Option<Snapshot<S>> {
        // Tables that were never written correspond to the initial snapshot.
        let snapshot = self.snapshot_at(replica, index.0.max(FIRST_SNAPSHOT_INDEX));
        match &snapshot {
            Some(snapshot) => drop(self.transfers.insert(to, Transfer::Sending(snapshot.index))),
            None => self.snapshot_sent(replica, to, false),
        }
        snapshot
    }

    pub(crate) fn snapshot_sent(&mut self, replica: &Replica, to: NodeId, ok: bool) {
        let ticks = if ok { replica.settings.election_ticks() } else { TICKS_PER_HEARTBEAT };
        self.transfers.insert(to, Transfer::Pausing(ticks));
    }

    pub(crate) fn tick_transfers(&mut self) {
        self.transfers.retain(|_, transfer| match transfer {
            Transfer::Pausing(ticks) => {
                *ticks -= 1;
                *ticks > 0
            }
            Transfer::Opening | Transfer::Sending(_) => true,
        });
    }
}
