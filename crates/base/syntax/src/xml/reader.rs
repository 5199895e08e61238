//! Builds the tree of XML. An element is a mapping of its `@attributes`, its children and its
//! `#text`, or a scalar if it has only text. Children with the same name form a list.

use crate::{
    Error,
    tree::{self, Layout, Member, Node, Value},
};
use std::{collections::BTreeMap, ops::Range, rc::Rc};

type XmlNode<'a> = roxmltree::Node<'a, 'a>;

pub(crate) fn read(text: &str) -> Result<Member, Error> {
    // What an entity expands to has no position of its own.
    if let Some(offset) = text.find(super::ENTITY) {
        return Err(Error::at_byte(text, offset, "XML that declares entities is not read by key"));
    }
    let document = super::parse(text)?;
    let root = document.root_element();
    let members = vec![element(text, root)];
    Ok(Member::bare(Node::new(root.range(), Value::Map(Layout::Lines, members))))
}

fn element(text: &str, element: XmlNode<'_>) -> Member {
    let Range { start, end } = element.range();
    let name = text[start + 1..].split([' ', '\t', '\r', '\n', '/', '>']).next();
    let mut members: Vec<Member> = element.attributes().map(|it| attribute(text, &it)).collect();
    let end_tag = text[..end].rfind('<').unwrap_or(end);
    let mut by_name: BTreeMap<_, Vec<Member>> = BTreeMap::new();
    for child in element.children() {
        let member = if child.is_element() {
            Some(self::element(text, child))
        } else {
            content(text, child, end_tag)
        };
        if let Some(member) = member {
            by_name.entry(member.name.clone()).or_default().push(member);
        }
    }
    members.extend(by_name.into_values().map(group));
    members.sort_by_key(|member| member.head.start);
    let node = match &*members {
        [] if end_tag > start => Node::new(end_tag..end_tag, Value::Plain(String::new())),
        [only] if only.name.as_deref() == Some("#text") => Rc::clone(&only.node),
        _ => Node::new(start..end, Value::Map(Layout::Lines, members)),
    };
    Member { name: name.map(str::to_owned), head: start..node.span.start, node, end }
}

fn attribute(text: &str, attribute: &roxmltree::Attribute<'_, '_>) -> Member {
    let Range { start, end } = attribute.range();
    let (name, quoted) = text[start..end].split_once('=').expect("an attribute has a value");
    let value = end - quoted.trim_ascii_start().len()..end;
    let node = Node::new(value, Value::Plain(attribute.value().to_owned()));
    Member::new(Some(format!("@{}", name.trim_ascii())), start..node.span.start, node)
}

/// The text between two tags or comments, unless it is blank.
fn content(text: &str, child: XmlNode<'_>, end_tag: usize) -> Option<Member> {
    let value = child.text().filter(|it| child.is_text() && !it.trim_ascii().is_empty())?;
    // The library's range ends at the first CDATA section.
    let end = child.next_sibling().map_or(end_tag, |next| next.range().start);
    let written = text[child.range().start..end].trim_ascii_start();
    let start = end - written.len();
    let span = start..start + written.trim_ascii_end().len();
    let node = Node::new(span, Value::Plain(value.trim_ascii().to_owned()));
    Some(Member::new(Some("#text".to_owned()), start..start, node))
}

/// A single element with an identifier is a list too, so that a second one does not rename it.
fn group(mut members: Vec<Member>) -> Member {
    if members.len() == 1 && crate::keys::item_labels(&members).is_none() {
        return members.remove(0);
    }
    let span = tree::extent(&members).expect("a group has a member");
    let name = members[0].name.clone();
    for item in &mut members {
        item.name = None;
    }
    Member { name, ..Member::bare(Node::new(span, Value::List(Layout::Lines, members))) }
}
