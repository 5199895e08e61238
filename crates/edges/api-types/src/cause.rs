//! Machine-readable causes that `explain` reports. Clients can render them in any language.

use super::SlotCause;
use crate::dates::{parse_rfc3339, rfc3339};
use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::{Deserialize, Serialize};

/// The reason to believe that an instance is alive, although its client is not heard.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Doubt {
    /// Its client has had no time to reconnect yet.
    Reconnecting,
    /// Its client is moving to another node.
    Moving,
    /// Its node has stopped or restarted.
    NodeEnded,
    /// Its client may be connected to a silent node.
    #[default]
    NodeSilent,
    /// Many providers were lost together.
    ClientsLost,
}

impl From<naming::Doubt> for Doubt {
    fn from(doubt: naming::Doubt) -> Self {
        match doubt {
            naming::Doubt::Reconnecting => Self::Reconnecting,
            naming::Doubt::Moving => Self::Moving,
            naming::Doubt::NodeEnded => Self::NodeEnded,
            naming::Doubt::NodeSilent => Self::NodeSilent,
            naming::Doubt::ClientsLost => Self::ClientsLost,
        }
    }
}

/// Point in time. In JSON, an RFC 3339 string in UTC.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(into = "String", try_from = "String")]
pub struct Time {
    /// Unix time in milliseconds.
    pub unix_ms: u64,
}

/// Input of a node that caused an event.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(tag = "kind", rename_all = "kebab-case")]
pub enum Trigger {
    /// A request of a client, or the end of its connection.
    Connection {
        /// Id of the connection.
        connection: String,
    },
    /// A message of another node.
    Message {
        /// Node that sent the message.
        from: String,
    },
    /// A timer expired.
    Deadline,
    /// The node started.
    Start,
    /// A log entry was applied.
    LogEntry {
        /// Log index of the entry.
        index: u64,
    },
}

/// Explanation of an observed state, such as a missing instance. It consists of an `id` and the
/// `values` for that id. Ids are unique across all kinds of causes.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(untagged)]
#[schemars(transform = exactly_one)]
pub enum Cause {
    /// About an instance that the node lists.
    Listed(ListedCause),
    /// About an instance that the node does not list.
    Missing(MissingCause),
    /// About the callers of an instance.
    Callers(CallerCause),
    /// About a config.
    Config(ConfigCause),
    /// About a lock.
    Lock(LockCause),
    /// About a hash slot of the cache.
    Slot(SlotCause),
    /// The journals do not explain the state.
    Unknown(EventGap),
}

/// States that the variants exclude each other, which `schemars` does not assume of an untagged
/// enum.
fn exactly_one(schema: &mut Schema) {
    if let Some(variants) = schema.remove("anyOf") {
        schema.insert("oneOf".to_owned(), variants);
    }
}

/// Cause of the state of a listed instance.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(tag = "id", content = "values", rename_all = "kebab-case")]
pub enum ListedCause {
    /// The instance has been listed since its registration.
    Listed {
        /// Time of the first registration after the last removal.
        since: Time,
        /// Trigger of the newest registration.
        by: Trigger,
    },
    /// The instance is listed, although another registration at its address was removed.
    StillListed {
        /// Time of the newest registration.
        registered_at: Time,
        /// Trigger of the registration.
        by: Trigger,
    },
    /// The instance is listed, but the journals do not contain its registration.
    ListedUnexplained {
        /// Reason why the registration is missing in the journals.
        gap: EventGap,
    },
    /// The node that owns the instance's registration is unreachable. The instance is still listed,
    /// but will be hidden unless that node returns or the client reconnects.
    OwnerUnreachable {
        /// Time when the owner became unreachable.
        at: Time,
    },
    /// The instance is in all lists in its last known state, although its client is not heard.
    Preserved {
        /// Time at which it is removed or becomes a fallback.
        until: Time,
        /// The reason to believe that it is alive.
        #[serde(default)]
        doubt: Doubt,
    },
    /// The client of the instance is not heard. It is listed only because no other instance takes
    /// traffic.
    ListedAsFallback {
        /// Latest time at which it is removed.
        until: Time,
        /// The reason to believe that it is alive.
        #[serde(default)]
        doubt: Doubt,
    },
    /// The listed instance is unhealthy, because its client sent no beat. It will be removed unless
    /// a beat arrives.
    BeatMissed {
        /// Time when the instance became unhealthy.
        since: Time,
    },
    /// The listed instance is unhealthy, because its health checks failed.
    CheckFailed {
        /// Time when the instance became unhealthy.
        since: Time,
    },
    /// The listed instance is unhealthy, and the exact cause is unknown. It may have been
    /// registered or marked as unhealthy, missed its beats, or failed its health checks.
    Unhealthy {},
    /// The instance is unhealthy, but callers see it as healthy, because the service has reached
    /// its protect threshold.
    Protected {
        /// Number of enabled instances.
        instances: usize,
        /// Number of enabled instances that are healthy.
        healthy: usize,
        /// If the share of healthy instances is at or below this value, all instances are shown as
        /// healthy.
        protect_threshold: f64,
    },
    /// The listed instance is disabled: callers do not see it.
    Disabled {},
    /// The listed instance has weight 0: it gets no traffic.
    WeightZero {},
    /// The instance did not register itself: `trine migrate --follow` copies it from another
    /// server.
    Copied {
        /// Address of the server.
        source: String,
    },
}

