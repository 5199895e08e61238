//! Service catalog for the old console and scripts: `GET /v1/ns/catalog/services`,
//! `/v1/ns/catalog/instances`, `/v2/ns/catalog/instances`, and `ns/service/list` and
//! `ns/instance/list` of the admin and console APIs of v3. Also serves the similar
//! `/v1/ns/service/names` and `/v1/ns/instance/statuses`.
//!
//! Unlike the instance lists for SDKs, the catalog includes disabled instances and shows the true
//! health status. A name matches if it contains the search text, in which `*` stands for any
//! characters.

use super::{fields::read_guard, service_detail::not_found};
use crate::{
    operation::{Context, Guard, Next, Operation, filter::Filter, respond},
    wire::{
        api::Api,
        error::{ApiError, ErrorCode},
        form::{self, Form},
        paging::{self, Paging},
        response::{JSON, Response},
        service_info::{self, Host, Selection},
    },
};
use access::Resource;
use base::Consistency;
use edge::Format;
use naming::{Instance, ServiceKey, ServiceView};
use serde::Serialize;
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

const PAGE_SIZE_DEFAULT: usize = 20;

#[derive(Clone, Debug)]
struct ServiceFilter {
    /// `None` means all namespaces.
    namespace: Option<Arc<str>>,
    /// Matches services whose group contains the search text.
    group: Filter,
    /// Matches services whose name contains the search text.
    name: Filter,
    /// Whether to include only services with instances.
    non_empty: bool,
}

impl ServiceFilter {
    fn matches(&self, view: &ServiceView) -> bool {
        self.group.matches(&view.key.group)
            && self.name.matches(&view.key.name)
            && !(self.non_empty && view.instances.is_empty())
    }

    /// Requires the permission to read all services of the namespace, or of all namespaces.
    fn guard(&self) -> Guard {
        let all = || Arc::from("*");
        let namespace = self.namespace.clone().unwrap_or_else(all);
        Guard::read(Resource::Service { namespace, group: all(), name: all() }, Consistency::Stale)
    }
}

#[derive(Debug)]
struct CatalogServices {
    filter: ServiceFilter,
    with_instances: bool,
    paging: Paging,
}

pub(crate) fn services(form: &Form) -> Result<Operation, ApiError> {
    let filter_of = |name| Filter::containing(form.non_blank(name).unwrap_or_default());
    let filter = ServiceFilter {
        namespace: Some(form::canonical(form.get("namespaceId"))),
        group: filter_of("groupNameParam"),
        name: filter_of("serviceNameParam"),
        non_empty: form.flag(form.api.name("hasIpCount", "ignoreEmptyService"), false)?,
    };
    let with_instances = form.flag("withInstances", false)?;
    let paging = form.paging(PAGE_SIZE_DEFAULT)?;
    Ok(CatalogServices { filter, with_instances, paging }.into_operation())
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct ServiceSummary<'a> {
    name: &'a str,
    group_name: &'a str,
    cluster_count: usize,
    ip_count: usize,
    healthy_instance_count: usize,
    /// Whether the protect threshold is reached. As in Nacos, this is a string instead of a
    /// boolean.
    trigger_flag: &'static str,
}

impl<'a> ServiceSummary<'a> {
    fn of(view: &'a ServiceView) -> Self {
        let clusters: BTreeSet<&str> =
            view.instances.iter().map(|instance| &*instance.cluster_name).collect();
        let (all, healthy) = (view.instances.len(), view.instances.iter().filter(|i| i.healthy));
        let healthy = healthy.count();
        let protected = view.reaches_threshold(healthy, all);
        Self {
            name: &view.key.name,
            group_name: &view.key.group,
            cluster_count: clusters.len(),
            ip_count: all,
            healthy_instance_count: healthy,
            trigger_flag: if protected { "true" } else { "false" },
        }
    }
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct ServiceWithInstances<'a> {
    service_name: &'a str,
    group_name: &'a str,
    cluster_map: BTreeMap<&'a str, Cluster<'a>>,
    metadata: BTreeMap<Arc<str>, Arc<str>>,
    protect_threshold: f64,
}

#[derive(Default, Serialize)]
struct Cluster<'a> {
    hosts: Vec<Host<'a>>,
}

fn host<'a>(grouped_name: &'a str, instance: &'a Instance, api: Api) -> Host<'a> {
    let create = if api.is_v3() { Host::with_client_id } else { Host::new };
    create(grouped_name, instance, instance.healthy)
}

