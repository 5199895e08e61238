//! Builds `serviceInfo`, the JSON format in which Nacos clients receive a service list. Also
//! selects the instances that the list shows to a client.

use crate::wire::form;
use bytes::Bytes;
use edge::{Format, Views};
use naming::{ClusterNames, Instance, ServiceKey, ServiceView};
use serde::Serialize;
use std::{borrow::Cow, collections::BTreeMap, sync::Arc};

/// Time for which a client can use a list before it queries again, in milliseconds.
pub(crate) const CACHE_MILLIS: u64 = 10_000;

/// Estimates for the initial buffer size: `HEAD_BYTES` for a list without its hosts, and
/// `HOST_BYTES` for each host.
const HEAD_BYTES: usize = 256;
const HOST_BYTES: usize = 384;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Selection {
    /// Cluster names to include; empty means all.
    pub(crate) clusters: ClusterNames,
    pub(crate) healthy_only: bool,
}

impl Selection {
    /// Selects all instances of these clusters, as pushes do.
    pub(crate) fn of(clusters: &ClusterNames) -> Self {
        Self { clusters: clusters.clone(), healthy_only: false }
    }

    fn includes_cluster_of(&self, instance: &Instance) -> bool {
        self.clusters.is_empty() || self.clusters.contains(&instance.cluster_name)
    }

    /// Selects the instances that an operator sees. Disabled instances are included, and the
    /// protect threshold is ignored.
    pub(crate) fn for_operators<'a>(
        &self,
        view: &'a ServiceView,
    ) -> impl Iterator<Item = &'a Instance> {
        let instances = view.instances.iter().map(|instance| &**instance);
        instances.filter(|i| self.includes_cluster_of(i) && (i.healthy || !self.healthy_only))
    }
}

/// JSON format of a service list.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct ServiceInfo<'a> {
    name: &'a str,
    group_name: &'a str,
    clusters: String,
    cache_millis: u64,
    hosts: Vec<Host<'a>>,
    last_ref_time: u64,
    checksum: &'static str,
    /// Spelled as up to Nacos 2.x. Hyperf requires this name, and rejects a list with any further
    /// field, such as the `allIps` of 3.x. The SDKs of 3.x also work with servers of 2.x.
    #[serde(rename = "allIPs")]
    all_ips: bool,
    reach_protection_threshold: bool,
    valid: bool,
}

/// JSON format of an instance.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Host<'a> {
    #[serde(skip_serializing_if = "Option::is_none")]
    instance_id: Option<Cow<'a, str>>,
    ip: &'a str,
    port: u16,
    weight: f64,
    healthy: bool,
    enabled: bool,
    ephemeral: bool,
    cluster_name: &'a str,
    service_name: &'a str,
    metadata: &'a BTreeMap<Arc<str>, Arc<str>>,
    ip_delete_timeout: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    instance_id_generator: Option<&'a str>,
    instance_heart_beat_interval: u64,
    instance_heart_beat_time_out: u64,
}

impl<'a> Host<'a> {
    pub(crate) fn new(grouped_name: &'a str, instance: &'a Instance, healthy: bool) -> Self {
        let millis = |key, default| {
            instance.metadata.get(key).and_then(|text| text.parse().ok()).unwrap_or(default)
        };
        let metadata = &instance.metadata;
        Self {
            instance_id: Some(instance_id(grouped_name, instance)),
            ip: &instance.ip,
            port: instance.port,
            weight: instance.weight,
            healthy,
            enabled: instance.enabled,
            ephemeral: instance.ephemeral,
            cluster_name: &instance.cluster_name,
            service_name: grouped_name,
            metadata,
            ip_delete_timeout: millis("preserved.ip.delete.timeout", 30_000),
            // As in Nacos, the default generator `simple` is only reported if the instance has no
            // metadata.
            instance_id_generator: if metadata.is_empty() {
                Some("simple")
            } else {
                metadata.get("preserved.instance.id.generator").map(|text| &**text)
            },
            instance_heart_beat_interval: millis("preserved.heart.beat.interval", 5_000),
            instance_heart_beat_time_out: millis("preserved.heart.beat.timeout", 15_000),
        }
    }
}

impl<'a> Host<'a> {
    /// Creates a host in the format of v3, which has an `instanceId` only if the registering client
    /// set one.
    pub(crate) fn with_client_id(
        grouped_name: &'a str,
        instance: &'a Instance,
        healthy: bool,
    ) -> Self {
        let instance_id = instance.instance_id.as_deref().map(Cow::Borrowed);
        Self { instance_id, ..Self::new(grouped_name, instance, healthy) }
    }
}

/// Id of an instance: the id that its client set, or else `ip#port#cluster#group@@service`.
pub(crate) fn instance_id<'a>(grouped_name: &str, instance: &'a Instance) -> Cow<'a, str> {
    match &instance.instance_id {
        Some(id) => Cow::Borrowed(id),
        None => {
            let Instance { ip, port, cluster_name, .. } = instance;
            Cow::Owned(format!("{ip}#{port}#{cluster_name}#{grouped_name}"))
        }
    }
}

