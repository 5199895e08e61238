//! GET /v1/connections: the gRPC connections of all nodes.
//! DELETE /v1/connections/{id}: closes one. Nodes do not forward this request.
//! GET /v1/registrations: the ephemeral instances that a revocation would end.

use crate::{
    all_nodes::{self, Merge},
    operation::{Context, HttpRequest, Plan, Step, json, written},
    problem::Problem,
};
use access::{Action, Change, Permission, Principal, Resource};
use api_types::{Connection, Connections, Registrations, UserInstance, rfc3339};
use base::ConnectionId;
use edge::{ConnectedClient, HttpRegistration, Right, ServiceInstances, ask};
use naming::{InstanceAddress, ServiceKey};
use serde::Serialize;
use std::sync::Arc;

/// Maximum size of the items in one node's answer, which must fit into a message between nodes.
const ITEMS_BYTES_MAX: usize = 512 << 10;
const READ: Right = Right::To(Action::Read, Resource::Accounts);
const ALL_CLIENTS: ask::host::Clients = ask::host::Clients { limit: usize::MAX };

pub(crate) fn list(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let user: Option<Arc<str>> = request.params.take("user").map(Into::into);
    Ok(all_nodes::plan::<Connections>(request, READ, |_| {
        Step::ask(ALL_CLIENTS, move |cx, clients| {
            let selected = clients
                .into_iter()
                .rev()
                .filter(|it| user.as_ref().is_none_or(|user| it.users.contains(user)));
            let selected: Vec<_> = selected.collect();
            let count = selected.len();
            let items = first_items(selected.into_iter().map(|client| describe(cx, client)));
            let omitted = count - items.len();
            json(&Connections { items, omitted, silent: Vec::new() })
        })
    }))
}

fn describe(cx: &Context<'_>, client: ConnectedClient) -> Connection {
    Connection {
        id: client.connection.to_string(),
        node: cx.node_name(),
        address: client.remote.to_string(),
        users: client.users,
        sdk: client.agent,
        application: client.application,
        since: rfc3339(client.since_ms),
        instances: client.instances.iter().map(|it| it.addresses.len()).sum(),
    }
}

pub(crate) fn close(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let unknown =
        || Problem::not_found("there is no such connection", "`trine connection list` lists all");
    let id = request.segment(0).parse::<ConnectionId>();
    Ok(Plan::new(Right::To(Action::Write, Resource::Accounts), move |cx| {
        let id = id.map_err(|()| unknown())?;
        if id.node != cx.facts.connection.node {
            let why = format!("the connection belongs to {}", cx.names().of(id.node));
            return Err(Problem::conflict(
                "nothing was closed",
                why,
                "send the request to that node",
            ));
        }
        Step::ask(ask::host::CloseClient { id }, move |_, was_open| {
            if was_open { written(true) } else { Err(unknown()) }
        })
    }))
}

/// What an administrator is about to revoke.
enum Revoked {
    /// The client's own password.
    Own,
    User(Arc<str>),
    Permissions(Change),
}

impl Revoked {
    fn parse(request: &mut HttpRequest) -> Result<Self, Problem> {
        match ["user", "role", "resource", "action"]
            .map(|name| request.params.take(name).map(Arc::from))
        {
            [None, None, None, None] => Ok(Self::Own),
            [Some(user), None, None, None] => Ok(Self::User(user)),
            [user, Some(role), None, None] => Ok(Self::Permissions(Change::Revoke { user, role })),
            [None, Some(role), Some(resource), Some(action)] => {
                Ok(Self::Permissions(Change::Forbid {
                    role,
                    permission: Permission { resource, action },
                }))
            }
            _ => Err(Problem::invalid(
                "nothing was listed",
                "the parameters name no user, role or permission",
                "send `user`, `role` or both, or `role` with `resource` and `action`",
            )),
        }
    }

    /// Keeps the registrations that would end.
    fn select(self, cx: &Context<'_>, all: &mut Vec<Registered<'_>>) {
        match self {
            Self::Own => {
                all.retain(|it| it.users.iter().any(|user| **user == *cx.principal.name()))
            }
            Self::User(user) => all.retain(|it| it.users.contains(&user)),
            Self::Permissions(change) => {
                let access = &cx.views.access();
                let after = access.preview(change);
                all.retain(|it| is_allowed(access, it) && !is_allowed(&after, it));
            }
        }
    }
}

