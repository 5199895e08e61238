//! Service lists that are built from scratch. Normally only the changed addresses of a list are
//! updated.
//!
//! Both ways must give the same list. The simulator checks that, and an operator's repair enforces
//! it.

use crate::{
    InstanceAddress, InstanceList, Naming, Refusal, Reply, Request, ServiceKey, ServiceView,
    ViewUpdate, execute::Execution, limits::REBUILD_WAITERS_MAX, service_ref::ServiceRef,
};
use base::{ConnectionId, RequestId};
use std::{
    collections::{BTreeMap, BTreeSet},
    ops::Bound::{Excluded, Unbounded},
    sync::Arc,
};

/// Progress of building lists anew, after a change of a checker or for a repair.
#[derive(Debug, Default)]
pub(crate) struct Rebuild {
    /// Lists that are partly built, each with its next address. It has at most one entry for each
    /// service.
    unfinished: BTreeMap<ServiceRef, Arc<InstanceAddress>>,
    /// Service of the last piece. The lists take turns.
    last: Option<ServiceRef>,
    /// Whether a repair builds all lists, one after the other.
    is_repairing: bool,
    /// Last service that the repair has begun.
    after: Option<ServiceRef>,
    /// Each `Request::Clusters` that waits for an unfinished list.
    waiters: Vec<(ConnectionId, RequestId, ServiceKey)>,
}

impl Rebuild {
    pub(crate) fn is_running(&self) -> bool {
        self.is_repairing || !self.unfinished.is_empty() || !self.waiters.is_empty()
    }

    pub(crate) fn is_unfinished(&self, service: &ServiceKey) -> bool {
        self.unfinished.contains_key(service)
    }
}

impl Naming {
    /// Starts to build all lists anew.
    pub(crate) fn begin_rebuild(&mut self) {
        self.rebuild.is_repairing = true;
        self.rebuild.after = None;
    }

    /// Returns the settings of a service's cluster names, as soon as its list is built with them.
    pub(crate) fn clusters(
        &mut self,
        from: ConnectionId,
        id: RequestId,
        service: ServiceKey,
    ) -> Result<Execution, Refusal> {
        if !self.rebuild.is_unfinished(&service) {
            return Ok(Reply::Clusters(self.replicated.state().clusters_of(&service)).into());
        }
        if self.rebuild.waiters.len() >= REBUILD_WAITERS_MAX {
            return Err(Refusal::Busy { limit: REBUILD_WAITERS_MAX });
        }
        self.rebuild.waiters.push((from, id, service));
        Ok(Execution::Later)
    }

    /// Retries the waiting requests, and marks one service, so that `publish_changed` builds the
    /// next piece of its list.
    pub(crate) fn continue_rebuild(&mut self) {
        for (from, id, service) in std::mem::take(&mut self.rebuild.waiters) {
            self.execute(from, id, Request::Clusters { service });
        }
        let Rebuild { unfinished, last, .. } = &self.rebuild;
        let later = unfinished
            .range::<ServiceRef, _>((last.as_ref().map_or(Unbounded, Excluded), Unbounded));
        let next =
            later.chain(unfinished).next().map(|(service, first)| (service.clone(), first.clone()));
        let next = next.or_else(|| self.next_to_repair());
        self.rebuild.last = next.as_ref().map(|(service, _)| service.clone());
        if let Some((service, first)) = next {
            self.context.changes_of(service).rebuild_from.get_or_insert(first);
        }
    }

    fn next_to_repair(&mut self) -> Option<(ServiceRef, Arc<InstanceAddress>)> {
        let rebuild = &mut self.rebuild;
        if !rebuild.is_repairing {
            return None;
        }
        let next = self.views.after(rebuild.after.as_deref()).next().map(|(key, _)| key.clone());
        rebuild.is_repairing = next.is_some();
        rebuild.after.clone_from(&next);
        Some((next?, InstanceAddress::first()))
    }

    /// Returns the next addresses from `first` on that a list has or should have, and notes where
    /// to continue.
    pub(crate) fn rebuild_piece(
        &mut self,
        service: &ServiceRef,
        list: &InstanceList,
        first: &Arc<InstanceAddress>,
    ) -> Vec<Arc<InstanceAddress>> {
        let count = self.context.budget.left() + 1;
        let listed = list.iter_from(InstanceAddress::clone(first)).take(count);
        let persistent = self.replicated.state().addresses_from(service, first).take(count);
        let registered = self.ephemeral.shown_from(service, first.clone()).take(count);
        let owned = listed.map(|it| InstanceAddress::of(it)).chain(persistent.cloned());
        let mut all: BTreeSet<_> =
            owned.map(Arc::new).chain(registered.map(|(at, _)| at)).collect();
        all.extend(self.ephemeral.lost().addresses_from(service, first.clone()).take(count));
        let mut addresses = all.into_iter();
        let piece: Vec<_> = addresses.by_ref().take(self.context.budget.left()).collect();
        self.context.budget.spend(piece.len());
        match addresses.next() {
            Some(next) => self.rebuild.unfinished.insert(service.clone(), next),
            None => self.rebuild.unfinished.remove(service),
        };
        piece
    }

    /// Builds the switches and the views of all services with instances or properties, without
    /// using any earlier view. All versions are 0. This is for checkers: its time grows with the
    /// registry.
    #[must_use]
    pub fn views_from_scratch(&self) -> Vec<ViewUpdate> {
        let state = self.replicated.state();
        let registered = self.ephemeral.registrations().after(None);
        let mut keys: BTreeSet<ServiceRef> =
            registered.map(|(key, _)| key.service.clone()).collect();
        keys.extend(self.ephemeral.lost().services().cloned());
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
