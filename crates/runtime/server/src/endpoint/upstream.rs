//! The side of a relay that leads to the store.

use super::Duplex;
use crate::{
    machine::platform::AsyncLocalStream,
    resp::{Mail, Mailbox},
};
use keyspace::ClientId;
use socket2::SockRef;
use std::time::Duration;
use tokio::net::TcpStream;
use tokio_rustls::TlsStream;

/// The connection on which a store expects a client's commands. If it is just dropped, the commands
/// in transit still run.
pub(crate) enum Upstream {
    /// To a store of this node.
    Store { socket: AsyncLocalStream, mailbox: Mailbox, client: ClientId },
    /// To the gate of another node.
    Peer(Box<TlsStream<TcpStream>>),
}

impl Upstream {
    pub(super) fn stream(&mut self) -> &mut dyn Duplex {
        match self {
            Self::Store { socket, .. } => socket,
            Self::Peer(stream) => stream,
        }
    }

    /// Closes the connection, and discards the commands that still wait in it. If they ran late,
    /// they could overwrite what the client has written through its next connection.
    pub(super) fn reset(self) {
        match self {
            Self::Store { mailbox, client, .. } => mailbox.send(Mail::Reset(client)),
            Self::Peer(stream) => {
                // This fails only if the connection is already broken.
                let _ = SockRef::from(stream.get_ref().0).set_linger(Some(Duration::ZERO));
            }
        }
    }
}
