//! Tracks the local connections that have requested `EndWithConnection`. Their leases end when they
//! close.

use base::ConnectionId;
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

/// Lock keys of the leases of each tracked connection. After a snapshot, a listed lease may belong
/// to another connection.
#[derive(Clone, Debug, Default)]
pub(crate) struct Connections(BTreeMap<ConnectionId, BTreeSet<Arc<str>>>);

impl Connections {
    pub(crate) fn insert(&mut self, connection: ConnectionId) {
        self.0.entry(connection).or_default();
    }

    /// Forgets a connection, and returns the keys of its leases.
    pub(crate) fn remove(&mut self, connection: ConnectionId) -> BTreeSet<Arc<str>> {
        self.0.remove(&connection).unwrap_or_default()
    }

    /// Records a lease of a connection. Does nothing if the connection is not tracked.
    pub(crate) fn add_lease(&mut self, connection: ConnectionId, key: &Arc<str>) {
        if let Some(keys) = self.0.get_mut(&connection) {
            keys.insert(Arc::clone(key));
        }
    }

    pub(crate) fn remove_lease(&mut self, connection: ConnectionId, key: &str) {
        if let Some(keys) = self.0.get_mut(&connection) {
            keys.remove(key);
        }
    }
}
