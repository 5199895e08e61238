//! Socket of a connection. It sends the writes of one poll together.
//!
//! For a small response, the write to the socket costs more than all other work. HTTP/2 writes a
//! response in three frames, and the responses of several streams one after the other. So this
//! module collects hyper's writes, and the driver of the connection sends them when hyper has
//! nothing more to do. An idle connection has no buffer.

use super::{
    protocol::{PREFACE, Version},
    stream::{Stream, TLS_HANDSHAKE},
};
use std::{
    io::{self, IoSlice},
    pin::Pin,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    task::{Context, Poll, ready},
};
use tokio::{
    io::{AsyncRead, AsyncWrite, ReadBuf},
    net::TcpStream,
};
use tokio_rustls::TlsAcceptor;

/// Maximum size of the collected writes. If a new write does not fit, the collected data is sent
/// first. A single write above this size goes directly to the socket.
const OUTGOING_BYTES_MAX: usize = 64 * 1024;

/// Shared handle of a socket. Hyper uses one clone to read and to buffer its writes. The driver of
/// the connection uses another to send the buffered data. Both run in the same task, so the lock is
/// never contended.
#[derive(Clone)]
pub(crate) struct Socket(Arc<Mutex<SocketState>>);

struct SocketState {
    stream: Stream,
    /// Data that was read from the socket, but not by hyper yet.
    unread: Vec<u8>,
    outgoing: Vec<u8>,
    /// Start of the newest write in `outgoing`.
    newest_write: usize,
    /// Number of bytes of `outgoing` that are sent.
    sent_bytes: usize,
}

impl Socket {
    pub(crate) fn new(stream: TcpStream) -> Self {
        let (stream, unread, outgoing) = (Stream::Plain(stream), Vec::new(), Vec::new());
        let state = SocketState { stream, unread, outgoing, newest_write: 0, sent_bytes: 0 };
        Self(Arc::new(Mutex::new(state)))
    }

    /// Detects the protocol from the first bytes of the client. Must be called before anything else
    /// is read.
    pub(crate) fn poll_version(&self, context: &mut Context<'_>) -> Poll<io::Result<Version>> {
        let state = &mut *self.state();
        while PREFACE.starts_with(&state.unread) {
            let mut rest = [0; PREFACE.len()];
            let mut rest = ReadBuf::new(&mut rest[state.unread.len()..]);
            if rest.capacity() == 0 {
                return Poll::Ready(Ok(Version::Http2));
            }
            ready!(Pin::new(&mut state.stream).poll_read(context, &mut rest))?;
            if rest.filled().is_empty() {
                break;
            }
            state.unread.extend_from_slice(rest.filled());
        }
        Poll::Ready(Ok(Version::Http1))
    }

    /// Whether the client has begun a TLS handshake, according to the bytes that `poll_version` has
    /// read.
    pub(crate) fn begins_tls(&self) -> bool {
        let state = self.state();
        !state.stream.is_tls() && state.unread.first() == Some(&TLS_HANDSHAKE)
    }

    /// Answers the TLS handshake. `poll_handshake` completes it.
    pub(crate) fn start_tls(&self, acceptor: &TlsAcceptor) {
        let state = &mut *self.state();
        state.stream.start_tls(acceptor, &std::mem::take(&mut state.unread));
    }

    pub(crate) fn poll_handshake(&self, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.state().stream.poll_handshake(context)
    }

    /// Waits until the client stops sending, and keeps any data for the next read. Behind such
    /// data, the end stays unnoticed.
    pub(crate) fn poll_input_end(&self, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        let state = &mut *self.state();
        if state.unread.is_empty() {
            let mut next = [0];
            let mut next = ReadBuf::new(&mut next);
            ready!(Pin::new(&mut state.stream).poll_read(context, &mut next))?;
            state.unread.extend_from_slice(next.filled());
        }
        if state.unread.is_empty() { Poll::Ready(Ok(())) } else { Poll::Pending }
    }

