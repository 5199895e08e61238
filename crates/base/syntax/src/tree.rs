//! The values of a content and their positions, in one shape for all formats.

use crate::index::Index;
use std::{ops::Range, rc::Rc};

/// A value.
#[derive(Debug)]
pub(crate) struct Node {
    /// Includes quotes and brackets, but no YAML anchor or tag.
    pub(crate) span: Range<usize>,
    pub(crate) tag: Option<Box<str>>,
    pub(crate) value: Value,
}

#[derive(Debug)]
pub(crate) enum Value {
    /// A scalar whose type follows from its text.
    Plain(String),
    /// A scalar that is a string, whatever it looks like.
    Text(String),
    List(Layout, Vec<Member>),
    Map(Layout, Vec<Member>),
    Alias(Rc<Node>),
}

/// What separates the members of a collection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Layout {
    Lines,
    Commas,
}

/// A key with its value, an item of a list, or a document.
#[derive(Debug)]
pub(crate) struct Member {
    /// `None` for an item, a document, and YAML's merge key.
    pub(crate) name: Option<String>,
    /// The key, dash or document separator. Everything up to the end of the node belongs to the
    /// value.
    pub(crate) head: Range<usize>,
    pub(crate) node: Rc<Node>,
    /// Differs from the end of the node only by an XML end tag.
    pub(crate) end: usize,
}

impl Node {
    pub(crate) fn new(span: Range<usize>, value: Value) -> Rc<Self> {
        Rc::new(Self { span, tag: None, value })
    }

    /// The node itself, or the one that it is an alias of.
    pub(crate) fn resolved(&self) -> &Self {
        match &self.value {
            Value::Alias(node) => node,
            _ => self,
        }
    }

    pub(crate) fn is_alias(&self) -> bool {
        matches!(self.value, Value::Alias(_))
    }

    pub(crate) fn is_map(&self) -> bool {
        matches!(self.resolved().value, Value::Map(..))
    }

    /// The text of a scalar.
    pub(crate) fn as_str(&self) -> Option<&str> {
        match &self.resolved().value {
            Value::Plain(text) | Value::Text(text) => Some(text),
            _ => None,
        }
    }

    pub(crate) fn members(&self) -> &[Member] {
        match &self.resolved().value {
            Value::List(_, members) | Value::Map(_, members) => members,
            _ => &[],
        }
    }

    /// The value of a key in a mapping.
    pub(crate) fn find(&self, key: &str) -> Option<&Self> {
        Some(&self.members().iter().rfind(|it| it.name.as_deref() == Some(key))?.node)
    }
}

impl Member {
    pub(crate) fn new(name: Option<String>, head: Range<usize>, node: Rc<Node>) -> Self {
        Self { name, head, end: node.span.end, node }
    }

    /// The mappings that a merge key names.
    pub(crate) fn merged(&self) -> &[Self] {
        if self.node.is_map() { std::slice::from_ref(self) } else { self.node.members() }
    }

    /// A member that consists of its value.
    pub(crate) fn bare(node: Rc<Node>) -> Self {
        Self::new(None, node.span.start..node.span.start, node)
    }
}

/// The position of the first member whose name an earlier one has.
pub(crate) fn first_duplicate(members: &[Member]) -> Option<usize> {
    if members.len() < 2 {
        return None;
    }
    let name_at = |at: usize| members[at].name.as_deref().unwrap_or_default();
    let named = (0..members.len()).filter(|at| members[*at].name.is_some());
    Index::new(named, name_at).first_repeat(name_at)
}

/// The smallest range that contains all members.
pub(crate) fn extent(members: &[Member]) -> Option<Range<usize>> {
    let start = members.iter().map(|member| member.head.start).min()?;
    Some(start..members.iter().map(|member| member.end).max()?)
}