impl<'a> ServiceWithInstances<'a> {
    fn of(view: &'a ServiceView, grouped_name: &'a str, api: Api) -> Self {
        let mut cluster_map: BTreeMap<&str, Cluster<'_>> = BTreeMap::new();
        for instance in view.instances.iter() {
            let cluster = cluster_map.entry(&instance.cluster_name).or_default();
            cluster.hosts.push(host(grouped_name, instance, api));
        }
        Self {
            service_name: &view.key.name,
            group_name: &view.key.group,
            cluster_map,
            metadata: view
                .metadata
                .as_ref()
                .map(|service| service.metadata.clone())
                .unwrap_or_default(),
            protect_threshold: view.protect_threshold,
        }
    }
}

impl CatalogServices {
    fn into_operation(self) -> Operation {
        Operation::new(self.filter.guard(), move |context| self.run(context))
    }

    fn run(&self, context: &Context<'_>) -> Next {
        #[derive(Serialize)]
        #[serde(rename_all = "camelCase")]
        struct SummaryPage<'a> {
            count: usize,
            service_list: Vec<ServiceSummary<'a>>,
        }
        let Self { filter, paging, .. } = self;
        let namespace = filter.namespace.as_deref();
        let matches = |view: &ServiceView| filter.matches(view);
        let page = paging
            .read(|offset, limit| context.views.services(namespace, &matches, offset, limit))?;
        let api = context.transport.api();
        if !self.with_instances {
            let summaries = page.items.iter().map(|view| ServiceSummary::of(view));
            return respond(if api.is_v3() {
                paging::encode(JSON, &paging.page(page.count, summaries))?
            } else {
                let service_list = summaries.collect();
                paging::encode(JSON, &SummaryPage { count: page.count, service_list })?
            });
        }
        let grouped_names: Vec<String> =
            page.items.iter().map(|view| view.key.grouped_name()).collect();
        let services = page.items.iter().zip(&grouped_names);
        let services = services.map(|(view, name)| ServiceWithInstances::of(view, name, api));
        respond(if api.is_v3() {
            paging::encode(JSON, &paging.page(page.count, services))?
        } else {
            paging::encode(JSON, &services.collect::<Vec<_>>())?
        })
    }
}

#[derive(Debug)]
struct CatalogInstances {
    service: ServiceKey,
    selection: Selection,
    /// Requested page. If it is `None`, the response is a plain list of all instances.
    paging: Option<Paging>,
    /// The state that the instances on a page must have; `None` for any.
    healthy: Option<bool>,
    enabled: Option<bool>,
}

pub(crate) fn instances(form: &Form) -> Result<Operation, ApiError> {
    Ok(CatalogInstances::read(form, Some(form.paging(PAGE_SIZE_DEFAULT)?))?.into_operation())
}

/// Like v1, with filters. As in Nacos, `healthyOnly=false` selects the unhealthy instances.
pub(crate) fn instances_v2(form: &Form) -> Result<Operation, ApiError> {
    let mut query = CatalogInstances::read(form, Some(form.paging(PAGE_SIZE_DEFAULT)?))?;
    query.healthy = form.boolean("healthyOnly")?;
    query.enabled = form.boolean("enabledOnly")?;
    Ok(query.into_operation())
}

pub(crate) fn all_instances(form: &Form) -> Result<Operation, ApiError> {
    Ok(CatalogInstances::read(form, None)?.into_operation())
}

impl CatalogInstances {
    fn read(form: &Form, paging: Option<Paging>) -> Result<Self, ApiError> {
        let clusters = form::clusters(Some(&form.joined("clusterName")))?;
        let healthy_only = form.api.is_v3() && form.flag("healthyOnly", false)?;
        let selection = Selection { clusters, healthy_only };
        Ok(Self { service: form.service()?, selection, paging, healthy: None, enabled: None })
    }

