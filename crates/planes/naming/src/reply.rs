//! Replies of the registry.

use crate::{
    ClientName, ClusterSettings, Drain, DrainCursor, InstanceAddress, InstanceDigest, Outcome,
    Preserved, Provider, Refusal, ServiceDigest, ServiceKey, Subscriber, SubscribingClients,
    VerifyReport,
};
use base::{Limit, NodeId};
use std::{collections::BTreeMap, sync::Arc, time::Duration};

/// The reply to a request.
#[derive(Clone, Debug, PartialEq)]
pub enum Reply {
    /// Success. The view with the change was published before this reply.
    Done,
    /// Result of a request that went through the Raft log.
    Outcome(Outcome),
    /// Reply to a beat.
    Beat {
        /// Whether the instance is known. If not, the client must register it again.
        known: bool,
        /// Time until the next beat.
        interval: Duration,
    },
    /// Reply to `Preserved`.
    Preserved(Option<Preserved>),
    /// Reply to `Count`.
    Counts(Counts),
    /// Reply to `Subscribers`.
    Subscribers(Vec<Subscriber>),
    /// Reply to `Clusters`: the cluster names that have settings.
    Clusters(BTreeMap<Arc<str>, Arc<ClusterSettings>>),
    /// Reply to `Clients`.
    Clients {
        /// The clients of this page.
        clients: Vec<ClientName>,
        /// Whether more clients may follow.
        more: bool,
    },
    /// Reply to `PublishedBy`.
    Published {
        /// Service and address of each registration.
        registrations: Vec<(ServiceKey, InstanceAddress)>,
        /// Last service of this page, if more may follow.
        last: Option<ServiceKey>,
    },
    /// Reply to `SubscribedBy`: the services, with the description that the client gave for each.
    SubscribedBy(Vec<(ServiceKey, Subscriber)>),
    /// Reply to `PublishersOf`.
    Publishers(Vec<(ClientName, InstanceAddress)>),
    /// Reply to `SubscribingClients`.
    SubscribingClients(SubscribingClients),
    /// Reply to `ResponsibleFor`.
    Responsible(NodeId),
    /// Reply to `CountSubscribers`, in the order of the services.
    SubscriberCounts(Vec<usize>),
    /// Reply to `Providers`.
    Providers(Vec<Provider>),
    /// Reply to `Drains`.
    Drains {
        /// The drains of this page, in order. Even if there are none, more may follow.
        drains: Vec<Drain>,
        /// Start of the next page, if there is one.
        next: Option<DrainCursor>,
    },
    /// Reply to `Digests`.
    Digests {
        /// The services of this page, in order.
        services: Vec<ServiceDigest>,
        /// Whether more services follow.
        more: bool,
    },
    /// Reply to `Digest`; empty if the service is not listed.
    Digest(Vec<InstanceDigest>),
    /// Reply to `Verify`.
    VerifyReport(Box<VerifyReport>),
    /// The request was refused and changed nothing.
    Refused(Refusal),
}

impl Reply {
    /// Length of the list that the step has collected for this reply.
    pub(crate) fn rows_count(&self) -> usize {
        match self {
            Self::Subscribers(rows) => rows.len(),
            Self::Clusters(rows) => rows.len(),
            Self::Clients { clients, .. } => clients.len(),
            Self::Published { registrations, .. } => registrations.len(),
            Self::SubscribedBy(rows) => rows.len(),
            Self::Publishers(rows) => rows.len(),
            Self::SubscriberCounts(rows) => rows.len(),
            Self::Providers(rows) => rows.len(),
            Self::Drains { drains, .. } => drains.len(),
            Self::Digests { services, .. } => services.len(),
            Self::Digest(rows) => rows.len(),
            Self::SubscribingClients(found) => found.clients.len(),
            Self::Done
            | Self::Outcome(_)
            | Self::Beat { .. }
            | Self::Counts(_)
            | Self::Preserved(_)
            | Self::Responsible(_)
            | Self::VerifyReport(_)
            | Self::Refused(_) => 0,
        }
    }

    /// The limit that caused the refusal, if any.
    #[must_use]
    pub fn limit(&self) -> Option<Limit> {
        match self {
            Self::Refused(refusal) | Self::Outcome(Outcome::Refused(refusal)) => refusal.limit(),
            Self::Done
            | Self::Outcome(Outcome::Done | Outcome::Edited(_) | Outcome::Unchanged)
            | Self::Beat { .. }
            | Self::Counts(_)
            | Self::Preserved(_)
            | Self::Subscribers(_)
            | Self::Clusters(_)
            | Self::Clients { .. }
            | Self::Published { .. }
            | Self::SubscribedBy(_)
            | Self::Publishers(_)
            | Self::SubscribingClients(_)
            | Self::Responsible(_)
            | Self::SubscriberCounts(_)
            | Self::Providers(_)
            | Self::Drains { .. }
            | Self::Digests { .. }
            | Self::Digest(_)
            | Self::VerifyReport(_) => None,
        }
    }
}

/// Numbers of services, instances, subscriptions and clients on one node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Counts {
    /// Listed services, including empty ones.
    pub services: usize,
    /// Instances of all services.
    pub instances: usize,
    /// Ephemeral instances owned by this node, and all persistent instances.
    pub responsible_instances: usize,
    /// Subscriptions of this node's connections.
    pub subscriptions: usize,
    /// Clients of all kinds.
    pub clients: usize,
    /// Open connections of this node, including subscribers by UDP.
    pub connection_clients: usize,
    /// HTTP clients with registrations, whichever node owns them.
    pub address_clients: usize,
    /// Clients with persistent instances. All nodes own them, as in Nacos.
    pub persistent_clients: usize,
    /// Value for `responsibleClientCount` of Nacos. It is `clients` without the HTTP clients of
    /// other nodes.
    pub responsible_clients: usize,
}
