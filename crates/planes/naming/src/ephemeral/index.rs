//! Registrations in the order of their clients.

use super::key::{ClientOrderedKey, RegistrationKey};
use crate::{ClientId, InstanceAddress, service_ref::ServiceRef};
use plane::Usage;
use std::{collections::BTreeMap, ops::Bound, sync::Arc};

/// The properties of a registration by which it is counted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Counted {
    pub(super) bytes: u32,
    /// False for an expired orphan. It uses no quota: it stays for minutes, and would keep out the
    /// clients that return late.
    pub(super) is_listed: bool,
    /// Whether this node owns the registration.
    pub(super) is_owned: bool,
}

/// Keys of all registrations, ordered by client.
#[derive(Debug, Default)]
pub(crate) struct ClientIndex {
    keys: BTreeMap<ClientOrderedKey, Counted>,
    providers_count: usize,
    http_clients_count: usize,
    own_http_clients_count: usize,
    /// Number of listed registrations in each namespace.
    pub(crate) usage: Usage,
    /// Size of these registrations.
    pub(crate) bytes: Usage,
}

impl ClientIndex {
    /// Records the new state of a registration, or its removal. Returns its former state.
    pub(super) fn update(
        &mut self,
        key: &RegistrationKey,
        new: Option<Counted>,
    ) -> Option<Counted> {
        let is_http = matches!(*key.client, ClientId::Address { .. });
        if let Some((_, first)) = self.first_of(&key.client) {
            self.providers_count -= usize::from(first.is_listed);
            self.http_clients_count -= usize::from(is_http);
            self.own_http_clients_count -= usize::from(is_http && first.is_owned);
        }
        let ordered = ClientOrderedKey::from(key.clone());
        let former = match new {
            Some(new) => self.keys.insert(ordered, new),
            None => self.keys.remove(&ordered),
        };
        if let Some((_, first)) = self.first_of(&key.client) {
            self.providers_count += usize::from(first.is_listed);
            self.http_clients_count += usize::from(is_http);
            self.own_http_clients_count += usize::from(is_http && first.is_owned);
        }
        let namespace = &key.service.namespace;
        if let Some(new) = new.filter(|new| new.is_listed) {
            self.usage.add(namespace, 1);
            self.bytes.add(namespace, new.bytes.into());
        }
        if let Some(former) = former.filter(|former| former.is_listed) {
            self.usage.remove(namespace, 1);
            self.bytes.remove(namespace, former.bytes.into());
        }
        former
    }

    /// The first registration of a client, which stands for the client in all counts.
    fn first_of(&self, client: &Arc<ClientId>) -> Option<(&ClientOrderedKey, Counted)> {
        let (key, counted) =
            self.keys.range(ClientOrderedKey::first_of(client.clone())..).next()?;
        key.is_of(client).then_some((key, *counted))
    }

    /// One address of a client, if this node serves it.
    pub(super) fn owned_address(&self, client: &Arc<ClientId>) -> Option<&Arc<InstanceAddress>> {
        self.first_of(client).filter(|(_, first)| first.is_owned).map(|(key, _)| key.address())
    }

    /// Number of clients with listed registrations, on all nodes.
    pub(super) fn providers_count(&self) -> usize {
        self.providers_count
    }

    /// Number of these clients that have a connection.
    pub(super) fn connected_providers_count(&self) -> usize {
        self.providers_count.saturating_sub(self.http_clients_count)
    }

    #[cfg(test)]
    pub(crate) fn keys(&self) -> impl Iterator<Item = &ClientOrderedKey> {
        self.keys.keys()
    }

    /// Number of HTTP clients whose first registration this node owns. So no client counts on two
    /// nodes.
    pub(crate) fn own_http_clients_count(&self) -> usize {
        self.own_http_clients_count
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
        self.keys.range(ClientOrderedKey::first_of(client.clone())..).map(|(key, _)| key)
    }

    /// Registrations of a client, after the given one or from the first.
    pub(crate) fn of_client(
        &self,
        client: &Arc<ClientId>,
        after: Option<&ClientOrderedKey>,
    ) -> impl Iterator<Item = &ClientOrderedKey> {
        let first = ClientOrderedKey::first_of(client.clone());
        let from = after.map_or(Bound::Included(&first), Bound::Excluded);
        let keys = self.keys.range((from, Bound::Unbounded)).map(|(key, _)| key);
        keys.take_while(move |key| key.is_of(client))
    }

    /// Registrations of a client in a service.
    pub(crate) fn in_service(
        &self,
        client: &Arc<ClientId>,
        service: &ServiceRef,
    ) -> impl Iterator<Item = &ClientOrderedKey> {
        let first = ClientOrderedKey::first_in(client.clone(), service.clone());
        self.keys
            .range(first..)
            .map(|(key, _)| key)
            .take_while(move |key| key.is_in(client, service))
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
