//! Copies text from the source into the target, with the target's indentation and line ends.

use super::{
    PromotionError,
    layout::{Edit, splice},
    plan::Plan,
};
use crate::{
    Format, KEYED_BYTES_MAX, Keys,
    keys::{Place, ROOT},
    tree::Layout,
};
use std::{collections::BTreeMap, ops::Range};

/// Where a new child goes in the target, and what is written around it.
struct Gap<'a> {
    neighbour: &'a Place,
    offset: usize,
    before: String,
    after: String,
}

pub(super) struct Editor<'a> {
    target: &'a Keys<'a>,
    source: &'a Keys<'a>,
    plan: &'a Plan,
    line_end: &'static str,
    edits: Vec<Edit>,
    /// Length of all new text, which indentation can make much longer than the source.
    added_bytes: usize,
}

impl<'a> Editor<'a> {
    pub(super) fn new(target: &'a Keys<'a>, source: &'a Keys<'a>, plan: &'a Plan) -> Self {
        let model = if target.text.contains(['\n', '\r']) { target } else { source };
        let line_end = crate::line_end(model.text);
        Self { target, source, plan, line_end, edits: Vec::new(), added_bytes: 0 }
    }

    /// The target, with the plan's replacements and insertions.
    pub(super) fn apply(mut self) -> Result<String, PromotionError> {
        let Self { target, plan, .. } = self;
        let counterpart = |place: usize| plan.counterparts[place].expect("checked by the plan");
        if target.places[ROOT].children.is_empty() {
            return self.fill();
        }
        for &place in &plan.replaced {
            self.replace(place, &target.places[counterpart(place)])?;
        }
        // Where nested mappings end together, the innermost gets its keys first.
        let mut extended: Vec<usize> = plan.extended.iter().copied().collect();
        extended.sort_by_key(|place| std::cmp::Reverse(counterpart(*place)));
        for place in extended {
            self.extend(&self.source.places[place], counterpart(place))?;
        }
        let end = target.text.len();
        let edits_last_line = self.edits.iter().any(|(range, _)| range.end == end);
        let text = splice(target.text, 0..end, self.edits)?;
        // The value of a block scalar includes its last line end.
        let needs_line_end = edits_last_line
            && target.format == Format::Yaml
            && self.source.text.ends_with(['\n', '\r'])
            && !text.ends_with(['\n', '\r'])
            && self.source.entries().iter().any(|entry| entry.value.contains('\n'));
        Ok(if needs_line_end { text + self.line_end } else { text })
    }

    /// Fills a target that has no keys, but may have comments.
    fn fill(mut self) -> Result<String, PromotionError> {
        let comments =
            self.target.lines.iter().filter(|line| self.target.is_comment(line.text.trim_start()));
        let comments: String = comments.flat_map(|line| [line.text, self.line_end]).collect();
        let copied = self.copy(ROOT, 0..self.source.text.len(), &self.target.places[ROOT])?;
        Ok(if copied.starts_with(&comments) { copied } else { comments + &copied })
    }

