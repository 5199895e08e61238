//! Fallbacks: local copies of registrations whose hold has ended while a peer is still silent.

use crate::{
    ClientId, InstanceAddress, Registration, RegistrationKey,
    context::Context,
    ephemeral::{KeyedEntry, quota_bytes},
    service_ref::ServiceRef,
};
use base::{Instant, NodeId};
use distro::{Entry, Incarnation};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

/// Namespace, IP address and port: one listening process, in whichever service.
type Endpoint = (Arc<str>, Arc<str>, u16);

fn endpoint(key: &RegistrationKey) -> Endpoint {
    (key.service.namespace.clone(), key.address.ip.clone(), key.address.port)
}

#[derive(Debug)]
struct Fallback {
    entry: Entry<Registration>,
    /// Its owner, if that is silent. The fallback then ends with this silence, and otherwise with the last one.
    silent_owner: Option<NodeId>,
    since: Instant,
}

impl Fallback {
    fn has_ended(&self, context: &Context) -> bool {
        let absences = &context.absences;
        let is_needed =
            self.silent_owner.map_or(absences.is_preserving(), |it| absences.is_silent(it));
        !is_needed || context.time.instant().since(self.since) >= context.settings.silence_limit
    }
}

/// The fallbacks of one service and cluster name. They are listed together.
#[derive(Debug, Default)]
struct Group {
    len: usize,
    is_listed: bool,
}

/// All fallbacks. They have the same limits of number and size as the ephemeral instances; further ones are not kept.
#[derive(Debug, Default)]
pub(crate) struct Fallbacks {
    records: BTreeMap<RegistrationKey, Fallback>,
    bytes: u64,
    groups: BTreeMap<ServiceRef, BTreeMap<Arc<str>, Group>>,
    by_endpoint: BTreeMap<Endpoint, BTreeSet<RegistrationKey>>,
    /// The newest registration at each endpoint since preservation began. A new process may have got the address of a
    /// dead one, and must not receive its calls.
    successors: BTreeMap<Endpoint, (Incarnation, Arc<ClientId>)>,
    /// While a partition heals, listed fallbacks stay listed. The first records of the other side would otherwise displace
    /// the live instances whose records are still on their way.
    is_healing: bool,
    /// The next key to check while ended fallbacks are being removed.
    review_from: Option<RegistrationKey>,
}

impl Fallbacks {
    /// Keeps a registration, unless no peer is silent or another client has taken its endpoint.
    pub(crate) fn insert(
        &mut self,
        context: &mut Context,
        key: &RegistrationKey,
        entry: Entry<Registration>,
    ) {
        self.remove(context, key);
        let bytes = self.bytes + quota_bytes(&key.service, &entry.value.instance);
        let is_full = self.records.len() >= context.settings.instances_max
            || bytes > context.settings.instances_bytes_max as u64;
        if is_full || !context.absences.is_preserving() || self.is_superseded(key, &entry) {
            return;
        }
        self.bytes = bytes;
        let groups = self.groups.entry(key.service.clone()).or_default();
        groups.entry(key.address.cluster_name.clone()).or_default().len += 1;
        self.by_endpoint.entry(endpoint(key)).or_default().insert(key.clone());
        // The heartbeats of an HTTP client can arrive at any silent node.
        let owner = distro::Key::connected_node(key);
        let silent_owner = owner.filter(|owner| context.absences.is_silent(*owner));
        self.records
            .insert(key.clone(), Fallback { entry, silent_owner, since: context.time.instant() });
        context.registration_changed(key.clone());
    }

    pub(crate) fn remove(&mut self, context: &mut Context, key: &RegistrationKey) {
        const INDEXED: &str = "each fallback is in both indexes";
        let Some(Fallback { entry, .. }) = self.records.remove(key) else { return };
        self.bytes -= quota_bytes(&key.service, &entry.value.instance);
        let groups = self.groups.get_mut(&key.service).expect(INDEXED);
        let group = groups.get_mut(&key.address.cluster_name).expect(INDEXED);
        group.len -= 1;
        if group.len == 0 {
            groups.remove(&key.address.cluster_name);
        }
        if groups.is_empty() {
            self.groups.remove(&key.service);
        }
        let neighbors = self.by_endpoint.get_mut(&endpoint(key)).expect(INDEXED);
        neighbors.remove(key);
        if neighbors.is_empty() {
            self.by_endpoint.remove(&endpoint(key));
        }
        context.registration_changed(key.clone());
    }

