//! The replicated state of the registry: persistent instances, instance overrides, and the settings
//! of services and cluster names.

use super::instance_override::InstanceOverride;
use crate::{ClusterSettings, Instance, InstanceAddress, ServiceKey, ServiceMetadata, Switches};
use plane::Usage;
use std::{collections::BTreeMap, ops::Bound, sync::Arc};

/// Replicated state of one service.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct ReplicatedService {
    pub(crate) metadata: Option<Arc<ServiceMetadata>>,
    /// Persistent instances. Each (ip, port) appears once: a registration with another cluster name
    /// replaces the earlier one.
    pub(crate) instances: BTreeMap<InstanceAddress, Arc<Instance>>,
    pub(crate) overrides: BTreeMap<InstanceAddress, InstanceOverride>,
    pub(crate) clusters: BTreeMap<Arc<str>, Arc<ClusterSettings>>,
}

/// Replicated state of the registry.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct ReplicatedState {
    services: BTreeMap<ServiceKey, ReplicatedService>,
    /// Number of persistent instances by (ip, port), in all services. As in Nacos, each (ip, port)
    /// counts as one client.
    clients: BTreeMap<(Arc<str>, u16), usize>,
    pub(crate) metadata_count: Usage,
    pub(crate) instances_count: Usage,
    pub(crate) overrides_count: Usage,
    pub(crate) clusters_count: Usage,
    /// Size of all rows, see [`crate::Size`].
    pub(crate) bytes: Usage,
    pub(crate) switches: Switches,
}

/// One change of the replicated state. It corresponds to one row.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum StateChange {
    PutMetadata(ServiceKey, Arc<ServiceMetadata>),
    DropMetadata(ServiceKey),
    PutInstance(ServiceKey, Arc<Instance>),
    DropInstance(ServiceKey, InstanceAddress),
    PutOverride(ServiceKey, InstanceAddress, InstanceOverride),
    DropOverride(ServiceKey, InstanceAddress),
    PutCluster(ServiceKey, Arc<str>, Arc<ClusterSettings>),
    DropCluster(ServiceKey, Arc<str>),
    PutSwitches(Switches),
}

impl StateChange {
    /// Service and address whose view may change.
    pub(super) fn touches(&self) -> Option<(&ServiceKey, Option<InstanceAddress>)> {
        Some(match self {
            Self::PutMetadata(service, _)
            | Self::DropMetadata(service)
            | Self::PutCluster(service, ..)
            | Self::DropCluster(service, _) => (service, None),
            Self::PutInstance(service, instance) => (service, Some(InstanceAddress::of(instance))),
            Self::DropInstance(service, address)
            | Self::PutOverride(service, address, _)
            | Self::DropOverride(service, address) => (service, Some(address.clone())),
            Self::PutSwitches(_) => return None,
        })
    }
}

impl ReplicatedService {
    fn is_empty(&self) -> bool {
        let Self { metadata, instances, overrides, clusters } = self;
        metadata.is_none() && instances.is_empty() && overrides.is_empty() && clusters.is_empty()
    }

    /// The persistent instance of a client, which is identified by (ip, port).
    pub(crate) fn of_client(
        &self,
        ip: &Arc<str>,
        port: u16,
    ) -> Option<(&InstanceAddress, &Arc<Instance>)> {
        let first = InstanceAddress { ip: ip.clone(), port, cluster_name: "".into() };
        let found = self.instances.range(first..).next();
        found.filter(|(address, _)| address.ip == *ip && address.port == port)
    }
}

impl ReplicatedState {
    pub(crate) fn get(&self, service: &ServiceKey) -> Option<&ReplicatedService> {
        self.services.get(service)
    }

    /// Cluster names of a service that have settings.
    pub(crate) fn clusters_of(
        &self,
        service: &ServiceKey,
    ) -> BTreeMap<Arc<str>, Arc<ClusterSettings>> {
        self.get(service).map_or_else(BTreeMap::new, |service| service.clusters.clone())
    }

