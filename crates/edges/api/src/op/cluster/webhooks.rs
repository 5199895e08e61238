//! GET /v1/webhooks: returns the webhooks with their backlogs, as all nodes see them.

use crate::{
    all_nodes::{self, Merge},
    operation::{HttpRequest, Plan, Step, json},
    problem::Problem,
};
use access::{Action, Resource};
use api_types::{Webhook, Webhooks};
use edge::{Right, ask};

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    // A failure can name internal hosts, so only administrators may read it.
    let right = Right::To(Action::Read, Resource::Accounts);
    Ok(all_nodes::plan::<Webhooks>(request, right, |_| {
        Step::ask(ask::Status {}, |_, status| {
            let items = status.counters.webhooks.iter().map(Webhook::from).collect();
            json(&Webhooks { items, silent: Vec::new() })
        })
    }))
}

impl Merge for Webhooks {
    const SKIPS_STOPPED_NODES: bool = true;

    /// Prefers the report of a failure, which comes from the leader.
    fn merge(parts: Vec<Self>, silent: Vec<String>) -> Self {
        let mut items: Vec<Webhook> = parts.into_iter().flat_map(|part| part.items).collect();
        items.sort_by_key(|it| (it.name.clone(), it.failure.is_none(), !it.active));
        items.dedup_by(|one, other| one.name == other.name);
        Self { items, silent }
    }
}
