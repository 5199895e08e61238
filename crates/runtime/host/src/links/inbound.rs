//! Connections that other nodes dialed.

use crate::Signal;
use base::Lane;
use bytes::Bytes;
use membership::{Introduction, LinkRefusal, WrongAddress};
use std::{collections::BTreeMap, sync::Arc, task::Waker};

/// Maximum number of nodes in a cluster.
const NODES_MAX: usize = 65;
/// Maximum number of accepted connections: two from each other node. The server reserves twice this
/// number of file descriptors, because it needs as many again for the links that it dials.
pub const INBOUNDS_LEN_MAX: usize = 2 * (NODES_MAX - 1);

/// Identifies an accepted connection from another node. Never reused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct InboundId(pub u64);

/// Whether to continue reading from a connection, after a frame.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Flow {
    /// Continue to read.
    Go,
    /// Stop reading until `Links::reading` allows it, because too much received data still waits to
    /// be processed.
    Pause,
}

/// Whether a connection can be read now.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reading {
    /// Continue to read.
    Go,
    Pause,
    /// Close the connection.
    Closed,
}

/// Reason to reject a connection from another node. Nothing changed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AcceptError {
    /// This node has not read its disk yet, or it halted.
    #[error("the node is not there yet, or no more")]
    NotRunning,
    /// The cluster does not admit the other node.
    #[error("refused: {0}")]
    Refused(LinkRefusal),
    /// The cluster is checking whether the single-use join token is still unused. Try again
    /// shortly.
    #[error("the invitation is being checked")]
    Undecided,
    /// Another node used the join token, or the token was revoked.
    #[error("the join token was used or revoked: `trine cluster join-token` makes another one")]
    TokenUsed,
    /// Another process with the id of the other node still answers.
    #[error("another process with this node id still answers: if one is a copy, stop it")]
    Occupied,
    /// There are already `INBOUNDS_LEN_MAX` connections from other nodes.
    #[error(
        "there are {INBOUNDS_LEN_MAX} connections of other nodes: a cluster has at most {NODES_MAX} nodes"
    )]
    TooMany,
}

#[derive(Debug)]
pub(crate) struct Inbound {
    pub(crate) peer: Introduction,
    pub(crate) lane: Lane,
    /// Whether a frame has arrived.
    is_used: bool,
    wrong_address: Option<WrongAddress>,
    /// Whether snapshot pieces on this connection are ignored. Set if another incoming snapshot is
    /// being stored instead, because the node receives only one snapshot at a time.
    ignores_pieces: bool,
    pub(crate) signal: Arc<Signal>,
    /// Status of this node that waits to be sent back.
    status: Option<Bytes>,
    pub(crate) status_signal: Signal,
}

/// Open connections that other nodes dialed.
#[derive(Debug, Default)]
pub(crate) struct Inbounds {
    last: u64,
    open: BTreeMap<InboundId, Inbound>,
    /// Last result of `changed_wrong_addresses`.
    reported: Vec<WrongAddress>,
}

impl Inbounds {
    /// Adds a connection, and returns its id and the connections that it replaces at once: those of
    /// an older generation of the node, and if there is no room, those of the same lane.
    pub(crate) fn accept(
        &mut self,
        peer: &Introduction,
        lane: Lane,
    ) -> Result<(InboundId, Vec<InboundId>), AcceptError> {
        let is_full = self.open.len() >= INBOUNDS_LEN_MAX;
        let replaced: Vec<InboundId> = self
            .open
            .iter()
            .filter(|(_, open)| {
                open.peer.node == peer.node
                    && (is_full && open.lane == lane || open.peer.generation < peer.generation)
            })
            .map(|(id, _)| *id)
            .collect();
        if self.open.len() - replaced.len() >= INBOUNDS_LEN_MAX {
            return Err(AcceptError::TooMany);
        }
        self.last += 1;
        let id = InboundId(self.last);
        let inbound = Inbound {
            peer: peer.clone(),
            lane,
            is_used: false,
            wrong_address: None,
            ignores_pieces: false,
            signal: Arc::default(),
            status: None,
            status_signal: Signal::default(),
        };
        self.open.insert(id, inbound);
        Ok((id, replaced))
    }

