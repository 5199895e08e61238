//! Conditions that need the attention of an operator.

use crate::WarningKind as Kind;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::{collections::BTreeMap, sync::Arc};

const MEMBERS: &str = "trine cluster members";

/// Conditions that need the attention of an operator, as all nodes see them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Warnings {
    /// The conditions: first those of nodes, then those of services, then those of the cache.
    pub items: Vec<Warning>,
    /// Nodes that did not answer.
    pub silent: Vec<String>,
}

/// Condition that needs the attention of an operator.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
pub struct Warning {
    /// Kind of the condition. With the parameter `node`, those that need the answers of other nodes
    /// or of stores are left out.
    pub kind: Kind,
    /// Nodes with this condition.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub nodes: Vec<String>,
    /// Service with this condition.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub service: Option<ServiceName>,
    /// Human-readable description of the condition.
    pub text: String,
    /// Command that shows details, or that repairs the layout of the cluster.
    pub command: String,
    /// The values in the text by name, such as `shard`, for clients that translate it.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub values: BTreeMap<String, String>,
}

/// Full name of a service.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
pub struct ServiceName {
    /// Namespace of the service.
    pub namespace: Arc<str>,
    /// Group of the service.
    pub group: Arc<str>,
    /// Name without the group.
    pub name: Arc<str>,
}

impl Warning {
    /// A warning without a service and without values.
    #[must_use]
    pub fn new(kind: Kind, mut nodes: Vec<String>, text: String, command: &str) -> Self {
        nodes.sort_unstable();
        nodes.dedup();
        let command = command.to_owned();
        Self { kind, nodes, service: None, text, command, values: BTreeMap::new() }
    }

    /// Adds a value that the text contains.
    #[must_use]
    pub fn with(mut self, name: &str, value: impl ToString) -> Self {
        self.values.insert(name.to_owned(), value.to_string());
        self
    }
}

/// Older releases name no cache in most warnings.
fn is_same_cache(one: &Warning, other: &Warning) -> bool {
    one.values.get("cache").zip(other.values.get("cache")).is_none_or(|(one, other)| one == other)
}

impl Warnings {
    /// Merges the conditions that several nodes see. Each condition is listed once.
    pub fn of_parts(parts: Vec<Self>, silent: Vec<String>) -> Self {
        let mut items: Vec<Warning> = Vec::new();
        for item in parts.into_iter().flat_map(|part| part.items) {
            let is_same = |other: &Warning| {
                (&other.kind, &other.nodes, &other.service, other.values.get("shard"))
                    == (&item.kind, &item.nodes, &item.service, item.values.get("shard"))
                    && other.values.get("limit") == item.values.get("limit")
                    && is_same_cache(other, &item)
            };
            if !items.iter().any(is_same) {
                items.push(item);
            }
        }
        items.sort_by(|a, b| (a.service.as_ref(), &a.kind).cmp(&(b.service.as_ref(), &b.kind)));
        Self { items, silent }
    }

    /// Adds a warning about the silent nodes and stores whose silence no other warning explains.
    /// Their conditions are unknown, so the list must not look like good news.
    pub fn report_silent(&mut self) {
        let down = self.items.iter().filter(|item| item.kind == Kind::NodeDown);
        let down: Vec<&String> = down.flat_map(|item| &item.nodes).collect();
        let silent: Vec<String> =
            self.silent.iter().filter(|it| !down.contains(it)).cloned().collect();
        if !silent.is_empty() {
            let text =
                format!("{} did not answer: conditions there are unknown", silent.join(", "));
            self.items.push(Warning::new(Kind::NoAnswer, silent, text, MEMBERS));
        }
    }
}
