//! Moves registrations between Distro and the fallbacks. [`crate::preservation`] has the rules.

use super::{Ephemeral, beat::beat_interval, key::RegistrationKey, shown};
use crate::{
    ClientId, InstanceAddress, Preserved, Registration,
    content::PersistentContent,
    context::Context,
    preservation::{deletions::Deletions, fallbacks::Fallbacks},
    service_ref::ServiceRef,
};
use distro::{Change, Entry, Holds, Input, Record, RecordState, Version};
use journal::Kind;
use std::{collections::BTreeSet, sync::Arc};

impl Ephemeral {
    pub(crate) fn fallbacks(&self) -> &Fallbacks {
        &self.fallbacks
    }

    pub(crate) fn deletions(&self) -> &Deletions {
        &self.deletions
    }

    pub(crate) fn absences_changed(&mut self, context: &mut Context) {
        let now = context.time.activity().instant;
        let silences = context.absences.all_silences(context.time.instant());
        let ends = silences.map(|silence| (silence.node, now.after(silence.hold_left))).collect();
        let holds = Holds { time: context.settings.hold_time, ends };
        if holds.ends.is_empty() {
            self.deletions.clear();
        }
        self.step(context, Input::Hold(holds));
        self.fallbacks.begin_review(context);
    }

    pub(crate) fn remove_ended_fallbacks(&mut self, context: &mut Context) {
        self.fallbacks.continue_review(context);
    }

    /// Follows a change of a record. It must be called before the index of clients is updated.
    pub(super) fn update_fallbacks(
        &mut self,
        context: &mut Context,
        key: &RegistrationKey,
        change: Change,
    ) {
        if !context.absences.is_preserving() {
            return;
        }
        let Some(entry) = self.registrations.get(key) else { return };
        let since = entry.version.incarnation;
        match change {
            Change::Hidden
                if self.by_client.is_listed(key) || context.absences.is_silent(since.node) =>
            {
                self.fallbacks.insert(context, key, entry.clone());
            }
            Change::Written => {
                self.fallbacks.remove(context, key);
                self.fallbacks.supersede(context, key, since);
            }
            Change::Orphaned | Change::Reclaimed => self.fallbacks.remove(context, key),
            Change::Hidden | Change::Deleted | Change::Dropped => {}
        }
    }

    /// Follows a deletion while a peer is silent. Missing heartbeats are no evidence then, but every other reason is.
    pub(super) fn deleted_during_silence(
        &mut self,
        context: &mut Context,
        key: &RegistrationKey,
        deletion: Version,
        former: Option<Entry<Registration>>,
    ) {
        // A deletion that an HTTP client has requested begins a new incarnation, see `Self::requested`.
        let is_expiry = matches!(*key.client, ClientId::Address { .. }) && deletion.seq > 1;
        if !is_expiry {
            self.deletions.push((key.clone(), deletion));
            self.fallbacks.remove(context, key);
        } else if let Some(former) = former.filter(|it| it.listed() && it.value.instance.healthy) {
            self.fallbacks.insert(context, key, Entry { state: RecordState::Hidden, ..former });
        }
    }

    /// Restores a fallback from the warm-start snapshot, unless a peer has sent a state of its record.
    pub(crate) fn restore_fallback(
        &mut self,
        context: &mut Context,
        key: &RegistrationKey,
        version: Version,
        value: Registration,
    ) {
        if self.registrations.state(key).is_none() {
            let last_seen = context.time.activity().instant;
            let entry = Entry { version, value, last_seen, state: RecordState::Hidden };
            self.fallbacks.insert(context, key, entry);
        }
    }

    /// Restores a tombstone from the warm-start snapshot.
    pub(crate) fn restore_deletion(
        &mut self,
        context: &mut Context,
        key: RegistrationKey,
        version: Version,
    ) {
        self.deletions.push((key.clone(), version));
        self.step(context, Input::Restore(Record { key, version, value: None }));
    }

    /// Deletes the fallbacks at a deregistered address. The tombstones remove them from the reachable peers, too.
    pub(super) fn revoke_fallbacks(&mut self, context: &mut Context, at: &RegistrationKey) {
        while let Some((key, _)) = self.fallbacks.at(&at.service, &at.address) {
            let key = key.clone();
            context.instance_event(Kind::Deregistered, &key.service, &key.address);
            self.fallbacks.remove(context, &key);
            if let Some(forwarded) = &mut self.forwarded {
                forwarded.changed.push(key.clone());
            }
            self.step(context, Input::Revoke { key });
        }
    }

    /// Lists or hides the fallbacks of a changed service. Returns the addresses that may have changed.
    pub(crate) fn choose_fallbacks(
        &mut self,
        persistent: PersistentContent<'_>,
        service: &ServiceRef,
    ) -> Vec<Arc<InstanceAddress>> {
        let needed = self.clusters_in_need(persistent, service);
        self.fallbacks.list_only(service, &needed)
    }

    /// The cluster names of a service whose fallbacks must be listed, usually because no other instance takes traffic.
    pub(super) fn clusters_in_need(
        &self,
        persistent: PersistentContent<'_>,
        service: &ServiceRef,
    ) -> BTreeSet<Arc<str>> {
        let mut names = self.fallbacks.cluster_names(service);
        if names.is_empty() {
            return names;
        }
        for (address, shown) in self.shown_from(service, InstanceAddress::first()) {
            let registered = || shown.map(|(_, entry)| entry.value.instance.clone());
            if persistent
                .instance_at(service, &address, registered)
                .is_some_and(|it| it.takes_traffic())
            {
                names.remove(&address.cluster_name);
                if names.is_empty() {
                    break;
                }
            }
        }
        names.extend(self.fallbacks.pinned_names(service));
        names
    }

    /// `None` if the instance at this address is unknown, or is known without preservation.
    pub(crate) fn preserved_at(
        &self,
        context: &Context,
        service: &ServiceRef,
        address: &Arc<InstanceAddress>,
    ) -> Option<Preserved> {
        let silences = context.absences.all_silences(context.time.instant());
        let fallback_left = silences.map(|silence| silence.fallback_left).max()?;
        let Some((key, entry)) = shown(self.at_address(service, address)) else {
            return self.fallbacks.at(service, address).map(|_| Preserved::Fallback(fallback_left));
        };
        let now = context.time.activity().instant;
        let lacks_beats = matches!(*key.client, ClientId::Address { .. })
            && self.registrations.owns(entry)
            && now.since(entry.last_seen)
                > beat_interval(context, &entry.value.instance).saturating_mul(2);
        let until = match entry.state {
            RecordState::Orphan => self.registrations.listed_until(entry),
            _ if lacks_beats => entry.last_seen.after(context.settings.hold_time),
            RecordState::Living | RecordState::Hidden => return None,
        };
        Some(Preserved::Held(until.since(now)))
    }
}
