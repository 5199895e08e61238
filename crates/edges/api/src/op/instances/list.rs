//! GET /v1/services/{name}/instances: returns the instances of a service with their clients, from
//! all nodes. With `at=`, returns them as the nodes listed them at this time, without clients.

mod item;
mod merged;
mod own;

use crate::{
    all_nodes,
    op::{no_service, service_right},
    operation::{Context, HttpRequest, Next, Plan, Step, json},
    past,
    problem::Problem,
    stream::empty_service,
};
use access::Action;
use base::ConnectionId;
use edge::{ConnectedClient, ask};
use merged::MergedInstances;
use naming::{ClientName, ServiceKey, limits::CLIENTS_PER_PAGE};
use own::OwnList;
use std::collections::BTreeSet;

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
        json(&OwnList::new(cx, &view, &self.providers, clients))
    }
}

fn connection_of(provider: &naming::Provider) -> Option<ConnectionId> {
    match provider.client {
        ClientName::Connection(id) => Some(id),
        ClientName::Address { .. } | ClientName::Persistent { .. } => None,
    }
}
