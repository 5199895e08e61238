//! Lists the addresses that operators have taken out of traffic.

use crate::{InstanceAddress, Naming, Reply, ServiceKey, limits::OVERRIDES_PER_PAGE};

/// An override that disables an address. No instance has to be registered there.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Drain {
    /// Service of the address.
    pub service: ServiceKey,
    /// The disabled address.
    pub address: InstanceAddress,
    /// Whether it stays disabled, however long its instance is gone.
    pub is_lasting: bool,
}

/// The service and address at which a page of drains begins.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DrainCursor(ServiceKey, InstanceAddress);

impl Naming {
    /// Returns the drains among a page of overrides.
    pub(crate) fn drains(&self, cursor: Option<&DrainCursor>) -> Reply {
        let smallest = InstanceAddress::first();
        let services = self.replicated.state().services_from(cursor.map(|cursor| &cursor.0));
        let mut positions = services.flat_map(|(service, state)| {
            let resumed = cursor.filter(|cursor| cursor.0 == *service);
            let first = resumed.map_or(&*smallest, |cursor| &cursor.1);
            let overrides = state.overrides.range(first..);
            let overrides = overrides.map(move |(address, it)| (service, address, Some(it)));
            // Each service counts as well, so that those without overrides cannot prolong a step.
            std::iter::once((service, first, None)).chain(overrides)
        });
        let mut drains = Vec::new();
        for (service, address, found) in positions.by_ref().take(OVERRIDES_PER_PAGE) {
            if let Some(found) = found.filter(|it| it.enabled == Some(false)) {
                let is_lasting = found.is_lasting;
                drains.push(Drain {
                    service: service.clone(),
                    address: address.clone(),
                    is_lasting,
                });
            }
        }
        let next =
            positions.next().map(|(service, at, _)| DrainCursor(service.clone(), at.clone()));
        Reply::Drains { drains, next }
    }
}
