//! Flow control of a move. Its clients may write faster than the target copies, so their writes
//! wait whenever the unsent effects fill a *window*:
//!
//! * During the snapshot, the window opens further with each piece. So writes slow down instead of
//!   stopping, however large the slots are.
//! * Afterwards, it shrinks by half of what is sent. So the target catches up.
//! * Each check begins with half the window of the one before, and the last with none. So the pause
//!   is short even if the target's disk or replicas are slower than its connection.

use std::collections::VecDeque;

/// The window at the beginning of a move.
const WINDOW_BYTES: usize = 32 << 20;
/// The snapshot opens it by less than this.
const GROWTH_BYTES_MAX: u128 = 64 << 20;
/// Maximum size of the effects that are sent in one turn.
const PIECE_BYTES_MAX: usize = 1 << 20;
/// Maximum number of checks after that of the snapshot.
const CHECKS_MAX: u8 = 8;

#[derive(Default)]
pub(super) struct Flow {
    window: usize,
    /// Memory of the slots, as an estimate for the size of the snapshot.
    slot_bytes: usize,
    snapshot_sent: usize,
    /// The effects that follow the snapshot, once that is sent.
    queue: VecDeque<u8>,
    checks: u8,
}

impl Flow {
    pub fn new(slot_bytes: usize) -> Self {
        Self { window: WINDOW_BYTES, slot_bytes, ..Self::default() }
    }

    pub fn window(&self) -> usize {
        self.window
    }

    pub fn queued(&self) -> usize {
        self.queue.len()
    }

    /// Half of the growth is left at the estimated end, because a snapshot can be much larger.
    pub fn count_snapshot(&mut self, bytes: usize) {
        self.snapshot_sent += bytes;
        let sent = self.snapshot_sent as u128;
        let growth = GROWTH_BYTES_MAX * sent / (sent + self.slot_bytes as u128).max(1);
        self.window = WINDOW_BYTES + growth as usize;
    }

    pub fn push(&mut self, effects: Vec<u8>) {
        if self.queue.is_empty() {
            self.queue = effects.into();
        } else {
            self.queue.extend(effects);
        }
    }

    /// The next effects to send, which can end within a command. Only the last piece of the queue
    /// joins a backlog of the connection.
    pub fn take_piece(&mut self, has_backlog: bool) -> Vec<u8> {
        if has_backlog && self.queue.len() > PIECE_BYTES_MAX {
            return Vec::new();
        }
        let (front, _) = self.queue.as_slices();
        let piece = front[..front.len().min(PIECE_BYTES_MAX)].to_vec();
        self.queue.drain(..piece.len());
        self.window = self.window.saturating_sub(piece.len().div_ceil(2));
        piece
    }

    pub fn has_checks_left(&self) -> bool {
        self.checks < CHECKS_MAX
    }

    pub fn begin_check(&mut self) {
        self.checks += 1;
        self.window = if self.has_checks_left() { WINDOW_BYTES >> self.checks } else { 0 };
    }

    /// Restores the first window, while the move waits for something other than its target.
    pub fn reopen(&mut self) {
        self.window = WINDOW_BYTES;
    }
}
