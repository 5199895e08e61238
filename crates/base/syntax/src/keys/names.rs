//! The names of keys, list items and documents.
//!
//! Configs store these names for their own keys, so a name must stay the same across releases, and
//! should stay the same when its neighbours change.

use crate::{
    Format,
    tree::{Member, Node},
};
use std::collections::{BTreeMap, BTreeSet};

/// The keys that can identify a list item, in order of preference.
const IDENTIFIERS: [&str; 6] = ["id", "name", "resource", "@id", "@name", "@key"];
/// The keys that restrict a document to profiles.
const PROFILE_KEYS: [&str; 2] = ["spring.config.activate.on-profile", "spring.profiles"];
/// Maximum length of an identifier or profile in a name.
const LABEL_BYTES_MAX: usize = 100;

/// The path of a key in a mapping. A name is quoted if it could pass for another path. In Spring's
/// formats, `a.b` and `a[0]` do mean the same as their nested forms.
pub(super) fn child(format: Format, path: &str, name: &str) -> String {
    let is_flat = matches!(format, Format::Yaml | Format::Properties);
    let is_odd =
        |c: char| c.is_whitespace() || "\"=!<".contains(c) || (!is_flat && ".[".contains(c));
    let is_first = path.is_empty() || path.ends_with(' ');
    if name.is_empty() || name.contains(is_odd) {
        format!("{path}{}{}", if is_first { "" } else { "." }, quoted(name))
    } else if is_first || name.starts_with('[') {
        format!("{path}{name}")
    } else {
        format!("{path}.{name}")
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

/// Each document's profile. Documents without one, or with the same one, are numbered.
pub(super) fn document_labels(format: Format, documents: &[&Member]) -> Vec<String> {
    let mut counts = BTreeMap::new();
    let label = |document: &&Member| {
        let has_profiles = matches!(format, Format::Yaml | Format::Properties);
        let profile = PROFILE_KEYS.iter().find_map(|key| document.node.find(key)?.as_str());
        let profile =
            profile.filter(|it| has_profiles && is_label(it) && it.contains(char::is_alphabetic));
        let count = counts.entry(profile.map(str::to_owned)).or_insert(0);
        *count += 1;
        match (profile, *count) {
            (None, count) => count.to_string(),
            (Some(profile), 1) => profile.to_owned(),
            (Some(profile), count) => format!("{profile} #{count}"),
        }
    };
    documents.iter().map(label).collect()
}

/// A key without the label of its document: `port` for `[2] port` and `[prod] port`.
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
