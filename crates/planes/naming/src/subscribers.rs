//! Subscribers of a service, with the views that they have confirmed.

use crate::{
    Naming, Reply, ServiceKey, ServiceView, Subscriber,
    limits::CLIENTS_OF_SERVICE_MAX,
    scan::{Cursor, Scan},
    view::Subscription,
};
use base::ConnectionId;
use std::{mem::take, ops::Bound, sync::Arc};

/// Subscribers of a service on one node.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct SubscribingClients {
    /// Newest view of the service; `None` if this node does not know the service.
    pub view: Option<Arc<ServiceView>>,
    /// Version of the first view with the current content. A subscriber that confirmed this version, or a later one, is
    /// up to date.
    pub changed_at: u64,
    /// Number of all subscribers, even if `clients` is shortened.
    pub count: usize,
    /// The subscribers, one entry per connection, at most [`CLIENTS_OF_SERVICE_MAX`].
    pub clients: Vec<SubscribingClient>,
}

/// Subscriber of a service.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SubscribingClient {
    /// Connection of the subscriber.
    pub connection: ConnectionId,
    /// Description that the subscriber sent.
    pub subscriber: Subscriber,
    /// Version of the newest view that the subscriber confirmed; 0 if none.
    pub acknowledged: u64,
}

impl Naming {
    /// Returns the subscribers of a service on this node, with the views that they have confirmed.
    pub(crate) fn subscribing_clients(&self, key: ServiceKey) -> impl Scan + use<> {
        let item = |connection, subscription: &Subscription| SubscribingClient {
            connection,
            subscriber: Subscriber::clone(&subscription.subscriber),
            acknowledged: subscription.acknowledged,
        };
        let mut read = self.subscription_reader(key.clone(), CLIENTS_OF_SERVICE_MAX, item);
        move |naming: &Self| {
            let clients = read(naming)?;
            // The view is read last. So no subscriber looks up to date if the service has changed during the scan.
            let found = naming.views.get(&key).map(|service| SubscribingClients {
                view: Some(service.view.clone()),
                changed_at: service.changed_at,
                count: service.subscribers.len().max(clients.len()),
                clients,
            });
            Some(Reply::SubscribingClients(found.unwrap_or_default()))
        }
    }

    /// Returns the descriptions of the subscribers of a service on this node.
    pub(crate) fn subscribers(&self, key: ServiceKey) -> impl Scan + use<> {
        let item = |_, subscription: &Subscription| Subscriber::clone(&subscription.subscriber);
        let mut read = self.subscription_reader(key, usize::MAX, item);
        move |naming: &Self| read(naming).map(Reply::Subscribers)
    }

    /// Returns a function that reads a piece of the subscriptions of a service. Its last call returns all items.
    fn subscription_reader<T>(
        &self,
        key: ServiceKey,
        len_max: usize,
        item: fn(ConnectionId, &Subscription) -> T,
    ) -> impl FnMut(&Self) -> Option<Vec<T>> + use<T> {
        let mut found = Vec::with_capacity(self.subscribers_count(&key).min(len_max));
        let mut cursor = Cursor::at(Bound::Unbounded);
        move |naming| {
            let is_complete = cursor.read(&mut found, len_max, |next| {
                let subscriptions = naming.views.subscriptions_from(&key, next);
                subscriptions.map(|(id, it)| (Bound::Included(*id), Some(item(*id, it))))
            });
            is_complete.then(|| take(&mut found))
        }
    }

    /// Returns the number of subscribers that each service has on this node.
    pub(crate) fn count_subscribers(&self, services: &[ServiceKey]) -> Reply {
        Reply::SubscriberCounts(services.iter().map(|key| self.subscribers_count(key)).collect())
    }

    fn subscribers_count(&self, key: &ServiceKey) -> usize {
        self.views.get(key).map_or(0, |service| service.subscribers.len())
    }
}
