//! The nesting of lines, as documents, sections and indentation show it. It needs no parser, so it
//! also covers INI files and invalid contents.
//!
//! A *heading* is a line that encloses others, such as `db:`, `[db]` or `<db>`. It is identified by
//! its text. Repeated headings, such as `[[server]]`, are told apart by their first line, and then
//! by their order.

use std::collections::{BTreeMap, BTreeSet};
use syntax::Format;

/// The key with which Spring assigns a document to a profile.
const PROFILE_KEY: &str = "on-profile";

/// A hash of a heading and of all that enclose it. The default is the top level of the first
/// document.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Path(u64);

/// A line encloses the following lines of a greater depth.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Depth {
    Document,
    Section,
    /// List items and closing brackets hang: they belong to a heading in their own column.
    Indented {
        column: usize,
        hangs: bool,
    },
}

/// Lines are equal only if they have the same text under the same headings.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Line<'a> {
    parent: Path,
    /// Set for a heading.
    opens: Option<Path>,
    /// `None` for comments and blank lines.
    depth: Option<Depth>,
    text: &'a str,
}

impl<'a> Line<'a> {
    pub(super) fn text(&self) -> &'a str {
        self.text
    }

    /// The line without its value.
    pub(super) fn key(&self) -> Self {
        Self { text: self.text.split([':', '=', '>']).next().unwrap_or_default(), ..*self }
    }

    /// The text, preceded by its path unless it is at the top level.
    pub(super) fn qualified(&self) -> String {
        match self.parent {
            Path(0) => self.text.to_owned(),
            Path(hash) => format!("{hash}\n{}", self.text),
        }
    }
}

/// Finds the headings of all lines in two versions of a content.
pub(super) fn read<'a>(format: Option<Format>, versions: [&[&'a str]; 2]) -> [Vec<Line<'a>>; 2] {
    let mut repeated = BTreeSet::new();
    for texts in versions {
        let mut paths = Paths::default();
        paths.assign(format, texts, &BTreeSet::new());
        repeated.extend(paths.repeated());
    }
    versions.map(|texts| Paths::default().assign(format, texts, &repeated))
}

/// Number of leading `lines` that continue a heading which has ended before `others`.
pub(super) fn deeper_prefix(lines: &[Line<'_>], others: &[Line<'_>]) -> usize {
    let Some(other) = others.iter().find(|line| line.depth.is_some()) else { return 0 };
    let is_deeper = |line: &&Line<'_>| {
        line.parent != other.parent && (line.depth.is_none() || line.depth > other.depth)
    };
    lines.iter().take_while(is_deeper).count()
}

/// The first line of a mix of two versions that is no longer under its own heading.
pub(super) fn find_misplaced<'a>(lines: &[Line<'a>]) -> Option<&'a str> {
    let mut lines = lines.iter().filter(|line| line.depth.is_some()).peekable();
    let root = lines.peek()?.parent;
    let mut open: Vec<&Line<'_>> = Vec::new();
    for line in lines {
        while open.pop_if(|last| last.depth >= line.depth).is_some() {}
        let parent = open.last().map_or(Some(root), |last| last.opens);
        if line.depth != Some(Depth::Document) && parent != Some(line.parent) {
            return Some(line.text);
        }
        open.push(line);
    }
    None
}

/// Gives each heading of one version its own path.
#[derive(Default)]
struct Paths<'a> {
    /// Number of headings so far, by parent, text and distinguishing line.
    counts: BTreeMap<(Path, &'a str, &'a str), usize>,
}

impl<'a> Paths<'a> {
    fn assign(
        &mut self,
        format: Option<Format>,
        texts: &[&'a str],
        repeated: &BTreeSet<&str>,
    ) -> Vec<Line<'a>> {
        let mut previous = None;
        let line = |&text| {
            let depth = depth(format, text, previous);
            previous = depth.or(previous);
            Line { parent: Path::default(), opens: None, depth, text }
        };
        let mut lines: Vec<Line<'a>> = texts.iter().map(line).collect();
        for document in lines.chunk_by_mut(|_, next| next.depth != Some(Depth::Document)) {
            if document.iter().any(|line| line.depth.is_some()) {
                self.assign_document(document, repeated);
            }
        }
        lines
    }

    fn assign_document(&mut self, document: &mut [Line<'a>], repeated: &BTreeSet<&str>) {
        let profile = document
            .iter()
            .find(|line| line.depth.is_some() && line.key().text.contains(PROFILE_KEY));
        let root = self.add(Path::default(), "", profile.map_or("", |line| label(line.text)));
        let mut open = Vec::new();
        let mut lines = document.iter_mut().filter(|line| line.depth.is_some()).peekable();
        while let Some(line) = lines.next() {
            while open.pop_if(|(depth, _)| *depth >= line.depth).is_some() {}
            line.parent = open.last().map_or(root, |(_, path)| *path);
            if line.depth == Some(Depth::Document) {
                line.opens = Some(root);
            } else if let Some(first) = lines.peek().filter(|next| next.depth > line.depth) {
                let name = label(line.text);
                let detail = if repeated.contains(name) { label(first.text) } else { "" };
                let path = self.add(line.parent, name, detail);
                line.opens = Some(path);
                open.push((line.depth, path));
            }
        }
        // Comments and blank lines belong to the line below them.
        let mut below = root;
        for line in document.iter_mut().rev() {
            if line.depth.is_none() {
                line.parent = below;
            }
            below = line.parent;
        }
    }

    fn add(&mut self, parent: Path, name: &'a str, detail: &'a str) -> Path {
        let count = self.counts.entry((parent, name, detail)).or_default();
        *count += 1;
        if (name, detail, *count) == ("", "", 1) {
            return parent;
        }
        let hash = config::md5_hex(&format!("{} {count} {name}\n{detail}", parent.0));
        Path(u64::from_str_radix(&hash[..16], 16).expect("hexadecimal digits"))
    }

    fn repeated(self) -> impl Iterator<Item = &'a str> {
        self.counts.into_iter().filter(|(_, count)| *count > 1).map(|((_, name, _), _)| name)
    }
}

fn depth(format: Option<Format>, text: &str, previous: Option<Depth>) -> Option<Depth> {
    let label = label(text);
    let column = text.len() - text.trim_start().len();
    let is_separator = match format {
        Some(Format::Properties) => matches!(label, "#---" | "!---"),
        _ => label == "---",
    };
    if is_separator && column == 0 {
        return Some(Depth::Document);
    }
    if label.is_empty() || ["#", ";", "//", "<!--"].iter().any(|start| label.starts_with(start)) {
        return None;
    }
    let has_sections = !matches!(format, Some(Format::Yaml | Format::Json | Format::Xml));
    if has_sections && label.starts_with('[') && label.ends_with(']') && !text.contains("],") {
        return Some(Depth::Section);
    }
    let closes =
        (label.starts_with([']', '}']) && !label.ends_with(['[', '{'])) || label.starts_with("</");
    // Without indentation, the line above a closing bracket is not its heading.
    let ends_heading = closes && previous > Some(Depth::Indented { column, hangs: true });
    Some(Depth::Indented { column, hangs: ends_heading || label == "-" || label.starts_with("- ") })
}

/// A line without its indentation, and without a comment or comma at its end.
fn label(text: &str) -> &str {
    let text = text.trim_start_matches('\u{feff}').trim_start();
    let end = [" #", " ;"].iter().filter_map(|comment| text.find(comment)).min();
    text[..end.unwrap_or(text.len())].trim_end().trim_end_matches(',')
}
