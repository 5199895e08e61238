//! GET /v1/load: returns the numbers of registrations, pushes, config writes and requests by
//! minute, from all nodes.

use crate::{
    all_nodes::{self, Merge},
    operation::{HttpRequest, Plan, Step, json},
    past::PERIOD_MS_DEFAULT,
    problem::Problem,
};
use access::{Action, Resource};
use api_types::Load;
use edge::{Right, ask};

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let since_ms = request.params.time("since")?;
    let right = Right::To(Action::Read, Resource::Server);
    Ok(all_nodes::plan::<Load>(request, right, move |_| {
        Step::ask(ask::host::Load {}, move |cx, minutes| {
            let now_ms = cx.now.unix_ms;
            let from_ms = since_ms.unwrap_or(now_ms.saturating_sub(PERIOD_MS_DEFAULT));
            json(&Load::of_node(&minutes, from_ms, now_ms))
        })
    }))
}

impl Merge for Load {
    fn merge(parts: Vec<Self>, silent: Vec<String>) -> Self {
        Self::of_parts(&parts, silent)
    }
}
