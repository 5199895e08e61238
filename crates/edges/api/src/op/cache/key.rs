//! GET /v1/cache/keys/{key}: a key with its value, from the store that owns it.

use super::{
    NodeResponses, StoreReplies, is_auto, is_too_new, no_answer, pass_on, problem_code,
    text::{KeyName, beginning, check_database},
};
use crate::{
    operation::{Context, HttpRequest, Next, Plan, json, tagged},
    problem::Problem,
};
use api_types::{CacheElement, CacheKey, Time, is_quoted, key_text, value_text};
use edge::{
    CacheUse, Element, KeyRedirect, KeyView, NodeResponse, StoreDescription, ValuePart, ask,
};

const NOT_READ: &str = "the key was not read";

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let name = KeyName::take(request)?;
    let params = &mut request.params;
    let part = ValuePart {
        cursor: params.take_as("cursor", "the `next` of an earlier response")?.unwrap_or(0),
        element: params.take_as("element", "a position in the page, from 0")?,
        start: params.take_as("start", "the `next_start` of an earlier response")?.unwrap_or(0),
    };
    let (database, key) = (name.database(), name.key.clone());
    Ok(super::read(
        request,
        CacheUse::Read(key.clone()).into(),
        move |cx| check_database(cx, database).map(|()| ask::cache::Key { database, key, part }),
        move |cx, replies| match decisive(replies)? {
            (_, Ok(Ok(view))) if part.element.is_some() && view.value.is_none() => {
                Err(no_element())
            }
            (store, Ok(Ok(view))) => respond(&name, store, *view),
            (_, Ok(Err(missing))) => Err(name.not_found(&missing)),
            (_, Err(redirect)) => Err(refusal(cx, NOT_READ, &redirect)),
        },
        merge,
    ))
}

fn respond(name: &KeyName, store: String, view: KeyView) -> Next {
    let value = view.value.as_ref().map(|value| value_text(&value.bytes));
    let key = CacheKey {
        key: key_text(&name.key),
        db: name.database().index(),
        kind: view.kind.to_owned(),
        slot: edge::key_slot(&name.key),
        store,
        ttl_ms: view.expiry.map(|expiry| expiry.ttl_ms),
        expires_at: view.expiry.map(|expiry| Time { unix_ms: expiry.unix_ms }),
        length: view.len,
        bytes: view.bytes,
        etag: view.digest,
        binary: value.as_deref().is_some_and(is_quoted),
        value,
        next_start: view.value.and_then(|value| value.rest),
        elements: view.elements.iter().map(describe).collect(),
        next: view.next.map(|cursor| cursor.to_string()),
    };
    key.etag.as_ref().map_or_else(|| json(&key), |etag| tagged(&key, etag))
}

fn describe(Element { name, value }: &Element) -> CacheElement {
    CacheElement {
        name: beginning(name, value_text),
        value: value.as_ref().map(|value| beginning(value, value_text)),
        cut: name.rest.is_some() || value.as_ref().is_some_and(|value| value.rest.is_some()),
    }
}

fn no_element() -> Problem {
    let why = "the key is a string, or its page has fewer elements";
    Problem::new(404, "not-found", "there is no such element", why, "read the page again")
}

fn merge(cx: &Context<'_>, NodeResponses { responses, .. }: NodeResponses) -> Next {
    let rank = |response: &NodeResponse| match problem_code(response).as_deref() {
        None => 0,
        Some("not-found") => 1,
        // That node may have the key, so the redirects of the others would mislead.
        Some(_) if is_too_new(response) => 2,
        Some("overloaded") => 3,
        Some("migrating") => 4,
        Some("moved") => 5,
        Some(_) => 6,
    };
    let best = responses.into_iter().min_by_key(|(_, response)| rank(response));
    let (node, best) = best.expect("a node has answered");
    // All stores of the mode `auto` belong to nodes. So a redirect leads to a store that has not
    // served the key.
    if is_auto(cx) && problem_code(&best).as_deref() == Some("moved") {
        return Err(no_primary(NOT_READ));
    }
    pass_on(cx, node, best)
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
