//! Local copies of registrations that have left Distro without a deregistration.
//! [`listing`](super::listing) decides for how long each is kept, and which lists show it.

use super::listing::{Case, Cause, Doubt, Listing, Loss, Scope, decide, reconnect_time};
use crate::{
    InstanceAddress, Registration, RegistrationKey,
    context::Context,
    ephemeral::{KeyedEntry, quota_bytes},
    service_ref::ServiceRef,
};
use base::{Duration, Instant};
use distro::{Entry, Incarnation};
use ends::MassLossEnds;
use groups::Groups;
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

mod ends;
mod groups;

/// Time after healing by which the lists have settled, and most clients are back.
const RECOUNT_DELAY: Duration = Duration::from_secs(5);

#[derive(Debug)]
pub(crate) struct Fallback {
    pub(crate) entry: Entry<Registration>,
    pub(crate) listing: Listing,
    pub(crate) loss: Loss,
}

impl Fallback {
    /// `None` if there is no reason to keep the registration.
    fn new(context: &Context, entry: Entry<Registration>, mut loss: Loss) -> Option<Self> {
        if loss.mass_loss_until.is_none() {
            loss.mass_loss_until = context.mass_loss.keeps_until(context.time.instant(), loss);
        }
        let listing = decide(context, Case::Lost { loss, is_slow: entry.value.is_slow })?;
        Some(Self { entry, listing, loss })
    }
}

type Keyed<'a> = (&'a RegistrationKey, &'a Fallback);

/// All copies. They have the same limits of number and size as the ephemeral instances; further
/// ones are not kept.
#[derive(Debug, Default)]
pub(crate) struct Fallbacks {
    records: BTreeMap<RegistrationKey, Fallback>,
    bytes: u64,
    /// The end of each record's listing.
    ends: BTreeSet<(Instant, RegistrationKey)>,
    groups: Groups,
    mass_loss_ends: MassLossEnds,
    /// The next key to decide anew after the circumstances have changed.
    review_from: Option<RegistrationKey>,
    /// Time of the review that counts the providers which a silence no longer explains.
    recount_at: Option<Instant>,
}

