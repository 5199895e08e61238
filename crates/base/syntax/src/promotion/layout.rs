//! The lines, indentation and comments around places, and how to cut places out of them.

use super::PromotionError;
use crate::{
    Format, Keys, Line,
    keys::{Place, ROOT},
    text::content_start,
    tree::Layout,
};
use std::ops::Range;

/// Only this many bytes before a place are looked at, because one line can have many.
const MARGIN_BYTES_MAX: usize = 512;

/// A part of a text, and what replaces it.
pub(super) type Edit = (Range<usize>, String);

impl Keys<'_> {
    pub(super) fn line_at(&self, offset: usize) -> Line<'_> {
        self.lines.get(self.line_index(offset)).copied().unwrap_or_default()
    }

    /// The text in an offset's line before it.
    fn before(&self, offset: usize) -> &str {
        let start = self.line_at(offset).start.max(content_start(self.text));
        self.text.get(start..offset).unwrap_or_default()
    }

    pub(super) fn begins_line(&self, place: &Place) -> bool {
        let before = self.before(place.head.start);
        before.len() <= MARGIN_BYTES_MAX && before.trim_ascii().is_empty()
    }

    /// The indentation of an offset's line. Dashes of YAML lists before it count as spaces.
    pub(super) fn indentation(&self, offset: usize) -> String {
        let margin = self.before(offset).chars().take(MARGIN_BYTES_MAX);
        margin.map(|c| if c == '-' { ' ' } else { c }).take_while(|c| " \t".contains(*c)).collect()
    }

    /// End of the place's last line, if at most a comment follows the place.
    pub(super) fn end_of_line(&self, place: &Place) -> Option<usize> {
        let end = self.line_at(place.end).text_end();
        let rest = self.text.get(place.end..end)?.trim_ascii_start();
        (rest.is_empty() || self.is_comment(rest)).then_some(end)
    }

    pub(super) fn is_comment(&self, text: &str) -> bool {
        match self.format {
            Format::Yaml | Format::Toml => text.starts_with('#'),
            Format::Properties => text.starts_with(['#', '!']),
            Format::Xml => {
                text.starts_with("<!--") && text.split_once("-->").is_some_and(|it| it.1.is_empty())
            }
            Format::Json => false,
        }
    }

    /// Start of the comments directly above a child, or else of the child.
    pub(super) fn start_with_comments(&self, parent: &Place, position: usize) -> usize {
        let place = &self.places[parent.children[position]];
        let mut start = place.head.start;
        if !self.begins_line(place) {
            return start;
        }
        let previous = position.checked_sub(1).map(|it| &self.places[parent.children[it]]);
        let bound = previous.map_or(parent.head.start, |previous| previous.end);
        for line in self.lines[..self.line_index(start)].iter().rev() {
            let comment = line.text.trim_ascii_start();
            if line.start <= bound || !self.is_comment(comment) {
                break;
            }
            // Whatever is inserted here must get the child's indentation.
            if line.text.len() - comment.len() == self.before(place.head.start).len() {
                start = line.text_end() - comment.len();
            }
        }
        start
    }

    /// For a list with one scalar per line below its key: each item, and its lines with the
    /// comments and the line end before them.
    pub(super) fn item_lines(&self, list: &Place) -> Option<Vec<(&str, Range<usize>)>> {
        let mut start = self.line_at(list.head.end).text_end();
        if list.layout != Layout::Lines || list.scalars.first()?.start < start {
            return None;
        }
        let items = list.scalars.iter().map(|item| {
            let lines = start..self.line_at(item.end).text_end();
            start = lines.end;
            (&self.text[item.clone()], lines)
        });
        Some(items.collect())
    }

    /// A part of the text, without the descendants of a place that are not kept.
    pub(super) fn pruned(
        &self,
        place: usize,
        part: Range<usize>,
        is_kept: &[bool],
    ) -> Result<String, PromotionError> {
        let mut cuts = Vec::new();
        self.find_cuts(&self.places[place], is_kept, &mut cuts);
        let cuts_end = cuts.iter().any(|cut| cut.end >= part.end);
        let edits = cuts.into_iter().map(|cut| (cut.start..cut.end.min(part.end), String::new()));
        let mut text = splice(self.text, part.clone(), edits.collect())?;
        // A part that does not end with a line end does not gain one.
        if cuts_end && place != ROOT {
            text.truncate(text.trim_end_matches(['\r', '\n']).len());
        }
        Ok(text)
    }

    fn find_cuts(&self, parent: &Place, is_kept: &[bool], cuts: &mut Vec<Range<usize>>) {
        let child = |position: usize| &self.places[parent.children[position]];
        let last_kept = parent.children.iter().rposition(|child| is_kept[*child]);
        let mut is_moved_up = false;
        for (position, index) in parent.children.iter().enumerate() {
            let place = child(position);
            let start = place.head.start;
            let has_own_lines = parent.layout == Layout::Lines
                && !is_moved_up
                && self.begins_line(place)
                && self.end_of_line(place).is_some();
            is_moved_up = false;
            if is_kept[*index] {
                self.find_cuts(place, is_kept, cuts);
            } else if has_own_lines {
                cuts.push(
                    start - self.before(place.head.start).len()
                        ..self.line_at(place.end).next_start(),
                );
            } else if self.format == Format::Xml {
                cuts.push(start..place.end);
            } else if Some(position) < last_kept {
                cuts.push(start..child(position + 1).head.start);
                is_moved_up = true;
            } else {
                cuts.push(position.checked_sub(1).map_or(start, |it| child(it).end)..place.end);
            }
        }
    }
}

/// Applies edits to a part of a text. Insertions at one offset keep their order.
pub(super) fn splice(
    text: &str,
    part: Range<usize>,
    mut edits: Vec<Edit>,
) -> Result<String, PromotionError> {
    edits.sort_by_key(|(range, _)| (range.start, range.end));
    let mut result = String::new();
    let mut next = part.start;
    for (range, replacement) in edits {
        // Places overlap if a TOML table is written in several parts.
        let kept = text.get(next..range.start).filter(|_| range.start <= range.end);
        result.extend([kept.ok_or(PromotionError::Layout)?, &replacement]);
        next = range.end;
    }
    Ok(result + text.get(next..part.end).ok_or(PromotionError::Layout)?)
}
