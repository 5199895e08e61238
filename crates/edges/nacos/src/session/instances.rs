//! The ephemeral instances of a gRPC connection, as the registry has confirmed them.

use base::RequestId;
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
    confirmed: Arc<Vec<(ServiceKey, InstanceAddress)>>,
    /// These take effect even if the client has cancelled its call.
    pending: Vec<(RequestId, ServiceKey, Change)>,
}

impl Instances {
    pub(crate) fn all(&self) -> &Arc<Vec<(ServiceKey, InstanceAddress)>> {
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

    /// Returns false if a change of the instances has failed.
    pub(crate) fn note_reply(&mut self, id: RequestId, reply: &edge::Reply) -> bool {
        let Some(at) = self.pending.iter().position(|(pending, ..)| *pending == id) else {
            return true;
        };
        let (_, service, change) = self.pending.remove(at);
        self.pending.shrink_to_fit();
        if !matches!(reply, edge::Reply::Naming(Reply::Done)) {
            return false;
        }
        let all = Arc::make_mut(&mut self.confirmed);
        let range =
            all.partition_point(|it| it.0 < service)..all.partition_point(|it| it.0 <= service);
        let addresses = match change {
            Change::Replace(addresses) => addresses,
            Change::Remove(address) => {
                let present = all[range.clone()].iter().map(|(_, it)| it);
                // As in the registry, the cluster name counts only if it matches.
                let is_exact = present.clone().any(|it| *it == address);
                let stays = |it: &&InstanceAddress| {
                    if is_exact {
                        **it != address
                    } else {
                        it.ip != address.ip || it.port != address.port
                    }
                };
                present.filter(stays).cloned().collect()
            }
        };
        all.reserve_exact(addresses.len().saturating_sub(range.len()));
        all.splice(range, addresses.into_iter().map(|address| (service.clone(), address)));
        true
    }

    /// Forgets the instances of the selected services, and returns those services.
    pub(crate) fn take_services(
        &mut self,
        is_selected: impl Fn(&ServiceKey) -> bool,
    ) -> Vec<ServiceKey> {
        let removed =
            Arc::make_mut(&mut self.confirmed).extract_if(.., |(service, _)| is_selected(service));
        let mut services: Vec<ServiceKey> = removed.map(|(service, _)| service).collect();
        services.dedup();
        services
    }
}