impl Fallbacks {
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
            let fallback = Fallback::new(context, entry, loss);
            self.set(context, key, fallback);
        }
    }

    pub(crate) fn remove(&mut self, context: &mut Context, key: &RegistrationKey) {
        self.set(context, key, None);
    }

    /// The only function that changes a record, and its indexes.
    fn set(&mut self, context: &mut Context, key: &RegistrationKey, new: Option<Fallback>) {
        let former = self.records.remove(key);
        let [before, after] = [&former, &new].map(|it| it.as_ref().map(|it| it.listing));
        self.groups.count(key, before, after);
        self.mass_loss_ends.count(before, after);
        if let Some(Fallback { entry, listing, .. }) = former {
            self.bytes -= quota_bytes(&key.service, &entry.value.instance);
            self.ends.remove(&(listing.until, key.clone()));
        }
        if let Some(new) = new {
            self.bytes += quota_bytes(&key.service, &new.entry.value.instance);
            self.ends.insert((new.listing.until, key.clone()));
            self.records.insert(key.clone(), new);
        }
        for listing in before.into_iter().chain(after).filter(|it| it.scope != Scope::Unlisted) {
            let changes = context.changes_of(key.service.clone());
            changes.addresses.push(key.address.clone());
            changes.registrations |= listing.is_lasting();
        }
    }

    /// Removes the copy of a registration, and those of earlier clients at its address.
    pub(crate) fn supersede(
        &mut self,
        context: &mut Context,
        key: &RegistrationKey,
        since: Incarnation,
    ) {
        let earlier = self
            .all_at(&key.service, &key.address)
            .filter(|(other, it)| *other == key || it.entry.version.incarnation < since);
        for other in earlier.map(|(other, _)| other.clone()).collect::<Vec<_>>() {
            self.remove(context, &other);
        }
    }

    /// Notes a registration. If it replaces a listed fallback, the others stay listed until their
    /// clients have had time to return as well. Otherwise the first would get all the traffic.
    pub(crate) fn note_return(&mut self, context: &Context, key: &RegistrationKey) {
        if let Some((_, returned)) = self.at(&key.service, &key.address) {
            let time = reconnect_time(returned.entry.value.is_slow);
            self.groups.pin(key, context.time.instant().after(time));
        }
    }

    /// Begins to decide all records anew.
    pub(crate) fn begin_review(&mut self, context: &mut Context) {
        self.groups.follow_healing(context);
        self.review_from = self.records.keys().next().cloned();
    }

    /// Notes that all members are present again.
    pub(crate) fn note_healing(&mut self, now: Instant) {
        self.recount_at = (!self.is_empty()).then(|| now.after(RECOUNT_DELAY));
    }

    pub(crate) fn deadline(&self, now: Instant) -> Option<Instant> {
        let review = self.review_from.as_ref().map(|_| now);
        let end = self.ends.first().map(|(at, _)| *at);
        // A backlog would look like a pause of the node.
        let all = [review, end, self.recount_at, self.groups.deadline()];
        all.into_iter().flatten().min().map(|at| at.max(now))
    }

    /// Decides the records anew that are due, as far as the budget allows. `providers` is the
    /// number of clients with registrations.
    pub(crate) fn review(&mut self, context: &mut Context, providers: usize) {
        let now = context.time.instant();
        if self.recount_at.take_if(|at| *at <= now).is_some() {
            self.begin_review(context);
        }
        self.groups.unpin_due(context);
        while context.budget.has_room()
            && let Some(key) = self.next_to_review(now)
        {
            context.budget.spend(1);
            if self.is_unreturned(context, &key) {
                context.mass_loss.count_unreturned(now, &key, providers);
            }
            let former = &self.records[&key];
            let new = Fallback::new(context, former.entry.clone(), former.loss);
            match new {
                Some(new) if new.listing == former.listing => drop(self.records.insert(key, new)),
                new => self.set(context, &key, new),
            }
        }
    }

    /// Whether a service still depends on this fallback, although the silence behind it is over.
    fn is_unreturned(&self, context: &Context, key: &RegistrationKey) -> bool {
        let Fallback { listing, loss, .. } = self.records[key];
        matches!(listing.doubt, Doubt::NodeSilent | Doubt::Moving)
            && !matches!(loss.cause, Cause::Orphaned { .. })
            && self.recount_at.is_none()
            && context.absences.are_all_present()
            && self.listed_at(&key.service, &key.address).is_some()
    }

    fn next_to_review(&mut self, now: Instant) -> Option<RegistrationKey> {
        if let Some((_, key)) = self.ends.first().filter(|(at, _)| *at <= now) {
            return Some(key.clone());
        }
        let mut rest = self.records.range(self.review_from.take()?..).map(|(key, _)| key.clone());
        let key = rest.next();
        self.review_from = rest.next();
        key
    }

    /// Lists the fallbacks of exactly these cluster names of a service. Returns whether that is a
    /// change.
    pub(crate) fn list_only(&mut self, service: &ServiceRef, needed: &BTreeSet<Arc<str>>) -> bool {
        self.groups.list_only(service, needed)
    }

    pub(crate) fn groups(&self) -> &Groups {
        &self.groups
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.records.is_empty()
    }

    /// Remaining time of the last record that is due to a mass loss; zero without one.
    pub(crate) fn mass_loss_left(&self, now: Instant) -> Duration {
        self.mass_loss_ends.last().map_or(Duration::ZERO, |end| end.since(now))
    }

    pub(crate) fn get(&self, key: &RegistrationKey) -> Option<Keyed<'_>> {
        self.records.get_key_value(key)
    }

    /// The newest copy at an address that a list may show.
    pub(crate) fn at(
        &self,
        service: &ServiceRef,
        address: &Arc<InstanceAddress>,
    ) -> Option<Keyed<'_>> {
        let all = self.all_at(service, address);
        all.filter(|(_, it)| it.listing.scope != Scope::Unlisted)
            .max_by_key(|(_, it)| it.entry.version)
    }

    /// The copy that the list shows at an address, unless a client has registered there.
    pub(crate) fn listed_at(
        &self,
        service: &ServiceRef,
        address: &Arc<InstanceAddress>,
    ) -> Option<&Fallback> {
        let is_listed = self.groups.get(service, &address.cluster_name)?.is_listed();
        let (_, fallback) = self.at(service, address)?;
        (is_listed || fallback.listing.scope == Scope::Held).then_some(fallback)
    }

    pub(crate) fn all_at<'a>(
        &'a self,
        service: &ServiceRef,
        address: &Arc<InstanceAddress>,
    ) -> impl Iterator<Item = Keyed<'a>> + use<'a> {
        let first = RegistrationKey::first_at(service.clone(), address.clone());
        self.from(&first).take_while(move |(key, _)| key.is_at(&first.service, &first.address))
    }

    /// The copies of a service from an address on.
    pub(crate) fn in_service<'a>(
        &'a self,
        service: &ServiceRef,
        first: Arc<InstanceAddress>,
    ) -> impl Iterator<Item = Keyed<'a>> + use<'a> {
        let first = RegistrationKey::first_at(service.clone(), first);
        self.from(&first).take_while(move |(key, _)| key.is_of(&first.service))
    }

    /// The distinct addresses of these copies.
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

    /// The copies of a service that belong in the warm-start snapshot, from a key on.
    pub(crate) fn lasting_from(
        &self,
        first: RegistrationKey,
    ) -> impl Iterator<Item = KeyedEntry<'_>> {
        let rest = self.from(&first).take_while(move |(key, _)| key.is_of(&first.service));
        rest.filter(|(_, it)| it.listing.is_lasting()).map(|(key, it)| (key, &it.entry))
    }

    /// All copies from a key on.
    pub(crate) fn from<'a>(
        &'a self,
        first: &RegistrationKey,
    ) -> impl Iterator<Item = Keyed<'a>> + use<'a> {
        self.records.range(first.clone()..)
    }
}
