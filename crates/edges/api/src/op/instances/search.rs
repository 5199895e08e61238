//! GET /v1/instance-search: finds instances by address or metadata, in all services that the user
//! may read.

use crate::{
    content_diff::secret_ranges,
    op::service_resource,
    operation::{HttpRequest, Plan, Step, json},
    problem::Problem,
    search::{Needle, Search},
};
use access::{Action, Principal};
use api_types::{InstanceMatch, List};
use edge::{Compute, HostPort, Right, Source, Views};
use naming::{Instance, ServiceKey, ServiceView};
use std::sync::Arc;

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let search = Search::parse(&mut request.params)?;
    let mut plan = Plan::new(Right::Everyone, move |cx| {
        let user = cx.principal.clone();
        Step::ask(Compute::new(move |views| find(views, &user, &search)), |_, found| json(&found))
    });
    plan.requirement.source = Source::Registry;
    Ok(plan)
}

fn find(views: &dyn Views, user: &Principal, search: &Search) -> List<InstanceMatch> {
    let Search { needle, namespace, offset, limit } = search;
    let access = views.access();
    let may_read = |service: &ServiceView| {
        access.allows(user, Action::Read, &service_resource(&service.key)).is_ok()
    };
    let mut found = List { count: 0, offset: *offset, items: Vec::new() };
    for service in views.services(namespace.as_deref(), &may_read, 0, usize::MAX).items {
        for instance in service.instances.iter().filter(|instance| matches(instance, needle)) {
            found.count += 1;
            if found.count > *offset && found.items.len() < *limit {
                found.items.push(describe(&service.key, instance, needle));
            }
        }
    }
    found
}

fn matches(instance: &Instance, needle: &Needle) -> bool {
    let address = HostPort { host: instance.ip.to_string(), port: instance.port }.to_string();
    needle.is_in(&address) || matched_entries(instance, needle).next().is_some()
}

/// Each entry is searched as `key=value`.
fn matched_entries<'a>(
    instance: &'a Instance,
    needle: &Needle,
) -> impl Iterator<Item = (&'a Arc<str>, &'a Arc<str>)> {
    let entries = instance.metadata.iter();
    entries.filter(|(key, value)| needle.is_in(&[key, "=", value].concat()))
}

fn describe(service: &ServiceKey, instance: &Instance, needle: &Needle) -> InstanceMatch {
    let secrets = matched_entries(instance, needle).map(|(key, value)| {
        (Arc::clone(key), secret_ranges(value, 0, &syntax::secret_parts(key, value)))
    });
    InstanceMatch {
        namespace: Arc::clone(&service.namespace),
        group: Arc::clone(&service.group),
        service: Arc::clone(&service.name),
        instance: instance.into(),
        matched_keys: matched_entries(instance, needle).map(|(key, _)| Arc::clone(key)).collect(),
        secrets: secrets.filter(|(_, ranges)| !ranges.is_empty()).collect(),
    }
}
