//! The part of a text that a client gets, and the secrets in that part.

use api_types::SecretRange;
use std::ops::Range;

/// Converts the sorted byte ranges of a text's secrets to code points in an excerpt, which begins
/// at the byte `offset` of that text.
pub(crate) fn secret_ranges(
    excerpt: &str,
    offset: usize,
    secrets: &[Range<usize>],
) -> Vec<SecretRange> {
    let mut bytes = 0;
    let mut chars = 0;
    let mut advance_to = |position: usize| {
        let next = position.saturating_sub(offset).clamp(bytes, excerpt.len());
        chars += excerpt[bytes..next].chars().count();
        bytes = next;
        chars
    };
    let ranges = secrets
        .iter()
        .map(|it| SecretRange { start: advance_to(it.start), end: advance_to(it.end) });
    ranges.filter(|range| range.start < range.end).collect()
}

/// The first characters of a text.
pub(crate) fn prefix(text: &str, chars: usize) -> &str {
    text.char_indices().nth(chars).map_or(text, |(end, _)| &text[..end])
}

/// Like [`prefix`], with `…` in place of the rest.
pub(crate) fn shorten(text: &str, chars: usize) -> String {
    let shown = prefix(text, chars);
    if shown.len() < text.len() { format!("{shown}…") } else { text.to_owned() }
}
