//! Differences between two versions of a config: by key if both have keys, otherwise by line.
//!
//! Plans, reviews, comparisons and promotions all read contents through a [`Pair`], so they agree
//! on keys, values and secrets. That can take several hundred milliseconds, so only worker threads
//! do it.

mod budget;
mod excerpt;
mod lines;
mod pair;
#[cfg(test)]
mod tests;

pub(crate) use budget::Budget;
pub(crate) use excerpt::{prefix, secret_ranges, shorten};
pub(crate) use lines::with_line_ends_of;
pub(crate) use pair::{Marks, Pair, Version};

use api_types::{ComparedBy, ContentDiff, ContentSecrets, KeyChange};
use std::collections::BTreeMap;
use syntax::{Change, Entry, KEYED_BYTES_MAX, Keys};

/// Maximum number of listed lines of one config, and of its keys in an overview.
const CHANGES_MAX: usize = 500;
/// Maximum number of listed keys of one config that is shown in full.
const FULL_CHANGES_MAX: usize = 10_000;
/// Maximum length of a value in a difference. The rest is replaced by `…`.
const VALUE_CHARS_MAX: usize = 1_000;

/// How much a comparison reports.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Detail {
    /// The first differences, without own keys.
    Folded,
    /// The first differences.
    Overview,
    /// For a client that shows the contents: many more keys, and the positions of the secrets.
    Full,
}

/// The result of a comparison.
#[derive(Debug)]
pub(crate) struct Compared {
    pub(crate) diff: ContentDiff,
    pub(crate) folded_keys: usize,
    pub(crate) secrets: ContentSecrets,
}

pub(crate) fn compare(pair: Pair<'_>, detail: Detail, budget: &mut Budget) -> Compared {
    let mut compared = Compared {
        diff: ContentDiff {
            compared_by: ComparedBy::Nothing,
            keys: Vec::new(),
            more_keys: 0,
            line_ends: None,
        },
        folded_keys: 0,
        secrets: ContentSecrets::default(),
    };
    if budget.take_contents(pair).is_none() {
        return compared;
    }
    let [before, after] = pair.texts();
    compared.diff.line_ends = lines::changed_ends(before, after);
    if let Ok(keys) = pair.keys(budget) {
        compared.add_keys(pair, &keys, detail);
    } else if let Some(lines) = lines::Diff::new(before, after, budget) {
        compared.add_lines(&lines);
    }
    compared
}

/// Whether [`compare`] with [`Detail::Folded`] would compare the pair and list nothing. Takes the
/// same from the budget, but describes no difference.
pub(crate) fn folds(pair: Pair<'_>, budget: &mut Budget) -> bool {
    if budget.take_contents(pair).is_none() {
        return false;
    }
    if let Ok([before, after]) = pair.keys(budget) {
        return before.changes(&after).iter().all(pair.folding());
    }
    let [before, after] = pair.texts();
    lines::Diff::new(before, after, budget).is_some_and(|lines| lines.changes().next().is_none())
}

impl Compared {
    fn add_keys(&mut self, pair: Pair<'_>, [before, after]: &[Keys<'_>; 2], detail: Detail) {
        self.diff.compared_by = ComparedBy::Keys;
        let limit = if detail == Detail::Full { FULL_CHANGES_MAX } else { CHANGES_MAX };
        let own = pair.marks();
        let is_folded = pair.folding();
        for change in before.changes(after) {
            if detail == Detail::Folded && is_folded(&change) {
                self.folded_keys += 1;
            } else {
                self.add(limit, || describe_key(&own, change));
            }
        }
        if detail == Detail::Full {
            let [old, new] = pair.texts();
            self.secrets.before = secret_ranges(old, 0, before.secrets());
            self.secrets.after = secret_ranges(new, 0, after.secrets());
        }
    }

    fn add_lines(&mut self, lines: &lines::Diff<'_>) {
        self.diff.compared_by = ComparedBy::Lines;
        for line in lines.changes() {
            self.add(CHANGES_MAX, || describe(line.number.to_string(), line.before, line.after));
        }
    }

    fn add(&mut self, limit: usize, change: impl FnOnce() -> KeyChange) {
        if self.diff.keys.len() < limit {
            self.diff.keys.push(change());
        } else {
            self.diff.more_keys += 1;
        }
    }
}

pub(crate) fn describe_key(own: &Marks, change: Change<'_>) -> KeyChange {
    let secrets =
        |entry: &Entry| secret_ranges(prefix(&entry.value, VALUE_CHARS_MAX), 0, &entry.secrets);
    let before = change.before.map(|entry| entry.value.as_str());
    let after = change.after.map(|entry| entry.value.as_str());
    KeyChange {
        before_secrets: change.before.map(secrets).unwrap_or_default(),
        after_secrets: change.after.map(secrets).unwrap_or_default(),
        secret: change.is_secret(),
        own: own.is_own(change.key),
        ..describe(change.key.to_owned(), before, after)
    }
}

fn describe(key: String, before: Option<&str>, after: Option<&str>) -> KeyChange {
    let kind = match (before, after) {
        (None, _) => "added",
        (_, None) => "removed",
        (Some(_), Some(_)) => "changed",
    };
    KeyChange {
        key,
        kind: kind.to_owned(),
        before: before.map(|value| shorten(value, VALUE_CHARS_MAX)),
        after: after.map(|value| shorten(value, VALUE_CHARS_MAX)),
        ..KeyChange::default()
    }
}

/// Reads the properties format of Java. Returns `None` if the text is too large.
#[must_use]
pub fn read_properties(text: &str) -> Option<BTreeMap<String, String>> {
    let properties = syntax::properties::parse(text).map(|it| (it.key, it.value));
    (text.len() <= KEYED_BYTES_MAX).then(|| properties.collect())
}
