//! Clients that provide the instances of a service, for operators.

use crate::{
    ClientId, ClientName, InstanceAddress, Naming, Reply, ServiceKey, ephemeral::KeyedEntry,
    limits::CLIENTS_PER_PAGE,
};
use base::NodeId;
use std::{sync::Arc, time::Duration};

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
    /// Time since the last beat; `None` unless the client uses HTTP and the local node is the
    /// owner.
    pub silent: Option<Duration>,
}

impl Naming {
    /// Returns the clients of a page of listed ephemeral instances. If several clients registered
    /// the same instance, returns the client whose registration is shown.
    pub(crate) fn providers(&self, service: &ServiceKey, after: Option<InstanceAddress>) -> Reply {
        let service = self.views.shared_key(service);
        let after = after.map_or_else(InstanceAddress::first, Arc::new);
        let addresses =
            self.ephemeral.shown_from(&service, after.clone()).skip_while(|(at, _)| *at == after);
        let shown = addresses.filter_map(|(_, shown)| shown).take(CLIENTS_PER_PAGE);
        Reply::Providers(shown.map(|it| self.provider(it)).collect())
    }

    fn provider(&self, (key, entry): KeyedEntry<'_>) -> Provider {
        let sends_beats = matches!(*key.client, ClientId::Address { .. })
            && self.ephemeral.registrations().owns(entry);
        Provider {
            address: InstanceAddress::clone(&key.address),
            client: ClientName::from(&*key.client),
            owner: entry.version.incarnation.node,
            since_ms: entry.version.incarnation.at.unix_ms(),
            silent: sends_beats
                .then(|| self.context.time.activity().instant.since(entry.last_seen)),
        }
    }
}
