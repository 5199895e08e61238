//! Builds the tree of TOML. A table reaches from its header to the end of its last value.

use crate::{
    Error,
    text::content_start,
    tree::{self, Layout, Member, Node, Value},
};
use std::{ops::Range, rc::Rc};
use toml::{
    Spanned,
    de::{DeTable, DeValue},
};

/// Takes the structure from `text`, and the scalars from `written`, which may have placeholders.
pub(crate) fn read(text: &str, written: &str) -> Result<Member, Error> {
    let members = Reader { text, written }.members(&super::parse(text)?, Layout::Lines);
    let span = tree::extent(&members).unwrap_or_default();
    Ok(Member::bare(Node::new(span, Value::Map(Layout::Lines, members))))
}

struct Reader<'a> {
    text: &'a str,
    written: &'a str,
}

impl Reader<'_> {
    fn members(&self, table: &DeTable<'_>, layout: Layout) -> Vec<Member> {
        let mut members = Vec::new();
        for (key, value) in table {
            let node = self.node(value, layout);
            let mut start = key.span().start.min(node.span.start);
            if layout == Layout::Lines {
                start = self.first_in_line(start);
            }
            let name = self.string(key.get_ref(), key.span());
            members.push(Member::new(Some(name), start..node.span.start, node));
        }
        members.sort_by_key(|member| member.head.start);
        members
    }

    fn node(&self, value: &Spanned<DeValue<'_>>, outer: Layout) -> Rc<Node> {
        let span = value.span();
        let is_assigned = self.text[..span.start].trim_end_matches([' ', '\t']).ends_with('=');
        let layout = if is_assigned { Layout::Commas } else { outer };
        let value = match value.get_ref() {
            DeValue::Table(table) => Value::Map(layout, self.members(table, layout)),
            DeValue::Array(items) => Value::List(
                layout,
                items.iter().map(|it| Member::bare(self.node(it, layout))).collect(),
            ),
            DeValue::String(text) => Value::Text(self.string(text, span.clone())),
            _ => Value::Plain(self.written[span.clone()].to_owned()),
        };
        let inner = match &value {
            Value::Map(_, members) | Value::List(_, members) => tree::extent(members),
            _ => None,
        };
        let inner = inner.unwrap_or(span.clone());
        Node::new(span.start.min(inner.start)..span.end.max(inner.end), value)
    }

    /// A key or string, with its placeholders restored.
    fn string(&self, parsed: &str, span: Range<usize>) -> String {
        let written = &self.written[span.clone()];
        if *written == self.text[span] { parsed } else { written.trim_matches(['"', '\'']) }
            .to_owned()
    }

    /// Start of the dotted key or header that contains an offset.
    fn first_in_line(&self, offset: usize) -> usize {
        let start = self.text[..offset].rfind('\n').map_or(content_start(self.text), |at| at + 1);
        offset - self.text[start..offset].trim_ascii_start().len()
    }
}
