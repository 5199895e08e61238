//! Routes that merge the responses of all nodes.
//!
//! The node that receives such a request forwards it to all nodes, including itself. Each node
//! answers from its own state, as for a request with `node=`.

use crate::{
    names,
    operation::{Api, Context, HttpRequest, Next, Plan, Step, json, relay},
};
use access::Principal;
use base::{LogIndex, NodeId};
use edge::{
    Compute, NodeRead, NodeResponse, QuotaOwner, Right, Then, Views,
    ask::{self, Gathered},
};
use serde::{Serialize, de::DeserializeOwned};
use std::sync::Arc;

/// Responses with a greater total size are merged on a worker thread, so that other connections do
/// not wait.
const INLINE_BYTES_MAX: usize = 1 << 20;

/// Response that can be merged from the responses of all nodes.
pub(crate) trait Merge:
    Serialize + DeserializeOwned + Clone + Send + Sync + 'static
{
    /// Whether the response is complete without the nodes that have stopped in order. These have no
    /// clients, for example.
    const SKIPS_STOPPED_NODES: bool = false;

    /// Merges the responses, which are in the order of the nodes. The `silent` nodes did not
    /// answer.
    fn merge(parts: Vec<Self>, silent: Vec<String>) -> Self;
}

/// Responses by node.
pub(crate) type Responses = Gathered<Vec<(NodeId, NodeResponse)>>;

/// Plan of a route that merges the responses of all nodes. `own` is the part of one node.
pub(crate) fn plan<T: Merge>(
    request: &HttpRequest,
    right: Right,
    own: impl FnOnce(&Context<'_>) -> Next + Send + 'static,
) -> Plan {
    match request.all_nodes() {
        Some(uri) => Plan::new(right, |cx| read_merged(cx, uri, |_, merged: T| json(&merged))),
        None => Plan::new(right, own),
    }
}

/// Passes a read to all nodes. `uri` is its path and query.
pub(crate) fn read(cx: &Context<'_>, uri: Arc<str>, then: impl Then<Api, Responses>) -> Next {
    Step::ask(request(cx.principal, cx.quota_owner(), uri), then)
}

/// Like `read`, with the responses merged. If this node answers with a problem, the client receives
/// it.
pub(crate) fn read_merged<T: Merge>(
    cx: &Context<'_>,
    uri: Arc<str>,
    then: impl Then<Api, T>,
) -> Next {
    read(cx, uri, |cx, responses| {
        let own = cx.facts.connection.node;
        let bytes: usize = responses.found.iter().map(|(_, response)| response.body.len()).sum();
        if bytes <= INLINE_BYTES_MAX {
            return merge(cx.views, own, responses).map_or_else(relay, |merged| then(cx, merged));
        }
        let job = Compute::new(move |views| merge::<T>(views, own, responses.clone()));
        Step::ask(job, |cx, merged| merged.map_or_else(relay, |merged| then(cx, merged)))
    })
}

pub(crate) fn request(principal: &Principal, by: QuotaOwner, uri: Arc<str>) -> ask::Read {
    let read = NodeRead { uri, principal: principal.clone(), seen: LogIndex(0), address: None };
    ask::Read { by, from: None, read }
}

/// Merges the responses of all nodes. For the error, see [`parse`].
pub(crate) fn merge<T: Merge>(
    views: &dyn Views,
    own: NodeId,
    mut responses: Responses,
) -> Result<T, NodeResponse> {
    if !T::SKIPS_STOPPED_NODES {
        note_stopped_nodes(views, &mut responses);
    }
    let (parts, silent) = parse(views, own, responses)?;
    Ok(T::merge(parts.into_iter().map(|(_, part)| part).collect(), silent))
}

/// Parsed responses by node, and the names of the nodes that have sent none.
type Parts<T> = (Vec<(NodeId, T)>, Vec<String>);

/// Parses the responses of all nodes. If this node answered with a problem, such as an unknown
/// service, returns that response as the error. Status 410 is an exception: it means that this node
/// no longer stores the state at the requested time. The responses of the other nodes are then
/// returned, if there are any.
pub(crate) fn parse<T: DeserializeOwned>(
    views: &dyn Views,
    own: NodeId,
    Gathered { found: responses, mut silent }: Responses,
) -> Result<Parts<T>, NodeResponse> {
    let (mut parts, mut too_old) = (Vec::new(), None);
    for (node, response) in responses {
        match serde_json::from_str(&response.body) {
            Ok(part) if response.status == 200 => parts.push((node, part)),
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
    silent.sort_unstable();
    silent.dedup();
    Ok((parts, names::of_nodes(views).of_all(&silent)))
}

/// Counts the [`stopped_nodes`] as silent, unless they have answered.
pub(crate) fn note_stopped_nodes(views: &dyn Views, Gathered { found, silent }: &mut Responses) {
    silent.extend(stopped_nodes(views).filter(|node| found.iter().all(|(it, _)| it != node)));
}

/// Other members that have stopped in order. A read of all nodes does not ask them, so its reply
/// does not call them silent.
pub(crate) fn stopped_nodes(views: &dyn Views) -> impl Iterator<Item = NodeId> + use<> {
    let members = views.cluster().map(|view| view.members.clone()).unwrap_or_default();
    let stopped =
        members.into_iter().filter(|it| !it.is_self && it.state == membership::State::Left);
    stopped.map(|member| member.node)
}
