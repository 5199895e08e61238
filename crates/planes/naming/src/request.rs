//! Requests from the edges to the registry.

use crate::{
    ClientId, ClientName, ClusterNames, ClusterSettings, DrainCursor, Edit, Instance,
    InstanceAddress, LimitedText, Pattern, Refusal, ServiceKey, ServiceMetadata, Switch,
    limits::INSTANCE_ID_CHARS_MAX,
};
use base::NodeId;
use std::{collections::BTreeMap, sync::Arc};

/// A request to the registry. It owns its values, because this node keeps a forwarded request until
/// the reply arrives.
#[derive(Clone, Debug, PartialEq)]
pub enum Request {
    /// Registers one ephemeral instance. It replaces all registrations of this client in the
    /// service.
    Register {
        /// Owner of the instance.
        client: ClientId,
        /// Service of the instance.
        service: ServiceKey,
        /// The instance to register.
        instance: Instance,
    },
    /// Replaces all instances that this connection has registered in the service. An empty list
    /// removes them.
    RegisterBatch {
        /// Owner of the instances, always a connection.
        client: ClientId,
        /// Service of the instances.
        service: ServiceKey,
        /// The new set of instances.
        instances: Vec<Instance>,
    },
    /// Deregisters an instance. Succeeds for an unknown instance, too.
    Deregister {
        /// Owner of the instance.
        client: ClientId,
        /// Service of the instance.
        service: ServiceKey,
        /// Address of the instance.
        ip: Arc<str>,
        /// Port of the instance.
        port: u16,
        /// Cluster name of the instance.
        cluster_name: Arc<str>,
    },
    /// Keeps an instance of an HTTP client alive.
    Beat {
        /// Client that sent the beat.
        client: ClientId,
        /// Service of the instance.
        service: ServiceKey,
        /// The complete instance, if the client sent a full beat. An unknown instance is then
        /// registered.
        full: Option<Instance>,
        /// Address of the instance.
        ip: Arc<str>,
        /// Port of the instance.
        port: u16,
        /// Cluster name of the instance.
        cluster_name: Arc<str>,
    },
    /// Subscribes this connection to the views of a service. A connection has one subscription per
    /// service; a second one replaces the cluster names.
    Subscribe {
        /// The service. It does not have to exist.
        service: ServiceKey,
        /// Cluster names that the subscriber wants to see.
        clusters: ClusterNames,
        /// Description of the subscriber, for lists of subscribers.
        subscriber: Subscriber,
    },
    /// Ends a subscription.
    Unsubscribe {
        /// The subscribed service.
        service: ServiceKey,
    },
    /// Removes a service that has no instances.
    RemoveService {
        /// The service to remove.
        service: ServiceKey,
    },
    /// Creates an empty service. It stays listed until it is removed.
    CreateService {
        /// The new service.
        service: ServiceKey,
        /// Properties of the service.
        metadata: ServiceMetadata,
    },
    /// Changes the properties of a service. From then on it stays listed until it is removed.
    UpdateService {
        /// The service to change.
        service: ServiceKey,
        /// The new properties. They replace all earlier ones, except the kind of the service.
        metadata: ServiceMetadata,
    },
    /// Changes some properties of a service, and creates the service if it does not exist. The
    /// other properties are read when the command is applied, so concurrent changes of them are
    /// kept.
    PatchService {
        /// The service to create or change.
        service: ServiceKey,
        /// The new protect threshold; `None` keeps the current one.
        protect_threshold: Option<f64>,
        /// The new metadata; `None` keeps the current one.
        metadata: Option<BTreeMap<Arc<str>, Arc<str>>>,
    },
    /// Registers a persistent instance, which stays until it is deregistered. A service has one
    /// persistent instance per `ip:port`: a registration with another cluster name replaces the
    /// earlier one.
    RegisterPersistent {
        /// Service of the instance.
        service: ServiceKey,
        /// The instance. Its `ephemeral` is ignored.
        instance: Instance,
    },
    /// Deregisters a persistent instance. Succeeds for an unknown instance, too.
    DeregisterPersistent {
        /// Service of the instance.
        service: ServiceKey,
        /// Address of the instance.
        ip: Arc<str>,
        /// Port of the instance.
        port: u16,
    },
    /// Sets the overrides of instances of either kind. The instances do not have to exist.
    EditInstances {
        /// Service of the instances. It must be listed.
        service: ServiceKey,
        /// Addresses of the instances.
        addresses: Vec<InstanceAddress>,
        /// The change of each override.
        edit: Edit,
    },
    /// Sets how the instances of a cluster name are checked. From then on the service stays listed
    /// until it is removed. The list of a large service follows in several steps. `Clusters` waits
    /// for them.
    UpdateCluster {
        /// The service. It does not have to exist.
        service: ServiceKey,
        /// Cluster name whose settings change.
        cluster_name: Arc<str>,
        /// The new settings. They replace all earlier ones.
        settings: ClusterSettings,
    },
    /// Sets the health status of a persistent instance. Refused if health checks are enabled for
    /// its cluster name.
    SetHealth {
        /// Service of the instance.
        service: ServiceKey,
        /// Address of the instance.
        address: InstanceAddress,
        /// Whether the instance is healthy from now on.
        healthy: bool,
    },
    /// Sets a switch.
    Switch(Switch),
    /// Returns the settings of a service's cluster names. The reply follows the views that show
    /// their effect.
    Clusters {
        /// Service of the cluster names.
        service: ServiceKey,
    },
    /// Returns a page of clients: the connections of this node, all HTTP clients, and the clients
    /// of persistent instances.
    Clients {
        /// Last client of the previous page.
        after: Option<ClientName>,
    },
    /// Returns a page of the registrations of a client.
    PublishedBy {
        /// The client that registered them.
        client: ClientName,
        /// Last service of the previous page.
        after: Option<ServiceKey>,
    },
    /// Returns the subscriptions of a client.
    SubscribedBy {
        /// The client that subscribes.
        client: ClientName,
    },
    /// Returns the clients with instances in a service.
    PublishersOf {
        /// Service of the instances.
        service: ServiceKey,
    },
    /// Returns the subscribers of a service, one entry per connection.
    SubscribingClients {
        /// Service of the subscribers.
        service: ServiceKey,
    },
    /// Returns the node to which this node passes the writes of a client. That can be this node
    /// itself.
    ResponsibleFor {
        /// The client.
        client: ClientId,
    },
    /// Returns the number of subscribers of each service.
    CountSubscribers {
        /// The services.
        services: Vec<ServiceKey>,
    },
    /// Returns a page of the clients that provide the ephemeral instances of a service. The last
    /// page has fewer than [`CLIENTS_PER_PAGE`](crate::limits::CLIENTS_PER_PAGE).
    Providers {
        /// Service of the instances.
        service: ServiceKey,
        /// Last instance of the previous page.
        after: Option<InstanceAddress>,
    },
    /// Returns a page of the addresses that operators have disabled, in all services.
    Drains {
        /// `next` of the previous page.
        cursor: Option<DrainCursor>,
    },
    /// Notifies this connection when a service that matches the pattern is added to the lists or
    /// removed from them.
    Watch {
        /// The watched pattern.
        pattern: Pattern,
    },
    /// Ends a watch.
    Unwatch {
        /// The watched pattern.
        pattern: Pattern,
    },
    /// Returns a page of checksums of all services, which show whether nodes list the same
    /// instances.
    Digests {
        /// Last service of the previous page.
        after: Option<ServiceKey>,
    },
    /// Returns the checksums of one service, instance by instance.
    Digest {
        /// Service of the instances.
        service: ServiceKey,
    },
    /// Compares the lists of all nodes for a page of services. The reply follows when all nodes
    /// have replied, or after [`VERIFY_TIMEOUT`](crate::VERIFY_TIMEOUT).
    Verify {
        /// Last service of the previous page.
        after: Option<ServiceKey>,
    },
    /// Starts a full comparison of all records with a peer.
    Repair {
        /// The peer to compare with.
        peer: NodeId,
    },
    /// Returns whether this node preserves an instance, why, and for how long.
    Preserved {
        /// Service of the instance.
        service: ServiceKey,
        /// Address of the instance.
        address: InstanceAddress,
    },
    /// Ends the silence of a node that is known to be dead, here and on the reachable peers. It
    /// needs no quorum.
    DeclareDead {
        /// The silent node.
        node: NodeId,
    },
    /// Returns the counters of this node.
    Count,
    /// Returns the subscribers of a service on this node, one entry per connection.
    Subscribers {
        /// Service of the subscribers.
        service: ServiceKey,
    },
}

