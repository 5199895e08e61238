//! Record of recent changes of the service lists. From it, the instance list that a service had at a past time can be
//! reconstructed.

use naming::{Instance, InstanceAddress, ServiceKey, ServiceView};
use std::{
    collections::{BTreeMap, VecDeque},
    sync::Arc,
};

/// Maximum size of the changes of all services in bytes, estimated. The oldest ones are dropped.
const CHANGES_BYTES_MAX: usize = 4 << 20;

/// Estimated size of a change without its instances. It covers the former view and the entries in `by_service` and `order`.
const CHANGE_BYTES: usize = 320;

/// Newest changes of all service lists.
#[derive(Debug, Default)]
pub(super) struct PastLists {
    /// All changes after this time are recorded. In Unix milliseconds; `None` until the node serves clients.
    since_ms: Option<u64>,
    /// Changes of each service, oldest first.
    by_service: BTreeMap<ServiceKey, VecDeque<ListChange>>,
    /// Service of each change, oldest first.
    order: VecDeque<ServiceKey>,
    bytes: usize,
}

/// Change of a service list.
#[derive(Clone, Debug)]
struct ListChange {
    at_ms: u64,
    /// The former view without its instances. `None` if the service was not listed.
    former: Option<ServiceView>,
    /// Former instances that were removed or replaced.
    removed: Vec<Arc<Instance>>,
    /// Instances that were added, or that replaced others.
    added: Vec<Arc<Instance>>,
}

/// The current list of a service, and all changes after the requested time.
pub(super) struct PastList {
    pub(super) current: Option<Arc<ServiceView>>,
    later: Vec<ListChange>,
    at_ms: u64,
    since_ms: u64,
}

impl PastLists {
    /// Begins to record changes, because the node now serves clients.
    pub(super) fn begin(&mut self, now_ms: u64) {
        self.since_ms.get_or_insert(now_ms);
    }

    /// Records the change of a list. `None` means that the service is not listed.
    pub(super) fn record(
        &mut self,
        now_ms: u64,
        key: &ServiceKey,
        former: Option<&ServiceView>,
        newer: Option<&ServiceView>,
    ) {
        let is_same = |(former, newer): (&ServiceView, &ServiceView)| {
            Arc::ptr_eq(&former.instances, &newer.instances) && former.metadata == newer.metadata
        };
        if self.since_ms.is_none() || former.zip(newer).is_some_and(is_same) {
            return;
        }
        let (removed, added) = difference(instances(former), instances(newer));
        let former = former.map(|view| ServiceView { instances: Arc::from([]), ..view.clone() });
        let change = ListChange { at_ms: now_ms, former, removed, added };
        self.bytes += change.bytes();
        self.order.push_back(key.clone());
        self.by_service.entry(key.clone()).or_default().push_back(change);
        while self.bytes > CHANGES_BYTES_MAX {
            self.drop_oldest();
        }
    }

    fn drop_oldest(&mut self) {
        let key = self.order.pop_front().expect("counted bytes belong to a change");
        let changes = self.by_service.get_mut(&key).expect("it has the change");
        let dropped = changes.pop_front().expect("one change for each entry in `order`");
        if changes.is_empty() {
            self.by_service.remove(&key);
        }
        self.bytes -= dropped.bytes();
        self.since_ms = Some(dropped.at_ms);
    }

    /// Returns the data from which a former instance list of the service can be restored.
    pub(super) fn find(
        &self,
        key: &ServiceKey,
        current: Option<Arc<ServiceView>>,
        at_ms: u64,
    ) -> PastList {
        let changes = self.by_service.get(key).into_iter().flatten();
        let later = changes.skip_while(|change| change.at_ms <= at_ms).cloned().collect();
        PastList { current, later, at_ms, since_ms: self.since_ms.unwrap_or(u64::MAX) }
    }
}

impl PastList {
    /// Reconstructs the list at the requested time. If the recorded changes do not reach back that far, the error contains
    /// the earliest time for which the list is known.
    pub(super) fn restore(self) -> Result<Option<Arc<ServiceView>>, u64> {
        let Self { current, later, at_ms, since_ms } = self;
        let view = match later.first() {
            None => current,
            Some(first) => first.former.clone().map(|former| {
                let instances = former_instances(current.as_deref(), &later);
                Arc::new(ServiceView { instances, ..former })
            }),
        };
        // The version of a list is a time in milliseconds, at or after the change that created the list. So a list whose
        // version is at most `at_ms` was already valid at `at_ms`. This holds even if `since_ms` is later, because changes
        // of other services have been dropped.
        let version = view.as_ref().map_or(u64::MAX, |view| view.version);
        let oldest_ms = since_ms.min(version);
        if oldest_ms <= at_ms { Ok(view) } else { Err(oldest_ms) }
    }
}

impl ListChange {
    fn bytes(&self) -> usize {
        let texts = |instance: &Arc<Instance>| {
            let metadata = instance.metadata.iter();
            metadata.map(|(key, value)| key.len() + value.len() + 64).sum::<usize>()
        };
        // Added instances count only as pointers. Their data belongs to the current list, or is counted by the later
        // change that removed them.
        let removed = self.removed.iter().map(|instance| size_of::<Instance>() + texts(instance));
        CHANGE_BYTES + removed.sum::<usize>() + self.added.len() * size_of::<Arc<Instance>>()
    }
}

