//! Freeing a removed sequence part by part.

use super::{
    Sequence,
    tree::{Node, Subtree},
};
use crate::trash::{Part, Trash};
use triomphe::Arc;

impl Part for Sequence {
    fn free(self: Box<Self>, trash: &mut Trash) {
        trash.add(self.root);
    }
}

impl Part for Subtree {
    fn free(self: Box<Self>, trash: &mut Trash) {
        if let Node::Branch(branch) = self.node
            && let Ok(branch) = Arc::try_unwrap(branch)
        {
            branch.into_children().for_each(|child| trash.add(child));
        }
    }
}
