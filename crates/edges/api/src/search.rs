//! Text search that ignores case. There is no index: a search scans the views on a worker thread.

mod excerpt;

pub(crate) use excerpt::matched_lines;

use crate::{names, params::Params, problem::Problem};
use memchr::memmem::Finder;
use std::sync::Arc;

/// Maximum length of the text to search for.
const TEXT_CHARS_MAX: usize = 200;
/// A text is folded in pieces of this length, so that a search stops at the first match.
const PIECE_BYTES: usize = 512;

/// The parameters that all searches have.
#[derive(Debug)]
pub(crate) struct Search {
    pub(crate) needle: Needle,
    /// `None` for all namespaces.
    pub(crate) namespace: Option<Arc<str>>,
    pub(crate) offset: usize,
    pub(crate) limit: usize,
}

impl Search {
    /// Takes `text`, `namespace`, `offset` and `limit`.
    pub(crate) fn parse(params: &mut Params) -> Result<Self, Problem> {
        let text = params.required("text", "the text to search for")?;
        if text.chars().count() > TEXT_CHARS_MAX || text.contains(['\n', '\r']) {
            return Err(Problem::invalid(
                "parameter `text` is too long",
                format!("it must be one line of at most {TEXT_CHARS_MAX} characters"),
                "search for a part of it",
            ));
        }
        let namespace = params.take("namespace").map(|id| names::namespace(&id)).transpose()?;
        let (offset, limit) = params.short_page()?;
        Ok(Self { needle: Needle::new(&text), namespace, offset, limit })
    }
}

/// A text to search for.
#[derive(Debug)]
pub(crate) struct Needle {
    folded: Finder<'static>,
    /// Whether the text has letters with case beyond ASCII. Folding those is many times slower.
    needs_unicode: bool,
}

impl Needle {
    pub(crate) fn new(text: &str) -> Self {
        let has_case = |c: char| c.is_lowercase() || c.is_uppercase();
        let needs_unicode = text.chars().any(|c| !c.is_ascii() && has_case(c));
        Self { folded: Finder::new(&fold(text, needs_unicode)).into_owned(), needs_unicode }
    }

    pub(crate) fn is_in(&self, text: &str) -> bool {
        if self.needs_unicode {
            return self.folded.find(fold(text, true).as_bytes()).is_some();
        }
        let Some(overlap) = self.folded.needle().len().checked_sub(1) else { return true };
        let mut piece = Vec::new();
        (0..text.len().saturating_sub(overlap)).step_by(PIECE_BYTES).any(|start| {
            let end = text.len().min(start + PIECE_BYTES + overlap);
            piece.clear();
            piece.extend(text.as_bytes()[start..end].iter().map(u8::to_ascii_lowercase));
            self.folded.find(&piece).is_some()
        })
    }

    /// Like [`Self::is_in`], but may change the text to spare a copy.
    pub(crate) fn is_in_scratch(&self, text: &mut str) -> bool {
        if self.needs_unicode {
            return self.is_in(text);
        }
        text.make_ascii_lowercase();
        self.folded.find(text.as_bytes()).is_some()
    }

    /// Number of characters before the first match.
    fn position(&self, text: &str) -> Option<usize> {
        let folded = fold(text, self.needs_unicode);
        self.folded.find(folded.as_bytes()).map(|offset| folded[..offset].chars().count())
    }
}

/// Converts a text to lower case, character by character.
fn fold(text: &str, needs_unicode: bool) -> String {
    if !needs_unicode || text.is_ascii() {
        return text.to_ascii_lowercase();
    }
    // Greek has a second small sigma for the end of a word.
    let lower = |c: char| if c == 'ς' { 'σ' } else { c.to_lowercase().next().unwrap_or(c) };
    text.chars().map(lower).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn case_is_ignored_in_all_scripts() {
        for (needle, text) in [("MySql", "值 mYSQL"), ("订单DB", "值 订单db"), ("ÄΣ", "İ äς")]
        {
            assert_eq!(Needle::new(needle).position(text), Some(2), "{needle}");
        }
        assert!(!Needle::new("a.c").is_in("abc"));
    }

    #[test]
    fn match_is_found_across_pieces() {
        let needle = Needle::new("a值c");
        for before in 0..=2 * PIECE_BYTES {
            let text = "-".repeat(before) + "A值C";
            assert!(needle.is_in(&text) && !needle.is_in(&text[..text.len() - 1]), "{before}");
        }
    }

    #[test]
    fn matched_line_comes_with_the_lines_of_its_key() {
        for (content, expected) in [
            ("a:\n  b: 1\n  key: |\n\n    y\n    x", &["a:", "  key: |"][..]),
            ("a:\n# note\n- y\n- x", &["a:"]),
            ("a=1\nkey=\\\ny\\\nx", &["key=\\"]),
            ("key = '''\ny\nx", &["key = '''"]),
            ("key = '''\ny'''\nx = 1", &[]),
        ] {
            assert_eq!(matched_lines(content, None, &Needle::new("X")).0[0].parents, expected);
        }
    }

    #[test]
    fn long_and_many_lines_are_cut() {
        let content = format!("{0}x{0}\n", "值".repeat(500)).repeat(4);
        let (lines, has_more) = matched_lines(&content, None, &Needle::new("x"));
        assert_eq!((lines.len(), has_more), (3, true));
        assert!(lines[0].clipped && lines[0].text.contains('x') && lines[0].text.ends_with('…'));
    }
}
