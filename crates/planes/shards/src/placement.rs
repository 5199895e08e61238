//! Which stores form a shard, and which of them leads. A *group* lists the stores of a shard, the
//! primary first.

use crate::StoreName;
use base::NodeId;
use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet, VecDeque},
    sync::Arc,
};

/// The stores that belong to no shard.
#[derive(Debug, Default)]
pub(crate) struct Spares {
    free: BTreeMap<NodeId, VecDeque<StoreName>>,
    zones: BTreeMap<NodeId, Arc<str>>,
    /// Number of shards that two nodes share.
    pairs: BTreeMap<(NodeId, NodeId), usize>,
}

impl Spares {
    pub(crate) fn add_node(&mut self, node: NodeId, zone: Arc<str>, free: VecDeque<StoreName>) {
        self.zones.insert(node, zone);
        if !free.is_empty() {
            self.free.insert(node, free);
        }
    }

    pub(crate) fn all(&self) -> impl Iterator<Item = StoreName> {
        self.free.values().flatten().copied()
    }

    pub(crate) fn has_on(&self, node: NodeId) -> bool {
        self.free.contains_key(&node)
    }

    pub(crate) fn zone(&self, node: NodeId) -> Option<&str> {
        self.zones.get(&node).map(|zone| &**zone)
    }

    pub(crate) fn count_pairs(&mut self, group: &[StoreName]) {
        for (one, other) in group.iter().flat_map(|one| group.iter().map(move |it| (one, it))) {
            *self.pairs.entry((one.node, other.node)).or_default() += 1;
        }
    }

    /// Takes the best store to add to a group: never on a node of the group, and in another zone if
    /// possible.
    ///
    /// The fullest zone and node give first, so that the last spares are not all in one place.
    /// Among equals, nodes that share few shards pair up, so that the load of a failed node
    /// spreads.
    pub(crate) fn take(&mut self, group: &[StoreName]) -> Option<StoreName> {
        self.take_if(group, |_, _| true)
    }

    /// Like [`Self::take`], but only from a node that `suits`, given its number of spares.
    pub(crate) fn take_if(
        &mut self,
        group: &[StoreName],
        suits: impl Fn(NodeId, usize) -> bool,
    ) -> Option<StoreName> {
        let mut free_in_zone: BTreeMap<&str, usize> = BTreeMap::new();
        for (node, free) in &self.free {
            *free_in_zone.entry(&self.zones[node]).or_default() += free.len();
        }
        let others = self.free.iter().filter(|(node, _)| group.iter().all(|it| it.node != **node));
        let others = others.filter(|(node, free)| suits(**node, free.len()));
        let (node, _) = others.min_by_key(|(node, free)| {
            let zone = &self.zones[*node];
            let in_zone = group.iter().filter(|it| self.zones.get(&it.node) == Some(zone)).count();
            let shared = group.iter().filter_map(|it| self.pairs.get(&(it.node, **node)));
            (in_zone, Reverse(free_in_zone[&**zone]), Reverse(free.len()), shared.sum::<usize>())
        })?;
        let node = *node;
        let store = self.free.get_mut(&node)?.pop_front();
        self.free.retain(|_, free| !free.is_empty());
        store
    }

    /// Number of spares that fit into `count` groups, each of which takes at most one store of a
    /// node.
    fn usable(&self, count: usize) -> usize {
        self.free.values().map(|free| free.len().min(count)).sum()
    }

    /// Forms at most `count_max` groups of `size` stores, or of one store on each node if there are
    /// fewer nodes.
    pub(crate) fn form_groups(mut self, size: usize, count_max: usize) -> Vec<Vec<StoreName>> {
        let size = size.min(self.free.len()).max(1);
        let mut groups = Vec::new();
        let counts = (1..=count_max).take_while(|count| self.usable(*count) >= count * size);
        for left in (1..=counts.count()).rev() {
            let mut group = Vec::new();
            // A node with a store for each remaining group wastes one if it sits out. Only the
            // surplus may be wasted.
            let full = self.free.values().filter(|free| free.len() >= left).count();
            let needed = full.saturating_sub(self.usable(left) - left * size);
            for place in 0..size {
                group.extend(self.take_if(&group, |_, free| place >= needed || free >= left));
            }
            self.count_pairs(&group);
            groups.push(group);
        }
        while let Some((group, place)) = next_handover(&groups) {
            groups[group].swap(0, place);
        }
        groups
    }
}

/// The next handover towards equal numbers of primaries, as a group and the place of the successor
/// in it.
///
/// A busy node may share no shard with an idle one. So this searches a chain of handovers from a
/// node to one with at least two primaries fewer, and returns its last link. The chain gets shorter
/// with each call.
pub(crate) fn next_handover(groups: &[Vec<StoreName>]) -> Option<(usize, usize)> {
    let mut led: BTreeMap<NodeId, Vec<usize>> = BTreeMap::new();
    for (number, group) in groups.iter().enumerate() {
        led.entry(group[0].node).or_default().push(number);
    }
    let groups_of = |node: NodeId| led.get(&node).map_or(&[][..], Vec::as_slice);
    let chain_from = |count: usize| {
        let mut seen: BTreeSet<_> =
            led.keys().copied().filter(|it| led[it].len() == count).collect();
        let mut queue: VecDeque<NodeId> = seen.iter().copied().collect();
        while let Some(node) = queue.pop_front() {
            for group in groups_of(node) {
                for (place, store) in groups[*group].iter().enumerate() {
                    if groups_of(store.node).len() + 2 <= count {
                        return Some((*group, place));
                    }
                    queue.extend(seen.insert(store.node).then_some(store.node));
                }
            }
        }
        None
    };
    let counts: BTreeSet<usize> = led.values().map(Vec::len).collect();
    counts.into_iter().rev().find_map(chain_from)
}
