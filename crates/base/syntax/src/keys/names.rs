//! The names of keys, list items and documents.
//!
//! Configs store these names for their own keys, so a name must stay the same across releases, and
//! should stay the same when its neighbours change.

use crate::{
    Entry, Format,
    tree::{Member, Node},
};
use std::collections::BTreeSet;

/// The keys that can identify a list item, in order of preference.
const IDENTIFIERS: [&str; 6] = ["id", "name", "resource", "@id", "@name", "@key"];
/// The [`relaxed`] keys that restrict where a document applies.
const CONDITIONS: [&str; 3] = [
    "spring.config.activate.onprofile",
    "spring.profiles",
    "spring.config.activate.oncloudplatform",
];
/// Maximum number of profiles in a name.
const PROFILES_MAX: usize = 100;
/// Maximum length of an identifier or profile in a name.
const LABEL_BYTES_MAX: usize = 100;

/// The path of a key in a mapping. A name is quoted if it could pass for another path. In Spring's
/// formats, `a.b` and `a[0]` do mean the same as their nested forms.
pub(super) fn child(format: Format, path: &str, name: &str) -> String {
    let is_flat = format.is_of_spring();
    let is_odd = |c: char| {
        c.is_whitespace()
            || matches!(c, '"' | '=' | '!' | '<')
            || (!is_flat && matches!(c, '.' | '['))
    };
    if name.is_empty() || name.contains(is_odd) {
        format!("{path}{}{}", if path.is_empty() { "" } else { "." }, quoted(name))
    } else if path.is_empty() || name.starts_with('[') {
        [path, name].concat()
    } else {
        [path, ".", name].concat()
    }
}

fn quoted(name: &str) -> String {
    format!("\"{}\"", name.replace('\\', r"\\").replace('"', "\\\""))
}

/// Labels such as `id=orders`, if one key has a different value in each item.
pub(crate) fn item_labels(items: &[Member]) -> Option<Vec<String>> {
    IDENTIFIERS.iter().find_map(|key| {
        let label = |item: &Member| {
            let value = item.node.find(key)?.as_str().filter(|value| is_label(value))?;
            Some(format!("{}={value}", key.trim_start_matches('@')))
        };
        let labels: Vec<String> = items.iter().map(label).collect::<Option<_>>()?;
        (labels.iter().collect::<BTreeSet<_>>().len() == labels.len()).then_some(labels)
    })
}

/// A document's profiles, or `None` if it applies everywhere. Documents with the same label form
/// one set of keys. Only profiles that are unfit for a name leave a document with its number.
pub(super) fn document_label(format: Format, entries: &[Entry], number: usize) -> Option<String> {
    let mut by_condition = CONDITIONS.map(|_| Vec::new());
    for entry in entries.iter().filter(|it| format.is_of_spring() && !it.is_empty(format)) {
        let key = || relaxed_chars(&entry.key).take_while(|c| *c != '[');
        let Some(condition) = CONDITIONS.iter().position(|it| key().eq(it.chars())) else {
            continue;
        };
        let list = entry.value.strip_prefix('[').and_then(|it| it.strip_suffix(']'));
        let profiles = list.map_or_else(|| entry.value.clone(), |it| it.replace(", ", ","));
        by_condition[condition].push(profiles.replace('"', ""));
    }
    let label = by_condition.concat().join(",");
    if label.is_empty() {
        return None;
    }
    let is_fit = label.split(',').count() <= PROFILES_MAX && label.split(',').all(is_label);
    Some(if is_fit { label } else { format!("#{number}") })
}

/// What a key has in common with its other spellings, in any document, overridden or not.
#[must_use]
pub fn property_of(key: &str) -> String {
    let key = key.split_once(" (overridden").map_or(key, |(name, _)| name);
    relaxed(&without_document(key).split_inclusive('[').map(without_index).collect::<String>())
}

/// Turns `0].url` into `].url`.
fn without_index(part: &str) -> &str {
    let rest = part.trim_start_matches(|it: char| it.is_ascii_digit());
    if rest.starts_with(']') { rest } else { part }
}

/// Spring binds `pool-size`, `pool_size` and `poolSize` to the same property.
pub(crate) fn relaxed(key: &str) -> String {
    relaxed_chars(key).collect()
}

fn relaxed_chars(key: &str) -> impl Iterator<Item = char> {
    key.chars().filter(|c| !matches!(c, '-' | '_')).map(|c| c.to_ascii_lowercase())
}

/// A key without the label of its document: `port` for `[prod] port`.
#[must_use]
pub fn without_document(key: &str) -> &str {
    let rest = key.strip_prefix('[').and_then(|it| it.split_once(']')?.1.strip_prefix(' '));
    rest.unwrap_or(key)
}

/// Names are never masked, so a label must not contain a password.
fn is_label(text: &str) -> bool {
    text.len() <= LABEL_BYTES_MAX
        && text.chars().all(|c| c.is_alphanumeric() || " -_./:,*!&|(){}".contains(c))
        && crate::secrets::embedded(text).is_empty()
}

/// The name of the setting in an item such as `{name: DB_PASSWORD, value: …}`.
pub(super) fn setting(map: &Node) -> Option<&str> {
    ["name", "key", "@name", "@key"].iter().find_map(|key| map.find(key)?.as_str())
}
