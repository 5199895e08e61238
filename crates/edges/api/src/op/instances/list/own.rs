//! Reads the instances that this node lists, and describes their clients.

use super::{merged::Rows, part::Clients};
use crate::{
    op::no_service,
    operation::{Context, Next, Step},
    past,
    stream::empty_service,
};
use access::{Action, Resource};
use api_types::rfc3339;
use base::ConnectionId;
use edge::{ConnectedClient, ask};
use naming::{ClientName, Instance, Provider, ServiceKey, ServiceView, limits::CLIENTS_PER_PAGE};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

/// A read in progress.
pub(super) struct OwnInstances {
    service: ServiceKey,
    at_ms: Option<u64>,
    providers: Vec<Provider>,
}

/// The result of the read.
pub(super) struct Registered {
    pub(super) view: Arc<ServiceView>,
    providers: Vec<Provider>,
    connections: Vec<ConnectedClient>,
}

/// The clients to describe.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Scope {
    All,
    /// Those about which this node knows more than the registry of every node.
    Local,
}

/// The list of this node, with its clients.
pub(super) struct OwnList {
    pub(super) view: Arc<ServiceView>,
    pub(super) clients: Clients,
}

impl OwnList {
    pub(super) fn rows(&self) -> Rows<'_> {
        self.clients.rows(&self.view)
    }
}

impl OwnInstances {
    pub(super) fn new(service: ServiceKey, at_ms: Option<u64>) -> Self {
        Self { service, at_ms, providers: Vec::new() }
    }

    pub(super) fn read(
        mut self,
        cx: &Context<'_>,
        then: impl FnOnce(&Context<'_>, Registered) -> Next + Send + 'static,
    ) -> Next {
        // A past state is returned without clients, because past clients are not stored.
        if self.at_ms.is_some() {
            return self.finish(cx, Vec::new(), then);
        }
        let after = self.providers.last().map(|provider| provider.address.clone());
        let request = ask::naming::Providers { service: self.service.clone(), after };
        Step::ask(request, move |cx, page| {
            let is_last = page.len() < CLIENTS_PER_PAGE;
            self.providers.extend(page);
            if is_last { self.find_connections(cx, then) } else { self.read(cx, then) }
        })
    }

    fn find_connections(
        self,
        cx: &Context<'_>,
        then: impl FnOnce(&Context<'_>, Registered) -> Next + Send + 'static,
    ) -> Next {
        let connections = self.providers.iter().filter_map(connection_of);
        let ids: BTreeSet<_> =
            connections.filter(|id| id.node == cx.facts.connection.node).collect();
        if ids.is_empty() {
            return self.finish(cx, Vec::new(), then);
        }
        Step::ask(ask::host::FindClients { ids }, move |cx, found| self.finish(cx, found, then))
    }

    fn finish(
        self,
        cx: &Context<'_>,
        connections: Vec<ConnectedClient>,
        then: impl FnOnce(&Context<'_>, Registered) -> Next,
    ) -> Next {
        let view = past::service(cx, &self.service, self.at_ms)?;
        // For a past time, an unknown service yields an empty list instead of an error, because
        // another node may have listed the service then.
        let view = view.or_else(|| self.at_ms.map(|_| empty_service(&self.service)));
        let view = view.ok_or_else(|| no_service(&self.service))?;
        then(cx, Registered { view, providers: self.providers, connections })
    }
}

impl Registered {
    pub(super) fn describe(self, cx: &Context<'_>, scope: Scope) -> OwnList {
        let shows_users =
            cx.views.access().allows(cx.principal, Action::Read, &Resource::Accounts).is_ok();
        let by_http = shows_users.then(|| cx.views.http_registrations(Some(&self.view.key)));
        let by_http = by_http.unwrap_or_default();
        let http_users: BTreeMap<_, _> =
            by_http.iter().map(|it| ((&*it.ip, it.port), &it.users)).collect();
        let connections: BTreeMap<_, _> =
            self.connections.iter().map(|it| (it.connection, it)).collect();
        let (names, now_ms) = (cx.names(), cx.now.unix_ms);

        let describe = |provider: &Provider| {
            let id = connection_of(provider);
            let connection = id.and_then(|id| connections.get(&id));
            let users = match id {
                Some(_) => connection.filter(|_| shows_users).map(|it| &it.users),
                None => http_users.get(&(&*provider.address.ip, provider.address.port)).copied(),
            };
            let is_local = provider.owner == cx.facts.connection.node
                || connection.is_some()
                || users.is_some();
            let last_beat = provider.silent.map(|it| now_ms.saturating_sub(it.as_millis() as u64));
            (is_local || scope == Scope::All).then(|| api_types::Provider {
                owner: names.of(provider.owner),
                since: rfc3339(provider.since_ms.min(now_ms)),
                connection: id.map(|id| id.to_string()),
                sdk: connection.map(|it| Arc::clone(&it.agent)),
                application: connection.map(|it| Arc::clone(&it.application)),
                last_beat_at: last_beat.map(rfc3339),
                user: users.filter(|it| !it.is_empty()).map(|it| it.join(", ").into()),
            })
        };
        let providers = self.provider_of_each_instance();
        let runs = providers.chunk_by(|a, b| a.map(facts) == b.map(facts));
        let runs = runs.map(|run| (run.len(), run[0].and_then(describe))).collect();
        OwnList { view: Arc::clone(&self.view), clients: Clients { node: cx.node_name(), runs } }
    }

    fn provider_of_each_instance(&self) -> Vec<Option<&Provider>> {
        // Both lists are sorted by address, but either may have changed since the other was read.
        let mut providers = self.providers.iter().peekable();
        let provider_of = |instance: &Arc<Instance>| {
            let address = (&instance.ip, instance.port, &instance.cluster_name);
            while let Some(&provider) = providers.peek() {
                let at = &provider.address;
                let order = (&at.ip, at.port, &at.cluster_name).cmp(&address);
                if order.is_gt() {
                    break;
                }
                providers.next();
                if order.is_eq() {
                    return Some(provider);
                }
            }
            None
        };
        self.view.instances.iter().map(provider_of).collect()
    }
}

/// Everything but the address, which the instances of one batch have in common.
fn facts(provider: &Provider) -> impl PartialEq + '_ {
    let Provider { address: _, client, owner, since_ms, silent } = provider;
    (client, owner, since_ms, silent)
}

fn connection_of(provider: &Provider) -> Option<ConnectionId> {
    match provider.client {
        ClientName::Connection(id) => Some(id),
        ClientName::Address { .. } | ClientName::Persistent { .. } => None,
    }
}
