//! Recent versions of the service lists, which show the instances that a service had at a past
//! time.

use naming::{ServiceKey, ServiceView, Size};
use std::{
    collections::{BTreeMap, VecDeque},
    sync::Arc,
};

/// Maximum size of the changes of all services in bytes, estimated. The oldest ones are dropped.
const CHANGES_BYTES_MAX: usize = 4 << 20;

/// Estimated size of a change without its instances. It covers the former view and the entries in
/// `by_service` and `order`.
const CHANGE_BYTES: usize = 320;

/// Newest changes of all service lists.
#[derive(Debug, Default)]
pub(super) struct PastLists {
    /// All changes after this time are recorded. In Unix milliseconds; `None` until the node serves
    /// clients.
    since_ms: Option<u64>,
    /// Changes of each service, oldest first.
    by_service: BTreeMap<ServiceKey, VecDeque<ListChange>>,
    /// Service of each change, oldest first.
    order: VecDeque<ServiceKey>,
    bytes: usize,
}

/// Change of a service list.
#[derive(Clone, Debug)]
pub(super) struct ListChange {
    at_ms: u64,
    /// `None` if the service was not listed. It shares its unchanged instances with the next view.
    former: Option<Arc<ServiceView>>,
    bytes: usize,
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
        former: Option<Arc<ServiceView>>,
        newer: Option<&ServiceView>,
    ) {
        let both = former.as_deref().zip(newer);
        let bytes =
            both.map_or(0, |(former, newer)| former.instances.bytes_beyond(&newer.instances));
        let is_same =
            bytes == 0 && both.is_some_and(|(former, newer)| former.metadata == newer.metadata);
        if self.since_ms.is_none() || is_same {
            return;
        }
        let metadata = former.as_ref().map(|former| &former.metadata);
        let replaced = metadata.filter(|it| newer.is_none_or(|newer| newer.metadata != **it));
        let bytes = CHANGE_BYTES + bytes + (key.size() + replaced.size()) as usize;
        let change = ListChange { at_ms: now_ms, former, bytes };
        self.bytes += change.bytes;
        self.order.push_back(key.clone());
        self.by_service.entry(key.clone()).or_default().push_back(change);
    }

    /// Removes the oldest change, if the changes exceed their limit.
    pub(super) fn pop_excess(&mut self) -> Option<ListChange> {
        if self.bytes <= CHANGES_BYTES_MAX {
            return None;
        }
        let key = self.order.pop_front().expect("counted bytes belong to a change");
        let changes = self.by_service.get_mut(&key).expect("it has the change");
        let dropped = changes.pop_front().expect("one change for each entry in `order`");
        if changes.is_empty() {
            self.by_service.remove(&key);
        }
        self.bytes -= dropped.bytes;
        self.since_ms = Some(dropped.at_ms);
        Some(dropped)
    }

    /// Returns the list at a past time. If the recorded changes do not reach back that far, the
    /// error contains the earliest time for which the list is known.
    pub(super) fn find(
        &self,
        key: &ServiceKey,
        current: Option<Arc<ServiceView>>,
        at_ms: u64,
    ) -> Result<Option<Arc<ServiceView>>, u64> {
        let mut changes = self.by_service.get(key).into_iter().flatten();
        let view = changes.find(|it| it.at_ms > at_ms).map_or(current, |it| it.former.clone());
        // The version of a list is a time in milliseconds, at or after the change that created the
        // list. So a list whose version is at most `at_ms` was already valid at `at_ms`. This holds
        // even if `since_ms` is later, because changes of other services have been dropped.
        let version = view.as_ref().map_or(u64::MAX, |view| view.version);
        let oldest_ms = self.since_ms.unwrap_or(u64::MAX).min(version);
        if oldest_ms <= at_ms { Ok(view) } else { Err(oldest_ms) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use naming::{Instance, InstanceAddress};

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
                metadata: Arc::default(),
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
            let newer = instances.map(|instances| {
                let wanted = Arc::unwrap_or_clone(view("web", at_ms, instances));
                let mut instances =
                    self.current.as_ref().map(|it| it.instances.clone()).unwrap_or_default();
                for instance in instances.clone().iter().chain(wanted.instances.iter()) {
                    let address = InstanceAddress::of(instance);
                    instances.set(&address, wanted.instances.get(&address).cloned());
                }
                Arc::new(ServiceView { instances, ..wanted })
            });
            let former = std::mem::replace(&mut self.current, newer);
            self.past.record(at_ms, &key("web"), former, self.current.as_deref());
        }

        fn at(&self, at_ms: u64) -> Result<Option<Vec<(u16, f64)>>, u64> {
            let found = self.past.find(&key("web"), self.current.clone(), at_ms)?;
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
    fn replaced_metadata_counts_against_limit() {
        let mut past = History::new(10).past;
        let metadata = [("k".into(), "x".repeat(CHANGES_BYTES_MAX).into())].into();
        let metadata = Some(Arc::new(naming::ServiceMetadata { metadata, ..Default::default() }));
        let newer = view("web", 20, &[]);
        let former = Arc::new(ServiceView { metadata, ..ServiceView::clone(&newer) });
        past.record(20, &key("web"), Some(former), Some(&newer));
        assert!(past.pop_excess().is_some());
    }

    #[test]
    fn oldest_changes_are_dropped_at_limit() {
        let mut history = History::new(10);
        history.change(20, Some(&[(1, 1.0)]));
        for at_ms in 100.. {
            let (former, newer) =
                (view("other", at_ms - 1, &[]), view("other", at_ms, &[(1, 1.0)]));
            history.past.record(at_ms, &key("other"), Some(former), Some(&newer));
            while history.past.pop_excess().is_some() {}
            if history.past.since_ms > Some(20) {
                break;
            }
        }
        assert!(history.past.bytes <= CHANGES_BYTES_MAX);
        assert_eq!(history.at(19), Err(20));
        assert_eq!(history.at(20), Ok(Some(vec![(1, 1.0)])), "it has not changed since");
    }
}
