//! Recently closed connections, whose clients usually reconnect soon.
//!
//! An instance is removed when its connection closes. The last usable instances of a service or
//! cluster name are an exception: they stay listed for `RECONNECT_TIME`. A failure that hits all
//! clients, such as a network outage, closes their connections one after the other. So when the
//! last connection closes, the instances removed shortly before are listed again. Otherwise
//! subscribers would get a list of one instance that is as unreachable as the others.
//!
//! Nodes notify each other of the closed connections whose instances stay listed. Otherwise each node would count these
//! instances of other nodes as usable, and remove its own.

use super::{
    Ephemeral,
    key::{ClientOrderedKey, RegistrationKey},
};
use crate::{
    ClientId, InstanceAddress, Registration, content::PersistentContent, context::Context,
    peers::PeerBody, service_ref::ServiceRef,
};
use base::{ConnectionId, Duration, Instant, NodeId};
use distro::{Entry, Input, Storm};
use journal::Kind;
use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    sync::Arc,
};

/// Maximum time that instances stay listed after their connection closed. Most clients reconnect within this time, and
/// callers without any usable instance stop calling.
const RECONNECT_TIME: Duration = Duration::from_millis(500);

/// Maximum number of registrations that are examined, or listed again, to keep a list usable. That cannot wait for a later
/// step, so it does not use the work budget.
const EXAMINED_MAX: usize = 1_000;

/// A service and one of its cluster names.
type ClusterKey = (ServiceRef, Arc<str>);

/// Connections that closed recently, and their instances. All times are on the activity clock, which stops while the
/// node is paused or overloaded.
#[derive(Debug, Default)]
pub(super) struct ClosedConnections {
    /// Connections whose registrations are being removed in pieces.
    removals: VecDeque<Removal>,
    /// Connections whose instances may stay listed until the given time, because their clients are expected to
    /// reconnect.
    listed_until: BTreeSet<(Instant, ConnectionId)>,
    /// The connections in `listed_until` whose clients were asked to move, with the time of closing.
    moving: BTreeMap<ConnectionId, Instant>,
    /// Arrivals of these clients. In a storm, the instances of the others stay listed for longer, like orphans.
    arrivals: Storm,
    /// Instances that ended with their connections within the last `RECONNECT_TIME`.
    ended: BTreeMap<ClusterKey, BTreeMap<RegistrationKey, EndedInstance>>,
    /// Expiry times of `ended`, earliest first.
    ended_until: VecDeque<(Instant, RegistrationKey)>,
    /// Closed connections of other nodes whose instances are still listed.
    on_peers: BTreeSet<ConnectionId>,
    /// Expiry times of `on_peers`, earliest first.
    on_peers_until: VecDeque<(Instant, ConnectionId)>,
}

/// A closed connection whose registrations are being removed.
#[derive(Debug)]
struct Removal {
    id: ConnectionId,
    scope: RemovalScope,
    /// The last processed registration.
    after: Option<ClientOrderedKey>,
}

/// Selects which registrations of a closed connection are removed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum RemovalScope {
    /// Registrations that the client has replaced on another node, because it was asked to move there.
    Superseded,
    /// All except the last usable ones of their lists, because most clients reconnect soon.
    AllButLast,
    /// All that are left.
    All,
}

/// An instance that ended with its connection.
#[derive(Debug)]
struct EndedInstance {
    /// Until this time the instance can be listed again.
    until: Instant,
    value: Registration,
}

fn cluster_of(service: &ServiceRef, address: &InstanceAddress) -> ClusterKey {
    (service.clone(), address.cluster_name.clone())
}

fn pop_due<T>(queue: &mut VecDeque<(Instant, T)>, now: Instant) -> Option<T> {
    let is_due = queue.front().is_some_and(|(until, _)| *until <= now);
    is_due.then(|| queue.pop_front()).flatten().map(|(_, item)| item)
}

impl ClosedConnections {
    /// Whether registrations remain to be removed now.
    pub(super) fn has_unfinished(&self) -> bool {
        !self.removals.is_empty()
    }

