//! Limits the size of the large writes that a node has in the log at once.
//!
//! A linearizable read waits until this node has stored and applied all committed entries, and a
//! small write waits for all earlier ones. So a flood of large writes queues here, outside of the
//! log. The window only delays: a write that cannot wait any longer is sent regardless.

use crate::requests::Waiter;
use base::{Duration, Instant, ProposalId};
use consensus::Data;
use std::collections::VecDeque;

/// Size of the sent large writes from which further ones wait.
pub(super) const WINDOW_BYTES: usize = 2 << 20;
/// Maximum wait, from the request. It leaves time for an attempt before SDKs give up after 3 s.
pub(super) const WAIT_MAX: Duration = Duration::from_secs(2);
/// Size of the waiting writes above which the oldest is sent.
const WAITING_BYTES_MAX: usize = 64 << 20;

pub(super) struct WaitingWrite {
    pub(super) id: ProposalId,
    pub(super) began: Instant,
    pub(super) waiter: Waiter,
    pub(super) entry: Data,
}

/// The writes that wait for room, oldest first.
#[derive(Default)]
pub(super) struct Window {
    waiting: VecDeque<WaitingWrite>,
    waiting_bytes: usize,
}

impl Window {
    pub(super) fn push(&mut self, write: WaitingWrite) {
        self.waiting_bytes += write.entry.len();
        self.waiting.push_back(write);
    }

    /// The next write to send, if large writes of `sent_bytes` have no outcome yet.
    pub(super) fn pop(&mut self, now: Instant, sent_bytes: usize) -> Option<WaitingWrite> {
        let is_due = self.deadline()? <= now || self.waiting_bytes > WAITING_BYTES_MAX;
        if sent_bytes >= WINDOW_BYTES && !is_due {
            return None;
        }
        let write = self.waiting.pop_front()?;
        self.waiting_bytes -= write.entry.len();
        Some(write)
    }

    pub(super) fn deadline(&self) -> Option<Instant> {
        Some(self.waiting.front()?.began.after(WAIT_MAX))
    }

    pub(super) fn len(&self) -> usize {
        self.waiting.len()
    }
}
