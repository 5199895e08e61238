//! Open connections. Their registrations end when they close.

use super::{Ephemeral, closed::RemovalScope, key::RegistrationKey};
use crate::{
    ClientId, ConnectionItem, InstanceAddress, Refusal, context::Context, model::share,
    preservation::silent_providers::CONNECTION_INTERVAL_MIN,
};
use base::{ConnectionId, Duration, Instant};
use distro::{ORPHAN_LISTED_TIME, Reason, RecordState};
use std::sync::Arc;

/// Time within which a second search for a node ends. The Python SDK waits 3 s for each dead node.
const SECOND_RECONNECT_TIME: Duration = Duration::from_secs(15);

/// An open connection.
#[derive(Debug)]
pub(super) struct Connection {
    /// Client id, shared by all registrations of the connection.
    client: Arc<ClientId>,
    /// Address of the last registration. The next registration shares the strings of this address,
    /// because most clients use one address, or at least one ip, in all services.
    address: Arc<InstanceAddress>,
    /// Number of registrations in all services.
    pub(super) registrations_count: usize,
    /// Set when the client was asked to move to another node. If the connection closes before this
    /// time, the client has moved.
    moving_until: Option<Instant>,
    /// If the connection closes before this time, its client may have reconnected a second time.
    returning_until: Option<Instant>,
    /// See `Registration::is_slow`.
    is_slow: bool,
}

impl Ephemeral {
    pub(crate) fn open(&mut self, id: ConnectionId) {
        let connection = Connection {
            client: Arc::new(ClientId::Connection(id)),
            address: InstanceAddress::first(),
            registrations_count: 0,
            moving_until: None,
            returning_until: None,
            is_slow: false,
        };
        self.connections.entry(id).or_insert(connection);
    }

    pub(crate) fn set_slow(&mut self, id: ConnectionId) {
        if let Some(connection) = self.connections.get_mut(&id) {
            connection.is_slow = true;
        }
    }

    pub(super) fn is_slow(&self, client: &ClientId) -> bool {
        let ClientId::Connection(id) = client else { return false };
        self.connections.get(id).is_some_and(|connection| connection.is_slow)
    }

    /// Marks a client that is moving to another node. Its instances stay listed until it has
    /// registered there.
    pub(crate) fn set_moving(&mut self, context: &Context, id: ConnectionId) {
        if let Some(connection) = self.connections.get_mut(&id) {
            let now = context.time.activity().instant;
            connection.moving_until = Some(now.after(ORPHAN_LISTED_TIME));
        }
    }

    /// Expects a slow client to move once more, if this registration is its return after a fault.
    ///
    /// The Python SDK can search for a node in two tasks at once. The later one closes the
    /// connection that the earlier one has opened, and the next registration is 30 s away.
    pub(super) fn expect_second_reconnect(&mut self, context: &Context, key: &RegistrationKey) {
        if let ClientId::Connection(id) = *key.client
            && self.is_slow(&key.client)
            && self.is_preserved_after_fault(context, key)
            && let Some(connection) = self.connections.get_mut(&id)
        {
            let now = context.time.activity().instant;
            connection.returning_until = Some(now.after(SECOND_RECONNECT_TIME));
        }
    }

    /// Whether an instance at this address has lost its node, or its path to the cluster. A move
    /// does not count, or each restart of a crashing application would excuse the next one.
    fn is_preserved_after_fault(&self, context: &Context, key: &RegistrationKey) -> bool {
        let ended = context.silences.ended_peers();
        let has_lost_node = self.at_address(&key.service, &key.address).any(|(_, entry)| {
            let owner = entry.version.incarnation.node;
            entry.state != RecordState::Living
                || ended.contains(&owner)
                || context.silences.is_unreachable(owner)
        });
        let fallback = self.lost.listed_at(&key.service, &key.address);
        has_lost_node || fallback.is_some_and(|it| it.listing.is_lasting() && !it.loss.has_moved())
    }

    /// Notes data on a connection. The session closes a silent one, and until then it stays listed.
    pub(crate) fn record_activity(&mut self, context: &Context, id: ConnectionId) {
        if let Some(provider) = self.connections.get(&id).filter(|it| it.registrations_count > 0) {
            let now = context.time.activity().instant;
            self.silent_providers.heard(now, &provider.client, CONNECTION_INTERVAL_MIN);
        }
    }

    pub(crate) fn close(&mut self, context: &mut Context, id: ConnectionId) {
        let Some(connection) = self.connections.remove(&id) else { return };
        let now = context.time.activity().instant;
        if connection.moving_until.is_none_or(|until| until < now) {
            let is_returning = connection.returning_until.is_some_and(|until| now <= until);
            let why = if is_returning { Reason::Moved } else { Reason::Lost };
            self.closed.begin_removal(id, RemovalScope::All(why));
        } else if context.silences.is_cut_off() {
            // This node will not see the client arrive. As the owner, it would defend the records
            // after healing, even if the client has deregistered on the other side.
            self.closed.begin_removal(id, RemovalScope::All(Reason::Moved));
        } else {
            self.closed.await_move(context, id, connection.is_slow);
        }
        self.remove_closed(context);
    }

    pub(crate) fn connections_count(&self) -> usize {
        self.connections.len()
    }

    pub(crate) fn is_open(&self, id: ConnectionId) -> bool {
        self.connections.contains_key(&id)
    }

    /// Open connections after the given one, in order.
    pub(crate) fn connections_after(
        &self,
        after: Option<ConnectionId>,
    ) -> impl Iterator<Item = ConnectionId> {
        let from = after.map_or(std::ops::Bound::Unbounded, std::ops::Bound::Excluded);
        self.connections.range((from, std::ops::Bound::Unbounded)).map(|(id, _)| *id)
    }

    /// Returns the shared copy of a client id, if there is one.
    pub(crate) fn shared_client(&self, client: ClientId) -> Arc<ClientId> {
        let known = match &client {
            ClientId::Connection(id) => self.connections.get(id),
            ClientId::Address { .. } => None,
        };
        known.map_or_else(|| Arc::new(client), |connection| connection.client.clone())
    }
}

impl Connection {
    /// Creates an address that shares its texts with the client's last one.
    pub(super) fn shared_address(&mut self, mut address: InstanceAddress) -> Arc<InstanceAddress> {
        if *self.address != address {
            share(&mut address.ip, &self.address.ip);
            self.address = Arc::new(address);
        }
        self.address.clone()
    }

    /// Checks the connection's limit of instances for a request that replaces `former`
    /// registrations by `wanted` registrations. `added` counts the wanted registrations that are
    /// new; if it is 0, the check always passes.
    pub(super) fn check_limit(
        &self,
        context: &Context,
        added: usize,
        former: usize,
        wanted: usize,
    ) -> Result<(), Refusal> {
        let others = self.registrations_count - former;
        let limit = context.settings.instances_per_connection_max;
        if added > 0 && others + wanted > limit {
            return Err(Refusal::TooMany { what: ConnectionItem::Instances, limit });
        }
        Ok(())
    }
}
