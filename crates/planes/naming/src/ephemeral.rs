//! Ephemeral instances: the registrations of clients, and their removal.
//!
//! `distro::Distro` stores and replicates the registrations. This module writes the registrations
//! of this node's clients. It also tracks these clients: connections, and HTTP clients with their
//! beats.

mod beat;
mod closed;
mod connection;
mod healing;
mod index;
pub(crate) mod key;
mod lost;
mod preserved;
mod register;
pub(crate) mod registration;
mod reuse;
mod shared_text;

pub(crate) use beat::{beat_interval, default_beat_interval};

use crate::{
    ClientId, Instance, InstanceAddress, ServiceKey, Size,
    content::PersistentContent,
    context::Context,
    peers::PeerBody,
    preservation::{
        deletions::Deletions,
        fallbacks::Fallbacks,
        listing::{Scope, reconnect_time},
        overdue::Overdue,
    },
    service_ref::ServiceRef,
};
use base::{ConnectionId, Duration, HybridClock, HybridTime, Instant, NodeId, Now};
use closed::ClosedConnections;
use connection::Connection;
use distro::{Change, Distro, Entry, Incarnation, Input, Output, Record, RecordState};
use healing::Healing;
use index::{ClientIndex, Counted};
use journal::Kind;
use key::RegistrationKey;
use registration::Registration;
use reuse::Newcomers;
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

/// A registration with its key.
pub(crate) type KeyedEntry<'a> = (&'a RegistrationKey, &'a Entry<Registration>);

/// Registrations of all nodes, and the clients of this node.
#[derive(Debug)]
pub(crate) struct Ephemeral {
    registrations: Distro<RegistrationKey, Registration>,
    by_client: ClientIndex,
    connections: BTreeMap<ConnectionId, Connection>,
    closed: ClosedConnections,
    fallbacks: Fallbacks,
    deletions: Deletions,
    healing: Healing,
    overdue: Overdue,
    newcomers: Newcomers,
    /// Times at which the beats of instances are checked, on the activity clock.
    beat_checks: BTreeSet<(Instant, RegistrationKey)>,
    /// The forwarded request that this node is executing for a peer.
    forwarded: Option<ForwardedWrites>,
}

/// Writes of a forwarded request.
#[derive(Debug)]
struct ForwardedWrites {
    /// Time of the request on the clock of the forwarding node.
    at: HybridTime,
    /// Registrations that the request has changed.
    changed: Vec<RegistrationKey>,
}

impl Ephemeral {
    pub(crate) fn new(now: Now, node: NodeId, clock: HybridClock) -> Self {
        let listed_time = |value: &Registration| reconnect_time(value.is_slow);
        Self {
            registrations: Distro::new(now, node, clock).with_orphan_listed_time(listed_time),
            by_client: ClientIndex::default(),
            connections: BTreeMap::new(),
            closed: ClosedConnections::default(),
            fallbacks: Fallbacks::default(),
            deletions: Deletions::default(),
            healing: Healing::default(),
            overdue: Overdue::default(),
            newcomers: Newcomers::default(),
            beat_checks: BTreeSet::new(),
            forwarded: None,
        }
    }

    /// The registrations of all nodes, for reading.
    pub(crate) fn registrations(&self) -> &Distro<RegistrationKey, Registration> {
        &self.registrations
    }

    /// Registrations in the order of their clients.
    pub(crate) fn by_client(&self) -> &ClientIndex {
        &self.by_client
    }

    /// The hybrid clock that issues the versions of registrations and views.
    pub(crate) fn clock(&mut self) -> &mut HybridClock {
        self.registrations.clock()
    }

    /// Time of the next `wake`.
    pub(crate) fn deadline(&self, context: &Context) -> Option<Instant> {
        let now = context.time.instant();
        let on_activity_clock = [
            self.beat_checks.first().map(|(at, _)| *at),
            self.registrations.deadline(),
            self.closed.deadline(context.time.activity().instant),
            self.overdue.deadline(),
            self.reuse_deadline(context),
        ];
        let next = on_activity_clock.into_iter().flatten().min();
        let next = next.map(|at| context.time.on_real_clock(at));
        let report = self.has_losses_to_report().then(|| context.mass_loss.next_report().max(now));
        [next, self.fallbacks.deadline(now), self.healing.deadline(now), report]
            .into_iter()
            .flatten()
            .min()
    }

