//! A B-tree whose clones share their parts. A part is removed when it is empty; parts are never
//! merged.

use crate::trash::{Part, Trash};
use std::{borrow::Borrow, fmt::Debug, mem};
use triomphe::Arc;

/// Maximum number of items of a leaf, and of children of a branch.
const WIDTH: usize = 32;
/// Estimated memory of a part besides its items: two allocations, and its place in a branch.
const PART_BYTES: usize = 112;

/// An item of a [`SharedTree`]. A clone must be cheap, and have the same `heap_size`.
pub(crate) trait TreeItem: Clone + Send + Sync + 'static {
    type Key: Ord + Clone + Debug + Send + Sync;

    fn key(&self) -> &Self::Key;

    fn heap_size(&self) -> usize {
        0
    }

    /// Passes large contents to the trash.
    fn discard(self, _trash: &mut Trash) {}
}

#[derive(Clone, Debug)]
pub(crate) struct SharedTree<T: TreeItem> {
    len: usize,
    bytes: usize,
    root: Option<Arc<Level<T>>>,
}

/// A subtree, and a lower bound of its keys. The bound of a branch's first child is ignored.
type Child<T> = (<T as TreeItem>::Key, SharedTree<T>);

#[derive(Clone, Debug)]
enum Level<T: TreeItem> {
    Leaf(Vec<T>),
    Branch(Vec<Child<T>>),
}

impl<T: TreeItem> Default for SharedTree<T> {
    fn default() -> Self {
        Self { len: 0, bytes: 0, root: None }
    }
}

fn size<T: TreeItem>(item: &T) -> usize {
    size_of::<T>() + item.heap_size()
}

fn search<T: TreeItem<Key: Borrow<K>>, K: Ord + ?Sized>(
    items: &[T],
    key: &K,
) -> Result<usize, usize> {
    items.binary_search_by(|item| K::cmp(item.key().borrow(), key))
}

fn choose<T: TreeItem<Key: Borrow<K>>, K: Ord + ?Sized>(children: &[Child<T>], key: &K) -> usize {
    children[1..].partition_point(|(bound, _)| K::le(bound.borrow(), key))
}

fn take<T>(items: &mut Vec<T>, index: usize) -> T {
    let item = items.remove(index);
    if !items.is_empty() && items.len() * 4 <= items.capacity() {
        items.shrink_to_fit();
    }
    item
}

impl<T: TreeItem> SharedTree<T> {
    fn new(level: Level<T>) -> Self {
        let (len, bytes) = match &level {
            Level::Leaf(items) => (items.len(), items.iter().map(size).sum()),
            Level::Branch(children) => {
                children.iter().fold((0, 0), |sum, (_, it)| (sum.0 + it.len, sum.1 + it.bytes))
            }
        };
        Self { len, bytes: PART_BYTES + bytes, root: Some(Arc::new(level)) }
    }

    pub fn len(&self) -> usize {
        self.len
    }

    pub fn heap_size(&self) -> usize {
        self.bytes
    }

    pub fn get<K: Ord + ?Sized>(&self, key: &K) -> Option<&T>
    where
        T::Key: Borrow<K>,
    {
        match self.root.as_deref()? {
            Level::Leaf(items) => search(items, key).ok().map(|index| &items[index]),
            Level::Branch(children) => children[choose(children, key)].1.get(key),
        }
    }

    /// The rank of the item with this key, or else the number of items with smaller keys.
    pub fn rank(&self, key: &T::Key) -> Result<usize, usize> {
        match self.root.as_deref().ok_or(0_usize)? {
            Level::Leaf(items) => search(items, key),
            Level::Branch(children) => {
                let index = choose(children, key);
                let before: usize = children[..index].iter().map(|(_, child)| child.len).sum();
                children[index].1.rank(key).map(|it| before + it).map_err(|it| before + it)
            }
        }
    }

    /// The items from a rank to the end of their leaf.
    fn leaf_from(&self, mut rank: usize) -> &[T] {
        match self.root.as_deref() {
            None => &[],
            Some(Level::Leaf(items)) => items.get(rank..).unwrap_or_default(),
            Some(Level::Branch(children)) => {
                for (_, child) in children {
                    if rank < child.len {
                        return child.leaf_from(rank);
                    }
                    rank -= child.len;
                }
                &[]
            }
        }
    }

    pub fn at(&self, rank: usize) -> Option<&T> {
        self.leaf_from(rank).first()
    }

    pub fn last(&self) -> Option<&T> {
        match self.root.as_deref()? {
            Level::Leaf(items) => items.last(),
            Level::Branch(children) => children.last()?.1.last(),
        }
    }

    pub fn iter(&self) -> impl Iterator<Item = &T> {
        self.iter_from(0)
    }

    pub fn iter_from(&self, mut rank: usize) -> impl Iterator<Item = &T> {
        let leaves = std::iter::from_fn(move || {
            let items = self.leaf_from(rank);
            rank += items.len();
            (!items.is_empty()).then_some(items)
        });
        leaves.flatten()
    }

    /// The items whose key is at least `key`.
    pub fn since(&self, key: T::Key) -> impl Iterator<Item = &T> {
        self.iter_from(self.rank(&key).unwrap_or_else(|rank| rank))
    }

