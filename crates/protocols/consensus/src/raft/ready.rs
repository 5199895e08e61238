//! Carries out a `Ready`, the engine's batch of writes, messages, confirmed reads and committed
//! entries.

use super::{
    Message, MessageKind, Raft,
    members::conf_change,
    read_requests::round_name,
    wire::{HardState, LogEntry, changes_of, data_of, encode},
};
use crate::Members;
use base::{Deferred, NodeId};
use raft::eraftpb::{ConfChangeV2, Entry, EntryType, MessageType};

impl Raft {
    pub(super) fn take_ready(&mut self) {
        self.shorten_probes();
        let mut ready = self.raw.ready();
        let urgent = ready.must_sync();
        if let Some(state) = ready.hs() {
            let state = HardState { term: state.term, vote: state.vote, commit: state.commit };
            self.replica.writes.put_hard_state(state.into(), encode(&state));
        }
        if !ready.snapshot().is_empty() {
            self.take_snapshot(ready.snapshot().clone());
        }
        self.take_entries(&ready.take_entries());
        let is_durable = self.replica.writes.note_ready(ready.number(), urgent);
        let term_is_durable = self.replica.writes.durable().term == self.raw.raft.term;
        for message in ready.take_messages() {
            // A leader may send entries before its own write completes, but only in a durable term.
            // Otherwise a sole voter could crash and lead the same term again with different
            // entries.
            self.send(message, !term_is_durable);
        }
        for message in ready.take_persisted_messages() {
            // Heartbeat replies and ReadIndex requests acknowledge no entries, so they need not
            // wait for the pending write once the term is durable. This keeps reads fast on a slow
            // disk.
            let is_of_read = [MessageType::MsgReadIndex, MessageType::MsgHeartbeatResponse]
                .contains(&message.msg_type);
            self.send(message, !(is_of_read && term_is_durable));
        }
        for state in ready.take_read_states() {
            self.replica.confirm_reads(round_name(&state.request_ctx), state.index);
        }
        let committed = ready.take_committed_entries();
        let number = ready.number();
        self.raw.advance_append_async(ready);
        if is_durable {
            self.raw.on_persist_ready(number);
        }
        self.apply(&committed);
    }

    fn send(&mut self, message: raft::eraftpb::Message, after_persist: bool) {
        let to = NodeId(message.to);
        let Some(mut message) = Message::from_engine(message) else { return };
        if message.kind == MessageKind::ReadIndexReply {
            message.context.0 = round_name(&message.context.0).into();
        }
        let checked = match message.kind {
            MessageKind::Append => Some(message.index),
            kind => kind.is_of_vote().then_some(message.commit),
        };
        let mark = checked.and_then(|index| self.raw.store().mark_at(index));
        message.checksum = mark.and_then(|mark| mark.checksum);
        if after_persist {
            self.replica.send_when_durable(to, message);
        } else {
            self.replica.send(to, message);
        }
    }

    fn take_entries(&mut self, entries: &[Entry]) {
        if let Some(from) = self.raw.mut_store().append(entries) {
            self.replica.writes.put_truncation(from);
        }
        for entry in entries {
            let stored = LogEntry::from_engine(entry);
            self.replica.writes.put_entry(entry.index, Deferred::new(move || stored.encode()));
        }
    }

    /// Emits committed entries that are on this node's disk.
    fn apply(&mut self, entries: &[Entry]) {
        let Some(last) = entries.last() else { return };
        for entry in entries {
            if entry.get_entry_type() == EntryType::EntryNormal {
                self.replica.apply_data(entry.index, entry.term, data_of(entry));
            } else {
                self.change_members(entry);
            }
        }
        self.raw.advance_apply_to(last.index);
        self.replica.advance(last.index, last.term);
    }

    fn change_members(&mut self, entry: &Entry) {
        let mut change = ConfChangeV2::default();
        let changes = changes_of(entry).into_iter().map(conf_change);
        change.set_changes(changes.collect::<Vec<_>>().into());
        let members = match self.raw.apply_conf_change(&change) {
            Ok(state) => Members::from_state(&state),
            // An invalid change fails in the same way on every node, and changes nothing.
            Err(_) => self.replica.members().clone(),
        };
        self.replica.apply_members(entry.index, entry.term, members);
    }
}
