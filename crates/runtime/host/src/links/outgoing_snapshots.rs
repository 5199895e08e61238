//! Sends snapshots to peers. The rows come from a read view of the state tables. The disk reads the
//! next piece only when the link has sent most of the previous pieces. So a slow link keeps the
//! read view open for longer, but uses little memory.
//!
//! A transfer ends when its receiver is done with it, not when the last piece is queued. Buffers
//! hold many seconds of a slow link, and consensus would take the snapshot for lost, and send
//! another one.

use super::{Effect, FRAME_BYTES_MAX, LinkId, LinkTable, frame, outbox::QueuedFrame};
use crate::disk::{OutgoingSnapshotId, QueuedJob, SnapshotJob};
use base::{Duration, Instant, Lane, LogIndex, NodeId, Now};
use node::{Input, PeerMessage};
use std::collections::BTreeMap;

/// Maximum number of snapshots that are sent at the same time. Further ones are refused, and the
/// Raft engine tries again.
pub const SNAPSHOTS_SENT_MAX: usize = 2;
/// The next piece is read when fewer bytes than this wait on the bulk lane.
const ROOM_BYTES: usize = 1 << 20;
/// A read view is closed if the Raft engine has not used it for this long.
const UNUSED_VIEW_TIMEOUT: Duration = Duration::from_secs(60);

/// Longest wait for the receiver after the last piece was queued.
const DELIVERY_TIMEOUT: Duration = Duration::from_secs(300);

/// Snapshots that are being sent.
#[derive(Debug, Default)]
pub(super) struct OutgoingSnapshots {
    last: u64,
    in_progress: BTreeMap<OutgoingSnapshotId, OutgoingSnapshot>,
}

#[derive(Debug)]
struct OutgoingSnapshot {
    to: NodeId,
    link: LinkId,
    state: State,
    /// Whether the last status of the receiver says that it is busy with a snapshot.
    is_being_received: bool,
}

#[derive(Debug)]
enum State {
    /// The disk is opening the read view.
    Opening,
    /// The read view is open, and the Raft engine was notified.
    Open { until: Instant },
    /// The pieces are being sent.
    Sending { through: LogIndex, message: Box<PeerMessage>, sent: u64, is_reading: bool },
    /// Everything is queued, but the receiver has not installed or dropped it yet.
    Delivering { until: Instant },
}

impl OutgoingSnapshots {
    pub(super) fn deadline(&self) -> Option<Instant> {
        let open = self.in_progress.values().filter_map(|transfer| match transfer.state {
            State::Open { until } | State::Delivering { until } => Some(until),
            State::Opening | State::Sending { .. } => None,
        });
        open.min()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.in_progress.is_empty()
    }

    fn to(&self, node: NodeId) -> Option<OutgoingSnapshotId> {
        self.in_progress.iter().find(|(_, transfer)| transfer.to == node).map(|(id, _)| *id)
    }
}

impl LinkTable {
    /// Starts a snapshot for a node. Drops an unfinished one for the same node.
    pub(super) fn open_snapshot(&mut self, to: NodeId) {
        if let Some(unfinished) = self.outgoing.to(to) {
            self.outgoing.in_progress.remove(&unfinished);
            self.effects.push_back(drop_view(unfinished));
        }
        let link = self.dialer.link_to(to);
        match link.filter(|_| self.outgoing.in_progress.len() < SNAPSHOTS_SENT_MAX) {
            Some(link) => {
                self.outgoing.last += 1;
                let id = OutgoingSnapshotId(self.outgoing.last);
                self.outgoing.in_progress.insert(
                    id,
                    OutgoingSnapshot { to, link, state: State::Opening, is_being_received: false },
                );
                self.effects.push_back(Effect::Disk(QueuedJob::Snapshot(SnapshotJob::Open(id))));
            }
            None => {
                let refused = Input::SnapshotOpened { to, through: None };
                self.effects.push_back(Effect::Input(refused));
            }
        }
    }

    /// Notifies the Raft engine that the read view is open, or could not be opened.
    pub(super) fn snapshot_opened(
        &mut self,
        now: Now,
        id: OutgoingSnapshotId,
        through: Option<LogIndex>,
    ) {
        let Some(transfer) = self.outgoing.in_progress.get_mut(&id) else {
            return self.effects.push_back(drop_view(id));
        };
        let to = transfer.to;
        transfer.state = State::Open { until: now.instant.after(UNUSED_VIEW_TIMEOUT) };
        if through.is_none() {
            self.outgoing.in_progress.remove(&id);
        }
        self.effects.push_back(Effect::Input(Input::SnapshotOpened { to, through }));
    }

