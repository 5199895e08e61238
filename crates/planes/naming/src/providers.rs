//! Clients that provide the instances of a service, for operators.

use crate::{
    ClientId, ClientName, InstanceAddress, Naming, Reply, ServiceKey,
    ephemeral::key::RegistrationKey, limits::CLIENTS_OF_SERVICE_MAX,
};
use base::NodeId;
use std::{collections::BTreeMap, time::Duration};

/// Client that provides an instance.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Provider {
    /// Address of the instance.
    pub address: InstanceAddress,
    /// Client that registered the instance.
    pub client: ClientName,
    /// Node that owns the registration.
    pub owner: NodeId,
    /// Time at which `owner` began to own the registration, in milliseconds since 1970.
    pub since_ms: u64,
    /// Time since the last beat; `None` unless the client uses HTTP and the local node is the owner.
    pub silent: Option<Duration>,
}

impl Naming {
    /// Returns the client of each listed ephemeral instance. If several clients registered the same instance, returns
    /// the client whose registration is shown.
    pub(crate) fn providers(&self, service: &ServiceKey) -> Reply {
        let registrations = self.ephemeral.registrations();
        let first = RegistrationKey::first_of(self.views.shared_key(service));
        let in_service =
            registrations.from(&first).take_while(|(key, _)| key.is_of(&first.service));
        let mut shown = BTreeMap::new();
        for (key, entry) in in_service.filter(|(_, entry)| entry.listed()) {
            let newest = shown.entry(&key.address).or_insert((key, entry));
            if entry.version.incarnation > newest.1.version.incarnation {
                *newest = (key, entry);
            }
        }
        let now = self.context.time.activity().instant;
        let providers = shown.into_values().map(|(key, entry)| Provider {
            address: InstanceAddress::clone(&key.address),
            client: ClientName::from(&*key.client),
            owner: entry.version.incarnation.node,
            since_ms: entry.version.incarnation.at.unix_ms(),
            silent: match *key.client {
                ClientId::Address { .. } if registrations.owns(entry) => {
                    Some(now.since(entry.last_seen))
                }
                ClientId::Address { .. } | ClientId::Connection(_) => None,
            },
        });
        Reply::Providers(providers.take(CLIENTS_OF_SERVICE_MAX).collect())
    }
}