/// Reason why a node does not list an instance.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(tag = "id", content = "values", rename_all = "kebab-case")]
pub enum MissingCause {
    /// The client of the instance is not heard, but may be alive. The instance is listed again if
    /// no other takes traffic.
    KeptAsFallback {
        /// Latest time at which it is removed.
        until: Time,
        /// The reason to believe that it is alive.
        #[serde(default)]
        doubt: Doubt,
    },
    /// The instance was deregistered.
    Deregistered {
        /// Time of the removal.
        at: Time,
        /// Trigger of the removal.
        by: Trigger,
    },
    /// The newest registration was refused.
    RegistrationRefused {
        /// Time of the refusal.
        at: Time,
        /// Reason for the refusal.
        reason: String,
    },
    /// The connection that had registered the instance closed.
    ConnectionClosed {
        /// Time when the connection closed.
        at: Time,
        /// Reason why the connection closed. Absent if it is unknown.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        reason: Option<String>,
    },
    /// The instance was removed, because its client sent no beat.
    BeatLost {
        /// Time of the removal.
        at: Time,
    },
    /// The owner of the instance became unreachable, and the client did not reconnect.
    OwnerDown {
        /// Time when the instance was hidden. If `hidden` is false, time when the owner became
        /// unreachable.
        at: Time,
        /// Whether the instance stayed listed for some time without its owner, and was then hidden.
        hidden: bool,
        /// Nodes that do not answer. The owner is probably one of them.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        silent: Vec<String>,
    },
    /// The node is cut off from most other nodes, so it has hidden the instances that were
    /// registered there.
    LinkCut {
        /// The node that is cut off.
        node: String,
        /// Time when the instance was hidden.
        at: Time,
        /// Nodes to which that node has no link.
        silent: Vec<String>,
    },
    /// Other nodes list the instance. This node has not received it.
    NotReceived {
        /// Time of the registration.
        registered_at: Time,
        /// Trigger of the registration.
        by: Trigger,
        /// Nodes that list the instance.
        listed_by: Vec<String>,
    },
    /// The instance is listed under another cluster name.
    OtherCluster {
        /// The other cluster name.
        cluster: String,
    },
    /// The instance is listed in another group.
    OtherGroup {
        /// The other group.
        group: String,
        /// Cluster name of the instance there.
        cluster: String,
    },
    /// The instance is listed in another namespace.
    OtherNamespace {
        /// The other namespace.
        namespace: String,
        /// Group of the instance there.
        group: String,
        /// Cluster name of the instance there.
        cluster: String,
    },
    /// The client that registered the instance has disconnected since.
    ClientGone {
        /// Time of the registration.
        registered_at: Time,
        /// Trigger of the registration.
        by: Trigger,
        /// Time when the connection closed.
        closed_at: Time,
        /// Reason why the connection closed.
        reason: String,
    },
    /// The instance was registered, but the journals contain no removal. A node has restarted since
    /// the registration, so the removal event may be lost.
    RemovalForgotten {
        /// Time of the registration.
        registered_at: Time,
        /// Trigger of the registration.
        by: Trigger,
        /// Node that has restarted.
        node: String,
        /// Time of the restart.
        started_at: Time,
    },
    /// The instance was registered, and the journals contain no removal.
    RemovalUnknown {
        /// Time of the registration.
        registered_at: Time,
        /// Trigger of the registration.
        by: Trigger,
    },
    /// The node knows no service of this name in this namespace and group.
    ServiceUnknown {},
    /// The service's instance list became shorter. This may be when the instance was removed.
    ListShrank {
        /// Node with this list.
        node: String,
        /// Time of the change.
        at: Time,
        /// Number of instances before.
        before: u32,
        /// Number of instances after.
        after: u32,
    },
}

