//! Mail between the node and its stores in the mode `auto`. Neither waits for the other.

use crate::{Host, Signal, limits, mutex::lock};
use base::{Budget, Now, RequestId, Reservation};
use edge::Views;
use node::{Input, NO_CLIENT};
use shards::{NodeStores, Order, Publication};
use std::{
    collections::VecDeque,
    sync::{Arc, Mutex},
    task::Waker,
};
use store::ToNode;

/// Maximum size of the published messages that wait for one store, or that one store has sent to its node.
pub const PUBLISHED_BYTES_MAX: usize = 32 << 20;

/// The mail for each store, in the order of their numbers.
pub(crate) struct StoreInboxes(Vec<Inbox>);

struct Inbox {
    order: Mutex<Option<Box<Order>>>,
    published: Mutex<VecDeque<(Arc<[Publication]>, Reservation)>>,
    budget: Budget,
    signal: Signal,
}

impl StoreInboxes {
    pub(crate) fn new(stores: Option<&NodeStores>) -> Self {
        let inbox = |_| {
            let (order, published, signal) = Default::default();
            Inbox { order, published, budget: Budget::new(PUBLISHED_BYTES_MAX), signal }
        };
        Self(stores.iter().flat_map(|stores| &stores.ports).map(inbox).collect())
    }

    fn of(&self, store: u8) -> &Inbox {
        &self.0[usize::from(store) - 1]
    }

    pub(crate) fn put_order(&self, store: u8, order: Box<Order>) {
        *lock(&self.of(store).order) = Some(order);
        self.of(store).signal.raise();
    }
}

impl Host {
    /// Whether the node announces stores, and so exchanges mail with them.
    #[must_use]
    pub fn has_stores(&self) -> bool {
        !self.stores.0.is_empty()
    }

    /// `waker` is woken when there is mail for the store with this number.
    pub fn listen_store(&self, store: u8, waker: Waker) {
        self.stores.of(store).signal.listen(waker);
    }

    /// The next input for the store with this number. An order never waits behind published messages.
    #[must_use]
    pub fn take_store_mail(&self, store: u8) -> Option<store::Input<'static>> {
        let Inbox { order, published, .. } = self.stores.of(store);
        let order = lock(order).take().map(store::Input::Order);
        order.or_else(|| {
            lock(published).pop_front().map(|(it, room)| store::Input::Published(it, room))
        })
    }

    /// Passes an output of the store with this number to the node.
    pub fn deliver_store_mail(&self, now: Now, store: u8, mail: ToNode) {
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
        if lock(&self.lanes).push(input).is_err() {
            self.counters.reject(limits::CACHE_PUBLISHED);
        }
        self.run(now, &[]);
    }

    /// Tells the node why the store with this number cannot use its files, or with `None` that it tries again.
    pub fn report_store_damage(&self, now: Now, store: u8, reason: Option<Arc<str>>) {
        let queued = lock(&self.lanes).push(Input::StoreDamage(store, reason));
        assert!(queued.is_ok(), "the reports of stores are never rejected");
        self.run(now, &[]);
    }

    /// The caches of the mode `auto`, as this node sees them.
    #[must_use]
    pub fn shards(&self) -> Arc<shards::View> {
        self.views.shards()
    }

    pub(crate) fn pass_published(&self, except: Option<u8>, publications: &Arc<[Publication]>) {
        let bytes = publications.iter().map(Publication::bytes).sum();
        for (_, inbox) in (1..).zip(&self.stores.0).filter(|(store, _)| Some(*store) != except) {
            let Some(room) = inbox.budget.reserve(bytes) else {
                self.counters.reject(limits::CACHE_PUBLISHED);
                continue;
            };
            lock(&inbox.published).push_back((publications.clone(), room));
            inbox.signal.raise();
        }
    }
}
