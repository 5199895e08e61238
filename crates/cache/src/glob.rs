//! Patterns of `KEYS`, `SCAN` and `PSUBSCRIBE`: `*`, `?`, `[a-z]`, `[^a]` and `\`.

use crate::error::CommandError;

/// Maximum length of a pattern in bytes.
pub const PATTERN_BYTES_MAX: usize = 1024;

/// Checks a pattern that a client has sent.
///
/// # Errors
/// If it is longer than [`PATTERN_BYTES_MAX`].
pub fn check(pattern: &[u8]) -> Result<(), CommandError> {
    if pattern.len() <= PATTERN_BYTES_MAX {
        return Ok(());
    }
    let text = format!("ERR the pattern is longer than {PATTERN_BYTES_MAX} bytes: shorten it");
    Err(CommandError::Other(text.into()))
}

/// Whether the pattern matches the whole text.
///
/// After a mismatch, the most recent `*` takes one more byte, and matching resumes there. Earlier stars need no retry, because
/// the most recent one can take any extra bytes instead. The cost is therefore at most `pattern × text` steps.
#[must_use]
pub fn matches(pattern: &[u8], text: &[u8]) -> bool {
    matches_within(pattern, text, usize::MAX) == Some(true)
}

/// Like [`matches`]. `None` if the result needs more than `steps` steps.
pub(crate) fn matches_within(pattern: &[u8], text: &[u8], mut steps: usize) -> Option<bool> {
    let (mut rest, mut at) = (pattern, 0);
    // The resume point after a mismatch: the pattern after the most recent `*`, and the position in `text` where that `*` ends.
    let mut star: Option<(&[u8], usize)> = None;
    while at < text.len() {
        if rest == b"*" {
            return Some(true);
        }
        // A set takes a step for each of its bytes, of which there are at most as many as in the rest.
        steps = steps.checked_sub(if rest.starts_with(b"[") { rest.len() } else { 1 })?;
        if let Some(after) = rest.strip_prefix(b"*") {
            star = Some((after, at));
            rest = after;
        } else if let Some(after) = match_one(rest, text[at]) {
            rest = after;
            at += 1;
        } else if let Some((after, taken)) = star {
            star = Some((after, taken + 1));
            rest = after;
            at = taken + 1;
        } else {
            return Some(false);
        }
    }
    Some(rest.iter().all(|byte| *byte == b'*'))
}

/// Matches `byte` against the start of the pattern. Returns the rest of the pattern, or `None` on a mismatch.
fn match_one(pattern: &[u8], byte: u8) -> Option<&[u8]> {
    match pattern {
        [] => None,
        [b'?', after @ ..] => Some(after),
        [b'[', set @ ..] => match_set(set, byte),
        [b'\\', escaped, after @ ..] => (*escaped == byte).then_some(after),
        [other, after @ ..] => (*other == byte).then_some(after),
    }
}

/// Matches one byte against a set such as `[a-z]`. `set` begins after the `[`. A set without a `]` reaches to the end
/// of the pattern.
fn match_set(set: &[u8], byte: u8) -> Option<&[u8]> {
    let (mut rest, negated) = set.strip_prefix(b"^").map_or((set, false), |rest| (rest, true));
    let mut found = false;
    loop {
        rest = match rest {
            [] => break,
            [b']', after @ ..] => {
                rest = after;
                break;
            }
            [b'\\', escaped, after @ ..] => {
                found |= *escaped == byte;
                after
            }
            [first, b'-', last, after @ ..] => {
                found |= (*first.min(last)..=*first.max(last)).contains(&byte);
                after
            }
            [other, after @ ..] => {
                found |= *other == byte;
                after
            }
        };
    }
    (found != negated).then_some(rest)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn patterns_match_as_in_redis() {
        for (pattern, text, expected) in [
            ("*", "", true),
            ("", "", true),
            ("h?llo", "hello", true),
            ("h?llo", "hllo", false),
            ("h*llo", "heeello", true),
            ("h[ae]llo", "hello", true),
            ("h[ae]llo", "hillo", false),
            ("h[^e]llo", "hello", false),
            ("h[^e]llo", "hallo", true),
            ("h[b-a]llo", "hallo", true),
            ("h\\*llo", "h*llo", true),
            ("h\\*llo", "hello", false),
            ("a*b*c", "aXbYc", true),
            ("a*b*c", "aXcYb", false),
            ("[abc", "a", true),
            ("\\", "\\", true),
            ("foo*[0-9]", "foox1", true),
        ] {
            assert_eq!(matches(pattern.as_bytes(), text.as_bytes()), expected, "{pattern} {text}");
        }
    }
}
