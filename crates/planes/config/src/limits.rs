//! Limits of this plane. Each limit is a label value of `trine_rejected_total`.

use base::Limit;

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
