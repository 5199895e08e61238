//! Limits of this plane. Each limit is a label value of `trine_rejected_total`.

use base::Limit;

/// Bytes of one config, or number and size of configs that are published together.
pub const CONFIG_CONTENT: Limit = Limit::new("config_content");
/// Total bytes of all configs, number of gray versions of one config, or number of running rollouts.
pub const CONFIG_QUOTA: Limit = Limit::new("config_quota");
/// Characters of a config's description or other attribute.
pub const CONFIG_DETAILS: Limit = Limit::new("config_details");
/// Config keys that one connection or long poll listens to.
pub const LISTENERS: Limit = Limit::new("listeners");
