//! Full synchronisation: sends a snapshot of all keys to each new replica, and one of some slots to
//! the target of a move.
//!
//! Another thread encodes the next piece of the snapshot while the socket sends the previous one.

use super::{Output, replies::Replies};
use crate::{Store, cluster::CHECK, replication::FullSync};
use base::Instant;
use keyspace::ClientId;
use std::{
    collections::{BTreeMap, VecDeque},
    mem,
};

/// Number of parts of a snapshot in one piece. Most parts have 64 KiB.
const PARTS_MAX: usize = 16;

type Outputs = VecDeque<Output<'static>>;
type Parts = Box<dyn Iterator<Item = Vec<u8>> + Send>;

/// The job to encode the next piece of a snapshot.
pub struct Encoding {
    client: ClientId,
    /// `None` after the last part.
    snapshot: Option<Parts>,
    piece: Vec<u8>,
    is_cancelled: bool,
}

impl Encoding {
    /// The connection of the replica.
    #[must_use]
    pub fn client(&self) -> ClientId {
        self.client
    }

    /// Does the job. Returns the value for [`Input::Encoded`](super::Input::Encoded), if the store
    /// still wants it.
    #[must_use]
    pub fn run(mut self: Box<Self>) -> Option<Box<Self>> {
        let snapshot = self.snapshot.as_mut().filter(|_| !self.is_cancelled)?;
        let parts = snapshot.take(PARTS_MAX).map(|part| self.piece.extend_from_slice(&part));
        if parts.count() < PARTS_MAX {
            self.snapshot = None;
        }
        Some(self)
    }

    /// Lets the other thread drop the snapshot, which may hold the last reference to many keys.
    fn cancel(mut self: Box<Self>, outputs: &mut Outputs) {
        self.is_cancelled = true;
        outputs.push_back(Output::Encode(self));
    }
}

struct Transfer {
    /// Bytes that follow the file.
    mark: String,
    /// A piece that waits for the socket.
    encoded: Option<Box<Encoding>>,
    /// Earliest time for the next piece.
    due: Instant,
}

#[derive(Default)]
pub(super) struct FullSyncs(BTreeMap<ClientId, Transfer>);

impl FullSyncs {
    /// Starts a transfer for each replica that needs one.
    pub fn begin(&mut self, store: &mut Store, outputs: &mut Outputs) {
        let mut begin = |client, parts: Parts, mark| {
            self.0.insert(client, Transfer { mark, encoded: None, due: Instant::START });
            let snapshot = Some(parts);
            let piece = Vec::new();
            let encoding = Encoding { client, snapshot, piece, is_cancelled: false };
            outputs.push_back(Output::Encode(Box::new(encoding)));
        };
        while let Some(FullSync { client, mut snapshot, mark }) = store.begin_full_sync() {
            begin(client, Box::new(std::iter::from_fn(move || snapshot.next_part())), mark);
        }
        if let Some((client, slots)) = store.state.open_move().and_then(|mut it| it.begin_export())
        {
            begin(client, Box::new(slots), CHECK.to_owned());
        }
    }

    pub fn add(&mut self, encoding: Box<Encoding>, outputs: &mut Outputs) {
        match self.0.get_mut(&encoding.client) {
            Some(transfer) => transfer.encoded = Some(encoding),
            None => encoding.cancel(outputs),
        }
    }

    /// Restarts the timeout of a replica that has read a part of its file.
    pub fn progress(&self, store: &mut Store, client: ClientId) {
        if self.0.contains_key(&client) {
            store.continue_full_sync(client);
        }
    }

    /// Time at which a waiting piece can be sent.
    pub fn deadline(&self, replies: &Replies) -> Option<Instant> {
        let ready = self
            .0
            .iter()
            .filter(|(client, it)| it.encoded.is_some() && !replies.has_backlog(**client));
        ready.map(|(_, transfer)| transfer.due).min()
    }

    /// Sends the next piece to each replica whose socket has accepted the previous one.
    pub fn send(
        &mut self,
        now: Instant,
        store: &mut Store,
        replies: &mut Replies,
        outputs: &mut Outputs,
    ) {
        self.0.retain(|client, transfer| {
            let encoded =
                transfer.encoded.take_if(|_| transfer.due <= now && !replies.has_backlog(*client));
            let Some(mut encoding) = encoded else { return true };
            let mut piece = mem::take(&mut encoding.piece);
            let has_more = encoding.snapshot.is_some();
            if has_more {
                let delay =
                    store.state.open_move().map(|mut it| it.pace_snapshot(*client, piece.len()));
                transfer.due = now.after(delay.unwrap_or_default());
                store.continue_full_sync(*client);
                outputs.push_back(Output::Encode(encoding));
            } else {
                store.end_full_sync(*client);
                piece.extend_from_slice(transfer.mark.as_bytes());
            }
            // An empty part would close the connection.
            if !piece.is_empty() {
                replies.send_to_replica(*client, piece);
            }
            has_more
        });
    }

    pub fn end(&mut self, client: ClientId, outputs: &mut Outputs) {
        if let Some(encoding) = self.0.remove(&client).and_then(|transfer| transfer.encoded) {
            encoding.cancel(outputs);
        }
    }
}
