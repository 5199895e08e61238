//! Byte stream of a client connection, with or without TLS.

use std::{
    io::{self, IoSlice},
    pin::Pin,
    task::{Context, Poll, ready},
};
use tokio::{
    io::{AsyncRead, AsyncWrite, ReadBuf},
    net::TcpStream,
};
use tokio_rustls::{Accept, TlsAcceptor, server::TlsStream};

/// First byte of a TLS connection: the type of a handshake record (RFC 8446, 5.1). No HTTP request
/// starts with it.
pub(crate) const TLS_HANDSHAKE: u8 = 0x16;

pub(crate) enum Stream {
    Plain(TcpStream),
    /// TLS without a finished handshake. No data can be sent or received.
    Handshake(Box<Accept<TcpStream>>),
    Tls(Box<TlsStream<TcpStream>>),
    /// The handshake has failed.
    Failed,
}

impl Stream {
    /// Starts the TLS handshake. The client has already sent `received`.
    ///
    /// # Panics
    /// If TLS has started before.
    pub(crate) fn start_tls(&mut self, acceptor: &TlsAcceptor, received: &[u8]) {
        let Self::Plain(socket) = std::mem::replace(self, Self::Failed) else {
            panic!("TLS starts once");
        };
        let accept = acceptor.accept_with(socket, |connection| {
            connection
                .read_tls(&mut &received[..])
                .expect("the buffer of a new connection has space");
        });
        *self = Self::Handshake(Box::new(accept));
    }

    pub(crate) fn poll_handshake(&mut self, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        let Self::Handshake(accept) = self else { return Poll::Ready(Ok(())) };
        let accepted = ready!(Pin::new(accept).poll(context));
        *self = Self::Failed;
        *self = Self::Tls(Box::new(accepted?));
        Poll::Ready(Ok(()))
    }

    pub(crate) fn is_tls(&self) -> bool {
        matches!(self, Self::Tls(_))
    }
}

fn not_connected<T>() -> Poll<io::Result<T>> {
    Poll::Ready(Err(io::ErrorKind::NotConnected.into()))
}

impl AsyncRead for Stream {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        match &mut *self {
            Self::Plain(socket) => Pin::new(socket).poll_read(context, buffer),
            Self::Tls(stream) => match ready!(Pin::new(stream).poll_read(context, buffer)) {
                // Many clients close the connection without a TLS `close_notify`. This is harmless:
                // HTTP messages contain their length, so a truncated message is still detected.
                Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => Poll::Ready(Ok(())),
                result => Poll::Ready(result),
            },
            Self::Handshake(_) | Self::Failed => not_connected(),
        }
    }
}

impl AsyncWrite for Stream {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        match &mut *self {
            Self::Plain(socket) => Pin::new(socket).poll_write(context, bytes),
            Self::Tls(stream) => Pin::new(stream).poll_write(context, bytes),
            Self::Handshake(_) | Self::Failed => not_connected(),
        }
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        pieces: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        match &mut *self {
            Self::Plain(socket) => Pin::new(socket).poll_write_vectored(context, pieces),
            Self::Tls(stream) => Pin::new(stream).poll_write_vectored(context, pieces),
            Self::Handshake(_) | Self::Failed => not_connected(),
        }
    }

    /// Sends data that TLS has encrypted but not written.
    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        match &mut *self {
            Self::Tls(stream) => Pin::new(stream).poll_flush(context),
            Self::Plain(_) | Self::Handshake(_) | Self::Failed => Poll::Ready(Ok(())),
        }
    }

    /// Sends the TLS `close_notify`, so that the client can distinguish an orderly end from a lost
    /// connection.
    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        match &mut *self {
            Self::Tls(stream) => Pin::new(stream).poll_shutdown(context),
            Self::Plain(_) | Self::Handshake(_) | Self::Failed => Poll::Ready(Ok(())),
        }
    }
}