    /// Begins a request that a peer has forwarded. Until `end_forwarded`, writes carry `at`, the
    /// time of the request on the peer's clock.
    pub(crate) fn begin_forwarded(&mut self, at: HybridTime) {
        self.forwarded = Some(ForwardedWrites { at, changed: Vec::new() });
    }

    /// Ends a forwarded request, and returns the changed registrations.
    pub(crate) fn end_forwarded(&mut self) -> Vec<RegistrationKey> {
        self.forwarded.take().map_or_else(Vec::new, |forwarded| forwarded.changed)
    }

    /// Passes an input to Distro and processes the registrations that it changes.
    pub(crate) fn step(
        &mut self,
        context: &mut Context,
        input: Input<RegistrationKey, Registration>,
    ) {
        context.work_done += 1;
        let is_from_peer = matches!(input, Input::Received { .. } | Input::Merge { .. });
        self.registrations.step(context.time.activity(), input);
        let mut superseded = Vec::new();
        let mut deregistered = Vec::new();
        while let Some(output) = self.registrations.poll() {
            match output {
                Output::Changed { key, change } => {
                    if is_from_peer && change == Change::Written {
                        // For a connection of this node, Distro has rejected a deletion.
                        self.closed.dispute(context, &key);
                    }
                    superseded.extend(self.changed(context, &key, change));
                    context.registration_changed(key);
                }
                Output::Tombstone { key, version, .. }
                    if is_from_peer && self.has_later_fallback(&key, version) => {}
                Output::Tombstone { key, version, former } => {
                    self.deleted(context, &key, version, former);
                    if is_from_peer {
                        self.follow_deregistration(context, &key, version);
                        deregistered.extend(self.closed_ended_by(&key, version));
                    }
                }
                Output::Send { to, message } => context.send(to, PeerBody::Registrations(message)),
                Output::Malformed { from, why } => context.invalid_message(from, why),
            }
        }
        for key in deregistered {
            self.remove(context, key, Kind::Deregistered);
        }
        for key in superseded {
            self.remove(context, key, Kind::Adopted);
        }
    }

    /// Follows a change of a record. Returns the registrations that have turned out to be
    /// superseded.
    fn changed(
        &mut self,
        context: &mut Context,
        key: &RegistrationKey,
        change: Change,
    ) -> Vec<RegistrationKey> {
        if let Some(forwarded) = &mut self.forwarded {
            forwarded.changed.push(key.clone());
        }
        let former = self.update_index(key);
        if change == Change::Written && former.is_none() {
            self.note_newcomer(context, key);
        }
        self.update_fallbacks(context, key, change, former.is_some_and(|it| it.is_listed));
        match change {
            Change::Written => return self.closed_superseded_by(key),
            Change::Orphaned => {
                context.instance_event(Kind::Orphaned, &key.service, &key.address);
                if self.is_superseded(key) {
                    return vec![key.clone()];
                }
            }
            Change::Hidden => {
                context.instance_event(Kind::OrphanHidden, &key.service, &key.address)
            }
            Change::Deleted | Change::Dropped => self.closed.forget_dispute(key),
            Change::Reclaimed => {}
        }
        Vec::new()
    }

    /// Whether a live registration at the same address is newer than this one. An older one may be
    /// outdated: the same client may have made it before it moved to another node.
    fn is_superseded(&self, key: &RegistrationKey) -> bool {
        self.has_successor(key, self.registrations.get(key).map(|entry| entry.version.incarnation))
    }

    fn has_successor(&self, key: &RegistrationKey, since: Option<Incarnation>) -> bool {
        self.at_address(&key.service, &key.address).any(|(_, entry)| {
            entry.state == RecordState::Living && Some(entry.version.incarnation) > since
        })
    }

