//! Limits that all edges share. The metrics count rejections under their labels.

use base::Limit;

/// Unanswered requests on one connection.
pub const CALLS: Limit = Limit::new("calls");
/// Writes in progress.
pub const WRITES_PENDING: Limit = Limit::new("writes_pending");
