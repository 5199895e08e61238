//! Removes the registrations of closed connections.
//!
//! A client that was asked to move closes its connection before it has registered at the next node,
//! which would leave a gap in all lists. So this node holds its registrations until it has arrived.

use super::{
    Ephemeral,
    key::{ClientOrderedKey, RegistrationKey},
};
use crate::{
    ClientId, Registration,
    context::Context,
    preservation::listing::{Case, decide},
};
use base::{ConnectionId, Instant};
use distro::{Entry, Incarnation, Reason, Storm};
use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    sync::Arc,
};

/// Connections that closed recently. All times are on the activity clock, which stops while the
/// node is paused or overloaded.
#[derive(Debug, Default)]
pub(super) struct ClosedConnections {
    /// Connections whose registrations are being removed in pieces.
    removals: VecDeque<Removal>,
    /// Connections whose clients are on their way to another node.
    moving: BTreeMap<ConnectionId, Move>,
    /// Time at which a connection is removed, unless its client is still on its way.
    reviews: BTreeSet<(Instant, ConnectionId)>,
    /// Arrivals of these clients. In a storm, the others are held for longer.
    arrivals: Storm,
}

#[derive(Clone, Copy, Debug)]
struct Move {
    closed_at: Instant,
    is_slow: bool,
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
    /// Those that the client has replaced on another node, because it was asked to move there.
    Superseded,
    All(Reason),
}

impl ClosedConnections {
    /// Time of the next `expire_closed`.
    pub(super) fn deadline(&self, now: Instant) -> Option<Instant> {
        if self.removals.is_empty() { self.reviews.first().map(|(at, _)| *at) } else { Some(now) }
    }

    /// Keeps the instances of a client listed while it moves to another node.
    pub(super) fn await_move(&mut self, context: &Context, id: ConnectionId, is_slow: bool) {
        self.moving.insert(id, Move { closed_at: context.time.activity().instant, is_slow });
        self.begin_removal(id, RemovalScope::Superseded);
        self.review_move(context, id);
    }

    /// `None` unless the client of this connection is on its way.
    pub(super) fn case_of(&self, context: &Context, id: ConnectionId) -> Option<Case> {
        let Move { closed_at, is_slow } = *self.moving.get(&id)?;
        let storm_until = context.time.on_real_clock(self.arrivals.keeps_until(closed_at));
        Some(Case::Moving {
            closed_at: context.time.on_real_clock(closed_at),
            is_slow,
            storm_until,
        })
    }

    fn review_move(&mut self, context: &Context, id: ConnectionId) {
        if let Some(listing) = self.case_of(context, id).and_then(|case| decide(context, case)) {
            self.reviews.insert((context.time.on_activity_clock(listing.until), id));
        } else {
            self.moving.remove(&id);
            self.begin_removal(id, RemovalScope::All(Reason::Lost));
        }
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
}

impl Ephemeral {
    /// Removes the instances of clients that did not arrive in time.
    pub(crate) fn expire_closed(&mut self, context: &mut Context) {
        while let Some((at, id)) = self.closed.reviews.first().copied()
            && at <= context.time.activity().instant
        {
            self.closed.reviews.pop_first();
            self.closed.review_move(context, id);
        }
        self.remove_closed(context);
    }

    /// Removes registrations of closed connections, as far as the budget allows.
    pub(super) fn remove_closed(&mut self, context: &mut Context) {
        while context.budget.has_room()
            && let Some(removal) = self.closed.removals.pop_front()
        {
            self.remove_piece(context, removal);
        }
    }

    fn remove_piece(&mut self, context: &mut Context, Removal { id, scope, after }: Removal) {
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
        for key in keys.into_iter().map(RegistrationKey::from) {
            match scope {
                RemovalScope::All(reason) => {
                    self.remove_predecessors(context, &key, Reason::Replaced);
                    self.remove(context, key, reason);
                }
                RemovalScope::Superseded if self.is_superseded(&key) => {
                    self.remove(context, key, Reason::Replaced);
                }
                RemovalScope::Superseded => self.reuse.note_moving(&key),
            }
        }
    }

    /// The registrations of moving clients at an address that are older than this incarnation.
    pub(super) fn moving_before(
        &self,
        key: &RegistrationKey,
        until: Incarnation,
    ) -> Vec<RegistrationKey> {
        if self.closed.moving.is_empty() {
            return Vec::new();
        }
        self.at_address(&key.service, &key.address)
            .filter(|(other, entry)| {
                entry.version.incarnation < until && self.is_closed_here(other, entry)
            })
            .map(|(other, _)| other.clone())
            .collect()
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

    /// Registrations of closed connections at the same address that a newer registration has
    /// replaced.
    pub(super) fn closed_superseded_by(&self, key: &RegistrationKey) -> Vec<RegistrationKey> {
        if self.closed.moving.is_empty() {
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
}
