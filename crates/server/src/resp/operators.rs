//! Passes requests of operators to the stores of the node, and their replies back.

use super::{Mail, Mailbox};
use crate::{clock::Clock, phase::Phase, spawn::spawn, waker};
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

/// Returns a task that runs until the server stops. `stores` has one entry per store: its mailbox, or `None` while the
/// store is not running.
pub(crate) fn pass_operator_requests(
    host: Arc<Host>,
    clock: Clock,
    stores: Vec<watch::Receiver<Option<Mailbox>>>,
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
            for call in host.take_cache_calls() {
                let replies = send(&stores, &call.request);
                spawn(answer(host.clone(), clock, call, replies));
            }
        }
    }
}

fn send(
    stores: &[watch::Receiver<Option<Mailbox>>],
    request: &CacheRequest,
) -> Vec<oneshot::Receiver<CacheReply>> {
    let receives = |number| match request {
        CacheRequest::Keys { store, .. } => *store == number,
        _ => true,
    };
    let receivers = stores.iter().zip(1..).filter(|(_, number)| receives(*number));
    let send_to = |(store, _): (&watch::Receiver<Option<Mailbox>>, usize)| {
        let (reply, replied) = oneshot::channel();
        if let Some(mailbox) = &*store.borrow() {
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
