//! Stores equal metadata once. Where metadata differs, as by the timestamp of Dubbo, its equal keys
//! and values are shared.

use crate::Instance;
use siphasher::sip::SipHasher13;
use std::{
    collections::BTreeMap,
    hash::{Hash, Hasher},
    sync::{Arc, Weak},
};

/// Number of entries that are checked for each new one. With two, at most about half of the entries
/// are unused.
const SWEPT_PER_INSERT: usize = 2;

#[derive(Debug, Default)]
pub(crate) struct MetadataPool {
    maps: Pool<BTreeMap<Arc<str>, Arc<str>>>,
    texts: Pool<str>,
}

impl MetadataPool {
    /// Replaces the metadata and the cluster name of an instance by the stored copies.
    pub(crate) fn share(&mut self, instance: &mut Instance) {
        self.share_text(&mut instance.cluster_name);
        self.share_map(&mut instance.metadata);
    }

    pub(crate) fn share_map(&mut self, map: &mut Arc<BTreeMap<Arc<str>, Arc<str>>>) {
        *map = self.maps.share(map, |map| {
            let mut text = |text| self.texts.share(text, Arc::clone);
            Arc::new(map.iter().map(|(key, value)| (text(key), text(value))).collect())
        });
    }

    pub(crate) fn share_text(&mut self, text: &mut Arc<str>) {
        *text = self.texts.share(text, Arc::clone);
    }
}

/// Values by their hash. A collision only costs a second copy.
#[derive(Debug)]
struct Pool<T: ?Sized> {
    values: BTreeMap<u64, Weak<T>>,
    /// The hash at which the search for unused entries continues.
    swept: u64,
}

impl<T: ?Sized> Default for Pool<T> {
    fn default() -> Self {
        Self { values: BTreeMap::new(), swept: 0 }
    }
}

impl<T: ?Sized + Hash + Eq> Pool<T> {
    /// Returns the stored copy of a value. If there is none, stores the result of `copy`.
    fn share(&mut self, value: &Arc<T>, copy: impl FnOnce(&Arc<T>) -> Arc<T>) -> Arc<T> {
        let mut hasher = SipHasher13::new();
        value.hash(&mut hasher);
        let hash = hasher.finish();
        if let Some(known) = self.values.get(&hash).and_then(Weak::upgrade).filter(|it| it == value)
        {
            return known;
        }
        (0..SWEPT_PER_INSERT).for_each(|_| self.sweep());
        let copy = copy(value);
        self.values.insert(hash, Arc::downgrade(&copy));
        copy
    }

    fn sweep(&mut self) {
        let next = self.values.range(self.swept..).next().or_else(|| self.values.first_key_value());
        let Some((&hash, value)) = next else { return };
        self.swept = hash.wrapping_add(1);
        if value.strong_count() == 0 {
            self.values.remove(&hash);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn equal_parts_are_shared_and_unused_ones_forgotten() {
        let (mut pool, sample) =
            (MetadataPool::default(), testkit::samples::<Instance>().remove(0));
        let mut share = |time: u32| {
            let metadata = Arc::new([("time".into(), time.to_string().into())].into());
            let mut instance = Instance { metadata, ..sample.clone() };
            pool.share(&mut instance);
            instance.metadata
        };
        let kept: Vec<_> = (0..100).map(&mut share).collect();
        (100..10_000).for_each(|time| drop(share(time)));
        assert!(Arc::ptr_eq(&kept[7], &share(7)));
        assert!(kept[1].keys().zip(kept[2].keys()).all(|(a, b)| Arc::ptr_eq(a, b)));
        assert!(
            pool.maps.values.len() < 400 && pool.texts.values.len() < 400,
            "{}",
            pool.maps.values.len()
        );
    }
}
