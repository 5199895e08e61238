//! The registrations that have left Distro without a deregistration. They are in no digest, and are
//! sent to no peer. [`listing`](super::listing) decides for how long each is kept.

use super::{
    LostInstances,
    endpoints::{Endpoint, EndpointIndex, endpoint},
    listing::{Case, Cause, Listing, Loss, Scope, decide, reconnect_time},
};
use crate::{
    InstanceAddress, Registration, RegistrationKey, context::Context, ephemeral::quota_bytes,
    service_ref::ServiceRef,
};
use base::{Duration, Instant};
use distro::{Entry, Incarnation, Storm};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

mod services;

pub(crate) use services::{LostService, Others};

#[derive(Debug)]
pub(crate) struct LostRecord {
    pub(crate) entry: Entry<Registration>,
    pub(crate) listing: Listing,
    pub(crate) loss: Loss,
}

impl LostRecord {
    /// Whether it ends when another service has a live instance at its endpoint. An unlisted one
    /// does too, or a later pod of its service would not count as new there.
    fn yields(&self) -> bool {
        matches!(self.loss.cause, Cause::HoldEnded | Cause::Restored { .. })
            && self.listing.scope != Scope::Held
    }
}

type Keyed<'a> = (&'a RegistrationKey, &'a LostRecord);

/// They have the same limits of number and size as the ephemeral instances; further ones are not
/// kept.
#[derive(Debug, Default)]
pub(crate) struct LostRecords {
    records: BTreeMap<RegistrationKey, LostRecord>,
    bytes: u64,
    /// The end of each record's listing.
    ends: BTreeSet<(Instant, RegistrationKey)>,
    by_endpoint: EndpointIndex,
    /// The records that [yield](LostRecord::yields).
    yielding: EndpointIndex,
    /// Those of them for which no search for a live instance has begun.
    unchecked: BTreeSet<RegistrationKey>,
    services: BTreeMap<ServiceRef, LostService>,
    /// The end of the mass loss, for each record that is part of one.
    mass_loss_ends: BTreeSet<(Instant, RegistrationKey)>,
    /// Number of these records that are listed.
    listed_of_mass_loss: usize,
    /// The services whose circumstances have changed, each with the next key to decide anew.
    reviews: BTreeMap<ServiceRef, RegistrationKey>,
    returns: Storm,
}

impl LostRecords {
    /// Keeps a registration, if there is a reason and room.
    pub(crate) fn insert(
        &mut self,
        context: &mut Context,
        key: &RegistrationKey,
        entry: Entry<Registration>,
        loss: Loss,
    ) {
        let bytes = self.bytes + quota_bytes(&key.service, &entry.value.instance);
        if self.records.len() < context.settings.instances_max
            && bytes <= context.settings.instances_bytes_max as u64
        {
            let record = self.decide(context, key, entry, loss);
            self.set(context, key, record);
        }
    }

    /// `None` if there is no reason to keep the registration.
    fn decide(
        &self,
        context: &Context,
        key: &RegistrationKey,
        entry: Entry<Registration>,
        mut loss: Loss,
    ) -> Option<LostRecord> {
        let (now, is_slow) = (context.time.instant(), entry.value.is_slow);
        if loss.mass_loss_until.is_none() {
            loss.mass_loss_until = context.mass_loss.keeps_until(now, loss);
        }
        let storm_until = self.returns.keeps_until(loss.at);
        let mut listing = decide(context, Case::Lost { loss, is_slow, storm_until })?;
        let live_since = self.service(&key.service).live_since_loss(loss);
        let live_since = live_since.filter(|_| listing.scope == Scope::Fallback);
        let replaced_at = live_since.map(|since| since.after(reconnect_time(is_slow)));
        loss.is_replaced |= replaced_at.is_some_and(|at| at <= now);
        if loss.is_replaced {
            // Its client may still return, and must then find its override.
            listing.scope = Scope::Unlisted;
        } else if let Some(at) = replaced_at {
            listing.until = listing.until.min(at);
        }
        Some(LostRecord { entry, listing, loss })
    }

    pub(crate) fn remove(&mut self, context: &mut Context, key: &RegistrationKey) {
        self.set(context, key, None);
    }

