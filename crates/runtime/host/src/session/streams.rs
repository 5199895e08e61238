//! Unsent data of the long-lived streams of a connection, limited in bytes.
//!
//! A chunk still counts against the limits after the transport has taken it from the queue. It
//! stops counting only when the transport has sent it, because the chunk occupies memory until a
//! slow client has read it.

use base::{Duration, Instant};
use bytes::Bytes;
use edge::{CallId, ReadProgress};
use nacos::Payload;
use std::{
    collections::{BTreeMap, VecDeque},
    task::{Poll, Waker},
};

/// Soft limit for the unsent data of one client. The data may exceed it, because one event can
/// change many service lists, and a single config can be larger than the limit. While above the
/// limit, the client must read at least this many bytes per `STREAM_PATIENCE`, or it is
/// disconnected.
pub const STREAM_BYTES_MAX: usize = 1024 * 1024;
/// Time within which a client must read `STREAM_BYTES_MAX` bytes while its unsent data is above
/// that limit.
pub const STREAM_PATIENCE: Duration = Duration::from_secs(10);
/// Default size of the `edge::OutputBudget`: the unsent data of all clients together.
pub const ALL_STREAMS_BYTES_MAX: usize = 256 * 1024 * 1024;

/// Limits of the unsent data of clients.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StreamLimits {
    /// Maximum per client; see `STREAM_BYTES_MAX`.
    pub bytes_max: usize,
    /// Time within which a client must read `bytes_max` bytes while its unsent data is above that
    /// limit; see `STREAM_PATIENCE`.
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
    /// Ends the gRPC stream with the status `OK`.
    Success,
}

impl Chunk {
    fn len(&self) -> usize {
        match self {
            Self::Payload(payload) => payload.body.as_ref().map_or(0, |body| body.value.len()),
            Self::Bytes(bytes) => bytes.len(),
            Self::Success => 0,
        }
    }
}

/// Streams of one connection. Invariant: `bytes` is the size of all unsent chunks.
#[derive(Debug)]
pub(crate) struct Streams {
    limits: StreamLimits,
    bytes: usize,
    /// Set while `bytes` exceeds the limit, or an ended stream has unsent data.
    excess: Option<Excess>,
    /// Progress with chunks and with long responses.
    pub(crate) progress: ReadProgress,
    /// Boxed, because a map allocates room for eleven values, and most connections have one.
    queues: BTreeMap<StreamId, Box<Queue>>,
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

impl Streams {
    pub(crate) fn new(limits: StreamLimits) -> Self {
        let progress = ReadProgress::default();
        Self { limits, bytes: 0, excess: None, progress, queues: BTreeMap::new() }
    }

    /// Opens a stream. It replaces an earlier one with the same id.
    pub(crate) fn open(&mut self, now: Instant, id: StreamId) {
        self.remove(now, id);
        self.queues.insert(id, Box::default());
    }

    pub(crate) fn remove(&mut self, now: Instant, id: StreamId) {
        if let Some(queue) = self.queues.remove(&id) {
            let queued: usize = queue.chunks.iter().map(Chunk::len).sum();
            self.give_back(now, queued + queue.in_transit.unwrap_or_default());
            wake(queue.reader);
        }
    }

    /// Queues a chunk. Drops it if the stream does not exist or has been removed. If the unsent
    /// data then exceeds a limit and a new check for slow clients is needed, returns the time of
    /// that check.
    pub(crate) fn push(&mut self, now: Instant, id: StreamId, chunk: Chunk) -> Option<Instant> {
        let queue = self.queues.get_mut(&id)?;
        self.bytes += chunk.len();
        queue.chunks.push_back(chunk);
        wake(queue.reader.take());
        self.begin_excess(now)
    }

    /// Ends a stream after its unsent data. If the client must read that data in time, returns the
    /// time of the check.
    pub(crate) fn end(&mut self, now: Instant, id: StreamId) -> Option<Instant> {
        let queue = self.queues.get_mut(&id)?;
        queue.ended = true;
        wake(queue.reader.take());
        self.begin_excess(now)
    }

