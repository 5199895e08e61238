//! The key of a health check and of its status.

use crate::{
    ClusterSettings, Instance, InstanceAddress, ServiceKey, replicated::state::ReplicatedState,
    service_ref::ServiceRef,
};
use base::NodeId;
use serde::{Deserialize, Serialize};
use std::{cmp::Ordering, sync::Arc};

/// Identifies a persistent instance.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct CheckKey {
    pub(super) service: ServiceRef,
    pub(super) address: Arc<InstanceAddress>,
}

impl Ord for CheckKey {
    fn cmp(&self, other: &Self) -> Ordering {
        self.service.cmp(&other.service).then_with(|| self.address.cmp(&other.address))
    }
}

impl PartialOrd for CheckKey {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for CheckKey {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other).is_eq()
    }
}

impl Eq for CheckKey {}

impl distro::Key for CheckKey {
    fn bytes(&self, sink: &mut dyn FnMut(&[u8])) {
        let ServiceKey { namespace, group, name } = &*self.service;
        let InstanceAddress { ip, port, cluster_name } = &*self.address;
        for part in [namespace, group, name, ip, cluster_name] {
            // The length prefix prevents different keys from producing equal bytes.
            sink(&(part.len() as u32).to_le_bytes());
            sink(part.as_bytes());
        }
        sink(&port.to_le_bytes());
    }

    fn connected_node(&self) -> Option<NodeId> {
        None
    }
}

impl CheckKey {
    pub(super) fn to_bytes(&self) -> Vec<u8> {
        let mut bytes = Vec::new();
        distro::Key::bytes(self, &mut |part| bytes.extend_from_slice(part));
        bytes
    }

    pub(super) fn settings(&self, state: &ReplicatedState) -> Arc<ClusterSettings> {
        let service = state.get(&self.service);
        let settings = service.and_then(|service| service.clusters.get(&self.address.cluster_name));
        settings.cloned().unwrap_or_default()
    }

    pub(super) fn instance<'a>(&self, state: &'a ReplicatedState) -> Option<&'a Arc<Instance>> {
        state.get(&self.service)?.instances.get(&*self.address)
    }
}
