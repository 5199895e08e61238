//! Checksums of service lists, which show whether nodes list the same instances.

use crate::{
    Instance, InstanceAddress, InstanceList, Naming, Reply, ServiceKey, ephemeral::Ephemeral,
    service_ref::ServiceRef, view::Views,
};
use base::NodeId;
use distro::RecordState;
use serde::{Deserialize, Serialize};
use std::{collections::BTreeSet, hash::Hasher, sync::Arc};

/// Number of instances at which a page of checksums ends. The service that reaches this total is
/// still included.
pub(crate) const DIGESTED_INSTANCES_PER_PAGE: usize = 20_000;

/// Size that the encoding of most instances does not exceed.
const USUAL_INSTANCE_BYTES_MAX: usize = 1_000;

/// Checksum of a service. It is equal on all nodes that list the same instances.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ServiceDigest {
    /// Service that the checksum covers.
    pub service: ServiceKey,
    /// Number of listed instances.
    pub instances: usize,
    /// Checksum of all listed instances.
    pub sum: u64,
}

/// Checksum of one instance of a service.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct InstanceDigest {
    /// Address of the instance.
    pub address: InstanceAddress,
    /// Checksum of the instance as it is listed.
    pub sum: u64,
    /// Owner of the registration; `None` for a persistent instance.
    pub owner: Option<NodeId>,
    /// Whether the registration is an orphan.
    pub orphan: bool,
}

/// Addresses at which two nodes list different instances, or only one of them lists an instance, in
/// order.
#[must_use]
pub fn differing_addresses(
    ours: &[InstanceDigest],
    theirs: &[InstanceDigest],
) -> Vec<InstanceAddress> {
    let sums = |list: &[InstanceDigest]| -> BTreeSet<(InstanceAddress, u64)> {
        list.iter().map(|one| (one.address.clone(), one.sum)).collect()
    };
    let (ours, theirs) = (sums(ours), sums(theirs));
    let addresses = ours.symmetric_difference(&theirs).map(|(address, _)| address.clone());
    addresses.collect::<BTreeSet<InstanceAddress>>().into_iter().collect()
}

/// Checksum that detects accidental differences, not forged ones.
pub(crate) fn checksum(instance: &Instance) -> u64 {
    let buffer = Vec::with_capacity(USUAL_INSTANCE_BYTES_MAX);
    let bytes = postcard::to_extend(instance, buffer).expect("an instance is plain data");
    let mut hasher = siphasher::sip::SipHasher13::new();
    hasher.write(&bytes);
    hasher.finish()
}

/// Returns the checksums of a list, instance by instance, without their owners.
pub(crate) fn instance_digests(instances: &InstanceList) -> Vec<InstanceDigest> {
    let digest = |instance: &Arc<Instance>| InstanceDigest {
        address: InstanceAddress::of(instance),
        sum: checksum(instance),
        owner: None,
        orphan: false,
    };
    instances.iter().map(digest).collect()
}

pub(crate) fn instances_of(views: &Views, service: &ServiceKey) -> InstanceList {
    views.get(service).map(|service| service.view.instances.clone()).unwrap_or_default()
}

fn instance_digest(
    ephemeral: &Ephemeral,
    service: &ServiceRef,
    instance: &Instance,
) -> InstanceDigest {
    let address = Arc::new(InstanceAddress::of(instance));
    let shown = ephemeral.shown_at(service, &address).filter(|_| instance.ephemeral);
    InstanceDigest {
        sum: checksum(instance),
        owner: shown.map(|entry| entry.version.incarnation.node),
        orphan: shown.is_some_and(|entry| entry.state != RecordState::Living),
        address: InstanceAddress::clone(&address),
    }
}

impl Naming {
    /// Like [`instance_digests`], but with the owners.
    pub(crate) fn digest(&self, service: &ServiceKey) -> Reply {
        let service = self.views.shared_key(service);
        let instances = instances_of(&self.views, &service);
        let digests = instances.iter().map(|it| instance_digest(&self.ephemeral, &service, it));
        Reply::Digest(digests.collect())
    }
}
