//! Receives a snapshot from a peer. The pieces of the snapshot are staged, that is, stored on disk
//! apart from the state tables. When all pieces are durable, the Raft engine receives the message
//! that installs the snapshot. From then on, other snapshots are refused until the engine has
//! rejected this snapshot or the node has loaded its rows.

use super::{BadFrame, Effect, InboundId, LinkTable};
use crate::disk::{IncomingSnapshotId, QueuedJob, SnapshotJob};
use base::{Duration, Instant, LogIndex, NodeId, Now};
use bytes::Bytes;
use node::{Notice, PeerMessage, PeerPayload};

/// Maximum number of pieces that wait for the disk. At this limit, reading from the connection
/// pauses.
const WAITING_MAX: usize = 4;
/// If no piece of the current snapshot arrives for this long, a snapshot from another connection
/// may replace it.
const SILENCE: Duration = Duration::from_secs(10);
/// Interval of the log lines about the progress.
const NOTICE_INTERVAL: Duration = Duration::from_secs(5);

/// The snapshot that is being staged.
#[derive(Debug)]
pub(super) struct IncomingSnapshot {
    id: IncomingSnapshotId,
    inbound: InboundId,
    from: NodeId,
    through: LogIndex,
    /// Number of received pieces.
    received: u64,
    /// Their total size.
    bytes: u64,
    next_notice: Instant,
    /// Number of pieces that the disk has not written yet.
    waiting: usize,
    /// Whether the last piece is durable.
    is_whole: bool,
    last_piece: Instant,
    progress: Progress,
}

#[derive(Debug)]
enum Progress {
    Receiving,
    /// The Raft message that follows the last piece has arrived. It is kept here, with its size,
    /// until all pieces are on disk.
    Ended(Box<PeerMessage>, usize),
    /// The Raft engine has received the message.
    Offered,
}

impl IncomingSnapshot {
    fn is_received_on(&self, inbound: InboundId) -> bool {
        self.inbound == inbound && matches!(self.progress, Progress::Receiving)
    }

    fn is_silent(&self, now: Instant) -> bool {
        matches!(self.progress, Progress::Receiving) && now.since(self.last_piece) >= SILENCE
    }
}

impl LinkTable {
    /// Whether senders should wait for the staged snapshot. A silent one counts only if it is from
    /// the leader, whose link may just be slow.
    pub(super) fn is_receiving_snapshot(&self, now: Instant, leader: Option<NodeId>) -> bool {
        self.incoming
            .as_ref()
            .is_some_and(|snapshot| leader == Some(snapshot.from) || !snapshot.is_silent(now))
    }

    pub(super) fn is_disk_behind(&self, inbound: InboundId) -> bool {
        self.incoming
            .as_ref()
            .is_some_and(|snapshot| snapshot.inbound == inbound && snapshot.waiting >= WAITING_MAX)
    }

    /// Whether this message would reach consensus before a snapshot that arrived before it, and
    /// still waits for the disk. Consensus would report the old end of its log, and the leader
    /// would send another snapshot. The caller drops the message, which consensus tolerates.
    pub(super) fn overtakes_snapshot(&self, inbound: InboundId, message: &PeerMessage) -> bool {
        matches!(message.payload, PeerPayload::Consensus(_))
            && self.incoming.as_ref().is_some_and(|snapshot| {
                snapshot.inbound == inbound && matches!(snapshot.progress, Progress::Ended(..))
            })
    }

    /// Counts the bulk lane of a live node as active while its snapshot waits for this node's disk.
    /// The leader would take the silence for a broken link and hand over, and each new leader would
    /// begin the snapshot again.
    pub(super) fn note_paused_sender(&mut self, from: NodeId) {
        if let Some(snapshot) = &self.incoming
            && snapshot.from == from
            && self.is_disk_behind(snapshot.inbound)
        {
            self.note_activity(snapshot.inbound);
        }
    }

    pub(super) fn receive_piece(
        &mut self,
        now: Now,
        (inbound, from): (InboundId, NodeId),
        (through, number): (LogIndex, u64),
        piece: Bytes,
    ) -> Result<(), BadFrame> {
        if number == 0 && !self.begin_incoming(now, inbound, from, through) {
            return Ok(());
        }
        if self.inbounds.ignores_pieces(inbound) {
            return Ok(());
        }
        let snapshot = self.incoming.as_mut().filter(|snapshot| snapshot.is_received_on(inbound));
        let snapshot = snapshot.ok_or(BadFrame::Piece { number, expected: 0 })?;
        if number != snapshot.received {
            return Err(BadFrame::Piece { number, expected: snapshot.received });
        }
        if through != snapshot.through {
            return Err(BadFrame::Snapshot);
        }
        snapshot.received += 1;
        snapshot.waiting += 1;
        snapshot.last_piece = now.instant;
        snapshot.bytes += piece.len() as u64;
        if snapshot.next_notice <= now.instant {
            snapshot.next_notice = now.instant.after(NOTICE_INTERVAL);
            let notice = Notice::ReceivingSnapshot { from, bytes: snapshot.bytes };
            self.effects.push_back(Effect::Notice(notice));
        }
        self.effects.push_back(job(SnapshotJob::Put(snapshot.id, piece)));
        Ok(())
    }

