//! Queue of updates to send, with the number of times each was sent.

use alloc::collections::{BTreeMap, BTreeSet};
use base::NodeId;
use core::cmp::Reverse;

/// Queue state of one update.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Piece {
    sent: u32,
    age: Reverse<u64>,
    record: bool,
}

/// Updates to send, at most one per member, because a newer one replaces the older. The queue
/// stores ids only; the content is read from the member list when it is sent.
#[derive(Debug, Default)]
pub(crate) struct Spread {
    pieces: BTreeMap<NodeId, Piece>,
    /// Least sent first, then newest first, so that fresh updates spread quickly.
    queue: BTreeSet<(u32, Reverse<u64>, NodeId)>,
    added: u64,
}

impl Spread {
    /// Queues an update about a member. `record` is whether the member's record has to be sent too,
    /// rather than only its state.
    pub(crate) fn add(&mut self, node: NodeId, record: bool) {
        let former = self.remove(node);
        self.added += 1;
        let record = record || former.is_some_and(|piece| piece.record);
        self.put(node, Piece { sent: 0, age: Reverse(self.added), record });
    }

    fn put(&mut self, node: NodeId, piece: Piece) {
        self.queue.insert((piece.sent, piece.age, node));
        self.pieces.insert(node, piece);
    }

    pub(crate) fn remove(&mut self, node: NodeId) -> Option<Piece> {
        let piece = self.pieces.remove(&node)?;
        self.queue.remove(&(piece.sent, piece.age, node));
        Some(piece)
    }

    /// Whether the update includes the record.
    pub(crate) fn includes_record(&self, node: NodeId) -> bool {
        self.pieces.get(&node).is_some_and(|piece| piece.record)
    }

    pub(crate) fn contains(&self, node: NodeId) -> bool {
        self.pieces.contains_key(&node)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.queue.is_empty()
    }

    pub(crate) fn len(&self) -> usize {
        self.pieces.len()
    }

    /// Members with queued updates, in sending order.
    pub(crate) fn iter(&self) -> impl Iterator<Item = NodeId> {
        self.queue.iter().map(|(_, _, node)| *node)
    }

    /// Counts one transmission, and removes the update after `sent_max`.
    pub(crate) fn sent(&mut self, node: NodeId, sent_max: u32) {
        let Some(piece) = self.remove(node) else { return };
        let sent = piece.sent + 1;
        if sent < sent_max {
            self.put(node, Piece { sent, ..piece });
        }
    }

    /// Panics if the two indexes are inconsistent.
    pub(crate) fn check(&self) {
        assert_eq!(self.pieces.len(), self.queue.len());
        let same = |(sent, age, node): &(u32, Reverse<u64>, NodeId)| {
            let piece = self.pieces[node];
            (piece.sent, piece.age) == (*sent, *age)
        };
        assert!(self.queue.iter().all(same));
    }
}
