//! Connection of one client, with the output that its socket has not accepted yet.

use super::socket::Socket;
use crate::accept::ConnectionPermit;
use base::{Budget, Reservation};
use edge::ReadProgress;
use std::{
    collections::VecDeque,
    io::{self, ErrorKind, Write},
    rc::Rc,
};

/// Maximum size of the replies that a client has not read yet. Replies of the current turn do not count. A client that
/// exceeds the limit is disconnected.
const UNREAD_BYTES_MAX: usize = 64 * 1024 * 1024;
/// Like `UNREAD_BYTES_MAX`, for replicas. A replica that exceeds the limit must receive all keys again.
pub(super) const REPLICA_UNREAD_BYTES_MAX: usize = 256 * 1024 * 1024;

/// Short output is appended to the last unsent part up to this size, so that it is sent with few writes.
const JOINED_BYTES_MAX: usize = 64 * 1024;

/// Output that outlives its turn. It counts against the output budget once, however many connections wait to send it.
pub(super) struct Part {
    bytes: Vec<u8>,
    /// `None` for the output to replicas, which have a limit of their own.
    room: Option<Reservation>,
}

impl Part {
    pub(super) fn new(bytes: &[u8], budget: Option<&Budget>) -> Rc<Self> {
        Rc::new(Self {
            room: budget.map(|budget| budget.count(bytes.len())),
            bytes: bytes.to_vec(),
        })
    }

    pub(super) fn bytes(&self) -> &[u8] {
        &self.bytes
    }
}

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
            unsent: VecDeque::new(),
            unsent_bytes: 0,
            progress: ReadProgress::default(),
            has_input_ended: false,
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
        self.unsent_bytes - self.sent
    }

    /// Whether the unsent output exceeds `unread_bytes_max`.
    pub(super) fn is_overfull(&self) -> bool {
        self.unsent_len() > self.unread_bytes_max
    }

    /// Memory of the unsent output, including the sent start of its first part.
    pub(super) fn held_bytes(&self) -> usize {
        self.unsent_bytes
    }

    /// Whether the connection waits for its client to read.
    pub(super) fn is_lagging(&self) -> bool {
        !self.unsent.is_empty() || self.closing && self.held == 0
    }

    /// Like [`Self::send_part`], for output that does not count against the output budget.
    pub(super) fn send(&mut self, output: &[u8]) -> bool {
        self.send_part(output, || Part::new(output, None))
    }

    /// Sends output, after any earlier output that is still unsent. `keep` returns the same bytes as a part, if the socket does
    /// not accept them all. Returns false if the connection must be closed.
    pub(super) fn send_part(&mut self, output: &[u8], keep: impl FnOnce() -> Rc<Part>) -> bool {
        if self.unsent.is_empty() {
            match self.write(output) {
                Ok(written) if written == output.len() => {}
                Ok(written) => {
                    self.sent = written;
                    self.queue(keep());
                    return true;
                }
                Err(_) => return false,
            }
        } else if output.is_empty() {
            if self.send_unsent().is_err() {
                return false;
            }
        } else if self.is_overfull() {
            return false;
        } else {
            // The socket is full. It reports when it accepts more.
            self.queue(keep());
            return true;
        }
        match self.socket.flush() {
            Ok(()) => !self.closing || self.has_unsent(),
            Err(error) => error.kind() == ErrorKind::WouldBlock,
        }
    }

    fn queue(&mut self, part: Rc<Part>) {
        self.unsent_bytes += part.bytes.len();
        let last = self.unsent.back_mut().and_then(Rc::get_mut);
        match last.filter(|last| last.bytes.len() + part.bytes.len() <= JOINED_BYTES_MAX) {
            Some(Part { bytes, room }) if Rc::strong_count(&part) == 1 => {
                bytes.extend_from_slice(&part.bytes);
                room.iter_mut().for_each(|room| room.resize(bytes.len()));
            }
            Some(_) | None => self.unsent.push_back(part),
        }
    }

    fn send_unsent(&mut self) -> io::Result<()> {
        while let Some(part) = self.unsent.front().cloned() {
            self.sent += self.write(&part.bytes[self.sent..])?;
            if self.sent < part.bytes.len() {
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
