//! Keeps probes small.
//!
//! While a leader does not know where the log of a follower ends, it *probes*: it sends one append,
//! and repeats it after every heartbeat reply until the follower accepts. Heartbeats overtake
//! appends, so a slow link would fill up with copies of the same entries. A large probe is
//! therefore sent without its entries, which follow once it is accepted.

use super::{Message, MessageKind, Raft, memory_log::cost};
use crate::protocol::Protocol;
use base::NodeId;
use raft::{ProgressState, eraftpb::MessageType};

/// Maximum size of the entries in a probe, in bytes. Small entries save a round trip after an
/// election, and their copies cost little.
const PROBE_BYTES_MAX: usize = 4 << 10;

impl Raft {
    /// Removes the entries from the large probes that the engine has queued. Call this before its
    /// messages are taken, and before a follower stops being probed.
    pub(super) fn shorten_probes(&mut self) {
        let mut messages = std::mem::take(&mut self.raw.raft.msgs);
        for message in &mut messages {
            if message.msg_type == MessageType::MsgAppend
                && self.is_probed(NodeId(message.to))
                && message.entries.iter().map(cost).sum::<usize>() > PROBE_BYTES_MAX
            {
                message.clear_entries();
            }
        }
        self.raw.raft.msgs = messages;
    }

    /// Handles a message that accepts a probe, before the engine does. The engine ends the probing
    /// only if the reply acknowledges more than it knew, which that of an empty probe may not.
    pub(super) fn note_accepted_probe(&mut self, from: NodeId, message: &Message) {
        let is_accepted = message.kind == MessageKind::AppendReply && !message.reject;
        if !is_accepted || message.term != self.raw.raft.term || !self.is_probed(from) {
            return;
        }
        self.shorten_probes();
        let raft = &mut self.raw.raft;
        if let Some(progress) = raft.mut_prs().get_mut(from.0)
            && message.index == progress.matched
            && message.index + 1 == progress.next_idx
        {
            progress.become_replicate();
            raft.send_append(from.0);
        }
    }

    fn is_probed(&self, follower: NodeId) -> bool {
        let progress = self.raw.raft.prs().get(follower.0);
        self.is_leader() && progress.is_some_and(|it| it.state == ProgressState::Probe)
    }
}
