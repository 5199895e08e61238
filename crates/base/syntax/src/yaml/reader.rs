//! Builds the tree from the parser's events.

use super::{
    cursor::Cursor,
    input::{self, Offsets},
    padding::Padding,
};
use crate::{
    DEPTH_MAX, Error, Format, ITEMS_MAX, Reason,
    text::{YAML_BREAKS, find_break},
    tree::{self, Layout, Member, Node, Value},
};
use saphyr_parser::{Event, Parser, ScalarStyle, Span, StrInput, Tag};
use std::{collections::BTreeMap, ops::Range, rc::Rc};

/// Maximum length of all keys together, as a multiple of the text's length. Aliases can repeat a
/// long key.
const KEY_EXPANSION_MAX: usize = 4;
/// The key that merges other mappings into its own. It may be repeated.
const MERGE_KEY: &str = "<<";
const SCALAR_TAGS: [&str; 7] =
    ["!!str", "!!int", "!!float", "!!bool", "!!null", "!!binary", "!!timestamp"];
const SEQUENCE_TAGS: [&str; 3] = ["!!seq", "!!omap", "!!pairs"];

/// Reads the documents, as if the text had the padding.
pub(super) fn read(text: &str, padding: &Padding) -> Result<Vec<Member>, Error> {
    let (input, offsets) = input::prepare(text, padding);
    let mut reader = Reader {
        text,
        parser: Parser::new_from_str(&input),
        offsets,
        cursor: Cursor::new(text),
        anchors: BTreeMap::new(),
        nodes: 0,
        key_bytes_left: text.len() * KEY_EXPANSION_MAX,
    };
    reader.documents()
}

/// A node with its expanded size.
#[derive(Clone)]
struct Tree {
    node: Rc<Node>,
    nodes: usize,
    height: usize,
}

/// The collections around a node.
#[derive(Clone, Copy)]
struct Nesting {
    depth: usize,
    layout: Layout,
}

/// A value with its span.
type Located = (Range<usize>, Value);
/// The event that begins a node.
type Start<'a> = (Event<'a>, Span);

struct Reader<'a> {
    text: &'a str,
    parser: Parser<'a, StrInput<'a>>,
    offsets: Offsets<'a>,
    cursor: Cursor<'a>,
    /// The complete nodes of the current document that have an anchor, by the parser's number for
    /// it.
    anchors: BTreeMap<usize, Tree>,
    /// Number of nodes so far, with aliases expanded.
    nodes: usize,
    key_bytes_left: usize,
}

impl<'a> Reader<'a> {
    fn documents(&mut self) -> Result<Vec<Member>, Error> {
        let mut documents = Vec::new();
        while let Some(event) = self.next_start()? {
            let separator = self.cursor.take_document_start()?;
            let start = self.cursor.peek()?;
            if separator.is_none() && !documents.is_empty() {
                return Err(self.cursor.error(start, "a further document must begin with `---`"));
            }
            let node = self.tree(event, Nesting { depth: 0, layout: Layout::Lines })?.node;
            documents.push(Member::new(None, separator.unwrap_or(start..start), node));
            self.anchors.clear();
            while self.cursor.take_marker("...")?.is_some() {}
        }
        self.expect_token_at(self.text.len())?;
        Ok(documents)
    }

