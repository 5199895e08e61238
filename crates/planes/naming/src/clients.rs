//! Lists of clients for operators: all clients, their registrations and subscriptions, and the
//! clients of a service.
//!
//! Lists that grow with the registry are returned in pages. A request contains the last entry of
//! the previous page.

use crate::{
    ClientId, InstanceAddress, Naming, Refusal, Reply, ServiceKey, Subscriber,
    ephemeral::key::{ClientOrderedKey, RegistrationKey},
    limits::{CLIENTS_OF_SERVICE_MAX, CLIENTS_PER_PAGE},
};
use base::ConnectionId;
use std::{ops::Bound, sync::Arc};

/// Identifies a client of any kind. Connections come first, then HTTP clients, then the clients of
/// persistent instances.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ClientName {
    /// A gRPC connection, or a subscriber by UDP.
    Connection(ConnectionId),
    /// An HTTP client, whose instance is kept alive by beats.
    Address {
        /// Address of the instance.
        ip: Arc<str>,
        /// Port of the instance.
        port: u16,
    },
    /// The client of a persistent instance.
    Persistent {
        /// Address of the instance.
        ip: Arc<str>,
        /// Port of the instance.
        port: u16,
    },
}

impl From<&ClientId> for ClientName {
    fn from(client: &ClientId) -> Self {
        match client {
            ClientId::Connection(id) => Self::Connection(*id),
            ClientId::Address { ip, port } => Self::Address { ip: ip.clone(), port: *port },
        }
    }
}

impl Naming {
    /// Returns a page of all clients after `after`.
    pub(crate) fn clients(&self, after: Option<ClientName>) -> Reply {
        let mut clients = Vec::new();
        if matches!(after, None | Some(ClientName::Connection(_))) {
            let last = match &after {
                Some(ClientName::Connection(id)) => Some(*id),
                Some(_) | None => None,
            };
            let connections = self.ephemeral.connections_after(last).take(CLIENTS_PER_PAGE);
            clients.extend(connections.map(ClientName::Connection));
        }
        if !matches!(after, Some(ClientName::Persistent { .. })) {
            self.add_http_clients(&mut clients, after.as_ref());
        }
        let last = match after {
            Some(ClientName::Persistent { ip, port }) => Bound::Excluded((ip, port)),
            Some(ClientName::Connection(_) | ClientName::Address { .. }) | None => Bound::Unbounded,
        };
        let room = CLIENTS_PER_PAGE - clients.len();
        let persistent = self.replicated.state().clients_after(last).take(room);
        clients.extend(
            persistent.map(|(ip, port)| ClientName::Persistent { ip: ip.clone(), port: *port }),
        );
        let more = clients.len() == CLIENTS_PER_PAGE;
        Reply::Clients { clients, more }
    }

    /// Adds HTTP clients after `after` until the page is full.
    fn add_http_clients(&self, clients: &mut Vec<ClientName>, after: Option<&ClientName>) {
        let (ip, port) = match after {
            Some(ClientName::Address { ip, port }) => (ip.clone(), *port),
            Some(_) | None => ("".into(), 0),
        };
        let first = Arc::new(ClientId::Address { ip, port });
        for key in self.ephemeral.by_client().starting_at(&first) {
            if clients.len() == CLIENTS_PER_PAGE {
                return;
            }
            let client = ClientName::from(key.client());
            if clients.last() != Some(&client) && after != Some(&client) {
                clients.push(client);
            }
        }
    }

    /// Returns a page of a client's registrations, in the services after `after`.
    pub(crate) fn published_by(
        &self,
        client: &ClientName,
        after: Option<ServiceKey>,
    ) -> Result<Reply, Refusal> {
        if !self.knows(client) {
            return Err(Refusal::NoSuchClient);
        }
        let (registrations, last) = match client {
            ClientName::Connection(id) => {
                self.registrations_after(ClientId::Connection(*id), after.as_ref())
            }
            ClientName::Address { ip, port } => {
                let client = ClientId::Address { ip: ip.clone(), port: *port };
                self.registrations_after(client, after.as_ref())
            }
            ClientName::Persistent { ip, port } => {
                let state = self.replicated.state();
                let services = state.services_after(after.as_ref()).take(CLIENTS_PER_PAGE);
                let (mut registrations, mut last, mut count) = (Vec::new(), None, 0);
                for (service, state) in services {
                    count += 1;
                    last = Some(service.clone());
                    let address = state.of_client(ip, *port).map(|(address, _)| address.clone());
                    registrations.extend(address.map(|address| (service.clone(), address)));
                }
                (registrations, last.filter(|_| count == CLIENTS_PER_PAGE))
            }
        };
        Ok(Reply::Published { registrations, last })
    }

