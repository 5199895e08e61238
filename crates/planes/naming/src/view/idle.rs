//! Removal of services from the lists and from memory.

use super::{Service, Views};
use crate::{ServiceKey, ServiceView, ViewUpdate, context::Context, service_ref::ServiceRef};
use base::Instant;
use std::{collections::BTreeSet, sync::Arc};

impl Service {
    fn is_idle(&self) -> bool {
        self.view.is_blank() && self.subscribers.is_empty()
    }

    /// Starts or stops the timer that removes an idle service from the lists. A service is idle if
    /// it has no instances, no subscribers and no properties set by an operator.
    pub(super) fn update_idle_timer(
        &mut self,
        context: &Context,
        key: &ServiceRef,
        idle: &mut BTreeSet<(Instant, ServiceRef)>,
    ) {
        let kept = context.settings.empty_service_kept;
        if !self.is_idle() {
            if let Some(since) = self.idle_since.take() {
                idle.remove(&(since.after(kept), key.clone()));
            }
        } else if self.idle_since.is_none() {
            let now = context.time.instant();
            self.idle_since = Some(now);
            idle.insert((now.after(kept), key.clone()));
        }
    }
}

impl Views {
    /// Removes a deleted service from the lists, unless it has instances again.
    pub(crate) fn retire_empty(&mut self, context: &mut Context, key: &ServiceKey) {
        if let Some((shared, service)) = self.services.get_key_value(key)
            && service.is_listed
            && service.view.instances.is_empty()
        {
            let key = shared.clone();
            self.retire(context, &key);
        }
    }

    /// Removes services from the lists that have been idle for long enough, as far as the budget
    /// allows.
    pub(crate) fn retire_idle(&mut self, context: &mut Context) {
        while context.budget.has_room() {
            match self.idle.first() {
                Some((at, _)) if *at <= context.time.instant() => {}
                Some(_) | None => return,
            }
            let (_, key) = self.idle.pop_first().expect("looked at above");
            context.budget.spend(1);
            self.retire(context, &key);
        }
    }

    /// Updates the idle timer of a service, or removes the service from memory if it is idle and
    /// not listed. Must be called whenever the service may have become idle.
    pub(crate) fn review_idle(&mut self, context: &Context, key: &ServiceRef) {
        let Some(service) = self.services.get_mut(key) else { return };
        if service.is_idle() && !service.is_listed {
            self.forget(context, key);
        } else {
            service.update_idle_timer(context, key, &mut self.idle);
        }
    }

    fn retire(&mut self, context: &mut Context, key: &ServiceRef) {
        let service = self.services.get_mut(key).expect("the caller looked it up");
        assert!(service.is_listed && service.view.instances.is_empty(), "{key} is in use");
        service.is_listed = false;
        service.kind = None;
        if service.view.metadata.is_some() {
            service.view = Arc::new(ServiceView {
                protect_threshold: 0.0,
                metadata: None,
                ..ServiceView::clone(&service.view)
            });
        }
        self.listed_count -= 1;
        context.update_view(ViewUpdate::ServiceRemoved((**key).clone()));
        self.notify_watchers(context, key);
        self.review_idle(context, key);
    }

    fn forget(&mut self, context: &Context, key: &ServiceRef) {
        let Some((shared, service)) = self.services.remove_entry(key) else { return };
        shared.remove_number();
        // If the service returns, its views must have greater versions than before.
        self.forgotten_version_max = self.forgotten_version_max.max(service.view.version);
        if let Some(at) = service.push_at {
            self.pushes.remove(&(at, key.clone()));
        }
        if let Some(since) = service.idle_since {
            self.idle.remove(&(since.after(context.settings.empty_service_kept), key.clone()));
        }
    }
}
