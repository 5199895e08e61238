//! Rule 5: a new pod can get the IP address of a dead one, and must not receive its calls.
//!
//! A registration at an address that is new to its service is a *newcomer*. It displaces the
//! fallbacks of all namespaces at its IP address and port, and the held instances of its own. A
//! process that returns is no newcomer, so it does not displace its other services.
//!
//! The newcomer can arrive before the dead pod is missed, or after it. So this module indexes both
//! the recent newcomers and the held records, and each looks for the other.
//!
//! Two registrations that were live together count as one process with two connections, so the
//! first stays held if its node fails. [`occupied`](super::occupied) then ends its fallback.

use super::{Ephemeral, KeyedEntry, key::RegistrationKey};
use crate::{
    ClientId, InstanceAddress,
    context::Context,
    preservation::{
        endpoints::{Endpoint, EndpointIndex, endpoint},
        listing::{Cause, Scope},
    },
    service_ref::ServiceRef,
};
use base::{Duration, HybridTime, Instant};
use distro::{Change, Incarnation, Reason, Version};
use journal::Kind;
use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    sync::Arc,
};

/// Time within which one process registers its services.
pub(super) const STARTUP_TIME: Duration = Duration::from_secs(1);
/// Time by which a node can outlive its last sign of life in gossip.
const LAST_SEEN_ERROR_MAX: Duration = Duration::from_secs(2);
/// Time within which a registration reaches all connected nodes.
const AGE_MAX: Duration = Duration::from_secs(10);
/// Beyond this number, the oldest newcomer is forgotten.
const NEWCOMERS_MAX: usize = 4096;

/// How a persistent instance has reached this node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Source {
    Log,
    Snapshot,
}

/// An endpoint in a namespace.
type Place = (Endpoint, Arc<str>);

fn place(key: &RegistrationKey) -> Place {
    (endpoint(key), key.service.namespace.clone())
}

#[derive(Debug)]
struct Newcomer {
    key: RegistrationKey,
    /// Its arrival, on the activity clock.
    at: Instant,
    since: Incarnation,
    /// Time from its registration to its arrival.
    age: Duration,
}

impl Newcomer {
    /// If not, it is new only to this node, which is catching up.
    fn is_recent(&self) -> bool {
        self.age < AGE_MAX
    }

    fn has_connection_of(&self, key: &RegistrationKey) -> bool {
        self.key.client == key.client && matches!(*key.client, ClientId::Connection(_))
    }

    fn displaces(&self, (key, entry): KeyedEntry<'_>) -> bool {
        entry.version.incarnation < self.since
            && !key.is_of(&self.key.service)
            && !self.has_connection_of(key)
    }

    /// Like `displaces`, for a record that seemed live when this newcomer arrived.
    fn has_outlived(&self, (key, entry): KeyedEntry<'_>) -> bool {
        let margin = if self.is_recent() { LAST_SEEN_ERROR_MAX } else { Duration::ZERO };
        self.displaces((key, entry)) && entry.last_seen.after(margin) < self.at
    }
}

/// Records that are due at some time, each with its version at the insertion.
#[derive(Debug, Default)]
pub(super) struct DueRecords {
    versions: BTreeMap<RegistrationKey, (Instant, Version)>,
    due: BTreeSet<(Instant, RegistrationKey)>,
}

impl DueRecords {
    pub(super) fn deadline(&self, now: Instant) -> Option<Instant> {
        self.due.first().map(|(at, _)| now.max(*at))
    }

    /// A record that is known keeps the earlier of its two times.
    pub(super) fn insert(&mut self, mut at: Instant, (key, entry): KeyedEntry<'_>) {
        if let Some((former, _)) = self.versions.get(key) {
            self.due.remove(&(*former, key.clone()));
            at = at.min(*former);
        }
        self.versions.insert(key.clone(), (at, entry.version));
        self.due.insert((at, key.clone()));
    }

