//! Lines and characters, as applications read them.

use crate::Format;

pub(crate) const BYTE_ORDER_MARK: char = '\u{feff}';
/// Spring reads YAML 1.1, in which NEL, LS and PS also end a line.
pub(crate) const YAML_BREAKS: [char; 5] = ['\n', '\r', '\u{85}', '\u{2028}', '\u{2029}'];

/// A line of a content.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Line<'a> {
    /// Offset in the content, in bytes.
    pub start: usize,
    /// The line without its end.
    pub text: &'a str,
    /// The characters that end the line. The last line may have none.
    pub end: &'a str,
}

impl Line<'_> {
    pub(crate) fn text_end(&self) -> usize {
        self.start + self.text.len()
    }

    pub(crate) fn next_start(&self) -> usize {
        self.text_end() + self.end.len()
    }
}

/// Splits a content at LF, CRLF and CR, and YAML also at NEL, LS and PS.
pub fn lines(format: Option<Format>, text: &str) -> impl Iterator<Item = Line<'_>> {
    let breaks: &[char] = if format == Some(Format::Yaml) { &YAML_BREAKS } else { &['\n', '\r'] };
    let mut start = 0;
    std::iter::from_fn(move || {
        let rest = &text[start..];
        let (length, end) = find_break(rest, breaks).unwrap_or((rest.len(), ""));
        let end = if rest[length..].starts_with("\r\n") { "\r\n" } else { end };
        let line = Line { start, text: &rest[..length], end };
        start = line.next_start();
        (!rest.is_empty()).then_some(line)
    })
}

/// The offset and the text of the first of these line breaks, which must include LF.
pub(crate) fn find_break<'a>(text: &'a str, breaks: &[char]) -> Option<(usize, &'a str)> {
    // Comparing bytes is much faster, and most lines have only printable ASCII.
    let plain = text.bytes().position(|byte| !(b' '..=b'~').contains(&byte))?;
    if text[plain..].starts_with('\n') {
        return Some((plain, "\n"));
    }
    text[plain..].match_indices(breaks).next().map(|(at, end)| (plain + at, end))
}

/// Whether a text has one of the [`YAML_BREAKS`] beyond ASCII.
pub(crate) fn has_unicode_break(text: &str) -> bool {
    !text.is_ascii() && YAML_BREAKS.iter().any(|c| !c.is_ascii() && text.contains(*c))
}

/// The most frequent of LF, CRLF and CR. LF wins a tie.
#[must_use]
pub fn line_end(text: &str) -> &'static str {
    let both = text.matches("\r\n").count();
    let alone = |end: char| text.matches(end).count() - both;
    let counts = [("\r", alone('\r')), ("\r\n", both), ("\n", alone('\n'))];
    counts.into_iter().max_by_key(|(_, count)| *count).map_or("\n", |(end, _)| end)
}

/// Whether a reader would miss the character, or take it for a space or an ordinary line end.
#[must_use]
pub fn is_invisible(c: char) -> bool {
    match c {
        ' ' | '\t' | '\n' => false,
        // Unicode's default ignorable code points, annotation marks, and the blank Braille pattern.
        '\u{ad}'
        | '\u{34f}'
        | '\u{61c}'
        | '\u{115f}'
        | '\u{1160}'
        | '\u{17b4}'
        | '\u{17b5}'
        | '\u{180b}'..='\u{180f}'
        | '\u{200b}'..='\u{200f}'
        | '\u{202a}'..='\u{202e}'
        | '\u{2060}'..='\u{206f}'
        | '\u{2800}'
        | '\u{3164}'
        | '\u{fe00}'..='\u{fe0f}'
        | BYTE_ORDER_MARK
        | '\u{ffa0}'
        | '\u{fff0}'..='\u{fffb}'
        | '\u{1bca0}'..='\u{1bca3}'
        | '\u{1d173}'..='\u{1d17a}'
        | '\u{e0000}'..='\u{e0fff}' => true,
        _ => c.is_control() || c.is_whitespace(),
    }
}

/// Offset of the first character after a byte order mark.
pub(crate) fn content_start(text: &str) -> usize {
    if text.starts_with(BYTE_ORDER_MARK) { BYTE_ORDER_MARK.len_utf8() } else { 0 }
}
