//! XML. External entities are never loaded.

mod reader;

pub(crate) use reader::read;

use crate::{DEPTH_MAX, Error, ITEMS_MAX, Reason, URI_BYTES_MAX};
use roxmltree::{Document, Node, ParsingOptions};

/// Maximum number of entity declarations, of namespace declarations, and of one element's
/// attributes. The parser searches each of these lists linearly.
const NAMES_MAX: usize = 256;
/// Entities may expand to the length of the content plus this many bytes.
const EXPANSION_BYTES_MAX: usize = 256 << 10;
/// Number of nested references that the parser follows for one reference.
const NESTED_REFERENCES_MAX: usize = 256;

const ENTITY: &str = "<!ENTITY";
const QUOTES: [char; 2] = ['"', '\''];

pub(crate) fn check(text: &str) -> Result<(), Error> {
    parse(text).map(drop)
}

fn parse(text: &str) -> Result<Document<'_>, Error> {
    check_counts(text)?;
    let per_reference = bytes_per_reference(text);
    check_expansion(text, per_reference)?;
    check_namespaces(text, per_reference)?;
    let options = ParsingOptions {
        allow_dtd: true,
        nodes_limit: u32::try_from(ITEMS_MAX).expect("a small constant"),
        ..ParsingOptions::default()
    };
    let document = Document::parse_with_options(text, options).map_err(|it| locate(text, &it))?;
    let is_too_deep =
        |node: &Node<'_, '_>| node.ancestors().filter(Node::is_element).nth(DEPTH_MAX).is_some();
    match document.descendants().find(is_too_deep) {
        Some(node) => Err(Error::at_byte(text, node.range().start, Reason::TooDeep)),
        None => Ok(document),
    }
}

fn locate(text: &str, error: &roxmltree::Error) -> Error {
    use roxmltree::Error::{NodesLimitReached, UnclosedRootNode, UnexpectedEndOfStream};
    match error {
        UnclosedRootNode | UnexpectedEndOfStream => Error::at_byte(text, text.len(), error),
        NodesLimitReached => Error::new(1, 1, Reason::TooMany(ITEMS_MAX, "nodes")),
        _ => {
            let position = error.pos();
            let reason = error.to_string().replace(&format!(" at {position}"), "");
            Error::new(position.row as usize, position.col as usize, reason)
        }
    }
}

fn check_counts(text: &str) -> Result<(), Error> {
    let too_many =
        |offset, limit, what| Err(Error::at_byte(text, offset, Reason::TooMany(limit, what)));
    for (keyword, what) in [(ENTITY, "entities"), ("xmlns", "namespace declarations")] {
        if let Some((offset, _)) = text.match_indices(keyword).nth(NAMES_MAX) {
            return too_many(offset, NAMES_MAX, what);
        }
    }
    let mut in_element = 0;
    let mut in_total = 0;
    for (offset, symbol) in text.match_indices(['<', '=']) {
        if symbol == "<" {
            in_element = 0;
        } else if text[offset + 1..].trim_start().starts_with(QUOTES) {
            in_element += 1;
            in_total += 1;
        }
        if in_element > NAMES_MAX {
            return too_many(offset, NAMES_MAX, "attributes in one element");
        }
        if in_total > ITEMS_MAX {
            return too_many(offset, ITEMS_MAX, "attributes");
        }
    }
    Ok(())
}

/// Assumes the worst: that every reference names the longest entity.
fn bytes_per_reference(text: &str) -> usize {
    let values = text.match_indices(ENTITY).filter_map(|(at, _)| first_quoted(&text[at..]));
    let values: Vec<&str> = values.collect();
    let longest = values.iter().map(|value| value.len()).max().unwrap_or_default();
    let is_nested = values.iter().any(|value| value.contains('&'));
    if is_nested { longest * NESTED_REFERENCES_MAX } else { longest }
}

fn check_expansion(text: &str, per_reference: usize) -> Result<(), Error> {
    let references_max = (text.len() + EXPANSION_BYTES_MAX) / per_reference.max(1);
    match text.match_indices('&').nth(references_max) {
        Some((offset, _)) => {
            Err(Error::at_byte(text, offset, "entities may expand to too much text"))
        }
        None => Ok(()),
    }
}

fn check_namespaces(text: &str, per_reference: usize) -> Result<(), Error> {
    for (offset, _) in text.match_indices("xmlns") {
        let Some(uri) = attribute_value(&text[offset..]) else { continue };
        if uri.len() + uri.matches('&').count() * per_reference > URI_BYTES_MAX {
            let reason = Reason::TooMany(URI_BYTES_MAX, "bytes in a namespace URI");
            return Err(Error::at_byte(text, offset, reason));
        }
    }
    Ok(())
}

/// The quoted value after the next `=`.
fn attribute_value(text: &str) -> Option<&str> {
    let value = text.split_once('=')?.1.trim_ascii_start();
    let quote = value.chars().next().filter(|first| QUOTES.contains(first))?;
    value[1..].split(quote).next()
}

fn first_quoted(text: &str) -> Option<&str> {
    let (at, quote) =
        QUOTES.into_iter().filter_map(|quote| Some((text.find(quote)?, quote))).min()?;
    text[at + 1..].split(quote).next()
}
