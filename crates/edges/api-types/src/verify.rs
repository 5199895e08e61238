//! Comparison of the service lists of all nodes.

use membership::Names;
use naming::{Difference, ServiceKey, VerifyReport};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Differences between the service lists of the nodes, for one page of services.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Verification {
    /// Number of compared services on the answering node.
    pub services: usize,
    /// Services that another node lists differently.
    pub differences: Vec<ServiceDifference>,
    /// Whether this page of services has more differences than `differences` lists.
    pub more_differences: bool,
    /// Nodes that were compared with the answering node.
    pub answered: Vec<String>,
    /// Members that were not compared, because they are down, have no link or did not answer.
    pub silent: Vec<String>,
    /// Start of the next page. Absent on the last one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next: Option<ServiceCursor>,
}

/// Service that another node lists differently.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ServiceDifference {
    /// Name of the other node.
    pub node: String,
    /// Namespace of the service.
    pub namespace: String,
    /// Group of the service.
    pub group: String,
    /// Name of the service.
    pub service: String,
    /// Number of instances that differ.
    pub instances: usize,
    /// The first few of these instances, each as `ip:port/cluster name`.
    pub places: Vec<String>,
}

/// Service after which the next page begins.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ServiceCursor {
    /// Value for `after_namespace`.
    pub namespace: String,
    /// Value for `after_group`.
    pub group: String,
    /// Value for `after_service`.
    pub service: String,
}

/// Request and response of `POST /v1/cluster/repair`, which immediately compares all records with
/// those of another node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Repair {
    /// Name of the node, as in `GET /v1/cluster/members`.
    pub node: String,
}

impl Verification {
    /// Converts the report of the registry.
    pub fn of(report: &VerifyReport, names: &Names) -> Self {
        Self {
            services: report.services,
            differences: report
                .differences
                .iter()
                .map(|one| ServiceDifference::of(one, names))
                .collect(),
            more_differences: report.more_differences,
            answered: names.of_all(&report.answered),
            silent: names.of_all(&report.silent),
            next: report.last.as_ref().map(ServiceCursor::from),
        }
    }
}

impl ServiceDifference {
    fn of(difference: &Difference, names: &Names) -> Self {
        let Difference { peer, service, addresses_count, addresses } = difference;
        let ServiceCursor { namespace, group, service } = service.into();
        let shown = addresses.iter().map(|at| format!("{}:{}/{}", at.ip, at.port, at.cluster_name));
        let (node, instances) = (names.of(*peer), *addresses_count);
        Self { node, namespace, group, service, instances, places: shown.collect() }
    }
}

impl From<&ServiceKey> for ServiceCursor {
    fn from(ServiceKey { namespace, group, name }: &ServiceKey) -> Self {
        let (namespace, group) = (namespace.to_string(), group.to_string());
        Self { namespace, group, service: name.to_string() }
    }
}
