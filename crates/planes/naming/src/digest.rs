//! Checksums of service lists, which show whether nodes list the same instances.

use crate::{Instance, InstanceAddress, ServiceKey, ephemeral::Ephemeral, view::Views};
use base::NodeId;
use distro::RecordState;
use serde::{Deserialize, Serialize};
use std::{collections::BTreeSet, hash::Hasher, sync::Arc};

/// Number of instances at which a page of checksums ends. The service that reaches this total is still included.
pub(crate) const DIGESTED_INSTANCES_PER_PAGE: usize = 20_000;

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

/// Addresses at which two nodes list different instances, or only one of them lists an instance, in order.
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
    let bytes = postcard::to_allocvec(instance).expect("an instance is plain data");
    let mut hasher = siphasher::sip::SipHasher13::new();
    hasher.write(&bytes);
    hasher.finish()
}

/// Returns the checksums of one service, instance by instance.
pub(crate) fn instance_digests(
    views: &Views,
    ephemeral: &Ephemeral,
    service: &ServiceKey,
) -> Vec<InstanceDigest> {
    let shared = views.shared_key(service);
    let listed = views.get(service).filter(|service| service.is_listed);
    let instances = listed.map(|listed| listed.view.instances.clone()).unwrap_or_default();
    let digest = |instance: &Arc<Instance>| {
        let address = Arc::new(InstanceAddress::of(instance));
        let shown = ephemeral.shown_at(&shared, &address).filter(|_| instance.ephemeral);
        InstanceDigest {
            sum: checksum(instance),
            owner: shown.map(|entry| entry.version.incarnation.node),
            orphan: shown.is_some_and(|entry| entry.state != RecordState::Living),
            address: InstanceAddress::clone(&address),
        }
    };
    instances.iter().map(digest).collect()
}
