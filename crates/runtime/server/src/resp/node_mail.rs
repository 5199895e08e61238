//! Serves a store of the mode `auto`: passes its messages to the node, and connects it to its
//! primary. The store's thread does neither itself, because it would then wait for the node.

use crate::{
    machine::{clock::Clock, platform::LocalStream},
    peer::{PeerContext, stores},
    tasks::spawn::spawn_in,
};
use base::{Budget, Reservation};
use host::Host;
use shards::{Publication, StoreName};
use std::{io, sync::Arc};
use store::ToNode;
use tokio::{
    sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel},
    task::JoinSet,
};

type Opened = Box<dyn FnOnce(io::Result<LocalStream>) + Send>;

#[expect(clippy::large_enum_variant, reason = "nearly all requests are mail")]
enum Request {
    Mail(ToNode, Reservation),
    Dial(StoreName, Opened),
}

/// The store's end.
#[derive(Clone)]
pub(crate) struct NodeMail {
    number: u8,
    host: Arc<Host>,
    requests: UnboundedSender<Request>,
    /// A queue of its own, because the store loses its lease if its reports wait behind published
    /// messages.
    publications: UnboundedSender<Request>,
    published: Budget,
}

impl NodeMail {
    /// Also returns the task, which ends with the store.
    pub(super) fn new(
        host: Arc<Host>,
        clock: Clock,
        peers: PeerContext,
        number: u8,
    ) -> (Self, impl Future<Output = ()>) {
        let (requests, mut receiver) = unbounded_channel();
        let (publications, mut published) = unbounded_channel();
        let node = host.clone();
        let task = async move {
            let mut connection = JoinSet::new();
            while let Some(request) = next(&mut receiver, &mut published).await {
                match request {
                    Request::Mail(mail, _room) => {
                        node.deliver_store_mail(clock.now(), number, mail)
                    }
                    Request::Dial(to, opened) => {
                        // A store has one primary at a time.
                        connection.shutdown().await;
                        let peers = peers.clone();
                        spawn_in(&mut connection, async move {
                            stores::dial(&peers, (number, to), opened).await
                        });
                    }
                }
            }
        };
        let published = Budget::new(host::PUBLISHED_BYTES_MAX);
        (Self { number, host, requests, publications, published }, task)
    }

    pub(super) fn send(&self, mail: ToNode) {
        let room = match &mail {
            ToNode::Publish(all) => {
                self.published.reserve(all.iter().map(Publication::bytes).sum())
            }
            ToNode::Report(_)
            | ToNode::Load(_)
            | ToNode::PromotionEvent(_)
            | ToNode::Request(_) => Some(self.published.count(0)),
        };
        let queue =
            if matches!(mail, ToNode::Publish(_)) { &self.publications } else { &self.requests };
        match room {
            // This fails only when the server stops.
            Some(room) => drop(queue.send(Request::Mail(mail, room))),
            None => self.host.counters.reject(host::limits::CACHE_PUBLISHED),
        }
    }

    pub(super) fn dial(
        &self,
        to: StoreName,
        opened: impl FnOnce(io::Result<LocalStream>) + Send + 'static,
    ) {
        drop(self.requests.send(Request::Dial(to, Box::new(opened))));
    }

    pub(super) fn take(&self) -> Option<store::Input<'static>> {
        self.host.stores.take(self.number)
    }
}

/// Prefers `urgent`. Other tasks run before each request of `bulk`, because a flood never leaves
/// that queue empty.
async fn next(
    urgent: &mut UnboundedReceiver<Request>,
    bulk: &mut UnboundedReceiver<Request>,
) -> Option<Request> {
    tokio::select! {
        biased;
        Some(request) = urgent.recv() => Some(request),
        request = bulk.recv() => {
            tokio::task::yield_now().await;
            request
        }
    }
}
