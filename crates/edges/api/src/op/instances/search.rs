//! GET /v1/instance-search: finds instances by address or metadata, in all services that the user
//! may read.

use crate::{
    content_diff::secret_ranges,
    op::listing::Visibility,
    operation::{HttpRequest, Plan, Step, json},
    problem::Problem,
    search::{Needle, Search},
};
use access::Principal;
use api_types::{InstanceMatch, List};
use edge::{Compute, Right, Source, Views};
use naming::{Instance, ServiceKey, ServiceView};
use std::{fmt::Write, sync::Arc};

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
    let visibility = Visibility::new(views, user);
    let may_read = |service: &ServiceView| visibility.shows_service(&service.key);
    let mut found = List { count: 0, offset: *offset, items: Vec::new() };
    let mut scratch = String::new();
    for service in views.services(namespace.as_deref(), &may_read, 0, usize::MAX).items {
        for instance in service.instances.iter().filter(|it| matches(it, needle, &mut scratch)) {
            found.count += 1;
            if found.count > *offset && found.items.len() < *limit {
                found.items.push(describe(&service.key, instance, needle));
            }
        }
    }
    found
}

/// The address and the entries are the lines of one text. No match can span two of them, because a
/// needle has only one line.
fn matches(instance: &Instance, needle: &Needle, scratch: &mut String) -> bool {
    scratch.clear();
    let Instance { ip, port, .. } = instance;
    let (open, close) = if ip.contains(':') { ("[", "]") } else { ("", "") };
    write!(scratch, "{open}{ip}{close}:{port}").expect("a text is written to memory");
    for (key, value) in &*instance.metadata {
        scratch.extend(["\n", key, "=", value]);
    }
    needle.is_in_scratch(scratch)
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
