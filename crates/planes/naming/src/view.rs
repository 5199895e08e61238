//! Published views of services: their instances, whether they are listed, and their subscribers.
//!
//! This module does not know where instances come from. The registry composes the content and calls
//! `publish`.

mod idle;
mod push;
mod service;
mod subscription;
mod watch;

pub(crate) use service::Service;

pub use watch::Pattern;

use crate::{
    InstanceList, ServiceDigest, ServiceKey, ServiceKind, ServiceMetadata, ServiceView, ViewUpdate,
    context::Context, digest::DIGESTED_INSTANCES_PER_PAGE, limits::DIGESTS_PER_PAGE, model::share,
    service_ref::ServiceRef,
};
use base::{ConnectionId, HybridClock, HybridTime, Instant, Now};
use journal::Kind;
use plane::Watchers;
use std::{
    borrow::Borrow,
    collections::{BTreeMap, BTreeSet, VecDeque},
    ops::Bound,
    sync::Arc,
};
use subscription::{ClosedSubscriber, SubscriberConnection};

/// The views of all services that are listed or have subscribers.
#[derive(Debug, Default)]
pub(crate) struct Views {
    services: BTreeMap<ServiceRef, Service>,
    /// Open connections, with their subscriptions.
    connections: BTreeMap<ConnectionId, SubscriberConnection>,
    /// Closed connections whose subscriptions are being removed in pieces.
    closed: VecDeque<ClosedSubscriber>,
    watchers: Watchers<Pattern>,
    /// Times of the next pushes.
    pushes: BTreeSet<(Instant, ServiceRef)>,
    /// Time at which pushes were last switched on. No push is due earlier.
    pushes_since: Instant,
    /// Times at which idle services are removed from the lists.
    idle: BTreeSet<(Instant, ServiceRef)>,
    /// Greatest view version of all services that were removed from `services`. The versions of a
    /// new service start above this value.
    forgotten_version_max: u64,
    listed_count: usize,
    instances_count: usize,
    subscriptions_count: usize,
}

impl Views {
    pub(crate) fn get(&self, key: &ServiceKey) -> Option<&Service> {
        self.services.get(key)
    }

    /// Returns a service with the shared reference to it.
    pub(crate) fn find(&self, key: &ServiceKey) -> Option<(&ServiceRef, &Service)> {
        let (near, _) = self.services.first_key_value()?;
        let mut key = key.clone();
        // Most services have the same namespace and group. Sharing these texts lets the search
        // compare pointers instead of bytes.
        share(&mut key.namespace, &near.namespace);
        share(&mut key.group, &near.group);
        self.services.get_key_value(&key)
    }

    pub(crate) fn get_mut(&mut self, key: &ServiceRef) -> Option<&mut Service> {
        self.services.get_mut(key)
    }

    /// Services after the given one, in order.
    pub(crate) fn after(
        &self,
        key: Option<&ServiceKey>,
    ) -> impl Iterator<Item = (&ServiceRef, &Service)> {
        let after = key.map_or(Bound::Unbounded, Bound::Excluded);
        self.services.range::<ServiceKey, _>((after, Bound::Unbounded))
    }

    pub(crate) fn is_listed(&self, key: &ServiceKey) -> bool {
        self.services.get(key).is_some_and(|service| service.is_listed)
    }

    /// Time of the next work: now if subscriptions of closed connections remain to be removed or
    /// watchers to be notified, otherwise the time at which the next idle service is removed from
    /// the lists.
    pub(crate) fn deadline(&self, context: &Context) -> Option<Instant> {
        let unfinished =
            (self.has_closed() || self.watchers.is_announcing()).then(|| context.time.instant());
        let idle = self.idle.first().map(|(at, _)| *at);
        unfinished.into_iter().chain(idle).min()
    }

    /// Number of listed services.
    pub(crate) fn listed_count(&self) -> usize {
        self.listed_count
    }

    /// Number of instances in all views.
    pub(crate) fn instances_count(&self) -> usize {
        self.instances_count
    }

    /// Returns the shared reference to a service, if there is one.
    pub(crate) fn shared_key(&self, key: &ServiceKey) -> ServiceRef {
        self.find(key).map_or_else(|| key.clone().into(), |(shared, _)| shared.clone())
    }

