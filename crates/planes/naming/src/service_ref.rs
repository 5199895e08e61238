//! References to services. Ordered maps compare them by number instead of text.

use crate::ServiceKey;
use serde::{Deserialize, Serialize, Serializer};
use std::{
    borrow::Borrow,
    cmp::Ordering,
    fmt,
    ops::Deref,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering::Relaxed},
    },
};

/// Maximum distance between the number of a new service and that of its neighbour. Without this
/// limit, each service added before the first or after the last one would use up half of the free
/// numbers.
const DISTANCE_MAX: u64 = 1 << 32;

/// Reference to the key of a service. References sort like the texts of their keys, which is also
/// the order in which nodes exchange records.
///
/// `Views` gives each of its services a number. Numbers have the same order as the texts, so two
/// numbered references are compared without reading texts. All other references, such as those in
/// messages from peers, have no number.
///
/// Numbers are valid within one registry, so a reference may be passed to another registry only in
/// serialized form.
#[derive(Clone, Deserialize)]
#[serde(from = "ServiceKey")]
pub(crate) struct ServiceRef(Arc<NumberedKey>);

/// The shared part of all references to a service.
struct NumberedKey {
    key: ServiceKey,
    /// Number that sorts like the key; 0 if the reference has no number.
    number: AtomicU64,
}

impl ServiceRef {
    fn number(&self) -> u64 {
        self.0.number.load(Relaxed)
    }

    /// Chooses a number between those of the previous and the next service. Returns false if there
    /// is none left. Then all services must be renumbered.
    pub(crate) fn set_number_between(&self, last: Option<&Self>, next: Option<&Self>) -> bool {
        let (min, max) = (last.map_or(0, Self::number), next.map_or(u64::MAX, Self::number));
        let half = (max - min) / 2;
        let number = match (last, next) {
            (None, None) => half,
            (None, Some(_)) => max - half.min(DISTANCE_MAX),
            (Some(_), _) => min + half.min(DISTANCE_MAX),
        };
        if half > 0 {
            self.0.number.store(number, Relaxed);
        }
        half > 0
    }

    /// Distributes the numbers evenly. The order of the services stays the same, so ordered maps
    /// remain valid.
    pub(crate) fn renumber<'a>(in_order: impl ExactSizeIterator<Item = &'a Self>) {
        let distance = u64::MAX / (in_order.len() as u64 + 1);
        for (position, service) in (1..).zip(in_order) {
            service.0.number.store(position * distance, Relaxed);
        }
    }

    /// Removes the number of a service that is no longer in memory. If the service returns, it gets
    /// a new reference with another number. Old references then compare by text, so they still
    /// equal the new one.
    pub(crate) fn remove_number(&self) {
        self.0.number.store(0, Relaxed);
    }
}

impl From<ServiceKey> for ServiceRef {
    fn from(key: ServiceKey) -> Self {
        Self(Arc::new(NumberedKey { key, number: AtomicU64::new(0) }))
    }
}

impl Deref for ServiceRef {
    type Target = ServiceKey;

    fn deref(&self) -> &ServiceKey {
        &self.0.key
    }
}

impl Borrow<ServiceKey> for ServiceRef {
    fn borrow(&self) -> &ServiceKey {
        self
    }
}

impl fmt::Debug for ServiceRef {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(&self.0.key, f)
    }
}

impl fmt::Display for ServiceRef {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(&self.0.key, f)
    }
}

impl Serialize for ServiceRef {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.0.key.serialize(serializer)
    }
}

impl Ord for ServiceRef {
    fn cmp(&self, other: &Self) -> Ordering {
        if Arc::ptr_eq(&self.0, &other.0) {
            return Ordering::Equal;
        }
        match (self.number(), other.number()) {
            (0, _) | (_, 0) => self.0.key.cmp(&other.0.key),
            (ours, theirs) => ours.cmp(&theirs),
        }
    }
}

impl PartialOrd for ServiceRef {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for ServiceRef {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other).is_eq()
    }
}

impl Eq for ServiceRef {}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Settings, context::Context, view::Views};
    use base::{HybridClock, NodeId, Now};

    fn intern(views: &mut Views, name: &str) -> ServiceRef {
        let (namespace, group) = ("public".into(), "DEFAULT_GROUP".into());
        let key = ServiceKey { namespace, group, name: name.into() };
        views.intern(Now::START, &mut HybridClock::default(), &key)
    }

    #[test]
    fn numbers_keep_text_order_for_any_order_of_arrival() {
        let ascending = 0..300;
        let descending = (0..300).rev();
        let mixed = (0..300).map(|number| number * 119 % 300);
        for arrivals in [ascending.collect(), descending.collect(), mixed.collect::<Vec<u32>>()] {
            let mut views = Views::default();
            for number in arrivals {
                intern(&mut views, &format!("{number:03}"));
            }
            let numbers: Vec<u64> = views.after(None).map(|(key, _)| key.number()).collect();
            assert_eq!(numbers.len(), 300);
            assert!(numbers[0] > 0 && numbers.is_sorted_by(|a, b| a < b), "{numbers:?}");
        }
    }

    #[test]
    fn forgotten_service_equals_its_new_reference() {
        let context = Context::new(Settings::default(), Now::START, NodeId(1));
        let mut views = Views::default();
        let [first, former, last] = ["a", "b", "c"].map(|name| intern(&mut views, name));
        views.review_idle(&context, &former);
        assert!(views.get(&former).is_none());
        let current = intern(&mut views, "b");
        assert_ne!(former.number(), current.number());
        assert_eq!(former, current);
        assert!(first < former && former < last);
    }
}
