//! The data model of the registry: Nacos's hierarchy of namespace, group, service, cluster name and
//! instance.

use crate::InstanceList;
use base::ConnectionId;
use serde::{Deserialize, Serialize};
use std::{
    cmp::Ordering,
    collections::BTreeMap,
    fmt,
    hash::{Hash, Hasher},
    sync::{Arc, LazyLock},
};

/// Identifies a service. The namespace is canonical: `public`, never empty. Edges return the form
/// that the client used.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ServiceKey {
    /// Isolates applications. It does not have to be created first.
    pub namespace: Arc<str>,
    /// Group of the service, `DEFAULT_GROUP` unless the client sets another one.
    pub group: Arc<str>,
    /// Name of the service, without its group.
    pub name: Arc<str>,
}

/// Compares two texts. Most of them are shared, so comparing the pointers is usually enough.
pub(crate) fn compare(a: &Arc<str>, b: &Arc<str>) -> Ordering {
    if Arc::ptr_eq(a, b) { Ordering::Equal } else { a.cmp(b) }
}

/// Replaces a text by its shared copy if both are equal.
pub(crate) fn share(text: &mut Arc<str>, shared: &Arc<str>) {
    if text == shared {
        text.clone_from(shared);
    }
}

impl Ord for ServiceKey {
    fn cmp(&self, other: &Self) -> Ordering {
        let Self { namespace, group, name } = self;
        compare(namespace, &other.namespace)
            .then_with(|| compare(group, &other.group))
            .then_with(|| compare(name, &other.name))
    }
}

impl PartialOrd for ServiceKey {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for ServiceKey {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other).is_eq()
    }
}

impl Eq for ServiceKey {}

impl Hash for ServiceKey {
    fn hash<H: Hasher>(&self, state: &mut H) {
        let Self { namespace, group, name } = self;
        (namespace, group, name).hash(state);
    }
}

impl ServiceKey {
    /// `group@@name`, the form in which Nacos shows a service.
    #[must_use]
    pub fn grouped_name(&self) -> String {
        [&*self.group, "@@", &*self.name].concat()
    }
}

impl fmt::Display for ServiceKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}@@{}", self.namespace, self.group, self.name)
    }
}

/// Identifies the client that owns a registration. The kind of client determines when the
/// registration ends.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum ClientId {
    /// A gRPC connection. Its instances end when it closes.
    Connection(ConnectionId),
    /// An HTTP client. Its instance is kept alive by beats.
    Address {
        /// IP address or host name of the instance, as given by the client.
        ip: Arc<str>,
        /// Port of the instance.
        port: u16,
    },
}

/// An instance of a service.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Instance {
    /// IPv4 address, IPv6 address or host name, as given by the client.
    pub ip: Arc<str>,
    /// Port, 0 to 65535, as Nacos allows.
    pub port: u16,
    /// Cluster name, `DEFAULT` unless the client sets another one.
    pub cluster_name: Arc<str>,
    /// Share of the traffic, 0 to 10 000; 0 means none.
    pub weight: f64,
    /// Whether callers can use the instance. For instances with beats, the registry updates this
    /// value.
    pub healthy: bool,
    /// Whether callers see the instance.
    pub enabled: bool,
    /// Whether the instance ends with its client. Persistent instances are stored in the Raft log.
    pub ephemeral: bool,
    /// Metadata set by the application, passed on unchanged. `preserved.*` keys set the times for
    /// beats. The registry stores equal metadata once.
    pub metadata: Arc<BTreeMap<Arc<str>, Arc<str>>>,
    /// Id given by the client; `None` means `ip#port#cluster#group@@service`.
    pub instance_id: Option<Arc<str>>,
}

impl Instance {
    /// Whether callers send requests to the instance.
    #[must_use]
    pub fn takes_traffic(&self) -> bool {
        self.healthy && self.enabled && self.weight > 0.0
    }
}

