//! Text filter for searches. Nacos calls a search with the wildcard `*` "blur", and an exact search
//! "accurate".

/// Search pattern with the rules of Nacos. An empty pattern matches every text.
#[derive(Clone, Debug, Default)]
pub(crate) struct Filter {
    pattern: String,
    /// Whether `*` stands for any characters. Otherwise the pattern must be equal to the text.
    blurred: bool,
}

impl Filter {
    pub(crate) fn blurred(pattern: &str) -> Self {
        // Collapses consecutive `*` into one. The meaning stays the same, and each extra `*` would
        // slow down every match.
        let (mut pattern, mut previous) = (pattern.to_owned(), ' ');
        pattern.retain(|next| std::mem::replace(&mut previous, next) != '*' || next != '*');
        Self { pattern, blurred: true }
    }

    pub(crate) fn accurate(pattern: &str) -> Self {
        Self { pattern: pattern.to_owned(), blurred: false }
    }

    /// Creates a filter that matches every text that contains `pattern`. In the pattern, `*`
    /// matches any characters.
    pub(crate) fn containing(pattern: &str) -> Self {
        Self::blurred(&format!("*{pattern}*"))
    }

    /// Whether a text matches. If the pattern contains `*`, the text must start with the part
    /// before the first `*`, end with the part after the last one, and contain the other parts in
    /// between, in order.
    pub(crate) fn matches(&self, text: &str) -> bool {
        let Self { pattern, blurred } = self;
        if pattern.is_empty() {
            return true;
        }
        if !blurred {
            return pattern == text;
        }
        // The length check rejects very long patterns cheaply, and never rejects a pattern that
        // matches. A pattern has no two `*` in a row (see `Self::blurred`), so a matching pattern
        // has at most one `*` before each byte of the text, and one at the end.
        pattern.len() <= 2 * text.len() + 1 && base::matches_pattern(pattern, text)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn star_in_blurred_search_matches_any_characters() {
        for (pattern, text, blurred, accurate) in [
            ("", "abc", true, true),
            ("abc", "abc", true, true),
            ("abc", "abcd", false, false),
            ("ab*", "abc", true, false),
            ("*", "", true, false),
            ("*b*", "abc", true, false),
            ("a*b*c", "aXbYc", true, false),
            ("a*b*c", "acb", false, false),
            ("ab*ba", "aba", false, false),
            ("a*c", "a*c", true, true),
            ("****a****", "a", true, false),
            ("*a*a*", "a", false, false),
        ] {
            assert_eq!(Filter::blurred(pattern).matches(text), blurred, "{pattern} {text}");
            assert_eq!(Filter::accurate(pattern).matches(text), accurate, "{pattern} {text}");
        }
    }
}
