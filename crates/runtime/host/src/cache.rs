//! Queue of client requests to the cache. The `server` crate owns the stores, so the host only
//! passes the requests on.

use crate::{
    Signal,
    mutex::{Mutex, lock},
    session::AnySlot,
};
use base::{ConnectionId, RequestId};
use edge::{CacheRequest, HostReply, SessionEvent};
use std::{
    sync::atomic::{AtomicBool, Ordering},
    task::Waker,
};

/// Requests that wait for the stores, which are the threads of the Redis-compatible cache.
#[derive(Default)]
pub struct CacheRequests {
    waiting: Mutex<Vec<CacheCall>>,
    /// Raised when there is a new request, see `take`.
    signal: Signal,
    /// Whether the node has stores.
    is_served: AtomicBool,
    /// Raised when the node that runs the cache has changed, see `membership::View::cache`.
    pub moved: Signal,
}

impl CacheRequests {
    /// Announces that the node has stores. `waker` is woken when there is a new request.
    pub fn serve(&self, waker: Waker) {
        self.signal.listen(waker);
        self.is_served.store(true, Ordering::Release);
    }

    /// Queues a request. Without stores, it is answered at once.
    pub(crate) fn push(&self, slot: &dyn AnySlot, id: RequestId, request: CacheRequest) {
        if !self.is_served.load(Ordering::Acquire) {
            let reply = HostReply::Cache(Vec::new()).into();
            return slot.post(SessionEvent::Reply { id, reply });
        }
        lock(&self.waiting).push(CacheCall { session: slot.id(), id, request });
        self.signal.raise();
    }

    /// Takes the waiting requests. The caller must answer each of them with
    /// `Host::answer_cache_call`.
    pub fn take(&self) -> Vec<CacheCall> {
        std::mem::take(&mut *lock(&self.waiting))
    }
}

/// A request to the cache, and the session that waits for the reply.
#[derive(Debug)]
pub struct CacheCall {
    pub(crate) session: ConnectionId,
    pub(crate) id: RequestId,
    pub request: CacheRequest,
}