    /// Starts to send the pieces. `message` is sent after the last one.
    pub(super) fn send_snapshot(&mut self, to: NodeId, through: LogIndex, message: PeerMessage) {
        let found = self.outgoing.to(to).and_then(|id| self.outgoing.in_progress.get_mut(&id));
        match found {
            Some(transfer) if matches!(transfer.state, State::Open { .. }) => {
                let message = Box::new(message);
                transfer.state = State::Sending { through, message, sent: 0, is_reading: false };
                self.read_pieces();
            }
            Some(_) | None => {
                self.effects.push_back(Effect::Input(Input::SnapshotSent { to, ok: false }));
            }
        }
    }

    /// Requests the next piece of every snapshot whose link has room for it.
    pub(super) fn read_pieces(&mut self) {
        for (id, transfer) in &mut self.outgoing.in_progress {
            if let State::Sending { is_reading, .. } = &mut transfer.state
                && !*is_reading
                && self.outboxes.get(&transfer.link).is_some_and(|o| o.bulk.bytes() < ROOM_BYTES)
            {
                *is_reading = true;
                self.effects.push_back(Effect::Disk(QueuedJob::Snapshot(SnapshotJob::Read(*id))));
            }
        }
    }

    /// Sends a piece that was read from the disk. If `piece` is `None`, all pieces have been read,
    /// and the Raft message that installs the snapshot is sent instead.
    pub(super) fn piece_read(&mut self, now: Now, id: OutgoingSnapshotId, piece: Option<Vec<u8>>) {
        let Some(transfer) = self.outgoing.in_progress.get_mut(&id) else { return };
        let State::Sending { through, message, sent, is_reading } = &mut transfer.state else {
            unreachable!("pieces are read for what is being sent");
        };
        let frame = match &piece {
            Some(piece) => frame::of_piece(*through, *sent, piece),
            None => frame::of_end(*through, *sent, message),
        };
        *sent += 1;
        *is_reading = false;
        let OutgoingSnapshot { to, link, is_being_received, .. } = *transfer;
        if piece.is_none() {
            transfer.state = State::Delivering { until: now.instant.after(DELIVERY_TIMEOUT) };
        }
        if frame.len() > FRAME_BYTES_MAX {
            return self.outgoing_failed(id);
        }
        // If the outbox is full, `post` closes the link, which also ends this transfer.
        if self.post(now, link, Lane::Bulk, QueuedFrame::from(frame)).is_err() {
            return;
        }
        self.note_receiver(to, is_being_received);
        self.read_pieces();
    }

    /// Notes whether a node is busy with a snapshot. If it is not, and everything is queued, its
    /// transfer ends.
    pub(super) fn note_receiver(&mut self, to: NodeId, is_receiving: bool) {
        let mut transfers = self.outgoing.in_progress.iter_mut();
        let Some((&id, transfer)) = transfers.find(|(_, it)| it.to == to) else { return };
        transfer.is_being_received = is_receiving;
        if !is_receiving && matches!(transfer.state, State::Delivering { .. }) {
            self.outgoing.in_progress.remove(&id);
            self.counters.snapshot_sent();
            self.effects.push_back(Effect::Input(Input::SnapshotSent { to, ok: true }));
        }
    }

    pub(super) fn outgoing_failed(&mut self, id: OutgoingSnapshotId) {
        let Some(transfer) = self.outgoing.in_progress.remove(&id) else { return };
        let to = transfer.to;
        self.counters.snapshot_failed();
        self.effects.push_back(drop_view(id));
        self.effects.push_back(Effect::Input(match transfer.state {
            State::Opening => Input::SnapshotOpened { to, through: None },
            State::Open { .. } | State::Sending { .. } | State::Delivering { .. } => {
                Input::SnapshotSent { to, ok: false }
            }
        }));
    }

    /// Ends the transfers of a lost link.
    pub(super) fn end_outgoing(&mut self, link: LinkId) {
        let ended: Vec<OutgoingSnapshotId> = self
            .outgoing
            .in_progress
            .iter()
            .filter(|(_, transfer)| transfer.link == link)
            .map(|(id, _)| *id)
            .collect();
        ended.into_iter().for_each(|id| self.outgoing_failed(id));
    }

    pub(super) fn expire_views(&mut self, now: Now) {
        let due = |state: &State| matches!(state, State::Open { until } | State::Delivering { until } if *until <= now.instant);
        let unused = self.outgoing.in_progress.iter().filter(|(_, transfer)| due(&transfer.state));
        let unused: Vec<OutgoingSnapshotId> = unused.map(|(id, _)| *id).collect();
        unused.into_iter().for_each(|id| self.outgoing_failed(id));
    }
}

fn drop_view(id: OutgoingSnapshotId) -> Effect {
    Effect::Disk(QueuedJob::Snapshot(SnapshotJob::Drop(id)))
}
