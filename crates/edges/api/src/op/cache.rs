//! /v1/cache: the cache and its keys.
//!
//! Any node accepts reads. With `cluster = "single"`, it forwards them to the node that runs the
//! cache. In a Redis Cluster, it forwards them to all nodes. Each node then queries its own stores,
//! and the node that received the request merges the responses.

pub(crate) mod explain;
pub(crate) mod hot;
pub(crate) mod key;
pub(crate) mod restart;
pub(crate) mod scan;
pub(crate) mod set;
pub(crate) mod slots;
pub(crate) mod status;
mod stores;

use super::node::node_read::ReadElsewhere;
use crate::{
    all_nodes,
    operation::{Context, HttpRequest, Next, Operation, Plan, Right, unexpected_reply},
    problem::Problem,
};
use base::{LogIndex, NodeId};
use edge::{CacheReply, CacheRequest, CacheUse, HostReply, HostRequest, NodeRead, NodeResponse};
use serde::de::DeserializeOwned;
use std::{collections::BTreeSet, fmt::Debug, sync::Arc};

/// A read that all stores answer.
trait CacheRead: Debug + Send + 'static {
    fn request(&self) -> CacheRequest;

    /// Builds this node's response from the replies of its stores.
    fn of_node(&self, cx: &Context<'_>, replies: StoreReplies) -> Result<Next, Problem>;

    /// Merges the responses of all nodes into the response for the client.
    fn merge(&self, cx: &Context<'_>, responses: NodeResponses) -> Next;
}

fn read(http: &HttpRequest, right: Right, read: impl CacheRead) -> Plan {
    Plan::new(right, Read { read, uri: http.all_nodes(), elsewhere: None })
}

#[derive(Debug)]
struct Read<R> {
    read: R,
    /// Path and query for forwarding the read to other nodes. `None` if only this node may answer.
    uri: Option<Arc<str>>,
    elsewhere: Option<ReadElsewhere>,
}

impl<R: CacheRead> Operation for Read<R> {
    fn resume(&mut self, cx: &Context<'_>, reply: Option<edge::Reply>) -> Result<Next, Problem> {
        if let Some(elsewhere) = &mut self.elsewhere {
            return elsewhere.resume(cx, reply);
        }
        match reply {
            None => match (self.uri.clone(), single_owner(cx)) {
                (Some(uri), None) => Ok(ask_all_nodes(cx, uri)),
                (Some(uri), Some(node)) if node != cx.facts.connection.node => {
                    self.elsewhere.insert(read_at(cx, node, uri)).resume(cx, None)
                }
                _ => Ok(ask_stores(self.read.request())),
            },
            Some(edge::Reply::Host(HostReply::Cache(replies))) => {
                self.read.of_node(cx, StoreReplies::new(cx, replies)?)
            }
            Some(edge::Reply::Responses { responses, mut silent }) => {
                let has_answered = |node: &NodeId| responses.iter().any(|(it, _)| it == node);
                silent.extend(all_nodes::stopped_nodes(cx.views).filter(|it| !has_answered(it)));
                Ok(self.read.merge(cx, NodeResponses::new(cx, responses, &silent)?))
            }
            other => unexpected_reply(&other),
        }
    }
}

/// Replies of the stores of this node. At least one has answered.
struct StoreReplies {
    /// Names of the stores that have answered, with their replies.
    replies: Vec<(String, CacheReply)>,
    /// Names of the stores that did not answer.
    silent: Vec<String>,
}

impl StoreReplies {
    fn new(cx: &Context<'_>, all: Vec<CacheReply>) -> Result<Self, Problem> {
        let node = cx.node_name();
        if all.is_empty() {
            return Err(no_cache(format!("{node} runs no store")));
        }
        let named = (1..).map(|number| store_name(&node, number)).zip(all);
        let (silent, replies): (Vec<_>, Vec<_>) =
            named.partition(|(_, reply)| *reply == CacheReply::Unavailable);
        if replies.is_empty() {
            return Err(no_answer());
        }
        Ok(Self { replies, silent: silent.into_iter().map(|(name, _)| name).collect() })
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
    fn new(
        cx: &Context<'_>,
        mut responses: Vec<(NodeId, NodeResponse)>,
        silent: &[NodeId],
    ) -> Result<Self, Problem> {
        let has_answered = |node: &NodeId| responses.iter().any(|(it, _)| it == node);
        let absent = nodes_with_stores(cx).into_iter().filter(|node| !has_answered(node));
        let silent: BTreeSet<NodeId> = absent.chain(silent.iter().copied()).collect();
        responses.retain(|(_, response)| problem_code(response).as_deref() != Some("no-cache"));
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

/// The nodes that run stores by their settings, in either mode. They may be down.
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

fn ask_stores(request: CacheRequest) -> Next {
    Next::Request(HostRequest::Cache(request).into())
}

pub(crate) fn ask_all_nodes(cx: &Context<'_>, uri: Arc<str>) -> Next {
    Next::Request(all_nodes::request(cx.principal, cx.quota_owner(), uri))
}

fn read_at(cx: &Context<'_>, node: NodeId, uri: Arc<str>) -> ReadElsewhere {
    ReadElsewhere {
        node,
        read: NodeRead { uri, principal: cx.principal.clone(), seen: LogIndex(0) },
    }
}

fn all_keys() -> Right {
    Right::Cache(CacheUse::List)
}

fn no_cache(why: String) -> Problem {
    let next =
        "start a node with `--cache-cluster single`, or several with `--cache-cluster manual`";
    Problem::new(404, "no-cache", "there is no cache", why, next)
}

fn no_answer() -> Problem {
    Problem::new(
        503,
        "overloaded",
        "the cache did not answer",
        "it is starting, or busy with a long command",
        "try again in a moment; read a key before you write it again",
    )
}

/// Panics, because a reply of another kind is a bug of the store.
fn unexpected_store_reply(reply: &CacheReply) -> ! {
    panic!("a store sent a reply of the wrong kind: {reply:?}");
}
