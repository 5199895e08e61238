//! A hash table that is split into segments of limited size. The segments form a tree, ordered by
//! the hash of the keys.
//!
//! Each operation visits only one path of the tree, so its cost grows only logarithmically. A
//! snapshot shares the segments and branches with the table. The table copies a shared segment or
//! branch before it changes it (copy-on-write).

mod entries;
mod parts;
mod walk;

pub(crate) use parts::IntoSegments;
pub(crate) use walk::ReadCursor;

use crate::{
    access::{Access, Stamp},
    location::{KeyHasher, Location},
    object::Object,
    segment::{Content, Entry, NEVER, Segment},
};
use triomphe::Arc;

/// Maximum number of children of one branch.
const CHILDREN_MAX: usize = 64;
/// A segment with fewer entries than this is merged with its neighbour, if possible.
const ENTRIES_MIN: usize = 16;

#[derive(Clone, Debug)]
enum Node<V> {
    Leaf(Arc<Segment<V>>),
    Branch(Arc<Branch<V>>),
}

#[derive(Clone, Debug)]
struct Branch<V> {
    /// Ordered by `first`. A branch has at least one child.
    children: Vec<Child<V>>,
}

#[derive(Clone, Debug)]
struct Child<V> {
    /// Start of the range of hash positions that this child covers. The first child of a branch
    /// also covers all lower positions.
    first: u64,
    node: Node<V>,
}

/// Keys with their values.
#[derive(Clone, Debug)]
pub(crate) struct Table<V> {
    root: Option<Node<V>>,
    len: u32,
    /// Number of keys that expire.
    expiring: u32,
    heap_size: usize,
}

impl<V> Default for Table<V> {
    fn default() -> Self {
        Self { root: None, len: 0, expiring: 0, heap_size: 0 }
    }
}

/// An entry and its place in a segment.
pub(crate) struct Found<'a, V> {
    segment: &'a Segment<V>,
    /// Valid until the table changes.
    pub number: usize,
}

impl<'a, V: Object> Found<'a, V> {
    pub fn entry(&self) -> Entry<'a, V> {
        self.segment.entry(self.number)
    }

    /// Earliest time at which the key, or one of its hash fields, expires.
    pub fn first_expiry(&self) -> u64 {
        self.segment.first_expiry(self.number)
    }

    /// The stamp by which LRU and LFU rank the entry.
    pub fn access(&self) -> Stamp {
        self.segment.access(self.number)
    }

    /// Overwrites the stamp, for a key that comes from an RDB file or from `RESTORE`.
    pub fn restore_access(&self, access: Stamp) {
        self.segment.restore_access(self.number, access);
    }

    /// Records that the entry was used.
    pub fn set_access(&self, access: Access) {
        self.segment.set_access(self.number, access);
    }
}

impl<V> Branch<V> {
    fn child(&self, position: u64) -> usize {
        self.children.partition_point(|child| child.first <= position).saturating_sub(1)
    }
}

impl<V: Object> Node<V> {
    fn segment(&self, position: u64) -> &Segment<V> {
        let mut node = self;
        loop {
            match node {
                Self::Leaf(segment) => return segment,
                Self::Branch(branch) => node = &branch.children[branch.child(position)].node,
            }
        }
    }

    fn segment_mut(&mut self, position: u64) -> &mut Segment<V> {
        let mut node = self;
        loop {
            match node {
                Self::Leaf(segment) => return Arc::make_mut(segment),
                Self::Branch(branch) => {
                    let branch = Arc::make_mut(branch);
                    let child = branch.child(position);
                    node = &mut branch.children[child].node;
                }
            }
        }
    }

