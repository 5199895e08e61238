//! Registrations in the order of their clients.

use super::key::{ClientOrderedKey, RegistrationKey};
use crate::{ClientId, service_ref::ServiceRef};
use plane::Usage;
use std::{collections::BTreeSet, ops::Bound, sync::Arc};

/// Keys of all registrations, ordered by client.
#[derive(Debug, Default)]
pub(crate) struct ClientIndex {
    keys: BTreeSet<ClientOrderedKey>,
    http_clients_count: usize,
    /// Expired orphans. They use no quota: they stay for minutes, and would keep out the clients that return late.
    hidden: BTreeSet<RegistrationKey>,
    /// Number of the other registrations in each namespace.
    pub(crate) usage: Usage,
}

impl ClientIndex {
    /// Adds or removes a registration. Returns whether the index changed.
    pub(super) fn update(&mut self, key: &RegistrationKey, exists: bool) -> bool {
        let ordered = ClientOrderedKey::from(key.clone());
        let changed = if exists { self.keys.insert(ordered) } else { self.keys.remove(&ordered) };
        match (changed, exists) {
            (true, true) => self.usage.add(&key.service.namespace, 1),
            (true, false) => self.usage.remove(&key.service.namespace, 1),
            (false, _) => {}
        }
        if changed && matches!(&*key.client, ClientId::Address { .. }) {
            let count = self.of_client(&key.client, None).take(2).count();
            let is_first = exists && count == 1;
            let was_last = !exists && count == 0;
            self.http_clients_count =
                self.http_clients_count + usize::from(is_first) - usize::from(was_last);
        }
        changed
    }

    /// Releases the quota of a registration that is in the index.
    pub(super) fn hide(&mut self, key: &RegistrationKey) {
        if self.hidden.insert(key.clone()) {
            self.usage.remove(&key.service.namespace, 1);
        }
    }

    /// Undoes `hide`. Must precede every other change of a registration.
    pub(super) fn unhide(&mut self, key: &RegistrationKey) {
        if self.hidden.remove(key) {
            self.usage.add(&key.service.namespace, 1);
        }
    }

    #[cfg(test)]
    pub(crate) fn keys(&self) -> &BTreeSet<ClientOrderedKey> {
        &self.keys
    }

    /// Number of HTTP clients with registrations.
    pub(crate) fn http_clients_count(&self) -> usize {
        self.http_clients_count
    }

    /// Registrations of this client and of all clients that sort after it.
    pub(crate) fn starting_at(
        &self,
        client: &Arc<ClientId>,
    ) -> impl Iterator<Item = &ClientOrderedKey> {
        self.keys.range(ClientOrderedKey::first_of(client.clone())..)
    }

    /// Registrations of a client, after the given one or from the first.
    pub(crate) fn of_client(
        &self,
        client: &Arc<ClientId>,
        after: Option<&ClientOrderedKey>,
    ) -> impl Iterator<Item = &ClientOrderedKey> {
        let first = ClientOrderedKey::first_of(client.clone());
        let from = after.map_or(Bound::Included(&first), Bound::Excluded);
        let keys = self.keys.range((from, Bound::Unbounded));
        keys.take_while(move |key| key.is_of(client))
    }

    /// Registrations of a client in a service.
    pub(crate) fn in_service(
        &self,
        client: &Arc<ClientId>,
        service: &ServiceRef,
    ) -> impl Iterator<Item = &ClientOrderedKey> {
        let first = ClientOrderedKey::first_in(client.clone(), service.clone());
        self.keys.range(first..).take_while(move |key| key.is_in(client, service))
    }

    /// All registrations of a client in a service.
    pub(crate) fn registrations_in(
        &self,
        client: &Arc<ClientId>,
        service: &ServiceRef,
    ) -> Vec<RegistrationKey> {
        self.in_service(client, service).cloned().map(RegistrationKey::from).collect()
    }
}
