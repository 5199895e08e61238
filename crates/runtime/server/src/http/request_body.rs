//! Request bodies, with limits on their size, their transfer time and the memory that they use
//! together.

use super::{
    body_budget::{BodyShare, Sender},
    connection::HttpConnection,
};
use crate::tasks::spawn::spawn;
use base::{Limit, Reservation};
use bytes::{Bytes, BytesMut};
use edge::Login;
use http::{HeaderMap, header::AUTHORIZATION};
use http_body_util::BodyExt;
use hyper::body::{Body as _, Incoming};
use std::{
    future::poll_fn,
    net::IpAddr,
    pin::Pin,
    sync::{Arc, atomic::Ordering},
    task::Poll,
    time::Duration,
};
use tokio::{sync::oneshot, time::Instant};

/// A token makes the sender known if it is within this many bytes at the start of a body or a
/// query.
const TOKEN_SEARCH_BYTES: usize = 16 * 1024;
/// From this size on, the body of an unknown sender counts until its request is answered. It may
/// wait for a password check.
const KEPT_BYTES_MIN: usize = 256 * 1024;
/// Memory of an HTTP/2 stream and its task, and of a header field besides its text.
const STREAM_BYTES: usize = 4096;
const FIELD_BYTES: usize = 128;

/// Reason to reject a body.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum BodyError {
    /// The body is longer than allowed for its path.
    TooLarge,
    /// The body arrived too slowly.
    TooSlow,
    /// The incomplete bodies of this connection, or of all connections, are too large together, and
    /// this one was dropped.
    OverBudget,
    /// The client ended the body early.
    Aborted,
}

/// Tracks one incoming body: its sender, its room in the budgets, and its deadline.
pub(crate) struct BodyUsage {
    connection: Arc<HttpConnection>,
    sender: Sender,
    /// Whether a trusted proxy has forwarded the request. Its connection also carries the requests
    /// of other clients.
    is_forwarded: bool,
    /// Length of the start of the body in which no token was found.
    searched_bytes: usize,
    /// Memory of the request besides its body. It counts while the body has to wait for data.
    head_bytes: usize,
    /// `None` until the body has to wait for more data. Most bodies arrive at once, and so take no
    /// lock.
    room: Option<Room>,
    deadline: Option<Instant>,
}

struct Room {
    of_connection: Reservation,
    share: BodyShare,
    dropped: Option<oneshot::Receiver<Limit>>,
}

/// A body that is read in chunks, within the limits.
pub(crate) struct RequestBody {
    incoming: Incoming,
    pub(crate) usage: BodyUsage,
}

impl BodyUsage {
    /// `forwarded` is the address of the client, if a trusted proxy has reported it.
    pub(crate) fn new(connection: Arc<HttpConnection>, forwarded: Option<IpAddr>) -> Self {
        let is_known = connection.shared.login != Login::Required
            || forwarded.is_none() && connection.has_shown_token.load(Ordering::Relaxed);
        let address = forwarded.unwrap_or(connection.remote.ip()).to_canonical();
        let sender = if is_known { Sender::Known } else { Sender::Unknown(address) };
        let is_forwarded = forwarded.is_some();
        Self {
            connection,
            sender,
            is_forwarded,
            searched_bytes: 0,
            head_bytes: 0,
            room: None,
            deadline: None,
        }
    }

    /// Counts an HTTP/2 stream, and the headers that it keeps, as a part of its body. A few bytes
    /// on the wire open a stream, and a connection has hundreds of them.
    pub(crate) fn count_stream(&mut self, headers: &HeaderMap) {
        let fields =
            headers.iter().map(|(name, value)| FIELD_BYTES + name.as_str().len() + value.len());
        self.head_bytes = STREAM_BYTES + fields.sum::<usize>();
    }

    /// Makes the sender known if the head of its request contains a valid token.
    pub(crate) fn search_head(&mut self, headers: &HeaderMap, query: &[u8]) {
        let values = [headers.get(AUTHORIZATION), headers.get("accesstoken")];
        values.into_iter().flatten().for_each(|value| self.search(value.as_bytes()));
        self.search(&query[..query.len().min(TOKEN_SEARCH_BYTES)]);
    }

    /// Makes the sender known if the start of the body contains a valid token. `body` is all that
    /// has arrived.
    pub(crate) fn search_body(&mut self, body: &[u8]) {
        let bytes = body.len().min(TOKEN_SEARCH_BYTES);
        // Doubling keeps the cost linear, if the body arrives in single bytes.
        if bytes > self.searched_bytes && bytes >= TOKEN_SEARCH_BYTES.min(2 * self.searched_bytes) {
            self.searched_bytes = bytes;
            self.search(&body[..bytes]);
        }
    }

    fn search(&mut self, bytes: &[u8]) {
        let shared = &self.connection.shared;
        if self.sender != Sender::Known && shared.host.views.finds_token(shared.clock.now(), bytes)
        {
            self.sender = Sender::Known;
            self.connection.has_shown_token.fetch_or(!self.is_forwarded, Ordering::Relaxed);
        }
    }

    /// Starts the timeout, unless it is already running.
    pub(crate) fn start(&mut self) {
        let deadline = Instant::now() + self.connection.shared.limits.body_timeout;
        self.deadline.get_or_insert(deadline);
    }