    /// The only function that changes a record, and its indexes.
    fn set(&mut self, context: &mut Context, key: &RegistrationKey, new: Option<LostRecord>) {
        let former = self.records.remove(key);
        let [before, after] = [&former, &new].map(|it| it.as_ref().map(|it| it.listing));
        self.update_service(&key.service, |service| service.count(before, after));
        match [&former, &new].map(|it| it.as_ref().is_some_and(LostRecord::yields)) {
            [false, true] => {
                self.yielding.insert(key);
                self.unchecked.insert(key.clone());
            }
            [true, false] => {
                self.yielding.remove(key);
                self.unchecked.remove(key);
            }
            [false, false] | [true, true] => {}
        }
        if let Some(LostRecord { entry, listing, loss }) = former {
            self.bytes -= quota_bytes(&key.service, &entry.value.instance);
            self.ends.remove(&(listing.until, key.clone()));
            if let Some(until) = loss.mass_loss_until {
                self.mass_loss_ends.remove(&(until, key.clone()));
            }
        }
        if let Some(new) = new {
            self.bytes += quota_bytes(&key.service, &new.entry.value.instance);
            self.ends.insert((new.listing.until, key.clone()));
            self.mass_loss_ends.extend(new.loss.mass_loss_until.map(|until| (until, key.clone())));
            self.by_endpoint.insert(key);
            self.records.insert(key.clone(), new);
        } else {
            self.by_endpoint.remove(key);
        }
        for listing in
            before.into_iter().chain(after).filter(|it| before != after && it.keeps_override())
        {
            let changes = context.changes_of(key.service.clone());
            changes.addresses.push(key.address.clone());
            changes.registrations |= listing.is_lasting();
        }
    }

    fn update_service<T>(
        &mut self,
        key: &ServiceRef,
        update: impl FnOnce(&mut LostService) -> T,
    ) -> T {
        let service = self.services.entry(key.clone()).or_default();
        self.listed_of_mass_loss -= service.listed_of_mass_loss();
        let result = update(service);
        self.listed_of_mass_loss += service.listed_of_mass_loss();
        if service.is_empty() {
            self.services.remove(key);
        }
        result
    }

    /// Removes the records at an address that were registered up to this incarnation.
    pub(crate) fn supersede(
        &mut self,
        context: &mut Context,
        at: &RegistrationKey,
        until: Incarnation,
    ) {
        let there = self.all_at(&at.service, &at.address);
        let earlier = there.filter(|(_, it)| it.entry.version.incarnation <= until);
        for key in earlier.map(|(key, _)| key.clone()).collect::<Vec<_>>() {
            self.remove(context, &key);
        }
    }

    /// Notes a registration of this age, which may be the return of a lost client.
    pub(crate) fn note_return(&mut self, now: Instant, key: &RegistrationKey, age: Duration) {
        let Some((_, LostRecord { loss, .. })) = self.at(&key.service, &key.address) else {
            return;
        };
        // A client that was at a peer while this node was down has not been away.
        if !loss.is_restored() || age <= now.since(loss.at) {
            self.returns.count_return(now);
            self.update_service(&key.service, LostService::note_return);
        }
    }

    /// Takes the other instances of a service. Returns whether that is a change.
    pub(crate) fn set_others(&mut self, service: &ServiceRef, others: Others) -> bool {
        let has_changed = self.update_service(service, |it| it.set_others(others));
        if has_changed && self.service(service).has_lasting_fallbacks() {
            self.reviews.insert(service.clone(), RegistrationKey::first_of(service.clone()));
        }
        has_changed
    }

    /// Begins to decide all records anew.
    pub(crate) fn begin_review(&mut self) {
        let start =
            |service: &ServiceRef| (service.clone(), RegistrationKey::first_of(service.clone()));
        self.reviews = self.services.keys().map(start).collect();
    }

    pub(crate) fn deadline(&self, now: Instant) -> Option<Instant> {
        // A deadline in the past would look like a pause of the node.
        if self.reviews.is_empty() {
            self.ends.first().map(|(at, _)| now.max(*at))
        } else {
            Some(now)
        }
    }

    /// Decides the records anew that are due, as far as the budget allows.
    pub(crate) fn review(&mut self, context: &mut Context) {
        while context.budget.has_room()
            && let Some(key) = self.next_to_review(context.time.instant())
        {
            context.budget.spend(1);
            let former = &self.records[&key];
            let new = self.decide(context, &key, former.entry.clone(), former.loss);
            self.set(context, &key, new);
        }
    }

    fn next_to_review(&mut self, now: Instant) -> Option<RegistrationKey> {
        if let Some((_, key)) = self.ends.first().filter(|(at, _)| *at <= now) {
            return Some(key.clone());
        }
        let (service, first) = self.reviews.pop_first()?;
        let keys = self.records.range(first..).map(|(key, _)| key.clone());
        let mut rest = keys.take_while(|key| key.is_of(&service));
        let key = rest.next();
        self.reviews.extend(rest.next().map(|next| (next.service.clone(), next)));
        key
    }

    pub(crate) fn service(&self, service: &ServiceRef) -> LostService {
        self.services.get(service).copied().unwrap_or_default()
    }

    pub(crate) fn services(&self) -> impl Iterator<Item = &ServiceRef> {
        self.services.keys()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.records.is_empty()
    }

