//! The text that the parser gets, and the way from its positions back to the content.

use super::padding::Padding;
use crate::{Format, text::content_start};
use saphyr_parser::Marker;

/// Replaces all line ends but CRLF by LF, and adds the padding.
pub(super) fn prepare<'a>(text: &'a str, padding: &Padding) -> (String, Offsets<'a>) {
    let start = content_start(text);
    let mut input = String::with_capacity(text.len());
    let mut inserted = Vec::new();
    let mut chars = 0;
    for line in crate::lines(Some(Format::Yaml), &text[start..]) {
        for _ in 0..padding.spaces_at(start + line.start) {
            inserted.push(chars + inserted.len());
            input.push(' ');
        }
        let end = if matches!(line.end, "" | "\r\n") { line.end } else { "\n" };
        input.extend([line.text, end]);
        chars += line.text.chars().count() + end.len();
    }
    (input, Offsets { text, is_ascii: text.is_ascii(), inserted, chars: 0, bytes: start })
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