    /// Returns a page of a client's registrations. A service is never split across pages. Pages
    /// still stay small, because a connection has a limited number of instances and an HTTP client
    /// has one per service.
    fn registrations_after(
        &self,
        client: ClientId,
        after: Option<&ServiceKey>,
    ) -> (Vec<(ServiceKey, InstanceAddress)>, Option<ServiceKey>) {
        let client = Arc::new(client);
        let first =
            after.map(|service| ClientOrderedKey::first_in(client.clone(), service.clone().into()));
        let mut registrations = Vec::new();
        let mut last: Option<&ServiceKey> = None;
        for key in self.ephemeral.by_client().of_client(&client, first.as_ref()) {
            let service = &**key.service();
            if after == Some(service) {
                continue;
            }
            if registrations.len() >= CLIENTS_PER_PAGE && last != Some(service) {
                return (registrations, last.cloned());
            }
            last = Some(service);
            registrations.push((service.clone(), InstanceAddress::clone(key.address())));
        }
        (registrations, None)
    }

    /// Returns the services that a client subscribes to, each with the description that the client
    /// sent.
    pub(crate) fn subscribed_by(&self, client: &ClientName) -> Result<Reply, Refusal> {
        if !self.knows(client) {
            return Err(Refusal::NoSuchClient);
        }
        let subscriptions = match client {
            ClientName::Connection(id) => {
                let subscriptions = self.views.subscriptions_of(*id);
                let owned = subscriptions.map(|(service, subscriber)| {
                    (ServiceKey::clone(service), Subscriber::clone(subscriber))
                });
                owned.collect()
            }
            ClientName::Address { .. } | ClientName::Persistent { .. } => Vec::new(),
        };
        Ok(Reply::SubscribedBy(subscriptions))
    }

    /// Returns the clients with instances in a service, and their addresses.
    pub(crate) fn publishers_of(&self, service: &ServiceKey) -> Reply {
        let first = RegistrationKey::first_of(self.views.shared_key(service));
        let listed = self.ephemeral.in_service_from(first).filter(|(_, entry)| entry.listed());
        let ephemeral = listed.map(|(key, _)| publisher(key));
        let state = self.replicated.state().get(service).into_iter();
        let persistent = state.flat_map(|state| state.instances.keys()).map(persistent_publisher);
        Reply::Publishers(ephemeral.chain(persistent).take(CLIENTS_OF_SERVICE_MAX).collect())
    }

    pub(crate) fn responsible_for(&self, client: &ClientId) -> Reply {
        let nodes = &self.context.nodes;
        Reply::Responsible(nodes.responsible_peer(client).unwrap_or(nodes.this))
    }

    fn knows(&self, client: &ClientName) -> bool {
        match client {
            ClientName::Connection(id) => self.ephemeral.is_open(*id),
            ClientName::Address { ip, port } => {
                let client = Arc::new(ClientId::Address { ip: ip.clone(), port: *port });
                self.ephemeral.by_client().of_client(&client, None).next().is_some()
            }
            ClientName::Persistent { ip, port } => self.replicated.state().has_client(ip, *port),
        }
    }
}

fn publisher(key: &RegistrationKey) -> (ClientName, InstanceAddress) {
    (ClientName::from(&*key.client), InstanceAddress::clone(&key.address))
}

fn persistent_publisher(address: &InstanceAddress) -> (ClientName, InstanceAddress) {
    (ClientName::Persistent { ip: address.ip.clone(), port: address.port }, address.clone())
}