    /// Releases the budgets and stops the timeout, because the data received so far is complete.
    /// The result holds the room that the data keeps while its request runs.
    pub(crate) fn finish(&mut self) -> Option<BodyShare> {
        (self.deadline, self.searched_bytes, self.head_bytes) = (None, 0, 0);
        let Room { of_connection, share, .. } = self.room.take()?;
        let is_kept = self.sender != Sender::Known && of_connection.bytes() >= KEPT_BYTES_MIN;
        is_kept.then_some(share).inspect(BodyShare::keep)
    }

    /// Waits for the next chunk until the timeout, or until the body is dropped to make room for
    /// another one.
    pub(crate) async fn wait<T>(&mut self, chunk: impl Future<Output = T>) -> Result<T, BodyError> {
        let dropped = self.room.as_mut().and_then(|room| room.dropped.as_mut());
        let arrival = async {
            tokio::select! {
                biased;
                Some(limit) = async { dropped?.await.ok() } => Err((limit, BodyError::OverBudget)),
                chunk = chunk => Ok(chunk),
            }
        };
        let too_slow = Err((settings::limits::BODY_TIMEOUT, BodyError::TooSlow));
        let result = match self.deadline {
            None => arrival.await,
            Some(deadline) => tokio::time::timeout_at(deadline, arrival).await.unwrap_or(too_slow),
        };
        result.map_err(|(limit, error)| self.reject(limit, error))
    }

    /// Takes the notice that the body was dropped, for a caller that does not call [`Self::wait`]
    /// any more.
    pub(crate) fn take_notice(&mut self) -> Option<oneshot::Receiver<Limit>> {
        self.room.as_mut()?.dropped.take()
    }

    /// Counts a rejection at `limit` in the metrics, releases the budgets, and returns `error`.
    pub(crate) fn reject(&mut self, limit: Limit, error: BodyError) -> BodyError {
        self.room = None;
        self.connection.shared.host.counters.reject(limit);
        error
    }

    /// Counts a body of which `bytes` bytes have arrived against the budgets. Its growth extends
    /// the timeout.
    pub(crate) fn reserve(&mut self, bytes: usize) -> Result<(), BodyError> {
        let HttpConnection { shared, body_budget, .. } = &*self.connection;
        let room = self.room.get_or_insert_with(|| {
            let (share, dropped) = shared.body_budget.add(self.sender);
            Room { of_connection: body_budget.count(0), share, dropped: Some(dropped) }
        });
        let growth = bytes.saturating_sub(room.of_connection.bytes());
        let extension = growth as f64 / f64::from(shared.limits.body_rate_min);
        self.deadline = self.deadline.map(|at| at + Duration::from_secs_f64(extension));
        room.of_connection.resize(bytes);
        let reserved = if body_budget.used() > body_budget.max() {
            Err(settings::limits::CONNECTION_BODIES)
        } else {
            room.share.resize(self.sender, self.head_bytes + bytes, &shared.limits)
        };
        reserved.map_err(|limit| self.reject(limit, BodyError::OverBudget))
    }
}

impl RequestBody {
    pub(crate) fn new(incoming: Incoming, usage: BodyUsage) -> Self {
        Self { incoming, usage }
    }

    /// Reads the next chunk; `None` at the end. `held_bytes` is the size of the data that waits for
    /// it.
    pub(crate) async fn next_chunk(
        &mut self,
        held_bytes: usize,
    ) -> Result<Option<Bytes>, BodyError> {
        if held_bytes > 0 && !self.incoming.is_end_stream() {
            self.usage.reserve(held_bytes)?;
        }
        loop {
            let frame = match poll_fn(|cx| Poll::Ready(Pin::new(&mut self.incoming).poll_frame(cx)))
                .await
            {
                Poll::Ready(frame) => frame,
                Poll::Pending => {
                    if held_bytes == 0 && self.usage.head_bytes > 0 {
                        self.usage.reserve(0)?;
                    }
                    self.usage.wait(self.incoming.frame()).await?
                }
            };
            match frame {
                None => return Ok(None),
                Some(Err(_)) => {
                    self.usage.connection.activity.record_aborted();
                    return Err(BodyError::Aborted);
                }
                Some(Ok(frame)) => {
                    if let Ok(data) = frame.into_data()
                        && !data.is_empty()
                    {
                        return Ok(Some(data));
                    }
                }
            }
        }
    }

    /// Reads the complete body. A long query of `query_bytes` bytes counts as a part of it.
    pub(crate) async fn read_all(
        &mut self,
        query_bytes: usize,
        bytes_max: usize,
    ) -> Result<Bytes, BodyError> {
        if self.incoming.size_hint().lower() > (bytes_max - query_bytes) as u64 {
            return Err(BodyError::TooLarge);
        }
        self.usage.start();
        if query_bytes > 0 {
            self.usage.reserve(query_bytes)?;
        }
        let mut body = BytesMut::new();
        while let Some(chunk) = self.next_chunk(query_bytes + body.len()).await? {
            if query_bytes + body.len() + chunk.len() > bytes_max {
                return Err(BodyError::TooLarge);
            }
            body.extend_from_slice(&chunk);
            self.usage.search_body(&body);
        }
        Ok(body.freeze())
    }

    /// Reads and discards further data for a while. If a connection is closed while data arrives,
    /// the client gets a reset and may lose the response.
    pub(crate) fn linger(self) {
        let (mut incoming, timeout) =
            (self.incoming, self.usage.connection.shared.limits.linger_timeout);
        spawn(async move {
            let rest = async { while let Some(Ok(_)) = incoming.frame().await {} };
            // The result is irrelevant, because nothing waits for it.
            let _ = tokio::time::timeout(timeout, rest).await;
        });
    }
}
