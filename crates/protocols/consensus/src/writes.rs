//! Order of disk writes and of the messages that depend on them.
//!
//! Only one write is in progress at a time. Later changes are merged into the next one, so slower disks get larger
//! groups (group commit).

use crate::{
    Message, Output, WriteId,
    wire::{HardState, LogEntry, SnapshotMeta, encode},
};
use base::{LogIndex, LogWrite, NodeId};
use std::collections::{BTreeMap, VecDeque};

#[derive(Debug, Default)]
struct PendingWrite {
    install: Option<SnapshotMeta>,
    truncate_from: Option<u64>,
    entries: BTreeMap<u64, LogEntry>,
    hard_state: Option<HardState>,
    compact: Option<SnapshotMeta>,
    /// Sequence number of the newest engine `Ready` that this write covers.
    ready: u64,
    /// Whether this write must start as soon as possible, because something waits for it. A new
    /// commit index alone is not urgent, and is written with the next change.
    urgent: bool,
}

#[derive(Debug)]
struct InFlight {
    id: WriteId,
    ready: u64,
    hard_state: Option<HardState>,
    install: Option<SnapshotMeta>,
    has_log: bool,
}

/// Result of a completed write.
#[derive(Debug)]
pub(crate) struct Done {
    pub(crate) ready: u64,
    pub(crate) install: Option<SnapshotMeta>,
}

#[derive(Debug, Default)]
pub(crate) struct Writes {
    last: WriteId,
    in_flight: Option<InFlight>,
    next: PendingWrite,
    /// Messages that must wait for a write, oldest first.
    held: VecDeque<(WriteId, NodeId, Message)>,
    durable: HardState,
}

impl Writes {
    pub(crate) fn new(durable: HardState) -> Self {
        Self { durable, ..Self::default() }
    }

    /// Newest durable hard state.
    pub(crate) fn durable(&self) -> HardState {
        self.durable
    }

    /// Whether some entries or a snapshot are not durable yet.
    pub(crate) fn has_unpersisted_log(&self) -> bool {
        self.in_flight.as_ref().is_some_and(|write| write.has_log) || self.next.has_log()
    }

    pub(crate) fn has_install(&self) -> bool {
        self.next.install.is_some()
            || self.in_flight.as_ref().is_some_and(|write| write.install.is_some())
    }

    pub(crate) fn put_hard_state(&mut self, hard_state: HardState) {
        self.next.hard_state = Some(hard_state);
    }

    pub(crate) fn put_install(&mut self, meta: SnapshotMeta) {
        self.next.install = Some(meta);
        self.next.truncate_from = None;
        self.next.entries.clear();
        self.next.compact = None;
    }

    pub(crate) fn put_entries(&mut self, truncate_from: Option<u64>, entries: Vec<LogEntry>) {
        if let Some(from) = truncate_from {
            self.next.entries.split_off(&from);
            let least = self.next.truncate_from.map_or(from, |before| before.min(from));
            self.next.truncate_from = Some(least);
        }
        self.next.entries.extend(entries.into_iter().map(|entry| (entry.index, entry)));
    }

    pub(crate) fn put_compact(&mut self, meta: SnapshotMeta) {
        self.next.compact = Some(meta);
    }

    /// Marks the pending changes as urgent, if there are any.
    pub(crate) fn flush(&mut self) {
        self.next.urgent = !self.next.is_empty();
    }

    /// Records that the changes of the engine's `Ready` with this number are in the next write.
    /// Returns true if this `Ready` need not wait for any write, so that it counts as persisted at
    /// once.
    pub(crate) fn note_ready(&mut self, number: u64, urgent: bool) -> bool {
        self.next.urgent |= urgent;
        if self.next.urgent {
            self.next.ready = number;
            return false;
        }
        match &mut self.in_flight {
            Some(write) => {
                write.ready = number;
                false
            }
            None => true,
        }
    }

    /// Holds a message back until all urgent changes are durable. Returns the message if they already are.
    pub(crate) fn hold(&mut self, to: NodeId, message: Message) -> Option<Message> {
        let waits_for = match (&self.in_flight, self.next.urgent) {
            (_, true) => WriteId(self.last.0 + 1),
            (Some(write), false) => write.id,
            (None, false) => return Some(message),
        };
        self.held.push_back((waits_for, to, message));
        None
    }

    /// Newest urgent write that is not durable yet. A checkpoint or message must wait for it.
    pub(crate) fn newest_urgent(&self) -> Option<WriteId> {
        match (&self.in_flight, self.next.urgent) {
            (_, true) => Some(WriteId(self.last.0 + 1)),
            (Some(write), false) => Some(write.id),
            (None, false) => None,
        }
    }

    /// Starts the next write, if it is urgent and no other is in progress.
    pub(crate) fn start(&mut self) -> Option<Output> {
        if self.in_flight.is_some() || !self.next.urgent {
            return None;
        }
        let next = std::mem::take(&mut self.next);
        self.last.0 += 1;
        self.in_flight = Some(InFlight {
            id: self.last,
            ready: next.ready,
            hard_state: next.hard_state,
            install: next.install.clone(),
            has_log: next.has_log(),
        });
        let bytes = |meta: &SnapshotMeta| (LogIndex(meta.index), encode(meta));
        let write = LogWrite {
            install: next.install.as_ref().map(bytes),
            truncate_from: next.truncate_from.map(LogIndex),
            entries: next.entries.values().map(|e| (LogIndex(e.index), e.encode())).collect(),
            hard_state: next.hard_state.as_ref().map(encode),
            compact: next.compact.as_ref().map(bytes),
        };
        Some(Output::Persist { id: self.last, write })
    }

    /// Completes a write. Returns its result and the messages that waited for it.
    pub(crate) fn persisted(&mut self, id: WriteId) -> (Done, Vec<(NodeId, Message)>) {
        let write = self.in_flight.take().expect("only a requested write completes");
        assert_eq!(write.id, id, "writes complete in the requested order");
        if let Some(hard_state) = write.hard_state {
            self.durable = hard_state;
        }
        let mut free = Vec::new();
        while self.held.front().is_some_and(|(waits_for, ..)| *waits_for <= id) {
            free.extend(self.held.pop_front().map(|(_, to, message)| (to, message)));
        }
        (Done { ready: write.ready, install: write.install }, free)
    }
}

impl PendingWrite {
    fn has_log(&self) -> bool {
        self.install.is_some() || self.truncate_from.is_some() || !self.entries.is_empty()
    }

    fn is_empty(&self) -> bool {
        !self.has_log() && self.hard_state.is_none() && self.compact.is_none()
    }
}
