//! Targets for Prometheus's HTTP service discovery: `GET /prometheus`,
//! `/prometheus/namespaceId/{id}` and `/prometheus/namespaceId/{id}/service/{name}`.

use crate::{
    operation::{Context, Guard, Next, Operation, respond},
    wire::{
        error::ApiError,
        form::{self, Form},
        response::Response,
    },
};
use base::Repeated;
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

/// Labels that every target has. `LabelWriter::write` has their values in the same order.
const OWN_LABELS: [&str; 5] = [
    "__meta_namespaceId",
    "__meta_groupName",
    "__meta_serviceName",
    "__meta_clusterName",
    "__meta_healthy",
];
/// Size of a target without its names, its address and its metadata.
const TARGET_BYTES: usize = 160;

/// Writes the list as JSON, without an allocation for each instance.
fn encode(services: &[Arc<ServiceView>]) -> Vec<u8> {
    let mut json = Vec::with_capacity(services.iter().map(|view| size_of_targets(view)).sum());
    let (mut labels, mut writer) = (Repeated::default(), LabelWriter::new());
    json.push(b'[');
    for view in services {
        for instance in view.instances.iter() {
            json.extend_from_slice(br#"{"targets":["#);
            write_address(&mut json, instance);
            json.extend_from_slice(br#"],"labels":{"#);
            let Instance { cluster_name: cluster, healthy, metadata, .. } = &**instance;
            let values = LabelValues { service: &view.key, cluster, healthy: *healthy, metadata };
            labels.write(&mut json, values, |json, values| writer.write(json, values));
            json.extend_from_slice(b"}},");
        }
    }
    json.pop_if(|last| *last == b',');
    json.push(b']');
    json
}

fn write_address(json: &mut Vec<u8>, instance: &Instance) {
    let (host, port) = (base::bare_host(&instance.ip), instance.port);
    if host.contains(':') {
        write_text(json, &format_args!("[{host}]:{port}"));
    } else {
        write_text(json, &format_args!("{host}:{port}"));
    }
}

/// Everything that the labels of a target depend on.
#[derive(PartialEq)]
struct LabelValues<'a> {
    service: &'a ServiceKey,
    cluster: &'a Arc<str>,
    healthy: bool,
    metadata: &'a Arc<BTreeMap<Arc<str>, Arc<str>>>,
}

struct LabelWriter<'a> {
    /// The metadata keys of the last instance. The instances of a service mostly have the same.
    keys: Vec<&'a str>,
    /// The sorted labels for these keys, each with its place in `values`.
    labels: Vec<(String, usize)>,
    values: Vec<&'a str>,
}

impl<'a> LabelWriter<'a> {
    fn new() -> Self {
        Self { keys: Vec::new(), labels: labels(&[]), values: Vec::new() }
    }

    fn write(&mut self, json: &mut Vec<u8>, values: &LabelValues<'a>) {
        let LabelValues { service, cluster, healthy, metadata } = *values;
        let keys = metadata.keys().map(|key| &**key);
        if !keys.clone().eq(self.keys.iter().copied()) {
            self.keys = keys.collect();
            self.labels = labels(&self.keys);
        }
        let healthy = if healthy { "true" } else { "false" };
        let ServiceKey { namespace, group, name } = service;
        self.values.clear();
        self.values.extend(metadata.values().map(|value| &**value));
        self.values.extend([&**namespace, group, name, cluster, healthy]);
        for (label, place) in &self.labels {
            json.extend_from_slice(label.as_bytes());
            write_text(json, self.values[*place]);
            json.push(b',');
        }
        json.pop();
    }
}

fn write_text(json: &mut Vec<u8>, text: &(impl Serialize + ?Sized)) {
    serde_json::to_writer(json, text).expect("a text is written to memory");
}

/// An estimate, which spares the copies of a growing buffer.
fn size_of_targets(view: &ServiceView) -> usize {
    let ServiceKey { namespace, group, name } = &view.key;
    let common = TARGET_BYTES + namespace.len() + group.len() + name.len();
    view.instances.iter().map(|instance| common + size_of_texts(instance)).sum()
}

fn size_of_texts(instance: &Instance) -> usize {
    let pairs = instance.metadata.iter().map(|(key, value)| key.len() + value.len() + 8);
    instance.ip.len() + instance.cluster_name.len() + pairs.sum::<usize>()
}

/// Each label as a key of JSON, which needs no escapes. Of keys with the same label, the last
/// counts.
fn labels(keys: &[&str]) -> Vec<(String, usize)> {
    let names = keys.iter().map(|key| label(key)).chain(OWN_LABELS.map(str::to_owned));
    let places: BTreeMap<String, usize> = names.zip(0..).collect();
    places.into_iter().map(|(name, place)| (format!("\"{name}\":"), place)).collect()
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
        let readable = context.views.access().readable(&context.call.principal);
        let matches = |ServiceView { key, .. }: &ServiceView| {
            self.service.as_ref().is_none_or(|name| **name == *key.name)
                && readable.has_service(&key.namespace, &key.group, &key.name)
        };
        let found = context.views.services(self.namespace.as_deref(), &matches, 0, usize::MAX);
        respond(Response::encoded_json(encode(&found.items).into()))
    }
}
