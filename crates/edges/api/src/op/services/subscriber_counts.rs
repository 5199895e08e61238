//! GET /v1/subscriber-counts: returns the number of subscribers of several services, from all
//! nodes.

use crate::{
    all_nodes::{self, Merge},
    names,
    op::service_resource,
    operation::{HttpRequest, Plan, Step, json},
    problem::Problem,
};
use access::Action;
use api_types::SubscriberCounts;
use edge::{Right, ask};
use naming::ServiceKey;
use std::sync::Arc;

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let namespace = request.params.namespace()?;
    let names = request.params.take("services").unwrap_or_default();
    let service = |name: &str| {
        let (group, name) = name.split_once("@@").unwrap_or((names::DEFAULT_GROUP, name));
        let (group, name) = (names::group(group)?, names::service(name)?);
        Ok(ServiceKey { namespace: Arc::clone(&namespace), group, name })
    };
    let names = names.split(' ').filter(|name| !name.is_empty());
    let services: Vec<ServiceKey> = names.map(service).collect::<Result<_, Problem>>()?;
    let right = Right::ToAll(Action::Read, services.iter().map(service_resource).collect());
    Ok(all_nodes::plan::<SubscriberCounts>(request, right, |_| {
        Step::ask(ask::naming::CountSubscribers { services }, |_, counts| {
            json(&SubscriberCounts { counts, silent: Vec::new() })
        })
    }))
}

/// Path and query of a request for these services of one namespace.
pub(crate) fn uri(services: &[ServiceKey]) -> String {
    let namespace = services.first().map_or(access::PUBLIC_NAMESPACE, |key| &key.namespace);
    let names: Vec<String> = services.iter().map(ServiceKey::grouped_name).collect();
    let query = form_urlencoded::Serializer::new(String::new())
        .append_pair("namespace", namespace)
        .append_pair("services", &names.join(" "))
        .finish();
    format!("/v1/subscriber-counts?{query}")
}

impl Merge for SubscriberCounts {
    const SKIPS_STOPPED_NODES: bool = true;

    fn merge(parts: Vec<Self>, silent: Vec<String>) -> Self {
        let mut counts = Vec::new();
        for part in parts {
            counts.resize(counts.len().max(part.counts.len()), 0);
            counts.iter_mut().zip(part.counts).for_each(|(sum, count)| *sum += count);
        }
        Self { counts, silent }
    }
}
