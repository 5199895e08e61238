//! Quotas per namespace.
//!
//! A namespace may grow to half of what the other namespaces leave of a total. So a single team has
//! half of the total without any setting, and however many namespaces fill their quotas, room
//! remains for one more.

use base::LimitUsage;
use std::{collections::BTreeMap, sync::Arc};

/// The use of one resource, such as bytes or rows, by namespace.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Usage {
    total: u64,
    /// Contains no zeros.
    by_namespace: BTreeMap<Arc<str>, u64>,
}

impl Usage {
    /// Use by all namespaces.
    #[must_use]
    pub fn total(&self) -> u64 {
        self.total
    }

    fn of(&self, namespace: &str) -> u64 {
        self.by_namespace.get(namespace).copied().unwrap_or(0)
    }

    /// Records that a namespace uses more.
    pub fn add(&mut self, namespace: &Arc<str>, amount: u64) {
        if amount > 0 {
            self.total += amount;
            *self.by_namespace.entry(Arc::clone(namespace)).or_default() += amount;
        }
    }

    /// Records that a namespace no longer uses an amount that was added before.
    pub fn remove(&mut self, namespace: &str, amount: u64) {
        let Some(used) = self.by_namespace.get_mut(namespace) else { return };
        (self.total, *used) = (self.total - amount, *used - amount);
        if *used == 0 {
            self.by_namespace.remove(namespace);
        }
    }

    /// Whether a namespace uses more than its quota.
    #[must_use]
    pub fn exceeds(&self, namespace: &str, total_max: u64) -> bool {
        self.of(namespace) > quota(total_max, self.total - self.of(namespace))
    }

    /// The usage of the largest namespace, which is also the closest to its quota.
    #[must_use]
    pub fn fullest(
        &self,
        limit: &'static str,
        total_max: u64,
        command: &'static str,
    ) -> LimitUsage {
        let largest = self.by_namespace.iter().max_by_key(|(_, used)| **used);
        let used = largest.map_or(0, |(_, used)| *used);
        LimitUsage {
            namespace: largest.map(|(namespace, _)| Arc::clone(namespace)),
            ..LimitUsage::new(limit, used, quota(total_max, self.total - used), command)
        }
    }

    /// Checks changes that happen together. Each one is a namespace with the size of an item before
    /// and after the change. Only growth is refused, so a namespace above its quota can still
    /// replace and remove items.
    ///
    /// # Errors
    /// The quota of a namespace that would exceed it.
    pub fn check<'a>(
        &self,
        total_max: u64,
        changes: impl IntoIterator<Item = (&'a str, u64, u64)>,
    ) -> Result<(), u64> {
        let (mut total, mut changed) = (self.total, BTreeMap::new());
        for (namespace, before, after) in changes {
            let used = changed.entry(namespace).or_insert_with(|| self.of(namespace));
            (total, *used) = (total + after - before, *used + after - before);
        }
        changed.into_iter().try_for_each(|(namespace, used)| {
            let quota = quota(total_max, total - used);
            if used > quota.max(self.of(namespace)) { Err(quota) } else { Ok(()) }
        })
    }
}

fn quota(total_max: u64, others: u64) -> u64 {
    total_max.saturating_sub(others) / 2
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn full_namespaces_leave_room_for_others() {
        let mut usage = Usage::default();
        for (namespace, quota) in [("a", 500), ("b", 250), ("c", 125)] {
            assert_eq!(usage.check(1000, [(namespace, 0, quota + 1)]), Err(quota));
            assert_eq!(usage.check(1000, [(namespace, 0, quota)]), Ok(()));
            usage.add(&namespace.into(), quota);
        }
        let fullest = usage.fullest("rows", 1000, "");
        assert_eq!((fullest.namespace.as_deref(), fullest.percent), (Some("a"), 160));
        assert!(usage.exceeds("a", 1000));
        assert_eq!(usage.check(1000, [("a", 10, 10)]), Ok(()));
        assert_eq!(usage.check(1000, [("a", 10, 11)]), Err(312));
        assert_eq!(usage.check(1000, [("a", 100, 0), ("c", 0, 50)]), Ok(()));
        assert_eq!(usage.check(1000, [("d", 0, 60), ("e", 0, 60)]), Err(32));
    }
}
