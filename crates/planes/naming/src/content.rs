//! Content of service lists. It combines the registrations of clients, persistent instances with
//! their health statuses, and instance overrides.

use crate::{
    Instance, InstanceAddress, health_check::HealthChecks, replicated::state::ReplicatedState,
    service_ref::ServiceRef,
};
use std::{collections::BTreeMap, sync::Arc};

/// Persistent instances and instance overrides, with the current health statuses.
#[derive(Clone, Copy)]
pub(crate) struct PersistentContent<'a> {
    state: &'a ReplicatedState,
    health_checks: &'a HealthChecks,
}

impl<'a> PersistentContent<'a> {
    pub(crate) fn new(state: &'a ReplicatedState, health_checks: &'a HealthChecks) -> Self {
        Self { state, health_checks }
    }

    /// Returns the instance that is shown at an address. `registered` returns the instance that
    /// clients registered there. A persistent instance takes precedence, because it is the same on
    /// every node.
    pub(crate) fn instance_at(
        self,
        service: &ServiceRef,
        address: &Arc<InstanceAddress>,
        registered: impl FnOnce() -> Option<Arc<Instance>>,
    ) -> Option<Arc<Instance>> {
        let state = self.state.get(service);
        let persistent = state.and_then(|state| state.instances.get(&**address));
        let persistent = persistent
            .map(|instance| self.health_checks.shown(self.state, service, address, instance));
        let instance = persistent.or_else(registered)?;
        let instance_override = state.and_then(|state| state.overrides.get(&**address));
        Some(instance_override.map_or_else(|| instance.clone(), |change| change.over(&instance)))
    }

    /// Returns the complete list of a service. `registered` contains the instances that clients
    /// registered.
    pub(crate) fn list(
        self,
        service: &ServiceRef,
        registered: Vec<Arc<Instance>>,
    ) -> Vec<Arc<Instance>> {
        let Some(state) = self.state.get(service) else { return registered };
        let registered =
            registered.into_iter().map(|instance| (InstanceAddress::of(&instance), instance));
        let mut all: BTreeMap<InstanceAddress, Arc<Instance>> = registered.collect();
        all.extend(state.instances.iter().map(|(address, instance)| {
            let shown = self.health_checks.shown(self.state, service, address, instance);
            (address.clone(), shown)
        }));
        for (address, instance_override) in &state.overrides {
            if let Some(instance) = all.get_mut(address) {
                *instance = instance_override.over(instance);
            }
        }
        all.into_values().collect()
    }
}
