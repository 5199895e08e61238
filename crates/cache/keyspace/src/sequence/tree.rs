//! A tree of parts. Each branch counts its elements.

use super::part::Part;
use triomphe::Arc;

/// Maximum number of children of one branch.
const CHILDREN_MAX: usize = 64;

/// A part or a branch.
#[derive(Clone, Debug)]
pub(super) struct Subtree {
    /// Number of elements.
    pub len: usize,
    /// Start of the subtree's first element. A search compares it first, and rarely needs to read
    /// the element itself.
    first: Prefix,
    pub node: Node,
}

#[derive(Clone, Debug)]
pub(super) enum Node {
    Part(Arc<Part>),
    Branch(Arc<Branch>),
}

/// An inner node of the tree. It has at least two children, and no child is empty.
#[derive(Clone, Debug)]
pub(super) struct Branch {
    children: Vec<Subtree>,
}

/// The first 32 bytes of an element. If the prefixes of two elements differ, the smaller one sorts
/// first. It reaches well beyond a score, because many members of a sorted set can have the same.
type Prefix = [u64; 4];

fn prefix(element: &[u8]) -> Prefix {
    let mut words = Prefix::default().map(u64::to_be_bytes);
    let len = element.len().min(size_of::<Prefix>());
    words.as_flattened_mut()[..len].copy_from_slice(&element[..len]);
    words.map(u64::from_be_bytes)
}

impl Node {
    fn prefix(&self) -> Prefix {
        match self {
            Self::Part(part) if part.len() == 0 => Prefix::default(),
            Self::Part(part) => prefix(part.get(0)),
            Self::Branch(branch) => branch.children[0].first,
        }
    }
}

impl Branch {
    pub fn into_children(self) -> impl Iterator<Item = Subtree> {
        self.children.into_iter()
    }

    /// Finds the child that contains an element. Returns the child, and the index of the element in
    /// it.
    fn locate(&self, mut index: usize) -> (usize, usize) {
        let holds = |child: &Subtree| {
            if index < child.len {
                return true;
            }
            index -= child.len;
            false
        };
        let child = self.children.iter().position(holds);
        (child.expect("a branch counts its elements"), index)
    }

    /// Chooses the child that receives a new element, and the index within that child. At the
    /// border between two children, it chooses the left child, unless that child is full and the
    /// right child is not.
    fn locate_insertion(&self, index: usize, element: &[u8]) -> (usize, usize) {
        let Some(previous) = index.checked_sub(1) else { return (0, 0) };
        let (child, previous) = self.locate(previous);
        let following = self.children.get(child + 1);
        if previous + 1 == self.children[child].len
            && !self.children[child].accepts(element)
            && following.is_some_and(|following| following.accepts(element))
        {
            return (child + 1, 0);
        }
        (child, previous + 1)
    }

    fn insert(&mut self, index: usize, element: &[u8], heap_size: &mut usize) -> Vec<Subtree> {
        let (child, index) = self.locate_insertion(index, element);
        let new = self.children[child].insert(index, element, heap_size);
        self.children.splice(child + 1..child + 1, new);
        if self.children.len() <= CHILDREN_MAX {
            return Vec::new();
        }
        vec![Subtree::branch(self.children.split_off(CHILDREN_MAX / 2))]
    }

    fn remove(&mut self, index: usize, count: usize, heap_size: &mut usize) -> usize {
        let (child, index) = self.locate(index);
        let removed = self.children[child].remove(index, count, heap_size);
        if self.children[child].len == 0 {
            let empty = self.children.remove(child);
            *heap_size -= empty.part_size();
        } else {
            self.merge(child.min(self.children.len() - 2), heap_size);
        }
        removed
    }

    /// Merges a child with the next one, if both are parts and fit into one.
    fn merge(&mut self, child: usize, heap_size: &mut usize) {
        let [low, high] = &mut self.children[child..child + 2] else { return };
        let (Node::Part(left), Node::Part(right)) = (&mut low.node, &high.node) else { return };
        if left.can_append(right) {
            *heap_size -= left.heap_size() + right.heap_size();
            let left = Arc::make_mut(left);
            left.append(right, 0);
            *heap_size += left.heap_size();
            low.len += high.len;
            self.children.remove(child + 1);
        }
    }
}

/// Changes a part, after copying it if a snapshot still refers to it.
fn change<R>(
    part: &mut Arc<Part>,
    heap_size: &mut usize,
    change: impl FnOnce(&mut Part) -> R,
) -> R {
    *heap_size -= part.heap_size();
    let part = Arc::make_mut(part);
    let result = change(part);
    *heap_size += part.heap_size();
    result
}

/// Inserts an element. Returns any additional parts, which the caller must place after `part`.
fn insert(
    part: &mut Arc<Part>,
    index: usize,
    element: &[u8],
    heap_size: &mut usize,
) -> Vec<Subtree> {
    if part.accepts(element) {
        change(part, heap_size, |part| part.insert(index, element));
        return Vec::new();
    }
    if index == part.len() {
        // Starts a new part instead of splitting the full one. This keeps parts full when elements
        // arrive in order.
        return vec![Subtree::part(Part::new(element), heap_size)];
    }
    if index == 0 {
        let first = Part::new(element);
        *heap_size += first.heap_size();
        return vec![Subtree::new(Node::Part(std::mem::replace(part, Arc::new(first))))];
    }
    let is_long = !Part::new(&[]).accepts(element);
    let cut = if is_long { index } else { part.middle() };
    let mut right = change(part, heap_size, |part| part.split_off(cut));
    let mut new = Vec::new();
    if is_long {
        new.push(Subtree::part(Part::new(element), heap_size));
    } else if index <= cut {
        change(part, heap_size, |part| part.insert(index, element));
    } else {
        right.insert(index - cut, element);
    }
    new.push(Subtree::part(right, heap_size));
    new
}

