//! Unsent data of the long-lived streams of a connection, limited in bytes.
//!
//! A chunk still counts against the limits after the transport has taken it from the queue. It stops counting only when the
//! transport has sent it, because the chunk occupies memory until a slow client has read it.

use base::{Duration, Instant};
use bytes::Bytes;
use edge::CallId;
use nacos::Payload;
use std::{
    cmp::Reverse,
    collections::{BTreeMap, VecDeque},
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
    task::{Poll, Waker},
};

/// Soft limit for the unsent data of one client. The data may exceed it, because one event can change many service lists,
/// and a single config can be larger than the limit. While above the limit, the client must read at least this many bytes
/// per `STREAM_PATIENCE`, or it is disconnected.
pub const STREAM_BYTES_MAX: usize = 1024 * 1024;
/// Time within which a client must read `STREAM_BYTES_MAX` bytes while its unsent data is above that limit.
pub const STREAM_PATIENCE: Duration = Duration::from_secs(10);
/// Maximum size of the unsent data of all clients together. Above it, the slowest clients are disconnected immediately.
pub const ALL_STREAMS_BYTES_MAX: usize = 256 * 1024 * 1024;

/// Limits of the unsent data of clients.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StreamLimits {
    /// Maximum per client; see `STREAM_BYTES_MAX`.
    pub bytes_max: usize,
    /// Time within which a client must read `bytes_max` bytes while its unsent data is above that limit; see
    /// `STREAM_PATIENCE`.
    pub patience: Duration,
    /// Maximum for all clients together; see `ALL_STREAMS_BYTES_MAX`.
    pub all_bytes_max: usize,
}

impl Default for StreamLimits {
    fn default() -> Self {
        Self {
            bytes_max: STREAM_BYTES_MAX,
            patience: STREAM_PATIENCE,
            all_bytes_max: ALL_STREAMS_BYTES_MAX,
        }
    }
}

/// Identifies a stream of a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum StreamId {
    /// The bidirectional gRPC stream of Nacos; at most one per connection.
    Grpc,
    /// Server-sent events that answer this call.
    Events(CallId),
}

/// An item of a stream.
#[derive(Clone, Debug, PartialEq)]
pub enum Chunk {
    /// For the gRPC stream.
    Payload(Payload),
    /// For an event stream.
    Bytes(Bytes),
}

impl Chunk {
    fn len(&self) -> usize {
        match self {
            Self::Payload(payload) => payload.body.as_ref().map_or(0, |body| body.value.len()),
            Self::Bytes(bytes) => bytes.len(),
        }
    }
}

/// Streams of one connection. Invariant: `bytes` is the size of all unsent chunks. `all` is the total of all
/// connections, and includes `bytes` and `response_bytes`.
#[derive(Debug)]
pub(crate) struct Streams {
    limits: StreamLimits,
    bytes: usize,
    /// Unsent bytes of long responses. They count only against the limit for all clients together, not against the
    /// limit per client.
    response_bytes: usize,
    all: Arc<AtomicUsize>,
    /// Set while `bytes` exceeds the limit.
    excess: Option<Excess>,
    queues: BTreeMap<StreamId, Queue>,
}

/// Reading progress of a client whose unsent data exceeds `StreamLimits::bytes_max`.
#[derive(Clone, Copy, Debug)]
struct Excess {
    since: Instant,
    /// Number of bytes that the client has accepted since `since`.
    accepted: usize,
}

#[derive(Debug, Default)]
struct Queue {
    chunks: VecDeque<Chunk>,
    /// Unsent bytes of the chunk that the transport has taken. `None` if no chunk is in transit.
    in_transit: Option<usize>,
    ended: bool,
    reader: Option<Waker>,
}

/// Unsent data of a client. Values sort in the order in which clients are disconnected. Clients above their limit come
/// first, starting with the client that has been above it for the longest time. Ties and all other clients are sorted by
/// their unsent bytes, largest first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Backlog {
    within_limit: bool,
    pub(crate) over_since: Option<Instant>,
    bytes: Reverse<usize>,
}

impl Streams {
    pub(crate) fn new(limits: StreamLimits, all: Arc<AtomicUsize>) -> Self {
        Self { limits, bytes: 0, response_bytes: 0, all, excess: None, queues: BTreeMap::new() }
    }

