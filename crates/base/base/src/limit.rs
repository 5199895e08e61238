//! Identifies the limit that caused a rejection.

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
