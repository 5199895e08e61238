//! The format of `java.util.Properties`. As in Spring, a line `#---` or `!---` begins another
//! document.

use crate::{Error, ITEMS_MAX, Reason};
use std::collections::BTreeSet;

/// A key and its value. Continued lines are joined, but escapes are not resolved.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Property {
    /// Position of the document, starting at 0.
    pub document: usize,
    /// Number of the key's line, starting at 1.
    pub line: usize,
    /// The text before the separator.
    pub key: String,
    /// The text after the separator.
    pub value: String,
}

/// Reads the properties in their order. Every text can be read.
pub fn parse(text: &str) -> impl Iterator<Item = Property> {
    let mut lines = text.lines().zip(1..);
    let mut document = 0;
    std::iter::from_fn(move || {
        loop {
            let (first, line) = lines.next()?;
            if matches!(first.trim_end(), "#---" | "!---") {
                document += 1;
            }
            if has_no_property(first) {
                continue;
            }
            let mut joined = String::new();
            let mut part = first.trim_start();
            while is_continued(part) {
                joined.push_str(&part[..part.len() - 1]);
                part = lines.next().map_or("", |(next, _)| next.trim_start());
            }
            joined.push_str(part);
            let (key, rest) = joined.split_at(end_of_key(&joined));
            let rest = rest.trim_start();
            let value = rest.strip_prefix(['=', ':']).unwrap_or(rest).trim_start();
            return Some(Property { document, line, key: key.to_owned(), value: value.to_owned() });
        }
    })
}

pub(crate) fn check(text: &str) -> Result<(), Error> {
    let mut keys = BTreeSet::new();
    for Property { document, line, key, value } in parse(text) {
        if malformed_escape(&key).or_else(|| malformed_escape(&value)).is_some() {
            return Err(locate_escape(text, line));
        }
        if let Some((_, key)) = keys.replace((document, key)) {
            return Err(Error::new(line, 1, Reason::DuplicateKey(&key)));
        }
        if keys.len() > ITEMS_MAX {
            return Err(Error::new(line, 1, Reason::TooMany(ITEMS_MAX, "keys")));
        }
    }
    Ok(())
}

/// The error for a malformed escape in the property that begins at this line.
fn locate_escape(text: &str, line: usize) -> Error {
    let start: usize = text.split_inclusive('\n').take(line - 1).map(str::len).sum();
    let offset = start + malformed_escape(&text[start..]).unwrap_or_default();
    Error::at_byte(text, offset, r"`\u` must be followed by four hexadecimal digits")
}

/// Offset of the first `\u` that does not begin a Unicode escape.
fn malformed_escape(text: &str) -> Option<usize> {
    let mut bytes = text.bytes().enumerate();
    loop {
        let (offset, _) = bytes.find(|(_, byte)| *byte == b'\\')?;
        let (_, escaped) = bytes.next()?;
        let digits = bytes.clone().take(4).filter(|(_, byte)| byte.is_ascii_hexdigit());
        if escaped == b'u' && digits.count() < 4 {
            return Some(offset);
        }
    }
}

fn has_no_property(line: &str) -> bool {
    matches!(line.trim_start().chars().next(), None | Some('#' | '!'))
}

/// Whether the line ends with a backslash that is not escaped itself.
#[must_use]
pub fn is_continued(line: &str) -> bool {
    line.bytes().rev().take_while(|byte| *byte == b'\\').count() % 2 == 1
}

/// Position of the first separator that is not escaped.
fn end_of_key(line: &str) -> usize {
    let mut escaped = false;
    for (at, c) in line.char_indices() {
        if !escaped && (c == '=' || c == ':' || c.is_whitespace()) {
            return at;
        }
        escaped = c == '\\' && !escaped;
    }
    line.len()
}
