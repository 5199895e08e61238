//! Writes the list of this node straight from its view, without a copy of each instance.

use super::connection_of;
use crate::operation::Context;
use access::{Action, Resource};
use api_types::rfc3339;
use base::ConnectionId;
use edge::ConnectedClient;
use naming::{ClientName, Instance, InstanceAddress, Provider, ServiceView};
use serde::{Serialize, Serializer};
use std::{borrow::Cow, collections::BTreeMap, sync::Arc};

type Item<'a> = super::item::Item<Cow<'a, str>, &'a BTreeMap<Arc<str>, Arc<str>>, [&'a str; 1]>;

/// Has the JSON of [`api_types::ProvidedInstances`].
#[derive(Serialize)]
pub(super) struct OwnList<'a> {
    items: Items<'a>,
    silent: Vec<String>,
}

struct Items<'a> {
    view: &'a ServiceView,
    providers: &'a [Provider],
    connections: BTreeMap<ConnectionId, Connection<'a>>,
    /// The users of HTTP clients, by IP and port of the instance. Empty unless the reader may see
    /// users.
    http_users: BTreeMap<(Arc<str>, u16), String>,
    names: membership::Names,
    node: String,
    now_ms: u64,
}

/// A connection to this node.
struct Connection<'a> {
    id: String,
    client: &'a ConnectedClient,
    /// `None` unless the reader may see users.
    user: Option<String>,
}

impl<'a> OwnList<'a> {
    pub(super) fn new(
        cx: &Context<'_>,
        view: &'a ServiceView,
        providers: &'a [Provider],
        clients: &'a [ConnectedClient],
    ) -> Self {
        let shows_users =
            cx.views.access().allows(cx.principal, Action::Read, &Resource::Accounts).is_ok();
        let connections = clients.iter().map(|client| {
            let user = shows_users.then(|| client.users.join(", ")).filter(|it| !it.is_empty());
            (client.connection, Connection { id: client.connection.to_string(), client, user })
        });
        let by_http = shows_users.then(|| cx.views.http_registrations(Some(&view.key)));
        let by_http = by_http.into_iter().flatten();
        let items = Items {
            view,
            providers,
            connections: connections.collect(),
            http_users: by_http.map(|it| ((it.ip, it.port), it.users.join(", "))).collect(),
            names: cx.names(),
            node: cx.node_name(),
            now_ms: cx.now.unix_ms,
        };
        Self { items, silent: Vec::new() }
    }
}

impl Serialize for Items<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        // Both lists are sorted by address, but either may have changed since the other was read.
        let mut providers = self.providers.iter().peekable();
        serializer.collect_seq(self.view.instances.iter().map(|instance| {
            let address = InstanceAddress::of(instance);
            while providers.next_if(|it| it.address < address).is_some() {}
            self.item(instance, providers.next_if(|it| it.address == address))
        }))
    }
}

impl Items<'_> {
    fn item<'a>(&'a self, instance: &'a Instance, provider: Option<&Provider>) -> Item<'a> {
        let id = provider.and_then(connection_of);
        let connection = id.and_then(|id| self.connections.get(&id));
        let user = match provider {
            Some(Provider { client: ClientName::Address { .. }, address, .. }) => {
                self.http_users.get(&(Arc::clone(&address.ip), address.port))
            }
            _ => connection.and_then(|it| it.user.as_ref()),
        };
        let silent = provider.and_then(|it| it.silent);
        let last_beat = silent.map(|it| self.now_ms.saturating_sub(it.as_millis() as u64));
        Item {
            ip: Cow::Borrowed(&*instance.ip),
            port: instance.port,
            cluster: Cow::Borrowed(&*instance.cluster_name),
            weight: instance.weight,
            healthy: instance.healthy,
            fallback: false,
            enabled: instance.enabled,
            ephemeral: instance.ephemeral,
            metadata: &*instance.metadata,
            listed_by: [self.node.as_str()],
            owner: provider.map(|it| match self.names.get(it.owner) {
                Some(name) => Cow::Borrowed(name),
                None => Cow::Owned(self.names.of(it.owner)),
            }),
            since: provider.map(|it| Cow::Owned(rfc3339(it.since_ms.min(self.now_ms)))),
            connection: match connection {
                Some(it) => Some(Cow::Borrowed(it.id.as_str())),
                None => id.map(|id| Cow::Owned(id.to_string())),
            },
            sdk: connection.map(|it| Cow::Borrowed(&*it.client.agent)),
            application: connection.map(|it| Cow::Borrowed(&*it.client.application)),
            last_beat_at: last_beat.map(|it| Cow::Owned(rfc3339(it))),
            user: user.map(|it| Cow::Borrowed(it.as_str())),
        }
    }
}
