//! Limits of this plane. Each `Limit` is a label value of `trine_rejected_total`.

use crate::Config;
use base::{Limit, LimitUsage};

/// Limit on the size of one config, and on the number and total size of configs that are published
/// together.
pub const CONFIG_CONTENT: Limit = Limit::new("config_content");
/// Limit on the total size of all configs, on the gray versions of one config, and on running
/// rollouts.
pub const CONFIG_QUOTA: Limit = Limit::new("config_quota");
/// Limit on the length of a config's description or another attribute.
pub const CONFIG_DETAILS: Limit = Limit::new("config_details");
/// Limit on the number of configs that one connection or long poll listens to.
pub const LISTENERS: Limit = Limit::new("listeners");
/// Limit on the number and size of pending change requests.
pub const CHANGE_REQUESTS: Limit = Limit::new("change_requests");

impl Config {
    /// How full the limits on stored data are.
    #[must_use]
    pub fn limit_usage(&self, now_unix_ms: u64) -> [LimitUsage; 3] {
        let retention = self.retention();
        let history_max = retention.bytes_max();
        // Dropping one large version can leave much room in a history that is too small.
        let history =
            if retention.is_evicting(now_unix_ms) { history_max } else { self.history_bytes() };
        [
            self.contents_bytes.fullest(
                "config_quota",
                self.contents_bytes_max,
                "trine config list",
            ),
            LimitUsage::new("config_history", history, history_max, "trine config retention"),
            self.change_requests.limit_usage(),
        ]
    }
}