    /// Starts to stage a new snapshot. Returns `false` if another snapshot is in progress and may
    /// not be replaced; all pieces of the new snapshot are then ignored.
    fn begin_incoming(
        &mut self,
        now: Now,
        inbound: InboundId,
        from: NodeId,
        through: LogIndex,
    ) -> bool {
        if let Some(snapshot) = &self.incoming {
            let own = snapshot.inbound == inbound;
            let silent = snapshot.is_silent(now.instant);
            if !matches!(snapshot.progress, Progress::Receiving) || !(own || silent) {
                self.inbounds.set_ignores_pieces(inbound, true);
                self.counters.snapshot_refused();
                return false;
            }
            self.inbounds.set_ignores_pieces(snapshot.inbound, !own);
            self.discard_incoming();
        }
        self.inbounds.set_ignores_pieces(inbound, false);
        self.last_incoming += 1;
        let id = IncomingSnapshotId(self.last_incoming);
        self.incoming = Some(IncomingSnapshot {
            id,
            inbound,
            from,
            through,
            received: 0,
            bytes: 0,
            next_notice: now.instant,
            waiting: 0,
            is_whole: false,
            last_piece: now.instant,
            progress: Progress::Receiving,
        });
        self.effects.push_back(job(SnapshotJob::Stage { id, through }));
        true
    }

    /// Processes the message that follows the last piece.
    pub(super) fn receive_end(
        &mut self,
        inbound: InboundId,
        (through, pieces): (LogIndex, u64),
        message: PeerMessage,
        bytes: usize,
    ) -> Result<(), BadFrame> {
        if self.inbounds.ignores_pieces(inbound) {
            return Ok(());
        }
        let snapshot = self.incoming.as_mut().filter(|snapshot| snapshot.is_received_on(inbound));
        let snapshot = snapshot.ok_or(BadFrame::Snapshot)?;
        if (snapshot.through, snapshot.received) != (through, pieces) {
            return Err(BadFrame::Snapshot);
        }
        snapshot.progress = Progress::Ended(Box::new(message), bytes);
        let notice = Notice::SnapshotReceived { from: snapshot.from, bytes: snapshot.bytes };
        self.effects.push_back(Effect::Notice(notice));
        self.offer_incoming();
        Ok(())
    }

    /// Handles the disk's confirmation that a piece is staged.
    pub(super) fn piece_staged(&mut self, id: IncomingSnapshotId, is_last: bool) {
        let Some(snapshot) = self.incoming.as_mut().filter(|snapshot| snapshot.id == id) else {
            return;
        };
        snapshot.waiting -= 1;
        snapshot.is_whole |= is_last;
        let inbound = snapshot.inbound;
        self.inbounds.wake(inbound);
        self.offer_incoming();
    }

    /// Drops a snapshot that could not be staged.
    pub(super) fn staging_failed(&mut self, id: IncomingSnapshotId) {
        if let Some(snapshot) = self.incoming.take_if(|snapshot| snapshot.id == id) {
            self.counters.snapshot_refused();
            // The remaining pieces are useless, so the connection is closed and the sender starts
            // again.
            self.close_inbound(snapshot.inbound);
        }
    }

    /// Passes the message to the Raft engine once all pieces are on disk.
    fn offer_incoming(&mut self) {
        let Some(snapshot) = self.incoming.as_mut().filter(|snapshot| snapshot.waiting == 0) else {
            return;
        };
        if !matches!(snapshot.progress, Progress::Ended(..)) {
            return;
        }
        if !snapshot.is_whole {
            // The end frame has arrived, but the received pieces do not form a complete snapshot.
            let id = snapshot.id;
            self.effects.push_back(job(SnapshotJob::Forget(id)));
            return self.staging_failed(id);
        }
        if let Progress::Ended(message, bytes) =
            std::mem::replace(&mut snapshot.progress, Progress::Offered)
        {
            let from = snapshot.from;
            self.effects.push_back(Effect::PeerMessage { from, message: *message, bytes });
        }
    }

    /// Discards the staged snapshot after the Raft engine has decided on it. Either the engine has
    /// installed the snapshot and the planes have loaded its rows, or the engine has rejected it.
    pub(super) fn snapshot_decided(&mut self) {
        if self
            .incoming
            .as_ref()
            .is_some_and(|snapshot| matches!(snapshot.progress, Progress::Offered))
        {
            self.discard_incoming();
        }
    }

    /// Drops the snapshot of a closed connection, unless it was received completely.
    pub(super) fn inbound_ended(&mut self, inbound: InboundId) {
        if self.incoming.as_ref().is_some_and(|snapshot| snapshot.is_received_on(inbound)) {
            self.discard_incoming();
        }
    }

    fn discard_incoming(&mut self) {
        if let Some(snapshot) = self.incoming.take() {
            self.effects.push_back(job(SnapshotJob::Forget(snapshot.id)));
        }
    }
}

fn job(job: SnapshotJob) -> Effect {
    Effect::Disk(QueuedJob::Snapshot(job))
}