    /// Opens a stream. It replaces an earlier one with the same id.
    pub(crate) fn open(&mut self, now: Instant, id: StreamId) {
        self.remove(now, id);
        self.queues.insert(id, Queue::default());
    }

    pub(crate) fn remove(&mut self, now: Instant, id: StreamId) {
        if let Some(queue) = self.queues.remove(&id) {
            let queued: usize = queue.chunks.iter().map(Chunk::len).sum();
            self.give_back(now, queued + queue.in_transit.unwrap_or_default());
            wake(queue.reader);
        }
    }

    /// Queues a chunk. Drops it if the stream does not exist or has been removed. If the unsent data then exceeds a
    /// limit and a new check for slow clients is needed, returns the time of that check.
    pub(crate) fn push(&mut self, now: Instant, id: StreamId, chunk: Chunk) -> Option<Instant> {
        let queue = self.queues.get_mut(&id)?;
        self.bytes += chunk.len();
        let all = self.all.fetch_add(chunk.len(), Ordering::Relaxed) + chunk.len();
        queue.chunks.push_back(chunk);
        wake(queue.reader.take());
        let is_new_excess = self.bytes > self.limits.bytes_max && self.excess.is_none();
        if is_new_excess {
            self.excess = Some(Excess { since: now, accepted: 0 });
        }
        if all > self.limits.all_bytes_max {
            return Some(now);
        }
        is_new_excess.then(|| now.after(self.limits.patience))
    }

    pub(crate) fn end(&mut self, id: StreamId) {
        if let Some(queue) = self.queues.get_mut(&id) {
            queue.ended = true;
            wake(queue.reader.take());
        }
    }

    pub(crate) fn end_all(&mut self) {
        for queue in self.queues.values_mut() {
            queue.ended = true;
            wake(queue.reader.take());
        }
    }

    /// Counts a large HTTP response as unsent. If the total of all clients then exceeds its limit, returns `now` as the
    /// time of the next check for slow clients.
    pub(crate) fn add_response(&mut self, now: Instant, bytes: usize) -> Option<Instant> {
        self.response_bytes += bytes;
        let all = self.all.fetch_add(bytes, Ordering::Relaxed) + bytes;
        (all > self.limits.all_bytes_max).then_some(now)
    }

    pub(crate) fn remove_response(&mut self, bytes: usize) {
        let bytes = bytes.min(self.response_bytes);
        self.response_bytes -= bytes;
        self.all.fetch_sub(bytes, Ordering::Relaxed);
    }

    /// Drops all streams with their unsent data, and no longer counts the responses.
    pub(crate) fn clear(&mut self, now: Instant) {
        self.remove_response(self.response_bytes);
        for id in self.queues.keys().copied().collect::<Vec<_>>() {
            self.remove(now, id);
        }
    }

    /// Takes the next chunk. It counts as unsent until `accept` or `accept_rest`.
    pub(crate) fn poll(&mut self, id: StreamId, waker: &Waker) -> Poll<Option<Chunk>> {
        let Some(queue) = self.queues.get_mut(&id) else { return Poll::Ready(None) };
        match queue.chunks.pop_front() {
            Some(chunk) => {
                *queue.in_transit.get_or_insert_default() += chunk.len();
                Poll::Ready(Some(chunk))
            }
            None if queue.ended => Poll::Ready(None),
            None => {
                queue.reader = Some(waker.clone());
                Poll::Pending
            }
        }
    }

    /// Records that the transport has sent a part of the chunk that it has taken.
    pub(crate) fn accept(&mut self, now: Instant, id: StreamId, bytes: usize) {
        let queue = self.queues.get_mut(&id);
        let Some(in_transit) = queue.and_then(|queue| queue.in_transit.as_mut()) else { return };
        // The reported size can exceed the chunk, because it includes the framing of the transport.
        let bytes = bytes.min(*in_transit);
        *in_transit -= bytes;
        self.give_back(now, bytes);
    }

    /// Records that the transport has sent all chunks that it has taken. Returns `false` if no chunk was in transit.
    pub(crate) fn accept_rest(&mut self, now: Instant, id: StreamId) -> bool {
        let taken = self.queues.get_mut(&id).and_then(|queue| queue.in_transit.take());
        self.give_back(now, taken.unwrap_or_default());
        taken.is_some()
    }

