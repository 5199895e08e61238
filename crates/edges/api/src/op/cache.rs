//! /v1/cache: the caches and their keys. `choice` decides which cache a request is about.
//!
//! Any node accepts reads. It forwards them to the node of a cache without replicas, or else to all
//! nodes. Each node then queries its own stores, and the node that received the request merges the
//! responses of the chosen cache's nodes.

pub(crate) mod backup;
pub(crate) mod choice;
pub(crate) mod delete;
pub(crate) mod explain;
pub(crate) mod hot;
pub(crate) mod key;
pub(crate) mod list;
pub(crate) mod memory;
pub(crate) mod removal;
pub(crate) mod restart;
pub(crate) mod scan;
pub(crate) mod shards;
pub(crate) mod slots;
pub(crate) mod status;
pub(crate) mod stores;
mod text;
mod walk;
pub(crate) mod write;

pub(crate) use list::Cache;

use super::node::node_read;
use crate::{
    all_nodes::{self, Responses},
    auth,
    operation::{Api, Context, HttpRequest, Next, Plan, Step, relay},
    problem::Problem,
};
use base::{LogIndex, NodeId};
use edge::{CacheUse, NodeRead, NodeResponse, Right, Rights, Then, ask::Ask};
use serde::de::DeserializeOwned;
use std::{collections::BTreeSet, sync::Arc};

