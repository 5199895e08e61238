//! Services and instances.

use crate::{List, dates::rfc3339};
use naming::ServiceView;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

/// Service without its instances, as in a list.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ServiceSummary {
    /// Namespace of the service.
    pub namespace: Arc<str>,
    /// Group of the service.
    pub group: Arc<str>,
    /// Name without the group.
    pub name: Arc<str>,
    /// Number of instances.
    pub instances: usize,
    /// Number of healthy instances, without fallbacks.
    pub healthy: usize,
    /// Number of healthy instances that are enabled and have a weight above 0. Absent in the
    /// response of a node of 0.4.0.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub serving: Option<usize>,
    /// Version of the view, in milliseconds of the hybrid clock.
    pub version: u64,
    /// Time of the last change, on the hybrid clock. That clock can be up to a minute ahead after
    /// restarts, but this time is never in the future.
    pub changed_at: String,
    /// Number of clients that subscribe to the service, on all nodes that answered. With `node`, on
    /// that node only.
    pub callers: usize,
    /// Nodes whose instance list differs from that of the answering node. Only with
    /// `state=differs`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub differs_on: Vec<String>,
}

/// Page of the list of services.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ServiceList {
    /// The services.
    #[serde(flatten)]
    pub page: List<ServiceSummary>,
    /// Number of services by state. All filters except `state` apply.
    pub states: ServiceStates,
    /// Nodes that did not answer. Their subscribers are not counted, and their lists are not
    /// compared.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub silent: BTreeSet<String>,
    /// Whether the list of differing services may be incomplete, for example because only the first
    /// 20 000 services were compared.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub more_differences: bool,
}

/// Number of services by state.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ServiceStates {
    /// All services.
    pub all: usize,
    /// Services with an unhealthy instance.
    pub unhealthy: usize,
    /// Services that have instances, none of which is serving.
    #[serde(default)]
    pub not_serving: usize,
    /// Services without instances.
    pub empty: usize,
}

/// Subscriber counts of several services.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SubscriberCounts {
    /// Number for each service, in the order of the request.
    pub counts: Vec<usize>,
    /// Nodes that did not answer. Their subscribers are not counted.
    pub silent: Vec<String>,
}

/// Service with its instances.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Service {
    /// Namespace of the service.
    pub namespace: Arc<str>,
    /// Group of the service.
    pub group: Arc<str>,
    /// Name without the group.
    pub name: Arc<str>,
    /// If the share of healthy instances is at or below this value, all instances are shown as
    /// healthy. It applies only to a service with stored settings.
    pub protect_threshold: f64,
    /// Whether the threshold is reached, so that callers see all enabled instances as healthy.
    /// Absent if it is not.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub protected: bool,
    /// Metadata of the service. Absent if it is empty.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub metadata: BTreeMap<Arc<str>, Arc<str>>,
    /// Version of the view, in milliseconds of the hybrid clock. 0 if the service is unknown.
    pub version: u64,
    /// Time of the last change, on the hybrid clock. That clock can be up to a minute ahead after
    /// restarts, but this time is never in the future.
    pub changed_at: String,
    /// Instances by IP, port and cluster name.
    pub instances: Vec<Instance>,
    /// Version of the threshold and the metadata, for the header `If-Match` of a write.
    #[serde(default)]
    pub etag: String,
}

/// Metadata key that marks an instance as copied by `trine migrate --follow`. Its value is the
/// address of the source server.
pub const COPIED_FROM: &str = "trine.copied-from";

/// Instance of a service.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Instance {
    /// IP address or host name, as registered.
    pub ip: Arc<str>,
    /// Port, as registered.
    pub port: u16,
    /// Cluster name within the service.
    pub cluster: Arc<str>,
    /// Relative share of the traffic.
    pub weight: f64,
    /// Whether the instance is healthy.
    pub healthy: bool,
    /// Set in the list of a service if the client is lost, and the instance is listed only for lack
    /// of another. `healthy` is then its last known state.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub fallback: bool,
    /// Whether callers see the instance.
    pub enabled: bool,
    /// Whether the instance is removed when its client is gone.
    pub ephemeral: bool,
    /// Metadata from the application.
    pub metadata: Arc<BTreeMap<Arc<str>, Arc<str>>>,
}

/// Request to create a service, or to change its settings. Absent values stay unchanged.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ServiceUpdate {
    /// If the share of healthy instances is at or below this value, all instances are shown as
    /// healthy. From 0 to 1; 0 is reached when no instance is healthy.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub protect_threshold: Option<f64>,
    /// Metadata of the service. Replaces the current metadata.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub metadata: Option<BTreeMap<Arc<str>, Arc<str>>>,
}

/// Request to register an instance.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Registration {
    /// IP address or host name.
    pub ip: Arc<str>,
    /// Port of the instance.
    pub port: u16,
    /// Cluster name. The default is `DEFAULT`.
    #[serde(default)]
    pub cluster: Option<Arc<str>>,
    /// Relative share of the traffic. The default is 1.
    #[serde(default)]
    pub weight: Option<f64>,
    /// Whether callers see the instance. The default is true.
    #[serde(default)]
    pub enabled: Option<bool>,
    /// Whether the instance is removed when its beats stop. The default is true. A persistent
    /// instance stays until it is deregistered, and the server checks its health.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ephemeral: Option<bool>,
    /// Metadata from the application.
    #[serde(default)]
    pub metadata: BTreeMap<Arc<str>, Arc<str>>,
}