    /// Unsent data of the client, if there is any.
    pub(crate) fn backlog(&self) -> Option<Backlog> {
        let over_since = self.excess.map(|excess| excess.since);
        let (within_limit, bytes) = (over_since.is_none(), self.bytes + self.response_bytes);
        (bytes > 0).then_some(Backlog { within_limit, over_since, bytes: Reverse(bytes) })
    }

    fn give_back(&mut self, now: Instant, bytes: usize) {
        self.bytes -= bytes;
        self.all.fetch_sub(bytes, Ordering::Relaxed);
        if self.bytes <= self.limits.bytes_max {
            self.excess = None;
        } else if let Some(excess) = &mut self.excess {
            excess.accepted += bytes;
            if excess.accepted >= self.limits.bytes_max {
                *excess = Excess { since: now, accepted: 0 };
            }
        }
    }
}

impl Drop for Streams {
    fn drop(&mut self) {
        self.all.fetch_sub(self.bytes + self.response_bytes, Ordering::Relaxed);
    }
}

fn wake(reader: Option<Waker>) {
    if let Some(waker) = reader {
        waker.wake();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LIMITS: StreamLimits =
        StreamLimits { bytes_max: 100, patience: Duration::from_secs(10), all_bytes_max: 1_000 };

    fn chunk(length: usize) -> Chunk {
        Chunk::Bytes(vec![0; length].into())
    }

    fn at(second: u64) -> Instant {
        Instant::from_nanos(second * 1_000_000_000)
    }

    fn streams(all: usize) -> (Streams, Arc<AtomicUsize>) {
        let all = Arc::new(AtomicUsize::new(all));
        let mut streams = Streams::new(LIMITS, all.clone());
        streams.open(at(0), StreamId::Grpc);
        (streams, all)
    }

    #[test]
    fn chunk_counts_until_transport_has_sent_it() {
        let (mut streams, all) = streams(0);
        let id = StreamId::Grpc;
        assert_eq!(streams.push(at(0), id, chunk(60)), None);
        assert!(streams.poll(id, Waker::noop()).is_ready());
        assert_eq!(streams.push(at(1), id, chunk(60)), Some(at(11)), "two chunks are unsent");
        streams.accept(at(2), id, 50);
        assert_eq!(all.load(Ordering::Relaxed), 70);
        assert!(streams.accept_rest(at(3), id));
        assert!(!streams.accept_rest(at(3), id), "nothing is in transit");
        assert_eq!(all.load(Ordering::Relaxed), 60);
        drop(streams);
        assert_eq!(all.load(Ordering::Relaxed), 0);
    }

    #[test]
    fn client_over_limit_must_accept_data_in_time() {
        let (mut streams, _) = streams(0);
        let id = StreamId::Grpc;
        let over_since = |streams: &Streams| streams.backlog().and_then(|it| it.over_since);
        assert_eq!(streams.push(at(1), id, chunk(400)), Some(at(11)));
        assert!(streams.poll(id, Waker::noop()).is_ready());
        streams.accept(at(5), id, 99);
        assert_eq!(over_since(&streams), Some(at(1)));
        streams.accept(at(9), id, 1);
        assert_eq!(over_since(&streams), Some(at(9)), "it has accepted as much as the limit");
        streams.accept(at(10), id, 200);
        assert_eq!(over_since(&streams), None);
    }

    #[test]
    fn slowest_client_is_disconnected_first() {
        let (mut old, all) = streams(0);
        let id = StreamId::Grpc;
        let other = || {
            let mut other = Streams::new(LIMITS, all.clone());
            other.open(at(0), id);
            other
        };
        let (mut new, mut small, mut smallest) = (other(), other(), other());
        old.push(at(1), id, chunk(101));
        new.push(at(2), id, chunk(800));
        small.push(at(0), id, chunk(90));
        assert_eq!(smallest.push(at(3), id, chunk(10)), Some(at(3)), "all are over the limit");
        let backlogs = [old, new, small, smallest].map(|streams| streams.backlog());
        assert!(backlogs.is_sorted() && backlogs[0] < backlogs[1], "{backlogs:?}");
    }
}
