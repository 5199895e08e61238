//! Subscriptions of connections to services.

use super::{Views, next_version};
use crate::{
    ClusterNames, ConnectionItem, Refusal, ServiceKey, ServiceView, Subscriber, ViewUpdate,
    context::Context, limits::USUAL_SUBSCRIPTIONS_MAX, service_ref::ServiceRef,
};
use base::{ConnectionId, HybridClock};
use journal::Kind;
use std::{
    collections::{BTreeSet, VecDeque},
    sync::Arc,
};

/// Subscription of a connection to a service.
#[derive(Debug)]
pub(crate) struct Subscription {
    pub(super) clusters: ClusterNames,
    pub(crate) subscriber: Arc<Subscriber>,
    /// Version of the last pushed view; 0 before the first push.
    pub(crate) pushed: u64,
    /// Version of the last view that the subscriber confirmed.
    pub(crate) acknowledged: u64,
}

/// An open connection.
#[derive(Debug)]
pub(super) struct SubscriberConnection {
    /// Time of the opening, on the clock that issues the versions of views.
    opened_at: u64,
    subscriptions: BTreeSet<ServiceRef>,
    /// Address, agent, application and transport from the client's latest subscription. They rarely
    /// differ between the subscriptions of a connection, so equal ones share this `Arc`.
    subscriber: Option<Arc<Subscriber>>,
}

/// A closed connection whose subscriptions are being removed in pieces.
#[derive(Debug)]
pub(super) struct ClosedSubscriber {
    id: ConnectionId,
    subscriptions: VecDeque<ServiceRef>,
}

impl SubscriberConnection {
    fn share(&mut self, subscriber: Subscriber) -> Arc<Subscriber> {
        let same = self.subscriber.take().filter(|shared| **shared == subscriber);
        self.subscriber.insert(same.unwrap_or_else(|| Arc::new(subscriber))).clone()
    }
}

impl Views {
    pub(crate) fn open(&mut self, id: ConnectionId, opened_at: u64) {
        let (subscriptions, subscriber) = (BTreeSet::new(), None);
        let connection = SubscriberConnection { opened_at, subscriptions, subscriber };
        self.connections.entry(id).or_insert(connection);
    }

    pub(crate) fn close(&mut self, context: &mut Context, id: ConnectionId) {
        let Some(connection) = self.connections.remove(&id) else { return };
        self.watchers.close(id);
        let subscriptions = connection.subscriptions.into_iter().collect();
        self.closed.push_back(ClosedSubscriber { id, subscriptions });
        self.remove_closed(context);
    }

    /// Whether subscriptions of closed connections remain to be removed.
    pub(super) fn has_closed(&self) -> bool {
        !self.closed.is_empty()
    }

    /// Removes subscriptions of closed connections, as far as the budget allows.
    pub(crate) fn remove_closed(&mut self, context: &mut Context) {
        while context.budget.has_room()
            && let Some(mut closed) = self.closed.pop_front()
        {
            let count = closed.subscriptions.len().min(context.budget.left());
            context.budget.spend(count);
            for key in closed.subscriptions.drain(..count) {
                self.remove_subscription(context, closed.id, &key);
            }
            if !closed.subscriptions.is_empty() {
                self.closed.push_front(closed);
            }
        }
    }