impl Request {
    /// The instances that the request registers, and their service.
    pub(crate) fn registered(&self) -> Option<(&ServiceKey, &[Instance])> {
        match self {
            Self::Register { service, instance, .. }
            | Self::RegisterPersistent { service, instance }
            | Self::Beat { service, full: Some(instance), .. } => {
                Some((service, std::slice::from_ref(instance)))
            }
            Self::RegisterBatch { service, instances, .. } => Some((service, instances)),
            _ => None,
        }
    }

    /// Checks the lengths of metadata and instance ids. Longer ones might not fit into a message to
    /// another node.
    pub(crate) fn check_lengths(&self, metadata_chars_max: usize) -> Result<(), Refusal> {
        if !self.metadata_within(metadata_chars_max) {
            return Err(Refusal::TooLong {
                what: LimitedText::Metadata,
                limit: metadata_chars_max,
            });
        }
        let Some((_, instances)) = self.registered() else { return Ok(()) };
        let mut ids = instances.iter().filter_map(|instance| instance.instance_id.as_deref());
        let limit = INSTANCE_ID_CHARS_MAX;
        if ids.any(|id| id.len() > limit && id.chars().count() > limit) {
            return Err(Refusal::TooLong { what: LimitedText::InstanceId, limit });
        }
        Ok(())
    }

