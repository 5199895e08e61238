//! Instances of a service with their clients and nodes.

use super::Instance;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// Instances of a service, as all nodes list them.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ProvidedInstances {
    /// Instances, sorted by IP, port and cluster name.
    pub items: Vec<ProvidedInstance>,
    /// Nodes that did not answer.
    pub silent: Vec<String>,
}

/// Instance with the client that registered it, and the nodes that list it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ProvidedInstance {
    /// The instance.
    #[serde(flatten)]
    pub instance: Instance,
    /// Nodes that list the instance.
    pub listed_by: Vec<String>,
    /// Client that registered the instance. Absent for a persistent instance.
    #[serde(flatten)]
    pub provider: Option<Provider>,
}

/// Client that registered an instance. Only the node responsible for the client knows its SDK,
/// application and last beat. These fields are absent if that node did not answer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Provider {
    /// Owner of the registration: the node responsible for the client.
    pub owner: String,
    /// Time since which the owner has held this registration. Like `changed_at` of a service, it
    /// is on the hybrid clock, but never in the future.
    pub since: String,
    /// Id of the connection. Absent for an HTTP client.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub connection: Option<String>,
    /// Name and version of the SDK.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sdk: Option<Arc<str>>,
    /// Name of the application.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub application: Option<Arc<str>>,
    /// Time of the last beat. Absent for a client with a connection, which sends no beats.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_beat_at: Option<String>,
    /// The user who has registered it. Only administrators see it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub user: Option<Arc<str>>,
}
