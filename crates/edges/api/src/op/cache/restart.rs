//! POST /v1/cache/stores/{store}/restart: replaces a store of this node by a new one. Nodes do not forward this request.

use super::{ask_stores, store_name, unexpected_store_reply};
use crate::{
    operation::{
        Context, HttpRequest, HttpResponse, Next, Operation, Plan, Right, unexpected_reply,
    },
    problem::Problem,
};
use access::{Action, Resource};
use api_types::WriteResult;
use edge::{CacheReply, CacheRequest, HostReply};

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let right = Right::To(Action::Write, Resource::Server);
    Ok(Plan::new(right, Restart { store: request.segment(0).to_owned() }))
}

#[derive(Debug)]
struct Restart {
    /// Number or name of the store.
    store: String,
}

impl Operation for Restart {
    fn resume(&mut self, cx: &Context<'_>, reply: Option<edge::Reply>) -> Result<Next, Problem> {
        match reply {
            None => match self.number(cx) {
                Some(store) => Ok(ask_stores(CacheRequest::Restart { store })),
                None => Err(self.unknown(cx)),
            },
            Some(edge::Reply::Host(HostReply::Cache(replies))) => match replies.first() {
                None => Err(self.unknown(cx)),
                Some(CacheReply::Status(_)) => {
                    Ok(HttpResponse::json(&WriteResult { revision: None, changed: true }))
                }
                Some(CacheReply::Unavailable) => Err(Problem::new(
                    503,
                    "overloaded",
                    "the new store did not answer",
                    "the old one still waits for its disk, the files cannot be used, or another node runs the cache",
                    "see the log of this node, and `trine cache info`",
                )),
                Some(other) => unexpected_store_reply(other),
            },
            other => unexpected_reply(&other),
        }
    }
}

impl Restart {
    /// `None` if the name is not that of a store of this node.
    fn number(&self, cx: &Context<'_>) -> Option<usize> {
        let number = self.store.rsplit('/').next()?.parse().ok()?;
        let is_local = self.store == store_name(&cx.node_name(), number);
        (is_local || !self.store.contains('/')).then_some(number)
    }

    fn unknown(&self, cx: &Context<'_>) -> Problem {
        Problem::conflict(
            "nothing was restarted",
            format!("{} has no store {:?}", cx.node_name(), self.store),
            "send the request to the node of the store; `trine cache info` lists the stores",
        )
    }
}
