//! Patterns of `KEYS`, `SCAN` and `PSUBSCRIBE`: `*`, `?`, `[a-z]`, `[^a]` and `\`.

use crate::error::CommandError;
use std::cell::Cell;

/// Maximum length of a pattern in bytes.
pub const PATTERN_BYTES_MAX: usize = 1024;
/// Steps of one search: this many, and for each name `BYTE_STEPS` per byte, but at most
/// `NAME_STEPS_MAX` and two per byte.
const SEARCH_STEPS: usize = 1 << 25;
const BYTE_STEPS: usize = 16;
const NAME_STEPS_MAX: usize = 2048;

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

/// Matches one pattern against many names, with work that is linear in their size.
#[derive(Debug)]
pub(crate) struct Search<'a> {
    pattern: &'a [u8],
    /// Remaining steps; `None` once they were not enough.
    steps: Cell<Option<usize>>,
}

impl<'a> Search<'a> {
    pub fn new(pattern: &'a [u8]) -> Result<Self, CommandError> {
        check(pattern)?;
        Ok(Self { pattern, steps: Cell::new(Some(SEARCH_STEPS)) })
    }

    /// Whether the pattern matches a name. The results are only valid if [`Self::finish`] succeeds.
    pub fn matches(&self, name: &[u8]) -> bool {
        let Some(steps) = self.steps.get() else { return false };
        let mut steps = steps + (BYTE_STEPS * name.len()).min(NAME_STEPS_MAX + 2 * name.len());
        let result = matches_within(self.pattern, name, &mut steps);
        self.steps.set(result.map(|_| steps));
        result == Some(true)
    }

    pub fn finish(&self) -> Result<(), CommandError> {
        let error = "ERR the pattern takes too long to match: use a shorter part after each *";
        self.steps.get().map(drop).ok_or(error.into())
    }
}

/// Whether the pattern matches the whole text.
///
/// After a mismatch, the most recent `*` takes one more byte, and matching resumes there. Earlier
/// stars need no retry, because the most recent one can take any extra bytes instead. The cost is
/// therefore at most `pattern × text` steps.
#[must_use]
pub fn matches(pattern: &[u8], text: &[u8]) -> bool {
    let mut steps = usize::MAX;
    matches_within(pattern, text, &mut steps) == Some(true)
}

/// Like [`matches`]. `None` if the result needs more than `steps` steps.
pub(crate) fn matches_within(pattern: &[u8], text: &[u8], steps: &mut usize) -> Option<bool> {
    let (mut rest, mut at) = (pattern, 0);
    // The resume point after a mismatch: the pattern after the most recent `*`, and the position in
    // `text` where that `*` ends.
    let mut star: Option<(&[u8], usize)> = None;
    while at < text.len() {
        if rest == b"*" {
            return Some(true);
        }
        let (is_match, after_one) = match_one(rest, text[at]);
        // A set takes a step for each of its bytes.
        *steps = steps.checked_sub((rest.len() - after_one.len()).max(1))?;
        if let Some(after) = rest.strip_prefix(b"*") {
            star = Some((after, at));
            rest = after;
        } else if is_match {
            rest = after_one;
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

/// Matches `byte` against the start of the pattern. Also returns the rest of the pattern.
fn match_one(pattern: &[u8], byte: u8) -> (bool, &[u8]) {
    match pattern {
        [] => (false, pattern),
        [b'?', after @ ..] => (true, after),
        [b'[', set @ ..] => match_set(set, byte),
        [b'\\', escaped, after @ ..] => (*escaped == byte, after),
        [other, after @ ..] => (*other == byte, after),
    }
}

/// Matches one byte against a set such as `[a-z]`. `set` begins after the `[`. A set without a `]`
/// reaches to the end of the pattern.
fn match_set(set: &[u8], byte: u8) -> (bool, &[u8]) {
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
    (found != negated, rest)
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