/// Request to override properties of an instance. The new values take precedence over those that
/// the application registers. Absent values stay unchanged.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct InstanceUpdate {
    /// Whether callers see the instance.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub enabled: Option<bool>,
    /// Relative share of the traffic.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub weight: Option<f64>,
    /// Metadata to add to the metadata of the application. Replaces the metadata of earlier
    /// requests.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub metadata: Option<BTreeMap<Arc<str>, Arc<str>>>,
    /// Like `metadata`, but the other keys of earlier requests stay. Must be the only field.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub set_metadata: Option<BTreeMap<Arc<str>, Arc<str>>>,
    /// Keys to remove from the metadata of earlier requests. Must be the only field.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub remove_metadata: Option<Vec<Arc<str>>>,
}

/// Response to a registration.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct RegistrationResult {
    /// Time without a beat after which the instance is removed, in milliseconds. Absent for a
    /// persistent instance.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expires_after_ms: Option<u64>,
}

/// Response to a beat.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct BeatResult {
    /// Whether the instance is registered. If not, it must register again.
    pub known: bool,
    /// Time until the next beat, in milliseconds.
    pub interval_ms: u64,
}

impl ServiceSummary {
    /// Summary of a service, without its callers.
    pub fn of(view: &ServiceView, now_ms: u64) -> Self {
        Self {
            namespace: Arc::clone(&view.key.namespace),
            group: Arc::clone(&view.key.group),
            name: Arc::clone(&view.key.name),
            instances: view.instances.len(),
            healthy: view.instances.healthy_len(),
            serving: Some(view.instances.serving_len()),
            version: view.version,
            changed_at: rfc3339(view.version.min(now_ms)),
            callers: 0,
            differs_on: Vec::new(),
        }
    }
}

impl Service {
    /// Service with the instances of the given cluster names, or with all instances if `clusters`
    /// is empty.
    pub fn of(view: &ServiceView, clusters: &[Arc<str>], now_ms: u64) -> Self {
        let instances = view.instances.iter();
        Self {
            namespace: Arc::clone(&view.key.namespace),
            group: Arc::clone(&view.key.group),
            name: Arc::clone(&view.key.name),
            protect_threshold: view.protect_threshold,
            protected: view.select(clusters).is_protected(),
            metadata: view.metadata.as_ref().map(|all| all.metadata.clone()).unwrap_or_default(),
            version: view.version,
            changed_at: rfc3339(view.version.min(now_ms)),
            instances: instances
                .filter(|one| clusters.is_empty() || clusters.contains(&one.cluster_name))
                .map(|it| Instance {
                    fallback: view.instances.is_fallback(it),
                    ..Instance::from(&**it)
                })
                .collect(),
            etag: edge::Version::of_service(view.metadata.as_deref()).to_string(),
        }
    }
}

impl From<&naming::Instance> for Instance {
    fn from(instance: &naming::Instance) -> Self {
        Self {
            ip: Arc::clone(&instance.ip),
            port: instance.port,
            cluster: Arc::clone(&instance.cluster_name),
            weight: instance.weight,
            healthy: instance.healthy,
            fallback: false,
            enabled: instance.enabled,
            ephemeral: instance.ephemeral,
            metadata: Arc::clone(&instance.metadata),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use naming::{InstanceList, ServiceKey};

    fn view(instances: InstanceList) -> ServiceView {
        let key = ServiceKey { namespace: "public".into(), group: "g".into(), name: "web".into() };
        ServiceView { key, version: 9_000, instances, protect_threshold: 0.0, metadata: None }
    }

    #[test]
    fn disabled_or_weightless_instance_is_not_serving() {
        let states = [(true, true, 1.0), (true, false, 1.0), (true, true, 0.0), (false, true, 1.0)];
        let instances = (1..).zip(states).map(|(port, (healthy, enabled, weight))| {
            Arc::new(naming::Instance {
                ip: "10.0.0.1".into(),
                port,
                cluster_name: "DEFAULT".into(),
                weight,
                healthy,
                enabled,
                ephemeral: true,
                metadata: Arc::default(),
                instance_id: None,
            })
        });
        let summary = ServiceSummary::of(&view(instances.collect()), 0);
        assert_eq!((summary.instances, summary.healthy, summary.serving), (4, 3, Some(1)));
    }

    #[test]
    fn version_ahead_of_the_wall_clock_is_no_future_change() {
        let view = view(InstanceList::default());
        for (now_ms, changed_ms) in [(1_000, 1_000), (20_000, 9_000)] {
            assert_eq!(Service::of(&view, &[], now_ms).changed_at, rfc3339(changed_ms));
            assert_eq!(ServiceSummary::of(&view, now_ms).changed_at, rfc3339(changed_ms));
        }
    }
}
