//! GET /v1/warnings: returns the conditions that need the attention of an operator, as all nodes
//! see them.

use crate::{
    all_nodes::{self, Merge},
    op::{cache, config_resource, service_resource},
    operation::{Context, HttpRequest, Next, Plan, Step, json},
    problem::Problem,
};
use access::{Action, Resource};
use api_types::{Warning, Warnings};
use edge::{CacheUse, Right, ask};
use naming::ServiceView;
use std::sync::Arc;

/// Maximum number of services in the response of one node.
const SERVICES_MAX: usize = 100;
/// Maximum number of unencrypted configs that a warning names.
const CONFIGS_MAX: usize = 10;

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
    let mut warnings = Warnings { items: Warning::of_status(status), silent: Vec::new() };
    warnings.items.extend(Warning::of_health(cx.names().of(status.node), &cx.views.health()));
    warnings.items.extend(Warning::of_health_checks(status));
    warnings.items.extend(Warning::of_webhooks(&status.counters.webhooks));
    warnings.items.extend(Warning::of_clock(status));
    warnings.items.extend(Warning::of_certificates(status, cx.now.unix_ms));
    warnings.items.extend(Warning::of_kept_configs(status, |key| {
        cx.views.access().allows(cx.principal, Action::Read, &config_resource(key)).is_ok()
    }));
    warnings.items.extend(Warning::of_unencrypted_configs(&unencrypted_configs(cx)));
    for silence in &status.silences {
        warnings.items.push(Warning::of_silence(
            cx.names().of(silence.node),
            silence,
            cx.now.unix_ms,
        ));
    }
    warnings.items.extend(Warning::of_lost_instances(status.lost_instances, cx.now.unix_ms));
    let networks = cx.views.server().cache_anonymous_from;
    warnings.items.extend(Warning::of_anonymous_cache(cx.names().of(status.node), &networks));
    let shows_keys = CacheUse::List.check(&cx.views.access(), cx.principal).is_ok();
    warnings.items.extend(Warning::of_shards(
        status.node,
        &cx.views.shards(),
        &status.cluster,
        shows_keys,
    ));
    // Only the plan of the leader counts.
    if status.leader != Some(status.node) || cx.views.shards().map.shards.is_empty() {
        return add_services(cx, warnings);
    }
    Step::ask(ask::shards::Plan {}, move |cx, steps| {
        warnings.items.extend(steps.iter().filter_map(|step| Warning::of_step(step, &cx.names())));
        add_services(cx, warnings)
    })
}

/// Adds the conditions of services, and responds.
fn add_services(cx: &Context<'_>, mut warnings: Warnings) -> Next {
    let has_healthy = |view: &Arc<ServiceView>| view.instances.iter().any(|it| it.healthy);
    let (disabled, unhealthy): (Vec<_>, Vec<_>) =
        without_traffic(cx).into_iter().partition(has_healthy);
    warnings.items.extend(unhealthy.iter().map(|view| Warning::unhealthy(view)));
    if disabled.is_empty() {
        return json(&warnings);
    }
    // Disabled services only need attention if they have subscribers.
    let services = disabled.iter().map(|view| view.key.clone()).collect();
    Step::ask(ask::naming::CountSubscribers { services }, move |_, counts| {
        let called = disabled.iter().zip(counts).filter(|(_, subscribers)| *subscribers > 0);
        warnings.items.extend(called.map(|(view, _)| Warning::disabled(view)));
        json(&warnings)
    })
}

/// Finds the services that have instances, but none that gets traffic.
fn without_traffic(cx: &Context<'_>) -> Vec<Arc<ServiceView>> {
    let access = cx.views.access();
    let matches = |view: &ServiceView| {
        !view.instances.is_empty()
            && !view.instances.iter().any(|instance| instance.takes_traffic())
            && access.allows(cx.principal, Action::Read, &service_resource(&view.key)).is_ok()
    };
    cx.views.services(None, &matches, 0, SERVICES_MAX).items
}

/// Finds the `cipher-` configs without a data key, among those that the caller may read.
fn unencrypted_configs(cx: &Context<'_>) -> edge::Page<Arc<config::Entry>> {
    let access = cx.views.access();
    let matches = |entry: &config::Entry| {
        entry.key.has_cipher_prefix()
            && entry.details.encrypted_data_key.is_empty()
            && access.allows(cx.principal, Action::Read, &config_resource(&entry.key)).is_ok()
    };
    cx.views.configs(None, &matches, 0, CONFIGS_MAX)
}

impl Merge for Warnings {
    const SKIPS_STOPPED_NODES: bool = true;

    fn merge(parts: Vec<Self>, silent: Vec<String>) -> Self {
        Self::of_parts(parts, silent)
    }
}
