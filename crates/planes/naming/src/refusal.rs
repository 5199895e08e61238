//! Reasons why the registry refuses a request.

use crate::{ServiceKey, limits};
use base::{Limit, NodeId};
use std::{fmt, sync::Arc};

/// Reason why a request was refused.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Refusal {
    /// The connection is closed or was never opened. The client must connect again.
    #[error("the connection is closed: connect again")]
    UnknownClient,
    /// A request that registers ephemeral instances contained a persistent one.
    #[error("the instances of a client must be ephemeral")]
    NotEphemeral,
    /// An ephemeral instance was registered in a service of persistent instances.
    #[error("service {0} has persistent instances: use another service for ephemeral ones")]
    PersistentService(String),
    /// A persistent instance was registered in a service of ephemeral instances.
    #[error("service {0} has ephemeral instances: use another service for persistent ones")]
    EphemeralService(String),
    /// A text is longer than allowed.
    #[error("{what} has more than {limit} characters: {}", what.remedy(*limit))]
    TooLong {
        /// The text that is too long.
        what: LimitedText,
        /// Maximum number of characters.
        limit: usize,
    },
    /// A number is out of range, or not a number.
    #[error("{what} is not between {min} and {max}")]
    OutOfRange {
        /// Name of the number.
        what: &'static str,
        /// Smallest allowed value.
        min: u32,
        /// Greatest allowed value.
        max: u32,
    },
    /// One edit names too many instances.
    #[error("more than {limit} instances in one edit: edit fewer at a time")]
    TooManyEdited {
        /// Maximum number of instances in one edit.
        limit: usize,
    },
    /// One edit would copy too much metadata.
    #[error(
        "the metadata of all instances in this edit would take more than {bytes_max} bytes: edit fewer at a time"
    )]
    EditTooLarge {
        /// Maximum size of one edit.
        bytes_max: u64,
    },
    /// A namespace has used up one of its quotas.
    #[error("the namespace has reached its quota of {limit} {what}: remove some")]
    Full {
        /// Content of the table.
        what: &'static str,
        /// Maximum number of entries or bytes.
        limit: usize,
    },
    /// The request edits instances of a service that does not exist.
    #[error("there is no service {0}")]
    NoSuchService(ServiceKey),
    /// Too many comparisons of nodes, or requests that wait for a rebuilt list, are under way.
    #[error("{limit} queries of this kind are under way already")]
    Busy {
        /// Maximum number of running queries.
        limit: usize,
    },
    /// There is no link to the node.
    #[error(
        "there is no link to node {0}: see which members are alive, and that they reach each other"
    )]
    NoLink(NodeId),
    /// A node cannot be declared dead, because it answers.
    #[error("the node still answers")]
    NotSilent,
    /// This node has no client with the requested name.
    #[error("there is no such client")]
    NoSuchClient,
    /// The request sets the health status of an unknown instance.
    #[error("there is no such instance")]
    NoSuchInstance,
    /// The request sets the health status of an instance, but its cluster name has a checker.
    #[error(
        "the health checker of cluster {cluster_name} in service {service} sets the health status"
    )]
    HealthIsChecked {
        /// `group@@name` of the service.
        service: String,
        /// Cluster name of the instance.
        cluster_name: Arc<str>,
    },
    /// Too many patterns are watched.
    #[error("{limit} patterns are watched already: watch fewer")]
    TooManyPatterns {
        /// Maximum number of patterns.
        limit: usize,
    },
    /// The connection has reached one of its limits.
    #[error(
        "this connection already has {limit} {what}: use a second connection or raise the limit"
    )]
    TooMany {
        /// Type of the limited items.
        what: ConnectionItem,
        /// Maximum number of items.
        limit: usize,
    },
    /// The connections of this node together have too many subscriptions.
    #[error(
        "the clients of this node have {limit} subscriptions already: subscribe to fewer, or use another node"
    )]
    SubscriptionsFull {
        /// Maximum number of subscriptions for this connection.
        limit: usize,
    },
    /// The request removes a service that has instances.
    #[error("service {0} has instances: deregister them first")]
    ServiceNotEmpty(String),
    /// The request creates a service that exists already.
    #[error("service {0} exists already")]
    ServiceExists(String),
    /// The request removes or updates a service that does not exist.
    #[error("there is no service {0}")]
    ServiceUnknown(String),
}

/// A text with a maximum length.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LimitedText {
    /// Keys and values of the metadata of an instance or service, together.
    Metadata,
    /// Namespace, group or name of a service.
    ServiceName,
    /// Id that a client gave to its instance.
    InstanceId,
    /// Type of a selector.
    SelectorType,
    /// Expression of a selector.
    Selector,
    /// IP address or host name of an instance.
    Ip,
    /// Cluster name of an instance.
    ClusterName,
    /// Path of an HTTP health check.
    CheckPath,
    /// Headers of an HTTP health check.
    CheckHeaders,
}

impl LimitedText {
    /// Advice for a client whose text exceeds `limit`.
    #[must_use]
    pub fn remedy(self, limit: usize) -> &'static str {
        if self == Self::Metadata && limit < limits::METADATA_CHARS_MAX {
            "shorten it, or raise the server setting limits.instance_metadata"
        } else {
            "shorten it"
        }
    }
}

impl fmt::Display for LimitedText {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Metadata => "metadata",
            Self::ServiceName => "service name",
            Self::InstanceId => "instance id",
            Self::SelectorType => "selector type",
            Self::Selector => "selector",
            Self::Ip => "ip",
            Self::ClusterName => "cluster name",
            Self::CheckPath => "path",
            Self::CheckHeaders => "headers",
        })
    }
}

/// Items of which one connection can have a limited number.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ConnectionItem {
    /// Instances that the connection has registered.
    Instances,
    /// Services that the connection subscribes to.
    Subscriptions,
}

impl fmt::Display for ConnectionItem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Instances => "instances",
            Self::Subscriptions => "subscriptions",
        })
    }
}

impl Refusal {
    /// The limit that caused the refusal, if any.
    #[must_use]
    pub fn limit(&self) -> Option<Limit> {
        match self {
            Self::TooLong { what: LimitedText::Metadata, .. } => Some(limits::INSTANCE_METADATA),
            Self::TooLong { .. } => Some(plane::limits::NAME_LENGTH),
            Self::TooManyEdited { .. } | Self::EditTooLarge { .. } => Some(limits::INSTANCES),
            Self::Full { .. } => Some(plane::limits::TABLE_FULL),
            Self::TooMany { what: ConnectionItem::Subscriptions, .. }
            | Self::SubscriptionsFull { .. } => Some(limits::SUBSCRIPTIONS),
            Self::TooMany { what: ConnectionItem::Instances, .. } => Some(limits::INSTANCES),
            Self::TooManyPatterns { .. } => Some(plane::limits::PATTERNS),
            Self::Busy { .. } => Some(limits::QUERIES),
            Self::UnknownClient
            | Self::NotEphemeral
            | Self::PersistentService(_)
            | Self::EphemeralService(_)
            | Self::NoSuchClient
            | Self::NoLink(_)
            | Self::NotSilent
            | Self::NoSuchInstance
            | Self::HealthIsChecked { .. }
            | Self::OutOfRange { .. }
            | Self::NoSuchService(_)
            | Self::ServiceNotEmpty(_)
            | Self::ServiceExists(_)
            | Self::ServiceUnknown(_) => None,
        }
    }
}