    /// Remaining time of the last record that is due to a mass loss; zero without one.
    pub(crate) fn mass_loss_left(&self, now: Instant) -> Duration {
        self.mass_loss_ends.last().map_or(Duration::ZERO, |(end, _)| end.since(now))
    }

    pub(crate) fn lists_mass_loss(&self) -> bool {
        self.listed_of_mass_loss > 0
    }

    /// Remaining time of the listed fallbacks of a mass loss. This visits every service with lost
    /// records.
    pub(crate) fn listed_mass_loss_left(&self, now: Instant) -> Duration {
        if !self.lists_mass_loss() {
            return Duration::ZERO;
        }
        let ends = self.services.values().filter_map(LostService::listed_mass_loss_until);
        ends.fold(now, Instant::max).since(now)
    }

    /// The listed fallbacks that last. This visits every service with lost records.
    pub(crate) fn listed(&self, now: Instant) -> LostInstances {
        let listed = self.services.values().filter_map(LostService::listed_lasting);
        let (count, until) =
            listed.fold((0, now), |(sum, last), (count, until)| (sum + count, last.max(until)));
        // The time of a service only grows, but the end of a silence shortens its fallbacks.
        let last_end = self.ends.last().map_or(now, |(at, _)| *at);
        LostInstances { count, left: until.min(last_end).since(now) }
    }

    pub(crate) fn at_endpoint(&self, endpoint: Endpoint) -> impl Iterator<Item = Keyed<'_>> {
        self.by_endpoint.at(endpoint).map(|key| (key, &self.records[key]))
    }

    /// The records of other services that end if this registration is live.
    pub(crate) fn yielding_to<'a>(
        &'a self,
        key: &'a RegistrationKey,
    ) -> impl Iterator<Item = &'a RegistrationKey> {
        // Every heartbeat gets here.
        let there = (!self.yielding.is_empty()).then(|| self.yielding.at(endpoint(key)));
        there.into_iter().flatten().filter(|other| !other.is_of(&key.service))
    }

    pub(crate) fn has_unchecked(&self) -> bool {
        !self.unchecked.is_empty()
    }

    /// Takes a record that has begun to [yield](LostRecord::yields).
    pub(crate) fn take_unchecked(&mut self) -> Option<RegistrationKey> {
        self.unchecked.pop_first()
    }

    pub(crate) fn get(&self, key: &RegistrationKey) -> Option<Keyed<'_>> {
        self.records.get_key_value(key)
    }

    /// The newest record at an address that a list may show.
    pub(crate) fn at(
        &self,
        service: &ServiceRef,
        address: &Arc<InstanceAddress>,
    ) -> Option<Keyed<'_>> {
        let all = self.all_at(service, address);
        all.filter(|(_, it)| it.listing.scope != Scope::Unlisted)
            .max_by_key(|(_, it)| it.entry.version)
    }

    /// The record that the list shows at an address, unless a client has registered there.
    pub(crate) fn listed_at(
        &self,
        service: &ServiceRef,
        address: &Arc<InstanceAddress>,
    ) -> Option<&LostRecord> {
        let lost = self.services.get(service)?;
        self.at(service, address).map(|(_, record)| record).filter(|record| lost.lists(record))
    }

    pub(crate) fn all_at<'a>(
        &'a self,
        service: &ServiceRef,
        address: &Arc<InstanceAddress>,
    ) -> impl Iterator<Item = Keyed<'a>> + use<'a> {
        let first = RegistrationKey::first_at(service.clone(), address.clone());
        self.from(&first).take_while(move |(key, _)| key.is_at(&first.service, &first.address))
    }

    /// The records of a service from an address on.
    pub(crate) fn in_service<'a>(
        &'a self,
        service: &ServiceRef,
        first: Arc<InstanceAddress>,
    ) -> impl Iterator<Item = Keyed<'a>> + use<'a> {
        let first = RegistrationKey::first_at(service.clone(), first);
        self.from(&first).take_while(move |(key, _)| key.is_of(&first.service))
    }

    /// The distinct addresses of these records.
    pub(crate) fn addresses_from(
        &self,
        service: &ServiceRef,
        first: Arc<InstanceAddress>,
    ) -> impl Iterator<Item = Arc<InstanceAddress>> {
        let mut all = self.in_service(service, first).map(|(key, _)| &key.address).peekable();
        std::iter::from_fn(move || {
            let address = all.next()?;
            while all.next_if_eq(&address).is_some() {}
            Some(address.clone())
        })
    }

    /// All records from a key on.
    pub(crate) fn from<'a>(
        &'a self,
        first: &RegistrationKey,
    ) -> impl Iterator<Item = Keyed<'a>> + use<'a> {
        self.records.range(first.clone()..)
    }
}
