//! The names of keys, list items and documents.
//!
//! Configs store these names for their own keys, so a name must stay the same across releases, and
//! should stay the same when its neighbours change.

use crate::{
    Format,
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
/// Maximum number of mappings that are searched for a condition. Aliases could multiply them.
const SEARCHED_MAPS_MAX: usize = 16;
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

/// A document's profiles, or `None` if it applies everywhere. Documents with the same label form
/// one set of keys. Only profiles that are unfit for a name leave a document with its number.
pub(super) fn document_label(format: Format, document: &Node, number: usize) -> Option<String> {
    let mut profiles = Vec::new();
    let nodes = CONDITIONS.iter().flat_map(|key| find_relaxed(document, key));
    for node in nodes.filter(|it| !it.is_map()).take(LABEL_BYTES_MAX + 1) {
        profiles.extend(node.as_str());
        profiles.extend(
            node.members().iter().filter_map(|item| item.node.as_str()).take(LABEL_BYTES_MAX + 1),
        );
    }
    // Aliases could make the joined text huge.
    let label = if profiles.len() <= LABEL_BYTES_MAX && profiles.iter().all(|it| is_label(it)) {
        profiles.join(",")
    } else {
        format!("#{number}")
    };
    (matches!(format, Format::Yaml | Format::Properties) && !label.is_empty()).then_some(label)
}

/// The values at a dotted path in any spelling, including those of `path[0]`, `path[1]` and so on.
fn find_relaxed<'n>(document: &'n Node, path: &str) -> Vec<&'n Node> {
    let mut found = Vec::new();
    let mut pending = vec![(document, path)];
    for _ in 0..SEARCHED_MAPS_MAX {
        let Some((map, path)) = pending.pop() else { break };
        for member in map.members() {
            let Some(name) = member.name.as_deref().and_then(|it| it.split('[').next()) else {
                continue;
            };
            match path.strip_prefix(&relaxed(name)) {
                Some("") => found.push(&*member.node),
                Some(rest) => pending.extend(rest.strip_prefix('.').map(|it| (&*member.node, it))),
                None => {}
            }
        }
    }
    found
}

/// Spring binds `pool-size`, `pool_size` and `poolSize` to the same property.
pub(crate) fn relaxed(key: &str) -> String {
    key.replace(['-', '_'], "").to_ascii_lowercase()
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