    /// Addresses of the persistent instances of a service, from `first` on.
    pub(crate) fn addresses_from<'a>(
        &'a self,
        service: &ServiceKey,
        first: &InstanceAddress,
    ) -> impl Iterator<Item = &'a InstanceAddress> + use<'a> {
        let instances = self.get(service).map(|service| service.instances.range(first..));
        instances.into_iter().flatten().map(|(address, _)| address)
    }

    pub(crate) fn clients_count(&self) -> usize {
        self.clients.len()
    }

    /// Clients of persistent instances after the given one, in order.
    pub(crate) fn clients_after(
        &self,
        after: Bound<(Arc<str>, u16)>,
    ) -> impl Iterator<Item = &(Arc<str>, u16)> {
        self.clients.range((after, Bound::Unbounded)).map(|(client, _)| client)
    }

    pub(crate) fn has_client(&self, ip: &Arc<str>, port: u16) -> bool {
        self.clients.contains_key(&(ip.clone(), port))
    }

    /// Replicated state of the services after the given one, in order.
    pub(crate) fn services_after(
        &self,
        after: Option<&ServiceKey>,
    ) -> impl Iterator<Item = (&ServiceKey, &ReplicatedService)> {
        let after = after.map_or(Bound::Unbounded, Bound::Excluded);
        self.services.range::<ServiceKey, _>((after, Bound::Unbounded))
    }

    /// Replicated state of the services from the given one on, in order.
    pub(crate) fn services_from(
        &self,
        first: Option<&ServiceKey>,
    ) -> impl Iterator<Item = (&ServiceKey, &ReplicatedService)> {
        let first = first.map_or(Bound::Unbounded, Bound::Included);
        self.services.range::<ServiceKey, _>((first, Bound::Unbounded))
    }

    pub(super) fn change(&mut self, change: StateChange) {
        if let StateChange::PutSwitches(switches) = change {
            self.switches = switches;
            return;
        }
        let Some((key, _)) = change.touches() else { return };
        let key = key.clone();
        let sizes = self.row_sizes(&change);
        self.bytes.add(&key.namespace, sizes.after);
        self.bytes.remove(&key.namespace, sizes.before);
        let service = self.services.entry(key.clone()).or_default();
        match change {
            StateChange::PutMetadata(_, metadata) => {
                self.metadata_count
                    .add(&key.namespace, u64::from(service.metadata.replace(metadata).is_none()));
            }
            StateChange::DropMetadata(_) => {
                self.metadata_count
                    .remove(&key.namespace, u64::from(service.metadata.take().is_some()));
            }
            StateChange::PutInstance(_, instance) => {
                let client = (instance.ip.clone(), instance.port);
                if service.instances.insert(InstanceAddress::of(&instance), instance).is_none() {
                    self.instances_count.add(&key.namespace, 1);
                    *self.clients.entry(client).or_default() += 1;
                }
            }
            StateChange::DropInstance(_, address) => {
                if service.instances.remove(&address).is_some() {
                    self.instances_count.remove(&key.namespace, 1);
                    self.remove_instance_of((address.ip, address.port));
                }
            }
            StateChange::PutOverride(_, address, instance_override) => {
                self.overrides_count.add(
                    &key.namespace,
                    u64::from(service.overrides.insert(address, instance_override).is_none()),
                );
            }
            StateChange::DropOverride(_, address) => {
                self.overrides_count.remove(
                    &key.namespace,
                    u64::from(service.overrides.remove(&address).is_some()),
                );
            }
            StateChange::PutCluster(_, name, settings) => {
                self.clusters_count.add(
                    &key.namespace,
                    u64::from(service.clusters.insert(name, settings).is_none()),
                );
            }
            StateChange::DropCluster(_, name) => {
                self.clusters_count
                    .remove(&key.namespace, u64::from(service.clusters.remove(&name).is_some()));
            }
            StateChange::PutSwitches(_) => unreachable!("switches belong to no service"),
        }
        if self.services.get(&key).is_some_and(ReplicatedService::is_empty) {
            self.services.remove(&key);
        }
    }

    fn remove_instance_of(&mut self, client: (Arc<str>, u16)) {
        let count = self.clients.get_mut(&client).expect("a client with an instance is counted");
        *count -= 1;
        if *count == 0 {
            self.clients.remove(&client);
        }
    }

    /// Removes one row of the first service. Returns the service, and the address if the row has
    /// one.
    pub(super) fn remove_first_row(&mut self) -> Option<(ServiceKey, Option<InstanceAddress>)> {
        let (key, service) = self.services.first_key_value()?;
        let removal = if let Some(address) = service.instances.keys().next() {
            StateChange::DropInstance(key.clone(), address.clone())
        } else if let Some(address) = service.overrides.keys().next() {
            StateChange::DropOverride(key.clone(), address.clone())
        } else if let Some(name) = service.clusters.keys().next() {
            StateChange::DropCluster(key.clone(), name.clone())
        } else {
            StateChange::DropMetadata(key.clone())
        };
        let touched = removal.touches().map(|(key, address)| (key.clone(), address));
        self.change(removal);
        touched
    }
}
