//! GET /v1/cache/keys/{key}: a key with its value, from the store that owns it.

use super::{
    CacheRead, NodeResponses, StoreReplies, no_answer, problem_code, unexpected_store_reply,
};
use crate::{
    operation::{Context, HttpRequest, HttpResponse, Next, Plan, Right},
    problem::Problem,
};
use api_types::CacheKey;
use edge::{CacheReply, CacheRequest, CacheUse, KeyRedirect, NodeResponse, StoreDescription};
use std::sync::Arc;

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let key: Arc<str> = request.segment(0).into();
    let right = Right::Cache(CacheUse::Read(key.clone()));
    Ok(super::read(request, right, ReadKey { key }))
}

#[derive(Debug)]
struct ReadKey {
    key: Arc<str>,
}

impl CacheRead for ReadKey {
    fn request(&self) -> CacheRequest {
        CacheRequest::Key(self.key.clone())
    }

    fn of_node(&self, _: &Context<'_>, replies: StoreReplies) -> Result<Next, Problem> {
        let key = &self.key;
        match decisive(replies)? {
            (store, CacheReply::Key(Some(found))) => Ok(HttpResponse::json(&CacheKey {
                key: key.to_string(),
                kind: found.kind.to_owned(),
                slot: found.slot,
                store,
                ttl_ms: found.ttl_ms,
                length: found.len,
                bytes: found.bytes,
                value: found.value,
            })),
            (_, CacheReply::Key(None)) => Err(Problem::not_found(
                format!("there is no key {key}"),
                "it may have expired; `trine cache scan` lists keys",
            )),
            (_, CacheReply::Redirect(redirect)) => Err(refusal("the key was not read", &redirect)),
            (_, other) => unexpected_store_reply(&other),
        }
    }

    fn merge(&self, _: &Context<'_>, NodeResponses { responses, .. }: NodeResponses) -> Next {
        let rank = |response: &NodeResponse| match problem_code(response).as_deref() {
            None => 0,
            Some("not-found") => 1,
            Some("overloaded") => 2,
            Some("migrating") => 3,
            Some("moved") => 4,
            Some(_) => 5,
        };
        let responses = responses.into_iter().map(|(_, response)| response);
        Next::Relay(responses.min_by_key(rank).expect("a node has answered"))
    }
}

/// Picks the reply of the store that serves the key. If no store serves it, picks the most
/// informative redirect.
pub(super) fn decisive(
    StoreReplies { replies, silent }: StoreReplies,
) -> Result<(String, CacheReply), Problem> {
    let rank = |(_, reply): &(String, CacheReply)| match reply {
        CacheReply::Redirect(KeyRedirect::Migrating(..)) => 1,
        CacheReply::Redirect(KeyRedirect::Moved(..)) => 2,
        CacheReply::Redirect(KeyRedirect::ClusterDown(_)) => 3,
        CacheReply::Redirect(KeyRedirect::Unassigned(_)) => 4,
        _ => 0,
    };
    // A redirect is returned only if all stores have answered, because a silent store may own the key.
    let best = replies.into_iter().min_by_key(rank);
    best.filter(|reply| rank(reply) == 0 || silent.is_empty()).ok_or_else(no_answer)
}

/// Error for a key that no store of this node serves.
pub(super) fn refusal(what: &'static str, redirect: &KeyRedirect) -> Problem {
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
        KeyRedirect::ClusterDown(slot) => {
            Problem::new(503, "cluster-down", what, "the Redis Cluster is down", explain(slot))
        }
    }
}
