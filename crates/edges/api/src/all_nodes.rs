//! Routes that merge the responses of all nodes.
//!
//! The node that receives such a request forwards it to all nodes, including itself. Each node answers from its own
//! state, as for a request with `node=`.

use crate::{
    names,
    operation::{Context, HttpResponse, Next, Operation, unexpected_reply},
    problem::Problem,
};
use access::Principal;
use base::{LogIndex, NodeId};
use edge::{NodeRead, NodeResponse, QuotaOwner, Views};
use serde::{Serialize, de::DeserializeOwned};
use std::{fmt, marker::PhantomData, sync::Arc};

/// Response that can be merged from the responses of all nodes.
pub(crate) trait Merge: Serialize + DeserializeOwned + Send {
    /// Whether the response is complete without the nodes that have stopped in order. These have no clients, for example.
    const SKIPS_STOPPED_NODES: bool = false;

    /// Merges the responses, which are in the order of the nodes. The `silent` nodes did not answer.
    fn merge(parts: Vec<Self>, silent: Vec<String>) -> Self;
}

/// Operation that passes a request to all nodes and merges their responses.
pub(crate) struct AllNodes<T> {
    uri: Arc<str>,
    response: PhantomData<fn() -> T>,
}

impl<T: Merge> AllNodes<T> {
    /// `uri` is the path and query to send to the nodes, as `HttpRequest::all_nodes` returns it.
    pub(crate) fn new(uri: Arc<str>) -> Self {
        Self { uri, response: PhantomData }
    }
}

impl<T> fmt::Debug for AllNodes<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("AllNodes").field("uri", &self.uri).finish()
    }
}

impl<T: Merge> Operation for AllNodes<T> {
    fn resume(&mut self, cx: &Context<'_>, reply: Option<edge::Reply>) -> Result<Next, Problem> {
        match reply {
            None => {
                Ok(Next::Request(request(cx.principal, cx.quota_owner(), Arc::clone(&self.uri))))
            }
            Some(edge::Reply::Responses { responses, silent }) => {
                Ok(match merge::<T>(cx.views, cx.facts.connection.node, responses, silent) {
                    Ok(merged) => HttpResponse::json(&merged),
                    Err(response) => Next::Relay(response),
                })
            }
            other => unexpected_reply(&other),
        }
    }
}

/// Request that forwards a read to all nodes. `merge` handles the reply.
pub(crate) fn request(principal: &Principal, by: QuotaOwner, uri: Arc<str>) -> edge::Request {
    let read = NodeRead { uri, principal: principal.clone(), seen: LogIndex(0) };
    edge::Request::Read { by, from: None, read }
}

/// Merges the responses of all nodes. If this node answered with a problem, such as an unknown
/// service, returns that response as the error. Status 410 is an exception: it means that this node
/// no longer stores the state at the requested time. The responses of the other nodes are then
/// merged, if there are any.
pub(crate) fn merge<T: Merge>(
    views: &dyn Views,
    own: NodeId,
    responses: Vec<(NodeId, NodeResponse)>,
    mut silent: Vec<NodeId>,
) -> Result<T, NodeResponse> {
    let (mut parts, mut too_old) = (Vec::new(), None);
    let answered: Vec<NodeId> = responses.iter().map(|(node, _)| *node).collect();
    for (node, response) in responses {
        match serde_json::from_slice(response.body.as_bytes()) {
            Ok(part) if response.status == 200 => parts.push(part),
            Ok(_) | Err(_) if node == own && response.status == 410 => {
                silent.push(node);
                too_old = Some(response);
            }
            Ok(_) | Err(_) if node == own => return Err(response),
            Ok(_) | Err(_) => silent.push(node),
        }
    }
    if let Some(response) = too_old.filter(|_| parts.is_empty()) {
        return Err(response);
    }
    if !T::SKIPS_STOPPED_NODES {
        silent.extend(stopped_nodes(views).filter(|node| !answered.contains(node)));
    }
    silent.sort_unstable();
    silent.dedup();
    Ok(T::merge(parts, names::of_nodes(views).of_all(&silent)))
}

/// Other members that have stopped in order. A read of all nodes does not ask them, so its reply does not call them silent.
pub(crate) fn stopped_nodes(views: &dyn Views) -> impl Iterator<Item = NodeId> + use<> {
    let members = views.cluster().map(|view| view.members.clone()).unwrap_or_default();
    let stopped =
        members.into_iter().filter(|it| !it.is_self && it.state == membership::State::Left);
    stopped.map(|member| member.node)
}