    /// Returns `None` at the end of a collection or of the text.
    fn next_start(&mut self) -> Result<Option<Start<'a>>, Error> {
        for parsed in &mut self.parser {
            match parsed {
                Ok((Event::StreamStart | Event::DocumentStart(_) | Event::DocumentEnd, _)) => {}
                Ok((Event::SequenceEnd | Event::MappingEnd | Event::StreamEnd, _)) => break,
                Ok(start) => return Ok(Some(start)),
                Err(it) => return Err(self.cursor.error(self.offsets.of(*it.marker()), it.info())),
            }
        }
        Ok(None)
    }

    /// Rejects a notation that the parser accepts but the cursor does not know.
    fn expect_token_at(&self, offset: usize) -> Result<(), Error> {
        match self.cursor.peek()? {
            next if next == offset => Ok(()),
            next => Err(self.cursor.error(next, "Spring does not expect this here")),
        }
    }

    fn tree(&mut self, (event, span): Start<'a>, nesting: Nesting) -> Result<Tree, Error> {
        let start = self.offsets.of(span.start);
        let end = self.offsets.of(span.end);
        let (anchor, tag) = match &event {
            Event::Alias(anchor) => return self.alias(*anchor, nesting),
            Event::Scalar(_, _, anchor, tag)
            | Event::SequenceStart(anchor, tag)
            | Event::MappingStart(anchor, tag) => (*anchor, tag.as_deref().map(tag_name)),
            _ => unreachable!("no other event begins a node"),
        };
        if matches!(&event, Event::Scalar(..)) && !is_omitted(&event) {
            self.expect_token_at(start)?;
        }
        if tag.as_deref().is_some_and(|tag| !accepts_tag(&event, tag)) {
            let reason = "Spring cannot load this tag: put a value that begins with `!` in quotes";
            return Err(self.cursor.error(start, reason));
        }
        for _ in 0..usize::from(anchor != 0) + usize::from(tag.is_some()) {
            self.cursor.take_name()?;
        }
        let nodes_before = self.nodes;
        let ((span, value), height) = match event {
            Event::Scalar(text, style, ..) => (self.scalar(text.into(), style, end, nesting)?, 0),
            _ => self.collection(&event, end, nesting)?,
        };
        self.count(1, start)?;
        let tag = tag.filter(|tag| !matches!(&**tag, "!" | "!!map" | "!!seq"));
        let node = Rc::new(Node { span, tag, value });
        let tree = Tree { node, nodes: self.nodes - nodes_before, height };
        if anchor != 0 {
            self.anchors.insert(anchor, tree.clone());
        }
        Ok(tree)
    }

    fn scalar(
        &mut self,
        mut text: String,
        style: ScalarStyle,
        end: usize,
        nesting: Nesting,
    ) -> Result<Located, Error> {
        let span = match style {
            ScalarStyle::Plain if text.is_empty() => self.cursor.here(),
            ScalarStyle::Plain => self.cursor.take_plain(end, nesting.layout == Layout::Commas)?,
            ScalarStyle::SingleQuoted => self.cursor.take_quoted('\'')?,
            ScalarStyle::DoubleQuoted => self.cursor.take_quoted('"')?,
            ScalarStyle::Literal | ScalarStyle::Folded => {
                let span = self.cursor.take_block(end)?;
                if end == self.text.len() && has_added_break(&self.text[span.start..], &text) {
                    text.pop();
                }
                span
            }
        };
        Ok((span, if style == ScalarStyle::Plain { Value::Plain(text) } else { Value::Text(text) }))
    }

    /// Reads the collection that an event begins. Returns it with its height.
    fn collection(
        &mut self,
        event: &Event<'_>,
        event_end: usize,
        outer: Nesting,
    ) -> Result<(Located, usize), Error> {
        let start = self.cursor.peek()?;
        if outer.depth == DEPTH_MAX {
            return Err(self.cursor.error(start, Reason::TooDeep));
        }
        let is_list = matches!(event, Event::SequenceStart(..));
        let [open, close] = if is_list { ["[", "]"] } else { ["{", "}"] };
        // A bracket after the event belongs to the first key.
        let has_brackets = start < event_end && self.cursor.take(open)?.is_some();
        let layout = if has_brackets { Layout::Commas } else { outer.layout };
        let nesting = Nesting { depth: outer.depth + 1, layout };
        let mut members = Vec::new();
        let mut height = 1;
        while let Some(event) = self.next_start()? {
            let (member, below) =
                if is_list { self.item(event, nesting) } else { self.pair(event, nesting) }?;
            members.push(member);
            height = height.max(below + 1);
            if has_brackets {
                self.cursor.take(",")?;
            }
        }
        if has_brackets {
            self.cursor.take(close)?;
        }
        self.check_members(&members, !is_list)?;
        let value =
            if is_list { Value::List(layout, members) } else { Value::Map(layout, members) };
        Ok(((start..self.cursor.here().end.max(start), value), height))
    }

    fn item(&mut self, event: Start<'a>, nesting: Nesting) -> Result<(Member, usize), Error> {
        let start = self.cursor.peek()?;
        let head = self.cursor.take_word("-")?.unwrap_or(start..start);
        let Tree { node, height, .. } = self.tree(event, nesting)?;
        Ok((Member::new(None, head, node), height))
    }

    fn pair(&mut self, event: Start<'a>, nesting: Nesting) -> Result<(Member, usize), Error> {
        let start = self.cursor.peek()?;
        let is_explicit = self.cursor.take_word("?")?.is_some();
        if is_omitted(&event.0) {
            return Err(self.cursor.error(start, "a key is missing"));
        }
        let key = self.tree(event, nesting)?;
        let colon = match nesting.layout {
            Layout::Lines => self.cursor.take_word(":")?,
            Layout::Commas => self.cursor.take(":")?,
        };
        let head = start..self.cursor.here().end;
        if !is_explicit && colon.is_some() && has_break(&self.text[head.clone()]) {
            return Err(self.cursor.error(start, "a key and its colon must be on one line"));
        }
        let name = self.name(&key.node)?;
        let event =
            self.next_start()?.ok_or_else(|| self.cursor.error(start, "a value is missing"))?;
        let Tree { node, height, .. } = self.tree(event, nesting)?;
        if name.is_none() && !can_be_merged(&node) {
            return Err(self.cursor.error(start, "`<<` needs a mapping or a list of mappings"));
        }
        Ok((Member::new(name, head, node), height.max(key.height)))
    }

    /// Returns `None` for the merge key. A collection, such as `[a.b]`, is named as it is written.
    fn name(&mut self, key: &Node) -> Result<Option<String>, Error> {
        if is_merge_key(key) {
            return Ok(None);
        }
        let name = key.as_str().unwrap_or(&self.text[key.resolved().span.clone()]);
        let Some(left) = self.key_bytes_left.checked_sub(name.len()) else {
            return Err(self.cursor.error(key.span.start, "aliases expand to too much text"));
        };
        self.key_bytes_left = left;
        Ok(Some(name.to_owned()))
    }

    fn check_members(&self, members: &[Member], is_map: bool) -> Result<(), Error> {
        let is_unfinished = |map: &Member| {
            map.node.resolved().span.start > members[0].head.start
                && map.node.members().iter().any(|it| it.name.is_none())
        };
        let duplicate = tree::first_duplicate(members);
        for (position, member) in members.iter().enumerate() {
            if is_map && member.name.is_none() && member.merged().iter().any(is_unfinished) {
                let reason =
                    "Spring loses keys when a mapping merges a part of itself that has `<<` too";
                return Err(self.cursor.error(member.head.start, reason));
            }
            if is_merge_key(&member.node) {
                return Err(self
                    .cursor
                    .error(member.node.span.start, "as a value, `<<` needs quotes"));
            }
            if let Some(name) = member.name.as_deref().filter(|_| duplicate == Some(position)) {
                return Err(self.cursor.error(member.head.start, Reason::DuplicateKey(name)));
            }
        }
        Ok(())
    }

    fn alias(&mut self, anchor: usize, nesting: Nesting) -> Result<Tree, Error> {
        let span = self.cursor.take_name()?;
        let Some(tree) = self.anchors.get(&anchor).cloned() else {
            let reason = "an alias must not refer to an enclosing node or another document";
            return Err(self.cursor.error(span.start, reason));
        };
        if nesting.depth + tree.height > DEPTH_MAX {
            return Err(self.cursor.error(span.start, Reason::TooDeep));
        }
        self.count(tree.nodes, span.start)?;
        Ok(Tree { node: Node::new(span, Value::Alias(tree.node)), ..tree })
    }

    fn count(&mut self, nodes: usize, at: usize) -> Result<(), Error> {
        self.nodes += nodes;
        if self.nodes > ITEMS_MAX {
            return Err(self
                .cursor
                .error(at, Reason::TooMany(ITEMS_MAX, "nodes with aliases expanded")));
        }
        Ok(())
    }
}

