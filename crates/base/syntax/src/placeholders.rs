//! Placeholders such as `${port:8080}`, which an application replaces.

use std::collections::BTreeMap;

/// Maximum length of a placeholder. Its replacement must fit into a floating-point number.
const PLACEHOLDER_BYTES_MAX: usize = 300;

/// Parses a text. If that fails, tries again with its placeholders replaced.
pub(crate) fn tolerate<T, E>(
    text: &str,
    width: fn(&str) -> usize,
    parse: impl Fn(&str) -> Result<T, E>,
) -> Result<T, E> {
    parse(text).or_else(|error| parse(&replace(text, width).ok_or(error)?))
}

/// Replaces each placeholder by a number, which is valid wherever a value is. The number has the
/// placeholder's width, in characters or bytes, so that positions stay the same. Returns `None` if
/// there is no placeholder.
fn replace(text: &str, width: fn(&str) -> usize) -> Option<String> {
    // Different placeholders get different numbers, because they may be keys.
    let mut numbers = BTreeMap::new();
    let mut replaced = String::new();
    let mut rest = text;
    while let Some(start) = rest.find("${").filter(|_| numbers.len() < crate::ITEMS_MAX) {
        let candidate = &rest[start..];
        let Some(length) = length(candidate) else {
            let (line, after) =
                rest.split_at(start + candidate.find('\n').unwrap_or(candidate.len()));
            replaced.push_str(line);
            rest = after;
            continue;
        };
        let (placeholder, after) = candidate.split_at(length);
        let next = numbers.len();
        let number = numbers.entry(placeholder).or_insert(next);
        let digits = width(placeholder) - 1;
        let number = format!("{number:0digits$}");
        replaced.extend([&rest[..start], "1", &number[number.len() - digits..]]);
        rest = after;
    }
    (!numbers.is_empty()).then(|| replaced + rest)
}

/// Length in bytes of the placeholder at the start of the text, including nested ones. A quote ends
/// the search, so that an unclosed placeholder in a string does not swallow the end of that string.
fn length(text: &str) -> Option<usize> {
    let mut depth = 0;
    for (at, byte) in text.bytes().enumerate().take(PLACEHOLDER_BYTES_MAX) {
        match byte {
            b'{' => depth += 1,
            b'}' if depth == 1 => return Some(at + 1),
            b'}' => depth -= 1,
            b'\n' | b'\r' | b'"' => return None,
            _ => {}
        }
    }
    None
}
