//! Reads services with their settings and instances.

use super::{
    Error, Progress, Source,
    api::{INSTANCES, INSTANCES_V3, SERVICE, SERVICE_V3},
    json::{ClusterJson, InstanceJson, ServiceDetailJson, ServiceJson},
};
use crate::{Gap, HealthCheck, Service, in_parallel};
use naming::{Instance, InstanceAddress, ServiceKey};
use serde_json::Value;
use std::{collections::BTreeMap, sync::Arc};

/// Error code with which version 3 reports an unknown service. Its HTTP status is 400.
const SERVICE_NOT_EXIST: u64 = 21_008;

/// Health checks by cluster name.
type HealthChecks = BTreeMap<Arc<str>, HealthCheck>;

impl Source {
    /// Reads the services of these namespaces, with all their instances. Adds a gap for each
    /// service that is listed, but then cannot be found.
    pub(super) async fn services(
        self: &Arc<Self>,
        namespaces: &[Arc<str>],
        gaps: &mut Vec<Gap>,
        progress: Progress<'_>,
    ) -> Result<BTreeMap<ServiceKey, Service>, Error> {
        let mut listed = Vec::new();
        for namespace in namespaces {
            let query = [("namespaceId", &**namespace)];
            let progress = |done, total| progress("list of services", done, total);
            let found = self.pages::<ServiceJson>(&self.api.services, &query, progress).await?;
            listed.extend(found.into_iter().map(|service| (Arc::clone(namespace), service)));
        }
        let total = listed.len();
        let read = |(namespace, service)| {
            let source = Arc::clone(self);
            async move { source.service(namespace, service).await }
        };
        let read = in_parallel(listed, read, |done| progress("services", done, total)).await?;
        let mut services = BTreeMap::new();
        for (key, service) in read {
            match service {
                Some(service) => drop(services.insert(key, service)),
                None => gaps.push(Gap::of_removed(format!("service {key}"))),
            }
        }
        Ok(services)
    }

    /// Reads a service that was listed. `None` if the server does not have it any more.
    async fn service(
        &self,
        namespace: Arc<str>,
        listed: ServiceJson,
    ) -> Result<(ServiceKey, Option<Service>), Error> {
        let key = ServiceKey { namespace, group: listed.group_name, name: listed.name };
        let mut service = Service {
            protect_threshold: listed.protect_threshold.unwrap_or(0.0),
            metadata: listed.metadata.0,
            ..Service::default()
        };
        match listed.cluster_map {
            Some(clusters) => {
                let hosts = clusters.into_values().filter_map(|cluster| cluster.hosts);
                service.instances = instances(hosts.flatten());
            }
            None => {
                let has_settings = listed.protect_threshold.is_some();
                if !self.read_details(&key, &mut service, has_settings).await? {
                    return Ok((key, None));
                }
            }
        }
        Ok((key, Some(service)))
    }

    /// Reads the settings that the list of version 3 lacks, with one request for each service.
    pub(super) async fn add_settings(
        &self,
        services: &mut BTreeMap<ServiceKey, Service>,
        gaps: &mut Vec<Gap>,
        progress: Progress<'_>,
    ) -> Result<(), Error> {
        let total = services.len();
        let read = |(key, service)| async move {
            self.details_v3(&key).await.map(|details| (key, service, details))
        };
        let show = |done| progress("settings of services", done, total);
        for (key, service, details) in in_parallel(std::mem::take(services), read, show).await? {
            match details {
                Some(details) => drop(services.insert(key, with_settings(service, details))),
                None => gaps.push(Gap::of_removed(format!("service {key}"))),
            }
        }
        Ok(())
    }

    /// Reads a service with its instances by its name. `None` if the server does not have it.
    pub(super) async fn service_by_name(&self, key: &ServiceKey) -> Result<Option<Service>, Error> {
        let mut service = Service::default();
        if !self.api.lists_instances {
            let exists = self.read_details(key, &mut service, false).await?;
            return Ok(exists.then_some(service));
        }
        let Some(details) = self.details_v3(key).await? else { return Ok(None) };
        for cluster in details.cluster_map.iter().flat_map(BTreeMap::keys) {
            let query = [&query_v3(key)[..], &[("clusterName", &**cluster)]].concat();
            let found: Vec<InstanceJson> = self.get(&INSTANCES_V3, &query).await?;
            service.instances.extend(instances(found));
        }
        Ok(Some(with_settings(service, details)))
    }

    /// Reads the settings and cluster names of a service from a Nacos 3.x server. `None` if the
    /// server does not have the service.
    async fn details_v3(&self, key: &ServiceKey) -> Result<Option<ServiceJson>, Error> {
        let response = self.response(&SERVICE_V3, &query_v3(key)).await?;
        if response.code() == Some(SERVICE_NOT_EXIST) {
            return Ok(None);
        }
        response.require_success()?;
        response.data().map(Some)
    }