/// Reason why callers may see an instance differently than the nodes do.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(tag = "id", content = "values", rename_all = "kebab-case")]
pub enum CallerCause {
    /// Some subscribers have not confirmed the newest list of the service, and may use an old one.
    StaleSubscribers {
        /// Number of these subscribers.
        count: usize,
        /// Application and address of the first few of these subscribers.
        subscribers: Vec<String>,
        /// Time of the oldest list change that is still unconfirmed.
        since: Time,
    },
}

/// Cause of the state of a config.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(tag = "id", content = "values", rename_all = "kebab-case")]
pub enum ConfigCause {
    /// The config exists.
    Published {
        /// Log index of the last change.
        revision: u64,
        /// Hash of the content.
        md5: String,
        /// Time of the last change.
        at: Time,
        /// User who made the last change. Empty without a login.
        user: String,
        /// Address from which the last change was made. Empty if unknown.
        address: String,
    },
    /// The config was removed.
    Removed {
        /// Time of the removal.
        at: Time,
        /// Log index of the removal.
        revision: u64,
    },
    /// A write after the last change was refused.
    WriteRefused {
        /// Time of the refusal.
        at: Time,
        /// Reason for the refusal.
        reason: String,
    },
}

/// Cause of the state of a lock.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(tag = "id", content = "values", rename_all = "kebab-case")]
pub enum LockCause {
    /// The lock is held.
    Held {
        /// Owner of the lock.
        owner: String,
        /// Fencing token of the lease.
        token: u64,
        /// Time of the grant.
        since: Time,
        /// Duration of the lease after each renewal, in milliseconds.
        ttl_ms: u64,
        /// Time of the last renewal.
        renewed_at: Time,
        /// Number of owners that wait for the lock.
        waiters: usize,
    },
    /// The lock was held at the requested past time.
    Granted {
        /// Owner of the lock.
        owner: String,
        /// Fencing token of the lease.
        token: u64,
        /// Time of the grant.
        at: Time,
    },
    /// The last lease of the lock was released.
    Released {
        /// Owner of the lease, if known.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        owner: Option<String>,
        /// Fencing token of the lease.
        token: u64,
        /// Time of the release.
        at: Time,
    },
    /// The last lease of the lock expired.
    LeaseExpired {
        /// Owner of the lease, if known.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        owner: Option<String>,
        /// Fencing token of the lease.
        token: u64,
        /// Time of the expiry.
        at: Time,
    },
    /// The last lease of the lock ended, because the connection of its holder closed.
    LeaseDisconnected {
        /// Owner of the lease, if known.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        owner: Option<String>,
        /// Fencing token of the lease.
        token: u64,
        /// Time at which the lease ended.
        at: Time,
    },
    /// The last lease of the lock ended at once, because its client had stopped waiting for it.
    LeaseUndelivered {
        /// Owner of the lease, if known.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        owner: Option<String>,
        /// Fencing token of the lease.
        token: u64,
        /// Time at which the lease ended.
        at: Time,
    },
}

/// Reason why the journals do not explain a state.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(tag = "id", content = "values", rename_all = "kebab-case")]
pub enum EventGap {
    /// The journals have dropped their oldest events.
    EventsDropped {
        /// Number of dropped events.
        count: u64,
    },
    /// A node has restarted, which clears its journal.
    NodeRestarted {
        /// Node that has restarted.
        node: String,
        /// Time of the restart.
        at: Time,
    },
    /// Some nodes do not answer, so their events are missing.
    NodesSilent {
        /// Nodes that did not answer.
        silent: Vec<String>,
    },
    /// The journals contain no event about the subject since the node started.
    NoEvent {
        /// Node whose state is explained.
        node: String,
    },
}

