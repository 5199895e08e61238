//! The lines of a content that a search result shows.

use super::Needle;
use crate::content_diff::{prefix, secret_ranges, shorten};
use api_types::MatchedLine;
use syntax::{Keys, Line};

/// Maximum number of matched lines for one config.
const LINES_MAX: usize = 3;
/// Maximum number of enclosing lines for one match. The innermost ones are kept.
const PARENTS_MAX: usize = 16;
/// Maximum length of a shown line.
const LINE_CHARS_MAX: usize = 300;
/// Length of the text before a match, if the start of its line is cut off.
const LEAD_CHARS: usize = 40;

/// Returns the first lines that contain the text, and whether there are more. Without the
/// `keys` of the content, secrets are only recognized within a line.
pub(crate) fn matched_lines(
    content: &str,
    keys: Option<&Keys<'_>>,
    needle: &Needle,
) -> (Vec<MatchedLine>, bool) {
    let mut found = Vec::new();
    let mut outline = Outline::default();
    let lines = syntax::lines(None, content).zip(1..);
    for (Line { start, text, .. }, line) in lines.filter(|(it, _)| !it.text.trim().is_empty()) {
        let parents = outline.enter(text);
        let Some(position) = needle.position(text) else { continue };
        if found.len() == LINES_MAX {
            return (found, true);
        }
        let clipped = position + LEAD_CHARS > LINE_CHARS_MAX;
        let offset = if clipped { prefix(text, position - LEAD_CHARS).len() } else { 0 };
        let shown = prefix(&text[offset..], LINE_CHARS_MAX);
        let secrets = match keys {
            Some(keys) => secret_ranges(shown, start + offset, keys.secrets()),
            None => secret_ranges(shown, offset, &syntax::secret_parts("", text)),
        };
        let text = shorten(&text[offset..], LINE_CHARS_MAX);
        let innermost = &parents[parents.len().saturating_sub(PARENTS_MAX)..];
        let parents = innermost.iter().map(|parent| shorten(parent.text, LINE_CHARS_MAX)).collect();
        found.push(MatchedLine { line, text, clipped, parents, secrets });
    }
    (found, false)
}

/// Tracks which lines enclose the current one. It goes by the layout, so it also works for invalid
/// contents.
#[derive(Default)]
struct Outline<'a> {
    open: Vec<Parent<'a>>,
    /// Whether the previous line ended with a backslash.
    is_continued: bool,
    /// Whether a string in triple quotes is open.
    is_quoted: bool,
}

struct Parent<'a> {
    /// The indentation, and whether the line is a list item. YAML allows an item in the column of
    /// its key.
    rank: (usize, bool),
    text: &'a str,
}

impl<'a> Outline<'a> {
    /// Moves to the next line, and returns the lines that enclose it.
    fn enter(&mut self, text: &'a str) -> &[Parent<'a>] {
        let trimmed = text.trim_start();
        let is_inside = self.is_continued || self.is_quoted;
        let quotes = text.matches("\"\"\"").count() + text.matches("'''").count();
        self.is_continued = syntax::properties::is_continued(text);
        self.is_quoted ^= quotes % 2 == 1;
        if is_inside {
            return &self.open;
        }
        let rank = (text.len() - trimmed.len(), trimmed.starts_with('-'));
        let depth = self.open.partition_point(|parent| parent.rank < rank);
        if !trimmed.starts_with('#') {
            self.open.truncate(depth);
            self.open.push(Parent { rank, text });
        }
        &self.open[..depth]
    }
}
