//! Service lists that are built from scratch. Normally only the changed addresses of a list are updated.
//!
//! Both ways must give the same list. The simulator checks that, and an operator's repair enforces it.

use crate::{Naming, ServiceKey, ServiceView, ViewUpdate, service_ref::ServiceRef};
use std::{collections::BTreeSet, sync::Arc};

/// Number of instances and services at which one `Wake` stops to rebuild lists.
const REBUILT_PER_WAKE: usize = 1_000;

/// Progress of building all lists anew.
#[derive(Debug, Default)]
pub(crate) struct Rebuild {
    /// Last service that was rebuilt.
    after: Option<ServiceKey>,
}

impl Naming {
    pub(crate) fn begin_rebuild(&mut self) {
        self.rebuild = Some(Rebuild::default());
    }

    /// Marks the next services, so that `publish_changed` builds their whole lists.
    pub(crate) fn continue_rebuild(&mut self) {
        let Some(Rebuild { after }) = self.rebuild.take() else { return };
        let mut rebuilt = 0;
        for (key, service) in self.views.after(after.as_ref()) {
            self.context.changes_of(key.clone()).is_whole = true;
            rebuilt += 1 + service.view.instances.len();
            if rebuilt >= REBUILT_PER_WAKE {
                self.rebuild = Some(Rebuild { after: Some(ServiceKey::clone(key)) });
                return;
            }
        }
    }

    /// Builds the switches and the views of all services with instances or properties, without using any earlier view. All
    /// versions are 0. This is for checkers: its time grows with the registry.
    #[must_use]
    pub fn views_from_scratch(&self) -> Vec<ViewUpdate> {
        let state = self.replicated.state();
        let registered = self.ephemeral.registrations().after(None);
        let mut keys: BTreeSet<ServiceRef> =
            registered.map(|(key, _)| key.service.clone()).collect();
        keys.extend(state.services_after(None).map(|(key, _)| key.clone().into()));
        let services = keys.iter().filter_map(|key| {
            let metadata = state.get(key).and_then(|service| service.metadata.clone());
            let view = ServiceView::new(
                ServiceKey::clone(key),
                0,
                self.instances(key).into_iter().collect(),
                metadata,
            );
            (!view.is_blank()).then(|| ViewUpdate::Service(Arc::new(view)))
        });
        services.chain([ViewUpdate::Switches(state.switches)]).collect()
    }
}
