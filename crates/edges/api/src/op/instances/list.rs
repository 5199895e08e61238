//! GET /v1/services/{name}/instances: returns the instances of a service with their clients, from
//! all nodes. With `at=`, returns them as the nodes listed them at this time, without clients.

mod merged;

use crate::{
    all_nodes,
    op::{no_service, service_right},
    operation::{Context, HttpRequest, Next, Plan, Step, json},
    past,
    problem::Problem,
    stream::empty_service,
};
use access::{Action, Resource};
use api_types::{Instance, ProvidedInstance, ProvidedInstances, Provider, rfc3339};
use base::ConnectionId;
use edge::{ConnectedClient, ask};
use merged::MergedInstances;
use naming::{ClientName, InstanceAddress, ServiceKey, limits::CLIENTS_PER_PAGE};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let name = request.segment(0).to_owned();
    let service = request.params.service(&name)?;
    let at_ms = request.params.time("at")?;
    let right = service_right(Action::Read, &service);
    let own = OwnInstances { service, at_ms, providers: Vec::new() };
    let all_nodes = request.all_nodes();
    Ok(Plan::new(right, |cx| match all_nodes.filter(|_| has_other_nodes(cx)) {
        Some(uri) => all_nodes::read_merged(cx, uri, |_, merged: MergedInstances| json(&merged)),
        None => own.run(cx),
    }))
}

fn has_other_nodes(cx: &Context<'_>) -> bool {
    cx.views.cluster().is_none_or(|cluster| cluster.members.iter().any(|it| !it.is_self))
}

/// Instances that this node lists.
#[derive(Debug)]
struct OwnInstances {
    service: ServiceKey,
    at_ms: Option<u64>,
    providers: Vec<naming::Provider>,
}

impl OwnInstances {
    fn run(mut self, cx: &Context<'_>) -> Next {
        // A past state is returned without clients, because past clients are not stored.
        if self.at_ms.is_some() {
            return self.respond(cx, &[]);
        }
        let after = self.providers.last().map(|provider| provider.address.clone());
        let request = ask::naming::Providers { service: self.service.clone(), after };
        Step::ask(request, move |cx, page| {
            let is_last = page.len() < CLIENTS_PER_PAGE;
            self.providers.extend(page);
            if is_last { self.find_clients(cx) } else { self.run(cx) }
        })
    }

    fn find_clients(self, cx: &Context<'_>) -> Next {
        let connections = self.providers.iter().filter_map(connection_of);
        let ids: BTreeSet<_> =
            connections.filter(|id| id.node == cx.facts.connection.node).collect();
        if ids.is_empty() {
            return self.respond(cx, &[]);
        }
        Step::ask(ask::host::FindClients { ids }, move |cx, clients| self.respond(cx, &clients))
    }

    fn respond(&self, cx: &Context<'_>, clients: &[ConnectedClient]) -> Next {
        let view = past::service(cx, &self.service, self.at_ms)?;
        // For a past time, an unknown service yields an empty list instead of an error, because
        // another node may have listed the service then.
        let view = view.or_else(|| self.at_ms.map(|_| empty_service(&self.service)));
        let view = view.ok_or_else(|| no_service(&self.service))?;
        let clients: BTreeMap<ConnectionId, &ConnectedClient> =
            clients.iter().map(|client| (client.connection, client)).collect();
        let (names, node) = (cx.names(), cx.node_name());
        let shows_users =
            cx.views.access().allows(cx.principal, Action::Read, &Resource::Accounts).is_ok();
        let by_http = cx.views.http_registrations(Some(&self.service)).into_iter();
        let http_users: BTreeMap<_, _> =
            by_http.map(|it| ((it.ip, it.port), Arc::from(it.users.join(", ")))).collect();
        let user = |provider: &naming::Provider| match provider.client {
            _ if !shows_users => None,
            ClientName::Connection(id) => Some(clients.get(&id)?.users.join(", ").into())
                .filter(|it: &Arc<str>| !it.is_empty()),
            ClientName::Address { .. } => {
                http_users.get(&(provider.address.ip.clone(), provider.address.port)).cloned()
            }
            ClientName::Persistent { .. } => None,
        };
        // Both lists are sorted by address, but either may have changed since the other was read.
        let mut providers = self.providers.iter().peekable();
        let items = view.instances.iter().map(|instance| {
            let address = InstanceAddress::of(instance);
            while providers.next_if(|it| it.address < address).is_some() {}
            let provider = providers.next_if(|it| it.address == address);
            ProvidedInstance {
                instance: Instance::from(&**instance),
                listed_by: vec![node.clone()],
                provider: provider.map(|it| describe(cx, &names, it, &clients, user(it))),
            }
        });
        json(&ProvidedInstances { items: items.collect(), silent: Vec::new() })
    }
}

fn connection_of(provider: &naming::Provider) -> Option<ConnectionId> {
    match provider.client {
        ClientName::Connection(id) => Some(id),
        ClientName::Address { .. } | ClientName::Persistent { .. } => None,
    }
}

fn describe(
    cx: &Context<'_>,
    names: &membership::Names,
    provider: &naming::Provider,
    clients: &BTreeMap<ConnectionId, &ConnectedClient>,
    user: Option<Arc<str>>,
) -> Provider {
    let connection = connection_of(provider);
    let client = connection.and_then(|id| clients.get(&id));
    let last_beat =
        provider.silent.map(|silent| cx.now.unix_ms.saturating_sub(silent.as_millis() as u64));
    Provider {
        owner: names.of(provider.owner),
        since: rfc3339(provider.since_ms.min(cx.now.unix_ms)),
        connection: connection.map(|id| id.to_string()),
        sdk: client.map(|client| Arc::clone(&client.agent)),
        application: client.map(|client| Arc::clone(&client.application)),
        last_beat_at: last_beat.map(rfc3339),
        user,
    }
}
