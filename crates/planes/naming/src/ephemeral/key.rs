//! A registration: one client's statement that an instance exists in a service. Distro replicates
//! it as a record.

use crate::{ClientId, InstanceAddress, ServiceKey, service_ref::ServiceRef};
use base::{ConnectionId, HybridTime, NodeId};
use serde::{Deserialize, Serialize};
use std::{
    cmp::Ordering,
    sync::{Arc, LazyLock},
};

static FIRST_SERVICE: LazyLock<ServiceRef> =
    LazyLock::new(|| ServiceKey { namespace: "".into(), group: "".into(), name: "".into() }.into());

/// Identifies a registration. Keys are ordered by service, then by address, then by client.
///
/// The parts are shared between keys. So a key is small, and comparing pointers is usually enough
/// to compare two keys.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct RegistrationKey {
    pub(crate) service: ServiceRef,
    pub(crate) address: Arc<InstanceAddress>,
    pub(crate) client: Arc<ClientId>,
}

fn compare<T: Ord>(a: &Arc<T>, b: &Arc<T>) -> Ordering {
    if Arc::ptr_eq(a, b) { Ordering::Equal } else { a.cmp(b) }
}

impl Ord for RegistrationKey {
    fn cmp(&self, other: &Self) -> Ordering {
        match self.service.cmp(&other.service) {
            Ordering::Equal => self.cmp_in_service(other),
            order => order,
        }
    }
}

impl PartialOrd for RegistrationKey {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for RegistrationKey {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other).is_eq()
    }
}

impl Eq for RegistrationKey {}

impl RegistrationKey {
    /// Compares two keys of one service. It is not inlined, because most comparisons in a map
    /// search are decided by the service and never get here.
    #[inline(never)]
    fn cmp_in_service(&self, other: &Self) -> Ordering {
        compare(&self.address, &other.address).then_with(|| compare(&self.client, &other.client))
    }

    /// The smallest of all keys.
    pub(crate) fn first() -> Self {
        Self::first_of(FIRST_SERVICE.clone())
    }

    /// The smallest key of the service.
    pub(crate) fn first_of(service: ServiceRef) -> Self {
        Self::first_at(service, InstanceAddress::first())
    }

    /// The smallest key of the address.
    pub(crate) fn first_at(service: ServiceRef, address: Arc<InstanceAddress>) -> Self {
        static FIRST: LazyLock<Arc<ClientId>> = LazyLock::new(|| {
            let first = ConnectionId { node: NodeId(0), boot: HybridTime(0), counter: 0 };
            Arc::new(ClientId::Connection(first))
        });
        Self { service, address, client: FIRST.clone() }
    }

    pub(crate) fn is_of(&self, service: &ServiceRef) -> bool {
        self.service == *service
    }

    pub(crate) fn is_at(&self, service: &ServiceRef, address: &Arc<InstanceAddress>) -> bool {
        self.is_of(service) && compare(&self.address, address).is_eq()
    }
}

impl distro::Key for RegistrationKey {
    fn bytes(&self, sink: &mut dyn FnMut(&[u8])) {
        let mut text = |text: &str| {
            // The length prefix prevents different keys from producing equal bytes.
            sink(&(text.len() as u32).to_le_bytes());
            sink(text.as_bytes());
        };
        let ServiceKey { namespace, group, name } = &*self.service;
        for part in [namespace, group, name, &self.address.ip, &self.address.cluster_name] {
            text(part);
        }
        sink(&self.address.port.to_le_bytes());
        match &*self.client {
            ClientId::Connection(ConnectionId { node, boot, counter }) => {
                for number in [node.0, boot.0, *counter] {
                    sink(&number.to_le_bytes());
                }
            }
            ClientId::Address { ip, port } => {
                sink(ip.as_bytes());
                sink(&port.to_le_bytes());
            }
        }
    }

    fn is_sibling(&self, other: &Self) -> bool {
        self.is_at(&other.service, &other.address)
    }

    fn connected_node(&self) -> Option<NodeId> {
        match &*self.client {
            ClientId::Connection(id) => Some(id.node),
            ClientId::Address { .. } => None,
        }
    }
}

/// The same key, ordered by client, then by service, then by address.
#[derive(Clone, Debug)]
pub(crate) struct ClientOrderedKey {
    client: Arc<ClientId>,
    service: ServiceRef,
    address: Arc<InstanceAddress>,
}

impl Ord for ClientOrderedKey {
    fn cmp(&self, other: &Self) -> Ordering {
        let Self { client, service, address } = self;
        compare(client, &other.client)
            .then_with(|| service.cmp(&other.service))
            .then_with(|| compare(address, &other.address))
    }
}

impl PartialOrd for ClientOrderedKey {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for ClientOrderedKey {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other).is_eq()
    }
}

impl Eq for ClientOrderedKey {}

impl ClientOrderedKey {
    /// The smallest key of the client.
    pub(crate) fn first_of(client: Arc<ClientId>) -> Self {
        Self { client, service: FIRST_SERVICE.clone(), address: InstanceAddress::first() }
    }

    /// The smallest key of the client in this service.
    pub(crate) fn first_in(client: Arc<ClientId>, service: ServiceRef) -> Self {
        Self { client, service, address: InstanceAddress::first() }
    }

    pub(crate) fn client(&self) -> &ClientId {
        &self.client
    }

    pub(crate) fn service(&self) -> &ServiceRef {
        &self.service
    }

    pub(crate) fn address(&self) -> &Arc<InstanceAddress> {
        &self.address
    }

    pub(crate) fn is_of(&self, client: &Arc<ClientId>) -> bool {
        compare(&self.client, client).is_eq()
    }

    pub(crate) fn is_in(&self, client: &Arc<ClientId>, service: &ServiceRef) -> bool {
        self.is_of(client) && self.service == *service
    }
}

impl From<RegistrationKey> for ClientOrderedKey {
    fn from(RegistrationKey { service, address, client }: RegistrationKey) -> Self {
        Self { client, service, address }
    }
}

impl From<ClientOrderedKey> for RegistrationKey {
    fn from(ClientOrderedKey { client, service, address }: ClientOrderedKey) -> Self {
        Self { service, address, client }
    }
}
