//! Tracks the instances that run on the old server, and decides when an instance has ended.
//!
//! A server that has just restarted lists few or no instances until the applications reconnect. So
//! for several rounds after a suspected restart, an instance that is missing from the list does not
//! count as ended. A restart is suspected if the server does not answer, if more than half of its
//! instances disappear at once, or if a missing instance returns.

use migrate::Service;
use naming::{Instance, InstanceAddress, ServiceKey};
use std::collections::{BTreeMap, BTreeSet};

/// Number of rounds after a suspected restart of the old server in which missing instances do not
/// count as ended. These rounds take 30 seconds, which is enough for applications to reconnect.
const DOUBT_ROUNDS: u32 = 6;

/// Number of rounds that a moved instance must be absent from the new server before it is copied
/// again, provided that the old server still lists it. The application has then moved back: these
/// rounds take more than 30 seconds, after which the old server drops an instance that sends no
/// beats.
const RETURN_ROUNDS: u32 = 8;

/// Service and address of an instance.
pub(super) type InstanceId = (ServiceKey, InstanceAddress);
type Instances = BTreeMap<InstanceId, Instance>;

/// Running instances of the old server. All are copied, except those that are disabled or have
/// moved to the new server.
#[derive(Default)]
pub(super) struct LiveInstances {
    /// All services that the old server has ever listed. They are kept because copies of their
    /// instances may still have to be removed.
    services: BTreeSet<ServiceKey>,
    listed: Instances,
    /// Instances that the old server does not list, but that may still run. Their copies are kept.
    missing: Instances,
    /// Instances that have registered themselves on the new server, and so are not copied. The
    /// value is the number of rounds since the instance was last seen on the new server.
    moved: BTreeMap<InstanceId, u32>,
    /// Remaining rounds in which the list of the old server may be incomplete.
    doubt: u32,
}

impl LiveInstances {
    /// Records the instances that have registered themselves on the new server.
    pub(super) fn record_moved(&mut self, moved: &BTreeSet<InstanceId>) {
        self.missing.retain(|id, _| !moved.contains(id));
        self.moved.extend(moved.iter().map(|id| (id.clone(), 0)));
    }

    /// Updates the instances from the services that the old server lists.
    pub(super) fn update(&mut self, services: BTreeMap<ServiceKey, Service>) {
        let mut listed = Instances::new();
        for (key, service) in services {
            let running = service.instances.into_iter().filter(|(_, one)| one.ephemeral);
            listed.extend(running.map(|(address, one)| ((key.clone(), address), one)));
            self.services.insert(key);
        }
        let former = std::mem::replace(&mut self.listed, listed);
        let before = former.len();
        let is_listed = |id: &_| self.listed.contains_key(id);
        let mut lost: Instances = former.into_iter().filter(|(id, _)| !is_listed(id)).collect();
        let returns = self.missing.keys().any(is_listed);
        self.doubt = self.doubt.saturating_sub(1);
        if 2 * lost.len() > before || returns {
            self.doubt = DOUBT_ROUNDS;
        }
        lost.retain(|id, _| !self.moved.contains_key(id));
        self.missing.extend(lost);
        self.missing.retain(|id, _| !self.listed.contains_key(id));
        if self.doubt == 0 {
            // Missing instances now count as ended, with one exception. An old server that lists no
            // instance at all may have lost its data. In that case, a missing instance is kept
            // unless another instance of its service has moved to the new server.
            let lists_nothing = self.listed.is_empty();
            let moved: BTreeSet<&ServiceKey> = self
                .moved
                .iter()
                .filter(|(_, rounds)| **rounds == 0)
                .map(|((key, _), _)| key)
                .collect();
            self.missing.retain(|(service, _), _| lists_nothing && !moved.contains(service));
        }
        self.moved.retain(|id, rounds| {
            *rounds += 1;
            self.listed.contains_key(id) && *rounds < RETURN_ROUNDS
        });
    }

    /// Records that the old server did not answer.
    pub(super) fn interrupt(&mut self) {
        self.doubt = DOUBT_ROUNDS;
    }

    /// Adds a copy that an earlier run of this command has left on the new server. If the old
    /// server does not list the instance, it is treated as missing after a suspected restart.
    pub(super) fn adopt(&mut self, service: ServiceKey, copy: Instance) {
        self.services.insert(service.clone());
        let id = (service, InstanceAddress::of(&copy));
        if !self.listed.contains_key(&id) {
            self.missing.insert(id, copy);
            self.doubt = DOUBT_ROUNDS;
        }
    }

    /// Instances to copy, for all services that were ever listed.
    pub(super) fn by_service(&self) -> BTreeMap<ServiceKey, BTreeMap<InstanceAddress, Instance>> {
        let mut services: BTreeMap<ServiceKey, BTreeMap<_, _>> =
            self.services.iter().map(|key| (key.clone(), BTreeMap::new())).collect();
        let running = self.listed.iter().chain(&self.missing);
        let running = running.filter(|(id, one)| one.enabled && !self.moved.contains_key(id));
        for ((service, address), one) in running {
            services.entry(service.clone()).or_default().insert(address.clone(), one.clone());
        }
        services
    }

