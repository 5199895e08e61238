//! YAML. An alias shares the node of its anchor, so parsing expands nothing. The limits apply to
//! the expanded documents, which callers can therefore walk recursively.

use crate::{DEPTH_MAX, Error, ITEMS_MAX, Reason, URI_BYTES_MAX};
use saphyr_parser::{Event, Marker, Parser, ScalarStyle, StrInput};
use std::{
    borrow::Cow,
    collections::{BTreeMap, BTreeSet},
    fmt::Display,
    rc::Rc,
};

/// Maximum length of all keys together, as a multiple of the text's length. Aliases can repeat a
/// long key.
const KEY_EXPANSION_MAX: usize = 4;
/// The key that merges another mapping into its own. It may be repeated.
const MERGE_KEY: &str = "<<";
/// Characters that can begin a token within brackets, where the parser may buffer all tokens before
/// its next event.
const INDICATORS: [char; 12] = [',', ':', '?', '[', '{', '"', '\'', '&', '*', '!', '#', '-'];

/// A value in a document.
#[derive(Debug)]
pub enum Node<'a> {
    /// A scalar without quotes, whose type follows from its text.
    Plain(Cow<'a, str>),
    /// A quoted or block scalar, which is always a string.
    Text(Cow<'a, str>),
    /// Items, in their order.
    Sequence(Vec<Rc<Self>>),
    /// Keys and values, in their order.
    Mapping(Vec<(Rc<Self>, Rc<Self>)>),
}

impl Node<'_> {
    /// The text of a scalar.
    #[must_use]
    pub fn as_str(&self) -> Option<&str> {
        match self {
            Self::Plain(text) | Self::Text(text) => Some(text),
            Self::Sequence(_) | Self::Mapping(_) => None,
        }
    }
}

/// Parses all documents of a text.
///
/// # Errors
/// If the text is invalid, repeats a key, or is too large or too deep with its aliases expanded.
pub fn parse(text: &str) -> Result<Vec<Rc<Node<'_>>>, Error> {
    let text = crate::without_byte_order_mark(text);
    if let Some((offset, _)) = text.match_indices(INDICATORS).nth(ITEMS_MAX) {
        return Err(Error::at_byte(text, offset, Reason::TooMany(ITEMS_MAX, "tokens")));
    }
    // The parser would take this character for the end of the text.
    if let Some(offset) = text.find('\0') {
        return Err(Error::at_byte(text, offset, "a null character is not allowed"));
    }
    check_directives(text)?;
    let mut reader = Reader {
        parser: Parser::new_from_str(text),
        anchors: BTreeMap::new(),
        nodes: 0,
        key_bytes_left: text.len() * KEY_EXPANSION_MAX,
    };
    let mut documents = Vec::new();
    while let Some(root) = reader.next_tree(0)? {
        documents.push(root.node);
        reader.anchors.clear();
    }
    Ok(documents)
}

fn check_directives(text: &str) -> Result<(), Error> {
    let mut offset = 0;
    for line in text.split(['\n', '\r']) {
        if line.starts_with("%TAG") && line.len() > URI_BYTES_MAX {
            let reason = Reason::TooMany(URI_BYTES_MAX, "bytes in a directive");
            return Err(Error::at_byte(text, offset, reason));
        }
        offset += line.len() + 1;
    }
    Ok(())
}

/// Like Spring, also accepts a closing bracket in the column of its key, which the specification
/// forbids.
pub(crate) fn check(text: &str) -> Result<(), Error> {
    let closes = |line: &str| line.trim_start().starts_with([']', '}']);
    let is_at_bracket =
        |error: &Error| text.lines().nth(error.line.saturating_sub(1)).is_some_and(closes);
    let Err(error) = parse(text) else { return Ok(()) };
    if !is_at_bracket(&error) {
        return Err(error);
    }
    let indent = |line| [if closes(line) { " " } else { "" }, line];
    let indented: String = text.split_inclusive('\n').flat_map(indent).collect();
    parse(&indented).map(drop).map_err(|mut error| {
        if is_at_bracket(&error) && error.column > 1 {
            error.column -= 1;
        }
        error
    })
}

/// A node with its expanded size.
#[derive(Clone)]
struct Tree<'a> {
    node: Rc<Node<'a>>,
    start: Marker,
    nodes: usize,
    height: usize,
}

