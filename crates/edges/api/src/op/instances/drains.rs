//! GET /v1/drains: returns the instances that operators have drained or disabled, including those
//! that are gone.

use crate::{
    filter::Filter,
    op::listing::Visibility,
    operation::{Context, HttpRequest, Next, Plan, Step, json},
    problem::Problem,
};
use access::Resource;
use api_types::{DrainedInstance, List};
use edge::{Right, Views, ask};
use naming::{Drain, DrainCursor, ServiceKey};
use std::sync::Arc;

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let namespace = request.params.namespace_or_all()?;
    let filter = request.params.filter()?;
    let (offset, limit) = request.params.page()?;
    let found = List { count: 0, offset, items: Vec::new() };
    let search = DrainSearch { namespace, filter, limit, found };
    Ok(Plan::new(Right::List(search.scope()), |_| search.run(None)))
}

/// Counts all matching drains, and keeps those of the requested page.
#[derive(Debug)]
struct DrainSearch {
    /// `None` for all namespaces.
    namespace: Option<Arc<str>>,
    filter: Filter,
    limit: usize,
    found: List<DrainedInstance>,
}

impl DrainSearch {
    fn scope(&self) -> Resource {
        Resource::Service {
            namespace: self.namespace.clone().unwrap_or_else(|| "*".into()),
            group: self.filter.group.clone().unwrap_or_else(|| "*".into()),
            name: "*".into(),
        }
    }

    fn run(mut self, cursor: Option<DrainCursor>) -> Next {
        Step::ask(ask::naming::Drains { cursor }, move |cx, (drains, next)| {
            self.add(cx, drains);
            if next.is_some() { self.run(next) } else { json(&self.found) }
        })
    }

    fn add(&mut self, cx: &Context<'_>, mut drains: Vec<Drain>) {
        let visibility = Visibility::new(cx.views, cx.principal);
        drains.retain(|it| self.matches(&it.service) && visibility.shows_service(&it.service));
        for drain in drains {
            self.found.count += 1;
            if self.found.count > self.found.offset && self.found.items.len() < self.limit {
                self.found.items.push(describe(cx.views, drain));
            }
        }
    }

    fn matches(&self, service: &ServiceKey) -> bool {
        self.namespace.as_ref().is_none_or(|namespace| *namespace == service.namespace)
            && self.filter.matches(&service.group, &service.name)
    }
}

fn describe(views: &dyn Views, Drain { service, address, is_lasting }: Drain) -> DrainedInstance {
    let present = views.service(&service).is_some_and(|it| it.instances.get(&address).is_some());
    DrainedInstance {
        namespace: service.namespace,
        group: service.group,
        service: service.name,
        ip: address.ip,
        port: address.port,
        cluster: address.cluster_name,
        present,
        keep: is_lasting,
    }
}
