//! Builds the tree of JSON. The library checks the text and decodes strings, but has no positions.

use crate::{
    Error, ITEMS_MAX, Reason,
    text::content_start,
    tree::{Layout, Member, Node, Value},
};
use serde::de::IgnoredAny;
use std::rc::Rc;

/// Takes the structure from `text`, and the scalars from `written`, which may have placeholders.
pub(crate) fn read(text: &str, written: &str) -> Result<Member, Error> {
    let at = content_start(text);
    super::check(&text[at..])?;
    Reader { text, written, at, nodes: 0 }.node().map(Member::bare)
}

/// Walks through JSON that is valid, and not too deep.
struct Reader<'a> {
    text: &'a str,
    written: &'a str,
    at: usize,
    nodes: usize,
}

impl Reader<'_> {
    /// Moves to the next scalar or bracket, and returns its first byte.
    fn next_token(&mut self) -> Option<u8> {
        let rest = self.text[self.at..].trim_start_matches([' ', '\t', '\n', '\r', ',', ':']);
        self.at = self.text.len() - rest.len();
        rest.bytes().next()
    }

    fn node(&mut self) -> Result<Rc<Node>, Error> {
        let first = self.next_token();
        let start = self.at;
        self.nodes += 1;
        if self.nodes > ITEMS_MAX {
            return Err(Error::at_byte(self.text, start, Reason::TooMany(ITEMS_MAX, "nodes")));
        }
        let value = match first {
            Some(b'[') => {
                Value::List(Layout::Commas, self.members(|it| it.node().map(Member::bare))?)
            }
            Some(b'{') => Value::Map(Layout::Commas, self.members(Self::pair)?),
            _ => self.scalar(),
        };
        Ok(Node::new(start..self.at, value))
    }

    fn members(
        &mut self,
        read: fn(&mut Self) -> Result<Member, Error>,
    ) -> Result<Vec<Member>, Error> {
        let mut members = Vec::new();
        self.at += 1;
        while !matches!(self.next_token(), Some(b']' | b'}')) {
            members.push(read(self)?);
        }
        self.at += 1;
        Ok(members)
    }

    fn pair(&mut self) -> Result<Member, Error> {
        let key = self.node()?;
        let node = self.node()?;
        Ok(Member::new(key.as_str().map(str::to_owned), key.span.start..node.span.start, node))
    }

    fn scalar(&mut self) -> Value {
        let mut values =
            serde_json::Deserializer::from_str(&self.text[self.at..]).into_iter::<IgnoredAny>();
        values.next();
        let written = &self.written[self.at..self.at + values.byte_offset()];
        self.at += written.len();
        serde_json::from_str(written).map_or_else(|_| Value::Plain(written.to_owned()), Value::Text)
    }
}
