//! Publishes services whose content has changed.
//!
//! All parts mark their changes in `Context::changes_of`. At the end of a step, and before each
//! reply, the changed services get new views.

use crate::{
    Instance, InstanceAddress, Naming, ViewUpdate, content::PersistentContent,
    context::ServiceChanges, service_ref::ServiceRef,
};
use std::sync::Arc;

impl Naming {
    /// Publishes every service that changed since the last call.
    pub(crate) fn publish_changed(&mut self) {
        self.publish_switches();
        while let Some(key) = self.context.next_changed() {
            let persistent = PersistentContent::new(self.replicated.state(), &self.health_checks);
            let mut changes = self.context.take_changes(&key);
            self.ephemeral.choose_fallbacks(&self.context, persistent, &key, &mut changes);
            changes.addresses.sort_unstable();
            changes.addresses.dedup();
            let key = self.views.intern(self.context.time.now(), self.ephemeral.clock(), &key);
            for address in &changes.addresses {
                self.review_address(&key, address);
            }
            self.publish_service(&key, &changes);
        }
        if std::mem::take(&mut self.context.has_deregistration) {
            self.warm_start.write_early(&self.context);
        }
    }

    /// Updates the timers that depend on whether an address shows an instance.
    pub(crate) fn review_address(&mut self, service: &ServiceRef, address: &Arc<InstanceAddress>) {
        let state = self.replicated.state().get(service);
        let instance_override = state.and_then(|state| state.overrides.get(&**address));
        let can_expire = instance_override.is_some_and(|change| !change.is_lasting);
        let is_unused = can_expire
            && self.instance_at(service, address).is_none()
            && !self
                .ephemeral
                .lost()
                .all_at(service, address)
                .any(|(_, it)| it.listing.keeps_override());
        self.health_checks.review(&mut self.context, state, service, address);
        let now = self.context.time.instant();
        self.replicated.set_override_unused(now, service, address, is_unused);
    }

    /// Publishes a service if its instances or properties have changed.
    fn publish_service(&mut self, key: &ServiceRef, changes: &ServiceChanges) {
        let service = self.views.get_mut(key).expect("the caller interned it");
        if changes.registrations {
            self.warm_start.mark_outdated(&self.context, key, service);
        }
        let (former, is_listed) = (service.view.clone(), service.is_listed);
        let mut instances = changes.draft.as_ref().unwrap_or(&former.instances).clone();
        let mut has_changed = instances.checksum() != former.instances.checksum();
        let rebuilt =
            changes.rebuild_from.as_ref().map(|first| self.rebuild_piece(key, &instances, first));
        for address in changes.addresses.iter().chain(rebuilt.iter().flatten()) {
            let shown = self.shared_instance_at(key, address);
            let is_fallback = self.ephemeral.shows_fallback(key, address);
            if let Some(draft) = self.drafts.get_mut(&**key) {
                draft.set(address, shown.clone());
                draft.mark_fallback(address, is_fallback);
            }
            has_changed |= instances.set(address, shown);
            has_changed |= instances.mark_fallback(address, is_fallback);
        }
        let metadata = self.replicated.state().get(key).and_then(|state| state.metadata.clone());
        let is_created = metadata.is_some() && !is_listed;
        if !has_changed && !is_created && metadata == former.metadata {
            return self.views.review_idle(&self.context, key);
        }
        let clock = self.ephemeral.clock();
        self.views.publish(&mut self.context, clock, key, instances, metadata);
    }

    /// Builds the list of a service. Each address appears once, with its persistent instance or the
    /// registration whose ownership began last.
    pub(crate) fn instances(&self, service: &ServiceRef) -> Vec<Arc<Instance>> {
        let persistent = PersistentContent::new(self.replicated.state(), &self.health_checks);
        persistent.list(service, self.ephemeral.list(&self.context, persistent, service))
    }

    /// Like `instance_at`, with metadata from the pool.
    pub(crate) fn shared_instance_at(
        &mut self,
        service: &ServiceRef,
        address: &Arc<InstanceAddress>,
    ) -> Option<Arc<Instance>> {
        let mut shown = self.instance_at(service, address);
        // An instance without another owner was just built, as by an override.
        if let Some(built) = shown.as_mut().and_then(Arc::get_mut) {
            self.context.pool.share_map(&mut built.metadata);
        }
        shown
    }

    /// Returns the instance that is shown at an address.
    fn instance_at(
        &self,
        service: &ServiceRef,
        address: &Arc<InstanceAddress>,
    ) -> Option<Arc<Instance>> {
        let persistent = PersistentContent::new(self.replicated.state(), &self.health_checks);
        persistent.instance_at(service, address, || {
            self.ephemeral.shown_at(service, address).map(|entry| entry.value.instance.clone())
        })
    }

    /// Sends the switches to readers if they have changed.
    fn publish_switches(&mut self) {
        let switches = self.replicated.state().switches;
        if switches == self.context.switches {
            return;
        }
        if switches.push && !self.context.switches.push {
            self.views.resume_pushes(self.context.time.instant());
        }
        self.context.switches = switches;
        self.context.update_view(ViewUpdate::Switches(switches));
    }
}
