//! Drops a message that has not left yet if the next one to the same node makes it redundant. No
//! message waits for that.

use super::{Message, MessageKind, Raft};
use crate::{Output, message::Body};
use base::NodeId;

impl Raft {
    pub(super) fn send_coalesced(&mut self, to: NodeId, message: Message) {
        let outputs = &mut self.replica.outputs;
        let is_to_peer = |it: &Output| matches!(it, Output::Send { to: peer, .. } if *peer == to);
        if let Some(at) = outputs.iter().rposition(is_to_peer)
            && let Output::Send { message: crate::Message(Body::Raft(earlier)), .. } = &outputs[at]
            && message.supersedes(earlier)
        {
            outputs.remove(at);
        }
        self.replica.send(to, message);
    }
}

impl Message {
    fn supersedes(&self, earlier: &Self) -> bool {
        if self.kind != earlier.kind || self.term != earlier.term {
            return false;
        }
        match self.kind {
            MessageKind::AppendReply => {
                !self.reject && !earlier.reject && self.index >= earlier.index
            }
            _ => false,
        }
    }
}
