//! Registration and deregistration of ephemeral instances.
//!
//! A batch is registered in one step, so other requests and consensus wait for a large one.

use super::{Ephemeral, key::RegistrationKey, quota_bytes};
use crate::{
    ClientId, Instance, InstanceAddress, Refusal, Registration, Settings, context::Context,
    service_ref::ServiceRef,
};
use distro::{Input, Key, Reason, RecordState};
use journal::Kind;
use plane::Usage;
use std::{collections::BTreeSet, sync::Arc};

/// New registrations of a client in a service. They replace all former ones.
pub(crate) struct Replacement {
    instances: Vec<Instance>,
    /// Address of each instance.
    addresses: Vec<Arc<InstanceAddress>>,
    /// Former registrations at other addresses.
    removed: Vec<RegistrationKey>,
}

impl Ephemeral {
    /// Prepares to replace all registrations of the client in the service, or refuses it.
    pub(crate) fn prepare_replacement(
        &mut self,
        context: &Context,
        client: &Arc<ClientId>,
        service: &ServiceRef,
        instances: Vec<Instance>,
    ) -> Result<Replacement, Refusal> {
        let mut connection = match &**client {
            ClientId::Connection(id) => {
                Some(self.connections.get_mut(id).ok_or(Refusal::UnknownClient)?)
            }
            ClientId::Address { .. } => None,
        };
        let former = match &connection {
            Some(connection) if connection.registrations_count == 0 => Vec::new(),
            Some(_) | None => self.by_client.registrations_in(client, service),
        };
        let position = |address: &InstanceAddress| {
            former.binary_search_by(|key| (*key.address).cmp(address)).ok()
        };
        let addresses: Vec<Arc<InstanceAddress>> = instances
            .iter()
            .map(InstanceAddress::of)
            .map(|address| match position(&address) {
                Some(at) => former[at].address.clone(),
                None => match &mut connection {
                    Some(connection) => connection.shared_address(address),
                    None => Arc::new(address),
                },
            })
            .collect();
        let mut wanted = addresses.clone();
        wanted.sort_unstable();
        wanted.dedup();
        let added = wanted.iter().filter(|address| position(address).is_none()).count();
        if let Some(connection) = connection {
            connection.check_limit(context, added, former.len(), wanted.len())?;
        }
        let new_addresses = wanted.iter().filter(|address| position(address).is_none());
        let mut replaced: Vec<&Instance> = former
            .iter()
            .filter_map(|key| Some(&*self.registrations.get(key)?.value.instance))
            .collect();
        if self.check_quotas(context, service, &instances, &replaced).is_err() {
            // Otherwise the clients of a lost node would be refused because of their own records.
            replaced.extend(new_addresses.filter_map(|address| self.left_at(service, address)));
            self.check_quotas(context, service, &instances, &replaced)?;
        }
        let is_removed = |key: &RegistrationKey| wanted.binary_search(&key.address).is_err();
        let removed = former.into_iter().filter(is_removed).collect();
        Ok(Replacement { instances, addresses, removed })
    }

    /// Checks that the namespace has room for the instances `new` in the place of `replaced`.
    fn check_quotas(
        &self,
        context: &Context,
        service: &ServiceRef,
        new: &[Instance],
        replaced: &[&Instance],
    ) -> Result<(), Refusal> {
        let check = |usage: &Usage, total_max: usize, growth: u64, what| {
            let checked = usage.check(total_max as u64, [(&*service.namespace, 0, growth)]);
            checked.map_err(|quota| Refusal::Full { what, limit: quota as usize })
        };
        let Settings { instances_max, instances_bytes_max, .. } = context.settings;
        let added = new.len().saturating_sub(replaced.len()) as u64;
        check(&self.by_client.usage, instances_max, added, "ephemeral instances")?;
        let before: u64 = replaced.iter().map(|it| quota_bytes(service, it)).sum();
        let after: u64 = new.iter().map(|it| quota_bytes(service, it)).sum();
        let growth = after.saturating_sub(before);
        check(&self.by_client.bytes, instances_bytes_max, growth, "bytes of ephemeral instances")
    }