    pub(crate) fn subscribe(
        &mut self,
        context: &mut Context,
        clock: &mut HybridClock,
        from: ConnectionId,
        key: &ServiceKey,
        clusters: ClusterNames,
        subscriber: Subscriber,
    ) -> Result<(), Refusal> {
        let connection = self.connections.get(&from).ok_or(Refusal::UnknownClient)?;
        let is_known = connection.subscriptions.contains(key);
        let limit = context.settings.subscriptions_per_connection_max;
        if !is_known && connection.subscriptions.len() >= limit {
            return Err(Refusal::TooMany { what: ConnectionItem::Subscriptions, limit });
        }
        let is_usual = connection.subscriptions.len() < USUAL_SUBSCRIPTIONS_MAX;
        let limit = context.settings.subscriptions_max / if is_usual { 1 } else { 2 };
        if !is_known && self.subscriptions_count >= limit {
            return Err(Refusal::SubscriptionsFull { limit });
        }
        let key = self.intern(context.time.now(), clock, key);
        let connection = self.connections.get_mut(&from).expect("looked up above");
        connection.subscriptions.insert(key.clone());
        let subscriber = connection.share(subscriber);
        // A new subscriber also gets the view as a push, as in Nacos. So it gets the view even if
        // the reply to its subscription is lost.
        let subscription = Subscription { clusters, subscriber, pushed: 0, acknowledged: 0 };
        let service = self.services.get_mut(&key).expect("interned above");
        service.subscribers.insert(from, subscription);
        service.schedule_push(context, &key, &mut self.pushes);
        service.update_idle_timer(context, &key, &mut self.idle);
        self.subscriptions_count += usize::from(!is_known);
        context.service_event(Kind::Subscribed(from), &key);
        Ok(())
    }

    /// Gives the view of a service a new version, unless the view is newer than the connection. A
    /// client ignores a list whose version is older than that of its current list. A client that
    /// switched nodes may have a list that is newer than the last change known here, and would keep
    /// it until the next change.
    pub(crate) fn refresh_version(
        &mut self,
        context: &mut Context,
        clock: &mut HybridClock,
        from: ConnectionId,
        key: &ServiceKey,
    ) {
        let Some(connection) = self.connections.get(&from) else { return };
        let Some(service) = self.services.get_mut(key) else { return };
        if service.view.version > connection.opened_at {
            return;
        }
        let version = next_version(context.time.now(), clock, service.view.version);
        service.view = Arc::new(ServiceView { version, ..ServiceView::clone(&service.view) });
        if service.is_listed {
            context.update_view(ViewUpdate::Service(service.view.clone()));
        }
    }

    pub(crate) fn unsubscribe(
        &mut self,
        context: &mut Context,
        from: ConnectionId,
        key: &ServiceKey,
    ) {
        let Some(connection) = self.connections.get_mut(&from) else { return };
        if let Some(key) = connection.subscriptions.take(key) {
            self.remove_subscription(context, from, &key);
        }
    }

    /// Removes a subscriber from a service. The caller has already removed the service from the
    /// connection.
    fn remove_subscription(&mut self, context: &mut Context, from: ConnectionId, key: &ServiceRef) {
        let service = self.services.get_mut(key).expect("a service with subscribers is kept");
        let removed = service.subscribers.remove(&from);
        assert!(removed.is_some(), "{from} and {key} disagree about the subscription");
        self.subscriptions_count -= 1;
        context.service_event(Kind::Unsubscribed(from), key);
        self.review_idle(context, key);
    }

    pub(crate) fn acknowledge(&mut self, from: ConnectionId, key: &ServiceKey, version: u64) {
        // The subscription may have ended in the meantime.
        let service = self.services.get_mut(key);
        if let Some(subscription) = service.and_then(|service| service.subscribers.get_mut(&from)) {
            // A subscriber cannot confirm a version that was not sent to it.
            let version = version.min(subscription.pushed);
            subscription.acknowledged = subscription.acknowledged.max(version);
        }
    }

    /// Number of subscriptions of all connections.
    pub(crate) fn subscriptions_count(&self) -> usize {
        self.subscriptions_count
    }

    /// Services that a connection subscribes to, each with the description that the client sent.
    pub(crate) fn subscriptions_of(
        &self,
        id: ConnectionId,
    ) -> impl Iterator<Item = (&ServiceRef, &Arc<Subscriber>)> {
        let keys = self.connections.get(&id).into_iter();
        keys.flat_map(|connection| &connection.subscriptions).map(move |key| {
            let service = self.services.get(key).expect("a service with subscribers is kept");
            let subscription = service.subscribers.get(&id).expect("both name each other");
            (key, &subscription.subscriber)
        })
    }
}