fn is_allowed(access: &access::View, it: &Registered<'_>) -> bool {
    let service = Resource::Service {
        namespace: it.service.namespace.clone(),
        group: it.service.group.clone(),
        name: it.service.name.clone(),
    };
    it.users
        .iter()
        .any(|user| access.allows(&Principal::User(user.clone()), Action::Write, &service).is_ok())
}

pub(crate) fn registrations(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let revoked = Revoked::parse(request)?;
    let right = if matches!(revoked, Revoked::Own) {
        Right::To(Action::Read, Resource::Server)
    } else {
        READ
    };
    Ok(all_nodes::plan::<Registrations>(request, right, |_| {
        Step::ask(ALL_CLIENTS, |cx, clients| {
            let by_http = cx.views.http_registrations(None);
            let mut all = own_registrations(&by_http, &clients);
            revoked.select(cx, &mut all);
            let items = first_items(all.iter().flat_map(Registered::instances));
            let omitted = all.iter().map(Registered::len).sum::<usize>() - items.len();
            json(&Registrations { items, omitted, silent: Vec::new() })
        })
    }))
}

/// The instances that one client has in one service. A revocation ends all or none of them.
struct Registered<'a> {
    service: &'a ServiceKey,
    users: &'a [Arc<str>],
    addresses: Addresses<'a>,
}

enum Addresses<'a> {
    OfHttp(&'a HttpRegistration),
    OfConnection(ConnectionId, &'a [InstanceAddress]),
}

impl Registered<'_> {
    fn len(&self) -> usize {
        match self.addresses {
            Addresses::OfHttp(_) => 1,
            Addresses::OfConnection(_, addresses) => addresses.len(),
        }
    }

    fn instances(&self) -> impl Iterator<Item = UserInstance> {
        (0..self.len()).map(|place| {
            let (ip, port, connection) = match self.addresses {
                Addresses::OfHttp(it) => (it.ip.clone(), it.port, None),
                Addresses::OfConnection(id, all) => {
                    (all[place].ip.clone(), all[place].port, Some(id.to_string()))
                }
            };
            let ServiceKey { namespace, group, name: service } = self.service.clone();
            let users = self.users.to_vec();
            UserInstance { namespace, group, service, ip, port, users, connection }
        })
    }
}

fn own_registrations<'a>(
    by_http: &'a [HttpRegistration],
    clients: &'a [ConnectedClient],
) -> Vec<Registered<'a>> {
    let mut all = Vec::new();
    for it in by_http {
        let addresses = Addresses::OfHttp(it);
        all.push(Registered { service: &it.service, users: &it.users, addresses });
    }
    for client in clients {
        for ServiceInstances { service, addresses } in client.instances.iter() {
            let addresses = Addresses::OfConnection(client.connection, addresses);
            all.push(Registered { service, users: &client.users, addresses });
        }
    }
    all
}

/// The items that fit into an answer.
fn first_items<T: Serialize>(mut all: impl Iterator<Item = T>) -> Vec<T> {
    let mut items = Vec::new();
    let mut bytes = 0;
    while bytes < ITEMS_BYTES_MAX
        && let Some(item) = all.next()
    {
        bytes += serde_json::to_vec(&item).expect("plain data").len();
        items.push(item);
    }
    items
}

impl Merge for Connections {
    const SKIPS_STOPPED_NODES: bool = true;

    fn merge(parts: Vec<Self>, silent: Vec<String>) -> Self {
        let omitted = parts.iter().map(|part| part.omitted).sum();
        Self { items: parts.into_iter().flat_map(|part| part.items).collect(), omitted, silent }
    }
}

impl Merge for Registrations {
    const SKIPS_STOPPED_NODES: bool = true;

    fn merge(parts: Vec<Self>, silent: Vec<String>) -> Self {
        let omitted = parts.iter().map(|part| part.omitted).sum();
        let mut items: Vec<_> = parts.into_iter().flat_map(|part| part.items).collect();
        // An HTTP client can send its heartbeats to any node.
        items.sort_unstable();
        items.dedup_by(|one, other| one.connection.is_none() && one == other);
        Self { items, omitted, silent }
    }
}
