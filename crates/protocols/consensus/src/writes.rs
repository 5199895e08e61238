//! Order of disk writes and of the messages that depend on them.
//!
//! Only one write is in progress at a time. Later changes are merged into the next one, so slower
//! disks get larger groups (group commit).

use crate::{Message, Output, WriteId};
use base::{Deferred, LogIndex, LogRecord, LogWrite, NodeId};
use std::collections::{BTreeMap, VecDeque};

/// The part of the hard state that all engines have.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct TermAndCommit {
    pub(crate) term: u64,
    pub(crate) commit: u64,
}

#[derive(Clone, Debug, Default)]
struct PendingWrite {
    install: Option<LogRecord>,
    truncate_from: Option<u64>,
    entries: BTreeMap<u64, Deferred<Vec<u8>>>,
    hard_state: Option<(TermAndCommit, Vec<u8>)>,
    compact: Option<LogRecord>,
    /// Sequence number of Raft's newest `Ready` that this write covers.
    ready: u64,
    /// Whether this write must start as soon as possible, because something waits for it. A new
    /// commit index alone is not urgent, and is written with the next change.
    urgent: bool,
}

#[derive(Clone, Debug)]
struct InFlight {
    id: WriteId,
    ready: u64,
    hard_state: Option<TermAndCommit>,
    install: Option<LogIndex>,
    first_changed: Option<u64>,
}

/// Result of a completed write.
#[derive(Debug)]
pub(crate) struct CompletedWrite {
    pub(crate) ready: u64,
    /// Index of the installed snapshot.
    pub(crate) install: Option<LogIndex>,
    /// Messages that waited for the write, oldest first.
    pub(crate) messages: Vec<(NodeId, Message)>,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Writes {
    last: WriteId,
    in_flight: Option<InFlight>,
    next: PendingWrite,
    /// Messages that must wait for a write, oldest first.
    held: VecDeque<(WriteId, NodeId, Message)>,
    durable: TermAndCommit,
}

impl Writes {
    pub(crate) fn new(durable: TermAndCommit) -> Self {
        Self { durable, ..Self::default() }
    }

    /// Newest durable hard state.
    pub(crate) fn durable(&self) -> TermAndCommit {
        self.durable
    }

    /// Whether some entries or a snapshot are not durable yet.
    pub(crate) fn has_unpersisted_log(&self) -> bool {
        self.first_unpersisted().is_some()
    }

    /// First index at which the log on disk may differ from the log in memory.
    pub(crate) fn first_unpersisted(&self) -> Option<u64> {
        let in_flight = self.in_flight.as_ref().and_then(|write| write.first_changed);
        in_flight.into_iter().chain(self.next.first_changed()).min()
    }

    /// Whether all urgent changes are durable.
    pub(crate) fn is_durable(&self) -> bool {
        self.newest_urgent().is_none()
    }

    pub(crate) fn has_install(&self) -> bool {
        self.next.install.is_some()
            || self.in_flight.as_ref().is_some_and(|write| write.install.is_some())
    }

    pub(crate) fn put_hard_state(&mut self, state: TermAndCommit, record: Vec<u8>) {
        self.next.hard_state = Some((state, record));
    }

    pub(crate) fn put_install(&mut self, index: u64, record: Vec<u8>) {
        self.next.install = Some((LogIndex(index), record));
        self.next.truncate_from = None;
        self.next.entries.clear();
        self.next.compact = None;
    }

    pub(crate) fn put_truncation(&mut self, from: u64) {
        self.next.entries.split_off(&from);
        let least = self.next.truncate_from.map_or(from, |before| before.min(from));
        self.next.truncate_from = Some(least);
    }

    pub(crate) fn put_entry(&mut self, index: u64, record: Deferred<Vec<u8>>) {
        self.next.entries.insert(index, record);
    }

    pub(crate) fn put_compact(&mut self, index: u64, record: Vec<u8>) {
        self.next.compact = Some((LogIndex(index), record));
    }

    /// Marks the pending changes as urgent, if there are any.
    pub(crate) fn flush(&mut self) {
        self.next.urgent = !self.next.is_empty();
    }

    /// Records that the changes of Raft's `Ready` with this number are in the next write.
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

    /// Holds a message back until all urgent changes are durable. Returns the message if they
    /// already are.
    pub(crate) fn hold(&mut self, to: NodeId, message: Message) -> Option<Message> {
        let Some(waits_for) = self.newest_urgent() else { return Some(message) };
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
            hard_state: next.hard_state.as_ref().map(|(state, _)| *state),
            install: next.install.as_ref().map(|(index, _)| *index),
            first_changed: next.first_changed(),
        });
        Some(Output::Persist { id: self.last, write: Deferred::new(move || next.clone().encode()) })
    }

    pub(crate) fn persisted(&mut self, id: WriteId) -> CompletedWrite {
        let write = self.in_flight.take().expect("only a requested write completes");
        assert_eq!(write.id, id, "writes complete in the requested order");
        if let Some(hard_state) = write.hard_state {
            self.durable = hard_state;
        }
        let mut messages = Vec::new();
        while self.held.front().is_some_and(|(waits_for, ..)| *waits_for <= id) {
            messages.extend(self.held.pop_front().map(|(_, to, message)| (to, message)));
        }
        CompletedWrite { ready: write.ready, install: write.install, messages }
    }
}

impl PendingWrite {
    fn encode(self) -> LogWrite {
        let entries = self.entries.into_iter();
        LogWrite {
            install: self.install,
            truncate_from: self.truncate_from.map(LogIndex),
            entries: entries.map(|(at, record)| (LogIndex(at), record.into_value())).collect(),
            hard_state: self.hard_state.map(|(_, record)| record),
            compact: self.compact,
        }
    }

    fn first_changed(&self) -> Option<u64> {
        let whole_log = self.install.as_ref().map(|_| 0);
        [whole_log, self.truncate_from, self.entries.keys().next().copied()]
            .into_iter()
            .flatten()
            .min()
    }

    fn is_empty(&self) -> bool {
        self.first_changed().is_none() && self.hard_state.is_none() && self.compact.is_none()
    }
}