    /// Takes over a registration from a stopping node. `silent` is the time since the last sign of
    /// life of the client.
    pub(crate) fn take_over(
        &mut self,
        context: &mut Context,
        from: NodeId,
        mut record: Record<RegistrationKey, Registration>,
        silent: Duration,
    ) {
        if let Some(value) = &mut record.value {
            context.pool.share(Arc::make_mut(&mut value.instance));
        }
        let key = record.key.clone();
        self.step(context, Input::Merge { from, record });
        let Some(entry) = self.registrations.get(&key) else { return };
        let is_its_own = entry.version.incarnation.node == from && entry.listed();
        let has_beats = matches!(*key.client, ClientId::Address { .. });
        if context.nodes.is_leaving || !is_its_own || !has_beats {
            return;
        }
        let now = context.time.activity().instant.as_nanos();
        let silent = u64::try_from(silent.as_nanos()).unwrap_or(u64::MAX);
        let last_seen = Instant::from_nanos(now.saturating_sub(silent));
        context.instance_event(Kind::Adopted, &key.service, &key.address);
        self.step(context, Input::TakeOver { key: key.clone(), last_seen });
        self.watch_beats(context, key);
    }

    /// Deletes a registration, which another node may own, and adds the event `kind` to the
    /// journal.
    fn remove(&mut self, context: &mut Context, key: RegistrationKey, kind: Kind) {
        let is_adopted = kind == Kind::Adopted;
        if is_adopted {
            self.closed.count_arrival(context.time.activity().instant, &key.client);
        }
        let is_requested = matches!(kind, Kind::Deregistered);
        let has_reconnected = is_adopted && matches!(*key.client, ClientId::Connection(_));
        context.instance_event(kind, &key.service, &key.address);
        let input = if is_requested || self.forwarded.is_some() {
            self.requested(key, None)
        } else if has_reconnected && context.absences.is_cut_off() {
            // This node will ask the client to move on, so a returning peer may find no successor.
            Input::Expire { key, why: distro::Expiry::Moved }
        } else if is_adopted && let Some(at) = self.http_replaced_at(context, &key) {
            Input::ForwardedDelete { key, at }
        } else {
            Input::Delete { key }
        };
        self.step(context, input);
    }

    /// The input for a change that a client has requested; without a value, a deletion.
    ///
    /// An HTTP client may have been served by another node since this one became the owner, and the
    /// record from there may not have arrived. So each of its changes gets an incarnation with the
    /// time of the request. The records of a connection are written by one node only.
    fn requested(
        &self,
        key: RegistrationKey,
        value: Option<Registration>,
    ) -> Input<RegistrationKey, Registration> {
        let forwarded_at = self.forwarded.as_ref().map(|forwarded| forwarded.at);
        match (forwarded_at, &*key.client, value) {
            (Some(at), _, Some(value)) => Input::ForwardedWrite { key, value, at },
            (Some(at), _, None) => Input::ForwardedDelete { key, at },
            (None, ClientId::Address { .. }, Some(value)) => Input::Claim { key, value },
            (None, ClientId::Address { .. }, None) => Input::Revoke { key },
            (None, ClientId::Connection(_), Some(value)) => Input::Write { key, value },
            (None, ClientId::Connection(_), None) => Input::Delete { key },
        }
    }

    /// Gives the client's registrations in the service an incarnation of time `at`, if this node
    /// owns them with an older one.
    pub(crate) fn renew(
        &mut self,
        context: &mut Context,
        client: &Arc<ClientId>,
        service: &ServiceRef,
        at: HybridTime,
    ) {
        for key in self.by_client.registrations_in(client, service) {
            let owned = self.registrations.get(&key).filter(|entry| self.registrations.owns(entry));
            if let Some(value) = owned.map(|entry| entry.value.clone()) {
                self.step(context, Input::ForwardedWrite { key, value, at });
            }
        }
    }

    /// Returns how the registration was counted before.
    fn update_index(&mut self, key: &RegistrationKey) -> Option<Counted> {
        let counted = self.registrations.get(key).map(|entry| Counted {
            bytes: quota_bytes(&key.service, &entry.value.instance).try_into().unwrap_or(u32::MAX),
            is_listed: entry.listed(),
            is_owned: self.registrations.owns(entry),
        });
        let exists = counted.is_some();
        let former = self.by_client.update(key, counted);
        if former.is_some() != exists
            && let ClientId::Connection(id) = &*key.client
            && let Some(connection) = self.connections.get_mut(id)
        {
            connection.registrations_count =
                connection.registrations_count + usize::from(exists) - usize::from(!exists);
        }
        former
    }

