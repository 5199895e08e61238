//! Shows scalars so that different values never look the same, and locates their secrets.

use crate::{
    secrets,
    tree::{Node, Value},
};
use std::{borrow::Cow, ops::Range};

/// Without quotes, these are no strings in at least one format.
const KEYWORDS: [&str; 13] =
    ["true", "false", "yes", "no", "on", "off", "null", "~", "{}", "inf", "nan", ".inf", ".nan"];

/// A value that is being put together.
#[derive(Default)]
pub(super) struct Shown {
    pub(super) text: String,
    pub(super) secrets: Vec<Range<usize>>,
}

impl Shown {
    /// Appends a scalar, of which the given parts are secret.
    pub(super) fn push(&mut self, scalar: &Node, secrets: &[Range<usize>], is_item: bool) {
        let Node { tag, value, .. } = scalar.resolved();
        let text = scalar.as_str().unwrap_or_default();
        if let Some(tag) = tag {
            self.text.extend([tag, " "]);
        }
        let is_quoted = (matches!(value, Value::Text(_)) && looks_like_another_type(text))
            || (is_item && (text.is_empty() || text.contains([',', '"'])));
        let quote = if is_quoted { "\"" } else { "" };
        // In a list, a quote must not pass for the end of the item.
        let escaped = |part: Range<usize>| match &text[part] {
            part if is_item => Cow::Owned(part.replace('"', "\"\"")),
            part => Cow::Borrowed(part),
        };
        self.text.push_str(quote);
        let mut next = 0;
        for secret in secrets {
            self.text.push_str(&escaped(next..secret.start));
            let start = self.text.len();
            self.text.push_str(&escaped(secret.clone()));
            self.secrets.push(start..self.text.len());
            next = secret.end;
        }
        self.text.extend([&*escaped(next..text.len()), quote]);
    }
}

fn looks_like_another_type(text: &str) -> bool {
    let unsigned = text.trim_start_matches(['+', '-']);
    let is_number = unsigned.starts_with(|c: char| c.is_ascii_digit() || c == '.')
        && unsigned.chars().all(|c| c.is_ascii_hexdigit() || "xo_.:+-TZ".contains(c))
        && unsigned.matches('.').count() <= 1;
    is_number
        || KEYWORDS.iter().any(|keyword| unsigned.eq_ignore_ascii_case(keyword))
        || text.starts_with("!!")
        || text.starts_with('"')
        || (text.starts_with('[') && text.ends_with(']'))
}

/// Finds the secret parts of a scalar in the content. If escapes obscure them, the whole scalar
/// counts.
pub(super) fn written_secrets(
    content: &str,
    scalar: &Node,
    parts: &[Range<usize>],
) -> Vec<Range<usize>> {
    let text = scalar.as_str().unwrap_or_default();
    let written = &content[scalar.span.clone()];
    let found = secrets::embedded(written);
    let expected = parts.iter().map(|part| &text[part.clone()]);
    if found.iter().map(|part| &written[part.clone()]).ne(expected) {
        return vec![scalar.span.clone()];
    }
    let start = scalar.span.start;
    found.into_iter().map(|part| start + part.start..start + part.end).collect()
}