/// Selects the instances that a client sees, each with the `healthy` flag to report. Also returns
/// whether the protect threshold is reached.
pub(crate) fn select<'a>(
    view: &'a ServiceView,
    selection: &Selection,
) -> (Vec<(&'a Instance, bool)>, bool) {
    let selected = view.select(&selection.clusters);
    let instances = selected.instances().filter(|(_, healthy)| *healthy || !selection.healthy_only);
    (instances.collect(), selected.is_protected())
}

fn encode_view(view: &ServiceView, format: Format, selection: &Selection) -> Bytes {
    let grouped_name = view.key.grouped_name();
    let (selected, protect) = match format {
        Format::Grpc | Format::Http | Format::V3Client => select(view, selection),
        Format::V3Admin => (selection.for_operators(view).map(|i| (i, i.healthy)).collect(), false),
    };
    let (name, host): (_, fn(_, _, _) -> _) = match format {
        Format::Grpc => (Some(&*view.key.name), Host::new),
        Format::Http => (Some(&*grouped_name), Host::new),
        // v3 returns a plain array of instances, without the enclosing `serviceInfo` object.
        Format::V3Client | Format::V3Admin => (None, Host::with_client_id),
    };
    let mut json = Vec::with_capacity(HEAD_BYTES + selected.len() * HOST_BYTES);
    let hosts =
        selected.into_iter().map(|(instance, healthy)| host(&grouped_name, instance, healthy));
    let hosts: Vec<Host<'_>> = hosts.collect();
    let written = match name {
        None => serde_json::to_writer(&mut json, &hosts),
        Some(name) => {
            let info = ServiceInfo {
                name,
                group_name: &view.key.group,
                clusters: selection.clusters.join(","),
                cache_millis: CACHE_MILLIS,
                hosts,
                last_ref_time: view.version,
                checksum: "",
                all_ips: false,
                reach_protection_threshold: protect,
                valid: true,
            };
            serde_json::to_writer(&mut json, &info)
        }
    };
    written.expect("text keys, and memory does not refuse it");
    // Frees the unused capacity, because the result is cached.
    json.into_boxed_slice().into()
}

/// Encodes a view, using the cache that all subscribers share. Bypasses the cache if
/// `selection.healthy_only` is set.
pub(crate) fn encode_cached(
    views: &dyn Views,
    view: &Arc<ServiceView>,
    format: Format,
    selection: &Selection,
) -> Bytes {
    let mut encode = || encode_view(view, format, selection);
    if selection.healthy_only {
        return encode();
    }
    views.rendered(view, format, &selection.clusters, &mut encode)
}

/// Encodes the current instance list of a service. An unknown service gets an empty list with the
/// highest view version used so far. With a lower version, an SDK could ignore the list as
/// outdated.
pub(crate) fn encode_current(
    views: &dyn Views,
    service: &ServiceKey,
    format: Format,
    selection: &Selection,
) -> Bytes {
    match views.service(service) {
        Some(view) => encode_cached(views, &view, format, selection),
        None => encode_empty(views, service, format, selection),
    }
}

/// Returns `view` or the currently published view of the same service, whichever is newer. Pushes
/// need this because the client may already have read the published view, and its SDK would then
/// ignore a push of an older one.
pub(crate) fn newest(views: &dyn Views, view: Arc<ServiceView>) -> Arc<ServiceView> {
    let published = views.service(&view.key);
    published.filter(|published| published.version > view.version).unwrap_or(view)
}

pub(crate) fn encode_empty(
    views: &dyn Views,
    service: &ServiceKey,
    format: Format,
    selection: &Selection,
) -> Bytes {
    let version = views.service(service).map_or_else(|| views.last_version(), |v| v.version);
    let view = ServiceView {
        key: service.clone(),
        version,
        instances: naming::InstanceList::default(),
        protect_threshold: 0.0,
        metadata: None,
    };
    encode_view(&view, format, selection)
}

/// Cluster name of an instance, or the default if it is blank.
pub(crate) fn cluster_or_default(name: Option<&str>) -> Arc<str> {
    name.map(str::trim).filter(|name| !name.is_empty()).unwrap_or(form::DEFAULT_CLUSTER).into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn list_has_exactly_the_fields_of_nacos_2() {
        let view = ServiceView {
            key: ServiceKey { namespace: "public".into(), group: "G".into(), name: "s".into() },
            version: 1,
            instances: naming::InstanceList::default(),
            protect_threshold: 0.0,
            metadata: None,
        };
        for format in [Format::Grpc, Format::Http] {
            let json = encode_view(&view, format, &Selection::of(&ClusterNames::default()));
            let list: BTreeMap<String, serde_json::Value> =
                serde_json::from_slice(&json).expect("an object");
            assert_eq!(
                list.into_keys().collect::<Vec<_>>().join(" "),
                "allIPs cacheMillis checksum clusters groupName hosts lastRefTime name reachProtectionThreshold valid"
            );
        }
    }
}