    /// All registrations at one address of a service, including hidden ones.
    pub(crate) fn at_address(
        &self,
        service: &ServiceRef,
        address: &Arc<InstanceAddress>,
    ) -> impl Iterator<Item = (&RegistrationKey, &Entry<Registration>)> {
        let first = RegistrationKey::first_at(service.clone(), address.clone());
        self.registrations.from(&first).take_while(move |(key, _)| key.is_at(service, address))
    }

    /// The registration that is shown at an address.
    pub(crate) fn shown_at(
        &self,
        service: &ServiceRef,
        address: &Arc<InstanceAddress>,
    ) -> Option<&Entry<Registration>> {
        let listed = shown(self.at_address(service, address)).map(|(_, entry)| entry);
        listed.or_else(|| self.fallbacks.listed_at(service, address).map(|it| &it.entry))
    }

    /// Listed instances of a service, as their clients registered them.
    pub(crate) fn list(
        &self,
        persistent: PersistentContent<'_>,
        service: &ServiceRef,
    ) -> Vec<Arc<Instance>> {
        let needed = self.clusters_in_need(persistent, service);
        let fallbacks = self
            .fallbacks
            .in_service(service, InstanceAddress::first())
            .filter_map(|(key, _)| self.fallbacks.at(service, &key.address))
            .filter(|(key, it)| {
                it.listing.scope == Scope::Held || needed.contains(&key.address.cluster_name)
            })
            .map(|(key, it)| (key, &it.entry));
        let listed = self.shown_from(service, InstanceAddress::first()).filter_map(|(_, it)| it);
        let all: BTreeMap<_, _> =
            fallbacks.chain(listed).map(|(key, entry)| (&key.address, entry)).collect();
        all.into_values().map(|entry| entry.value.instance.clone()).collect()
    }

    /// The addresses with registrations in a service, from `first` on, each with the registration
    /// that is shown there.
    pub(crate) fn shown_from(
        &self,
        service: &ServiceRef,
        first: Arc<InstanceAddress>,
    ) -> impl Iterator<Item = (Arc<InstanceAddress>, Option<KeyedEntry<'_>>)> {
        let mut in_service =
            self.in_service_from(RegistrationKey::first_at(service.clone(), first)).peekable();
        std::iter::from_fn(move || {
            let address = in_service.peek()?.0.address.clone();
            let same_address =
                std::iter::from_fn(|| in_service.next_if(|(key, _)| key.address == address));
            let shown = shown(same_address);
            Some((address, shown))
        })
    }

    /// The registrations of a service from a key on, including hidden ones.
    pub(crate) fn in_service_from(
        &self,
        first: RegistrationKey,
    ) -> impl Iterator<Item = KeyedEntry<'_>> {
        self.registrations.from(&first).take_while(move |(key, _)| key.is_of(&first.service))
    }

    /// Finds the registration that a client refers to. An HTTP client has one per service, so its
    /// cluster name need not match.
    pub(crate) fn find(
        &self,
        key: &RegistrationKey,
    ) -> Option<(&RegistrationKey, &Entry<Registration>)> {
        // Returns the stored key, so that its texts are shared.
        let found = self.registrations.from(key).next().filter(|(known, _)| *known == key);
        found.or_else(|| match &*key.client {
            ClientId::Connection(_) => None,
            ClientId::Address { .. } => {
                let known = self.by_client.in_service(&key.client, &key.service).next()?;
                self.registrations.from(&known.clone().into()).next()
            }
        })
    }

    /// Number of instances that this node's open connections have registered, from the counters of
    /// the connections.
    #[cfg(test)]
    pub(crate) fn registrations_of_connections(&self) -> usize {
        self.connections.values().map(|connection| connection.registrations_count).sum()
    }
}

/// Size of a registration, as it counts against the quota of its namespace.
pub(crate) fn quota_bytes(service: &ServiceKey, instance: &Instance) -> u64 {
    service.size() + instance.size()
}

/// Selects the registration that is shown at an address: the listed one whose ownership period
/// ([`distro::Incarnation`]) began last.
fn shown<'a>(registrations: impl Iterator<Item = KeyedEntry<'a>>) -> Option<KeyedEntry<'a>> {
    let listed = registrations.filter(|(_, entry)| entry.listed());
    listed.max_by_key(|(_, entry)| entry.version.incarnation)
}
