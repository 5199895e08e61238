//! Queue of client requests to the cache. The `server` crate owns the stores, so the host only passes the requests on.

use crate::{Host, Signal, mutex::lock, session::AnySlot};
use base::{ConnectionId, Now, RequestId};
use edge::{CacheReply, CacheRequest, HostReply, SessionEvent};
use std::{
    sync::{
        Mutex,
        atomic::{AtomicBool, Ordering},
    },
    task::Waker,
};

/// Requests that wait for the stores, which are the threads of the Redis-compatible cache.
#[derive(Default)]
pub struct CacheRequests {
    waiting: Mutex<Vec<CacheCall>>,
    /// Raised when there is a new request, see `Host::take_cache_calls`.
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
}

/// A request to the cache, and the session that waits for the reply.
#[derive(Debug)]
pub struct CacheCall {
    session: ConnectionId,
    id: RequestId,
    pub request: CacheRequest,
}

impl Host {
    pub(crate) fn request_cache(&self, slot: &dyn AnySlot, id: RequestId, request: CacheRequest) {
        if !self.cache_requests.is_served.load(Ordering::Acquire) {
            let reply = HostReply::Cache(Vec::new()).into();
            return slot.post(SessionEvent::Reply { id, reply });
        }
        lock(&self.cache_requests.waiting).push(CacheCall { session: slot.id(), id, request });
        self.cache_requests.signal.raise();
    }

    /// Takes the waiting requests. The caller must answer each of them with `answer_cache_call`.
    pub fn take_cache_calls(&self) -> Vec<CacheCall> {
        std::mem::take(&mut *lock(&self.cache_requests.waiting))
    }

    /// Sends the replies of the stores to the client that waits for them.
    pub fn answer_cache_call(&self, now: Now, call: &CacheCall, replies: Vec<CacheReply>) {
        if let Some(slot) = self.slot(call.session) {
            let reply = HostReply::Cache(replies).into();
            slot.post(SessionEvent::Reply { id: call.id, reply });
            self.run(now, &[slot]);
        }
    }
}