impl Subtree {
    fn new(node: Node) -> Self {
        let len = match &node {
            Node::Part(part) => part.len(),
            Node::Branch(branch) => branch.children.iter().map(|child| child.len).sum(),
        };
        Self { len, first: node.prefix(), node }
    }

    /// Creates a subtree of one part, and adds its memory to `heap_size`.
    pub fn part(part: Part, heap_size: &mut usize) -> Self {
        *heap_size += part.heap_size();
        Self::new(Node::Part(Arc::new(part)))
    }

    pub fn branch(children: Vec<Self>) -> Self {
        Self::new(Node::Branch(Arc::new(Branch { children })))
    }

    /// Follows a change of the element at `index`.
    fn update_prefix(&mut self, index: usize) {
        if index == 0 {
            self.first = self.node.prefix();
        }
        debug_assert_eq!(self.first, self.node.prefix());
    }

    fn part_size(&self) -> usize {
        if let Node::Part(part) = &self.node { part.heap_size() } else { 0 }
    }

    fn accepts(&self, element: &[u8]) -> bool {
        if let Node::Part(part) = &self.node { part.accepts(element) } else { true }
    }

    /// Finds the part that contains an element. Returns the part, and the index of the element in
    /// it.
    pub fn locate(&self, mut index: usize) -> (&Part, usize) {
        let mut subtree = self;
        loop {
            match &subtree.node {
                Node::Part(part) => return (part, index),
                Node::Branch(branch) => {
                    let (child, rest) = branch.locate(index);
                    (subtree, index) = (&branch.children[child], rest);
                }
            }
        }
    }

    /// Whether the first element is less than `element`, which has this prefix.
    fn begins_before(&self, element: &[u8], prefix: &Prefix) -> bool {
        let by_prefix = self.first.cmp(prefix);
        by_prefix.then_with(|| self.locate(0).0.get(0).cmp(element)).is_lt()
    }

    /// Finds the last part that begins before `element`, or else the first part. Also returns the
    /// number of elements before that part.
    pub fn search(&self, element: &[u8]) -> (&Part, usize) {
        let prefix = prefix(element);
        let (mut subtree, mut before) = (self, 0);
        loop {
            match &subtree.node {
                Node::Part(part) => return (part, before),
                Node::Branch(branch) => {
                    let children = &branch.children;
                    let after =
                        children.partition_point(|child| child.begins_before(element, &prefix));
                    let child = after.saturating_sub(1);
                    before += children[..child].iter().map(|child| child.len).sum::<usize>();
                    subtree = &children[child];
                }
            }
        }
    }

    /// Inserts an element. Returns any additional subtrees, which the caller must place after this
    /// subtree.
    pub fn insert(&mut self, index: usize, element: &[u8], heap_size: &mut usize) -> Vec<Self> {
        let new = match &mut self.node {
            Node::Part(part) => insert(part, index, element, heap_size),
            Node::Branch(branch) => Arc::make_mut(branch).insert(index, element, heap_size),
        };
        self.len = self.len + 1 - new.iter().map(|subtree| subtree.len).sum::<usize>();
        self.update_prefix(index);
        new
    }

    /// Replaces an element by another one of the same length.
    pub fn overwrite(&mut self, index: usize, element: &[u8], heap_size: &mut usize) {
        match &mut self.node {
            Node::Part(part) => change(part, heap_size, |part| part.overwrite(index, element)),
            Node::Branch(branch) => {
                let (child, index) = branch.locate(index);
                let children = &mut Arc::make_mut(branch).children;
                children[child].overwrite(index, element, heap_size);
            }
        }
        self.update_prefix(index);
    }

    /// Removes up to `count` elements, but only from one part. Returns the number of removed
    /// elements.
    pub fn remove(&mut self, index: usize, count: usize, heap_size: &mut usize) -> usize {
        let removed = match &mut self.node {
            Node::Part(part) if index == 0 && count >= part.len() => {
                // Replaces the part with an empty part. Calling `change` instead would needlessly
                // copy a part that a snapshot shares.
                *heap_size -= part.heap_size();
                let removed = std::mem::take(part).len();
                *heap_size += part.heap_size();
                removed
            }
            Node::Part(part) => {
                let count = count.min(part.len() - index);
                change(part, heap_size, |part| part.remove(index, count));
                count
            }
            Node::Branch(branch) => Arc::make_mut(branch).remove(index, count, heap_size),
        };
        self.len -= removed;
        if let Node::Branch(branch) = &mut self.node
            && branch.children.len() == 1
            && let Some(only) = Arc::make_mut(branch).children.pop()
        {
            *self = only;
        }
        self.update_prefix(index);
        removed
    }
}
