//! Blocks of changed lines, which a promotion takes or leaves out one by one.
//!
//! Lines are compared together with the keys that enclose them. A block's id is derived from both,
//! not from its position. So it never names a different change after an edit, and it stays valid
//! for as long as two environments differ in the same way.

use super::{
    Budget, CHANGES_MAX,
    lines::{self, Hunk},
    outline::{self, Line},
};
use api_types::ChangedBlock;
use std::collections::BTreeSet;
use syntax::Format;

/// Number of hexadecimal digits in an id.
const ID_DIGITS: usize = 8;

/// The differences between a target content and the source that is to replace it.
pub(crate) struct Blocks<'a> {
    target: &'a str,
    source: &'a str,
    old: Vec<Line<'a>>,
    new: Vec<Line<'a>>,
    /// Each with its id.
    hunks: Vec<(String, Hunk)>,
}

/// A line that a choice of blocks would move under another key.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct MisplacedLine<'a>(pub(crate) &'a str);

impl<'a> Blocks<'a> {
    /// `name` keeps the ids of different configs apart. Returns `None` if the contents exceed the
    /// budget.
    pub(crate) fn new(
        name: &str,
        format: Option<Format>,
        target: &'a str,
        source: &'a str,
        budget: &mut Budget,
    ) -> Option<Self> {
        budget.take_content(target.len() + source.len())?;
        let old = lines::split(target, budget)?;
        let new = lines::split(source, budget)?;
        let [old, new] = outline::read(format, [&old, &new]);
        let mut hunks: Vec<Hunk> = Vec::new();
        for hunk in lines::hunks(&old, &new, budget) {
            for part in split_by_key(&hunk, &old, &new, budget) {
                // The last block takes all changes beyond the limit.
                if let Some(last) = hunks.get_mut(CHANGES_MAX - 1) {
                    last.old.end = part.old.end;
                    last.new.end = part.new.end;
                } else {
                    hunks.push(part);
                }
            }
        }
        let digest_of = |hunk: &Hunk| digest(&old[hunk.old.clone()], &new[hunk.new.clone()]);
        let digests: Vec<String> = hunks.iter().map(digest_of).collect();
        let hunks = (0..hunks.len()).map(|at| id(name, &digests, at)).zip(hunks).collect();
        Some(Self { target, source, old, new, hunks })
    }

    /// The blocks, in order.
    pub(crate) fn describe(&self, skipped: &BTreeSet<String>) -> Vec<ChangedBlock> {
        let describe = |(id, hunk): &(String, Hunk)| ChangedBlock {
            id: id.clone(),
            target_line: hunk.old.start + 1,
            removed: hunk.old.len(),
            source_line: hunk.new.start + 1,
            added: hunk.new.len(),
            skipped: skipped.contains(id),
        };
        self.hunks.iter().map(describe).collect()
    }

    /// The source, with the target's lines in place of the skipped blocks.
    pub(crate) fn merge(&self, skipped: &BTreeSet<String>) -> Result<String, MisplacedLine<'a>> {
        let kept: Vec<_> = self.hunks.iter().filter(|(id, _)| skipped.contains(id)).collect();
        if kept.is_empty() {
            return Ok(self.source.to_owned());
        }
        if kept.len() == self.hunks.len() {
            return Ok(self.target.to_owned());
        }
        let mut lines: Vec<Line<'a>> = Vec::new();
        let mut next = 0;
        for (_, hunk) in kept {
            lines.extend(&self.new[next..hunk.new.start]);
            lines.extend(&self.old[hunk.old.clone()]);
            next = hunk.new.end;
        }
        lines.extend(&self.new[next..]);
        if let Some(line) = outline::find_misplaced(&lines) {
            return Err(MisplacedLine(line.trim()));
        }
        let mut lines: Vec<&str> = lines.iter().map(Line::text).collect();
        if self.source.ends_with('\n') {
            lines.push("");
        }
        Ok(lines.join(if self.source.contains("\r\n") { "\r\n" } else { "\n" }))
    }
}

/// Gives each line whose key stays the same a block of its own. So a database address can be left
/// out although the pool size on the next line is promoted.
fn split_by_key(hunk: &Hunk, old: &[Line<'_>], new: &[Line<'_>], budget: &mut Budget) -> Vec<Hunk> {
    let old_keys = keys(&old[hunk.old.clone()]);
    let new_keys = keys(&new[hunk.new.clone()]);
    let mut other_keys = lines::hunks(&old_keys, &new_keys, budget).into_iter().peekable();
    let mut parts = Vec::new();
    let mut part = Hunk { old: 0..hunk.old.start, new: 0..hunk.new.start };
    while part.old.end < hunk.old.end || part.new.end < hunk.new.end {
        part = match other_keys.next_if(|next| hunk.old.start + next.old.start == part.old.end) {
            Some(next) => part.followed_by(next.old.len(), next.new.len()),
            None => part.followed_by(1, 1),
        };
        if old[part.old.clone()] != new[part.new.clone()] {
            parts.extend(split_by_depth(&part, old, new));
        }
    }
    parts
}

/// Separates the last lines of a section, which only one side has, from a new section on the other
/// side.
fn split_by_depth(hunk: &Hunk, old: &[Line<'_>], new: &[Line<'_>]) -> Vec<Hunk> {
    let (removed, added) = (&old[hunk.old.clone()], &new[hunk.new.clone()]);
    let old_end = hunk.old.start + outline::deeper_prefix(removed, added);
    let new_end = hunk.new.start + outline::deeper_prefix(added, removed);
    let mut parts = vec![
        Hunk { old: hunk.old.start..old_end, new: hunk.new.start..new_end },
        Hunk { old: old_end..hunk.old.end, new: new_end..hunk.new.end },
    ];
    parts.retain(|part| !part.old.is_empty() || !part.new.is_empty());
    parts
}

fn keys<'a>(lines: &[Line<'a>]) -> Vec<Line<'a>> {
    lines.iter().map(Line::key).collect()
}

fn digest(removed: &[Line<'_>], added: &[Line<'_>]) -> String {
    let sides = [removed, added].map(|lines| lines.iter().map(Line::qualified).collect::<Vec<_>>());
    let text = serde_json::to_string(&sides).expect("strings are valid JSON");
    config::md5_hex(&text)
}

/// Equal changes within a config are numbered. If one of them disappears, all get new ids.
fn id(name: &str, digests: &[String], at: usize) -> String {
    let digest = &digests[at];
    let [number, total] =
        [&digests[..at], digests].map(|all| all.iter().filter(|it| *it == digest).count());
    config::md5_hex(&format!("{name} {digest} {number}/{total}"))[..ID_DIGITS].to_owned()
}