    /// The only listed instance at an address, if its client is not connected here. A second one
    /// usually replaces it. If not, a namespace still has at most twice its quota.
    fn left_at(&self, service: &ServiceRef, address: &Arc<InstanceAddress>) -> Option<&Instance> {
        let mut there = self.at_address(service, address).filter(|(_, it)| it.listed());
        let (key, entry) = there.next()?;
        let is_left = !self.registrations.owns(entry) || self.is_closed_here(key, entry);
        (is_left && there.next().is_none()).then_some(&*entry.value.instance)
    }

    pub(crate) fn replace(
        &mut self,
        context: &mut Context,
        client: &Arc<ClientId>,
        service: &ServiceRef,
        Replacement { instances, addresses, removed }: Replacement,
    ) {
        let changes_addresses = !removed.is_empty() && !instances.is_empty();
        for key in removed {
            self.remove_predecessors(context, &key, Reason::Deregistered);
            self.remove(context, key, Reason::Deregistered);
        }
        for (instance, address) in instances.into_iter().zip(addresses) {
            let (service, client) = (service.clone(), client.clone());
            self.register(context, RegistrationKey { service, address, client }, instance);
        }
        if changes_addresses {
            // The deletions may have left already. Peers must not list an empty service while the
            // new addresses wait for the next delta.
            self.step(context, Input::Flush);
        }
        if let ClientId::Connection(id) = **client {
            self.record_activity(context, id);
        }
    }

    /// Removes a registration. Nacos ignores the cluster name here, so applications often leave it
    /// out. So it only selects among several registrations of the client at one IP address and
    /// port.
    pub(crate) fn deregister(&mut self, context: &mut Context, key: &RegistrationKey) {
        if self.find(key).is_none() {
            for address in self.under_other_cluster_names(key) {
                self.deregister_exactly(context, &RegistrationKey { address, ..key.clone() });
            }
        }
        self.deregister_exactly(context, key);
    }

    /// The known addresses of a service that differ from this key's only by their cluster name.
    fn under_other_cluster_names(&self, key: &RegistrationKey) -> BTreeSet<Arc<InstanceAddress>> {
        let InstanceAddress { ip, port, cluster_name: _ } = &*key.address;
        let first = InstanceAddress { ip: ip.clone(), port: *port, cluster_name: "".into() };
        let first = RegistrationKey::first_at(key.service.clone(), Arc::new(first));
        let is_there = |other: &&RegistrationKey| {
            other.is_of(&key.service) && other.address.ip == *ip && other.address.port == *port
        };
        let registered = self.registrations.from(&first).map(|(other, _)| other);
        let preserved = self.lost.from(&first).map(|(other, _)| other);
        let found = registered.take_while(is_there).chain(preserved.take_while(is_there));
        let found = found.map(|other| other.address.clone());
        found.filter(|other| *other != key.address).collect()
    }

    fn deregister_exactly(&mut self, context: &mut Context, key: &RegistrationKey) {
        self.remove_predecessors(context, key, Reason::Deregistered);
        let known = self.find(key).map(|(known, _)| known.clone());
        if known.as_ref() != Some(key) {
            if self.lost.at(&key.service, &key.address).is_some() {
                context.instance_event(Kind::Deregistered, &key.service, &key.address);
            }
            // Other nodes may have a registration or a fallback here that this one does not know.
            self.delete(context, key.clone(), Reason::Deregistered);
        }
        if let Some(known) = known {
            self.remove(context, known, Reason::Deregistered);
        }
        // A client has a new id after it reconnects, and may deregister without having registered
        // again.
        self.remove_held(context, key, Reason::Deregistered);
    }

