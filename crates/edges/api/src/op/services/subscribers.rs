//! GET /v1/services/{name}/subscribers: returns the clients that receive the changes of a service, from all nodes.
//!
//! With `instance=ip:port`, the response also shows on which nodes callers see this instance.

use crate::op::{instances::get::InstanceKey, naming_reply, service_right};
use crate::{
    all_nodes::{AllNodes, Merge},
    operation::{Context, HttpRequest, HttpResponse, Next, Operation, Plan, unexpected_reply},
    past,
    problem::Problem,
};
use access::Action;
use api_types::{NodeList, Subscriber, Subscribers};
use membership::Formation;
use naming::{ServiceKey, SubscribingClients};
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
    Ok(match request.all_nodes() {
        Some(uri) => Plan::new(right, AllNodes::<Subscribers>::new(uri)),
        None => Plan::new(right, OwnSubscribers { service, instance }),
    })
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

/// Subscribers that are connected to this node.
#[derive(Debug)]
struct OwnSubscribers {
    service: ServiceKey,
    /// Instance that the client asks about.
    instance: Option<InstanceKey>,
}

impl OwnSubscribers {
    fn response(&self, cx: &Context<'_>, found: &SubscribingClients) -> Subscribers {
        let node = cx.node_name();
        let SubscribingClients { view, changed_at, count, clients } = found;
        let contains = |instance: &InstanceKey| {
            let listed = view.as_deref().and_then(|view| instance.find_in(view));
            listed.is_some_and(|instance| instance.enabled)
        };
        let list = NodeList {
            node: node.clone(),
            version: *changed_at,
            contains: self.instance.as_ref().map(contains),
            restarted: has_restarted(cx),
        };
        Subscribers {
            count: *count,
            items: clients
                .iter()
                .map(|client| Subscriber::of(&node, *changed_at, client))
                .collect(),
            lists: vec![list],
            silent: Vec::new(),
        }
    }
}

/// Whether this node has restarted so recently that clients of its earlier run may not have connected again.
fn has_restarted(cx: &Context<'_>) -> bool {
    let started_ms = past::own_start_ms(cx.views);
    let is_new = started_ms.is_some_and(|ms| cx.now.unix_ms < ms.saturating_add(RETURN_MS_MAX));
    // A joining node may replace a node that has lost its disk. Then the clients of that node have to connect again, as
    // after a restart.
    let formation = cx.views.cluster().map(|cluster| cluster.formation.clone());
    is_new && (cx.views.server().restarted || matches!(formation, Some(Formation::Joining { .. })))
}

impl Operation for OwnSubscribers {
    fn resume(&mut self, cx: &Context<'_>, reply: Option<edge::Reply>) -> Result<Next, Problem> {
        if reply.is_none() {
            let service = self.service.clone();
            let request = naming::Request::SubscribingClients { service };
            return Ok(Next::Request(edge::Request::Naming(request)));
        }
        match naming_reply(reply)? {
            naming::Reply::SubscribingClients(found) => {
                Ok(HttpResponse::json(&self.response(cx, &found)))
            }
            other => unexpected_reply(&Some(edge::Reply::Naming(other))),
        }
    }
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
