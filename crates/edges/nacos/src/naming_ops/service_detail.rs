//! Shows the properties of a service: `GET /v1/ns/service`, `/v2/ns/service`,
//! `/v1/ns/catalog/service`, and `ns/service` of v3.

use super::{cluster::CheckerInfo, fields::read_guard, service::SelectorInfo};
use crate::{
    operation::{Context, Next, Operation, Step, respond},
    wire::{
        error::{ApiError, ErrorCode},
        form::Form,
        response::{Response, Transport},
    },
};
use edge::ask;
use naming::{ClusterSettings, ServiceKey, ServiceKind, ServiceView};
use serde::Serialize;
use std::{collections::BTreeMap, sync::Arc};

type Metadata = BTreeMap<Arc<str>, Arc<str>>;

#[derive(Debug)]
struct ShowService {
    service: ServiceKey,
    api: Api,
}

/// API of the request. It determines the format of the response.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Api {
    Service,
    Catalog,
}

pub(crate) fn from_http(form: &Form) -> Result<Operation, ApiError> {
    Ok(ShowService { service: form.service()?, api: Api::Service }.into_operation())
}

pub(crate) fn catalog(form: &Form) -> Result<Operation, ApiError> {
    Ok(ShowService { service: form.service()?, api: Api::Catalog }.into_operation())
}

/// Error of the catalog for a service that does not exist.
pub(crate) fn not_found(service: &ServiceKey) -> ApiError {
    ApiError::not_found(format!("service {} is not found!", service.grouped_name()))
}