    /// Splits the segment that contains `position`. If this node is split as a result, returns its
    /// new right neighbour.
    fn split(
        &mut self,
        position: u64,
        hasher: &KeyHasher,
        heap_size: &mut usize,
    ) -> Option<Child<V>> {
        match self {
            Self::Leaf(segment) => {
                let segment = Arc::make_mut(segment);
                *heap_size -= segment.heap_size();
                let (first, high) = segment.split(hasher);
                *heap_size += segment.heap_size() + high.heap_size();
                Some(Child { first, node: Self::Leaf(Arc::new(high)) })
            }
            Self::Branch(branch) => {
                let branch = Arc::make_mut(branch);
                let child = branch.child(position);
                let new = branch.children[child].node.split(position, hasher, heap_size)?;
                branch.children.insert(child + 1, new);
                if branch.children.len() <= CHILDREN_MAX {
                    return None;
                }
                let children = branch.children.split_off(CHILDREN_MAX / 2);
                Some(Child {
                    first: children[0].first,
                    node: Self::Branch(Arc::new(Branch { children })),
                })
            }
        }
    }

    /// Merges the segment that contains `position` with a neighbour, if both fit into one segment.
    fn merge(&mut self, position: u64, heap_size: &mut usize) {
        let Self::Branch(branch) = self else { return };
        let branch = Arc::make_mut(branch);
        let child = branch.child(position);
        branch.children[child].node.merge(position, heap_size);
        let right = if child + 1 < branch.children.len() { child + 1 } else { child };
        if right > 0
            && let (Self::Leaf(low), Self::Leaf(high)) =
                (&branch.children[right - 1].node, &branch.children[right].node)
            && low.can_merge(high)
        {
            let removed = branch.children.remove(right);
            if let (Self::Leaf(low), Self::Leaf(high)) =
                (&mut branch.children[right - 1].node, removed.node)
            {
                let low = Arc::make_mut(low);
                *heap_size -= low.heap_size() + high.heap_size();
                low.merge(Arc::unwrap_or_clone(high));
                *heap_size += low.heap_size();
            }
        }
        if branch.children.len() == 1
            && let Some(only) = branch.children.pop()
        {
            *self = only.node;
        }
    }
}

impl<V: Object> Table<V> {
    pub fn len(&self) -> usize {
        self.len as usize
    }

    /// Number of keys that expire.
    pub fn expiring(&self) -> usize {
        self.expiring as usize
    }

    /// Heap memory in bytes.
    pub fn heap_size(&self) -> usize {
        self.heap_size
    }