    /// Notes that a frame has arrived. For the first one, returns the earlier connections of the
    /// same node and lane, which it replaces.
    ///
    /// A new connection alone is no reason to close them. A node that dials two addresses of this
    /// one keeps the first link and drops the second, so both would be lost again and again.
    pub(crate) fn note_frame(&mut self, id: InboundId) -> Vec<InboundId> {
        let Some(new) = self.open.get_mut(&id).filter(|it| !it.is_used) else { return Vec::new() };
        new.is_used = true;
        let key = (new.peer.node, new.lane);
        let earlier = self.open.range(..id).filter(|(_, it)| (it.peer.node, it.lane) == key);
        earlier.map(|(id, _)| *id).collect()
    }

    pub(crate) fn get(&self, id: InboundId) -> Option<&Inbound> {
        self.open.get(&id)
    }

    /// Closes a connection and wakes its reader. Returns `false` if it was already closed.
    pub(crate) fn close(&mut self, id: InboundId) -> bool {
        let closed = self.open.remove(&id);
        if let Some(inbound) = &closed {
            inbound.signal.raise();
        }
        closed.is_some()
    }

    /// Notes what `check` finds about the peer of a connection.
    pub(crate) fn check_address(
        &mut self,
        id: InboundId,
        check: impl FnOnce(&Introduction) -> Option<WrongAddress>,
    ) {
        if let Some(inbound) = self.open.get_mut(&id) {
            inbound.wrong_address = check(&inbound.peer);
        }
    }

    /// The wrong addresses of all connected peers, if they have changed since the last call.
    pub(crate) fn changed_wrong_addresses(&mut self) -> Option<Vec<WrongAddress>> {
        let mut all: Vec<_> =
            self.open.values().filter_map(|it| it.wrong_address.clone()).collect();
        all.sort();
        all.dedup_by_key(|it| it.node);
        (all != self.reported).then(|| {
            self.reported.clone_from(&all);
            all
        })
    }

    /// Connections from nodes that the cluster no longer admits.
    pub(crate) fn unwelcome(&self, welcome: impl Fn(&Introduction) -> bool) -> Vec<InboundId> {
        let unwelcome = self.open.iter().filter(|(_, inbound)| !welcome(&inbound.peer));
        unwelcome.map(|(id, _)| *id).collect()
    }

    /// Closes all connections.
    pub(crate) fn end(&mut self) {
        std::mem::take(&mut self.open).values().for_each(|inbound| inbound.signal.raise());
    }

    pub(crate) fn ignores_pieces(&self, id: InboundId) -> bool {
        self.open.get(&id).is_some_and(|inbound| inbound.ignores_pieces)
    }

    pub(crate) fn set_ignores_pieces(&mut self, id: InboundId, ignores_pieces: bool) {
        if let Some(inbound) = self.open.get_mut(&id) {
            inbound.ignores_pieces = ignores_pieces;
        }
    }

    /// Queues a status on all urgent connections, in place of an unsent one.
    pub(crate) fn set_status(&mut self, frame: &Bytes) {
        for inbound in self.open.values_mut().filter(|inbound| inbound.lane == Lane::Urgent) {
            inbound.status = Some(frame.clone());
            inbound.status_signal.raise();
        }
    }

    pub(crate) fn take_status(&mut self, id: InboundId) -> Option<Bytes> {
        self.open.get_mut(&id)?.status.take()
    }

    pub(crate) fn wake(&self, id: InboundId) {
        if let Some(inbound) = self.open.get(&id) {
            inbound.signal.raise();
        }
    }

    pub(crate) fn listen(&self, id: InboundId, waker: Waker) {
        match self.open.get(&id) {
            Some(inbound) => inbound.signal.listen(waker),
            // The connection was closed in the meantime.
            None => waker.wake(),
        }
    }

    /// Wakes the readers of all connections, because the node's queue of peer messages has room
    /// again.
    pub(crate) fn resume(&self) {
        self.open.values().for_each(|inbound| inbound.signal.raise());
    }
}
