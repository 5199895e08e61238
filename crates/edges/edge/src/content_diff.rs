//! Comparison of two contents of a config, on a worker thread.

use std::sync::Arc;

/// Two contents to compare. `None` means that the config does not exist.
#[derive(Clone, Debug, PartialEq)]
pub struct ContentPair {
    /// Format that decides how to compare, such as `yaml`.
    pub content_type: Arc<str>,
    /// The current content.
    pub before: Option<Arc<str>>,
    /// The new content.
    pub after: Option<Arc<str>>,
}

/// Differences between two contents.
#[derive(Clone, Debug, PartialEq)]
pub struct ContentDiff {
    /// md5 of the new content.
    pub after_md5: Option<Arc<str>>,
    /// Unit of the differences.
    pub by: ComparedBy,
    /// The first differences.
    pub changes: Vec<ContentChange>,
    /// Number of further differences.
    pub more: usize,
}

/// Unit in which two contents are compared.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ComparedBy {
    /// Paths of values, such as `server.port`.
    Keys,
    /// Line numbers.
    Lines,
    /// The contents are too large to be compared.
    Nothing,
}

/// Difference between two contents. At least one of the values exists.
#[derive(Clone, Debug, PartialEq)]
pub struct ContentChange {
    /// Path of the value, or line number.
    pub key: String,
    /// Value in the current content.
    pub before: Option<String>,
    /// Value in the new content.
    pub after: Option<String>,
}
