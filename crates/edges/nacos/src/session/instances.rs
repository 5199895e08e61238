//! The ephemeral instances of a gRPC connection, as the registry has confirmed them.
//!
//! A session must know them at once when a permission ends, so it cannot ask the registry. To stay
//! small, this list shares its texts with the registry, and equal addresses between services.

use base::RequestId;
use edge::ServiceInstances;
use naming::{ClientId, InstanceAddress, Reply, Request, ServiceKey};
use std::sync::Arc;

#[derive(Debug)]
enum Change {
    Replace(Vec<InstanceAddress>),
    Remove(InstanceAddress),
}

#[derive(Debug, Default)]
pub(crate) struct Instances {
    /// Sorted by service. Most connections have one, for which a map would take ten times the
    /// memory.
    confirmed: Arc<Vec<ServiceInstances>>,
    /// These take effect even if the client has cancelled its call.
    pending: Vec<(RequestId, ServiceKey, Change)>,
}

impl Instances {
    pub(crate) fn all(&self) -> &Arc<Vec<ServiceInstances>> {
        &self.confirmed
    }

    pub(crate) fn is_changing(&self) -> bool {
        !self.pending.is_empty()
    }

    pub(crate) fn note_request(&mut self, id: RequestId, request: &Request) {
        let (service, change) = match request {
            Request::Register { client: ClientId::Connection(_), service, instance } => {
                (service, Change::Replace(vec![InstanceAddress::of(instance)]))
            }
            Request::RegisterBatch { service, instances, .. } => {
                (service, Change::Replace(instances.iter().map(InstanceAddress::of).collect()))
            }
            Request::Deregister {
                client: ClientId::Connection(_),
                service,
                ip,
                port,
                cluster_name,
            } => (
                service,
                Change::Remove(InstanceAddress {
                    ip: ip.clone(),
                    port: *port,
                    cluster_name: cluster_name.clone(),
                }),
            ),
            _ => return,
        };
        self.pending.push((id, service.clone(), change));
    }

    /// Returns false if a change of the instances has failed. `shared_key` finds the registry's own
    /// copy of a key.
    pub(crate) fn note_reply(
        &mut self,
        id: RequestId,
        reply: &edge::Reply,
        shared_key: impl FnOnce(&ServiceKey) -> Option<ServiceKey>,
    ) -> bool {
        let Some(at) = self.pending.iter().position(|(pending, ..)| *pending == id) else {
            return true;
        };
        let (_, service, change) = self.pending.remove(at);
        self.pending.shrink_to_fit();
        if !matches!(reply, edge::Reply::Naming(Reply::Done)) {
            return false;
        }
        let all = Arc::make_mut(&mut self.confirmed);
        let found = all.binary_search_by(|it| it.service.cmp(&service));
        let addresses = match (change, found) {
            (Change::Replace(addresses), _) => addresses,
            (Change::Remove(address), Ok(at)) => without(&all[at].addresses, &address),
            (Change::Remove(_), Err(_)) => Vec::new(),
        };
        match found {
            Ok(at) if addresses.is_empty() => drop(all.remove(at)),
            Ok(at) => all[at].addresses = share(addresses, all.get(at)),
            Err(_) if addresses.is_empty() => {}
            Err(at) => {
                let addresses = share(addresses, all.get(at.saturating_sub(1)));
                let service = shared_key(&service).unwrap_or(service);
                all.reserve_exact(1);
                all.insert(at, ServiceInstances { service, addresses });
            }
        }
        true
    }

    /// Forgets the instances of the selected services, and returns those services.
    pub(crate) fn take_services(
        &mut self,
        is_selected: impl Fn(&ServiceKey) -> bool,
    ) -> Vec<ServiceKey> {
        let all = Arc::make_mut(&mut self.confirmed);
        all.extract_if(.., |it| is_selected(&it.service)).map(|it| it.service).collect()
    }
}

/// As in the registry, the cluster name counts only if it matches.
fn without(present: &[InstanceAddress], removed: &InstanceAddress) -> Vec<InstanceAddress> {
    let is_exact = present.contains(removed);
    let stays = |it: &&InstanceAddress| {
        if is_exact { *it != removed } else { it.ip != removed.ip || it.port != removed.port }
    };
    present.iter().filter(stays).cloned().collect()
}

/// Most clients have one address in all services, and a batch repeats its cluster name.
fn share(
    mut addresses: Vec<InstanceAddress>,
    neighbor: Option<&ServiceInstances>,
) -> Arc<[InstanceAddress]> {
    if let Some(equal) = neighbor.filter(|it| it.addresses[..] == addresses[..]) {
        return Arc::clone(&equal.addresses);
    }
    if let Some((first, others)) = addresses.split_first_mut() {
        for other in others {
            if other.ip == first.ip {
                other.ip = Arc::clone(&first.ip);
            }
            if other.cluster_name == first.cluster_name {
                other.cluster_name = Arc::clone(&first.cluster_name);
            }
        }
    }
    addresses.into()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn key(name: &str) -> ServiceKey {
        ServiceKey { namespace: "public".into(), group: "g".into(), name: name.into() }
    }

    fn address(port: u16) -> InstanceAddress {
        InstanceAddress { ip: "127.0.0.1".into(), port, cluster_name: "DEFAULT".into() }
    }

    fn confirm(instances: &mut Instances, shared: &ServiceKey, change: Change) {
        instances.pending.push((RequestId(1), key(&shared.name), change));
        let reply = edge::Reply::Naming(Reply::Done);
        assert!(instances.note_reply(RequestId(1), &reply, |_| Some(shared.clone())));
    }

    #[test]
    fn services_share_texts_and_addresses_but_change_alone() {
        let instances = &mut Instances::default();
        let keys = ["b", "a"].map(key);
        for shared in &keys {
            confirm(instances, shared, Change::Replace(vec![address(1), address(2)]));
        }
        let [a, b] = &instances.all()[..] else { panic!("{instances:?}") };
        assert!(Arc::ptr_eq(&b.service.name, &keys[0].name));
        assert!(Arc::ptr_eq(&a.addresses, &b.addresses));
        assert!(Arc::ptr_eq(&a.addresses[0].ip, &a.addresses[1].ip));
        for port in [1, 2, 2] {
            confirm(instances, &keys[0], Change::Remove(address(port)));
        }
        assert_eq!(instances.all()[0].addresses.len(), 2);
        assert_eq!(instances.take_services(|_| true), [key("a")]);
    }
}