struct Reader<'a> {
    parser: Parser<'a, StrInput<'a>>,
    /// The complete nodes of the current document that have an anchor, by the parser's number for
    /// it.
    anchors: BTreeMap<usize, Tree<'a>>,
    /// Number of nodes so far, with aliases expanded.
    nodes: usize,
    key_bytes_left: usize,
}

impl<'a> Reader<'a> {
    /// Reads the next node. Returns `None` at the end of a collection or of the text.
    fn next_tree(&mut self, depth: usize) -> Result<Option<Tree<'a>>, Error> {
        let (event, start) = self.next_event()?;
        let nodes_before = self.nodes;
        let (node, height, anchor) = match event {
            Event::Alias(anchor) => return self.alias(anchor, depth, start).map(Some),
            Event::Scalar(text, ScalarStyle::Plain, anchor, _) => (Node::Plain(text), 0, anchor),
            Event::Scalar(text, _, anchor, _) => (Node::Text(text), 0, anchor),
            Event::SequenceStart(anchor, _) => {
                let (items, height) = self.children(depth, start)?;
                (Node::Sequence(items.into_iter().map(|item| item.node).collect()), height, anchor)
            }
            Event::MappingStart(anchor, _) => {
                let (children, height) = self.children(depth, start)?;
                (self.mapping(&children)?, height, anchor)
            }
            _ => return Ok(None),
        };
        self.count(1, start)?;
        let tree = Tree { node: Rc::new(node), start, nodes: self.nodes - nodes_before, height };
        if anchor != 0 {
            self.anchors.insert(anchor, tree.clone());
        }
        Ok(Some(tree))
    }

    /// The next event that begins or ends a node, or ends the text.
    fn next_event(&mut self) -> Result<(Event<'a>, Marker), Error> {
        for parsed in &mut self.parser {
            let (event, span) = parsed.map_err(|it| error(*it.marker(), it.info()))?;
            if !matches!(event, Event::StreamStart | Event::DocumentStart(_) | Event::DocumentEnd) {
                return Ok((event, span.start));
            }
        }
        Ok((Event::StreamEnd, Marker::default()))
    }

    /// Reads the nodes of a collection. Returns them with the collection's height.
    fn children(&mut self, depth: usize, start: Marker) -> Result<(Vec<Tree<'a>>, usize), Error> {
        if depth == DEPTH_MAX {
            return Err(error(start, Reason::TooDeep));
        }
        let mut children = Vec::new();
        while let Some(child) = self.next_tree(depth + 1)? {
            children.push(child);
        }
        let height = 1 + children.iter().map(|child| child.height).max().unwrap_or_default();
        Ok((children, height))
    }

    /// Builds a mapping from alternating keys and values.
    fn mapping(&mut self, children: &[Tree<'a>]) -> Result<Node<'a>, Error> {
        let mut names = BTreeSet::new();
        let mut entries = Vec::new();
        for [key, value] in children.as_chunks().0 {
            if let Some(name) = key.node.as_str().filter(|name| *name != MERGE_KEY) {
                let left = self.key_bytes_left.checked_sub(name.len());
                self.key_bytes_left =
                    left.ok_or_else(|| error(key.start, "aliases expand to too much text"))?;
                if !names.insert(name) {
                    return Err(error(key.start, Reason::DuplicateKey(name)));
                }
            }
            entries.push((Rc::clone(&key.node), Rc::clone(&value.node)));
        }
        Ok(Node::Mapping(entries))
    }

    fn alias(&mut self, anchor: usize, depth: usize, start: Marker) -> Result<Tree<'a>, Error> {
        let Some(tree) = self.anchors.get(&anchor).cloned() else {
            return Err(error(
                start,
                "an alias must not refer to an enclosing node or another document",
            ));
        };
        if depth + tree.height > DEPTH_MAX {
            return Err(error(start, Reason::TooDeep));
        }
        self.count(tree.nodes, start)?;
        Ok(Tree { start, ..tree })
    }

    fn count(&mut self, nodes: usize, at: Marker) -> Result<(), Error> {
        self.nodes += nodes;
        if self.nodes > ITEMS_MAX {
            return Err(error(at, Reason::TooMany(ITEMS_MAX, "nodes with aliases expanded")));
        }
        Ok(())
    }
}

fn error(at: Marker, reason: impl Display) -> Error {
    Error::new(at.line(), at.col() + 1, reason)
}
