//! Targets for Prometheus's HTTP service discovery: `GET /prometheus`,
//! `/prometheus/namespaceId/{id}` and `/prometheus/namespaceId/{id}/service/{name}`.

use super::fields::resource;
use crate::{
    operation::{Context, Guard, Next, Operation, respond},
    wire::{
        error::ApiError,
        form::{self, Form},
        response::Response,
    },
};
use access::Action;
use naming::{Instance, ServiceKey, ServiceView};
use serde::Serialize;
use std::{collections::BTreeMap, sync::Arc};

/// Lists all instances of the selected services that the caller may read. Unhealthy ones are
/// included, because Prometheus must monitor them too.
#[derive(Debug)]
struct ListTargets {
    /// `None` means all namespaces.
    namespace: Option<Arc<str>>,
    /// Name of the service, in any group; `None` means all services.
    service: Option<String>,
}

#[derive(Serialize)]
struct Target<'a> {
    targets: [String; 1],
    labels: BTreeMap<String, &'a str>,
}

impl<'a> Target<'a> {
    fn of(service: &'a ServiceKey, instance: &'a Instance) -> Self {
        let pairs = instance.metadata.iter().map(|(name, value)| (label(name), &**value));
        let mut labels: BTreeMap<String, &str> = pairs.collect();
        let own: [(&str, &str); 5] = [
            ("__meta_namespaceId", &service.namespace),
            ("__meta_groupName", &service.group),
            ("__meta_serviceName", &service.name),
            ("__meta_clusterName", &instance.cluster_name),
            ("__meta_healthy", if instance.healthy { "true" } else { "false" }),
        ];
        labels.extend(own.map(|(name, value)| (name.to_owned(), value)));
        let Instance { ip, port, .. } = instance;
        let target = base::join_host_port(base::bare_host(ip), *port);
        Self { targets: [target], labels }
    }
}

/// Converts a metadata key to a valid label name. One invalid name would make Prometheus refuse the
/// whole list.
fn label(name: &str) -> String {
    let allowed = |c: char| if c.is_ascii_alphanumeric() { c } else { '_' };
    let label: String = name.chars().map(allowed).collect();
    let is_valid = label.starts_with(|c: char| !c.is_ascii_digit());
    if !is_valid {
        format!("_{label}")
    } else if is_reserved(&label) {
        format!("__meta_metadata_{label}")
    } else {
        label
    }
}

/// Whether Prometheus itself acts on a label. With these, whoever registers an instance could
/// choose the address, path and parameters of a scrape, or write into the series of another job.
fn is_reserved(label: &str) -> bool {
    label.starts_with("__") || ["job", "instance"].contains(&label)
}

pub(crate) fn all(_: &Form) -> Result<Operation, ApiError> {
    Ok(ListTargets { namespace: None, service: None }.into_operation())
}

/// Parses the end of the path: the id of the namespace, optionally followed by `/service/` and a
/// name.
pub(crate) fn within(below: &str) -> Result<Operation, ApiError> {
    let (namespace, service) = match below.split_once("/service/") {
        Some((namespace, service)) => (namespace, Some(service.to_owned())),
        None => (below, None),
    };
    Ok(ListTargets { namespace: Some(form::canonical(Some(namespace))), service }.into_operation())
}

impl ListTargets {
    /// Requires only a login, because the services are not known yet. `run` returns only services
    /// that the caller may read.
    fn into_operation(self) -> Operation {
        let guard = Guard::read_permitted_services();
        Operation::new(guard, move |context| self.run(context))
    }

    fn run(&self, context: &Context<'_>) -> Next {
        let access = context.views.access();
        let matches = |view: &ServiceView| {
            let has_name = self.service.as_ref().is_none_or(|name| **name == *view.key.name);
            let may_read = || {
                access.allows(&context.call.principal, Action::Read, &resource(&view.key)).is_ok()
            };
            has_name && may_read()
        };
        let found = context.views.services(self.namespace.as_deref(), &matches, 0, usize::MAX);
        let targets = found
            .items
            .iter()
            .flat_map(|view| view.instances.iter().map(|instance| Target::of(&view.key, instance)));
        respond(Response::json(&targets.collect::<Vec<_>>()))
    }
}