    /// Puts data back, to be read next.
    pub(crate) fn unread(&self, bytes: Vec<u8>) {
        self.state().unread.splice(..0, bytes);
    }

    /// Removes the newest write from the outgoing data. Returns `false` if a part of it may already
    /// be sent.
    pub(crate) fn discard_newest_write(&self) -> bool {
        let state = &mut *self.state();
        let is_unsent =
            state.sent_bytes <= state.newest_write && state.newest_write < state.outgoing.len();
        if is_unsent {
            state.outgoing.truncate(state.newest_write);
        }
        is_unsent
    }

    /// Sends the outgoing data.
    pub(crate) fn poll_send(&self, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.state().poll_send(context)
    }

    /// Sends the outgoing data, and ends TLS.
    pub(crate) fn poll_end(&self, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        let state = &mut *self.state();
        ready!(state.poll_send(context))?;
        // An error means that the client has closed the connection first.
        let _ = ready!(Pin::new(&mut state.stream).poll_shutdown(context));
        Poll::Ready(Ok(()))
    }

    fn state(&self) -> MutexGuard<'_, SocketState> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl SocketState {
    fn poll_send(&mut self, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        while self.sent_bytes < self.outgoing.len() {
            let rest = &self.outgoing[self.sent_bytes..];
            let bytes = ready!(Pin::new(&mut self.stream).poll_write(context, rest))?;
            if bytes == 0 {
                return Poll::Ready(Err(io::ErrorKind::WriteZero.into()));
            }
            self.sent_bytes += bytes;
        }
        self.sent_bytes = 0;
        self.outgoing = Vec::new();
        Pin::new(&mut self.stream).poll_flush(context)
    }

    /// Sends the buffered data if `bytes` more would not fit. This also keeps the order when a
    /// large write bypasses the buffer.
    fn poll_space(&mut self, context: &mut Context<'_>, bytes: usize) -> Poll<io::Result<()>> {
        if self.outgoing.len() + bytes > OUTGOING_BYTES_MAX {
            ready!(self.poll_send(context))?;
        }
        Poll::Ready(Ok(()))
    }
}

impl AsyncRead for Socket {
    fn poll_read(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let state = &mut *self.state();
        if state.unread.is_empty() {
            return Pin::new(&mut state.stream).poll_read(context, buffer);
        }
        let taken = state.unread.len().min(buffer.remaining());
        buffer.put_slice(&state.unread[..taken]);
        state.unread = state.unread.split_off(taken);
        // Also reads from the socket in this call. Otherwise hyper could get an incomplete request
        // head, and would enlarge its buffer.
        if state.unread.is_empty()
            && let Poll::Ready(Err(error)) = Pin::new(&mut state.stream).poll_read(context, buffer)
        {
            return Poll::Ready(Err(error));
        }
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for Socket {
    fn poll_write(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        self.poll_write_vectored(context, &[IoSlice::new(bytes)])
    }

    fn poll_write_vectored(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        pieces: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let mut state = self.state();
        let bytes = pieces.iter().map(|piece| piece.len()).sum();
        ready!(state.poll_space(context, bytes))?;
        if bytes > OUTGOING_BYTES_MAX {
            return Pin::new(&mut state.stream).poll_write_vectored(context, pieces);
        }
        state.newest_write = state.outgoing.len();
        state.outgoing.reserve(bytes);
        for piece in pieces {
            state.outgoing.extend_from_slice(piece);
        }
        Poll::Ready(Ok(bytes))
    }

    fn is_write_vectored(&self) -> bool {
        true
    }

    /// Does nothing, because hyper flushes after each frame. The driver sends the data at the end
    /// of each poll.
    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    /// Does nothing. The driver sends the remaining data and closes the socket, or continues to use
    /// it with another hyper connection.
    fn poll_shutdown(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }
}