    fn replace(&mut self, place: usize, old: &Place) -> Result<(), PromotionError> {
        let new = &self.source.places[place];
        if let Some(edit) = self.replace_items(new, old)? {
            self.edits.push(edit);
            return Ok(());
        }
        let is_inline = |keys: &Keys<'_>, place: &Place| {
            !place.value.is_empty()
                && place.children.is_empty()
                && keys.line_index(place.head.end) == keys.line_index(place.value.start)
        };
        // If it can, the target keeps its spacing and its anchor.
        let (from, to) = if is_inline(self.source, new) && is_inline(self.target, old) {
            (new.value.start, old.value.start)
        } else {
            (new.head.end, old.head.end)
        };
        let mut text = self.copy(place, from..new.value.end, old)?;
        let mut end = old.value.end;
        // A comment after the old value must not become a part of a block scalar.
        if self.source.text[new.value.clone()].starts_with(['|', '>'])
            && self.target.format == Format::Yaml
        {
            end = self.target.end_of_line(old).unwrap_or(end);
            let header_end = text.find(self.line_end).unwrap_or(text.len());
            text.insert_str(header_end, &self.target.text[old.value.end..end]);
        }
        self.edits.push((to..end, text));
        Ok(())
    }

    /// Replaces a list with one scalar per line, so that the items that stay keep their comments.
    /// Returns `None` for other values.
    fn replace_items(&mut self, new: &Place, old: &Place) -> Result<Option<Edit>, PromotionError> {
        let Self { target, source, .. } = *self;
        let Some((old_items, new_items)) = target.item_lines(old).zip(source.item_lines(new))
        else {
            return Ok(None);
        };
        let replaced = old_items[0].1.start..target.line_at(old.end).text_end();
        let mut unused: BTreeMap<_, _> = old_items.into_iter().collect();
        let mut text = String::new();
        for (item, lines) in new_items {
            match unused.remove(item) {
                Some(kept) => text += &target.text[kept],
                None => {
                    text += &self.reindent(&source.text[lines], new.value.start, old.value.start)?
                }
            }
        }
        Ok(Some((replaced, text)))
    }

    /// Inserts the copied children of a place, each after the last one that the target has too.
    fn extend(&mut self, parent: &Place, counterpart: usize) -> Result<(), PromotionError> {
        let Self { target, source, plan, .. } = *self;
        let into = &target.places[counterpart];
        let mut previous = None;
        let mut gaps = BTreeMap::new();
        for (position, &child) in parent.children.iter().enumerate() {
            if let Some(same) = plan.counterparts[child] {
                let is_sibling = |place: &usize| target.places[*place].parent == Some(counterpart);
                previous = target.enclosing(same).find(is_sibling).or(previous);
            } else if plan.is_copied[child] {
                let new = &source.places[child];
                // A TOML table would capture the keys after it.
                let is_table = source.format == Format::Toml
                    && source.text[new.head.start..].starts_with('[')
                    && !new.path.ends_with(']');
                let after = if is_table { into.children.last().copied() } else { previous };
                let gap = gaps.entry(after).or_insert_with(|| self.gap(into, after));
                let mut part = new.head.start..new.end;
                if into.layout == Layout::Lines {
                    part.start = source.start_with_comments(parent, position);
                    part.end = source.end_of_line(new).unwrap_or(new.end);
                }
                let text = self.copy(child, part, gap.neighbour)?;
                let text = [&*gap.before, &text, &gap.after].concat();
                self.added_bytes += gap.before.len() + gap.after.len();
                self.edits.push((gap.offset..gap.offset, text));
            }
        }
        Ok(())
    }

    /// The gap after a child of the target, or else before the first child.
    fn gap(&self, parent: &Place, after: Option<usize>) -> Gap<'a> {
        let target = self.target;
        let neighbour = &target.places[after.unwrap_or(parent.children[0])];
        let new_line = format!("{}{}", self.line_end, target.indentation(neighbour.head.start));
        let separator = match parent.layout {
            Layout::Lines if target.format == Format::Xml && !target.begins_line(neighbour) => {
                " ".to_owned()
            }
            Layout::Lines => new_line,
            Layout::Commas if target.begins_line(neighbour) => format!(",{new_line}"),
            Layout::Commas => ", ".to_owned(),
        };
        if after.is_none() {
            let offset = target.start_with_comments(parent, 0);
            return Gap { neighbour, offset, before: String::new(), after: separator };
        }
        let end_of_line = target.end_of_line(neighbour).filter(|_| parent.layout == Layout::Lines);
        Gap {
            neighbour,
            offset: end_of_line.unwrap_or(neighbour.end),
            before: separator,
            after: String::new(),
        }
    }

    /// A part of the source's text for a place, indented like a place of the target.
    fn copy(
        &mut self,
        place: usize,
        part: Range<usize>,
        like: &Place,
    ) -> Result<String, PromotionError> {
        let text = self.source.pruned(place, part, &self.plan.is_copied)?;
        self.reindent(&text, self.source.places[place].head.start, like.head.start)
    }

    /// Adapts a text from an offset in the source to one in the target.
    fn reindent(&mut self, text: &str, from: usize, to: usize) -> Result<String, PromotionError> {
        let old_indentation = self.source.indentation(from);
        let new_indentation = self.target.indentation(to);
        let mut copy = String::new();
        for line in crate::lines(Some(self.source.format), text) {
            match line.text.strip_prefix(&old_indentation) {
                Some(rest) if line.start > 0 && !line.text.is_empty() => {
                    copy.extend([&new_indentation, rest])
                }
                _ => copy.push_str(line.text),
            }
            if !line.end.is_empty() {
                copy.push_str(self.line_end);
            }
            if self.added_bytes + copy.len() > KEYED_BYTES_MAX {
                return Err(PromotionError::Layout);
            }
        }
        self.added_bytes += copy.len();
        Ok(copy)
    }
}
