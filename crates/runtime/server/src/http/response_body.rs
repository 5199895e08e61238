//! Response bodies: complete ones, gRPC messages with trailers, and streams.

use super::{connection::HttpConnection, grpc};
use crate::machine::clock::Clock;
use bytes::Bytes;
use host::{Chunk, Host, StreamId, TransportId};
use http::HeaderMap;
use http_body::Frame;
use nacos::Payload;
use std::{
    convert::Infallible,
    pin::Pin,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    task::{Context, Poll},
};
use tokio::sync::oneshot;

pub(crate) enum ResponseBody {
    /// A complete body.
    Full(Option<Bytes>),
    /// One gRPC message, then its trailers.
    Unary(Option<Bytes>, Option<HeaderMap>),
    /// A long body, then its trailers, if there are any.
    Long(LongBody, Option<HeaderMap>),
    /// Queued data of a gRPC stream or an event stream, in chunks, until the stream ends.
    Stream(StreamBody),
}

/// Long bodies and stream chunks are sent in parts of this size, so that the server can see whether
/// a slow client makes progress.
const PART_BYTES: usize = 64 * 1024;

/// A body that is sent in parts.
pub(crate) struct LongBody {
    host: Arc<Host>,
    connection: TransportId,
    rest: Parts,
}

/// Unsent bytes of a message. The content is not copied behind its head, because it carries its
/// reservation in the output budget, and other clients may share it.
#[derive(Default)]
pub(crate) struct Parts {
    pub(crate) head: Bytes,
    pub(crate) content: Bytes,
}

impl Parts {
    fn len(&self) -> usize {
        self.head.len() + self.content.len()
    }

    fn next(&mut self) -> Option<Bytes> {
        let rest = [&mut self.head, &mut self.content].into_iter().find(|it| !it.is_empty())?;
        // Taking the last part as a whole leaves no empty slice behind, which would keep the
        // memory.
        Some(if rest.len() > PART_BYTES { rest.split_to(PART_BYTES) } else { std::mem::take(rest) })
    }
}

/// Reads the queued data of a stream.
pub(crate) struct StreamBody {
    pub(crate) host: Arc<Host>,
    pub(crate) clock: Clock,
    pub(crate) connection: TransportId,
    pub(crate) id: StreamId,
    /// Builds the trailers with which the server ends the stream, which is usually hours away.
    pub(crate) trailers: Option<fn() -> HeaderMap>,
    /// Number of this gRPC stream on its connection, and the number of the newest one. Only the
    /// newest stream receives data.
    pub(crate) number: Option<(u64, Arc<AtomicU64>)>,
    /// Receives the trailers when the client has ended its side of a gRPC stream.
    pub(crate) request_end: Option<oneshot::Receiver<HeaderMap>>,
    /// Rest of a chunk that is being sent.
    pub(crate) rest: Parts,
    pub(crate) last_part_bytes: usize,
}

impl http_body::Body for ResponseBody {
    type Data = Bytes;
    type Error = Infallible;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Infallible>>> {
        match &mut *self {
            Self::Full(bytes) => Poll::Ready(bytes.take().map(Frame::data).map(Ok)),
            Self::Unary(bytes, trailers) => {
                let frame = bytes.take().map(Frame::data);
                Poll::Ready(frame.or_else(|| trailers.take().map(Frame::trailers)).map(Ok))
            }
            Self::Long(body, trailers) => {
                let frame = body.next_part().map(Frame::data);
                Poll::Ready(frame.or_else(|| trailers.take().map(Frame::trailers)).map(Ok))
            }
            Self::Stream(stream) => stream.poll(context),
        }
    }

    fn is_end_stream(&self) -> bool {
        match self {
            Self::Full(bytes) => bytes.as_ref().is_none_or(Bytes::is_empty),
            Self::Unary(bytes, trailers) => bytes.is_none() && trailers.is_none(),
            Self::Long(body, trailers) => body.rest.len() == 0 && trailers.is_none(),
            Self::Stream(_) => false,
        }
    }

