//! Reads services with their settings and instances.

use super::{
    Error, Progress, Source,
    api::{INSTANCES, SERVICE, SERVICE_V3},
    json::{ClusterJson, InstanceJson, ServiceDetailJson, ServiceJson},
};
use crate::{Gap, HealthCheck, Service, in_parallel};
use naming::{Instance, InstanceAddress, ServiceKey};
use std::{collections::BTreeMap, sync::Arc};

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
                // The service list omits health checks, so they need another request. Only
                // persistent instances use them.
                if service.instances.values().any(|instance| !instance.ephemeral) {
                    service.health_checks = self.health_checks(&key).await?;
                }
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

    /// Reads the health checks of a service from a Nacos 3.x server.
    async fn health_checks(&self, key: &ServiceKey) -> Result<HealthChecks, Error> {
        let query = [
            ("namespaceId", &*key.namespace),
            ("groupName", &*key.group),
            ("serviceName", &*key.name),
        ];
        let detail: ServiceJson = self.get(&SERVICE_V3, &query).await?;
        let clusters = detail.cluster_map.unwrap_or_default();
        Ok(clusters.into_iter().filter_map(|(name, cluster)| health_check(name, cluster)).collect())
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
