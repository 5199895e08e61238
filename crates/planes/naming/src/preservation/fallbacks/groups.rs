//! The fallbacks of one service and cluster name form a group. They are listed or hidden together.

use super::ends::MassLossEnds;
use crate::{
    RegistrationKey,
    context::Context,
    preservation::listing::{Doubt, Listing, Scope},
    service_ref::ServiceRef,
};
use base::Instant;
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

#[derive(Debug, Default)]
pub(crate) struct Group {
    fallbacks: usize,
    /// Number of the fallbacks that are due to a mass loss.
    lost: usize,
    lost_ends: MassLossEnds,
    /// Number of copies that are in all lists.
    held: usize,
    is_listed: bool,
    /// Until this time, the fallbacks stay listed beside other instances.
    pinned_until: Option<Instant>,
}

impl Group {
    pub(crate) fn is_listed(&self) -> bool {
        self.is_listed
    }

    pub(crate) fn pinned_until(&self) -> Option<Instant> {
        self.pinned_until
    }

    fn listed_lost(&self) -> usize {
        if self.is_listed { self.lost } else { 0 }
    }
}

#[derive(Debug, Default)]
pub(crate) struct Groups {
    services: BTreeMap<ServiceRef, BTreeMap<Arc<str>, Group>>,
    pins: BTreeSet<(Instant, ServiceRef)>,
    listed_lost: usize,
    /// While a partition heals, listed fallbacks stay listed. The first records of the other side
    /// would otherwise displace the live instances whose records are still on their way.
    is_healing: bool,
}

impl Groups {
    /// Follows a change of a copy's listing.
    pub(super) fn count(
        &mut self,
        key: &RegistrationKey,
        before: Option<Listing>,
        after: Option<Listing>,
    ) {
        if before == after {
            return;
        }
        let recount = |count: &mut usize, matches: fn(Listing) -> bool| {
            *count += usize::from(after.is_some_and(matches));
            *count -= usize::from(before.is_some_and(matches));
        };
        let groups = self.services.entry(key.service.clone()).or_default();
        let group = groups.entry(key.address.cluster_name.clone()).or_default();
        self.listed_lost -= group.listed_lost();
        recount(&mut group.fallbacks, |it| it.scope == Scope::Fallback);
        recount(&mut group.held, |it| it.scope == Scope::Held);
        recount(&mut group.lost, |it| it.doubt == Doubt::ClientsLost);
        group.lost_ends.count(before, after);
        self.listed_lost += group.listed_lost();
        if group.fallbacks + group.held == 0 {
            groups.remove(&key.address.cluster_name);
        }
        if groups.is_empty() {
            self.services.remove(&key.service);
        }
    }

    pub(super) fn list_only(&mut self, service: &ServiceRef, needed: &BTreeSet<Arc<str>>) -> bool {
        let mut has_changed = false;
        for (name, group) in self.services.get_mut(service).into_iter().flatten() {
            has_changed |= group.is_listed != needed.contains(name);
            self.listed_lost -= group.listed_lost();
            group.is_listed = needed.contains(name);
            self.listed_lost += group.listed_lost();
        }
        has_changed
    }

    /// Keeps the group of a registration listed, if it is. A second call does not prolong that.
    pub(super) fn pin(&mut self, key: &RegistrationKey, until: Instant) {
        let groups = self.services.get_mut(&key.service);
        if let Some(group) = groups.and_then(|groups| groups.get_mut(&key.address.cluster_name))
            && group.is_listed
            && group.pinned_until.is_none()
        {
            group.pinned_until = Some(until);
            self.pins.insert((until, key.service.clone()));
        }
    }

    pub(super) fn deadline(&self) -> Option<Instant> {
        self.pins.first().map(|(at, _)| *at)
    }

    pub(super) fn unpin_due(&mut self, context: &mut Context) {
        let now = context.time.instant();
        while context.budget.has_room() && self.deadline().is_some_and(|at| at <= now) {
            context.budget.spend(1);
            let (_, service) = self.pins.pop_first().expect("it has a deadline");
            let Some(groups) = self.services.get_mut(&service) else { continue };
            for group in groups.values_mut() {
                group.pinned_until = group.pinned_until.filter(|until| now < *until);
            }
            context.changes_of(service);
        }
    }

    pub(super) fn follow_healing(&mut self, context: &mut Context) {
        if self.is_healing && !context.absences.is_healing() {
            for service in self.services.keys() {
                context.changes_of(service.clone());
            }
        }
        self.is_healing = context.absences.is_healing();
    }

    /// Number of listed fallbacks that are due to a mass loss.
    pub(crate) fn listed_lost(&self) -> usize {
        self.listed_lost
    }

    /// End of the last listed fallback that is due to a mass loss. If there is one, this visits
    /// every group.
    pub(crate) fn listed_lost_until(&self) -> Option<Instant> {
        if self.listed_lost == 0 {
            return None;
        }
        let groups = self.services.values().flat_map(BTreeMap::values);
        groups.filter(|group| group.is_listed).filter_map(|group| group.lost_ends.last()).max()
    }

    pub(crate) fn services(&self) -> impl Iterator<Item = &ServiceRef> {
        self.services.keys()
    }

    pub(crate) fn get(&self, service: &ServiceRef, cluster_name: &str) -> Option<&Group> {
        self.services.get(service)?.get(cluster_name)
    }

    /// Whether a group is listed, and has fallbacks that are due to a mass loss.
    pub(crate) fn lists_lost(&self, service: &ServiceRef, cluster_name: &str) -> bool {
        self.get(service, cluster_name).is_some_and(|group| group.listed_lost() > 0)
    }

    pub(crate) fn has_held(&self, service: &ServiceRef) -> bool {
        self.services.get(service).is_some_and(|groups| groups.values().any(|it| it.held > 0))
    }

    /// The cluster names of a service that have fallbacks.
    pub(crate) fn cluster_names(&self, service: &ServiceRef) -> BTreeSet<Arc<str>> {
        self.names(service, |group| group.fallbacks > 0)
    }

    /// The cluster names whose fallbacks must stay listed, whichever other instances there are.
    pub(crate) fn pinned_names(&self, service: &ServiceRef) -> BTreeSet<Arc<str>> {
        self.names(service, |it| it.is_listed && (self.is_healing || it.pinned_until.is_some()))
    }

    fn names(&self, service: &ServiceRef, matches: impl Fn(&Group) -> bool) -> BTreeSet<Arc<str>> {
        let groups = self.services.get(service).into_iter().flatten();
        groups.filter(|(_, group)| matches(group)).map(|(name, _)| name.clone()).collect()
    }
}
