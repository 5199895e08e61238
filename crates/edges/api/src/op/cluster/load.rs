//! GET /v1/load: returns the numbers of registrations, pushes, config writes and requests by minute, from all nodes.

use crate::{
    all_nodes::{AllNodes, Merge},
    operation::{
        Context, HttpRequest, HttpResponse, Next, Operation, Plan, Right, unexpected_reply,
    },
    past::PERIOD_MS_DEFAULT,
    problem::Problem,
};
use access::{Action, Resource};
use api_types::Load;
use edge::{HostReply, HostRequest};

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let since_ms = request.params.time("since")?;
    let right = Right::To(Action::Read, Resource::Server);
    Ok(match request.all_nodes() {
        Some(uri) => Plan::new(right, AllNodes::<Load>::new(uri)),
        None => Plan::new(right, OwnLoad { since_ms }),
    })
}

/// Load of this node.
#[derive(Debug)]
struct OwnLoad {
    since_ms: Option<u64>,
}

impl Operation for OwnLoad {
    fn resume(&mut self, cx: &Context<'_>, reply: Option<edge::Reply>) -> Result<Next, Problem> {
        match reply {
            None => Ok(Next::Request(HostRequest::Load.into())),
            Some(edge::Reply::Host(HostReply::Load(minutes))) => {
                let now_ms = cx.now.unix_ms;
                let from_ms = self.since_ms.unwrap_or(now_ms.saturating_sub(PERIOD_MS_DEFAULT));
                Ok(HttpResponse::json(&Load::of_node(&minutes, from_ms, now_ms)))
            }
            other => unexpected_reply(&other),
        }
    }
}

impl Merge for Load {
    fn merge(parts: Vec<Self>, silent: Vec<String>) -> Self {
        Self::of_parts(&parts, silent)
    }
}