    /// Changes an item, but not its key.
    pub fn update<K: Ord + ?Sized, R>(
        &mut self,
        key: &K,
        change: impl FnOnce(&mut T) -> R,
    ) -> Option<R>
    where
        T::Key: Borrow<K>,
    {
        let (before, result, after) = match Arc::make_mut(self.root.as_mut()?) {
            Level::Leaf(items) => {
                let index = search(items, key).ok()?;
                let item = &mut items[index];
                (item.heap_size(), change(item), item.heap_size())
            }
            Level::Branch(children) => {
                let index = choose(children, key);
                let child = &mut children[index].1;
                (child.bytes, child.update(key, change)?, child.bytes)
            }
        };
        self.bytes = self.bytes + after - before;
        Some(result)
    }

    /// Adds an item. Returns the item that it replaces.
    pub fn insert(&mut self, item: T) -> Option<T> {
        let mut replaced = None;
        if let Some(right) = self.insert_below(item, &mut replaced) {
            let left = (right.0.clone(), mem::take(self));
            *self = Self::new(Level::Branch(vec![left, right]));
        }
        replaced
    }

    /// Returns the new right neighbour if the root was split.
    fn insert_below(&mut self, item: T, replaced: &mut Option<T>) -> Option<Child<T>> {
        let Some(root) = &mut self.root else {
            *self = Self::new(Level::Leaf(vec![item]));
            return None;
        };
        let (bound, level) = match Arc::make_mut(root) {
            Level::Leaf(items) => {
                self.bytes += size(&item);
                let index = match search(items, item.key()) {
                    Ok(index) => {
                        self.bytes -= size(&items[index]);
                        *replaced = Some(mem::replace(&mut items[index], item));
                        return None;
                    }
                    Err(index) => index,
                };
                self.len += 1;
                // Items that arrive in order leave full leaves behind.
                let right = if index == WIDTH {
                    vec![item]
                } else {
                    items.insert(index, item);
                    split(items)?
                };
                (right[0].key().clone(), Level::Leaf(right))
            }
            Level::Branch(children) => {
                let index = choose(children, item.key());
                let child = &mut children[index].1;
                self.bytes -= child.bytes;
                let new = child.insert_below(item, replaced);
                self.bytes += child.bytes + new.as_ref().map_or(0, |(_, new)| new.bytes);
                self.len += usize::from(replaced.is_none());
                children.insert(index + 1, new?);
                let right = split(children)?;
                (right[0].0.clone(), Level::Branch(right))
            }
        };
        let right = Self::new(level);
        self.len -= right.len;
        self.bytes -= right.bytes - PART_BYTES;
        Some((bound, right))
    }

    pub fn remove<K: Ord + ?Sized>(&mut self, key: &K) -> Option<T>
    where
        T::Key: Borrow<K>,
    {
        let item = self.remove_below(key)?;
        while let Some(Level::Branch(children)) = self.root.as_deref()
            && let [(_, only)] = &children[..]
        {
            *self = only.clone();
        }
        Some(item)
    }

    fn remove_below<K: Ord + ?Sized>(&mut self, key: &K) -> Option<T>
    where
        T::Key: Borrow<K>,
    {
        let item = match Arc::make_mut(self.root.as_mut()?) {
            Level::Leaf(items) => {
                let index = search(items, key).ok()?;
                self.bytes -= size(&items[index]);
                take(items, index)
            }
            Level::Branch(children) => {
                let index = choose(children, key);
                let child = &mut children[index].1;
                let (before, item) = (child.bytes, child.remove_below(key)?);
                self.bytes -= before - child.bytes;
                if child.len == 0 {
                    take(children, index);
                }
                item
            }
        };
        self.len -= 1;
        if self.len == 0 {
            *self = Self::default();
        }
        Some(item)
    }
}

/// Removes the second half of a part that is too large.
fn split<T>(items: &mut Vec<T>) -> Option<Vec<T>> {
    let right = (items.len() > WIDTH).then(|| items.split_off(WIDTH / 2))?;
    items.shrink_to_fit();
    Some(right)
}

impl<T: TreeItem> Part for SharedTree<T> {
    fn free(self: Box<Self>, trash: &mut Trash) {
        match self.root.and_then(|root| Arc::try_unwrap(root).ok()) {
            Some(Level::Leaf(items)) => items.into_iter().for_each(|item| item.discard(trash)),
            Some(Level::Branch(children)) => children.into_iter().for_each(|(_, it)| trash.add(it)),
            None => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rdb::StreamId;
    use std::collections::BTreeSet;

    fn check_counts(tree: &SharedTree<StreamId>) {
        let Some(level) = tree.root.as_deref() else { return };
        let counted = SharedTree::new(level.clone());
        assert_eq!((tree.len, tree.bytes), (counted.len, counted.bytes));
        if let Level::Branch(children) = level {
            children.iter().for_each(|(_, child)| check_counts(child));
        }
    }

    #[test]
    fn tree_and_its_clones_match_a_model() {
        let mut rng = base::Rng::from_seed([1; 32]);
        let (mut tree, mut model) = (SharedTree::default(), BTreeSet::new());
        for insertions in [9, 5, 0, 0, 0, 1, 9] {
            let (clone, old) = (tree.clone(), model.clone());
            for _ in 0..6000 {
                let id = StreamId { ms: rng.next_u64() % 3000, sequence: 0 };
                if rng.next_u64() % 10 < insertions {
                    assert_eq!(tree.insert(id), model.replace(id));
                } else {
                    assert_eq!(tree.remove(&id), model.take(&id));
                }
                assert_eq!(tree.since(id).next(), model.range(id..).next());
            }
            assert!(tree.iter().eq(&model) && clone.iter().eq(&old));
            check_counts(&tree);
        }
    }
}
