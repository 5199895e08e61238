//! Detection of the protocol of a client, and configuration of hyper.
//!
//! HTTP/2 starts with a preface that no HTTP/1 request can start with (RFC 9113, 3.4). A connection
//! allocates no protocol buffers before these bytes have arrived.

use super::{
    activity::TrackedBody,
    connection::{self, HttpConnection, ResponseFuture},
    driver::LocalExecutor,
    long_query::LongQuery,
    socket::Socket,
};
use bytes::Bytes;
use http::{Request, Response};
use hyper::{
    body::Incoming,
    server::conn::{http1, http2},
    service::Service,
};
use hyper_util::rt::{TokioIo, TokioTimer};
use settings::limits::Limits;
use std::{
    convert::Infallible,
    future::Future,
    pin::Pin,
    sync::{Arc, Mutex, PoisonError},
    task::{Context, Poll},
    time::Duration,
};

/// First bytes of every HTTP/2 connection.
pub(crate) const PREFACE: &[u8; 24] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
/// Interval of HTTP/2 pings, and timeout for the reply. A client that does not reply is
/// disconnected.
const PING_INTERVAL: Duration = Duration::from_secs(20);
/// HTTP/2 flow-control window of a stream: a client can send this many bytes that the server has
/// not read yet.
const STREAM_WINDOW_BYTES: u32 = 1 << 20;
/// HTTP/2 window of a connection, for all its streams.
const CONNECTION_WINDOW_BYTES: u32 = 4 << 20;

/// Protocol of a client.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Version {
    Http1,
    Http2,
}

/// Service that processes the requests of a connection.
pub(crate) struct RequestService {
    connection: Arc<HttpConnection>,
    /// Query that was removed from the first request, if it was too long.
    query: Mutex<Option<LongQuery>>,
}

impl Service<Request<Incoming>> for RequestService {
    type Response = Response<TrackedBody>;
    type Error = Infallible;
    type Future = ResponseFuture;

    fn call(&self, mut request: Request<Incoming>) -> Self::Future {
        let query = self.query.lock().unwrap_or_else(PoisonError::into_inner).take();
        query.and_then(|query| request.extensions_mut().insert(query));
        connection::handle(self.connection.clone(), request)
    }
}

/// A connection served by hyper.
pub(crate) enum Protocol {
    Http1(Pin<Box<http1::Connection<TokioIo<Socket>, RequestService>>>),
    Http2(Pin<Box<http2::Connection<TokioIo<Socket>, RequestService, LocalExecutor>>>),
}

impl Protocol {
    /// Starts to serve a connection. `query` is the long query string that was removed from its
    /// first request, if any.
    pub(crate) fn new(
        version: Version,
        socket: Socket,
        connection: Arc<HttpConnection>,
        query: Option<LongQuery>,
    ) -> Self {
        let (limits, executor) = (connection.shared.limits.clone(), connection.executor.clone());
        let (socket, service) =
            (TokioIo::new(socket), RequestService { connection, query: Mutex::new(query) });
        match version {
            Version::Http1 => {
                Self::Http1(Box::pin(http1_builder(&limits).serve_connection(socket, service)))
            }
            Version::Http2 => Self::Http2(Box::pin(
                http2_builder(&limits, executor).serve_connection(socket, service),
            )),
        }
    }

    pub(crate) fn poll(&mut self, context: &mut Context<'_>) -> Poll<Result<(), hyper::Error>> {
        match self {
            Self::Http1(connection) => connection.as_mut().poll(context),
            Self::Http2(connection) => connection.as_mut().poll(context),
        }
    }

    /// Data that was read from the socket but not processed.
    pub(crate) fn into_unread(self) -> Bytes {
        match self {
            Self::Http1(connection) => Pin::into_inner(connection).into_parts().read_buf,
            Self::Http2(_) => Bytes::new(),
        }
    }

    /// Finishes the requests in progress and accepts no new ones.
    pub(crate) fn shut_down(&mut self) {
        match self {
            Self::Http1(connection) => connection.as_mut().graceful_shutdown(),
            Self::Http2(connection) => connection.as_mut().graceful_shutdown(),
        }
    }
}

fn http1_builder(limits: &Limits) -> http1::Builder {
    let mut builder = http1::Builder::new();
    // Hyper's header timeout starts at the previous response, so it also limits the idle time
    // between requests. It must be long: proxies and HTTP clients reuse connections that were idle
    // for a minute or more, and a request fails if the node closes the connection at that moment.
    // `Activity` enforces the shorter timeout for the first request head.
    let between_requests = limits.idle_timeout.max(limits.head_timeout);
    builder
        .timer(TokioTimer::new())
        .header_read_timeout(between_requests)
        .max_buf_size(limits.header_bytes_max as usize)
        // `HalfClose` decides which requests end with the input of their client.
        .half_close(true);
    builder
}

fn http2_builder(limits: &Limits, executor: LocalExecutor) -> http2::Builder<LocalExecutor> {
    let mut builder = http2::Builder::new(executor);
    builder
        .timer(TokioTimer::new())
        // Each new date would take an entry in the header table of the connection, until that has
        // several kilobytes. gRPC needs no date, and other responses get theirs in `connection`.
        .auto_date_header(false)
        .max_concurrent_streams(limits.streams_max)
        .max_header_list_size(limits.header_bytes_max)
        .max_pending_accept_reset_streams(limits.resets_max)
        .max_local_error_reset_streams(limits.faults_max)
        .keep_alive_interval(Some(PING_INTERVAL))
        .keep_alive_timeout(PING_INTERVAL)
        .initial_stream_window_size(STREAM_WINDOW_BYTES)
        .initial_connection_window_size(CONNECTION_WINDOW_BYTES);
    builder
}