    /// Services that have instances on the old server, as far as is known.
    pub(super) fn running_services(&self) -> BTreeSet<ServiceKey> {
        self.listed.keys().chain(self.missing.keys()).map(|(key, _)| key.clone()).collect()
    }

    /// Whether the old server lists no instance, and none is missing.
    pub(super) fn is_empty(&self) -> bool {
        self.listed.is_empty() && self.missing.is_empty()
    }

    /// Number of copied instances that the old server does not list any more.
    pub(super) fn missing_count(&self) -> usize {
        self.missing.len()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn key(name: &str) -> ServiceKey {
        ServiceKey { namespace: "public".into(), group: "G".into(), name: name.into() }
    }

    fn id(service: &str, port: u16) -> InstanceId {
        let (ip, cluster_name) = ("10.0.0.1".into(), "DEFAULT".into());
        (key(service), InstanceAddress { ip, port, cluster_name })
    }

    /// Services with one instance for each port.
    fn services(all: &[(&str, &[u16])]) -> BTreeMap<ServiceKey, Service> {
        let service = |ports: &[u16]| {
            let instances = ports.iter().map(|port| {
                let one = Instance {
                    ip: "10.0.0.1".into(),
                    port: *port,
                    cluster_name: "DEFAULT".into(),
                    weight: 1.0,
                    healthy: true,
                    enabled: true,
                    ephemeral: true,
                    metadata: BTreeMap::new().into(),
                    instance_id: None,
                };
                (InstanceAddress::of(&one), one)
            });
            Service { instances: instances.collect(), ..Service::default() }
        };
        all.iter().map(|(name, ports)| (key(name), service(ports))).collect()
    }

    /// Ports of the copied instances.
    fn ports(live: &LiveInstances) -> Vec<u16> {
        let all = live.by_service().into_values().flatten();
        all.map(|(address, _)| address.port).collect()
    }

    fn started(all: &[(&str, &[u16])]) -> LiveInstances {
        let mut live = LiveInstances::default();
        live.update(services(all));
        live
    }

    #[test]
    fn instance_ends_at_once_while_others_stay() {
        let mut live = started(&[("a", &[1, 2]), ("b", &[3])]);
        live.update(services(&[("a", &[1]), ("b", &[3])]));
        assert_eq!(ports(&live), [1, 3]);
    }

    #[test]
    fn empty_answer_ends_nothing() {
        let mut live = started(&[("a", &[1, 2]), ("b", &[3])]);
        for _ in 0..100 {
            live.update(BTreeMap::new());
            assert_eq!(ports(&live), [1, 2, 3]);
        }
        // Applications connect again, one after the other.
        live.update(services(&[("a", &[1])]));
        assert_eq!(ports(&live), [1, 2, 3]);
        for _ in 0..DOUBT_ROUNDS {
            live.update(services(&[("a", &[1])]));
        }
        assert_eq!(ports(&live), [1], "the others have ended");
    }

    #[test]
    fn restarted_server_gets_time_to_list_all() {
        let mut live = started(&[("a", &[1, 2]), ("b", &[3])]);
        live.interrupt();
        for _ in 1..DOUBT_ROUNDS {
            live.update(services(&[("a", &[1]), ("b", &[3])]));
            assert_eq!(ports(&live), [1, 2, 3]);
        }
        live.update(services(&[("a", &[1]), ("b", &[3])]));
        assert_eq!(ports(&live), [1, 3], "the second one did not come back");
    }

    #[test]
    fn last_instance_ends_after_its_service_has_moved() {
        let mut live = started(&[("a", &[1]), ("b", &[2])]);
        for _ in 0..=DOUBT_ROUNDS {
            live.record_moved(&BTreeSet::from([id("a", 3)]));
            live.update(BTreeMap::new());
        }
        assert_eq!(ports(&live), [2]);
    }

    #[test]
    fn moved_instance_returns_only_if_the_old_server_keeps_it() {
        let both = || services(&[("a", &[1, 2])]);
        let mut live = started(&[("a", &[1, 2])]);
        live.record_moved(&BTreeSet::from([id("a", 1)]));
        // The instance has stopped on the new server. The old server first does not answer, and
        // then keeps listing the instance.
        live.interrupt();
        for _ in 1..RETURN_ROUNDS {
            assert_eq!(ports(&live), [2]);
            live.update(both());
        }
        live.update(both());
        assert_eq!(ports(&live), [1, 2], "the application has returned to the old server");
        live.record_moved(&BTreeSet::from([id("a", 1)]));
        live.update(services(&[("a", &[2])]));
        assert_eq!(ports(&live), [2], "it is not missing");
    }
}
