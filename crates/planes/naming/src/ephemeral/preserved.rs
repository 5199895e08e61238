//! Shows preserved instances in lists and explanations. [`crate::preservation`] has the rules.

use super::{Ephemeral, KeyedEntry, beat::overdue_beats, shown};
use crate::{
    ClientId, Doubt, InstanceAddress, Preserved,
    content::PersistentContent,
    context::{Context, ServiceChanges},
    preservation::{
        deletions::Deletions,
        fallbacks::Fallbacks,
        listing::{Case, Listing, Scope, decide},
    },
    service_ref::ServiceRef,
};
use distro::RecordState;
use std::{collections::BTreeSet, sync::Arc};

/// Number of fallbacks that one step lists or hides. An empty list cannot wait for a later step, so
/// these do not use the work budget.
const SWITCHED_AT_ONCE_MAX: usize = 1_000;

impl Ephemeral {
    pub(crate) fn fallbacks(&self) -> &Fallbacks {
        &self.fallbacks
    }

    pub(crate) fn deletions(&self) -> &Deletions {
        &self.deletions
    }

    /// Lists or hides the fallbacks of a changed service, and adds their addresses to `changes`.
    pub(crate) fn choose_fallbacks(
        &mut self,
        persistent: PersistentContent<'_>,
        service: &ServiceRef,
        changes: &mut ServiceChanges,
    ) {
        if self.fallbacks.is_empty() {
            return;
        }
        let needed = self.clusters_in_need(persistent, service);
        if self.fallbacks.list_only(service, &needed) {
            let mut addresses = self.fallbacks.addresses_from(service, InstanceAddress::first());
            changes.addresses.extend(addresses.by_ref().take(SWITCHED_AT_ONCE_MAX));
            if addresses.next().is_some() {
                changes.rebuild_from = Some(InstanceAddress::first());
            }
        }
    }

    /// The cluster names of a service whose fallbacks must be listed, usually because no other
    /// instance takes traffic.
    pub(super) fn clusters_in_need(
        &self,
        persistent: PersistentContent<'_>,
        service: &ServiceRef,
    ) -> BTreeSet<Arc<str>> {
        let groups = self.fallbacks.groups();
        let mut names = groups.cluster_names(service);
        let copies = self.fallbacks.in_service(service, InstanceAddress::first());
        let held = groups.has_held(service).then_some(copies).into_iter().flatten();
        let held = held.filter(|(_, it)| it.listing.scope == Scope::Held);
        let registered = self.shown_from(service, InstanceAddress::first());
        let mut others =
            registered.filter_map(|(_, it)| it).chain(held.map(|(key, it)| (key, &it.entry)));
        while !names.is_empty()
            && let Some((key, entry)) = others.next()
        {
            let registered = || Some(entry.value.instance.clone());
            // A node that returns during a mass loss brings orphans that are older than the
            // fallbacks.
            let is_as_doubtful = entry.state == RecordState::Orphan
                && groups.lists_lost(service, &key.address.cluster_name);
            if names.contains(&key.address.cluster_name)
                && !is_as_doubtful
                && persistent
                    .instance_at(service, &key.address, registered)
                    .is_some_and(|it| it.takes_traffic())
            {
                names.remove(&key.address.cluster_name);
            }
        }
        names.extend(groups.pinned_names(service));
        names
    }

    /// Whether the list shows a fallback at this address, for more than a moment.
    pub(crate) fn shows_fallback(
        &self,
        service: &ServiceRef,
        address: &Arc<InstanceAddress>,
    ) -> bool {
        let listing = self.fallbacks.listed_at(service, address).map(|it| it.listing);
        listing.is_some_and(|it| it.scope == Scope::Fallback && it.is_lasting())
            && shown(self.at_address(service, address)).is_none()
    }

    /// `None` if the instance at this address is unknown, or is known without preservation.
    pub(crate) fn preserved_at(
        &self,
        context: &Context,
        service: &ServiceRef,
        address: &Arc<InstanceAddress>,
    ) -> Option<Preserved> {
        let Listing { scope, doubt, until } = match shown(self.at_address(service, address)) {
            Some(registration) => self.listing_of(context, registration)?,
            None => self.listing_of_copy(service, address)?,
        };
        let left = until.since(context.time.instant());
        Some(Preserved { is_fallback: scope == Scope::Fallback, doubt, left })
    }

    /// The listing of a record in Distro; `None` unless this node misses its client.
    pub(super) fn listing_of(
        &self,
        context: &Context,
        (key, entry): KeyedEntry<'_>,
    ) -> Option<Listing> {
        let case = match &*key.client {
            _ if entry.state == RecordState::Orphan => {
                let hidden_at =
                    context.time.on_real_clock(self.registrations.listed_until(key, entry));
                Case::Orphan { hidden_at }
            }
            _ if !self.registrations.owns(entry) => return None,
            ClientId::Connection(id) => self.closed.case_of(context, *id)?,
            ClientId::Address { .. } => overdue_beats(context, entry)?,
        };
        decide(context, case)
    }

    fn listing_of_copy(
        &self,
        service: &ServiceRef,
        address: &Arc<InstanceAddress>,
    ) -> Option<Listing> {
        let listing = self.fallbacks.at(service, address)?.1.listing;
        let pin = self.fallbacks.groups().get(service, &address.cluster_name)?.pinned_until();
        Some(match pin.filter(|_| listing.scope == Scope::Fallback) {
            Some(until) => {
                let until = until.min(listing.until);
                Listing { scope: Scope::Held, doubt: Doubt::Reconnecting, until }
            }
            None => listing,
        })
    }
}
