//! Open connections, and the consequences of taking access away from them.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// Result of a change that can take access away.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RevocationResult {
    /// Whether anything has changed.
    pub changed: bool,
    /// The nodes that have not confirmed the change. Their connections keep their access until
    /// these nodes apply it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unconfirmed: Vec<String>,
}

/// The state of users and permissions by which a node treats its connections.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct AccessRevision {
    /// Log index of the last change that the node has applied.
    pub revision: u64,
}

/// The gRPC connections of all nodes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Connections {
    /// The connections of each node, newest first.
    pub items: Vec<Connection>,
    /// Number of further connections, for which the answers of the nodes had no room.
    pub omitted: usize,
    /// Nodes that did not answer.
    pub silent: Vec<String>,
}

/// The gRPC connection of a Nacos SDK.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Connection {
    /// Id within the cluster.
    pub id: String,
    /// Name of its node.
    pub node: String,
    /// Address of the client.
    pub address: String,
    /// The users whose credentials it has shown.
    pub users: Vec<Arc<str>>,
    /// Name and version of the SDK, as the client reports them.
    pub sdk: Arc<str>,
    /// Name of the application, as the client reports it.
    pub application: Arc<str>,
    /// Time at which it was opened.
    pub since: String,
    /// Number of the instances that end with it.
    pub instances: usize,
}

/// The ephemeral instances that depend on a user, a role or a permission.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Registrations {
    /// Sorted by service.
    pub items: Vec<UserInstance>,
    /// Number of further instances, for which the answers of the nodes had no room. An HTTP
    /// instance can count once for each node.
    pub omitted: usize,
    /// Nodes that did not answer.
    pub silent: Vec<String>,
}

/// An ephemeral instance with its user.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
pub struct UserInstance {
    /// Namespace of its service.
    pub namespace: Arc<str>,
    /// Group of its service.
    pub group: Arc<str>,
    /// Name of its service.
    pub service: Arc<str>,
    /// Its IP address or host name.
    pub ip: Arc<str>,
    /// Its port.
    pub port: u16,
    /// The users of its connection, or of its last HTTP request.
    pub users: Vec<Arc<str>>,
    /// Id of its connection. Absent for an HTTP client.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub connection: Option<String>,
}
