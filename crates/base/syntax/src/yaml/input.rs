//! The text that the parser gets, and the way from its positions back to the content.

use super::padding::Padding;
use crate::{
    Format,
    text::{content_start, has_unicode_break},
};
use saphyr_parser::Marker;
use std::borrow::Cow;

/// Replaces all line ends but CRLF by LF, and adds the padding.
pub(super) fn prepare<'a>(text: &'a str, padding: &Padding) -> (Cow<'a, str>, Offsets<'a>) {
    let start = content_start(text);
    let is_ascii = text.is_ascii();
    let mut offsets = Offsets { text, is_ascii, inserted: Vec::new(), chars: 0, bytes: start };
    let has_only_lf = !text.contains('\r') && !has_unicode_break(text);
    if has_only_lf && padding.is_empty() {
        return (Cow::Borrowed(&text[start..]), offsets);
    }
    let mut input = String::with_capacity(text.len());
    let mut chars = 0;
    for line in crate::lines(Some(Format::Yaml), &text[start..]) {
        for _ in 0..padding.spaces_at(start + line.start) {
            offsets.inserted.push(chars + offsets.inserted.len());
            input.push(' ');
        }
        let end = if matches!(line.end, "" | "\r\n") { line.end } else { "\n" };
        input.extend([line.text, end]);
        chars += line.text.chars().count() + end.len();
    }
    (Cow::Owned(input), offsets)
}

/// Converts the parser's positions, which count characters, by walking from the previous one.
pub(super) struct Offsets<'a> {
    text: &'a str,
    is_ascii: bool,
    /// Positions of the spaces that the content does not have.
    inserted: Vec<usize>,
    chars: usize,
    bytes: usize,
}

impl Offsets<'_> {
    pub(super) fn of(&mut self, marker: Marker) -> usize {
        let wanted = marker.index() - self.inserted.partition_point(|at| *at < marker.index());
        if self.is_ascii {
            return wanted.min(self.text.len());
        }
        for c in self.text[self.bytes..].chars().take(wanted.saturating_sub(self.chars)) {
            self.chars += 1;
            self.bytes += c.len_utf8();
        }
        for c in self.text[..self.bytes].chars().rev().take(self.chars.saturating_sub(wanted)) {
            self.chars -= 1;
            self.bytes -= c.len_utf8();
        }
        self.bytes
    }
}