    /// Reads the settings and the instances of a service from a Nacos 1.x or 2.x server. Returns
    /// whether the service exists. `has_settings` is true if the service list already contained the
    /// settings.
    async fn read_details(
        &self,
        key: &ServiceKey,
        service: &mut Service,
        has_settings: bool,
    ) -> Result<bool, Error> {
        let name = key.grouped_name();
        let query = [("namespaceId", &*key.namespace), ("serviceName", &*name)];
        let response = self.response(&SERVICE, &query).await?;
        let clusters: Vec<Arc<str>> = if !response.is_not_found() {
            response.require_success()?;
            let detail: ServiceDetailJson = response.data()?;
            service.protect_threshold = detail.service.protect_threshold.unwrap_or(0.0);
            service.metadata = detail.service.metadata.0;
            service.has_selector = selects(detail.service.selector.as_ref());
            let names = detail.clusters.iter().filter_map(|cluster| cluster.name.clone()).collect();
            service.health_checks = named_health_checks(detail.clusters);
            names
        } else if has_settings {
            // Some Nacos-compatible servers lack the call for service details, so the cluster names
            // are unknown. An empty `clusterName` selects the instances of all clusters.
            vec!["".into()]
        } else {
            return Ok(false);
        };
        let mut found = Vec::new();
        for cluster in clusters {
            let query = [query[0], query[1], ("clusterName", &*cluster)];
            found.extend(self.pages::<InstanceJson>(&INSTANCES, &query, |_, _| {}).await?);
        }
        service.instances = instances(found);
        Ok(true)
    }
}

/// Parameters that name a service in version 3.
fn query_v3(key: &ServiceKey) -> [(&'static str, &str); 3] {
    [("namespaceId", &*key.namespace), ("groupName", &*key.group), ("serviceName", &*key.name)]
}

/// Adds the settings from an answer of version 3 to a service that has its instances.
fn with_settings(mut service: Service, details: ServiceJson) -> Service {
    service.protect_threshold = details.protect_threshold.unwrap_or(0.0);
    service.metadata = details.metadata.0;
    service.has_selector = selects(details.selector.as_ref());
    // Only persistent instances use health checks.
    if service.instances.values().any(|instance| !instance.ephemeral) {
        let clusters = details.cluster_map.into_iter().flatten();
        service.health_checks =
            clusters.filter_map(|(name, cluster)| health_check(name, cluster)).collect();
    }
    service
}

/// Whether a selector restricts the instances that callers get.
fn selects(selector: Option<&Value>) -> bool {
    selector.and_then(|selector| selector.get("type")).is_some_and(|kind| kind != "none")
}

/// Parses the health checks from an answer to `GET /nacos/v1/ns/catalog/service`. Trine serves this
/// call, too. `None` if the answer has another format.
#[must_use]
pub fn health_checks(answer: &[u8]) -> Option<HealthChecks> {
    let detail: ServiceDetailJson = serde_json::from_slice(answer).ok()?;
    Some(named_health_checks(detail.clusters))
}

fn named_health_checks(clusters: Vec<ClusterJson>) -> HealthChecks {
    let named = clusters.into_iter().filter_map(|cluster| Some((cluster.name.clone()?, cluster)));
    named.filter_map(|(name, cluster)| health_check(name, cluster)).collect()
}

/// Health check of a cluster name, unless it is the default one: TCP at the port of each instance.
fn health_check(name: Arc<str>, cluster: ClusterJson) -> Option<(Arc<str>, HealthCheck)> {
    let mut checker = cluster.health_checker?;
    checker.as_object_mut()?.retain(|_, value| !value.is_null());
    let uses_instance_port = cluster.uses_instance_port.unwrap_or(true);
    let is_default = checker.get("type")? == "TCP" && uses_instance_port;
    let port = cluster.check_port.unwrap_or(80);
    (!is_default).then_some((name, HealthCheck { checker, port, uses_instance_port }))
}

fn instances(
    answers: impl IntoIterator<Item = InstanceJson>,
) -> BTreeMap<InstanceAddress, Instance> {
    let instances = answers.into_iter().map(instance);
    instances.map(|instance| (InstanceAddress::of(&instance), instance)).collect()
}

fn instance(answer: InstanceJson) -> Instance {
    Instance {
        ip: answer.ip,
        port: answer.port,
        cluster_name: answer.cluster_name.unwrap_or_else(|| "DEFAULT".into()),
        weight: answer.weight,
        healthy: answer.healthy.unwrap_or(true),
        enabled: answer.enabled.unwrap_or(true),
        ephemeral: answer.ephemeral.unwrap_or(true),
        metadata: answer.metadata.unwrap_or_default().into(),
        instance_id: None,
    }
}
