//! GET /v1/cache/keys/{key}: a key with its value, from the store that owns it.

use super::{NodeResponses, StoreReplies, is_auto, no_answer, problem_code};
use crate::{
    operation::{Context, HttpRequest, Next, Plan, json, relay},
    problem::Problem,
};
use api_types::{CacheElement, CacheKey};
use edge::{CacheUse, KeyRedirect, NodeResponse, Right, StoreDescription, ask};
use std::sync::Arc;

const NOT_READ: &str = "the key was not read";

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let key: Arc<str> = request.segment(0).into();
    let cursor =
        request.params.take_as("cursor", "the `next` of an earlier response")?.unwrap_or(0);
    let right = Right::Cache(CacheUse::Read(key.clone()));
    let ask = ask::cache::Key { key: key.clone(), cursor };
    Ok(super::read(request, right, ask, move |cx, stores| of_node(cx, &key, stores), merge))
}

fn of_node(
    cx: &Context<'_>,
    key: &str,
    replies: StoreReplies<Result<Option<edge::CacheKey>, KeyRedirect>>,
) -> Next {
    match decisive(replies)? {
        (store, Ok(Some(found))) => json(&CacheKey {
            key: key.to_string(),
            kind: found.kind.to_owned(),
            slot: found.slot,
            store,
            ttl_ms: found.ttl_ms,
            length: found.len,
            bytes: found.bytes,
            value: found.value,
            elements: found
                .elements
                .into_iter()
                .map(|(name, value)| CacheElement { name, value })
                .collect(),
            next: found.next.map(|cursor| cursor.to_string()),
        }),
        (_, Ok(None)) => Err(no_key(key)),
        (_, Err(redirect)) => Err(refusal(cx, NOT_READ, &redirect)),
    }
}

pub(super) fn no_key(key: &str) -> Problem {
    Problem::not_found(
        format!("there is no key {key}"),
        "it may have expired; `trine cache scan` lists keys",
    )
}

fn merge(cx: &Context<'_>, NodeResponses { responses, .. }: NodeResponses) -> Next {
    let rank = |response: &NodeResponse| match problem_code(response).as_deref() {
        None => 0,
        Some("not-found") => 1,
        Some("overloaded") => 2,
        Some("migrating") => 3,
        Some("moved") => 4,
        Some(_) => 5,
    };
    let responses = responses.into_iter().map(|(_, response)| response);
    let best = responses.min_by_key(rank).expect("a node has answered");
    // All stores of the mode `auto` belong to nodes. So a redirect leads to a store that has not
    // served the key.
    if is_auto(cx) && problem_code(&best).as_deref() == Some("moved") {
        return Err(no_primary(NOT_READ));
    }
    relay(best)
}

/// Error of the mode `auto` for a key whose primary is down, or has no lease.
pub(super) fn no_primary(what: &'static str) -> Problem {
    let (why, next) = ("its shard has no working primary", "`trine explain key KEY` shows more");
    Problem::new(503, "cluster-down", what, why, next)
}

/// Picks the reply of the store that serves the key. If no store serves it, picks the most
/// informative redirect.
pub(super) fn decisive<T>(
    StoreReplies { replies, silent }: StoreReplies<Result<T, KeyRedirect>>,
) -> Result<(String, Result<T, KeyRedirect>), Problem> {
    let rank = |(_, reply): &(String, Result<T, KeyRedirect>)| match reply {
        Ok(_) => 0,
        Err(KeyRedirect::Migrating(..)) => 1,
        Err(KeyRedirect::Moved(..)) => 2,
        Err(KeyRedirect::ClusterDown(_)) => 3,
        Err(KeyRedirect::Unassigned(_)) => 4,
    };
    // A redirect is returned only if all stores have answered, because a silent store may own the
    // key.
    let best = replies.into_iter().min_by_key(rank);
    best.filter(|reply| rank(reply) == 0 || silent.is_empty()).ok_or_else(no_answer)
}

/// Error for a key that no store of this node serves.
pub(super) fn refusal(cx: &Context<'_>, what: &'static str, redirect: &KeyRedirect) -> Problem {
    let name = |store: &StoreDescription| {
        format!("store {} at {}", store.id.as_deref().unwrap_or_default(), store.address)
    };
    let explain = |slot| format!("`trine explain slot {slot}` shows more");
    match redirect {
        KeyRedirect::Moved(slot, owner) => {
            let why = format!("slot {slot} belongs to {}", name(owner));
            Problem::new(409, "moved", what, why, format!("use `redis-cli -c`; {}", explain(slot)))
        }
        KeyRedirect::Migrating(slot, target) => {
            let why = format!(
                "slot {slot} is being moved to {}, and its owner lacks the key",
                name(target)
            );
            Problem::new(
                409,
                "migrating",
                what,
                why,
                "use `redis-cli -c`, or wait until the slot has moved",
            )
        }
        KeyRedirect::Unassigned(slot) => Problem::new(
            503,
            "cluster-down",
            what,
            format!("slot {slot} has no owner"),
            explain(slot),
        ),
        KeyRedirect::ClusterDown(_) if is_auto(cx) => no_primary(what),
        KeyRedirect::ClusterDown(slot) => {
            Problem::new(503, "cluster-down", what, "the Redis Cluster is down", explain(slot))
        }
    }
}
