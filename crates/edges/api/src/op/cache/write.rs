//! PUT and DELETE /v1/cache/keys/{key}: stores a string, or deletes a key.
//! PUT and DELETE /v1/cache/keys/{key}/expiry: sets or removes the expiry of a key.
//!
//! Any node accepts these. It follows the redirect of its stores on behalf of the client, because a
//! browser or a client behind a load balancer cannot reach the key's node. A write is forwarded at
//! most once, and never repeated.

use super::{
    NodeResponses, StoreReplies, is_auto, is_in_cache,
    key::{decisive, no_primary, refusal},
    pass_on, single_owner, status,
    text::{KeyName, QUOTED, check_database},
};
use crate::{
    all_nodes, condition, names,
    operation::{Context, HttpRequest, Next, Plan, Step, relay, written},
    params::Params,
    problem::Problem,
};
use api_types::{CacheExpiry, CacheStore, CacheValue, is_quoted, text_bytes};
use base::NodeId;
use bytes::Bytes;
use edge::{CacheUse, KeyCondition, KeyRedirect, KeyWrite, KeyWritten, NodeWrite, ask};
use http::Method;
use std::sync::Arc;

const NOT_CHANGED: &str = "the key was not changed";
/// Parameter that carries a condition to another node, because nodes forward no headers. A node of
/// 0.4.0 rejects it.
const CONDITION: &str = "condition";
const ABSENT: &str = "absent";

pub(crate) fn set(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let CacheValue { value, ttl_ms } = request.json()?;
    let condition = take_condition(request)?;
    let mut added = Vec::from_iter(is_quoted(&value).then_some((QUOTED, "true")));
    added.extend(condition.as_ref().map(|condition| match condition {
        KeyCondition::Absent => (CONDITION, ABSENT),
        KeyCondition::Digest(digest) => (CONDITION, &**digest),
    }));
    let value = text_bytes(&value).into();
    let write = KeyWrite::Set { value, ttl_ms, condition: condition.clone() };
    plan(request, Method::PUT, write, &added)
}

fn take_condition(request: &mut HttpRequest) -> Result<Option<KeyCondition>, Problem> {
    if request.node_only && request.params.has(CONDITION) {
        return Ok(request.params.take(CONDITION).map(|text| match &*text {
            ABSENT => KeyCondition::Absent,
            digest => KeyCondition::Digest(digest.into()),
        }));
    }
    // With both headers, `If-Match` remains, and the request is refused.
    if request.creates_only()? {
        return Ok(Some(KeyCondition::Absent));
    }
    Ok(request.if_match_digest()?.map(KeyCondition::Digest))
}

pub(crate) fn delete(request: &mut HttpRequest) -> Result<Plan, Problem> {
    plan(request, Method::DELETE, KeyWrite::Delete, &[])
}

pub(crate) fn expire(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let CacheExpiry { ttl_ms } = request.json()?;
    if ttl_ms == 0 {
        let why = "an expiry of 0 would delete the key at once";
        return Err(Problem::invalid(NOT_CHANGED, why, "choose a longer time, or delete the key"));
    }
    plan(request, Method::PUT, KeyWrite::Expire(ttl_ms), &[])
}

pub(crate) fn persist(request: &mut HttpRequest) -> Result<Plan, Problem> {
    plan(request, Method::DELETE, KeyWrite::Persist, &[])
}

/// `added` are further parameters for the case that the request is forwarded.
fn plan(
    request: &mut HttpRequest,
    method: Method,
    write: KeyWrite,
    added: &[(&str, &str)],
) -> Result<Plan, Problem> {
    let name = KeyName::take(request)?;
    let right = CacheUse::Write(name.key.clone(), write.clone()).into();
    let mut params = Params::parse(request.uri.query().unwrap_or_default())?;
    for (name, value) in added {
        params.set(name, value);
    }
    let original = OriginalRequest {
        method,
        uri: params.with_path(request.uri.path()).into(),
        body: request.body.clone(),
        is_forwarded: request.node_only,
    };
    Ok(Plan::new(right, |cx| run(cx, name, write, original)))
}

fn run(cx: &Context<'_>, name: KeyName, write: KeyWrite, original: OriginalRequest) -> Next {
    check_database(cx, name.database())?;
    let me = cx.facts.connection.node;
    if let Some(node) = single_owner(cx).filter(|node| *node != me) {
        return original.forward(cx, node);
    }
    let unknown_owner = KeyRedirect::Unassigned(edge::key_slot(&name.key));
    if !is_in_cache(cx, me) {
        return original.follow(cx, unknown_owner);
    }
    let (database, key) = (name.database(), name.key.clone());
    Step::ask(ask::cache::Write { database, key, write: write.clone() }, move |cx, replies| {
        if replies.is_empty() {
            return original.follow(cx, unknown_owner);
        }
        match decisive(StoreReplies::new(cx, replies)?)?.1 {
            Ok(Ok(effect)) => respond(&name, &write, effect),
            Ok(Err(why)) => Err(Problem::conflict(NOT_CHANGED, why, "correct it and try again")),
            Err(redirect @ KeyRedirect::Moved(..)) => original.follow(cx, redirect),
            Err(redirect) => Err(refusal(cx, NOT_CHANGED, &redirect)),
        }
    })
}

fn respond(name: &KeyName, write: &KeyWrite, effect: KeyWritten) -> Next {
    match (effect, write) {
        (KeyWritten::Changed, _) => written(true),
        (KeyWritten::Unchanged, _) => written(false),
        // A deletion may be repeated. But a client that names no database has probably meant the
        // key in another one, which still exists.
        (KeyWritten::Missing(missing), KeyWrite::Delete)
            if name.named_database.is_some() || missing.elsewhere.is_empty() =>
        {
            written(false)
        }
        (KeyWritten::Missing(missing), _) => Err(name.not_found(&missing)),
        (KeyWritten::Unmet, KeyWrite::Set { condition: Some(KeyCondition::Absent), .. }) => {
            Err(condition::already_exists(&"the key"))
        }
        (KeyWritten::Unmet, _) => {
            Err(condition::conflict("the string has changed, or no longer exists".to_owned()))
        }
    }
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
        all_nodes::read(cx, status::uri(cx), move |cx, responses| {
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
        Step::ask(ask::Write { by: cx.quota_owner(), to, write }, move |cx, response| {
            pass_on(cx, to, response.ok_or_else(|| no_response(&name))?)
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
