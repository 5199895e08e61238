//! Connection of one client, with the output that its socket has not accepted yet.

use super::socket::Socket;
use crate::net::accept::ConnectionPermit;
use edge::ReadProgress;
use std::{
    collections::VecDeque,
    io::{self, ErrorKind, Write},
    rc::Rc,
};
use store::{Part, ReplyBytes};

/// Maximum size of the replies that a client has not read yet. Replies of the current turn do not
/// count. A client that exceeds the limit is disconnected.
const UNREAD_BYTES_MAX: usize = 64 * 1024 * 1024;
/// Like `UNREAD_BYTES_MAX`, for replicas and the target of a slot move.
const REPLICA_UNREAD_BYTES_MAX: usize = 256 * 1024 * 1024;

/// Short output is appended to the last unsent part up to this size, so that it is sent with few
/// writes.
const JOINED_BYTES_MAX: usize = 64 * 1024;

pub(super) struct Connection {
    pub(super) needs_tls: bool,
    pub(super) socket: Socket,
    /// Output that the socket has not accepted yet.
    unsent: VecDeque<Rc<Part>>,
    /// Size of all parts in `unsent`.
    unsent_bytes: usize,
    /// Number of bytes of the first part that have been sent.
    sent: usize,
    pub(super) progress: ReadProgress,
    /// Whether the client has closed its side.
    pub(super) has_input_ended: bool,
    /// Whether the last output was for a replica.
    pub(super) is_replica: bool,
    /// Whether the connection ends after `unsent` is sent.
    pub(super) closing: bool,
    /// `None` for a local socket, whose task holds the permit.
    _permit: Option<ConnectionPermit>,
}

impl Connection {
    pub(super) fn new(socket: Socket, needs_tls: bool, permit: Option<ConnectionPermit>) -> Self {
        Self {
            needs_tls,
            socket,
            unsent: VecDeque::new(),
            unsent_bytes: 0,
            progress: ReadProgress::default(),
            has_input_ended: false,
            sent: 0,
            is_replica: false,
            closing: false,
            _permit: permit,
        }
    }

    /// Whether some output is not sent yet.
    pub(super) fn has_unsent(&self) -> bool {
        !self.unsent.is_empty()
    }

    /// Whether the unsent output exceeds its limit.
    pub(super) fn is_overfull(&self) -> bool {
        let limit = if self.is_replica { REPLICA_UNREAD_BYTES_MAX } else { UNREAD_BYTES_MAX };
        self.unsent_bytes - self.sent > limit
    }

    /// Memory of the unsent output, including the sent start of its first part.
    pub(super) fn held_bytes(&self) -> usize {
        self.unsent_bytes
    }

    /// Whether the connection waits for its client to read.
    pub(super) fn is_lagging(&self) -> bool {
        !self.unsent.is_empty() || self.closing
    }

    /// Sends output, after any earlier output that is still unsent. Returns false if the connection
    /// must be closed.
    pub(super) fn send(&mut self, reply: ReplyBytes<'_>) -> bool {
        self.is_replica = reply.is_for_replica();
        if self.unsent.is_empty() {
            match self.write(reply.bytes()) {
                Ok(written) if written == reply.bytes().len() => return self.flush(),
                Ok(written) => self.sent = written,
                Err(_) => return false,
            }
        } else if self.is_overfull() {
            return false;
        }
        // The socket is full. It reports when it accepts more.
        self.queue(reply.keep());
        true
    }

    /// Sends as much of the unsent output as the socket accepts. Returns false if the connection
    /// must be closed.
    pub(super) fn flush(&mut self) -> bool {
        if self.has_unsent() && self.send_unsent().is_err() {
            return false;
        }
        match self.socket.flush() {
            Ok(()) => !self.closing || self.has_unsent(),
            Err(error) => error.kind() == ErrorKind::WouldBlock,
        }
    }

    fn queue(&mut self, part: Rc<Part>) {
        self.unsent_bytes += part.bytes().len();
        let last = self.unsent.back_mut().and_then(Rc::get_mut);
        match last.filter(|last| last.bytes().len() + part.bytes().len() <= JOINED_BYTES_MAX) {
            Some(last) if Rc::strong_count(&part) == 1 => last.append(&part),
            Some(_) | None => self.unsent.push_back(part),
        }
    }

    fn send_unsent(&mut self) -> io::Result<()> {
        while let Some(part) = self.unsent.front().cloned() {
            self.sent += self.write(&part.bytes()[self.sent..])?;
            if self.sent < part.bytes().len() {
                return Ok(());
            }
            self.unsent.pop_front();
            self.unsent_bytes -= std::mem::take(&mut self.sent);
        }
        self.unsent = VecDeque::new();
        Ok(())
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
        self.progress.add(written);
        Ok(written)
    }
}
