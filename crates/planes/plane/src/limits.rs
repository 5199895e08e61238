//! Limits that several planes enforce. Each limit is a label value of `trine_rejected_total`.

use base::Limit;

/// Patterns that one connection watches, or distinct patterns that all connections watch together.
pub const PATTERNS: Limit = Limit::new("patterns");
/// Length of a name.
pub const NAME_LENGTH: Limit = Limit::new("name_length");
/// Rows of a replicated table, or waiting lock requests.
pub const TABLE_FULL: Limit = Limit::new("table_full");