fn instances(view: Option<&ServiceView>) -> &[Arc<Instance>] {
    view.map_or(&[], |view| &view.instances)
}

/// Returns the instances that are only in `former`, and the instances that are only in `newer`. Both input lists must be
/// sorted by address.
fn difference(
    former: &[Arc<Instance>],
    newer: &[Arc<Instance>],
) -> (Vec<Arc<Instance>>, Vec<Arc<Instance>>) {
    let (mut removed, mut added) = (Vec::new(), Vec::new());
    let (mut former, mut newer) = (former.iter().peekable(), newer.iter().peekable());
    while let (Some(a), Some(b)) = (former.peek(), newer.peek()) {
        if Arc::ptr_eq(a, b) {
            former.next();
            newer.next();
            continue;
        }
        let order = InstanceAddress::of(a).cmp(&InstanceAddress::of(b));
        if order.is_le() {
            removed.extend(former.next().cloned());
        }
        if order.is_ge() {
            added.extend(newer.next().cloned());
        }
    }
    removed.extend(former.cloned());
    added.extend(newer.cloned());
    (removed, added)
}

/// Returns the instances that the service had before the changes in `later`, by undoing these changes on the current list.
fn former_instances(current: Option<&ServiceView>, later: &[ListChange]) -> Arc<[Arc<Instance>]> {
    let current = instances(current).iter();
    let mut instances: BTreeMap<InstanceAddress, Arc<Instance>> =
        current.map(|instance| (InstanceAddress::of(instance), Arc::clone(instance))).collect();
    for change in later.iter().rev() {
        for instance in &change.added {
            instances.remove(&InstanceAddress::of(instance));
        }
        for instance in &change.removed {
            instances.insert(InstanceAddress::of(instance), Arc::clone(instance));
        }
    }
    instances.into_values().collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn key(name: &str) -> ServiceKey {
        ServiceKey { namespace: "public".into(), group: "g".into(), name: name.into() }
    }

    /// List with these instances, each with its port and weight.
    fn view(name: &str, version: u64, instances: &[(u16, f64)]) -> Arc<ServiceView> {
        let instance = |(port, weight): &(u16, f64)| {
            Arc::new(Instance {
                ip: "10.0.0.1".into(),
                port: *port,
                cluster_name: "DEFAULT".into(),
                weight: *weight,
                healthy: true,
                enabled: true,
                ephemeral: true,
                metadata: BTreeMap::new(),
                instance_id: None,
            })
        };
        let instances = instances.iter().map(instance).collect();
        let (key, protect_threshold, metadata) = (key(name), 0.0, None);
        Arc::new(ServiceView { key, version, instances, protect_threshold, metadata })
    }

    struct History {
        past: PastLists,
        current: Option<Arc<ServiceView>>,
    }

    impl History {
        fn new(began_ms: u64) -> Self {
            let mut past = PastLists::default();
            past.begin(began_ms);
            Self { past, current: None }
        }

        fn change(&mut self, at_ms: u64, instances: Option<&[(u16, f64)]>) {
            let newer = instances.map(|instances| view("web", at_ms, instances));
            let former = std::mem::replace(&mut self.current, newer);
            self.past.record(at_ms, &key("web"), former.as_deref(), self.current.as_deref());
        }

        fn at(&self, at_ms: u64) -> Result<Option<Vec<(u16, f64)>>, u64> {
            let found = self.past.find(&key("web"), self.current.clone(), at_ms).restore()?;
            let ports = |view: Arc<ServiceView>| {
                view.instances.iter().map(|one| (one.port, one.weight)).collect()
            };
            Ok(found.map(ports))
        }
    }

    #[test]
    fn past_list_is_restored_from_later_changes() {
        let mut history = History::new(10);
        history.change(20, Some(&[(1, 1.0), (3, 1.0)]));
        history.change(30, Some(&[(1, 1.0), (2, 1.0), (3, 5.0)]));
        history.change(40, Some(&[]));
        history.change(50, None);
        history.change(60, Some(&[(4, 1.0)]));
        assert_eq!(history.at(9), Err(10));
        assert_eq!(history.at(10), Ok(None));
        assert_eq!(history.at(29), Ok(Some(vec![(1, 1.0), (3, 1.0)])));
        assert_eq!(history.at(30), Ok(Some(vec![(1, 1.0), (2, 1.0), (3, 5.0)])));
        assert_eq!(history.at(45), Ok(Some(vec![])));
        assert_eq!(history.at(50), Ok(None));
        assert_eq!(history.at(99), Ok(Some(vec![(4, 1.0)])));
    }

    #[test]
    fn oldest_changes_are_dropped_at_limit() {
        let mut history = History::new(10);
        history.change(20, Some(&[(1, 1.0)]));
        for at_ms in 100.. {
            let (former, newer) = (view("other", at_ms - 1, &[]), view("other", at_ms, &[]));
            history.past.record(at_ms, &key("other"), Some(&former), Some(&newer));
            if history.past.since_ms > Some(20) {
                break;
            }
        }
        assert!(history.past.bytes <= CHANGES_BYTES_MAX);
        assert_eq!(history.at(19), Err(20));
        assert_eq!(history.at(20), Ok(Some(vec![(1, 1.0)])), "it has not changed since");
    }
}
