//! Indents the further lines of values in brackets or quotes.
//!
//! The parser demands that they are indented deeper than their key, but SnakeYAML ignores their
//! indentation. A rough scan finds these lines. It need not understand every notation, because
//! [`Padding::is_enclosed_in`] checks its result against what the parser has read.

use super::cursor::is_space;
use crate::{
    Format, ITEMS_MAX,
    text::{YAML_BREAKS, content_start},
    tree::{Layout, Member, Value},
};
use std::collections::BTreeMap;

/// Maximum number of spaces that are added to one content.
const SPACES_MAX: usize = ITEMS_MAX;
const OPENERS: [char; 4] = ['[', '{', '"', '\''];
const BLANKS: [char; 2] = [' ', '\t'];

/// The number of spaces to add, by the offset of the line.
#[derive(Default)]
pub(super) struct Padding(BTreeMap<usize, usize>);

impl Padding {
    /// Stops at a value that is not properly closed, so that the parser reports the mistake there
    /// instead of many lines later.
    pub(super) fn find(text: &str) -> Self {
        let start = content_start(text);
        let text = &text[start..];
        let mut padding = BTreeMap::new();
        let mut spaces = 0;
        // The column of the last key or dash.
        let mut parent = 0;
        let mut enclosed_end = 0;
        let mut in_unquoted_scalar = false;
        for line in crate::lines(Some(Format::Yaml), text) {
            let Some(column) = line.text.find(|c| c != ' ') else { continue };
            let missing = usize::saturating_sub(parent + 1, column);
            if line.text.starts_with("---") || line.text.starts_with("...") {
                // Indentation would turn a document marker into a value.
                in_unquoted_scalar = false;
            } else if line.start < enclosed_end {
                spaces += missing;
                if missing > 0 && spaces <= SPACES_MAX {
                    padding.insert(start + line.start, missing);
                }
            } else if !in_unquoted_scalar || column <= parent {
                let (head_column, value) = split_line(line.text);
                parent = head_column.unwrap_or(parent);
                in_unquoted_scalar = value.starts_with(|c| c != '#' && !OPENERS.contains(&c));
                if value.starts_with(OPENERS) {
                    let rest = skip_enclosed(&text[line.text_end() - value.len()..]);
                    let Some(rest) = rest.filter(|rest| is_line_end(rest)) else { break };
                    enclosed_end = text.len() - rest.len();
                }
            }
        }
        Self(padding)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn spaces_at(&self, offset: usize) -> usize {
        self.0.get(&offset).copied().unwrap_or_default()
    }

    /// Whether all added spaces are within brackets or quotes, where they have no meaning.
    pub(super) fn is_enclosed_in(&self, text: &str, documents: &[Member]) -> bool {
        self.count_enclosed(text, documents) == self.0.len()
    }

    fn count_enclosed(&self, text: &str, members: &[Member]) -> usize {
        let counts = members.iter().map(|Member { node, .. }| match &node.value {
            Value::List(Layout::Lines, members) | Value::Map(Layout::Lines, members) => {
                self.count_enclosed(text, members)
            }
            _ if text[node.span.clone()].starts_with(OPENERS) => {
                self.0.range(node.span.start + 1..node.span.end).count()
            }
            _ => 0,
        });
        counts.sum()
    }
}

/// The column of a line's last key or dash, and the line from its value on.
fn split_line(line: &str) -> (Option<usize>, &str) {
    let mut column = None;
    let mut rest = line.trim_start_matches(' ');
    while let Some(after) = rest.strip_prefix(['-', '?', ':']).filter(|it| is_word_end(it)) {
        column = Some(line.len() - rest.len());
        rest = after.trim_start_matches(' ');
    }
    let node = skip_anchor_and_tag(rest);
    match skip_key(node) {
        Some(value) => (Some(line.len() - rest.len()), skip_anchor_and_tag(value)),
        None => (column, node),
    }
}

fn skip_anchor_and_tag(line: &str) -> &str {
    let mut rest = line.trim_start_matches(BLANKS);
    while rest.starts_with(['&', '!']) {
        rest = rest.trim_start_matches(|c| !is_space(c)).trim_start_matches(BLANKS);
    }
    rest
}

/// The text after the colon, if the line begins with a key.
fn skip_key(line: &str) -> Option<&str> {
    let rest = if line.starts_with(OPENERS) { skip_enclosed(line)? } else { line };
    let (colon, _) = rest.match_indices(':').find(|(at, _)| is_word_end(&rest[at + 1..]))?;
    let is_comment = rest[..colon].split(BLANKS).any(|word| word.starts_with('#'));
    if is_comment { None } else { Some(&rest[colon + 1..]) }
}

/// The text after the bracket or quote that closes the one at its start.
fn skip_enclosed(text: &str) -> Option<&str> {
    let mut rest = text;
    let mut depth = 0_usize;
    let mut in_plain = false;
    loop {
        let follows_space = rest.starts_with(is_space);
        let mut chars = rest.trim_start_matches(is_space).chars();
        let c = chars.next()?;
        rest = chars.as_str();
        let was_in_plain = std::mem::take(&mut in_plain);
        match c {
            '[' | '{' => depth += 1,
            ']' | '}' => depth -= 1,
            ',' | '?' => {}
            ':' if !was_in_plain || is_word_end(rest) => {}
            '"' | '\'' if !was_in_plain => rest = skip_quoted(rest, c)?,
            '&' | '!' if !was_in_plain => {
                rest = rest.trim_start_matches(|c: char| !is_space(c) && !",]}".contains(c));
            }
            '#' if !was_in_plain || follows_space => rest = &rest[rest.find(YAML_BREAKS)?..],
            _ => in_plain = true,
        }
        if depth == 0 {
            return Some(rest);
        }
    }
}

/// The text after the next quote that is not escaped.
fn skip_quoted(text: &str, quote: char) -> Option<&str> {
    let escape = if quote == '"' { "\\" } else { "''" };
    let mut chars = text.chars();
    loop {
        if chars.as_str().starts_with(escape) {
            chars.nth(1)?;
        } else if chars.next()? == quote {
            return Some(chars.as_str());
        }
    }
}

fn is_word_end(rest: &str) -> bool {
    rest.chars().next().is_none_or(is_space)
}

/// Whether at most a comment follows on this line.
fn is_line_end(rest: &str) -> bool {
    let next = rest.trim_start_matches(BLANKS).chars().next();
    next.is_none_or(|c| c == '#' || YAML_BREAKS.contains(&c))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::yaml::reader;

    #[test]
    fn spaces_that_change_the_meaning_are_detected() {
        for (text, is_enclosed) in [
            ("a: [\nb]", true),
            ("a: '\nb'", true),
            ("a: |\nb: 1", false),
            ("a: x\nb", false),
            ("abc:\nb: 1", false),
            ("abc:\n[b]", false),
        ] {
            let padding = Padding(BTreeMap::from([(5, 1)]));
            let documents = reader::read(text, &padding).expect("valid with the space");
            assert_eq!(padding.is_enclosed_in(text, &documents), is_enclosed, "{text}");
        }
    }

    #[test]
    fn added_spaces_are_bounded() {
        let text = format!("{}a: [\n{}]", " ".repeat(999), "b,\n".repeat(1_000));
        assert_eq!(Padding::find(&text).0.values().sum::<usize>(), SPACES_MAX);
    }
}