/// Address of an instance within its service. A view contains each address once.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct InstanceAddress {
    /// IP address or host name of the instance.
    pub ip: Arc<str>,
    /// Port of the instance.
    pub port: u16,
    /// Cluster name of the instance.
    pub cluster_name: Arc<str>,
}

impl Ord for InstanceAddress {
    fn cmp(&self, other: &Self) -> Ordering {
        let Self { ip, port, cluster_name } = self;
        compare(ip, &other.ip)
            .then_with(|| port.cmp(&other.port))
            .then_with(|| compare(cluster_name, &other.cluster_name))
    }
}

impl PartialOrd for InstanceAddress {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for InstanceAddress {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other).is_eq()
    }
}

impl Eq for InstanceAddress {}

impl InstanceAddress {
    /// Returns the address of an instance.
    #[must_use]
    pub fn of(instance: &Instance) -> Self {
        Self {
            ip: instance.ip.clone(),
            port: instance.port,
            cluster_name: instance.cluster_name.clone(),
        }
    }

    /// The smallest address.
    pub(crate) fn first() -> Arc<Self> {
        static FIRST: LazyLock<Arc<InstanceAddress>> = LazyLock::new(|| {
            Arc::new(InstanceAddress { ip: "".into(), port: 0, cluster_name: "".into() })
        });
        FIRST.clone()
    }
}

/// The kind of instances in a service. All instances of a service are of one kind.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum ServiceKind {
    /// Instances that end with their clients.
    Ephemeral,
    /// Instances stored in the Raft log until they are deregistered.
    Persistent,
}

/// Properties of a service, set by an operator. A service with such properties stays listed until
/// it is removed.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct ServiceMetadata {
    /// Protect threshold, 0 to 1. If the share of healthy instances is not greater, all instances
    /// are shown as healthy.
    pub protect_threshold: f64,
    /// Metadata of the service, passed on unchanged.
    pub metadata: BTreeMap<Arc<str>, Arc<str>>,
    /// Selector of the service, passed on unchanged. It has no effect yet.
    pub selector: Selector,
    /// Kind of the instances; `None` if the first registration decides.
    pub kind: Option<ServiceKind>,
}

/// Rule that selects the instances for a caller, in the format of Nacos.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Selector {
    /// Type of the selector: `none` or `label`.
    pub kind: Arc<str>,
    /// Expression of a label selector.
    pub expression: Option<Arc<str>>,
}

impl Default for Selector {
    fn default() -> Self {
        Self { kind: "none".into(), expression: None }
    }
}

/// Immutable list of a service's instances, as readers and subscribers see it.
#[derive(Clone, Debug, PartialEq)]
pub struct ServiceView {
    /// The service that is shown.
    pub key: ServiceKey,
    /// `lastRefTime`: milliseconds of the hybrid clock. It is greater than in every earlier view of
    /// the service, because a client ignores a list whose version is older than that of its current
    /// list.
    pub version: u64,
    /// Instances, ordered by ip, port and cluster name, without duplicates.
    pub instances: InstanceList,
    /// Protect threshold, 0 to 1. If the share of healthy instances is not greater, all instances
    /// are shown as healthy.
    pub protect_threshold: f64,
    /// Properties set by an operator; `None` if the service was never created or edited by one.
    pub metadata: Option<Arc<ServiceMetadata>>,
}

impl ServiceView {
    pub(crate) fn new(
        key: ServiceKey,
        version: u64,
        instances: InstanceList,
        metadata: Option<Arc<ServiceMetadata>>,
    ) -> Self {
        let protect_threshold =
            metadata.as_ref().map_or(0.0, |metadata| metadata.protect_threshold);
        Self { key, version, instances, protect_threshold, metadata }
    }

    /// Whether the service has neither instances nor properties. Such a service is listed only for
    /// a while.
    #[must_use]
    pub fn is_blank(&self) -> bool {
        self.instances.is_empty() && self.metadata.is_none()
    }
}

/// A filter on cluster names; an empty filter selects all.
pub type ClusterNames = Arc<[Arc<str>]>;
