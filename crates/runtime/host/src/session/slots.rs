//! The sessions of a node by id, and the delivery of replies and notifications to their inboxes.

use super::{
    AnySlot, Connection, Ready, Udp,
    slot::{HostedSession, Slot},
};
use crate::{
    Limits, Settings,
    mutex::{Mutex, lock, rank},
    wiring::Shared,
};
use base::{ConnectionId, HybridTime, NodeId, RequestId};
use edge::{Notification, Reply, SessionEvent};
use nacos::{UdpInput, UdpSubscription};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
};

/// All sessions. Each has a `ConnectionId` of its own, even if several share a connection.
pub(crate) struct Slots {
    node: NodeId,
    boot: HybridTime,
    limits: Limits,
    by_id: Mutex<BTreeMap<ConnectionId, Arc<dyn AnySlot>>>,
    /// Sessions that are notified about changes of the access tables.
    access_watchers: Mutex<BTreeSet<ConnectionId>, { rank::TABLE }>,
    /// Value of `ConnectionId::counter` in the most recently issued id.
    last_counter: AtomicU64,

    udp: Arc<Udp>,
}

impl Slots {
    pub(crate) fn new(settings: &Settings, shared: &Shared, udp: &Arc<Udp>) -> Self {
        Self {
            node: shared.id,
            boot: shared.boot,
            limits: settings.limits.clone(),
            by_id: Mutex::default(),
            access_watchers: Mutex::default(),
            last_counter: AtomicU64::default(),
            udp: Arc::clone(udp),
        }
    }

    /// Creates a session on a connection.
    pub(super) fn begin<S: HostedSession>(&self, connection: Arc<Connection>) -> Arc<Slot<S>> {
        let id = self.next_id();
        let session = S::begin(&self.limits, &connection, id);
        let slot = Arc::new(Slot::new(id, connection, session));
        lock(&self.by_id).insert(id, Arc::clone(&slot) as Arc<dyn AnySlot>);
        slot
    }

    /// Subscribes a client address to pushes by UDP.
    pub(super) fn subscribe_udp(&self, subscription: UdpSubscription) {
        let connection = self.next_id();
        self.udp.post(UdpInput::Subscribe { connection, subscription });
    }

    /// Issues the id of a new session.
    fn next_id(&self) -> ConnectionId {
        let counter = self.last_counter.fetch_add(1, Ordering::Relaxed) + 1;
        ConnectionId { node: self.node, boot: self.boot, counter }
    }

    pub(crate) fn get(&self, session: ConnectionId) -> Option<Arc<dyn AnySlot>> {
        lock(&self.by_id).get(&session).cloned()
    }

    /// Stops the delivery to a session.
    pub(super) fn remove(&self, session: ConnectionId) {
        lock(&self.by_id).remove(&session);
    }

    /// Passes a reply to the session that sent the request. If no session has the id `to`, the
    /// reply goes to the UDP session, because `to` may identify a UDP subscriber.
    pub(crate) fn reply(&self, to: ConnectionId, id: RequestId, reply: Reply, ready: &mut Ready) {
        if let Some(slot) = self.get(to) {
            slot.post(SessionEvent::Reply { id, reply });
            ready.insert(to, slot);
        } else {
            self.udp.post(UdpInput::Reply { connection: to, id, reply });
        }
    }

    /// Passes a notification to a session. If no session has the id `to`, a changed service list
    /// goes to the UDP session, because `to` may identify a UDP subscriber.
    pub(crate) fn notify(&self, to: ConnectionId, notification: Notification, ready: &mut Ready) {
        if let Some(slot) = self.get(to) {
            slot.post(SessionEvent::Notification(notification));
            ready.insert(to, slot);
        } else if let Notification::Service { view, .. } = notification {
            self.udp.post(UdpInput::Push { connection: to, view });
        }
    }

    pub(super) fn watch_access(&self, session: ConnectionId) {
        lock(&self.access_watchers).insert(session);
    }

    pub(super) fn unwatch_access(&self, session: ConnectionId) {
        lock(&self.access_watchers).remove(&session);
    }

    pub(crate) fn notify_access_watchers(&self, ready: &mut Ready) {
        for session in lock(&self.access_watchers).iter() {
            if let Some(slot) = self.get(*session) {
                slot.post(SessionEvent::AccessChanged);
                ready.insert(*session, slot);
            }
        }
    }

    /// Numbers of sessions and of access watchers.
    #[cfg(test)]
    pub(super) fn counts(&self) -> (usize, usize) {
        let watchers = lock(&self.access_watchers);
        (lock(&self.by_id).len(), watchers.len())
    }
}
