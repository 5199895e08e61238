//! Mail between the node and its stores in the mode `auto`. Neither waits for the other.

use crate::{
    HostCounters, Settings, Signal,
    lanes::Lanes,
    limits,
    mutex::{Mutex, lock},
    wiring::Shared,
};
use base::{Budget, RequestId, Reservation};
use node::{Input, NO_CLIENT};
use shards::{Order, Publication};
use std::{collections::VecDeque, sync::Arc, task::Waker};
use store::ToNode;

/// Maximum size of the published messages that wait for one store, or that one store has sent to
/// its node.
pub const PUBLISHED_BYTES_MAX: usize = 32 << 20;

struct Inbox {
    order: Mutex<Option<Box<Order>>>,
    published: Mutex<VecDeque<(Arc<[Publication]>, Reservation)>>,
    budget: Budget,
    signal: Signal,
}

/// The mail between the node and its stores.
pub struct StoreInboxes {
    /// The mail for each store, in the order of their numbers.
    inboxes: Vec<Inbox>,

    lanes: Arc<Lanes>,
    counters: Arc<HostCounters>,
}

impl StoreInboxes {
    pub(crate) fn new(settings: &Settings, shared: &Shared) -> Self {
        let inbox = |_| {
            let (order, published, signal) = Default::default();
            Inbox { order, published, budget: Budget::new(PUBLISHED_BYTES_MAX), signal }
        };
        let ports = settings.cluster.shards.iter().flat_map(|stores| &stores.ports);
        Self {
            inboxes: ports.map(inbox).collect(),
            lanes: Arc::clone(&shared.lanes),
            counters: Arc::clone(&shared.counters),
        }
    }

    fn of(&self, store: u8) -> &Inbox {
        &self.inboxes[usize::from(store) - 1]
    }

    pub(crate) fn put_order(&self, store: u8, order: Box<Order>) {
        *lock(&self.of(store).order) = Some(order);
        self.of(store).signal.raise();
    }

    /// Queues an output of the store with this number for the node.
    pub(crate) fn pass_to_node(&self, store: u8, mail: ToNode) {
        let input = match mail {
            ToNode::Report(report) => Input::StoreReport(store, Box::new(report)),
            ToNode::Load(load) => Input::StoreLoad(store, Box::new(load)),
            ToNode::PromotionEvent(event) => Input::StorePromotion(store, event),
            ToNode::Publish(publications) => Input::Published(store, publications),
            ToNode::Request(request) => {
                let request = edge::Request::Shards(request);
                Input::Request {
                    from: NO_CLIENT,
                    id: RequestId(0),
                    request,
                    authorization: None,
                    audit: None,
                }
            }
        };
        if self.lanes.try_push(input).is_err() {
            self.counters.reject(limits::CACHE_PUBLISHED);
        }
    }

    /// Whether the node announces stores, and so exchanges mail with them.
    #[must_use]
    pub fn are_announced(&self) -> bool {
        !self.inboxes.is_empty()
    }

    /// `waker` is woken when there is mail for the store with this number.
    pub fn listen(&self, store: u8, waker: Waker) {
        self.of(store).signal.listen(waker);
    }

    /// The next input for the store with this number. An order never waits behind published
    /// messages.
    #[must_use]
    pub fn take(&self, store: u8) -> Option<store::Input<'static>> {
        let Inbox { order, published, .. } = self.of(store);
        let order = lock(order).take().map(store::Input::Order);
        order.or_else(|| {
            lock(published).pop_front().map(|(it, room)| store::Input::Published(it, room))
        })
    }

    pub(crate) fn pass_published(&self, except: Option<u8>, publications: &Arc<[Publication]>) {
        let bytes = publications.iter().map(Publication::bytes).sum();
        for (_, inbox) in (1..).zip(&self.inboxes).filter(|(store, _)| Some(*store) != except) {
            let Some(room) = inbox.budget.reserve(bytes) else {
                self.counters.reject(limits::CACHE_PUBLISHED);
                continue;
            };
            lock(&inbox.published).push_back((publications.clone(), room));
            inbox.signal.raise();
        }
    }
}
