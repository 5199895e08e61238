//! PUT /v1/cache/keys/{key}: stores a string. Only the node that runs the key's store accepts this, because nodes
//! forward reads but not writes.

use super::{
    NodeResponses, StoreReplies, is_auto,
    key::{decisive, no_primary, refusal},
    single_owner, status,
};
use crate::{
    all_nodes,
    operation::{Context, HttpRequest, Next, Plan, Step, written},
    problem::Problem,
};
use api_types::CacheValue;
use edge::{CacheUse, KeyRedirect, Right, StoreDescription, ask};
use std::sync::Arc;

const NOT_STORED: &str = "nothing was stored";

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let key: Arc<str> = request.segment(0).into();
    let CacheValue { value, ttl_ms } = request.json()?;
    let right = Right::Cache(CacheUse::Write(key.clone()));
    let request = ask::cache::Set { key, value: value.into(), ttl_ms };
    Ok(Plan::new(right, |cx| set(cx, request)))
}

fn set(cx: &Context<'_>, request: ask::cache::Set) -> Next {
    if let Some(node) = single_owner(cx).filter(|node| *node != cx.facts.connection.node) {
        return Err(other_node(cx, &cx.names().of(node), "runs the cache"));
    }
    Step::ask(request, |cx, replies| match decisive(StoreReplies::new(cx, replies)?)?.1 {
        Ok(Ok(())) => written(true),
        Ok(Err(why)) => Err(Problem::conflict(NOT_STORED, why, "correct it and try again")),
        Err(KeyRedirect::Moved(slot, owner)) => name_owner(cx, slot, owner),
        Err(redirect) => Err(refusal(cx, NOT_STORED, &redirect)),
    })
}

/// Fails with the name of the node that runs the owner of a slot.
fn name_owner(cx: &Context<'_>, slot: u16, owner: StoreDescription) -> Next {
    all_nodes::read(cx, status::PATH.into(), move |cx, responses| {
        let stores =
            status::of_cluster(cx, NodeResponses::new(cx, responses)?).map(|status| status.stores);
        let store = stores.into_iter().flatten().find(|store| store.id == owner.id);
        Err(match store.and_then(|store| Some((store.node?, store.name))) {
            Some((node, name)) => {
                other_node(cx, &node, &format!("runs store {name}, which owns slot {slot}"))
            }
            None if is_auto(cx) => no_primary(NOT_STORED),
            None => refusal(cx, NOT_STORED, &KeyRedirect::Moved(slot, owner)),
        })
    })
}

fn other_node(cx: &Context<'_>, node: &str, reason: &str) -> Problem {
    let cluster = cx.views.cluster();
    let member =
        cluster.iter().flat_map(|view| &view.members).find(|it| cx.names().of(it.node) == node);
    let address = member.and_then(|member| member.api.as_ref());
    let address = address.map_or_else(String::new, |address| format!(" at {address}"));
    Problem::conflict(
        NOT_STORED,
        format!("{node} {reason}, and other nodes pass on reads only"),
        format!("send the request to {node}{address}"),
    )
}