/// Advice for an operator. The description of each value names the situation that leads to this
/// advice.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Advice {
    /// The application may have stopped or lost its network.
    CheckApplication,
    /// The application may have stopped sending beats.
    CheckBeats,
    /// The application may have stopped answering its health checks.
    CheckAnswers,
    /// A node is down or unreachable.
    CheckNodes,
    /// The application may never have registered, or may have registered under another name.
    CheckRegistration,
    /// The instance is disabled.
    Enable,
    /// The instance has weight 0.
    RaiseWeight,
    /// A registration was refused.
    CorrectRegistration,
    /// The instance is registered under another cluster name, group or namespace.
    CorrectName,
    /// The nodes list different instances.
    CompareNodes,
    /// A write was refused.
    CorrectWrite,
    /// Some callers do not respond to their node.
    CheckCallers,
    /// Some hash slots have no owner.
    AssignSlots,
    /// Stores of the cache are down or do not reach each other.
    CheckStores,
    /// A shard of the mode `auto` lacks a primary, a replica or its voters.
    CheckShards,
    /// The disk is full or broken.
    CheckDisk,
    /// The memory of a store is full.
    FreeMemory,
}

/// Cause with advice.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Finding {
    /// The cause.
    #[serde(flatten)]
    pub cause: Cause,
    /// Advice for this cause, if there is any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub advice: Option<Advice>,
    /// Suggested `trine` commands that help to follow the advice.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub commands: Vec<String>,
}

impl From<Time> for String {
    fn from(time: Time) -> Self {
        rfc3339(time.unix_ms)
    }
}

impl TryFrom<String> for Time {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        let unix_ms = parse_rfc3339(&text).ok_or_else(|| format!("`{text}` is not a time"))?;
        Ok(Self { unix_ms })
    }
}

impl JsonSchema for Time {
    fn inline_schema() -> bool {
        true
    }

    fn schema_name() -> std::borrow::Cow<'static, str> {
        "Time".into()
    }

    fn json_schema(schemas: &mut SchemaGenerator) -> Schema {
        String::json_schema(schemas)
    }
}

impl Advice {
    /// The advice in English.
    #[must_use]
    pub fn text(self) -> &'static str {
        match self {
            Self::CheckApplication => "check that the application runs and reaches a node",
            Self::CheckBeats => "check that the application runs and sends beats",
            Self::CheckAnswers => {
                "check that the application answers the health checks of its service"
            }
            Self::CheckNodes => "check which nodes are alive and connected",
            Self::CheckRegistration => {
                "check that the application registers, and with which namespace, group and service"
            }
            Self::Enable => "enable the instance",
            Self::RaiseWeight => "give the instance a weight",
            Self::CorrectRegistration => "correct the settings of the application",
            Self::CorrectName => "search for it there, or correct the settings of the application",
            Self::CompareNodes => "compare the lists of the nodes",
            Self::CorrectWrite => "correct the write and send it again",
            Self::CheckCallers => "check that these applications run and are not overloaded",
            Self::AssignSlots => "assign all slots, with `redis-cli --cluster create` or `fix`",
            Self::CheckStores => "check which stores run and reach each other",
            Self::CheckDisk => "free space on the disk of this node, or repair it",
            Self::CheckShards => "start the nodes that are down, and check their network",
            Self::FreeMemory => "delete keys, or change `max_memory` or `eviction` in [cache]",
        }
    }
}

impl Trigger {
    /// Converts the cause of a journal event.
    pub fn of(cause: &journal::Cause, names: &membership::Names) -> Self {
        match cause {
            journal::Cause::Connection(id) => Self::Connection { connection: id.to_string() },
            journal::Cause::Peer(node) => Self::Message { from: names.of(*node) },
            journal::Cause::Timer => Self::Deadline,
            journal::Cause::Start => Self::Start,
            journal::Cause::Log(index) => Self::LogEntry { index: index.0 },
        }
    }
}
