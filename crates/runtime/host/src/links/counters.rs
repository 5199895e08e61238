//! Counters of links.

use std::sync::atomic::{AtomicU64, Ordering};

/// Live counters since the start of the host.
#[derive(Debug, Default)]
pub struct LinkCounters {
    received: AtomicU64,
    unsent: AtomicU64,
    overflows: AtomicU64,
    bad_frames: AtomicU64,
    not_accepted: AtomicU64,
    snapshots_sent: AtomicU64,
    snapshots_failed: AtomicU64,
    snapshots_refused: AtomicU64,
}

/// Values of the counters at one moment.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LinkCounts {
    /// Messages from other nodes, without statuses and snapshots.
    pub received: u64,
    /// Messages that were dropped instead of sent. Either there was no link to the receiver, or the
    /// message was a query and too many bytes were already waiting on the link.
    pub unsent: u64,
    /// Links that were closed because an outbox was full.
    pub overflows: u64,
    /// Connections from other nodes that were closed because of an invalid frame.
    pub bad_frames: u64,
    /// Connections from other nodes that were rejected.
    pub not_accepted: u64,
    /// Snapshots that were queued completely for another node.
    pub snapshots_sent: u64,
    /// Snapshots for other nodes that failed, for example because the link was lost or the disk is
    /// full.
    pub snapshots_failed: u64,
    /// Snapshots from other nodes that were ignored because another one was in progress, or that
    /// could not be staged.
    pub snapshots_refused: u64,
}

impl LinkCounters {
    /// Reads the current values.
    #[must_use]
    pub fn counts(&self) -> LinkCounts {
        LinkCounts {
            received: self.received.load(Ordering::Relaxed),
            unsent: self.unsent.load(Ordering::Relaxed),
            overflows: self.overflows.load(Ordering::Relaxed),
            bad_frames: self.bad_frames.load(Ordering::Relaxed),
            not_accepted: self.not_accepted.load(Ordering::Relaxed),
            snapshots_sent: self.snapshots_sent.load(Ordering::Relaxed),
            snapshots_failed: self.snapshots_failed.load(Ordering::Relaxed),
            snapshots_refused: self.snapshots_refused.load(Ordering::Relaxed),
        }
    }

    pub(crate) fn received(&self) {
        self.received.fetch_add(1, Ordering::Relaxed);
    }

    pub(crate) fn unsent(&self) {
        self.unsent.fetch_add(1, Ordering::Relaxed);
    }

    pub(crate) fn overflow(&self) {
        self.overflows.fetch_add(1, Ordering::Relaxed);
    }

    pub(crate) fn bad_frame(&self) {
        self.bad_frames.fetch_add(1, Ordering::Relaxed);
    }

    pub(crate) fn not_accepted(&self) {
        self.not_accepted.fetch_add(1, Ordering::Relaxed);
    }

    pub(crate) fn snapshot_sent(&self) {
        self.snapshots_sent.fetch_add(1, Ordering::Relaxed);
    }

    pub(crate) fn snapshot_failed(&self) {
        self.snapshots_failed.fetch_add(1, Ordering::Relaxed);
    }

    pub(crate) fn snapshot_refused(&self) {
        self.snapshots_refused.fetch_add(1, Ordering::Relaxed);
    }
}
