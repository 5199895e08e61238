//! History of configs, as Nacos stores it.

use config::{Author, ConfigKey, Details, Operation, PastVersion};
use std::sync::Arc;

/// Row of Nacos's table `his_config_info`. For an update or a removal, `content` is the content
/// *before* the change. For an insert, it is the new content.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct HistoryRow {
    pub(crate) operation: Operation,
    pub(crate) content: Arc<str>,
    /// Key of `content`; empty for plain text.
    pub(crate) encrypted_data_key: Arc<str>,
    pub(crate) author: Author,
    /// Time of the change, in milliseconds since 1970.
    pub(crate) at_ms: u64,
}

/// Converts the rows of a config, oldest first, to versions with the content *after* each change.
/// `current` is the content of the config today.
pub(crate) fn past_versions(
    key: &ConfigKey,
    details: &Details,
    rows: &[HistoryRow],
    current: &Arc<str>,
) -> Vec<PastVersion> {
    let mut newest_ms = 0;
    let versions = rows.iter().enumerate().map(|(at, row)| {
        let source = if row.operation == Operation::Update { rows.get(at + 1) } else { Some(row) };
        let (content, encrypted_data_key) = source
            .map_or((current, &details.encrypted_data_key), |row| {
                (&row.content, &row.encrypted_data_key)
            });
        // Makes the times strictly increasing. A database that stores whole seconds can give two
        // changes the same time.
        newest_ms = row.at_ms.max(newest_ms + 1);
        PastVersion {
            key: key.clone(),
            operation: row.operation,
            content: Arc::clone(content).into(),
            details: Details {
                encrypted_data_key: Arc::clone(encrypted_data_key),
                ..details.clone()
            },
            author: row.author.clone(),
            at_ms: newest_ms,
        }
    });
    versions.collect()
}

/// Parses `I`, `U` or `D`. Nacos pads them with spaces.
pub(crate) fn operation(text: &str) -> Option<Operation> {
    match text.trim() {
        "I" => Some(Operation::Insert),
        "U" => Some(Operation::Update),
        "D" => Some(Operation::Delete),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn past_versions_have_content_after_each_change() {
        let row = |operation, content: &str, at_ms| HistoryRow {
            operation,
            content: content.into(),
            encrypted_data_key: format!("key of {content}").into(),
            author: Author::default(),
            at_ms,
        };
        let rows = [
            row(Operation::Insert, "v1", 1_000),
            row(Operation::Update, "v1", 2_000),
            row(Operation::Delete, "v2", 2_000),
            row(Operation::Insert, "v3", 4_000),
            row(Operation::Update, "v3", 5_000),
        ];
        let key = ConfigKey { namespace: "n".into(), group: "g".into(), data_id: "d".into() };
        let details = Details { encrypted_data_key: "key of v4".into(), ..Details::default() };
        let versions = past_versions(&key, &details, &rows, &"v4".into());
        for PastVersion { content, details, .. } in &versions {
            assert_eq!(*details.encrypted_data_key, format!("key of {}", content.text()));
        }
        let versions: Vec<_> =
            versions.iter().map(|version| (&*version.content, version.at_ms)).collect();
        let expected = [("v1", 1_000), ("v2", 2_000), ("v2", 2_001), ("v3", 4_000), ("v4", 5_000)];
        assert_eq!(versions, expected);
    }
}