    /// Earliest time at which a client's time limit for reconnecting ends.
    pub(super) fn deadline(&self) -> Option<Instant> {
        self.listed_until.first().map(|(at, _)| *at)
    }

    /// Keeps the instances of a connection listed until the given time. Returns `false` if that entry already exists.
    fn keep_listed(&mut self, until: Instant, id: ConnectionId) -> bool {
        self.listed_until.insert((until, id))
    }

    /// Keeps the instances of a client listed while it moves to another node.
    pub(super) fn await_move(&mut self, now: Instant, id: ConnectionId, usual_time: Duration) {
        self.moving.insert(id, now);
        self.keep_listed(now.after(usual_time), id);
    }

    /// Notes that a newer registration has replaced one of this client.
    pub(super) fn count_arrival(&mut self, now: Instant, client: &ClientId) {
        if matches!(client, ClientId::Connection(id) if self.moving.contains_key(id)) {
            self.arrivals.count_return(now);
        }
    }

    pub(super) fn begin_removal(&mut self, id: ConnectionId, scope: RemovalScope) {
        self.removals.push_back(Removal { id, scope, after: None });
    }

    fn remember_ended(&mut self, until: Instant, key: RegistrationKey, value: Registration) {
        self.ended_until.push_back((until, key.clone()));
        let list = self.ended.entry(cluster_of(&key.service, &key.address)).or_default();
        list.insert(key, EndedInstance { until, value });
    }

    /// The addresses of ended instances with the service, IP address and port of this key, under any cluster name.
    pub(super) fn ended_beside(
        &self,
        key: &RegistrationKey,
    ) -> impl Iterator<Item = Arc<InstanceAddress>> {
        let lists = self.ended.range((key.service.clone(), Arc::from(""))..);
        let lists = lists.take_while(|((service, _), _)| key.is_of(service));
        lists.filter_map(|((service, cluster_name), list)| {
            let cluster_name = cluster_name.clone();
            let address = Arc::new(InstanceAddress { cluster_name, ..(*key.address).clone() });
            let first = RegistrationKey::first_at(service.clone(), address.clone());
            let (ended, _) = list.range(first..).next()?;
            ended.is_at(service, &address).then_some(address)
        })
    }

    /// Removes the ended instances at an address that was registered again or deregistered, so they are not listed
    /// again.
    pub(super) fn forget_ended_at(&mut self, service: &ServiceRef, address: &Arc<InstanceAddress>) {
        let Some(list) = self.ended.get_mut(&cluster_of(service, address)) else { return };
        let first = RegistrationKey::first_at(service.clone(), address.clone());
        let keys = list.range(first..).map(|(key, _)| key);
        let keys: Vec<_> = keys.take_while(|key| key.is_at(service, address)).cloned().collect();
        for key in keys {
            list.remove(&key);
        }
    }

    fn expire(&mut self, now: Instant) {
        while let Some(key) = pop_due(&mut self.ended_until, now) {
            let cluster = cluster_of(&key.service, &key.address);
            if let Some(list) = self.ended.get_mut(&cluster) {
                list.remove(&key);
                if list.is_empty() {
                    self.ended.remove(&cluster);
                }
            }
        }
        while let Some(id) = pop_due(&mut self.on_peers_until, now) {
            self.on_peers.remove(&id);
        }
        while let Some((until, id)) = self.listed_until.first().copied()
            && until <= now
        {
            self.listed_until.pop_first();
            let prolonged = self.moving.get(&id).map(|closed| self.arrivals.keeps_until(*closed));
            if let Some(until) = prolonged.filter(|until| *until > now) {
                self.keep_listed(until, id);
            } else {
                self.moving.remove(&id);
                self.begin_removal(id, RemovalScope::All);
            }
        }
    }

    /// Clusters of this service that lost an instance recently.
    fn cluster_names(&self, service: &ServiceRef) -> Vec<Arc<str>> {
        let first = (service.clone(), Arc::from(""));
        let clusters = self.ended.range(first..).map(|(cluster, _)| cluster);
        clusters.take_while(|(key, _)| key == service).map(|(_, name)| name.clone()).collect()
    }

