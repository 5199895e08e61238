//! /v1/cache: the cache and its keys.
//!
//! Any node accepts reads. With `cluster = "single"`, it forwards them to the node that runs the
//! cache. In a Redis Cluster, it forwards them to all nodes. Each node then queries its own stores,
//! and the node that received the request merges the responses. In the mode `auto`, it merges only
//! those of its own cache.

pub(crate) mod backup;
pub(crate) mod explain;
pub(crate) mod hot;
pub(crate) mod key;
pub(crate) mod removal;
pub(crate) mod restart;
pub(crate) mod scan;
pub(crate) mod shards;
pub(crate) mod slots;
pub(crate) mod status;
pub(crate) mod stores;
pub(crate) mod write;

use super::node::node_read;
use crate::{
    all_nodes::{self, Responses},
    operation::{Api, Context, HttpRequest, Next, Plan, Step, relay},
    problem::Problem,
};
use base::{LogIndex, NodeId};
use edge::{CacheUse, NodeRead, NodeResponse, Right, Then, ask::Ask};
use serde::de::DeserializeOwned;
use std::{collections::BTreeSet, sync::Arc};

/// Plan of a read that all stores answer. `of_node` builds the response of one node from the
/// replies of its stores, and `merge` that for the client from the responses of all nodes.
fn read<T>(
    http: &HttpRequest,
    right: Right,
    request: impl Ask<Answer = Vec<Option<T>>> + Send,
    of_node: impl FnOnce(&Context<'_>, StoreReplies<T>) -> Next + Send + 'static,
    merge: impl FnOnce(&Context<'_>, NodeResponses) -> Next + Send + 'static,
) -> Plan {
    let uri = http.all_nodes();
    Plan::new(right, |cx| match (uri, single_owner(cx)) {
        (Some(uri), None) => all_nodes::read(cx, uri, |cx, mut all| {
            let has_answered = |node: &NodeId| all.found.iter().any(|(it, _)| it == node);
            all.silent.extend(all_nodes::stopped_nodes(cx.views).filter(|it| !has_answered(it)));
            merge(cx, NodeResponses::new(cx, all)?)
        }),
        (Some(uri), Some(node)) if node != cx.facts.connection.node => {
            read_at(cx, node, uri, |_, response| relay(response))
        }
        _ => Step::ask(request, |cx, replies| of_node(cx, StoreReplies::new(cx, replies)?)),
    })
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
        let foreign = nodes_of_other_caches(cx);
        silent.retain(|node| !foreign.contains(node));
        responses.retain(|(node, _)| !foreign.contains(node));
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

/// Whether the cache that this node shows has the mode `auto`.
fn is_auto(cx: &Context<'_>) -> bool {
    !cx.views.shards().nodes.is_empty()
}

/// Each cache of the mode `auto` has all slots, so a response covers only one: that of this node,
/// or else the first by name.
fn nodes_of_other_caches(cx: &Context<'_>) -> BTreeSet<NodeId> {
    let view = cx.views.shards();
    let caches = || view.nodes.iter().map(|(id, node)| (*id, &node.stores.cache));
    let shown = caches().min_by_key(|(id, cache)| (*id != cx.facts.connection.node, *cache));
    caches().filter(|(_, cache)| shown.is_some_and(|it| it.1 != *cache)).map(|it| it.0).collect()
}

/// The nodes that run stores by their settings, in any mode. They may be down.
fn nodes_with_stores(cx: &Context<'_>) -> Vec<NodeId> {
    let view = cx.views.cluster();
    view.iter().flat_map(|view| view.with_stores.iter().chain(&view.cache)).copied().collect()
}

pub(crate) fn runs_stores(cx: &Context<'_>, node: NodeId) -> bool {
    nodes_with_stores(cx).contains(&node)
}

fn store_name(node: &str, number: usize) -> String {
    format!("{node}/{number}")
}

fn all_keys() -> Right {
    Right::Cache(CacheUse::List)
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
