//! Frees tables step by step. A removed table is freed through the trash. A snapshot releases its
//! tables segment by segment.

use super::{Node, Table};
use crate::{
    object::Object,
    segment::Segment,
    trash::{Part, Trash},
};
use triomphe::Arc;

/// Iterates over the segments of several tables, in order. It keeps no reference to segments that
/// it has already returned.
#[derive(Clone)]
pub(crate) struct IntoSegments<V> {
    /// Stack of the tree nodes that are still to be visited.
    nodes: Vec<Node<V>>,
}

impl<V: Object> IntoSegments<V> {
    pub fn new(tables: &[Table<V>]) -> Self {
        Self { nodes: tables.iter().rev().filter_map(|table| table.root.clone()).collect() }
    }
}

impl<V: Object> Iterator for IntoSegments<V> {
    type Item = Arc<Segment<V>>;

    fn next(&mut self) -> Option<Self::Item> {
        loop {
            match self.nodes.pop()? {
                Node::Leaf(segment) => return Some(segment),
                Node::Branch(branch) => {
                    self.nodes.extend(branch.children.iter().rev().map(|child| child.node.clone()));
                }
            }
        }
    }
}

impl<V: Object + Send + Sync + 'static> Part for Table<V> {
    fn free(self: Box<Self>, trash: &mut Trash) {
        self.root.into_iter().for_each(|root| trash.add(root));
    }
}

impl<V: Object + Send + Sync + 'static> Part for Node<V> {
    fn free(self: Box<Self>, trash: &mut Trash) {
        match *self {
            Self::Leaf(segment) => {
                if let Ok(segment) = Arc::try_unwrap(segment) {
                    segment.into_objects().for_each(|object| object.discard(trash));
                }
            }
            Self::Branch(branch) => {
                if let Ok(branch) = Arc::try_unwrap(branch) {
                    branch.children.into_iter().for_each(|child| trash.add(child.node));
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        access::Access,
        location::KeyHasher,
        segment::{Content, NEVER},
        value::Text,
    };
    use base::Rng;

    #[test]
    fn returned_segments_are_not_kept() {
        let hasher = KeyHasher::new(&mut Rng::from_seed([1; 32]));
        let mut table = Table::<Text>::default();
        for key in (0..20_000_u32).map(u32::to_le_bytes) {
            let content = Content::Bytes(b"");
            table.set(hasher.locate(&key), &key, content, NEVER, Access::default(), &hasher);
        }
        let segments = IntoSegments::new(&[table]);
        let lengths = segments.map(|segment| Arc::try_unwrap(segment).map_or(0, |own| own.len()));
        assert_eq!(lengths.sum::<usize>(), 20_000);
    }
}