    /// Whether each instance or service in the request has at most `chars_max` characters of
    /// metadata (keys and values).
    fn metadata_within(&self, chars_max: usize) -> bool {
        let fits = |metadata| chars_within(metadata, chars_max);
        match self {
            Self::Register { instance, .. } | Self::RegisterPersistent { instance, .. } => {
                fits(&instance.metadata)
            }
            Self::RegisterBatch { instances, .. } => {
                instances.iter().all(|instance| fits(&instance.metadata))
            }
            Self::Beat { full, .. } => full.as_ref().is_none_or(|full| fits(&full.metadata)),
            Self::CreateService { metadata, .. } | Self::UpdateService { metadata, .. } => {
                fits(&metadata.metadata)
            }
            Self::EditInstances { edit, .. } => match edit {
                Edit::Replace { metadata, .. } | Edit::AddMetadata(metadata) => fits(metadata),
                Edit::Patch { metadata, .. } | Edit::Fields { metadata, .. } => {
                    metadata.as_ref().is_none_or(fits)
                }
                Edit::RemoveMetadata(_) | Edit::DisableUntilEnabled => true,
            },
            Self::PatchService { metadata, .. } => metadata.as_ref().is_none_or(fits),
            Self::Deregister { .. }
            | Self::DeregisterPersistent { .. }
            | Self::Subscribe { .. }
            | Self::Unsubscribe { .. }
            | Self::Subscribers { .. }
            | Self::RemoveService { .. }
            | Self::UpdateCluster { .. }
            | Self::SetHealth { .. }
            | Self::Switch(_)
            | Self::Clusters { .. }
            | Self::Clients { .. }
            | Self::PublishedBy { .. }
            | Self::SubscribedBy { .. }
            | Self::PublishersOf { .. }
            | Self::SubscribingClients { .. }
            | Self::ResponsibleFor { .. }
            | Self::CountSubscribers { .. }
            | Self::Providers { .. }
            | Self::Drains { .. }
            | Self::Watch { .. }
            | Self::Unwatch { .. }
            | Self::Digests { .. }
            | Self::Digest { .. }
            | Self::Verify { .. }
            | Self::Repair { .. }
            | Self::Preserved { .. }
            | Self::DeclareDead { .. }
            | Self::Count => true,
        }
    }
}

fn chars_within(metadata: &BTreeMap<Arc<str>, Arc<str>>, chars_max: usize) -> bool {
    // A text has at most as many characters as bytes, so the byte length is usually enough.
    metadata.iter().map(|(key, value)| key.len() + value.len()).sum::<usize>() <= chars_max
        || metadata
            .iter()
            .map(|(key, value)| key.chars().count() + value.chars().count())
            .sum::<usize>()
            <= chars_max
}

/// Description that a subscriber sends about itself.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Subscriber {
    /// `ip:port` of the subscriber's end of the connection, or the address it reports.
    pub address: Arc<str>,
    /// Client version or user agent.
    pub agent: Arc<str>,
    /// Name of the application.
    pub application: Arc<str>,
    /// Transport of the changes.
    pub transport: PushTransport,
}

/// Transport by which a subscriber receives changed service lists.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum PushTransport {
    /// The gRPC stream of the client, which confirms each list.
    #[default]
    Grpc,
    /// UDP to the address of the subscriber. The client confirms a list, or polls the next one.
    Udp,
    /// A response over HTTP that stays open. The client cannot confirm a list, so the server knows
    /// only that the list was sent.
    Http,
}
