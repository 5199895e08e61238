//! Differences between two contents of a config: by key if the content type has keys, otherwise by
//! line.
//!
//! Keys are paths such as `server.port` or `items.0.name`. Comments and formatting have no keys, so
//! the comparison by key ignores them.

mod blocks;
mod budget;
mod lines;
mod outline;
#[cfg(test)]
mod tests;

pub(crate) use blocks::{Blocks, MisplacedLine};
pub(crate) use budget::Budget;

use edge::{ComparedBy, ContentChange, ContentDiff, ContentPair};
use std::collections::BTreeMap;

/// Maximum number of differences that are returned for one config.
const CHANGES_MAX: usize = 500;
/// Maximum length of a key or value in a difference. The rest is replaced by `…`.
const TEXT_CHARS_MAX: usize = 1_000;
/// Maximum size of a content that is compared by key, in bytes.
const KEYED_BYTES_MAX: usize = 2 << 20;

/// Values by path.
type Keys = BTreeMap<String, String>;

/// Compares contents of configs. Can take several hundred milliseconds, so only worker threads call
/// it.
pub(crate) fn compare_contents(pairs: &[ContentPair]) -> Vec<ContentDiff> {
    let mut budget = Budget::default();
    pairs.iter().map(|pair| compare(pair, &mut budget)).collect()
}

/// Reads the properties format of Java, without resolving escapes. Returns `None` if the text is
/// too large.
#[must_use]
pub fn read_properties(text: &str) -> Option<BTreeMap<String, String>> {
    let properties = syntax::properties::parse(text).map(|it| (it.key, it.value));
    (text.len() <= KEYED_BYTES_MAX).then(|| properties.collect())
}

fn compare(pair: &ContentPair, budget: &mut Budget) -> ContentDiff {
    let text = |content: &Option<_>| content.clone().unwrap_or_default();
    let (before, after) = (text(&pair.before), text(&pair.after));
    let (by, changes) = differences(&pair.content_type, &before, &after, budget)
        .unwrap_or_else(|| (ComparedBy::Nothing, Changes::default()));
    let after_md5 = pair.after.as_deref().map(|content| config::md5_hex(content).into());
    ContentDiff { after_md5, by, changes: changes.first, more: changes.more }
}

/// Differences by key or by line. `None` if the contents are too large.
fn differences(
    content_type: &str,
    before: &str,
    after: &str,
    budget: &mut Budget,
) -> Option<(ComparedBy, Changes)> {
    budget.take_content(before.len() + after.len())?;
    let is_equal = before == after;
    let mut keys = |text: &str| match text {
        "" => Some(Keys::new()),
        text => read(content_type, text, budget),
    };
    if let Some((before, after)) = keys(before).and_then(|before| Some((before, keys(after)?))) {
        let changes = changed_keys(&before, &after);
        // If no key has changed, the contents can still differ in comments or in the notation of a
        // value. In that case, fall back to comparing lines.
        if is_equal || !changes.first.is_empty() {
            return Some((ComparedBy::Keys, changes));
        }
    }
    Some((ComparedBy::Lines, lines::changed(before, after, budget)?))
}

/// Differences, of which only the first `CHANGES_MAX` are kept.
#[derive(Default)]
struct Changes {
    first: Vec<ContentChange>,
    more: usize,
}

impl Changes {
    fn add(&mut self, key: &str, before: Option<&str>, after: Option<&str>) {
        if self.first.len() < CHANGES_MAX {
            let (before, after) = (before.map(shorten), after.map(shorten));
            self.first.push(ContentChange { key: shorten(key), before, after });
        } else {
            self.more += 1;
        }
    }
}

/// Reads the values of a content by key. Returns `None` if the content type has no keys, or if the
/// content is invalid, is too large, or has too many or too deep keys.
fn read(content_type: &str, text: &str, budget: &mut Budget) -> Option<Keys> {
    let keys = syntax::Format::of_type(content_type)?.keys(text).ok()?;
    budget.take_parser_memory(keys.memory())?;
    Some(keys.entries().iter().map(|entry| (entry.key.clone(), entry.value.clone())).collect())
}

fn changed_keys(before: &Keys, after: &Keys) -> Changes {
    let mut all: Vec<&String> = before.keys().chain(after.keys()).collect();
    all.sort_unstable();
    all.dedup();
    let mut changes = Changes::default();
    for key in all {
        let (old, new) = (before.get(key), after.get(key));
        if old != new {
            changes.add(key, old.map(String::as_str), new.map(String::as_str));
        }
    }
    changes
}

fn shorten(text: &str) -> String {
    match text.char_indices().nth(TEXT_CHARS_MAX) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text.to_owned(),
    }
}
