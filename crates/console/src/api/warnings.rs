//! Conditions that need the attention of an operator.

use base::NodeId;
use cluster::{Address, Role, State, Stranger};
use naming::ServiceView;
#[cfg(test)]
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// A warning is reported if the registries of two nodes have differed for longer than this, in
/// milliseconds.
const LAG_MS_MAX: u128 = 5_000;

/// Conditions that need the attention of an operator, as all nodes see them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
pub struct Warnings {
    /// The conditions: first those of nodes, then those of services, then those of the cache.
    pub items: Vec<Warning>,
    /// Nodes that did not answer.
    pub silent: Vec<String>,
}

/// Condition that needs the attention of an operator.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
pub struct Warning {
    /// Kind of the warning: `no-leader`, `node-down`, `link-down`, `other-cluster`, `key-refused`,
    /// `member-expected`, `join-ignored`, `join-missing`, `registry-differs`, `disk-full`,
    /// `service-unhealthy` or `service-disabled`. A Redis Cluster adds `slots-unassigned`,
    /// `store-down`, `cache-down` and `replica-link-down`, unless the request has the parameter
    /// `node`.
    pub kind: String,
    /// Nodes with this condition.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub nodes: Vec<String>,
    /// Service with this condition.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub service: Option<ServiceName>,
    /// Human-readable description of the condition.
    pub text: String,
    /// `trine` command that shows details.
    pub command: String,
}

/// Full name of a service.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
pub struct ServiceName {
    /// Namespace of the service.
    pub namespace: Arc<str>,
    /// Group of the service.
    pub group: Arc<str>,
    /// Name without the group.
    pub name: Arc<str>,
}

impl Warning {
    fn of_nodes(kind: &str, nodes: &[NodeId], text: String, command: &str) -> Self {
        let nodes = nodes.iter().map(ToString::to_string).collect();
        Self { kind: kind.to_owned(), nodes, service: None, text, command: command.to_owned() }
    }

    /// Warning about a service whose instances are all unhealthy.
    pub(crate) fn unhealthy(view: &ServiceView) -> Self {
        Self::of_service("service-unhealthy", view, "unhealthy")
    }

    /// Warning about a service with callers, but without an instance that they may use.
    pub(crate) fn disabled(view: &ServiceView) -> Self {
        let is_disabled = view.instances.iter().all(|instance| !instance.enabled);
        let state = if is_disabled { "disabled" } else { "disabled, unhealthy or of weight 0" };
        Self::of_service("service-disabled", view, state)
    }

    /// Warning about a service whose instances are all in this state.
    fn of_service(kind: &str, view: &ServiceView, state: &str) -> Self {
        let (count, key) = (view.instances.len(), &view.key);
        let instances = if count == 1 { "its instance is" } else { "all its instances are" };
        Self {
            kind: kind.to_owned(),
            nodes: Vec::new(),
            service: Some(ServiceName {
                namespace: Arc::clone(&key.namespace),
                group: Arc::clone(&key.group),
                name: Arc::clone(&key.name),
            }),
            text: format!("{key} cannot be called: {instances} {state}"),
            command: "trine service get SERVICE".to_owned(),
        }
    }

    /// Warnings about the cluster, derived from the status of one node.
    pub(crate) fn of_status(status: &edge::Status) -> Vec<Self> {
        let mut found = Vec::new();
        let this = status.node;
        let members = "trine cluster members";
        if status.leader.is_none() {
            let text = format!("{this} knows no leader: writes of configs and locks wait");
            found.push(Self::of_nodes("no-leader", &[this], text, members));
        }
        if status.disk_full {
            let text = format!("the disk of {this} is nearly full: it accepts no writes");
            found.push(Self::of_nodes("disk-full", &[this], text, "trine status"));
        }
        for member in status.cluster.members.iter().filter(|member| !member.is_self) {
            let node = member.node;
            if [State::Down, State::Left].contains(&member.state) {
                let is_down = member.state == State::Down;
                let text = format!("{node} {}", if is_down { "is down" } else { "was stopped" });
                found.push(Self::of_nodes("node-down", &[node], text, members));
            } else if !member.is_linked {
                let text = format!("{this} has no link to {node}");
                let pair = [this.min(node), this.max(node)];
                found.push(Self::of_nodes("link-down", &pair, text, members));
            }
        }
        found.extend(Self::of_formation(this, &status.cluster));
        for (node, lag) in status.lags.iter().filter(|(_, lag)| lag.as_millis() > LAG_MS_MAX) {
            let text = format!("{this} and {node} differ for {} s", lag.as_secs());
            let pair = [this.min(*node), this.max(*node)];
            found.push(Self::of_nodes("registry-differs", &pair, text, "trine cluster verify"));
        }
        found
    }

    /// Warns if the node seems to have formed a separate cluster by mistake, or would form one
    /// after losing its disk.
    fn of_formation(this: NodeId, view: &cluster::View) -> Vec<Self> {
        let warn = |kind, text| Self::of_nodes(kind, &[this], text, "trine cluster members");
        let mut found = Vec::new();
        for (stranger, kind) in [
            (Stranger::OtherCluster, "other-cluster"),
            (Stranger::RefusesKey, "key-refused"),
            (Stranger::ExpectsMember, "member-expected"),
        ] {
            let matching = view.strangers.iter().filter(|(_, other)| **other == stranger);
            let addresses: Vec<&str> = matching.map(|(address, _)| address.as_str()).collect();
            if !addresses.is_empty() {
                found.push(warn(kind, stranger.explain(this, &addresses.join(", "))));
            }
        }
        if found.is_empty() && !view.ignored_seeds.is_empty() {
            let seeds: Vec<&str> = view.ignored_seeds.iter().map(Address::as_str).collect();
            let text = format!(
                "{this} is the only member of its cluster, although `join` names {}",
                seeds.join(", ")
            );
            found.push(warn("join-ignored", text));
        }
        let is_voter = |member: &cluster::Member| !member.is_self && member.role == Role::Voter;
        if view.lacks_seeds && view.members.iter().any(is_voter) {
            let text = format!(
                "{this} would form a new cluster after a loss of its disk: add addresses of other nodes to its \
                 settings, as `join`"
            );
            found.push(warn("join-missing", text));
        }
        found
    }
}

impl Warnings {
    /// Merges the conditions that several nodes see. Each condition is listed once.
    pub(crate) fn of_parts(parts: Vec<Self>, silent: &[NodeId]) -> Self {
        let mut items: Vec<Warning> = Vec::new();
        for item in parts.into_iter().flat_map(|part| part.items) {
            let is_same = |other: &Warning| {
                (&other.kind, &other.nodes, &other.service)
                    == (&item.kind, &item.nodes, &item.service)
            };
            if !items.iter().any(is_same) {
                items.push(item);
            }
        }
        items.sort_by(|a, b| (a.service.as_ref(), &a.kind).cmp(&(b.service.as_ref(), &b.kind)));
        Self { items, silent: silent.iter().map(ToString::to_string).collect() }
    }
}
