//! GET /v1/services/{name}/subscribers: returns the clients that receive the changes of a service,
//! from all nodes.
//!
//! With `instance=ip:port`, the response also shows on which nodes callers see this instance.

use crate::{
    all_nodes::{self, Merge},
    op::{instances::get::InstanceKey, service_right},
    operation::{Context, HttpRequest, Plan, Step, json},
    past,
    problem::Problem,
};
use access::Action;
use api_types::{NodeList, Subscriber, Subscribers};
use edge::ask;
use membership::Formation;
use naming::SubscribingClients;
use std::sync::Arc;

/// Time within which clients reconnect after their node has restarted. Nacos 1.x clients poll at
/// this interval.
const RETURN_MS_MAX: u64 = 10_000;

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let name = request.segment(0).to_owned();
    let service = request.params.service(&name)?;
    let instance = request.params.take("instance");
    let cluster = request.params.take("cluster");
    let instance = instance
        .map(|address| InstanceKey::of(service.clone(), &address, cluster.as_deref()))
        .transpose()?;
    let right = service_right(Action::Read, &service);
    Ok(all_nodes::plan::<Subscribers>(request, right, |_| {
        Step::ask(ask::naming::SubscribingClients { service }, move |cx, found| {
            json(&of_node(cx, instance.as_ref(), &found))
        })
    }))
}

/// Builds the URI that lists the subscribers of a service, from a request about one of the
/// service's instances.
pub(crate) fn subscribers_uri(request: &HttpRequest, instance: &InstanceKey) -> Arc<str> {
    // Takes the path before `/instances/{ip:port}/…`, in which the service name is already
    // percent-encoded.
    let service = request.uri.path().rsplitn(4, '/').last().unwrap_or_default();
    let query = form_urlencoded::Serializer::new(String::new())
        .append_pair("namespace", &instance.service.namespace)
        .append_pair("group", &instance.service.group)
        .append_pair("instance", request.segment(1))
        .append_pair("cluster", &instance.cluster)
        .finish();
    format!("{service}/subscribers?{query}").into()
}

/// Subscribers that are connected to this node. `instance` is the one that the client asks about.
fn of_node(
    cx: &Context<'_>,
    instance: Option<&InstanceKey>,
    found: &SubscribingClients,
) -> Subscribers {
    let node = cx.node_name();
    let SubscribingClients { view, changed_at, count, clients } = found;
    let contains = |instance: &InstanceKey| {
        let listed = view.as_deref().and_then(|view| instance.find_in(view));
        listed.is_some_and(|instance| instance.enabled)
    };
    let list = NodeList {
        node: node.clone(),
        version: *changed_at,
        contains: instance.map(contains),
        restarted: has_restarted(cx),
    };
    Subscribers {
        count: *count,
        items: clients.iter().map(|client| Subscriber::of(&node, *changed_at, client)).collect(),
        lists: vec![list],
        silent: Vec::new(),
    }
}

/// Whether this node has restarted so recently that clients of its earlier run may not have
/// connected again.
fn has_restarted(cx: &Context<'_>) -> bool {
    let started_ms = past::own_start_ms(cx.views);
    let is_new = started_ms.is_some_and(|ms| cx.now.unix_ms < ms.saturating_add(RETURN_MS_MAX));
    // A joining node may replace a node that has lost its disk. Then the clients of that node have
    // to connect again, as after a restart.
    let formation = cx.views.cluster().map(|cluster| cluster.formation.clone());
    is_new && (cx.views.server().restarted || matches!(formation, Some(Formation::Joining { .. })))
}

impl Merge for Subscribers {
    const SKIPS_STOPPED_NODES: bool = true;

    fn merge(parts: Vec<Self>, silent: Vec<String>) -> Self {
        let mut merged = Self { count: 0, items: Vec::new(), lists: Vec::new(), silent };
        for part in parts {
            merged.count += part.count;
            merged.items.extend(part.items);
            merged.lists.extend(part.lists);
        }
        merged
    }
}
