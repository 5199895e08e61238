//! Limits as operators see them: which one has caused a rejection, and which one is filling up.

use alloc::sync::Arc;

/// A limit, as counted by `trine_rejected_total{limit="…"}`.
///
/// The crate that enforces a limit defines it in its module `limits`, as a constant named like the
/// label. `server` lists all limits for its metrics, and `cargo tidy` checks that this list is
/// complete.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Limit {
    label: &'static str,
}

impl Limit {
    /// Defines a limit. No other limit may have the same label.
    #[must_use]
    pub const fn new(label: &'static str) -> Self {
        Self { label }
    }

    /// Label of the limit in metrics.
    #[must_use]
    pub const fn label(self) -> &'static str {
        self.label
    }
}

/// The used part of a limit that fills up over time: a series of `trine_limit_usage_ratio`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LimitUsage {
    /// Label in the metric, the warning and the runbook.
    pub limit: &'static str,
    /// The fullest namespace, if each has its own quota.
    pub namespace: Option<Arc<str>>,
    /// Can exceed 100, because a quota shrinks when other namespaces grow.
    pub percent: u64,
    /// Command that shows what fills the limit.
    pub command: &'static str,
}

impl LimitUsage {
    /// From here on, operators are warned.
    pub const WARNING_PERCENT: u64 = 80;

    /// The usage of a limit that has no namespaces.
    #[must_use]
    pub fn new(limit: &'static str, used: u64, max: u64, command: &'static str) -> Self {
        Self { limit, namespace: None, percent: used.saturating_mul(100) / max.max(1), command }
    }
}
