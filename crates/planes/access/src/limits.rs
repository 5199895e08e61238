//! Limits of this plane. Each `Limit` is a label value of `trine_rejected_total`.

use crate::{NAMESPACES_MAX, PERMISSIONS_MAX, USERS_MAX, View};
use base::{Limit, LimitUsage};
use std::collections::BTreeSet;

/// Limits on wrong passwords: for one user from one address, and the multiples of it for wider
/// scopes.
pub const LOGIN_FAILURES: Limit = Limit::new("login_failures");

impl View {
    /// How full the tables are, and how close an API token is to its expiry. The token is not
    /// named, because only administrators may list tokens.
    #[must_use]
    pub fn limit_usage(&self, now_unix_ms: u64) -> [LimitUsage; 4] {
        let table = |limit, len: usize, max: usize, command| {
            LimitUsage::new(limit, len as u64, max as u64, command)
        };
        let permissions = self.permissions.values().map(BTreeSet::len).sum();
        let ages = self.api_tokens().filter_map(|(.., token)| token.age_percent(now_unix_ms));
        [
            table("users", self.users.len(), USERS_MAX, "trine user list"),
            table("permissions", permissions, PERMISSIONS_MAX, "trine permission list"),
            table("namespaces", self.namespaces.len(), NAMESPACES_MAX, "trine ns list"),
            LimitUsage::new("api_token_lifetime", ages.max().unwrap_or(0), 100, "trine token list"),
        ]
    }
}
