//! Socket of one client, with or without TLS.

use crate::machine::platform::PolledLocalStream;
use mio::net::TcpStream;
use rustls::{ServerConfig, ServerConnection, StreamOwned};
use std::{
    io::{self, Read, Write},
    sync::Arc,
};

/// First byte of a TLS handshake. No command begins with it.
pub(crate) const TLS_HANDSHAKE: u8 = 22;

pub(super) enum Socket {
    /// Nothing has been received yet.
    New(TcpStream),
    Plain(TcpStream),
    Tls(Box<StreamOwned<ServerConnection, TcpStream>>),
    /// Leads to a task with a connection from another store, or from a client of the primary
    /// endpoint.
    Local(PolledLocalStream),
    /// Placeholder while `New` is replaced by another variant.
    Closed,
}

impl Socket {
    /// Whether the connection uses TLS. With TLS, more data may be available even if a read did not
    /// fill the buffer.
    pub(super) fn is_tls(&self) -> bool {
        matches!(self, Self::Tls(_))
    }

    /// Decides by the first byte whether the client uses TLS.
    ///
    /// # Errors
    /// `WouldBlock` if nothing has been received.
    pub(super) fn detect(
        &mut self,
        tls: impl FnOnce() -> Option<Arc<ServerConfig>>,
    ) -> io::Result<()> {
        let Self::New(socket) = self else { return Ok(()) };
        let mut first = [0];
        let begins_tls = socket.peek(&mut first)? == 1 && first[0] == TLS_HANDSHAKE;
        let Self::New(socket) = std::mem::replace(self, Self::Closed) else { return Ok(()) };
        *self = match begins_tls.then(tls).flatten() {
            None => Self::Plain(socket),
            Some(config) => {
                let session = ServerConnection::new(config).map_err(io::Error::other)?;
                Self::Tls(Box::new(StreamOwned::new(session, socket)))
            }
        };
        Ok(())
    }
}

impl Read for Socket {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        match self {
            Self::New(socket) | Self::Plain(socket) => socket.read(buffer),
            Self::Tls(stream) => stream.read(buffer),
            Self::Local(socket) => socket.read(buffer),
            Self::Closed => Ok(0),
        }
    }
}

impl Write for Socket {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        match self {
            Self::New(socket) | Self::Plain(socket) => socket.write(bytes),
            Self::Tls(stream) => stream.write(bytes),
            Self::Local(socket) => socket.write(bytes),
            Self::Closed => Err(io::ErrorKind::NotConnected.into()),
        }
    }

    /// Sends encrypted data that the socket has not accepted yet.
    fn flush(&mut self) -> io::Result<()> {
        if let Self::Tls(stream) = self { stream.flush() } else { Ok(()) }
    }
}
