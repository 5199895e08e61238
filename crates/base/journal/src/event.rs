//! Events: the entries of the journal.

use crate::ShardEvent;
use alloc::{boxed::Box, sync::Arc};
use base::{ConnectionId, HybridTime, NodeId};
use core::fmt;
use serde::{Deserialize, Serialize};

/// Identifies an event in the whole cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct EventId {
    /// Time by the node's hybrid clock. First field, so that ids sort in causal order.
    pub at: HybridTime,
    /// Node that recorded the event.
    pub node: NodeId,
}

/// Input that caused an event.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Cause {
    /// A request or message on this connection.
    Connection(ConnectionId),
    /// A message from another node. The journal of that node may contain the original cause.
    Peer(NodeId),
    /// A deadline passed.
    Timer,
    /// The node started and read its disk.
    Start,
    /// A Raft log entry was applied.
    Log(base::LogIndex),
}

/// One entry of the journal.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Event {
    /// Unique in the cluster, and ordered.
    pub id: EventId,
    /// Wall-clock time in milliseconds, for display.
    pub unix_ms: u64,
    /// Input that caused the event.
    pub cause: Cause,
    /// Type of the event.
    pub kind: Kind,
    /// Object that the event is about.
    pub subject: Subject,
}

/// Object that an event is about.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Subject {
    /// One instance, at one address of a service.
    Instance {
        /// Namespace of the service.
        namespace: Arc<str>,
        /// Service name, as `group@@service`.
        service: Arc<str>,
        /// Address, as `ip:port`.
        address: Arc<str>,
    },
    /// A service, with its namespace.
    Service {
        /// Namespace of the service.
        namespace: Arc<str>,
        /// Service name, as `group@@service`.
        service: Arc<str>,
    },
    /// A config, identified by its key.
    Config {
        /// Namespace of the config.
        namespace: Arc<str>,
        /// Group of the config.
        group: Arc<str>,
        /// Data id of the config.
        data_id: Arc<str>,
    },
    /// A client connection.
    Connection(ConnectionId),
    /// A user, role or namespace, by name.
    Access(Arc<str>),
    /// The node itself.
    Node,
    /// A lock, by its key.
    Lock(Arc<str>),
    /// A shard of the cache in the mode `auto`, by its number.
    Shard(u16),
    /// The caches in the mode `auto` as a whole.
    Cache,
}

