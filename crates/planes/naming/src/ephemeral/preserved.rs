//! Shows held instances and fallbacks in lists and explanations.

use super::{Ephemeral, KeyedEntry, beat::held_without_beats, shown};
use crate::{
    ClientId, Doubt, Instance, InstanceAddress, Preserved,
    content::PersistentContent,
    context::{Context, ServiceChanges},
    preservation::{
        deletions::Deletions,
        listing::{Case, Listing, Scope, decide},
        lost::{LostRecords, Others},
    },
    service_ref::ServiceRef,
};
use distro::RecordState;
use std::{collections::BTreeMap, sync::Arc};

/// Number of fallbacks that one step lists or hides. An empty list cannot wait for a later step, so
/// these do not use the work budget.
const SWITCHED_AT_ONCE_MAX: usize = 1_000;

impl Ephemeral {
    pub(crate) fn lost(&self) -> &LostRecords {
        &self.lost
    }

    pub(crate) fn deletions(&self) -> &Deletions {
        &self.deletions
    }

    /// Lists or hides the fallbacks of a changed service, and adds their addresses to `changes`.
    pub(crate) fn choose_fallbacks(
        &mut self,
        context: &Context,
        persistent: PersistentContent<'_>,
        service: &ServiceRef,
        changes: &mut ServiceChanges,
    ) {
        if self.lost.service(service).has_fallbacks()
            && self.lost.set_others(service, self.others(context, persistent, service))
        {
            let mut addresses = self.lost.addresses_from(service, InstanceAddress::first());
            changes.addresses.extend(addresses.by_ref().take(SWITCHED_AT_ONCE_MAX));
            if addresses.next().is_some() {
                changes.rebuild_from = Some(InstanceAddress::first());
            }
        }
    }

    /// A hold for missing heartbeats begins and ends without a change of the record.
    pub(super) fn review_fallbacks(&self, context: &mut Context, service: &ServiceRef) {
        if self.lost.service(service).has_fallbacks() {
            context.changes_of(service.clone());
        }
    }

    /// Finds the best instance of a service that takes traffic and is no fallback.
    fn others(
        &self,
        context: &Context,
        persistent: PersistentContent<'_>,
        service: &ServiceRef,
    ) -> Others {
        let lost = self.lost.in_service(service, InstanceAddress::first());
        let lost = self.lost.service(service).has_held().then_some(lost).into_iter().flatten();
        let moved = lost.filter(|(_, it)| it.listing.scope == Scope::Held);
        let registered =
            self.shown_from(service, InstanceAddress::first()).filter_map(|(_, it)| it);
        let mut found = Others::None;
        for (key, entry) in registered.chain(moved.map(|(key, it)| (key, &it.entry))) {
            let takes_traffic = || {
                let registered = || Some(entry.value.instance.clone());
                persistent
                    .instance_at(service, &key.address, registered)
                    .is_some_and(|it| it.takes_traffic())
            };
            if self.is_live(context, (key, entry)) && takes_traffic() {
                return Others::Live { since: context.time.instant() };
            } else if found == Others::None && takes_traffic() {
                found = Others::Held;
            }
        }
        found
    }

    /// Whether a registration is neither held nor a fallback.
    pub(super) fn is_live(&self, context: &Context, record @ (_, entry): KeyedEntry<'_>) -> bool {
        entry.state == RecordState::Living && self.listing_of(context, record).is_none()
    }

    /// Builds the list of a service from scratch, with the instances as they were registered.
    pub(crate) fn list(
        &self,
        context: &Context,
        persistent: PersistentContent<'_>,
        service: &ServiceRef,
    ) -> Vec<Arc<Instance>> {
        let mut state = self.lost.service(service);
        state.set_others(self.others(context, persistent, service));
        let addresses = self.lost.addresses_from(service, InstanceAddress::first());
        let lost = addresses.filter_map(|address| self.lost.at(service, &address));
        let lost = lost.filter(|(_, it)| state.lists(it)).map(|(key, it)| (key, &it.entry));
        let listed = self.shown_from(service, InstanceAddress::first()).filter_map(|(_, it)| it);
        let all: BTreeMap<_, _> =
            lost.chain(listed).map(|(key, entry)| (&key.address, entry)).collect();
        all.into_values().map(|entry| entry.value.instance.clone()).collect()
    }

    /// Whether the list shows a fallback at this address, for more than a moment.
    pub(crate) fn shows_fallback(
        &self,
        service: &ServiceRef,
        address: &Arc<InstanceAddress>,
    ) -> bool {
        let listing = self.lost.listed_at(service, address).map(|it| it.listing);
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
            None => self.listing_of_lost(service, address)?,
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
            ClientId::Address { .. } => held_without_beats(context, entry)?,
        };
        decide(context, case)
    }

    fn listing_of_lost(
        &self,
        service: &ServiceRef,
        address: &Arc<InstanceAddress>,
    ) -> Option<Listing> {
        let (_, record) = self.lost.at(service, address)?;
        let (state, listing) = (self.lost.service(service), record.listing);
        if listing.scope == Scope::Fallback && state.live_since().is_some() && state.lists(record) {
            return Some(Listing { scope: Scope::Held, doubt: Doubt::Reconnecting, ..listing });
        }
        Some(listing)
    }
}
