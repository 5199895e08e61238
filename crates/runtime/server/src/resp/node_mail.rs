//! Serves a store of the mode `auto`: passes its messages to the node, and connects it to its primary. The store's thread
//! does neither itself, because it would then wait for the node.

use crate::{
    clock::Clock,
    peer::{PeerContext, stores},
    spawn::spawn_in,
};
use base::{Budget, Reservation};
use host::Host;
use shards::{Publication, StoreName};
use std::{io, os::unix::net::UnixStream, sync::Arc};
use store::ToNode;
use tokio::{
    sync::mpsc::{UnboundedSender, unbounded_channel},
    task::JoinSet,
};

type Opened = Box<dyn FnOnce(io::Result<UnixStream>) + Send>;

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
        let node = host.clone();
        let task = async move {
            let mut connection = JoinSet::new();
            while let Some(request) = receiver.recv().await {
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
        (Self { number, host, requests, published: Budget::new(host::PUBLISHED_BYTES_MAX) }, task)
    }

    pub(super) fn send(&self, mail: ToNode) {
        let room = match &mail {
            ToNode::Publish(all) => {
                self.published.reserve(all.iter().map(Publication::bytes).sum())
            }
            ToNode::Report(_) | ToNode::Load(_) | ToNode::Succession(_) | ToNode::Request(_) => {
                Some(self.published.count(0))
            }
        };
        match room {
            // This fails only when the server stops.
            Some(room) => drop(self.requests.send(Request::Mail(mail, room))),
            None => self.host.counters.reject(host::limits::CACHE_PUBLISHED),
        }
    }

    pub(super) fn dial(
        &self,
        to: StoreName,
        opened: impl FnOnce(io::Result<UnixStream>) + Send + 'static,
    ) {
        drop(self.requests.send(Request::Dial(to, Box::new(opened))));
    }

    pub(super) fn take(&self) -> Option<store::Input<'static>> {
        self.host.take_store_mail(self.number)
    }
}