/// Type of an event.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Kind {
    /// A client registered the instance, or changed its data.
    Registered,
    /// A client deregistered the instance.
    Deregistered,
    /// The connection that registered the instance was closed.
    ConnectionLost,
    /// The instance became unhealthy, for example because its beats or health checks failed.
    BecameUnhealthy,
    /// The instance became healthy again, for example because it sent a beat.
    BecameHealthy,
    /// The instance missed its beats and was removed.
    Expired,
    /// The instance lost its owner node. It stays listed for 15 s, or 45 s with a slow SDK, so that
    /// its client can contact another node.
    Orphaned,
    /// This node became the owner of the instance. Either the client reconnected here after losing
    /// its node, or a stopping node handed the instance over.
    Adopted,
    /// An orphaned instance expired and is no longer listed.
    OrphanHidden,
    /// A new view of the service was published. `version` is its `lastRefTime`.
    Listed {
        /// Milliseconds of the hybrid clock.
        version: u64,
        /// Number of instances in the view.
        instances: u32,
    },
    /// A view of the service was sent to a subscriber.
    Pushed {
        /// Connection of the subscriber.
        to: ConnectionId,
        /// `lastRefTime` of the view, as in `Listed`.
        version: u64,
    },
    /// A connection subscribed to the service.
    Subscribed(ConnectionId),
    /// A connection unsubscribed from the service.
    Unsubscribed(ConnectionId),
    /// The config was published.
    Published {
        /// Log index of the change.
        revision: u64,
        /// Hash of the content, in hex.
        md5: Arc<str>,
    },
    /// The config was removed.
    Removed {
        /// Log index of the change.
        revision: u64,
    },
    /// A request was refused; the text is the reason. With the subject `Node`, the text is instead
    /// a warning about the node.
    Refused(Arc<str>),
    /// This connection was notified that the config has changed.
    Notified(ConnectionId),
    /// A user, role, permission or namespace changed.
    AccessChanged,
    /// A connection was opened.
    Opened,
    /// A connection was closed, for this reason.
    Closed(Arc<str>),
    /// The node started, and is not ready yet.
    Started,
    /// The node is ready to serve.
    Ready,
    /// The node became the leader of the Raft group.
    BecameLeader {
        /// Raft term in which the node leads.
        term: u64,
    },
    /// The node stopped, for this reason.
    Halted(Arc<str>),
    /// An operator made a change. Depending on the subject, the operator changed a service, removed
    /// the override of an instance, or changed the registry's switches (`Node`).
    Edited,
    /// A lost member is being removed, because a new node has taken over its address. The text
    /// names both nodes.
    Replaced(Arc<str>),
    /// The lock was granted. Renewals are not recorded.
    Granted {
        /// Owner of the lock.
        owner: Arc<str>,
        /// Fencing token of the lease.
        token: u64,
    },
    /// The client with this owner name waits for the lock.
    Queued(Arc<str>),
    /// The client with this owner name stopped waiting for the lock: it timed out, withdrew the
    /// request, or disconnected.
    WaitEnded(Arc<str>),
    /// The lock was released by its owner or by an authorized user.
    Released {
        /// Fencing token of the lease.
        token: u64,
    },
    /// The lease expired.
    LeaseEnded {
        /// Fencing token of the lease.
        token: u64,
    },
    /// A gray version of the config was published.
    GrayPublished {
        /// Name of the gray version: `beta`, `tag_…` or the name of a label rule.
        version: Arc<str>,
        /// Log index of the change.
        revision: u64,
    },
    /// A gray version of the config was removed.
    GrayRemoved {
        /// Name of the gray version: `beta`, `tag_…` or the name of a label rule.
        version: Arc<str>,
        /// Log index of the change.
        revision: u64,
    },
    /// A rollout of the config started.
    RolloutStarted {
        /// Index of the log entry that started the rollout.
        revision: u64,
        /// Hash of the new content, in hex.
        md5: Arc<str>,
    },
    /// The rollout completed: its content became the formal version.
    RolloutPublished {
        /// Index of the log entry that ended the rollout.
        revision: u64,
    },
    /// The rollout ended, because the config was changed or removed.
    RolloutReplaced {
        /// Index of the log entry that ended the rollout.
        revision: u64,
    },
    /// The rollout was rolled back: all clients have the former content again.
    RolledBack {
        /// Index of the log entry that ended the rollout.
        revision: u64,
        /// Number of unhealthy instances that made the guard roll back. 0 if a client requested the
        /// rollback.
        unhealthy: u32,
    },
    /// An operator changed these values of the instance.
    InstanceEdited {
        /// Whether callers see the instance.
        enabled: Option<bool>,
        /// New weight, as text.
        weight: Option<Arc<str>>,
        /// Whether the metadata changed.
        metadata: bool,
    },
    /// The lease ended early, because its client is gone.
    LeaseAbandoned {
        /// Fencing token of the lease.
        token: u64,
        /// Reason why the client counts as gone.
        why: Abandonment,
    },
    /// An event of the cache in the mode `auto`.
    Shard(Box<ShardEvent>),
}

/// Reason why a lease ends before its time without a release.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Abandonment {
    /// The connection of the holder closed.
    ConnectionClosed,
    /// The client had stopped waiting before the lock was granted.
    NotDelivered,
}

impl fmt::Display for Subject {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Instance { namespace, service, address } => {
                write!(f, "instance {namespace}/{service}/{address}")
            }
            Self::Service { namespace, service } => write!(f, "service {namespace}/{service}"),
            Self::Config { namespace, group, data_id } => {
                write!(f, "config {namespace}/{group}/{data_id}")
            }
            Self::Connection(id) => write!(f, "connection {id}"),
            Self::Access(name) => write!(f, "access {name}"),
            Self::Lock(key) => write!(f, "lock {key}"),
            Self::Node => f.write_str("node"),
            Self::Shard(id) => write!(f, "shard {id}"),
            Self::Cache => f.write_str("cache"),
        }
    }
}
