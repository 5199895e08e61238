//! GET /v1/warnings: returns the conditions that need the attention of an operator, as all nodes
//! see them.

use crate::{
    all_nodes::{self, Merge},
    op::cache,
    operation::{Context, HttpRequest, Next, Plan, Step, json},
    problem::Problem,
    warnings::{self, Observer},
};
use access::{Action, Resource};
use api_types::Warnings;
use edge::{Right, ask};
use std::sync::Arc;

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let right = Right::To(Action::Read, Resource::Server);
    Ok(match request.all_nodes() {
        Some(uri) => Plan::new(right, |cx| of_cluster(cx, uri)),
        None => Plan::new(right, |_| Step::ask(ask::Status {}, |cx, status| of_node(cx, &status))),
    })
}

/// Collects the warnings of all nodes, and then those of the cache. The stores are queried
/// in a separate request, so that a busy store cannot hide the other warnings of its node.
fn of_cluster(cx: &Context<'_>, uri: Arc<str>) -> Next {
    all_nodes::read_merged(cx, uri, |cx, mut warnings: Warnings| {
        all_nodes::read(cx, cache::status::PATH.into(), move |cx, responses| {
            cache::status::add_warnings(cx, responses, &mut warnings);
            warnings.report_silent();
            json(&warnings)
        })
    })
}

/// Conditions that this node sees.
fn of_node(cx: &Context<'_>, status: &edge::Status) -> Next {
    let mut warnings = Warnings { items: observer(cx).of_node(status, cx.now), silent: Vec::new() };
    warnings.items.extend(observer(cx).of_shared_caches());
    // Only the plan of the leader counts.
    if status.leader != Some(status.node) || cx.views.shards().map.shards.is_empty() {
        return add_services(cx, warnings);
    }
    Step::ask(ask::shards::Plan {}, move |cx, steps| {
        warnings
            .items
            .extend(steps.iter().filter_map(|step| warnings::shards::of_step(step, &cx.names())));
        add_services(cx, warnings)
    })
}

/// Adds the conditions of services, and responds.
fn add_services(cx: &Context<'_>, mut warnings: Warnings) -> Next {
    let (unhealthy, disabled) = observer(cx).of_services();
    warnings.items.extend(unhealthy);
    if disabled.is_empty() {
        return json(&warnings);
    }
    let services = disabled.iter().map(|view| view.key.clone()).collect();
    Step::ask(ask::naming::CountSubscribers { services }, move |_, counts| {
        warnings.items.extend(warnings::of_disabled(&disabled, counts));
        json(&warnings)
    })
}

fn observer<'a>(cx: &Context<'a>) -> Observer<'a> {
    Observer { views: cx.views, reader: Some(cx.principal) }
}

impl Merge for Warnings {
    const SKIPS_STOPPED_NODES: bool = true;

    fn merge(parts: Vec<Self>, silent: Vec<String>) -> Self {
        Self::of_parts(parts, silent)
    }
}