fn has_break(text: &str) -> bool {
    find_break(text, &YAML_BREAKS).is_some()
}

fn is_omitted(event: &Event<'_>) -> bool {
    matches!(event, Event::Scalar(text, ScalarStyle::Plain, ..) if text.is_empty())
}

fn tag_name(tag: &Tag) -> Box<str> {
    format!("{}{}", tag.handle, tag.suffix).replacen("tag:yaml.org,2002:", "!!", 1).into()
}

/// Spring knows only the standard tags. Mappings may have others, which ShardingSphere uses.
fn accepts_tag(event: &Event<'_>, tag: &str) -> bool {
    match event {
        Event::Scalar(..) => SCALAR_TAGS.contains(&tag),
        Event::SequenceStart(..) => SEQUENCE_TAGS.contains(&tag),
        _ => !SCALAR_TAGS.contains(&tag) && !SEQUENCE_TAGS.contains(&tag),
    }
}

fn is_merge_key(node: &Node) -> bool {
    matches!(node.resolved(), Node { tag: None, value: Value::Plain(text), .. } if text == MERGE_KEY)
}

fn can_be_merged(node: &Node) -> bool {
    match &node.resolved().value {
        Value::List(_, items) => items.iter().all(|item| item.node.is_map()),
        _ => node.is_map(),
    }
}

/// Whether the parser has taken the end of the text for a line end of a block scalar. SnakeYAML
/// does not.
fn has_added_break(written: &str, value: &str) -> bool {
    let final_breaks = |text: &str| {
        let blank_end =
            &text[text.trim_end_matches(|c| c == ' ' || YAML_BREAKS.contains(&c)).len()..];
        blank_end.matches(YAML_BREAKS).count() - blank_end.matches("\r\n").count()
    };
    let header = crate::lines(Some(Format::Yaml), written).next().unwrap_or_default();
    value.ends_with('\n') && final_breaks(value) > final_breaks(&written[header.next_start()..])
}