/// Plan of a read that all stores answer. `request` checks the read, and builds it. `of_node`
/// builds the response of one node from the replies of its stores, and `merge` that for the client
/// from the responses of all nodes.
fn read<T, A: Ask<Answer = Vec<Option<T>>>>(
    http: &HttpRequest,
    right: Right,
    request: impl FnOnce(&Context<'_>) -> Result<A, Problem> + Send + 'static,
    of_node: impl FnOnce(&Context<'_>, StoreReplies<T>) -> Next + Send + 'static,
    merge: impl FnOnce(&Context<'_>, NodeResponses) -> Next + Send + 'static,
) -> Plan {
    let uri = http.all_nodes();
    Plan::new(right, |cx| {
        let request = request(cx)?;
        match (uri, single_owner(cx)) {
            (Some(uri), None) => all_nodes::read(cx, uri, |cx, mut all| {
                let has_answered = |node: &NodeId| all.found.iter().any(|(it, _)| it == node);
                let stopped = all_nodes::stopped_nodes(cx.views);
                all.silent.extend(stopped.filter(|it| !has_answered(it)));
                merge(cx, NodeResponses::new(cx, all)?)
            }),
            (Some(uri), Some(node)) if node != cx.facts.connection.node => {
                read_at(cx, node, uri, move |cx, response| pass_on(cx, node, response))
            }
            _ => Step::ask(request, |cx, replies| of_node(cx, StoreReplies::new(cx, replies)?)),
        }
    })
}

/// Whether a node has rejected a forwarded request that this node has accepted, because its release
/// lacks the route or a parameter.
fn is_too_new(response: &NodeResponse) -> bool {
    const OPENINGS: [&str; 2] = ["unknown parameter", "there is no route"];
    let problem = serde_json::from_slice::<api_types::Problem>(response.body.as_bytes());
    problem.is_ok_and(|it| OPENINGS.iter().any(|opening| it.what.starts_with(opening)))
}

/// Responds as another node has responded to a forwarded request.
fn pass_on(cx: &Context<'_>, node: NodeId, response: NodeResponse) -> Next {
    if !is_too_new(&response) {
        return relay(response);
    }
    Err(Problem::new(
        409,
        "old-node",
        "nothing was read or changed",
        format!("{} runs an older release, which lacks this feature", cx.names().of(node)),
        "finish the upgrade, or use a Redis client",
    ))
}

fn read_at(
    cx: &Context<'_>,
    node: NodeId,
    uri: Arc<str>,
    then: impl Then<Api, NodeResponse>,
) -> Next {
    let read = NodeRead { uri, principal: cx.principal.clone(), seen: LogIndex(0), address: None };
    node_read::ask(cx, node, read, then)
}

/// Replies of the stores of this node. At least one has answered.
struct StoreReplies<T> {
    /// Names of the stores that have answered, with their replies.
    replies: Vec<(String, T)>,
    /// Names of the stores that did not answer.
    silent: Vec<String>,
}

impl<T> StoreReplies<T> {
    fn new(cx: &Context<'_>, all: Vec<Option<T>>) -> Result<Self, Problem> {
        let node = cx.node_name();
        if all.is_empty() {
            return Err(no_cache(format!("{node} runs no store")));
        }
        let (mut replies, mut silent) = (Vec::new(), Vec::new());
        for (name, reply) in (1..).map(|number| store_name(&node, number)).zip(all) {
            match reply {
                Some(reply) => replies.push((name, reply)),
                None => silent.push(name),
            }
        }
        if replies.is_empty() { Err(no_answer()) } else { Ok(Self { replies, silent }) }
    }
}

/// Responses of the nodes that run stores. There is at least one.
struct NodeResponses {
    responses: Vec<(NodeId, NodeResponse)>,
    /// Names of the nodes that did not answer.
    silent: Vec<String>,
    names: membership::Names,
}

impl NodeResponses {
    fn new(cx: &Context<'_>, all: Responses) -> Result<Self, Problem> {
        let Responses { found: mut responses, silent } = all;
        let has_answered = |node: &NodeId| responses.iter().any(|(it, _)| it == node);
        let absent = nodes_with_stores(cx).into_iter().filter(|node| !has_answered(node));
        let mut silent: BTreeSet<NodeId> = absent.chain(silent).collect();
        silent.retain(|node| is_in_cache(cx, *node));
        responses.retain(|(node, _)| is_in_cache(cx, *node));
        responses.retain(|(_, response)| problem_code(response).as_deref() != Some("no-cache"));
        // While one node runs the single cache, the stores of the others stand by, and answer
        // nothing.
        responses.retain(|(node, _)| single_owner(cx).is_none() || runs_stores(cx, *node));
        let names = cx.names().of_all(&silent);
        if !responses.is_empty() {
            Ok(Self { responses, silent: names, names: cx.names() })
        } else if silent.contains(&cx.facts.connection.node) {
            Err(no_answer())
        } else if silent.is_empty() {
            Err(no_cache("no node runs a store".to_owned()))
        } else {
            Err(Problem::new(
                503,
                "unreachable",
                "the state of the cache is unknown",
                format!("{} did not answer, and no other node runs a store", names.join(", ")),
                "`trine cluster members` shows which nodes are alive",
            ))
        }
    }

    /// Returns the parsed bodies of the successful responses, and the names of the nodes that
    /// failed or did not answer. If no response is successful, returns one of the error responses.
    fn parts<T: DeserializeOwned>(self) -> Result<(Vec<T>, Vec<String>), NodeResponse> {
        let Self { mut responses, mut silent, names } = self;
        let mut parts = Vec::new();
        for (node, response) in &responses {
            match serde_json::from_slice(response.body.as_bytes()) {
                Ok(part) if response.status == 200 => parts.push(part),
                Ok(_) | Err(_) => silent.push(names.of(*node)),
            }
        }
        if parts.is_empty() { Err(responses.swap_remove(0).1) } else { Ok((parts, silent)) }
    }
}

fn problem_code(response: &NodeResponse) -> Option<String> {
    serde_json::from_slice(response.body.as_bytes())
        .ok()
        .map(|problem: api_types::Problem| problem.code)
}

/// The node that runs the cache with `cluster = "single"`.
pub(crate) fn single_owner(cx: &Context<'_>) -> Option<NodeId> {
    cx.views.cluster()?.cache
}

/// Whether the map places the stores of the chosen cache, or without a choice those of any cache.
fn is_auto(cx: &Context<'_>) -> bool {
    cx.cache.map_or_else(|| !cx.views.shards().nodes.is_empty(), Cache::has_map)
}

/// Whether the stores of a node, if it has any, belong to the chosen cache.
fn is_in_cache(cx: &Context<'_>, node: NodeId) -> bool {
    cx.cache.is_none_or(|cache| cache.includes(node))
}

/// The nodes that run stores of the chosen cache by their settings, in any mode. They may be down.
fn nodes_with_stores(cx: &Context<'_>) -> Vec<NodeId> {
    let view = cx.views.cluster();
    let nodes = view.iter().flat_map(|view| view.with_stores.iter().chain(&view.cache));
    nodes.copied().filter(|node| is_in_cache(cx, *node)).collect()
}

pub(crate) fn runs_stores(cx: &Context<'_>, node: NodeId) -> bool {
    nodes_with_stores(cx).contains(&node)
}

fn store_name(node: &str, number: usize) -> String {
    format!("{node}/{number}")
}

/// The right to list the keys that the client may read. [`client_rights`] tells which these are.
fn own_keys() -> Right {
    CacheUse::ListOwn.into()
}

/// The client's rights in the chosen cache.
fn client_rights(cx: &Context<'_>) -> Result<Arc<Rights>, Problem> {
    let cache = cx.cache.map_or(list::DEFAULT_NAME, |cache| &cache.name);
    edge::principal_rights(&cx.views.access(), cache, cx.principal).map_err(|denied| {
        auth::refusal(cx.principal, &edge::NotAdmitted::Right(access::Action::Read, denied))
    })
}

fn no_cache(why: String) -> Problem {
    let next = "start a node with `--cache-cluster single`, or several with `--cache-cluster auto`";
    Problem::new(404, "no-cache", "there is no cache", why, next)
}

fn no_answer() -> Problem {
    Problem::new(
        503,
        "overloaded",
        "the cache did not answer",
        "it is starting, busy with a long command, or cannot use its files",
        "try again in a moment, or see the log of its node; read a key before you write it again",
    )
}