    /// Notes a registration with a live owner. It ends the fallbacks of earlier clients at its endpoint.
    pub(crate) fn supersede(
        &mut self,
        context: &mut Context,
        key: &RegistrationKey,
        since: Incarnation,
    ) {
        let endpoint = endpoint(key);
        let is_newest = match self.successors.get(&endpoint) {
            Some((known, _)) => *known < since,
            None => self.successors.len() < context.settings.instances_max,
        };
        if is_newest {
            self.successors.insert(endpoint.clone(), (since, key.client.clone()));
        }
        for other in self.by_endpoint.get(&endpoint).cloned().unwrap_or_default() {
            if other.client != key.client && self.records[&other].entry.version.incarnation < since
            {
                self.remove(context, &other);
            }
        }
    }

    fn is_superseded(&self, key: &RegistrationKey, entry: &Entry<Registration>) -> bool {
        let successor = self.successors.get(&endpoint(key));
        successor.is_some_and(|(since, client)| {
            *client != key.client && *since > entry.version.incarnation
        })
    }

    /// Begins to remove the fallbacks whose silence has ended.
    pub(crate) fn begin_review(&mut self, context: &mut Context) {
        if self.is_healing && !context.absences.is_healing() {
            for service in self.groups.keys() {
                context.changes_of(service.clone());
            }
        }
        self.is_healing = context.absences.is_healing();
        self.review_from = self.records.keys().next().cloned();
        if !context.absences.is_preserving() {
            self.successors.clear();
        }
    }

    pub(crate) fn is_reviewing(&self) -> bool {
        self.review_from.is_some()
    }

    /// Continues the review, as far as the budget allows.
    pub(crate) fn continue_review(&mut self, context: &mut Context) {
        while context.budget.has_room()
            && let Some(first) = self.review_from.take()
        {
            context.budget.spend(1);
            let mut rest = self.records.range(first..);
            let ended =
                rest.next().filter(|(_, it)| it.has_ended(context)).map(|(key, _)| key.clone());
            self.review_from = rest.next().map(|(key, _)| key.clone());
            if let Some(key) = ended {
                self.remove(context, &key);
            }
        }
    }

    /// The services that have fallbacks.
    pub(crate) fn services(&self) -> impl Iterator<Item = &ServiceRef> {
        self.groups.keys()
    }

    /// The cluster names of a service that have fallbacks.
    pub(crate) fn cluster_names(&self, service: &ServiceRef) -> BTreeSet<Arc<str>> {
        self.groups.get(service).into_iter().flat_map(BTreeMap::keys).cloned().collect()
    }

    /// The cluster names of a service whose fallbacks must stay listed, whichever other instances there are.
    pub(crate) fn pinned_names(&self, service: &ServiceRef) -> impl Iterator<Item = Arc<str>> {
        let groups = self.groups.get(service).into_iter().flatten();
        groups.filter(|(_, group)| self.is_healing && group.is_listed).map(|(name, _)| name.clone())
    }

    /// Lists the fallbacks of exactly these cluster names of a service. Returns the addresses that may have changed.
    pub(crate) fn list_only(
        &mut self,
        service: &ServiceRef,
        needed: &BTreeSet<Arc<str>>,
    ) -> Vec<Arc<InstanceAddress>> {
        let mut has_changed = false;
        for (name, group) in self.groups.get_mut(service).into_iter().flatten() {
            has_changed |= group.is_listed != needed.contains(name);
            group.is_listed = needed.contains(name);
        }
        if !has_changed {
            return Vec::new();
        }
        self.of_service(service).map(|(key, _)| key.address.clone()).collect()
    }

    pub(crate) fn of_service(&self, service: &ServiceRef) -> impl Iterator<Item = KeyedEntry<'_>> {
        self.in_service_from(RegistrationKey::first_of(service.clone()))
    }

    /// The newest fallback at an address, whether it is listed or not.
    pub(crate) fn at(
        &self,
        service: &ServiceRef,
        address: &Arc<InstanceAddress>,
    ) -> Option<KeyedEntry<'_>> {
        let rest =
            self.in_service_from(RegistrationKey::first_at(service.clone(), address.clone()));
        rest.take_while(|(key, _)| key.address == *address).max_by_key(|(_, entry)| entry.version)
    }

    pub(crate) fn listed_at(
        &self,
        service: &ServiceRef,
        address: &Arc<InstanceAddress>,
    ) -> Option<KeyedEntry<'_>> {
        let group = self.groups.get(service)?.get(&address.cluster_name)?;
        self.at(service, address).filter(|_| group.is_listed)
    }

    /// The fallbacks of a service from a key on.
    pub(crate) fn in_service_from(
        &self,
        first: RegistrationKey,
    ) -> impl Iterator<Item = KeyedEntry<'_>> {
        let service = first.service.clone();
        let rest = self.records.range(first..).map(|(key, fallback)| (key, &fallback.entry));
        rest.take_while(move |(key, _)| key.is_of(&service))
    }
}
