//! PUT and DELETE /v1/cache/keys/{key}: stores a string, or deletes a key.
//! PUT and DELETE /v1/cache/keys/{key}/expiry: sets or removes the expiry of a key.
//!
//! Any node accepts these. It follows the redirect of its stores on behalf of the client, because a
//! browser or a client behind a load balancer cannot reach the key's node. A write is forwarded at
//! most once, and never repeated.

use super::{
    NodeResponses, StoreReplies, is_auto,
    key::{decisive, no_key, no_primary, refusal},
    single_owner, status,
};
use crate::{
    all_nodes, names,
    operation::{Context, HttpRequest, Next, Plan, Step, relay, written},
    problem::Problem,
};
use api_types::{CacheExpiry, CacheStore, CacheValue};
use base::NodeId;
use bytes::Bytes;
use edge::{CacheUse, KeyRedirect, KeyWrite, KeyWritten, NodeWrite, Right, ask};
use http::Method;
use std::sync::Arc;

const NOT_CHANGED: &str = "the key was not changed";

pub(crate) fn set(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let CacheValue { value, ttl_ms } = request.json()?;
    Ok(plan(request, Method::PUT, KeyWrite::Set { value: value.into(), ttl_ms }))
}

pub(crate) fn delete(request: &mut HttpRequest) -> Result<Plan, Problem> {
    Ok(plan(request, Method::DELETE, KeyWrite::Delete))
}

pub(crate) fn expire(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let CacheExpiry { ttl_ms } = request.json()?;
    if ttl_ms == 0 {
        let why = "an expiry of 0 would delete the key at once";
        return Err(Problem::invalid(NOT_CHANGED, why, "choose a longer time, or delete the key"));
    }
    Ok(plan(request, Method::PUT, KeyWrite::Expire(ttl_ms)))
}

pub(crate) fn persist(request: &mut HttpRequest) -> Result<Plan, Problem> {
    Ok(plan(request, Method::DELETE, KeyWrite::Persist))
}

fn plan(request: &HttpRequest, method: Method, write: KeyWrite) -> Plan {
    let key: Arc<str> = request.segment(0).into();
    let right = Right::Cache(CacheUse::Write(Arc::clone(&key), write.clone()));
    let original = OriginalRequest {
        method,
        uri: request.uri.path().into(),
        body: request.body.clone(),
        is_forwarded: request.node_only,
    };
    Plan::new(right, |cx| run(cx, key, write, original))
}

fn run(cx: &Context<'_>, key: Arc<str>, write: KeyWrite, original: OriginalRequest) -> Next {
    if let Some(node) = single_owner(cx).filter(|node| *node != cx.facts.connection.node) {
        return original.forward(cx, node);
    }
    let is_deletion = write == KeyWrite::Delete;
    Step::ask(ask::cache::Write { key: Arc::clone(&key), write }, move |cx, replies| {
        if replies.is_empty() {
            return original.follow(cx, KeyRedirect::Unassigned(edge::key_slot(key.as_bytes())));
        }
        match decisive(StoreReplies::new(cx, replies)?)?.1 {
            Ok(Ok(KeyWritten::Missing)) if !is_deletion => Err(no_key(&key)),
            Ok(Ok(effect)) => written(effect == KeyWritten::Changed),
            Ok(Err(why)) => Err(Problem::conflict(NOT_CHANGED, why, "correct it and try again")),
            Err(redirect @ KeyRedirect::Moved(..)) => original.follow(cx, redirect),
            Err(redirect) => Err(refusal(cx, NOT_CHANGED, &redirect)),
        }
    })
}

/// The request as it has arrived.
struct OriginalRequest {
    method: Method,
    uri: Arc<str>,
    body: Bytes,
    /// Whether it comes from another node.
    is_forwarded: bool,
}

impl OriginalRequest {
    /// Finds the node that runs the slot's owner, and forwards the request to it.
    fn follow(self, cx: &Context<'_>, redirect: KeyRedirect) -> Next {
        all_nodes::read(cx, status::PATH.into(), move |cx, responses| {
            let stores = match status::of_cluster(cx, NodeResponses::new(cx, responses)?) {
                Ok(status) => status.stores,
                Err(response) => return relay(response),
            };
            let owner = stores.into_iter().find(|store| is_owner(store, &redirect));
            match owner.and_then(|store| store.node) {
                Some(node) => self.forward(cx, names::member(&node, cx.views)?),
                None if is_auto(cx) => Err(no_primary(NOT_CHANGED)),
                None => Err(refusal(cx, NOT_CHANGED, &redirect)),
            }
        })
    }

    fn forward(self, cx: &Context<'_>, to: NodeId) -> Next {
        let name = cx.names().of(to);
        if self.is_forwarded {
            let why = format!("the key has just moved to {name}");
            return Err(Problem::new(409, "moved", NOT_CHANGED, why, "try again"));
        }
        if self.body.len() > NodeWrite::BODY_BYTES_MAX {
            let limit = NodeWrite::BODY_BYTES_MAX >> 20;
            let why = format!("{name} has the key, and nodes forward at most {limit} MiB");
            let next = format!("send the request to {name}, or use a Redis client");
            return Err(Problem::new(413, "too-large", NOT_CHANGED, why, next));
        }
        let write = Box::new(NodeWrite {
            method: self.method.as_str().into(),
            uri: self.uri,
            body: String::from_utf8_lossy(&self.body).into(),
            principal: cx.principal.clone(),
            address: Arc::clone(cx.address),
        });
        Step::ask(ask::Write { by: cx.quota_owner(), to, write }, move |_, response| {
            relay(response.ok_or_else(|| no_response(&name))?)
        })
    }
}

fn is_owner(store: &CacheStore, redirect: &KeyRedirect) -> bool {
    match redirect {
        KeyRedirect::Moved(_, owner) => store.id == owner.id,
        KeyRedirect::Unassigned(slot) => {
            store.slots.iter().any(|[first, last]| (first..=last).contains(&slot))
        }
        KeyRedirect::Migrating(..) | KeyRedirect::ClusterDown(_) => false,
    }
}

fn no_response(node: &str) -> Problem {
    Problem::new(
        504,
        "timeout",
        "the key may or may not have been changed",
        format!("{node} has the key, and did not answer in time"),
        "read the key before you try again",
    )
}