    fn selected<'a>(&self, view: &'a ServiceView) -> impl Iterator<Item = &'a Instance> {
        self.selection.for_operators(view).filter(|instance| {
            self.healthy.is_none_or(|healthy| instance.healthy == healthy)
                && self.enabled.is_none_or(|enabled| instance.enabled == enabled)
        })
    }

    fn into_operation(self) -> Operation {
        Operation::new(read_guard(&self.service), move |context| self.run(context))
    }

    fn run(&self, context: &Context<'_>) -> Next {
        #[derive(Serialize)]
        struct V1Page<'a> {
            list: Vec<Host<'a>>,
            count: usize,
        }
        #[derive(Serialize)]
        struct V2Page<'a> {
            instances: Vec<Host<'a>>,
            count: usize,
        }
        let api = context.transport.api();
        let Some(view) = context.views.service(&self.service) else {
            let code = api.is_v3().then_some(ErrorCode::ServerError);
            return Err(ApiError { code, ..not_found(&self.service) });
        };
        let Some(paging) = self.paging else {
            let list =
                service_info::encode_cached(context.views, &view, Format::V3Admin, &self.selection);
            return respond(Response::encoded_json(list));
        };
        let grouped_name = self.service.grouped_name();
        let clusters = &self.selection.clusters;
        let is_empty = self.selection.for_operators(&view).next().is_none();
        if is_empty && !clusters.is_empty() && !api.is_v3() {
            let text = format!("cluster {} is not found!", clusters.join(","));
            return Err(ApiError::not_found(text));
        }
        let edge::Page { count, items } = paging.read(|offset, limit| edge::Page {
            count: self.selected(&view).count(),
            items: self.selected(&view).skip(offset).take(limit).collect(),
        })?;
        let list: Vec<_> =
            items.iter().map(|instance| host(&grouped_name, instance, api)).collect();
        respond(if api.is_v3() {
            paging::encode(JSON, &paging.page(count, list))?
        } else if context.transport.has_envelope() {
            paging::encode(JSON, &V2Page { instances: list, count })?
        } else {
            paging::encode(JSON, &V1Page { list, count })?
        })
    }
}

pub(crate) fn names(form: &Form) -> Result<Operation, ApiError> {
    let namespace = form.non_blank("namespaceId").map(|id| form::canonical(Some(id)));
    let part = Filter::containing(form.non_blank("expr").unwrap_or_default());
    let (group, name) = (Filter::default(), Filter::default());
    let filter = ServiceFilter { namespace, group, name, non_empty: false };
    Ok(Operation::new(filter.guard(), move |context| show_names(context, &filter, &part)))
}

/// Lists the services whose `group@@name` matches `part`.
fn show_names(context: &Context<'_>, filter: &ServiceFilter, part: &Filter) -> Next {
    #[derive(Serialize)]
    struct Names {
        #[serde(rename = "META-INF/services")]
        names: BTreeMap<Arc<str>, Vec<String>>,
        count: usize,
    }
    let namespace = filter.namespace.as_deref();
    let matches = |view: &ServiceView| part.matches(&view.key.grouped_name());
    let page = Paging::ALL
        .read(|offset, limit| context.views.services(namespace, &matches, offset, limit))?;
    let mut names: BTreeMap<Arc<str>, Vec<String>> = BTreeMap::new();
    names.extend(filter.namespace.clone().map(|namespace| (namespace, Vec::new())));
    for view in &page.items {
        let names = names.entry(view.key.namespace.clone()).or_default();
        names.push(view.key.grouped_name());
    }
    respond(paging::encode(JSON, &Names { names, count: page.count })?)
}

/// Parses the parameter `key`: `namespace##group@@name` or `group@@name`.
pub(crate) fn statuses(form: &Form) -> Result<Operation, ApiError> {
    let key = form.non_blank("key").ok_or_else(|| ApiError::required("key"))?;
    statuses_of_key(key)
}

pub(crate) fn statuses_of_key(key: &str) -> Result<Operation, ApiError> {
    let (namespace, name) = match key.split_once("##") {
        Some((namespace, name)) => (Some(namespace), name),
        None => (None, key),
    };
    let (group, name) = form::split_grouped(name);
    let namespace = form::canonical(namespace);
    crate::operation::check::namespace(&namespace)?;
    group.map_or(Ok(()), crate::operation::check::group)?;
    crate::operation::check::service(name)?;
    let group = group.filter(|group| !group.is_empty()).unwrap_or(form::DEFAULT_GROUP).into();
    let service = ServiceKey { namespace, group, name: name.into() };
    Ok(Operation::new(read_guard(&service), move |context| show_statuses(context, &service)))
}

fn show_statuses(context: &Context<'_>, service: &ServiceKey) -> Next {
    #[derive(Serialize)]
    struct Statuses {
        ips: Vec<String>,
    }
    let view = context.views.service(service);
    let instances = view.iter().flat_map(|view| view.instances.iter());
    let status = |instance: &Arc<Instance>| {
        format!("{}:{}_{}", instance.ip, instance.port, instance.healthy)
    };
    respond(Response::json(&Statuses { ips: instances.map(status).collect() }))
}