    /// Returns the shared reference to a service. Creates the service if it is unknown, without
    /// listing it.
    pub(crate) fn intern<K>(&mut self, now: Now, clock: &mut HybridClock, key: &K) -> ServiceRef
    where
        ServiceRef: Borrow<K>,
        K: Borrow<ServiceKey> + Ord,
    {
        if let Some((shared, _)) = self.services.get_key_value(key) {
            return shared.clone();
        }
        let mut key = Borrow::<ServiceKey>::borrow(key).clone();
        // Adjacent services usually have the same namespace and group.
        let after = (Bound::Excluded(&key), Bound::Unbounded);
        let before = (Bound::Unbounded, Bound::Excluded(&key));
        let next = self.services.range::<ServiceKey, _>(after).next();
        let last = self.services.range::<ServiceKey, _>(before).next_back();
        let (next, last) = (next.map(|(near, _)| near.clone()), last.map(|(near, _)| near.clone()));
        for near in next.iter().chain(&last) {
            share(&mut key.namespace, &near.namespace);
            share(&mut key.group, &near.group);
        }
        let version = next_version(now, clock, self.forgotten_version_max);
        let shared = ServiceRef::from(key);
        let has_number = shared.set_number_between(last.as_ref(), next.as_ref());
        self.services.insert(shared.clone(), Service::new(&shared, version));
        if !has_number {
            ServiceRef::renumber(self.services.keys());
        }
        shared
    }

    /// Replaces the content of a service, and lists it.
    pub(crate) fn publish(
        &mut self,
        context: &mut Context,
        clock: &mut HybridClock,
        key: &ServiceRef,
        instances: InstanceList,
        metadata: Option<Arc<ServiceMetadata>>,
    ) {
        let service = self.services.get_mut(key).expect("the caller interned it");
        let version = next_version(context.time.now(), clock, service.view.version);
        let count = instances.len();
        let is_first_or_last = instances.is_empty() != service.view.instances.is_empty();
        self.instances_count = self.instances_count + count - service.view.instances.len();
        let view =
            Arc::new(ServiceView::new(service.view.key.clone(), version, instances, metadata));
        let persistent = view.instances.persistent_len() > 0;
        let kind = if persistent { ServiceKind::Persistent } else { ServiceKind::Ephemeral };
        service.kind = if count > 0 { Some(kind) } else { service.kind };
        service.view = view.clone();
        service.changed_at = version;
        let is_new = !std::mem::replace(&mut service.is_listed, true);
        service.schedule_push(context, key, &mut self.pushes);
        service.update_idle_timer(context, key, &mut self.idle);
        self.listed_count += usize::from(is_new);
        context.update_view(ViewUpdate::Service(view));
        if is_new || is_first_or_last {
            self.notify_watchers(context, key);
        }
        let instances = u32::try_from(count).unwrap_or(u32::MAX);
        context.service_event(Kind::Listed { version, instances }, key);
    }

    /// Returns a page of checksums of the services after `after`, and whether more follow up to
    /// `until`.
    pub(crate) fn digests(
        &self,
        after: Option<&ServiceKey>,
        until: Option<&ServiceKey>,
    ) -> (Vec<ServiceDigest>, bool) {
        let from = after.map_or(Bound::Unbounded, Bound::Excluded);
        let to = until.map_or(Bound::Unbounded, Bound::Included);
        let listed = self.services.range::<ServiceKey, _>((from, to));
        let (mut services, mut instances_count) = (Vec::new(), 0);
        for (key, service) in listed.filter(|(_, service)| service.is_listed) {
            if services.len() >= DIGESTS_PER_PAGE || instances_count >= DIGESTED_INSTANCES_PER_PAGE
            {
                return (services, true);
            }
            let instances = &service.view.instances;
            instances_count += instances.len();
            services.push(ServiceDigest {
                service: ServiceKey::clone(key),
                instances: instances.len(),
                sum: instances.checksum(),
            });
        }
        (services, false)
    }
}

/// Issues a version for a view that replaces version `former`. Also advances the hybrid clock to
/// this version, so that the clock's high-water mark is never below the version of a view.
fn next_version(now: Now, clock: &mut HybridClock, former: u64) -> u64 {
    let version = clock.tick(now).unix_ms().max(former + 1);
    clock.raise(HybridTime::from_unix_ms(version));
    version
}
