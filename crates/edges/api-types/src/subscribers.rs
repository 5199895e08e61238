//! Subscribers of a service, and the drain of an instance.

use base::ConnectionId;
use naming::{PushTransport, SubscribingClient};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// Value of `Subscriber::by` for a watch over HTTP.
pub const WATCH: &str = "watch";

/// Instance that an operator has drained or disabled.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DrainedInstance {
    /// Namespace of the service.
    pub namespace: Arc<str>,
    /// Group of the service.
    pub group: Arc<str>,
    /// Name of the service.
    pub service: Arc<str>,
    /// IP address or host name of the instance.
    pub ip: Arc<str>,
    /// Port of the instance.
    pub port: u16,
    /// Cluster name of the instance.
    pub cluster: Arc<str>,
    /// Whether the answering node lists an instance at this address.
    pub present: bool,
    /// Whether the drain lasts until the instance is enabled. If not, it also ends a minute after
    /// the instance has gone.
    pub keep: bool,
}

/// Clients that receive the changes of a service.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Subscribers {
    /// Total number of subscribers. `items` contains at most 10 000 per node.
    pub count: usize,
    /// Subscribers, by node.
    pub items: Vec<Subscriber>,
    /// Newest service list of each node.
    pub lists: Vec<NodeList>,
    /// Nodes that did not answer. Their subscribers are missing.
    pub silent: Vec<String>,
}

/// Client that receives the changes of a service.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Subscriber {
    /// Name of the application. Empty if the client did not send it.
    pub application: Arc<str>,
    /// IP address and port of the client.
    pub address: Arc<str>,
    /// Name and version of the SDK.
    pub sdk: Arc<str>,
    /// Node that the client uses.
    pub node: String,
    /// Id of the connection.
    pub connection: String,
    /// Transport by which the client receives changes. `connection`: a gRPC connection. `udp`: UDP
    /// pushes to an old SDK, which also polls the list. `watch`: a watch over HTTP, which cannot
    /// confirm a list.
    #[schemars(extend("enum" = ["connection", "udp", "watch"]))]
    pub by: String,
    /// Version of the newest list that the client has confirmed, or that was sent to a watch. 0 if
    /// none.
    pub version: u64,
    /// Whether the client has confirmed the newest list of its node.
    pub current: bool,
}

/// Service list of one node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct NodeList {
    /// Name of the node.
    pub node: String,
    /// Version of the list. Each node counts its own versions.
    pub version: u64,
    /// Whether callers of this node see the instance that the parameter `instance` names. Absent
    /// without that parameter.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub contains: Option<bool>,
    /// Whether the node has restarted within the last 10 s. If so, some of its former subscribers
    /// may not have reconnected yet.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub restarted: bool,
}

/// Request to drain an instance.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Drain {
    /// Time to wait after the last confirmation, in milliseconds, because callers may cache the
    /// list. The default is 0. With 0, a watch over HTTP counts as `pending`, because it cannot
    /// confirm a list.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub settle_ms: Option<u64>,
    /// Maximum time to wait for the confirmations, in milliseconds. The default is one minute.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub timeout_ms: Option<u64>,
    /// Whether to drain the instance even if no other instance takes traffic. Nacos SDKs ignore an
    /// empty list, so in that case their callers continue to use the instance.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub last: bool,
    /// Whether the instance stays disabled until it is enabled again. Otherwise the drain also ends
    /// 60 s after the instance has gone, so that a later instance at the same address takes
    /// traffic.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub keep: bool,
}

/// Event of a drain.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(untagged)]
pub enum DrainEvent {
    /// The state of a subscriber has changed.
    Subscriber(DrainingSubscriber),
    /// All subscribers have confirmed. The drain now waits until their cached lists have expired.
    Settling(Settling),
    /// The drain has ended.
    Done(DrainResult),
}

/// Subscriber during a drain.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DrainingSubscriber {
    /// Name of the application. Empty if the client did not send it.
    pub application: Arc<str>,
    /// IP address and port of the client.
    pub address: Arc<str>,
    /// Name and version of the SDK.
    pub sdk: Arc<str>,
    /// Node that the client uses.
    pub node: String,
    /// Id of the connection.
    pub connection: String,
    /// Whether the client still uses the instance.
    pub state: DrainState,
}

/// State of a subscriber during a drain.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum DrainState {
    /// The client has confirmed a list without the instance.
    Confirmed,
    /// The client has not confirmed such a list yet.
    Pending,
    /// Like `pending`, but the client has an old SDK. It reads the list at its next poll, within
    /// 10 s.
    Polls,
    /// The client disconnected before it confirmed such a list. It may still run, and use its old
    /// list.
    Gone,
    /// The client has connected again. From now on, the drain tracks only the new connection, and
    /// reports it in a separate event.
    Reconnected,
}

/// Last phase of a drain, in which it waits for the callers' cached lists to expire.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Settling {
    /// Time at which the drain ends.
    pub until: String,
}

/// Result of a drain.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DrainResult {
    /// Whether every subscriber of every node has confirmed a list without the instance.
    pub drained: bool,
    /// Number of subscribers that have confirmed.
    pub confirmed: usize,
    /// Number of subscribers that disconnected before they confirmed, and did not come back.
    pub gone: usize,
    /// Number of subscribers that have not confirmed.
    pub pending: usize,
    /// Number of subscribers whose state is unknown, because each node reports at most 10,000. They
    /// are also counted in `pending`.
    #[serde(default)]
    pub unlisted: usize,
    /// Nodes that did not answer, still list the instance, or have just restarted. Their
    /// subscribers may still use the instance.
    pub behind: Vec<String>,
}

impl DrainEvent {
    /// Name of the event in the stream.
    pub fn name(&self) -> &'static str {
        match self {
            Self::Subscriber(_) => "subscriber",
            Self::Settling(_) => "settling",
            Self::Done(_) => "done",
        }
    }
}

impl Subscriber {
    /// Converts a subscriber of `node`. The subscriber is up to date if it has confirmed
    /// `list_version`, the version in which the list last changed.
    pub fn of(node: &str, list_version: u64, client: &SubscribingClient) -> Self {
        let SubscribingClient { connection, subscriber, acknowledged } = client;
        Self {
            application: Arc::clone(&subscriber.application),
            address: Arc::clone(&subscriber.address),
            sdk: Arc::clone(&subscriber.agent),
            node: node.to_owned(),
            connection: ConnectionId::to_string(connection),
            by: match subscriber.transport {
                PushTransport::Grpc => "connection",
                PushTransport::Udp => "udp",
                PushTransport::Http => WATCH,
            }
            .to_owned(),
            version: *acknowledged,
            current: *acknowledged >= list_version,
        }
    }
}
