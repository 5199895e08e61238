//! The instances of a service, as a persistent tree: a changed list shares all but one path with
//! the former one.
//!
//! After a snapshot, one step can free all replaced instances of a list, while other requests and
//! consensus wait.

use crate::{Instance, InstanceAddress, Size, digest::checksum, model::compare};
use immutable_chunkmap::{map::NodeRef, set::Set};
use std::{borrow::Borrow, cmp::Ordering, fmt, sync::Arc};

/// Number of instances in one node of the tree. A change copies one of these chunks.
const CHUNK_LEN: usize = 32;
/// Estimated size of the chunk and the path that a change copies.
const PATH_BYTES: u64 = 512;

/// Instances, ordered by ip, port and cluster name, without duplicates. A clone copies one pointer.
#[derive(Clone, Default)]
pub struct InstanceList {
    instances: Set<ByAddress, CHUNK_LEN>,
    /// The addresses that show a fallback.
    fallbacks: Set<Arc<InstanceAddress>, CHUNK_LEN>,
    persistent_len: usize,
    /// Numbers of instances that are healthy, and that take traffic. Both include fallbacks.
    healthy_len: usize,
    serving_len: usize,
    /// Sum of the sizes of all instances.
    bytes: u64,
    /// Sum of the checksums of all instances.
    checksum: u64,
    /// Estimated size of everything that changes have removed, since the list was created.
    removed_bytes: u64,
}

impl InstanceList {
    /// The instances in order.
    pub fn iter(&self) -> impl Iterator<Item = &Arc<Instance>> {
        self.instances.into_iter().map(|listed| &listed.0)
    }

    /// The instances in order, from an address on. The library's `range` is not used, because it
    /// visits all chunks before its start.
    pub(crate) fn iter_from(&self, first: InstanceAddress) -> impl Iterator<Item = &Arc<Instance>> {
        let is_before = |listed: &ByAddress| <dyn HasAddress>::lt(listed, &first);
        // Chunks to visit, the next one last, each with the number of its instances to skip. Their
        // right subtrees follow them.
        let (mut path, mut next) = (Vec::new(), self.instances.root());
        while let Some(chunk) = next {
            let skipped = partition_point(&chunk, is_before);
            if skipped == chunk.len() {
                next = chunk.right();
            } else {
                next = chunk.left().filter(|_| skipped == 0);
                path.push((chunk, skipped));
            }
        }
        let chunks = std::iter::from_fn(move || {
            let (chunk, skipped) = path.pop()?;
            path.extend(std::iter::successors(chunk.right(), Chunk::left).map(|it| (it, 0)));
            Some(chunk.pairs().skip(skipped))
        });
        chunks.flatten().map(|(listed, ())| &listed.0)
    }

    /// A checksum that is equal for lists with equal instances.
    #[must_use]
    pub fn checksum(&self) -> u64 {
        self.checksum
    }

    /// Number of instances.
    #[must_use]
    pub fn len(&self) -> usize {
        self.instances.len()
    }

    /// Whether there are no instances.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Number of persistent instances.
    #[must_use]
    pub fn persistent_len(&self) -> usize {
        self.persistent_len
    }

    /// The instance at an address.
    #[must_use]
    pub fn get(&self, address: &InstanceAddress) -> Option<&Arc<Instance>> {
        self.instances.get(address as &dyn HasAddress).map(|listed| &listed.0)
    }

    /// Whether the client of an instance is lost, and it is listed only for lack of another.
    #[must_use]
    pub fn is_fallback(&self, instance: &Instance) -> bool {
        self.fallbacks.len() > 0 && self.fallbacks.contains(&InstanceAddress::of(instance))
    }

    /// Whether there is evidence that an instance is healthy. Callers receive a fallback as
    /// healthy, but operators and rollout guards must not take it for that.
    #[must_use]
    pub fn is_known_healthy(&self, instance: &Instance) -> bool {
        instance.healthy && !self.is_fallback(instance)
    }

    /// Number of instances that are [known to be healthy](Self::is_known_healthy).
    #[must_use]
    pub fn healthy_len(&self) -> usize {
        self.healthy_len - self.fallbacks().filter(|it| it.healthy).count()
    }

    /// Number of instances that [take traffic](Instance::takes_traffic), without fallbacks.
    #[must_use]
    pub fn serving_len(&self) -> usize {
        self.serving_len - self.fallbacks().filter(|it| it.takes_traffic()).count()
    }

    fn fallbacks(&self) -> impl Iterator<Item = &Arc<Instance>> {
        self.fallbacks.into_iter().filter_map(|address| self.get(address))
    }

    /// Returns whether the mark has changed.
    pub(crate) fn mark_fallback(
        &mut self,
        address: &Arc<InstanceAddress>,
        is_fallback: bool,
    ) -> bool {
        if self.fallbacks.contains(address) == is_fallback {
            return false;
        }
        if is_fallback {
            self.fallbacks.insert_cow(address.clone());
        } else {
            self.fallbacks.remove_cow(address);
        }
        true
    }

    /// Estimated memory that this list does not share with a `newer` one, which was made from it. 0
    /// if nothing has changed.
    #[must_use]
    pub fn bytes_beyond(&self, newer: &Self) -> usize {
        newer.removed_bytes.saturating_sub(self.removed_bytes) as usize
    }