fn is_ephemeral(view: &ServiceView) -> bool {
    let kind = view.metadata.as_ref().and_then(|metadata| metadata.kind);
    match view.instances.iter().next() {
        Some(instance) => instance.ephemeral,
        None => kind != Some(ServiceKind::Persistent),
    }
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct V1<'a> {
    namespace_id: &'a str,
    group_name: &'a str,
    name: &'a str,
    protect_threshold: f64,
    metadata: &'a Metadata,
    selector: SelectorInfo<'a>,
    clusters: Vec<V1Cluster<'a>>,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct V1Cluster<'a> {
    name: &'a str,
    health_checker: CheckerInfo<'a>,
    metadata: &'a Metadata,
}

impl<'a> V1Cluster<'a> {
    fn of(name: &'a str, settings: &'a ClusterSettings) -> Self {
        Self {
            name,
            health_checker: CheckerInfo::of(&settings.checker),
            metadata: &settings.metadata,
        }
    }
}

/// Namespace of the service. It is the only field whose name differs between v2 and v3.
#[derive(Serialize)]
enum Namespace<'a> {
    #[serde(rename = "namespace")]
    V2(&'a str),
    #[serde(rename = "namespaceId")]
    V3(&'a str),
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct V2<'a> {
    #[serde(flatten)]
    namespace: Namespace<'a>,
    service_name: &'a str,
    group_name: &'a str,
    cluster_map: BTreeMap<&'a str, V2Cluster<'a>>,
    metadata: &'a Metadata,
    protect_threshold: f64,
    selector: SelectorInfo<'a>,
    ephemeral: bool,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct V2Cluster<'a> {
    cluster_name: &'a str,
    health_checker: CheckerInfo<'a>,
    healthy_check_port: u16,
    use_instance_port_for_check: bool,
    metadata: &'a Metadata,
}

impl<'a> V2Cluster<'a> {
    fn of(cluster_name: &'a str, settings: &'a ClusterSettings) -> Self {
        Self {
            cluster_name,
            health_checker: CheckerInfo::of(&settings.checker),
            healthy_check_port: settings.check_port,
            use_instance_port_for_check: settings.checks_instance_port,
            metadata: &settings.metadata,
        }
    }
}

#[derive(Serialize)]
struct Catalog<'a> {
    service: CatalogService<'a>,
    clusters: Vec<CatalogCluster<'a>>,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct CatalogService<'a> {
    name: &'a str,
    group_name: &'a str,
    protect_threshold: f64,
    selector: SelectorInfo<'a>,
    metadata: &'a Metadata,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct CatalogCluster<'a> {
    service_name: &'a str,
    name: &'a str,
    health_checker: CheckerInfo<'a>,
    default_port: u16,
    default_check_port: u16,
    #[serde(rename = "useIPPort4Check")]
    checks_instance_port: bool,
    metadata: &'a Metadata,
}

impl<'a> CatalogCluster<'a> {
    fn of(service_name: &'a str, name: &'a str, settings: &'a ClusterSettings) -> Self {
        Self {
            service_name,
            name,
            health_checker: CheckerInfo::of(&settings.checker),
            default_port: 80,
            default_check_port: settings.check_port,
            checks_instance_port: settings.checks_instance_port,
            metadata: &settings.metadata,
        }
    }
}

impl ShowService {
    fn into_operation(self) -> Operation {
        Operation::new(read_guard(&self.service), move |context| self.run(context))
    }

    fn run(self, context: &Context<'_>) -> Next {
        context.views.service(&self.service).ok_or_else(|| self.service_unknown())?;
        let service = self.service.clone();
        Step::ask(ask::naming::Clusters { service }, move |context, clusters| {
            let view =
                context.views.service(&self.service).ok_or_else(|| self.service_unknown())?;
            respond(self.response(&view, &clusters, context.transport))
        })
    }

    fn service_unknown(&self) -> ApiError {
        let ServiceKey { namespace, .. } = &self.service;
        let grouped_name = self.service.grouped_name();
        match self.api {
            Api::Service => ApiError::plain(format!(
                "service not found, namespace: {namespace}, serviceName: {grouped_name}"
            ))
            .with_code(ErrorCode::ServiceUnknown),
            Api::Catalog => not_found(&self.service),
        }
    }

    fn response(
        &self,
        view: &ServiceView,
        clusters: &BTreeMap<Arc<str>, Arc<ClusterSettings>>,
        transport: &Transport,
    ) -> Response {
        let service_metadata = view.metadata.as_deref().cloned().unwrap_or_default();
        let selector = SelectorInfo::of(&service_metadata.selector);
        let ServiceKey { namespace, group, name } = &self.service;
        let grouped_name = self.service.grouped_name();
        // Names of all clusters that have instances or settings.
        let mut all: BTreeMap<&str, ClusterSettings> = BTreeMap::new();
        for instance in view.instances.iter() {
            all.entry(&instance.cluster_name).or_default();
        }
        for (name, settings) in clusters {
            all.insert(name, ClusterSettings::clone(settings));
        }
        match self.api {
            Api::Service if transport.has_envelope() => Response::json(&V2 {
                namespace: if transport.api().is_v3() {
                    Namespace::V3(namespace)
                } else {
                    Namespace::V2(namespace)
                },
                service_name: name,
                group_name: group,
                cluster_map: all
                    .iter()
                    .map(|(name, settings)| (*name, V2Cluster::of(name, settings)))
                    .collect(),
                metadata: &service_metadata.metadata,
                protect_threshold: view.protect_threshold,
                selector,
                ephemeral: is_ephemeral(view),
            }),
            Api::Service => Response::json(&V1 {
                namespace_id: namespace,
                group_name: group,
                name,
                protect_threshold: view.protect_threshold,
                metadata: &service_metadata.metadata,
                selector,
                clusters: all
                    .iter()
                    .map(|(name, settings)| V1Cluster::of(name, settings))
                    .collect(),
            }),
            Api::Catalog => Response::json(&Catalog {
                service: CatalogService {
                    name,
                    group_name: group,
                    protect_threshold: view.protect_threshold,
                    selector,
                    metadata: &service_metadata.metadata,
                },
                clusters: all
                    .iter()
                    .map(|(name, settings)| CatalogCluster::of(&grouped_name, name, settings))
                    .collect(),
            }),
        }
    }
}
