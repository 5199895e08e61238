//! Content of service lists. It combines the registrations of clients, persistent instances with their health statuses,
//! and instance overrides.

use crate::{
    Instance, InstanceAddress, health_check::HealthChecks, model::compare,
    replicated::state::ReplicatedState, service_ref::ServiceRef,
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

    /// Returns the instance that is shown at an address. `registered` returns the instance that clients registered
    /// there. A persistent instance takes precedence, because it is the same on every node.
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

    /// Returns the complete list of a service. `registered` contains the instances that clients registered.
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

/// Updates only the given addresses of a list; `None` if nothing changes. So a change of one instance does not rebuild
/// a long list.
pub(crate) fn updated_list(
    former: &[Arc<Instance>],
    addresses: &[Arc<InstanceAddress>],
    instance_at: impl Fn(&Arc<InstanceAddress>) -> Option<Arc<Instance>>,
) -> Option<Vec<Arc<Instance>>> {
    // The copy has spare capacity, so that insertions do not reallocate it.
    let copy = || {
        let mut list = Vec::with_capacity(former.len() + addresses.len());
        list.extend_from_slice(former);
        list
    };
    let mut list: Option<Vec<Arc<Instance>>> = None;
    for address in addresses {
        let current = list.as_deref().unwrap_or(former);
        let found = current.binary_search_by(|listed| {
            compare(&listed.ip, &address.ip)
                .then_with(|| listed.port.cmp(&address.port))
                .then_with(|| compare(&listed.cluster_name, &address.cluster_name))
        });
        match (found, instance_at(address)) {
            (Ok(at), Some(instance)) if is_same(&current[at], &instance) => {}
            (Ok(at), Some(instance)) => list.get_or_insert_with(copy)[at] = instance,
            (Ok(at), None) => drop(list.get_or_insert_with(copy).remove(at)),
            (Err(at), Some(instance)) => list.get_or_insert_with(copy).insert(at, instance),
            (Err(_), None) => {}
        }
    }
    list
}

/// Whether two lists are equal. Most instances are shared, so comparing the pointers is usually enough.
pub(crate) fn is_same_list(a: &[Arc<Instance>], b: &[Arc<Instance>]) -> bool {
    a.len() == b.len() && a.iter().zip(b).all(|(a, b)| is_same(a, b))
}

fn is_same(a: &Arc<Instance>, b: &Arc<Instance>) -> bool {
    Arc::ptr_eq(a, b) || a == b
}
