//! Full synchronisation: sends a snapshot of all keys to each new replica.
//!
//! For each replica, a thread encodes the snapshot into a short queue of parts. The store's thread
//! moves the parts to the socket as fast as the replica reads.

use super::super::connection::Connection;
use keyspace::{ClientId, SnapshotWriter};
use mio::Waker;
use std::{
    collections::BTreeMap,
    io,
    sync::{
        Arc,
        mpsc::{Receiver, TryRecvError, sync_channel},
    },
};
use store::{FullSync, Store};

/// Maximum number of parts that wait for the socket. Most parts have 64 KiB.
const PARTS_MAX: usize = 16;

struct Part {
    bytes: Vec<u8>,
    is_last: bool,
}

struct Transfer {
    parts: Receiver<Part>,
    mark: String,
    /// Unsent bytes of the connection at the previous check. A different value shows that the
    /// transfer makes progress.
    unsent: usize,
}

#[derive(Default)]
pub(in super::super) struct FileTransfers(BTreeMap<ClientId, Transfer>);

impl FileTransfers {
    /// Starts a transfer for each replica that needs a full synchronisation.
    pub fn begin(&mut self, clients: &mut Store, waker: &Arc<Waker>) {
        while let Some(FullSync { client, snapshot, mark }) = clients.begin_full_sync() {
            // If the thread cannot start, the transfer gets a queue without a sender. `send` detects this, and returns the
            // connection as one to close.
            match write(snapshot, waker.clone()) {
                Ok(parts) => drop(self.0.insert(client, Transfer { parts, mark, unsent: 0 })),
                Err(error) => {
                    tracing::warn!(%error, "keys not sent to a replica: it tries again");
                    self.0.insert(client, Transfer { parts: sync_channel(1).1, mark, unsent: 0 });
                }
            }
        }
    }

    /// Sends further parts to each replica whose socket has accepted the earlier ones. Returns the connections to close.
    pub fn send(
        &mut self,
        clients: &mut Store,
        connections: &mut BTreeMap<ClientId, Connection>,
        waker: &Waker,
    ) -> Vec<ClientId> {
        let mut closed = Vec::new();
        self.0.retain(|client, transfer| {
            let Some(connection) = connections.get_mut(client) else { return false };
            let unsent = connection.unsent_len();
            if std::mem::replace(&mut transfer.unsent, unsent) != unsent {
                clients.continue_full_sync(*client);
            }
            for _ in 0..PARTS_MAX {
                if connection.has_unsent() {
                    return true;
                }
                let is_sent = match transfer.parts.try_recv() {
                    Ok(Part { bytes, is_last: false }) => {
                        clients.continue_full_sync(*client);
                        connection.send(&bytes)
                    }
                    Ok(Part { mut bytes, is_last: true }) => {
                        clients.end_full_sync(*client);
                        bytes.extend_from_slice(transfer.mark.as_bytes());
                        if !connection.send(&bytes) {
                            closed.push(*client);
                        }
                        return false;
                    }
                    Err(TryRecvError::Empty) => return true,
                    Err(TryRecvError::Disconnected) => false,
                };
                if !is_sent {
                    closed.push(*client);
                    return false;
                }
            }
            // The transfer continues in the next turn, so that other clients are served in between.
            let _ = waker.wake();
            true
        });
        closed
    }
}

fn write(mut snapshot: SnapshotWriter, waker: Arc<Waker>) -> io::Result<Receiver<Part>> {
    let (sender, parts) = sync_channel(PARTS_MAX);
    std::thread::Builder::new().name("store-sync".to_owned()).spawn(move || {
        while let Some(bytes) = snapshot.next_part() {
            // Fails after the replica has disconnected.
            if sender.send(Part { bytes, is_last: snapshot.is_complete() }).is_err() {
                return;
            }
            let _ = waker.wake();
        }
    })?;
    Ok(parts)
}
