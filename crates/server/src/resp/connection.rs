//! Connection of one client, with the output that its socket has not accepted yet.

use super::socket::Socket;
use crate::accept::ConnectionPermit;
use std::io::{self, ErrorKind, Write};

/// Maximum size of the replies that a client has not read yet. Replies of the current turn do not count. A client that
/// exceeds the limit is disconnected.
const UNREAD_BYTES_MAX: usize = 64 * 1024 * 1024;
/// Like `UNREAD_BYTES_MAX`, for replicas. A replica that exceeds the limit must receive all keys again.
pub(super) const REPLICA_UNREAD_BYTES_MAX: usize = 256 * 1024 * 1024;

pub(super) struct Connection {
    pub(super) needs_tls: bool,
    pub(super) socket: Socket,
    /// Output that the socket has not accepted yet.
    unsent: Vec<u8>,
    /// Number of bytes at the start of `unsent` that have already been sent, but are not removed yet.
    sent: usize,
    /// Number of replies that are held back until earlier changes are durable.
    pub(super) held: usize,
    /// Maximum size of `unsent`.
    pub(super) unread_bytes_max: usize,
    /// Whether the connection ends after `unsent` is sent.
    pub(super) closing: bool,
    _permit: ConnectionPermit,
}

impl Connection {
    pub(super) fn new(socket: Socket, needs_tls: bool, permit: ConnectionPermit) -> Self {
        Self {
            needs_tls,
            socket,
            unsent: Vec::new(),
            sent: 0,
            held: 0,
            unread_bytes_max: UNREAD_BYTES_MAX,
            closing: false,
            _permit: permit,
        }
    }

    /// Whether some output is not sent yet.
    pub(super) fn has_unsent(&self) -> bool {
        !self.unsent.is_empty() || self.held > 0
    }

    /// Number of bytes that the socket has not accepted yet.
    pub(super) fn unsent_len(&self) -> usize {
        self.unsent.len() - self.sent
    }

    /// Whether the unsent output exceeds `unread_bytes_max`.
    pub(super) fn is_overfull(&self) -> bool {
        self.unsent_len() > self.unread_bytes_max
    }

    /// Sends output, after any earlier output that is still unsent. Returns false if the connection must be closed.
    pub(super) fn send(&mut self, output: &[u8]) -> bool {
        if self.unsent.is_empty() {
            match self.write(output) {
                Ok(written) if written == output.len() => {}
                Ok(written) => {
                    self.unsent.extend_from_slice(&output[written..]);
                    return true;
                }
                Err(_) => return false,
            }
        } else if self.is_overfull() && !output.is_empty() {
            return false;
        } else {
            self.unsent.extend_from_slice(output);
            if !self.send_unsent() {
                return false;
            }
        }
        match self.socket.flush() {
            Ok(()) => !self.closing || self.has_unsent(),
            Err(error) => error.kind() == ErrorKind::WouldBlock,
        }
    }

    fn send_unsent(&mut self) -> bool {
        let unsent = std::mem::take(&mut self.unsent);
        let Ok(written) = self.write(&unsent[self.sent..]) else { return false };
        self.sent += written;
        if self.sent == unsent.len() {
            self.sent = 0;
            return true;
        }
        self.unsent = unsent;
        // Removing the sent part copies the rest to the front. To keep that cheap, it is only done
        // when the rest is shorter than the sent part.
        if self.sent > self.unsent.len() / 2 {
            self.unsent.drain(..self.sent);
            self.sent = 0;
        }
        true
    }

    /// Writes until the socket accepts no more. Returns the number of written bytes.
    fn write(&mut self, output: &[u8]) -> io::Result<usize> {
        let mut written = 0;
        while written < output.len() {
            match self.socket.write(&output[written..]) {
                Ok(0) => return Err(ErrorKind::WriteZero.into()),
                Ok(length) => written += length,
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                Err(error) if error.kind() == ErrorKind::WouldBlock => break,
                Err(error) => return Err(error),
            }
        }
        Ok(written)
    }
}
