//! The lines of a content that a search result shows.

use super::Needle;
use api_types::MatchedLine;

/// Maximum number of matched lines for one config.
const LINES_MAX: usize = 3;
/// Maximum number of enclosing lines for one match. The innermost ones are kept.
const PARENTS_MAX: usize = 16;
/// Maximum length of a shown line.
const LINE_CHARS_MAX: usize = 300;
/// Length of the text before a match, if the start of its line is cut off.
const LEAD_CHARS: usize = 40;

/// Returns the first lines that contain the text, and whether there are more.
pub(crate) fn matched_lines(content: &str, needle: &Needle) -> (Vec<MatchedLine>, bool) {
    let mut found = Vec::new();
    let mut outline = Outline::default();
    for (text, line) in content.lines().zip(1..).filter(|(text, _)| !text.trim().is_empty()) {
        let parents = outline.enter(text);
        let Some(position) = needle.position(text) else { continue };
        if found.len() == LINES_MAX {
            return (found, true);
        }
        let clipped = position + LEAD_CHARS > LINE_CHARS_MAX;
        let text = cut(text, if clipped { position - LEAD_CHARS } else { 0 });
        let innermost = &parents[parents.len().saturating_sub(PARENTS_MAX)..];
        let parents = innermost.iter().map(|parent| cut(parent.text, 0)).collect();
        found.push(MatchedLine { line, text, clipped, parents });
    }
    (found, false)
}

fn cut(line: &str, skipped: usize) -> String {
    let mut chars = line.chars().skip(skipped);
    let mut text: String = chars.by_ref().take(LINE_CHARS_MAX).collect();
    text.extend(chars.next().map(|_| '…'));
    text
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
