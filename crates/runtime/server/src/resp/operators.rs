//! Passes requests of operators to the stores of the node, and their replies back.

use super::{Mail, StoreAccess};
use crate::{
    machine::clock::Clock,
    tasks::{phase::Phase, spawn::spawn, waker},
};
use edge::{CacheReply, CacheRequest};
use host::{CacheCall, Host};
use std::{sync::Arc, time::Duration};
use tokio::{
    sync::{oneshot, watch},
    time::{Instant, timeout_at},
};

/// Timeout for the stores to answer an operator. A slow command of a Redis client can delay the
/// answer.
const REPLY_TIMEOUT: Duration = Duration::from_secs(5);

/// Returns a task that runs until the server stops.
pub(crate) fn pass_operator_requests(
    host: Arc<Host>,
    clock: Clock,
    stores: Vec<StoreAccess>,
    mut phase: watch::Receiver<Phase>,
) -> impl Future<Output = ()> {
    let (requested, waker) = waker::notify_one();
    host.cache_requests.serve(waker);
    async move {
        loop {
            tokio::select! {
                biased;
                () = Phase::Stopped.reached(&mut phase) => return,
                () = requested.notified() => {}
            }
            for call in host.cache_requests.take() {
                let replies = send(&stores, &call.request);
                spawn(answer(host.clone(), clock, call, replies));
            }
        }
    }
}

fn send(stores: &[StoreAccess], request: &CacheRequest) -> Vec<oneshot::Receiver<CacheReply>> {
    let receives = |number| match request {
        CacheRequest::Keys { store, .. }
        | CacheRequest::Memory { store, .. }
        | CacheRequest::Restart { store }
        | CacheRequest::Export { store, .. }
        | CacheRequest::Import { store, .. } => *store == number,
        _ => true,
    };
    let receivers = stores.iter().zip(1..).filter(|(_, number)| receives(*number));
    let send_to = |(store, _): (&StoreAccess, usize)| {
        let (reply, replied) = oneshot::channel();
        if matches!(request, CacheRequest::Restart { .. }) {
            // Fails if another restart waits. The operator then receives `Unavailable`.
            let _ = store.restarts.try_send(reply);
        } else if let Some(mailbox) = &*store.mailbox.borrow() {
            mailbox.send(Mail::Request(request.clone(), reply));
        }
        replied
    };
    receivers.map(send_to).collect()
}

async fn answer(
    host: Arc<Host>,
    clock: Clock,
    call: CacheCall,
    pending: Vec<oneshot::Receiver<CacheReply>>,
) {
    let deadline = Instant::now() + REPLY_TIMEOUT;
    let mut replies = Vec::new();
    for reply in pending {
        let reply = timeout_at(deadline, reply).await;
        replies.push(reply.ok().and_then(Result::ok).unwrap_or(CacheReply::Unavailable));
    }
    host.answer_cache_call(clock.now(), &call, replies);
}