    fn begin_excess(&mut self, now: Instant) -> Option<Instant> {
        if self.excess.is_some() || !self.must_read() {
            return None;
        }
        self.excess = Some(Excess { since: now, accepted: 0 });
        Some(now.after(self.limits.patience))
    }

    fn must_read(&self) -> bool {
        let is_closing =
            |queue: &Queue| queue.ended && (queue.in_transit.is_some() || !queue.chunks.is_empty());
        self.bytes > self.limits.bytes_max || self.queues.values().map(Box::as_ref).any(is_closing)
    }

    pub(crate) fn end_all(&mut self) {
        for queue in self.queues.values_mut() {
            queue.ended = true;
            wake(queue.reader.take());
        }
    }

    /// Drops all streams with their unsent data.
    pub(crate) fn clear(&mut self, now: Instant) {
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

    /// Records that the transport has sent all chunks that it has taken. Returns `false` if no
    /// chunk was in transit.
    pub(crate) fn accept_rest(&mut self, now: Instant, id: StreamId) -> bool {
        let taken = self.queues.get_mut(&id).and_then(|queue| queue.in_transit.take());
        self.give_back(now, taken.unwrap_or_default());
        taken.is_some()
    }

    /// Time at which the client is disconnected, unless it reads more.
    pub(crate) fn patience_ends(&self) -> Option<Instant> {
        self.excess.map(|excess| excess.since.after(self.limits.patience))
    }

    fn give_back(&mut self, now: Instant, bytes: usize) {
        self.bytes -= bytes;
        self.progress.add(bytes);
        if !self.must_read() {
            self.excess = None;
        } else if let Some(excess) = &mut self.excess {
            excess.accepted += bytes;
            if excess.accepted >= self.limits.bytes_max {
                *excess = Excess { since: now, accepted: 0 };
            }
        }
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

    fn streams() -> Streams {
        let mut streams = Streams::new(LIMITS);
        streams.open(at(0), StreamId::Grpc);
        streams
    }

    #[test]
    fn chunk_counts_until_transport_has_sent_it() {
        let (mut streams, id) = (streams(), StreamId::Grpc);
        assert_eq!(streams.push(at(0), id, chunk(60)), None);
        assert!(streams.poll(id, Waker::noop()).is_ready());
        assert_eq!(streams.push(at(1), id, chunk(60)), Some(at(11)), "two chunks are unsent");
        streams.accept(at(2), id, 50);
        assert_eq!(streams.bytes, 70);
        assert!(streams.accept_rest(at(3), id));
        assert!(!streams.accept_rest(at(3), id), "nothing is in transit");
        assert_eq!(streams.bytes, 60);
    }

    #[test]
    fn client_over_limit_must_accept_data_in_time() {
        let (mut streams, id) = (streams(), StreamId::Grpc);
        assert_eq!(streams.push(at(1), id, chunk(400)), Some(at(11)));
        assert!(streams.poll(id, Waker::noop()).is_ready());
        streams.accept(at(5), id, 99);
        assert_eq!(streams.patience_ends(), Some(at(11)));
        streams.accept(at(9), id, 1);
        assert_eq!(streams.patience_ends(), Some(at(19)), "it has accepted as much as the limit");
        streams.accept(at(10), id, 200);
        assert_eq!(streams.patience_ends(), None);
    }

    #[test]
    fn rest_of_ended_stream_must_be_read_in_time() {
        let (mut streams, id) = (streams(), StreamId::Grpc);
        assert_eq!(streams.push(at(1), id, chunk(1)), None);
        assert_eq!(streams.end(at(2), id), Some(at(12)));
        assert!(streams.poll(id, Waker::noop()).is_ready());
        streams.accept_rest(at(3), id);
        assert_eq!(streams.patience_ends(), None);
    }
}