    /// Removes and returns the ended instances of a list, up to a fixed number.
    fn take_ended(&mut self, cluster: &ClusterKey) -> Vec<(RegistrationKey, EndedInstance)> {
        let Some(list) = self.ended.get_mut(cluster) else { return Vec::new() };
        std::iter::from_fn(|| list.pop_first()).take(EXAMINED_MAX).collect()
    }
}

impl Ephemeral {
    /// Removes the instances of clients that did not reconnect in time.
    pub(crate) fn expire_closed(
        &mut self,
        context: &mut Context,
        persistent: PersistentContent<'_>,
    ) {
        self.closed.expire(context.time.activity().instant);
        self.remove_closed(context, persistent);
    }

    /// Removes registrations of closed connections, as far as the budget allows.
    pub(super) fn remove_closed(
        &mut self,
        context: &mut Context,
        persistent: PersistentContent<'_>,
    ) {
        while context.budget.has_room()
            && let Some(removal) = self.closed.removals.pop_front()
        {
            self.remove_piece(context, persistent, removal);
        }
    }

    fn remove_piece(
        &mut self,
        context: &mut Context,
        persistent: PersistentContent<'_>,
        Removal { id, scope, after }: Removal,
    ) {
        let client = Arc::new(ClientId::Connection(id));
        let keys: Vec<ClientOrderedKey> = self
            .by_client
            .of_client(&client, after.as_ref())
            .take(context.budget.left())
            .cloned()
            .collect();
        context.budget.spend(keys.len());
        if !context.budget.has_room() {
            let after = keys.last().cloned();
            self.closed.removals.push_front(Removal { id, scope, after });
        }
        let keys = keys.into_iter().map(RegistrationKey::from);
        match scope {
            RemovalScope::Superseded => {
                for key in keys {
                    if self.is_superseded(&key) {
                        self.remove(context, key, Kind::Adopted);
                    }
                }
            }
            RemovalScope::AllButLast => self.remove_all_but_last(context, persistent, id, keys),
            RemovalScope::All => {
                for key in keys {
                    self.remove_lost(context, key);
                }
            }
        }
    }

    fn remove_lost(&mut self, context: &mut Context, key: RegistrationKey) {
        context.instance_event(Kind::ConnectionLost, &key.service, &key.address);
        self.step(context, Input::Delete { key });
    }

    /// Removes the registrations of a closed connection, except in lists that would then have no usable instance.
    fn remove_all_but_last(
        &mut self,
        context: &mut Context,
        persistent: PersistentContent<'_>,
        id: ConnectionId,
        keys: impl Iterator<Item = RegistrationKey>,
    ) {
        let until = context.time.activity().instant.after(RECONNECT_TIME);
        let mut keeps_last: BTreeMap<ClusterKey, bool> = BTreeMap::new();
        for key in keys {
            let keeps = keeps_last
                .entry(cluster_of(&key.service, &key.address))
                .or_insert_with_key(|cluster| self.needs_closed(context, persistent, cluster));
            if *keeps {
                continue;
            }
            if let Some(entry) = self.registrations.get(&key) {
                self.closed.remember_ended(until, key.clone(), entry.value.clone());
            }
            self.remove_lost(context, key);
        }
        keeps_last.retain(|_, keeps| *keeps);
        if !keeps_last.is_empty() {
            self.keep_listed(context, until, id);
        }
        for (service, _) in keeps_last.into_keys() {
            // Publishing the service can list its recently ended instances again.
            context.changes_of(service);
        }
    }

    /// Whether the instances of this node's closed connections must stay listed, because the list has no other usable
    /// instance. Instances of nodes with greater ids do not count. This is a tie-breaker for connections that break on
    /// several nodes at once: otherwise each node would rely on the instances of the others, and remove its own.
    fn needs_closed(
        &self,
        context: &Context,
        persistent: PersistentContent<'_>,
        cluster: &ClusterKey,
    ) -> bool {
        self.has_usable(persistent, cluster, context.nodes.this) != Some(true)
    }