    /// Puts an instance at its address, or empties the address. Returns whether the list has
    /// changed.
    pub fn set(&mut self, address: &InstanceAddress, instance: Option<Arc<Instance>>) -> bool {
        let former = self.get(address).cloned();
        if former == instance {
            return false;
        }
        self.removed_bytes += PATH_BYTES;
        if let Some(former) = former {
            self.removed_bytes += size_of::<Instance>() as u64 + former.size();
            self.bytes -= former.size();
            self.persistent_len -= usize::from(!former.ephemeral);
            self.healthy_len -= usize::from(former.healthy);
            self.serving_len -= usize::from(former.takes_traffic());
            self.checksum = self.checksum.wrapping_sub(checksum(&former));
            if instance.is_none() {
                self.instances.remove_cow(&ByAddress(former));
            }
        }
        if let Some(instance) = instance {
            self.bytes += instance.size();
            self.persistent_len += usize::from(!instance.ephemeral);
            self.healthy_len += usize::from(instance.healthy);
            self.serving_len += usize::from(instance.takes_traffic());
            self.checksum = self.checksum.wrapping_add(checksum(&instance));
            // This replaces an instance with the same address.
            self.instances.insert_cow(ByAddress(instance));
        }
        true
    }
}

impl Size for InstanceList {
    fn size(&self) -> u64 {
        self.bytes
    }
}

impl FromIterator<Arc<Instance>> for InstanceList {
    fn from_iter<I: IntoIterator<Item = Arc<Instance>>>(instances: I) -> Self {
        let mut list = Self::default();
        for instance in instances {
            list.set(&InstanceAddress::of(&instance), Some(instance));
        }
        list
    }
}

impl PartialEq for InstanceList {
    fn eq(&self, other: &Self) -> bool {
        self.iter().eq(other.iter())
    }
}

impl fmt::Debug for InstanceList {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.iter()).finish()
    }
}

#[derive(Clone)]
struct ByAddress(Arc<Instance>);

/// Lets the tree compare an instance with an address, so that it stores no keys.
trait HasAddress {
    fn address(&self) -> (&Arc<str>, u16, &Arc<str>);
}

impl HasAddress for ByAddress {
    fn address(&self) -> (&Arc<str>, u16, &Arc<str>) {
        (&self.0.ip, self.0.port, &self.0.cluster_name)
    }
}

impl HasAddress for InstanceAddress {
    fn address(&self) -> (&Arc<str>, u16, &Arc<str>) {
        (&self.ip, self.port, &self.cluster_name)
    }
}

impl Borrow<dyn HasAddress> for ByAddress {
    fn borrow(&self) -> &(dyn HasAddress + 'static) {
        self
    }
}

type Chunk<'a> = NodeRef<'a, ByAddress, (), CHUNK_LEN>;

/// Number of instances at the start of a chunk that satisfy `is_before`.
fn partition_point(chunk: &Chunk<'_>, is_before: impl Fn(&ByAddress) -> bool) -> usize {
    if chunk.pairs().last().is_none_or(|(last, ())| is_before(last)) {
        return chunk.len();
    }
    chunk.pairs().take_while(|(listed, ())| is_before(listed)).count()
}

macro_rules! order_by_address {
    ($($type:ty),*) => {$(
        impl Ord for $type {
            fn cmp(&self, other: &Self) -> Ordering {
                let (a, b) = (self.address(), other.address());
                compare(a.0, b.0).then(a.1.cmp(&b.1)).then_with(|| compare(a.2, b.2))
            }
        }

        impl PartialOrd for $type {
            fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
                Some(self.cmp(other))
            }
        }

        impl PartialEq for $type {
            fn eq(&self, other: &Self) -> bool {
                self.cmp(other).is_eq()
            }
        }

        impl Eq for $type {}
    )*};
}

order_by_address!(ByAddress, dyn HasAddress);

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::{collection::vec, prelude::*};
    use std::collections::BTreeMap;

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(testkit::cases(2, 16)))]

        #[test]
        fn lists_behave_like_copies_of_a_sorted_map(changes in vec((0..300_u16, any::<Option<bool>>()), 0..900)) {
            let sample: Instance = testkit::samples().remove(0);
            let (mut list, mut model, mut past) = (InstanceList::default(), BTreeMap::new(), Vec::new());
            for (port, kind) in changes {
                let instance = Arc::new(Instance { port, ephemeral: kind == Some(true), healthy: kind == Some(port % 2 == 0), enabled: port % 3 > 0, weight: 1.0, ..sample.clone() });
                let (address, instance) = (InstanceAddress::of(&instance), kind.and(Some(instance)));
                let former = model.insert(port, instance.clone()).flatten();
                prop_assert_eq!(former != instance, list.set(&address, instance.clone()));
                list.mark_fallback(&Arc::new(address.clone()), port % 5 == 0);
                let later = model.range(port..).filter_map(|(_, instance)| instance.as_ref());
                prop_assert!(list.iter_from(address).eq(later));
                past.push((list.clone(), model.clone()));
            }
            for (list, model) in past {
                prop_assert!(list.iter().eq(model.values().flatten()));
                prop_assert_eq!(list.checksum(), list.iter().map(|it| checksum(it)).fold(0, u64::wrapping_add));
                prop_assert_eq!(list.size(), list.iter().map(Size::size).sum::<u64>());
                prop_assert_eq!(list.len(), list.iter().count());
                prop_assert_eq!(list.persistent_len(), list.iter().filter(|it| !it.ephemeral).count());
                prop_assert_eq!(list.healthy_len(), list.iter().filter(|it| list.is_known_healthy(it)).count());
                prop_assert_eq!(list.serving_len(), list.iter().filter(|it| it.takes_traffic() && !list.is_fallback(it)).count());
            }
        }
    }
}