    /// Registers one instance, independent of the client's other registrations.
    fn register(&mut self, context: &mut Context, key: RegistrationKey, mut instance: Instance) {
        // Shares the texts of the key.
        instance.ip = key.address.ip.clone();
        instance.cluster_name = key.address.cluster_name.clone();
        let at_address = self.at_address(&key.service, &key.address);
        let (own, others): (Vec<_>, Vec<_>) =
            at_address.partition(|(other, _)| other.client == key.client);
        let former = own.first().map(|(_, entry)| *entry);
        let is_owned = former.is_some_and(|entry| self.registrations.owns(entry));
        // Whether the view shows another client's registration at this address.
        let is_covered = former.is_some_and(|former| {
            let mut listed = others.iter().filter(|(_, other)| other.listed());
            listed.any(|(_, other)| other.version.incarnation > former.version.incarnation)
        });
        let has_others = !others.is_empty();
        let kind = match former.map(|entry| entry.state) {
            Some(RecordState::Orphan | RecordState::Hidden) => Kind::Adopted,
            Some(RecordState::Living) | None => Kind::Registered,
        };
        let unchanged =
            former.filter(|entry| is_owned && !is_covered && *entry.value.instance == instance);
        if let Some(entry) = unchanged {
            let input = match *key.client {
                ClientId::Connection(_) => Input::Activity { key: key.clone() },
                // The client may have changed or deregistered the instance on another node
                // meanwhile.
                ClientId::Address { .. } => self.requested(key.clone(), entry.value.clone()),
            };
            self.step(context, input);
            // Some HTTP clients repeat their registration instead of sending heartbeats.
            self.note_beat(context, &key);
        } else {
            context.instance_event(kind, &key.service, &key.address);
            self.expect_second_reconnect(context, &key);
            let is_slow = self.is_slow(&key.client);
            let (key, value) =
                (key.clone(), Registration { instance: Arc::new(instance), is_slow });
            // The view must show this instance before the reply, even if another client has
            // registered the same address.
            let input = if is_covered && self.forwarded.is_none() {
                Input::Claim { key, value }
            } else {
                self.requested(key, value)
            };
            self.step(context, input);
        }
        if has_others {
            self.remove_held(context, &key, Reason::Replaced);
        }
        self.watch_beats(context, key);
    }

    /// Before a registration ends, deletes the older ones at its address whose connections have
    /// ended with their nodes. They are held only when gossip reports those nodes as down,
    /// and would then find no successor that supersedes them.
    pub(super) fn remove_predecessors(
        &mut self,
        context: &mut Context,
        key: &RegistrationKey,
        reason: Reason,
    ) {
        let ended = context.silences.ended_peers();
        if ended.is_empty() {
            return;
        }
        let since = self.registrations.get(key).map(|entry| entry.version.incarnation);
        let predecessors: Vec<RegistrationKey> = self
            .at_address(&key.service, &key.address)
            .filter(|(other, entry)| {
                entry.state == RecordState::Living
                    && other.connected_node().is_some_and(|node| ended.contains(&node))
                    && since.is_none_or(|since| entry.version.incarnation < since)
            })
            .map(|(other, _)| other.clone())
            .collect();
        for key in predecessors {
            self.remove(context, key, reason);
        }
    }

    /// Deletes what is held for other clients at the same address. It would otherwise reappear
    /// after a deregistration.
    pub(super) fn remove_held(
        &mut self,
        context: &mut Context,
        key: &RegistrationKey,
        reason: Reason,
    ) {
        let held: Vec<RegistrationKey> = self
            .at_address(&key.service, &key.address)
            .filter(|(other, entry)| {
                let is_held = entry.state != RecordState::Living
                    || self.is_closed_here(other, entry)
                    || context.silences.is_unreachable(entry.version.incarnation.node);
                is_held && other.client != key.client
            })
            .map(|(other, _)| other.clone())
            .collect();
        for key in held {
            self.remove(context, key, reason);
        }
    }
}
