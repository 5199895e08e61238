//! PUT /v1/cache/keys/{key}: stores a string. Only the node that runs the key's store accepts this, because nodes
//! forward reads but not writes.

use super::{
    NodeResponses, StoreReplies, ask_all_nodes, ask_stores,
    key::{decisive, refusal},
    single_owner, status, unexpected_store_reply,
};
use crate::{
    operation::{
        Context, HttpRequest, HttpResponse, Next, Operation, Plan, Right, unexpected_reply,
    },
    problem::Problem,
};
use api_types::{CacheValue, WriteResult};
use edge::{CacheReply, CacheRequest, CacheUse, HostReply, KeyRedirect};
use std::sync::Arc;

const NOT_STORED: &str = "nothing was stored";

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let key: Arc<str> = request.segment(0).into();
    let CacheValue { value, ttl_ms } = request.json()?;
    let right = Right::Cache(CacheUse::Write(key.clone()));
    let request = CacheRequest::Set { key, value: value.into(), ttl_ms };
    Ok(Plan::new(right, SetKey { request, redirect: None }))
}

#[derive(Debug)]
struct SetKey {
    request: CacheRequest,
    /// `Moved` redirect from a local store. It is kept while the operation asks all nodes for their
    /// stores, to name the node that runs the slot's owner.
    redirect: Option<KeyRedirect>,
}

impl Operation for SetKey {
    fn resume(&mut self, cx: &Context<'_>, reply: Option<edge::Reply>) -> Result<Next, Problem> {
        match reply {
            None => match single_owner(cx).filter(|node| *node != cx.facts.connection.node) {
                Some(node) => Err(other_node(cx, &cx.names().of(node), "runs the cache")),
                None => Ok(ask_stores(self.request.clone())),
            },
            Some(edge::Reply::Host(HostReply::Cache(replies))) => {
                match decisive(StoreReplies::new(cx, replies)?)?.1 {
                    CacheReply::Set(Ok(())) => {
                        Ok(HttpResponse::json(&WriteResult { revision: None, changed: true }))
                    }
                    CacheReply::Set(Err(why)) => {
                        Err(Problem::conflict(NOT_STORED, why, "correct it and try again"))
                    }
                    CacheReply::Redirect(redirect @ KeyRedirect::Moved(..)) => {
                        self.redirect = Some(redirect);
                        Ok(ask_all_nodes(cx, status::PATH.into()))
                    }
                    CacheReply::Redirect(redirect) => Err(refusal(NOT_STORED, &redirect)),
                    other => unexpected_store_reply(&other),
                }
            }
            Some(edge::Reply::Responses { responses, silent }) => {
                Err(self.name_owner(cx, NodeResponses::new(cx, responses, &silent)?))
            }
            other => unexpected_reply(&other),
        }
    }
}

impl SetKey {
    fn name_owner(&self, cx: &Context<'_>, responses: NodeResponses) -> Problem {
        let Some(redirect @ KeyRedirect::Moved(slot, owner)) = &self.redirect else {
            unreachable!("only `Moved` starts the search")
        };
        let stores = status::of_cluster(cx, responses).map(|status| status.stores);
        let store = stores.into_iter().flatten().find(|store| store.id == owner.id);
        match store.and_then(|store| Some((store.node?, store.name))) {
            Some((node, name)) => {
                other_node(cx, &node, &format!("runs store {name}, which owns slot {slot}"))
            }
            None => refusal(NOT_STORED, redirect),
        }
    }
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
