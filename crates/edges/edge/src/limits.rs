//! Limits that all edges share. Each limit is a label value of `trine_rejected_total`.

use base::Limit;

/// Unanswered requests on one connection.
pub const CALLS: Limit = Limit::new("calls");
/// Writes in progress.
pub const WRITES_PENDING: Limit = Limit::new("writes_pending");
/// Size of one log entry.
pub const LOG_ENTRY: Limit = Limit::new("log_entry");
/// Large responses that do not fit into the [`crate::OutputBudget`].
pub const OUTPUT: Limit = Limit::new("output");
