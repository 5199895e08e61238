//! Ephemeral instances: the registrations of clients, and how long each is listed.
//!
//! A node that stops hearing a client cannot tell whether the client has died or the network has
//! failed. Listing a dead instance costs a caller a retry, but dropping all live ones is an outage.
//! So an instance ends at once only if the network is an unlikely cause:
//!
//! ```text
//!         its node stops, falls silent,
//!         or asks it to move
//!  LIVE ───────────────────────────► HELD      live and held instances are in all lists
//!    │ its connection or               │ the hold ends
//!    │ heartbeats end                  │
//!    └────────────► LOST ◄─────────────┘
//!                    ├── alone ─────────────────────────────────────────► removed
//!                    └── with many others, or in a silence ─► FALLBACK ─► removed
//! ```
//!
//! A registration or a heartbeat makes an instance live again. Five rules decide the rest:
//!
//! 1. A deregistration removes an instance at once ([`register`]).
//! 2. A hold lasts 15 s, or the hold time if the node is silent ([`closed`], [`beat`], and Distro,
//!    which calls a held record without an owner an orphan).
//! 3. A lone loss removes an instance. A mass loss leaves fallbacks, and so does every loss during
//!    a silence and for the hold time after it ([`losses`]).
//! 4. Fallbacks are listed only while their service has no other instance, and end 15 s after it
//!    has a live one ([`preserved`]).
//! 5. A new application at the same address ends a hold or a fallback ([`reuse`], [`occupied`]).
//!    After the hold time, a restart brings an instance back only as a fallback
//!    ([`crate::warm_start`]).
//!
//! `distro::Distro` replicates the registrations. Each node keeps its lost ones to itself.

mod beat;
mod closed;
mod connection;
mod index;
pub(crate) mod key;
mod losses;
mod occupied;
mod preserved;
mod register;
pub(crate) mod registration;
mod reuse;
mod shared_text;

pub(crate) use beat::{beat_interval, default_beat_interval};
pub(crate) use reuse::Source;

use crate::{
    ClientId, Instance, InstanceAddress, ServiceKey, Size,
    context::Context,
    peers::PeerBody,
    preservation::{
        deletions::Deletions, listing::reconnect_time, lost::LostRecords,
        silent_providers::SilentProviders,
    },
    service_ref::ServiceRef,
};
use base::{ConnectionId, Duration, HybridClock, HybridTime, Instant, NodeId, Now};
use closed::ClosedConnections;
use connection::Connection;
use distro::{Change, Distro, Entry, Incarnation, Input, Output, Reason, Record, RecordState};
use index::{ClientIndex, Counted};
use journal::Kind;
use key::RegistrationKey;
use occupied::Occupied;
use registration::Registration;
use reuse::Reuse;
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
    lost: LostRecords,
    deletions: Deletions,
    silent_providers: SilentProviders,
    reuse: Reuse,
    occupied: Occupied,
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
            lost: LostRecords::default(),
            deletions: Deletions::default(),
            silent_providers: SilentProviders::default(),
            reuse: Reuse::default(),
            occupied: Occupied::default(),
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
            self.silent_providers.deadline(),
        ];
        let next = on_activity_clock.into_iter().flatten().min();
        let next = next.map(|at| context.time.on_real_clock(at));
        let report = self.has_losses_to_report().then(|| context.mass_loss.next_report().max(now));
        [
            next,
            self.lost.deadline(now),
            self.reuse.deadline(now),
            self.occupied_deadline(now),
            report,
        ]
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

    fn note_forwarded(&mut self, key: &RegistrationKey) {
        if let Some(forwarded) = &mut self.forwarded {
            forwarded.changed.push(key.clone());
        }
    }

    /// Time since an incarnation began, by the hybrid clock.
    fn age_of(&mut self, incarnation: Incarnation) -> Duration {
        Duration::from_millis(
            self.clock().last().unix_ms().saturating_sub(incarnation.at.unix_ms()),
        )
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
        self.reuse.begin_step(self.registrations.just_deleted());
        let mut superseded = Vec::new();
        let mut deregistered = Vec::new();
        while let Some(output) = self.registrations.poll() {
            match output {
                Output::Changed { key, change } => {
                    superseded.extend(self.changed(context, &key, change));
                    context.registration_changed(key);
                }
                Output::Tombstone { key, deletion, former } => {
                    self.note_forwarded(&key);
                    self.deleted(context, &key, deletion, former);
                    if is_from_peer && deletion.reason == Reason::Deregistered {
                        deregistered.extend(self.moving_before(&key, deletion.version.incarnation));
                    }
                }
                Output::Send { to, message } => context.send(to, PeerBody::Registrations(message)),
                Output::Malformed { from, why } => context.invalid_message(from, why),
            }
        }
        for key in deregistered {
            self.remove(context, key, Reason::Deregistered);
        }
        for key in superseded {
            self.remove(context, key, Reason::Replaced);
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
        self.note_forwarded(key);
        let was_listed = self.update_index(key).is_some_and(|former| former.is_listed);
        self.update_reuse(context, key, change, was_listed);
        self.update_lost(context, key, change, was_listed);
        self.note_occupant(context, key);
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
            Change::Deleted | Change::Dropped | Change::Reclaimed => {}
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

    /// Deletes a registration, which another node may own, and adds an event to the journal.
    fn remove(&mut self, context: &mut Context, key: RegistrationKey, mut reason: Reason) {
        let has_connection = matches!(*key.client, ClientId::Connection(_));
        let kind = match reason {
            Reason::Deregistered => Kind::Deregistered,
            Reason::Replaced => Kind::Adopted,
            Reason::Lost | Reason::Moved if has_connection => Kind::ConnectionLost,
            Reason::Lost | Reason::Moved => Kind::Expired,
        };
        context.instance_event(kind, &key.service, &key.address);
        if reason == Reason::Replaced {
            self.closed.count_arrival(context.time.activity().instant, &key.client);
            // This node will ask the client to move on, so a returning peer may find no successor.
            if has_connection && context.silences.is_cut_off() && self.forwarded.is_none() {
                reason = Reason::Moved;
            }
        }
        self.delete(context, key, reason);
    }

    fn delete(&mut self, context: &mut Context, key: RegistrationKey, reason: Reason) {
        let input = match &self.forwarded {
            Some(forwarded) => Input::ForwardedDelete { key, reason, at: forwarded.at },
            None => Input::Delete { key, reason },
        };
        self.step(context, input);
    }

    /// The input for a write that a client has requested.
    ///
    /// An HTTP client may have been served by another node since this one became the owner, and the
    /// record from there may not have arrived. So each of its changes gets an incarnation with the
    /// time of the request. The records of a connection are written by one node only.
    fn requested(
        &self,
        key: RegistrationKey,
        value: Registration,
    ) -> Input<RegistrationKey, Registration> {
        match (&self.forwarded, &*key.client) {
            (Some(forwarded), _) => Input::ForwardedWrite { key, value, at: forwarded.at },
            (None, ClientId::Address { .. }) => Input::Claim { key, value },
            (None, ClientId::Connection(_)) => Input::Write { key, value },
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

    /// All registrations at one address of a service, including unlisted ones.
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
        listed.or_else(|| self.lost.listed_at(service, address).map(|it| &it.entry))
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

    /// The registrations of a service from a key on, including unlisted ones.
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
