//! Pattern matching with `*` for any text.

/// Whether the pattern matches the whole text.
///
/// On a mismatch, the most recent `*` takes one more byte and matching resumes after it. Earlier stars are never retried,
/// because the most recent one can take any extra text. The cost is at most pattern length × text length. A backtracking
/// regular expression or a recursive matcher can take exponential time.
#[must_use]
pub fn matches(pattern: &str, text: &str) -> bool {
    walk(pattern.as_bytes(), text.as_bytes()).0
}

/// Returns whether the pattern matches, and the number of loop iterations, which a test uses to
/// check the cost.
fn walk(pattern: &[u8], text: &[u8]) -> (bool, usize) {
    let (mut at, mut done, mut steps) = (0, 0, 0);
    // For the most recent `*`: the position after it in `pattern`, and the end of its match in `text`.
    let mut star: Option<(usize, usize)> = None;
    while done < text.len() {
        steps += 1;
        match (pattern.get(at), star) {
            (Some(b'*'), _) => {
                at += 1;
                star = Some((at, done));
            }
            (Some(byte), _) if *byte == text[done] => {
                at += 1;
                done += 1;
            }
            (_, Some((after, taken))) => {
                star = Some((after, taken + 1));
                at = after;
                done = taken + 1;
            }
            (_, None) => return (false, steps),
        }
    }
    (pattern[at..].iter().all(|byte| *byte == b'*'), steps)
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn star_matches_any_text() {
        for (pattern, text, fits) in [
            ("", "", true),
            ("", "a", false),
            ("*", "", true),
            ("*", "abc", true),
            ("**", "abc", true),
            ("a*", "abc", true),
            ("a*", "ba", false),
            ("*c", "abc", true),
            ("*b", "abc", false),
            ("a*c", "abc", true),
            ("a*c", "ac", true),
            ("a*b*c", "aXbYc", true),
            ("a*b*c", "aXcYb", false),
            ("*aab", "aaaab", true),
            ("abc", "abcd", false),
            ("abcd", "abc", false),
            ("a.c", "abc", false),
            ("配*", "配置", true),
        ] {
            assert_eq!(matches(pattern, text), fits, "{pattern} {text}");
        }
    }

    #[test]
    fn worst_pattern_needs_at_most_pattern_times_text_steps() {
        let text = "a".repeat(1000);
        for pattern in ["a*".repeat(500) + "b", "*a".repeat(500) + "*b", "*".repeat(1000) + "b"] {
            let (fits, steps) = walk(pattern.as_bytes(), text.as_bytes());
            assert!(!fits);
            assert!(steps <= (pattern.len() + 1) * (text.len() + 1), "{steps} steps");
        }
    }

    /// Recursive definition of matching, with exponential cost.
    fn defined(pattern: &[u8], text: &[u8]) -> bool {
        match (pattern, text) {
            ([], []) => true,
            ([b'*', rest @ ..], _) => (0..=text.len()).any(|taken| defined(rest, &text[taken..])),
            ([p, pattern @ ..], [t, text @ ..]) => p == t && defined(pattern, text),
            ([], [_, ..]) | ([_, ..], []) => false,
        }
    }

    proptest! {
        #![proptest_config(ProptestConfig { failure_persistence: None, ..ProptestConfig::default() })]

        #[test]
        fn match_equals_recursive_definition(pattern in "[ab*]{0,8}", text in "[ab]{0,8}") {
            prop_assert_eq!(matches(&pattern, &text), defined(pattern.as_bytes(), text.as_bytes()));
        }
    }
}
