//! Subscribers of a service, with the views that they have confirmed.

use crate::{Naming, Reply, ServiceKey, ServiceView, Subscriber, limits::CLIENTS_OF_SERVICE_MAX};
use base::ConnectionId;
use std::sync::Arc;

/// Subscribers of a service on one node.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct SubscribingClients {
    /// Newest view of the service; `None` if this node does not know the service.
    pub view: Option<Arc<ServiceView>>,
    /// Version of the first view with the current content. A subscriber that confirmed this
    /// version, or a later one, is up to date.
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
    pub(crate) fn subscribing_clients(&self, key: &ServiceKey) -> Reply {
        let Some(service) = self.views.get(key) else {
            return Reply::SubscribingClients(SubscribingClients::default());
        };
        let subscribers = service.subscribers.iter().take(CLIENTS_OF_SERVICE_MAX);
        let clients = subscribers.map(|(connection, subscription)| SubscribingClient {
            connection: *connection,
            subscriber: Subscriber::clone(&subscription.subscriber),
            acknowledged: subscription.acknowledged,
        });
        Reply::SubscribingClients(SubscribingClients {
            view: Some(service.view.clone()),
            changed_at: service.changed_at,
            count: service.subscribers.len(),
            clients: clients.collect(),
        })
    }

    /// Returns the descriptions of the subscribers of a service on this node.
    pub(crate) fn subscribers(&self, key: &ServiceKey) -> Reply {
        let all = self.views.get(key).into_iter().flat_map(|service| service.subscribers.values());
        Reply::Subscribers(all.map(|it| Subscriber::clone(&it.subscriber)).collect())
    }

    /// Returns the number of subscribers that each service has on this node.
    pub(crate) fn count_subscribers(&self, services: &[ServiceKey]) -> Reply {
        Reply::SubscriberCounts(services.iter().map(|key| self.subscriber_count(key)).collect())
    }

    /// Number of subscribers that a service has on this node.
    #[must_use]
    pub fn subscriber_count(&self, service: &ServiceKey) -> usize {
        self.views.get(service).map_or(0, |service| service.subscribers.len())
    }
}