    pub(super) fn pop_due(&mut self, now: Instant) -> Option<(RegistrationKey, Version)> {
        self.due.first().filter(|(at, _)| *at <= now)?;
        let (_, key) = self.due.pop_first()?;
        self.versions.remove(&key).map(|(_, version)| (key, version))
    }
}

#[derive(Debug, Default)]
pub(super) struct Reuse {
    /// The last newcomer at each place.
    newcomers: BTreeMap<Place, Newcomer>,
    arrivals: VecDeque<(Place, Incarnation)>,
    /// The records in Distro that have been held since their last change.
    held: EndpointIndex,
    /// Records that end unless their clients write them again first.
    displaced: DueRecords,
    /// The records that the present step of Distro has deleted. One delta can bring both the new
    /// record of a returning client and the deletion of its old one.
    just_deleted: Vec<RegistrationKey>,
}

impl Reuse {
    pub(super) fn begin_step<'a>(&mut self, deleted: impl Iterator<Item = &'a RegistrationKey>) {
        self.just_deleted.clear();
        self.just_deleted.extend(deleted.cloned());
    }

    /// Time of the next `end_displaced`.
    pub(super) fn deadline(&self, now: Instant) -> Option<Instant> {
        self.displaced.deadline(now)
    }

    /// Its client was heard a moment ago, so only later newcomers count.
    pub(super) fn note_moving(&mut self, key: &RegistrationKey) {
        self.held.insert(key);
    }

    pub(super) fn note_held(&mut self, context: &Context, record @ (key, _): KeyedEntry<'_>) {
        self.held.insert(key);
        if self
            .newcomers
            .get(&place(key))
            .is_some_and(|it| it.is_recent() && it.has_outlived(record))
        {
            self.displaced.insert(context.time.instant(), record);
        }
    }

    pub(super) fn note_lost(&mut self, context: &Context, record @ (key, _): KeyedEntry<'_>) {
        let endpoint = endpoint(key);
        let rest = self.newcomers.range((endpoint.clone(), Arc::default())..);
        let mut there = rest.take_while(|((other, _), _)| *other == endpoint);
        if there.any(|(_, it)| it.has_outlived(record)) {
            self.displaced.insert(context.time.instant(), record);
        }
    }

    fn remember(&mut self, place: Place, newcomer: Newcomer) {
        self.arrivals.push_back((place.clone(), newcomer.since));
        self.newcomers.insert(place, newcomer);
        if self.arrivals.len() > NEWCOMERS_MAX
            && let Some((place, since)) = self.arrivals.pop_front()
            && self.newcomers.get(&place).is_some_and(|it| it.since == since)
        {
            self.newcomers.remove(&place);
        }
    }
}

impl Ephemeral {
    /// Follows a change of a record. The lost records at its address must still be there.
    pub(super) fn update_reuse(
        &mut self,
        context: &Context,
        key: &RegistrationKey,
        change: Change,
        was_listed: bool,
    ) {
        if change != Change::Orphaned {
            self.reuse.held.remove(key);
        } else if let Some(entry) = self.registrations.get(key) {
            self.reuse.note_held(context, (key, entry));
        }
        if !was_listed
            && matches!(change, Change::Written | Change::Orphaned)
            && let Some(newcomer) = self.newcomer(context, key)
        {
            self.displace_lost(context, &newcomer);
            if change == Change::Written {
                self.admit(context, newcomer);
            }
        }
    }

    /// Follows a persistent instance that is new to its service. Its entry in the log has no time,
    /// so it counts as recent only if this node had no reason to lag.
    pub(crate) fn note_persistent(
        &mut self,
        context: &Context,
        service: ServiceRef,
        address: Arc<InstanceAddress>,
        source: Source,
    ) {
        let is_recent = source == Source::Log
            && context
                .time
                .settled_before(AGE_MAX)
                .is_some_and(|since| context.silences.has_majority_since(since));
        let client = Arc::new(ClientId::Address { ip: address.ip.clone(), port: address.port });
        let after_all_known = HybridTime(self.clock().last().0 + 1);
        let newcomer = Newcomer {
            key: RegistrationKey { service, address, client },
            at: context.time.activity().instant,
            since: Incarnation { at: after_all_known, node: context.nodes.this },
            age: if is_recent { Duration::ZERO } else { AGE_MAX },
        };
        self.displace_lost(context, &newcomer);
        self.admit(context, newcomer);
    }