    fn size_hint(&self) -> http_body::SizeHint {
        match self {
            Self::Full(bytes) => {
                http_body::SizeHint::with_exact(bytes.as_ref().map_or(0, Bytes::len) as u64)
            }
            Self::Long(body, None) => http_body::SizeHint::with_exact(body.rest.len() as u64),
            Self::Unary(..) | Self::Long(..) | Self::Stream(_) => http_body::SizeHint::default(),
        }
    }
}

impl ResponseBody {
    pub(crate) fn new(connection: &HttpConnection, content: Bytes) -> Self {
        if content.len() <= PART_BYTES {
            return Self::Full(Some(content));
        }
        Self::Long(LongBody::new(connection, Parts { head: Bytes::new(), content }), None)
    }

    pub(crate) fn unary(
        connection: &HttpConnection,
        payload: Payload,
        trailers: HeaderMap,
    ) -> Self {
        match grpc::frame(payload) {
            Parts { head, content } if content.is_empty() => {
                Self::Unary(Some(head), Some(trailers))
            }
            parts => Self::Long(LongBody::new(connection, parts), Some(trailers)),
        }
    }
}

impl LongBody {
    fn new(connection: &HttpConnection, rest: Parts) -> Self {
        Self { host: Arc::clone(&connection.shared.host), connection: connection.id, rest }
    }

    fn next_part(&mut self) -> Option<Bytes> {
        let part = self.rest.next()?;
        if part.len() == PART_BYTES {
            self.host.connections.sent_response_part(self.connection, PART_BYTES);
        }
        Some(part)
    }
}

impl StreamBody {
    fn poll(
        &mut self,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Infallible>>> {
        let now = self.clock.now();
        if let Some(part) = self.rest.next() {
            // The previous part counts as sent, because hyper polls again only when it has sent
            // almost all of its data.
            self.host.connections.sent_part(now, self.connection, self.id, self.last_part_bytes);
            self.last_part_bytes = part.len();
            return Poll::Ready(Some(Ok(Frame::data(part))));
        }
        let replaced =
            |(own, newest): &(u64, Arc<AtomicU64>)| *own != newest.load(Ordering::Acquire);
        if self.number.as_ref().is_some_and(replaced) {
            let trailers = self.trailers.take().map(|_| grpc::success());
            return Poll::Ready(trailers.map(Frame::trailers).map(Ok));
        }
        let request_end = self.request_end.as_mut().map(|end| Pin::new(end).poll(context));
        if let Some(Poll::Ready(trailers)) = request_end {
            self.request_end = None;
            if let Ok(trailers) = trailers {
                return Poll::Ready(Some(Ok(Frame::trailers(trailers))));
            }
        }
        self.rest = match self.host.poll_stream(now, self.connection, self.id, context.waker()) {
            Poll::Pending => return Poll::Pending,
            Poll::Ready(None) => {
                return Poll::Ready(self.trailers.take().map(|build| Ok(Frame::trailers(build()))));
            }
            Poll::Ready(Some(Chunk::Success)) => {
                self.trailers = None;
                return Poll::Ready(Some(Ok(Frame::trailers(grpc::success()))));
            }
            Poll::Ready(Some(Chunk::Bytes(content))) => Parts { head: Bytes::new(), content },
            Poll::Ready(Some(Chunk::Payload(payload))) => grpc::frame(payload),
        };
        let part = self.rest.next().unwrap_or_default();
        self.last_part_bytes = part.len();
        Poll::Ready(Some(Ok(Frame::data(part))))
    }
}

impl Drop for StreamBody {
    /// Notifies `Host` that the client has dropped an event stream. For a gRPC stream, the task
    /// that reads the client's messages reports the end instead.
    fn drop(&mut self) {
        if let StreamId::Events(call) = self.id {
            let dropped = host::Arrival::Dropped(call);
            self.host.deliver(self.clock.now(), self.connection, dropped);
        }
    }
}