    /// Whether the list has an enabled, healthy instance whose connection, if it has one, is open. Counts only
    /// instances owned by nodes with ids up to `node_max`. `None` if the service is large, and one step has found none.
    fn has_usable(
        &self,
        persistent: PersistentContent<'_>,
        (service, cluster_name): &ClusterKey,
        node_max: NodeId,
    ) -> Option<bool> {
        let first = RegistrationKey::first_of(service.clone());
        let mut keys = self.registrations.from(&first).take_while(|(key, _)| key.is_of(service));
        let is_found = keys.by_ref().take(EXAMINED_MAX).any(|(key, entry)| {
            let is_closed_on_peer =
                matches!(&*key.client, ClientId::Connection(id) if self.closed.on_peers.contains(id));
            let shown = || self.shown_at(service, &key.address);
            let registered = || shown().map(|entry| entry.value.instance.clone());
            key.address.cluster_name == *cluster_name
                && entry.listed()
                && entry.version.incarnation.node <= node_max
                && !is_closed_on_peer
                && !self.is_closed_here(key, entry)
                && persistent
                    .instance_at(service, &key.address, registered)
                    .is_some_and(|instance| instance.enabled && instance.healthy)
        });
        (is_found || keys.next().is_none()).then_some(is_found)
    }

    /// Whether this node owns the registration and its connection is closed.
    pub(super) fn is_closed_here(
        &self,
        key: &RegistrationKey,
        entry: &Entry<Registration>,
    ) -> bool {
        let is_closed = match &*key.client {
            ClientId::Connection(id) => !self.connections.contains_key(id),
            ClientId::Address { .. } => false,
        };
        is_closed && self.registrations.owns(entry)
    }

    /// Registrations of closed connections at the same address that a newer registration has replaced.
    pub(super) fn closed_superseded_by(&self, key: &RegistrationKey) -> Vec<RegistrationKey> {
        if self.closed.listed_until.is_empty() {
            return Vec::new();
        }
        self.at_address(&key.service, &key.address)
            .filter(|(other, entry)| {
                other.client != key.client && self.is_closed_here(other, entry)
            })
            .map(|(other, _)| other.clone())
            .filter(|other| self.is_superseded(other))
            .collect()
    }

    /// Lists recently ended instances again, in every cluster name without a usable instance.
    pub(crate) fn restore_ended(
        &mut self,
        context: &mut Context,
        persistent: PersistentContent<'_>,
        service: &ServiceRef,
    ) {
        if self.closed.ended.is_empty() {
            return;
        }
        let now = context.time.activity().instant;
        for cluster_name in self.closed.cluster_names(service) {
            let cluster = (service.clone(), cluster_name);
            if self.has_usable(persistent, &cluster, NodeId(u64::MAX)) != Some(false) {
                continue;
            }
            for (key, EndedInstance { until, value }) in self.closed.take_ended(&cluster) {
                if let ClientId::Connection(id) = *key.client
                    && now < until
                {
                    self.keep_listed(context, until, id);
                    self.step(context, Input::Write { key, value });
                }
            }
        }
    }

    /// Keeps the instances of a closed connection listed until the given time, and notifies the peers not to rely on
    /// them.
    fn keep_listed(&mut self, context: &mut Context, until: Instant, id: ConnectionId) {
        if self.closed.keep_listed(until, id) {
            for peer in context.nodes.linked.clone() {
                context.send(peer, PeerBody::ConnectionClosed(id));
            }
        }
    }

    /// Records that a connection of another node has closed while its instances are still listed. If a list then has no
    /// usable instance, this node's recently ended instances are listed again.
    pub(crate) fn closed_on_peer(&mut self, context: &mut Context, id: ConnectionId) {
        // The peer may delete the instances somewhat later than their time limit.
        let until = context.time.activity().instant.after(RECONNECT_TIME.saturating_mul(2));
        if id.node == context.nodes.this || !self.closed.on_peers.insert(id) {
            return;
        }
        self.closed.on_peers_until.push_back((until, id));
        if self.closed.ended.is_empty() {
            return;
        }
        let client = Arc::new(ClientId::Connection(id));
        for key in self.by_client.of_client(&client, None).take(EXAMINED_MAX) {
            context.changes_of(key.service().clone());
        }
    }
}