    /// Lets a live newcomer displace holds, and the records that are missed later.
    fn admit(&mut self, context: &Context, newcomer: Newcomer) {
        // The end of a hold reaches all nodes, so it needs news that is up to date.
        if newcomer.is_recent() {
            self.displace_held(context, &newcomer);
        }
        self.reuse.remember(place(&newcomer.key), newcomer);
    }

    /// `None` if the service knows the address, or the connection was a newcomer there already.
    fn newcomer(&mut self, context: &Context, key: &RegistrationKey) -> Option<Newcomer> {
        if self.reuse.newcomers.get(&place(key)).is_some_and(|it| it.has_connection_of(key))
            || self.reuse.just_deleted.iter().any(|it| it.is_at(&key.service, &key.address))
            || self.lost.all_at(&key.service, &key.address).next().is_some()
        {
            return None;
        }
        let mut there = self.at_address(&key.service, &key.address).filter(|(_, it)| it.listed());
        let (Some((_, entry)), None) = (there.next(), there.next()) else { return None };
        let (at, since) = (context.time.activity().instant, entry.version.incarnation);
        drop(there);
        Some(Newcomer { key: key.clone(), at, since, age: self.age_of(since) })
    }

    fn displace_lost(&mut self, context: &Context, newcomer: &Newcomer) {
        let (key, soon) = (&newcomer.key, context.time.instant().after(STARTUP_TIME));
        for (other, record) in self.lost.at_endpoint(endpoint(key)) {
            if newcomer.displaces((other, &record.entry)) {
                let is_foreign = other.service.namespace != key.service.namespace;
                let stays_held = is_foreign && record.listing.scope == Scope::Held;
                let at = if stays_held { record.listing.until } else { soon };
                self.reuse.displaced.insert(at, (other, &record.entry));
            }
        }
    }

    fn displace_held(&mut self, context: &Context, newcomer: &Newcomer) {
        let (key, soon) = (&newcomer.key, context.time.instant().after(STARTUP_TIME));
        for other in self.reuse.held.at(endpoint(key)) {
            if other.service.namespace == key.service.namespace
                && let Some(entry) = self.registrations.get(other)
                && newcomer.displaces((other, entry))
                // Two registrations that were live together belong to one process.
                && newcomer.age <= newcomer.at.since(entry.last_seen)
            {
                self.reuse.displaced.insert(soon, (other, entry));
            }
        }
    }

    /// Ends the displaced records that are due, as far as the budget allows.
    pub(crate) fn end_displaced(&mut self, context: &mut Context) {
        while context.budget.has_room()
            && let Some((key, version)) = self.reuse.displaced.pop_due(context.time.instant())
        {
            context.budget.spend(1);
            if let Some((_, lost)) =
                self.lost.get(&key).filter(|(_, it)| it.entry.version == version)
            {
                // Only the last owner knows when the client was heard, so it tells the other nodes.
                let was_owner = version.incarnation.node == context.nodes.this
                    && matches!(lost.loss.cause, Cause::Closed | Cause::NoBeats);
                self.lost.remove(context, &key);
                if was_owner {
                    self.delete(context, key, Reason::Replaced);
                }
            } else if let Some(entry) =
                self.registrations.get(&key).filter(|it| it.version == version)
                && self.listing_of(context, (&key, entry)).is_some()
            {
                context.instance_event(Kind::Expired, &key.service, &key.address);
                self.delete(context, key, Reason::Replaced);
            }
        }
    }
}