    pub fn find(&self, at: Location, key: &[u8]) -> Option<Found<'_, V>> {
        let segment = self.root.as_ref()?.segment(at.position);
        let number = segment.find(at.tag, key)?;
        Some(Found { segment, number })
    }

    /// Returns an entry again without a search, by its [`Found::number`].
    pub fn find_again(&self, at: Location, number: usize) -> Found<'_, V> {
        Found { segment: self.segment(at).expect("the entry was found"), number }
    }

    pub fn get(&self, at: Location, key: &[u8]) -> Option<Entry<'_, V>> {
        self.find(at, key).map(|found| found.entry())
    }

    /// Returns the segment whose range of hash positions contains `at`, or `None` if the table is
    /// empty.
    pub fn segment(&self, at: Location) -> Option<&Segment<V>> {
        self.root.as_ref().map(|root| root.segment(at.position))
    }

    /// Returns the segment that contains `position`, unless a snapshot shares it. The caller must
    /// not change its entries or its size.
    pub fn unshared_segment(&mut self, position: u64) -> Option<&mut Segment<V>> {
        let mut node = self.root.as_mut()?;
        loop {
            match node {
                Node::Leaf(segment) => return Arc::get_mut(segment),
                Node::Branch(branch) => {
                    let child = branch.child(position);
                    node = &mut Arc::get_mut(branch)?.children[child].node;
                }
            }
        }
    }

    /// Runs `change` on the segment that contains `position`. Updates the table's heap size and its
    /// count of expiring keys.
    fn update<R>(&mut self, position: u64, change: impl FnOnce(&mut Segment<V>) -> R) -> R {
        let segment =
            self.root.get_or_insert_with(|| Node::Leaf(Arc::default())).segment_mut(position);
        let (before, expiring) = (segment.heap_size(), segment.expiring());
        let result = change(segment);
        self.heap_size = self.heap_size + segment.heap_size() - before;
        self.expiring = (self.expiring as usize + segment.expiring() - expiring) as u32;
        result
    }

    /// Stores a value. Returns `None` if the key is new, `Some(Some(object))` if an object was
    /// replaced, and `Some(None)` if inline bytes were replaced.
    pub fn set(
        &mut self,
        at: Location,
        key: &[u8],
        content: Content<'_, V>,
        expires_at: u64,
        access: Access,
        hasher: &KeyHasher,
    ) -> Option<Option<V>> {
        if self.root.is_none() {
            self.root = Some(Node::Leaf(Arc::default()));
            self.heap_size += Segment::<V>::default().heap_size();
        }
        let mut content = Some(content);
        loop {
            let replaced = self.update(at.position, |segment| {
                if let Some(number) = segment.find(at.tag, key) {
                    if !segment.has_room() {
                        return None;
                    }
                    segment.set_access(number, access);
                    return Some(Some(segment.replace(number, key, content.take()?, expires_at)));
                }
                if segment.is_full() {
                    return None;
                }
                segment.push(at.tag, key, content.take()?, expires_at, access.first());
                Some(None)
            });
            if let Some(replaced) = replaced {
                self.len += u32::from(replaced.is_none());
                return replaced;
            }
            self.split(at.position, hasher);
        }
    }

    /// Changes the expiry of a key. Returns whether the key exists.
    pub fn set_expiry(
        &mut self,
        at: Location,
        key: &[u8],
        expires_at: u64,
        hasher: &KeyHasher,
    ) -> bool {
        let Some(found) = self.find(at, key) else { return false };
        let mut number = found.number;
        if !found.segment.has_room() {
            self.split(at.position, hasher);
            number = self.find(at, key).expect("a split keeps all keys").number;
        }
        self.update(at.position, |segment| segment.set_expiry(number, expires_at));
        true
    }

    fn split(&mut self, position: u64, hasher: &KeyHasher) {
        let Some(root) = &mut self.root else { return };
        if let Some(right) = root.split(position, hasher, &mut self.heap_size)
            && let Some(left) = self.root.take()
        {
            let children = vec![Child { first: 0, node: left }, right];
            self.root = Some(Node::Branch(Arc::new(Branch { children })));
        }
    }

    /// Recomputes and returns the earliest expiry in the segment that contains `position`.
    pub fn update_earliest_expiry(&mut self, position: u64) -> u64 {
        if self.root.is_none() {
            return NEVER;
        }
        self.update(position, |segment| {
            segment.update_earliest_expiry();
            segment.earliest_expiry()
        })
    }

    /// Changes an object in place. Returns `None` if the key is missing, or if its value is not an
    /// object.
    pub fn change<R>(
        &mut self,
        at: Location,
        key: &[u8],
        change: impl FnOnce(&mut V) -> R,
    ) -> Option<R> {
        let number = self.find(at, key)?.number;
        self.update(at.position, |segment| {
            let object = segment.object_mut(number)?;
            let before = object.heap_size();
            let result = change(object);
            let (after, earliest_expiry) = (object.heap_size(), object.earliest_expiry());
            segment.changed_object(before, after, earliest_expiry);
            Some(result)
        })
    }

    /// Removes a key. Returns `None` if the key does not exist. The inner option is the former
    /// value, if it was an object.
    pub fn remove(&mut self, at: Location, key: &[u8]) -> Option<Option<V>> {
        let number = self.find(at, key)?.number;
        let (object, left) =
            self.update(at.position, |segment| (segment.remove(number), segment.len()));
        self.len -= 1;
        if self.len == 0 {
            *self = Self::default();
        } else if left < ENTRIES_MIN
            && let Some(root) = &mut self.root
        {
            root.merge(at.position, &mut self.heap_size);
        }
        Some(object)
    }
}
